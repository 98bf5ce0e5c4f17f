# shellcheck shell=bash
# What the guests' jobs share. A job ends at the first command that fails.
set -Eeuo pipefail
export DEBIAN_FRONTEND=noninteractive SYSTEMD_PAGER=
trap 'echo "FAILED in line $LINENO: $BASH_COMMAND"' ERR
trap '[ $? = 0 ] || journalctl --lines 40 --output cat' EXIT

step() { echo "guest, at $SECONDS s: $*"; }

# prints REGEX COMMAND...: fails unless the command's output matches, whatever its exit code is.
prints() {
  local output
  output=$(trap - ERR; "${@:2}" 2>&1) || true
  [[ $output =~ $1 ]] || { echo "'${*:2}' does not print '$1', but: $output"; return 1; }
}

# eventually COMMAND...
eventually() {
  local deadline=$((SECONDS + 180))
  until "$@" &>/tmp/last-try; do
    [ $SECONDS -lt $deadline ] || { cat /tmp/last-try; return 1; }
    sleep 1
  done
}

# serves PORT: waits until all members have caught up.
serves() { eventually troupe status --at "127.0.0.1:$1" --wait --timeout 60s; }
