# shellcheck shell=bash
# Follows docs/operate/containers.md.
# shellcheck source=tests/release/deployed/inside/common.sh
source /share/inside/common.sh

# documented START: runs the page's command that begins so.
documented() { bash -ec "$(grep -m 1 "^    $1" /share/containers.md || echo false)"; }

cp -r /share/context .
cd context
export PATH=$PATH:$PWD/troupe/bin DOCKER_BUILDKIT=0
systemctl start docker
docker import /share/base.tar debian:13-slim >/dev/null

step "compose builds the image, and three nodes become healthy"
documented 'docker compose up' &>/tmp/compose.log || { cat /tmp/compose.log; false; }
prints OK documented 'redis-cli -p 7001'
prints '<title>' busybox wget -qO- http://127.0.0.1:7201/
prints '"leader"' busybox wget -qO- http://127.0.0.1:7202/status
prints '^(127.0.0.1:7[02]0[123] .?){6}$' grep -oE '[^ ]+:7... ' <(ss -ltn)

step "new containers find the data in their volumes"
docker compose --progress quiet down
docker compose --progress quiet up --detach
serves 7003
prints hello redis-cli -p 7003 get greeting
docker compose --progress quiet down --volumes

step "a single node needs a password, and its own directory"
prints 'is not loopback.*TROUPE_REQUIREPASS' docker run --rm troupe
prints 'chown -R 10001:10001' docker run --rm -e TROUPE_INSECURE=true -v /srv/new:/var/lib/troupe troupe
prints /var/lib/troupe docker image inspect -f '{{.Config.Volumes}}' troupe

step "it serves, administers itself, and survives a kill"
export TROUPE_REQUIREPASS=secret REDISCLI_AUTH=secret
documented 'docker run -d' >/dev/null
serves 6379
prints NOAUTH env -u REDISCLI_AUTH redis-cli get greeting
prints OK redis-cli config set notify-keyspace-events Ex
prints NOPERM redis-cli acl setuser stranger
prints OK documented 'echo .acl setuser'
prints OK redis-cli set greeting hello
documented '(umask 077; docker exec troupe troupe backup' 2>/dev/null
prints '^600$' stat -c %a troupe.rdb
prints ^REDIS head -c 5 troupe.rdb
docker rm --force troupe >/dev/null
documented 'docker run -d' >/dev/null
serves 6379
prints hello redis-cli --user ops get greeting
prints '^0$' redis-cli --user ops publish news hello

step "it serves IPv6, too"
prints hello docker exec -e REDISCLI_AUTH troupe redis-cli -h ::1 get greeting

step "a verb and a node end on SIGTERM"
docker run -d --name verb --network container:troupe -e TROUPE_REQUIREPASS troupe status --at 127.0.0.1:6379 --watch >/dev/null
eventually prints leader docker logs verb
docker stop verb troupe >/dev/null
prints '^143.0$' docker container inspect -f '{{.State.ExitCode}}' verb troupe
