# shellcheck shell=bash
# Runs after lifecycle.sh. The kernel must kill no node in its cgroup.
# shellcheck source=tests/release/deployed/inside/common.sh
source /share/inside/common.sh
units=(troupe troupe2 troupe3)

load() { python3 /share/inside/load.py "$@"; }

# new_cluster NODES MEMORY SETTING...
new_cluster() {
  local id peers
  peers=$(seq "$1" | sed 's/.*/&=127.0.0.1:710&/' | paste -sd,)
  systemctl stop "${units[@]}"
  rm -rf /var/lib/troupe{,2,3}
  for id in $(seq "$1"); do
    printf '%s\n' "id = $id" "peers = '$peers'" "client = '127.0.0.1:700$id'" "data = '/var/lib/troupe${id#1}'" \
      "segment-size = '4MiB'" "election-timeout = '2s..3s'" "${@:3}" >"/etc/troupe/node${id#1}.toml"
    systemctl set-property "troupe${id#1}" "MemoryMax=$2"
  done
  systemctl start "${units[@]:0:$1}"
  serves 7001
}

has_survived() {
  prints '^oom_kill 0$' grep oom_kill /proc/vmstat
  serves 7001
  prints '^oom_kill 0$' grep oom_kill /proc/vmstat
  prints '^0$' systemctl show --value -p NRestarts troupe
}

# figure PORT NAME
figure() { troupe status --at "127.0.0.1:$1" | grep -oP "\b$2 +\K[0-9]+" | sed -n 1p; }

# has_dropped_log PORT INDEX: writes a little, and succeeds once that node's log begins after INDEX.
has_dropped_log() { [ "$(figure "$1" log_start)" -gt "$2" ] || { load "$1" set 70; sleep 3; return 1; }; }

echo 188000 251000 376000 >/proc/sys/net/ipv4/tcp_mem # The default with 16 GiB. A small guest's would hide the sockets.
step "150 subscribers stop reading"
new_cluster 1 320M "max-memory = '64MiB'"
load 7001 grow 3500
prints '^3500$' redis-cli -p 7001 dbsize
load 7001 stall 150 260
has_survived

step "2,500 subscribers stop reading, and their backlogs fit into the sockets"
ulimit -n 4096
load 7001 stall 2500 8
has_survived

step "a node without max-memory fills up, and restarts"
new_cluster 1 192M
prints OOM load 7001 grow 16000
systemctl restart troupe
has_survived

step "a full cache's node is away until it needs a snapshot"
new_cluster 3 256M "max-memory = '4GiB'" "max-memory-policy = 'allkeys-lru'" "trailing-entries = 0" "snapshots-kept = 1" \
  "snapshot-log-size = '1MiB'" "snapshot-ratio = 0"
load 7001 grow 9000
test "$(redis-cli -p 7001 dbsize)" -gt 8000
eventually has_dropped_log 7001 "$(figure 7001 commit)"
systemctl stop troupe
eventually prints OK redis-cli -p 7002 set missed yes
missed=$(figure 7002 commit)
for port in 7002 7003; do eventually has_dropped_log $port "$missed"; done
systemctl start troupe
has_survived
prints event=snapshot_installed journalctl -b -u troupe
prints yes redis-cli -p 7001 get missed
