# shellcheck shell=bash
# Starts the container that containers.sh has left, on a kernel without IPv6.
# shellcheck source=tests/release/deployed/inside/common.sh
source /share/inside/common.sh
export PATH=$PATH:$PWD/context/troupe/bin TROUPE_REQUIREPASS=secret REDISCLI_AUTH=secret

step "the image serves IPv4 on a kernel without IPv6"
[ ! -e /proc/net/if_inet6 ]
systemctl start docker
docker start troupe >/dev/null
serves 6379
prints hello redis-cli get greeting
