# shellcheck shell=bash
# Runs phases and tests for script/test, script/soak and .ci/run, and counts their results.
# The outermost script owns the folder TEST_NOTES and prints the summary. Scripts that it calls add to that folder.

background=
owns_notes=
if [ -z "${TEST_NOTES-}" ]; then
  TEST_NOTES=$(mktemp -d)
  export TEST_NOTES
  touch "$TEST_NOTES"/{passed,failed,skipped,details,phases,times,ctest}
  owns_notes=yes
fi
trap 'stop_background; [ -z "$owns_notes" ] || rm -rf "$TEST_NOTES"' EXIT

minutes() { printf '%3d:%02d' $(($1 / 60)) $(($1 % 60)); }
count() { wc -l <"$TEST_NOTES/$1"; }
failed_at_start=$(count failed)

# note passed|failed|skipped WHAT: counts a result of the current phase.
note() { echo "== $1${title:+ in $title}: $2" >>"$TEST_NOTES/$1"; }

fail() {
  note failed "$1"
  return 1
}

# phase TITLE COMMAND...: runs and times a command.
phase() {
  local title=$1 began=$SECONDS code
  shift
  echo "== $title"
  "$@"
  code=$?
  echo "$(minutes $((SECONDS - began)))  $title" >>"$TEST_NOTES/phases"
  return $code
}

setup() { script/setup "$@" || fail script/setup; }
build() { script/build "$@" || fail "the build"; }

# as_test COMMAND...: counts a command as one test. Exit code 77 skips it.
as_test() {
  "$@"
  case $? in
    0) note passed "$*" ;;
    77) note skipped "$*" ;;
    *) fail "$*" ;;
  esac
}

# Counts the tests that the latest ctest has finished, once. It also works if that ctest was cut off.
count_results() {
  local seconds status name
  while IFS='|' read -r seconds status name; do
    case $status in
      Passed) note passed "$name" ;;
      Skipped) note skipped "$name" ;;
      *) note failed "$name ($status)" ;;
    esac
    echo "$seconds $name ($title)" >>"$TEST_NOTES/times"
  done < <(sed -nE 's,^[ 0-9/]+ Test +#[0-9]+: +(.*) \.+(   |\*{3})([A-Za-z: ]*[A-Za-z])(.*[^0-9])?([0-9]+\.[0-9]+) sec$,\5|\3|\1,p' \
    "$TEST_NOTES/ctest")
  : >"$TEST_NOTES/ctest"
}

# run PRESET JOBS [CTEST-OPTION...]
run() {
  local preset=$1 jobs=$2 failed_before code
  shift 2
  failed_before=$(count failed)
  env -u TEST_NOTES ctest --preset "$preset" -j "$jobs" --no-tests=error "$@" | tee "$TEST_NOTES/ctest"
  code=$?
  count_results
  [ $code != 0 ] || return 0
  [ "$(count failed)" != "$failed_before" ] || { fail "ctest, with exit code $code"; return; }
  # The end of each failed test's output, for a log that keeps only its own end.
  awk -v title="$title" -v most=120 '
    /^[0-9]+\/[0-9]+ Testing: / { name = $0; sub(/^[^:]*: /, "", name); lines = 0; open = 1 }
    open { line[lines++ % most] = $0 }
    /^Test Passed\.$/ { open = 0 }
    /^Test Failed\.$/ && open {
      print "== output of " name " (" title ")"
      for (i = lines > most ? lines - most : 0; i < lines; i++) print line[i % most]
      open = 0
    }' "build/$preset/Testing/Temporary/LastTest.log" >>"$TEST_NOTES/details"
}

# in_background COMMAND...: the command gets a process group of its own, so that all of it ends with this script.
in_background() {
  set -m
  "$@" </dev/null &
  background=$!
  set +m
}

stop_background() {
  [ -n "$background" ] || return 0
  kill -- "-$background" 2>/dev/null
  wait "$background" 2>/dev/null
  background=
}

# Exits with 1 if anything has failed. The outermost script first prints the summary.
finish() {
  stop_background
  if [ -n "$owns_notes" ]; then
    cat "$TEST_NOTES/details"
    [ "$(count times)" = 0 ] || echo "== slowest tests, in seconds"
    LC_ALL=C sort -gr "$TEST_NOTES/times" | LC_ALL=C awk 'NR <= 10 { time = $1; $1 = ""; printf "%6.1f %s\n", time, $0 }'
    echo "== phases, in minutes"
    cat "$TEST_NOTES/phases"
    echo "$(minutes $SECONDS)  total"
    cat "$TEST_NOTES"/{skipped,failed}
    [ "$(count skipped)" = 0 ] || echo "$(count skipped) skipped; docs/internals/testing.md lists the causes"
    echo "$(count passed) passed, $(count failed) failed"
  fi
  exit $(($(count failed) != failed_at_start))
}
