#!/usr/bin/env bash
# What `script/demo rooms` shows: 1,000 Raft groups outlive a host. Usage: demo.sh ROOMS FIRST-PORT [COUNT]
# It exits with 0 only if each room serves afterwards, with all its messages.
set -euo pipefail
[[ $# == [23] ]] || { echo "usage: demo.sh ROOMS FIRST-PORT [COUNT]" >&2; exit 2; }
program=$1 port=$2 count=${3:-1000} work='' pids=()
trap 'trap "" INT TERM HUP; { kill -KILL $(jobs -p) || true; wait; } 2>/dev/null; rm -rf "$work"' EXIT
trap 'exit 130' INT TERM HUP
work=$(mktemp -d -t troupe-rooms-XXXXXX)

fail() {
  echo "demo: $1. The logs end with:"$'\n'"$(tail -qn 3 "$work"/?.log)" >&2
  exit 1
}

# ask HOST VERB TEXT EXPECTED: sends that line for each room. In EXPECTED, & stands for the room's number.
ask() {
  local host=$1 lines=0 before deadline=$((SECONDS + 60))
  : >"$work/$host.out"
  seq "$count" | sed "s/.*/$2 room-& $3/" >"$work/$host.in" &
  while before=$lines lines=$(wc -l <"$work/$host.out") && [ "$lines" -lt "$count" ]; do
    [ "$lines" = "$before" ] || deadline=$((SECONDS + 60))
    if [ $SECONDS -ge $deadline ] || ! kill -0 "${pids[@]}" 2>/dev/null; then fail "a host has ended, or is stuck"; fi
    sleep 0.1
  done
  seq "$count" | sed "s/.*/$4/" | diff - "$work/$host.out" >"$work/diff" ||
    fail "host $host has replied wrongly:"$'\n'"$(grep -m 3 '^>' "$work/diff")"$'\n'
}

for id in 1 2 3; do
  mkfifo "$work/$id.in"
  "$program" $id "$work/data-$id" 127.0.0.1:{"$port",$((port + 1)),$((port + 2))} \
    <>"$work/$id.in" >>"$work/$id.out" 2>"$work/$id.log" &
  pids[id]=$!
done
echo "1. Three hosts start, on the ports $port to $((port + 2))."

ask 1 say 'hello &' OK
threads=("/proc/${pids[1]}/task"/*) descriptors=("/proc/${pids[1]}/fd"/*)
echo "2. Host 1 says hello in $count rooms. Each is a Raft group. It has ${#threads[@]} threads and ${#descriptors[@]} descriptors."

{ kill -KILL "${pids[1]}"; wait "${pids[1]}" || true; } 2>/dev/null
unset 'pids[1]'
echo "3. Host 1, which leads a third of them, dies by kill -9."

ask 2 say 'still here' OK
echo "4. Host 2 writes to each room."

ask 3 read '' 'hello & | still here'
echo "5. Host 3 reads each room: all $count have both messages, once and in order."
