#!/usr/bin/env bash
# What `script/demo shards` shows: shards move while clients append, and a leader dies. Usage: demo.sh SHARDED_KV PORT
# It uses PORT and the next 17. It exits with 0 only if each key has each of its appends exactly once, in order.
set -euo pipefail
[ $# = 2 ] || { echo "usage: demo.sh SHARDED_KV FIRST-PORT" >&2; exit 2; }
program=$1 first=$2 work='' pids=() clients=()
trap 'trap "" INT TERM HUP; { kill -KILL $(jobs -p) || true; wait; } 2>/dev/null; rm -rf "$work"' EXIT
trap 'exit 130' INT TERM HUP
work=$(mktemp -d -t troupe-shards-XXXXXX)

fail() {
  echo "demo: $1. The logs end with:"$'\n'"$(tail -qn 2 "$work"/*.log)" >&2
  exit 1
}
ports() { echo "$((first + 3 * $1)),$((first + 3 * $1 + 1)),$((first + 3 * $1 + 2))"; }
client() { "$program" client "$(ports 0)"; }
appends() { cat "$work"/?.out | wc -l; }
await_appends() {
  local goal=$(($(appends) + 500)) deadline=$((SECONDS + 120))
  until [ "$(appends)" -ge $goal ]; do
    [ $SECONDS -lt $deadline ] || fail "the clients are stuck"
    sleep 0.1
  done
}

for n in {0..8}; do
  raft=$((first + 9 + n / 3 * 3))
  "$program" serve "$(ports 0)" $((n / 3)) $((n % 3 + 1)) "$work/data-$n" $((first + n)) \
    127.0.0.1:{"$raft",$((raft + 1)),$((raft + 2))} >"$work/$n.log" 2>&1 &
  pids[n]=$!
done
echo "1. A controller and two groups start, with three processes each, on the ports $first to $((first + 17))."

owners=$(client <<<"join 1 $(ports 1)") || fail "the controller does not reply"
echo "2. Group 1 joins. The owners of the ten shards are: $owners"

for key in {0..9}; do
  : >"$work/$key.out"
  for ((i = 1; ; i++)); do [ -e "$work/stop" ] && break || echo "append $key $i,"; sleep 0.01; done |
    client >>"$work/$key.out" &
  clients+=($!)
done
await_appends
echo "3. Ten clients append, each to a key of another shard."

owners=$(client <<<"join 2 $(ports 2)") || fail "the controller does not reply"
echo "4. Group 2 joins meanwhile. The owners are now: $owners"

leader=$(grep -H '^leads term' "$work"/[345].log | sort -nk 3 | sed -nE '$s/.*(.)\.log:.*/\1/p')
{ kill -KILL "${pids[leader]}"; wait "${pids[leader]}" || true; } 2>/dev/null
echo "5. The leader of group 1, which must hand over five shards, dies by kill -9."

await_appends
touch "$work/stop"
for pid in "${clients[@]}"; do wait "$pid" || fail "a client has failed"; done
for key in {0..9}; do
  [ "$(client <<<"get $key")" = "$(seq -s , "$(wc -l <"$work/$key.out")")," ] || fail "key $key lost or doubled an append"
done
echo "6. All $(appends) appends are there: none is lost, and none is doubled."
