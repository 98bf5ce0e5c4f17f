#!/usr/bin/env bash
# What `script/demo raft` shows: three peers lose their leader, and agree again. Usage: demo.sh RAFT_PEER FIRST-PORT
# Each step waits for lines in the peers' logs. It exits with 0 only if all peers have applied the same commands.
set -euo pipefail
[ $# = 2 ] || { echo "usage: demo.sh RAFT_PEER FIRST-PORT" >&2; exit 2; }
program=$1 port=$2
seconds_per_step=60
work='' pids=() # The running peers, by id.

# stop PID...
stop() {
  local pid
  kill -KILL "$@" || true
  for pid; do wait "$pid" || true; done
} 2>/dev/null

trap 'trap "" INT TERM HUP; stop $(jobs -p); rm -rf "$work"' EXIT
trap 'exit 129' HUP
trap 'exit 130' INT
trap 'exit 141' PIPE
trap 'exit 143' TERM
work=$(mktemp -d -t troupe-raft-XXXXXX)

fail() {
  echo "demo: $*" >&2
  exit 1
}

start() {
  : >"$work/$1.log"
  "$program" "$1" "$work/peer-$1" 127.0.0.1:{"$port",$((port + 1)),$((port + 2))} >>"$work/$1.log" 2>&1 &
  pids[$1]=$!
}

require_peers() {
  local id code
  for id in "${!pids[@]}"; do
    ! kill -0 "${pids[id]}" 2>/dev/null || continue
    wait "${pids[id]}" && code=0 || code=$?
    ! grep -q 'Address already in use' "$work/$id.log" ||
      fail "another program uses port $((port + id - 1)). Name the first of three free ports: script/demo raft PORT"
    fail "peer $id has ended unexpectedly, with code $code. Its log ends with:"$'\n'"$(tail -n 5 "$work/$id.log")"
  done
}

# await WHAT COMMAND...: waits until the command prints a line, and leaves that in `found`.
await() {
  local deadline=$((SECONDS + seconds_per_step))
  until found=$("${@:2}"); require_peers; [ -n "$found" ]; do
    [ $SECONDS -lt $deadline ] ||
      fail "no $1 within $seconds_per_step seconds. The logs end with:"$'\n'"$(tail -qn 5 "$work"/?.log)"
    sleep 0.1
  done
}

# leader_after TERM: prints the newest term and its leader, if that term is later.
leader_after() {
  sed -nE 's/.*event=leader leader=([1-3]) term=([0-9]+).*/\2 \1/p' "$work"/*.log | sort -n | tail -n 1 |
    awk -v term="$1" '$1 > term'
}

# applied LOG...: prints the index and the sum of each applied command.
applied() { sed -nE 's/.* applied index=([0-9]+) sum=([0-9]+)$/\1 \2/p' "$@"; }

last_index() { sed -nE 's/.* (started|applied) index=([0-9]+).*/\2/p' "$work"/*.log | sort -n | tail -n 1; }

# applied_by_all INDEX: prints the first index from that one on that each running peer has applied.
applied_by_all() {
  local id
  for id in "${!pids[@]}"; do applied "$work/$id.log"; done |
    awk -v least="$1" -v peers=${#pids[@]} '$1 >= least && ++seen[$1] == peers && !found++ { print $1 }'
}

for id in 1 2 3; do start $id; done
echo "1. Three peers start, on the ports $port to $((port + 2)). Each is a process with its own log on disk."

await leader leader_after 0
read -r term leader <<<"$found"
echo "2. They elect peer $leader, in term $term."

await "commit on all peers" applied_by_all 4
echo "3. The leader adds its id to a sum, twice a second. All three commit up to index $found."

read -r term killed <<<"$(leader_after 0)"
require_peers
stop "${pids[killed]}"
unset 'pids[killed]'
mv "$work/$killed.log" "$work/killed.log"
echo "4. The leader, peer $killed, dies by kill -9."

await "new leader" leader_after "$term"
read -r term leader <<<"$found"
await "commit by the new leader" applied_by_all $(($(last_index) + 2))
echo "5. Peer $leader takes over, in term $term. The two commit up to index $found."

missed=$(last_index)
start "$killed"
await "return of peer $killed" applied_by_all $((missed + 1))
echo "6. Peer $killed returns with its disk, and catches up to index $found."

# Each command raises the sum. So a different, lost or repeated command gives an index two sums.
stop "${pids[@]}"
sums=$(applied "$work"/*.log | sort -u | sort -n)
disputed=$(awk 'seen[$1]++ && !found++ { print $1 }' <<<"$sums")
[ -z "$disputed" ] || fail "the peers have applied different commands. Please report this bug, with these lines:" \
  $'\n'"$(grep -h " applied index=$disputed " "$work"/*.log)"
echo "7. All three applied the same commands: their sums agree at each index."
