#!/usr/bin/env bash
# An administrator with redis-cli (Debian: redis-tools).
#
#   redis_cli.sh PORT                    looks around as administrators do, each answer checked
#   redis_cli.sh PORT through-failures   sets keys until SIGTERM; none that was answered with OK may be lost
set -uo pipefail

cli=(redis-cli -p "$1")

fail() {
  printf '%s\n  expected %s\n  found    %s\n' "$1" "$2" "$3" >&2
  exit 1
}

# expect WANTED [redis-cli's arguments ...]
expect() {
  local wanted=$1 found
  shift
  found=$("${cli[@]}" "$@" 2>&1)
  [ "$found" = "$wanted" ] || fail "redis-cli $*" "$wanted" "$found"
}

# expect_line WANTED [redis-cli's arguments ...]: one line of what it prints is this.
expect_line() {
  local wanted=$1 found
  shift
  found=$("${cli[@]}" "$@" 2>&1)
  grep -qxE -- "$wanted" <<< "$found" || fail "redis-cli $*" "a line $wanted" "$found"
}

fill() {
  expect OK flushall
  expect OK set greeting hello
  expect 3 rpush queue a b c
  expect 1 hset person name ann
  expect 4 sadd colours red green blue white
  expect 2 zadd scores 1 ann 2.5 bob
  expect 1-1 xadd events 1-1 what fire
}

read_back() {
  expect '"hello"' --no-raw get greeting
  expect $'1) "a"\n2) "b"\n3) "c"' --no-raw lrange queue 0 -1
  expect '1# "name" => "ann"' --no-raw -3 hgetall person
  expect $'1) 1) "ann"\n   2) (double) 1\n2) 1) "bob"\n   2) (double) 2.5' --no-raw -3 zrange scores 0 -1 withscores
  expect $'1) 1) "1-1"\n   2) 1) "what"\n      2) "fire"' --no-raw xrange events - +
  expect '(nil)' --no-raw -n 5 get greeting
  expect $'OK\nQUEUED\nQUEUED\nOK\n6' <<< $'multi\nset greeting again!\nstrlen greeting\nexec'
}

# At a terminal, redis-cli first asks for the commands' documentation, and its prompt follows SELECT and MULTI.
type_at_prompt() {
  local screen wanted
  screen=$(printf '%s\n' 'select 2' multi 'strlen greeting' exec 'help hset' quit |
    TERM=dumb REDISCLI_HISTFILE=/dev/null script --quiet --return --command "${cli[*]}" /dev/null)
  for wanted in '[2](TX)> QUEUED' '1) (integer) 0' HSET; do
    [[ $screen == *"$wanted"* ]] || fail 'redis-cli at a terminal' "$wanted" "$screen"
  done
}

look_for_large_keys() {
  expect_line 'Sampled 6 keys in the keyspace!' --bigkeys
  expect_line 'Biggest +list found .*queue.* has 3 items' --bigkeys
  expect_line 'Biggest +set found .*colours.* has 4 members' --bigkeys
  expect_line 'Sampled 6 keys in the keyspace!' --memkeys
  expect_line 'Biggest +zset found .*scores.* has [1-9][0-9]* bytes' --memkeys
  expect_line 'Error: ERR An LFU maxmemory policy is not selected, access frequency not tracked\..*' --hotkeys
}

measure() {
  expect_line '[0-9]+ [0-9]+ [0-9.]+ [0-9]+' --latency
  local line
  line=$(stdbuf -oL "${cli[@]}" --stat -i 0.05 2>&1 | sed -n '3{p;q}')
  [[ $line =~ ^6\ +[0-9.]+[KMG]\ +[0-9]+\ +0\ +[0-9]+ ]] || fail 'redis-cli --stat' '6 keys, memory, clients ...' "$line"
}

load_and_scan() {
  local number
  for ((number = 0; number < 5000; number++)); do
    # shellcheck disable=SC2016 # The dollar signs are RESP's, not the shell's.
    printf '*3\r\n$3\r\nSET\r\n$%d\r\nload:%d\r\n$1\r\n1\r\n' $((5 + ${#number})) "$number"
  done | expect_line 'errors: 0, replies: 5000' --pipe
  number=$("${cli[@]}" --scan --pattern 'load:*' | sort -u | wc -l)
  [ "$number" = 5000 ] || fail 'redis-cli --scan' '5000 keys' "$number"
  "${cli[@]}" --scan --pattern 'load:*' | xargs redis-cli -p "$1" unlink | grep -q '^[0-9]*$'
  expect 6 dbsize
}

set_keys() {
  local kept=() refused=() doubtful=0 closing='' key reply
  trap 'closing=1' TERM
  echo open
  while [ -z "$closing" ]; do
    key=redis-cli:$((${#kept[@]} + ${#refused[@]} + doubtful))
    reply=$("${cli[@]}" set "$key" hello 2>&1)
    case $reply in
      OK) kept+=("$key") && continue ;;
      CLUSTERDOWN* | BUSY* | 'Could not connect'*) refused+=("$key") ;;
      UNCERTAIN* | 'Error: Server closed the connection'* | 'Error: Connection reset by peer'* | '') ((doubtful++)) ;;
      *) fail "redis-cli set $key hello" OK "$reply" ;;
    esac
    sleep 0.02
  done
  expect OK set redis-cli:last hello
  [ ${#kept[@]} = 0 ] || expect ${#kept[@]} exists "${kept[@]}"
  [ ${#refused[@]} = 0 ] || expect 0 exists "${refused[@]}"
  echo "${#kept[@]} keys set, ${#refused[@]} refused, $doubtful in doubt"
}

if [ "${2:-}" = through-failures ]; then
  set_keys
else
  fill
  read_back
  type_at_prompt
  look_for_large_keys
  measure
  load_and_scan "$1"
  echo 'done'
fi
