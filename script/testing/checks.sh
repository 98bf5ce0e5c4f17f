# shellcheck shell=bash
# The suites and the deeper checks. It needs report.sh.
# A deeper check builds what it needs, uses fixed seeds, and takes under 20 minutes on two cores.
# Add one to `deeper_checks` only after `script/test NAME` has passed, because CI runs that list.

# The suites by their labels, which are the names of their folders.
# Whatever has none of the labels with sockets runs with the suites in virtual time.
suites_in() { for each in "$@"; do (cd "tests/$each" && printf '%s|' */); done | awk '{ gsub("/|[|]$", ""); print }'; }
with_server='clients|process|programs|namespaces|redis|migration|modes|security|health|http|browser|native_client|sharded_server|tool'
with_sockets="$with_server|$(suites_in library)|examples|packaging|manual|caf_1"
only_deeper='installed|released|full'
of_raft=$(suites_in unit simulated library) # These build without the server.

cores=$(nproc)
side_by_side=$((4 * cores > 16 ? 16 : 4 * cores)) # Tests of real nodes mostly wait.

# Both take further options of ctest.
virtual_time() { run release "$cores" -LE "^($with_sockets|$only_deeper)\$" "$@"; }
# shellcheck disable=SC2120
real_processes() { run release "$side_by_side" -L "^($with_sockets)\$" "$@"; }

# With CAF_ROOT, it uses that CAF and a build folder of its own.
raft_suites() {
  local labels preset=release chosen
  IFS='|' read -ra chosen <<<"$of_raft"
  phase "setup for Raft" setup --raft-test || return
  if [ -n "${CAF_ROOT-}" ]; then
    preset=caf-root
    phase "configuration for CAF_ROOT" configure_caf_root || return
    if grep -q ' suite_caf_1:' build/caf-root/build.ninja; then
      chosen+=(caf_1)
      phase "build of examples with CAF 0.17" build_examples_to_mix || return
    fi
  fi
  labels="^($(IFS='|'; echo "${chosen[*]}"))\$"
  phase "build for Raft" build $preset -DTROUPE_PROGRAM=OFF -DTROUPE_TESTS=raft "${chosen[@]/#/suite_}" || return
  phase "Raft in virtual time" run $preset "$cores" -L "$labels" -LE "^($with_sockets)\$"
  phase "Raft on real sockets" run $preset "$side_by_side" -L "$labels" -L "^($with_sockets)\$"
}

# The tests of script/ run with the linters.
test_scripts() {
  local each
  for each in script/tests/*_test.py; do as_test /usr/bin/python3 -B "$each"; done
  as_test bash "$PWD/script/tests/caf_version.sh" "$PWD/cmake"
  as_test bash "$PWD/script/tests/caf_names.sh" "$PWD"
}

# CMake would keep an earlier CAF, or take the system's if CAF_ROOT has none.
configure_caf_root() {
  [ -f "$CAF_ROOT/include/caf/all.hpp" ] || fail "CAF_ROOT, because there is no $CAF_ROOT/include/caf/all.hpp" || return
  CAF_ROOT=$(realpath "$CAF_ROOT")
  cmake --preset caf-root -U 'CAF_*' >/dev/null || fail "the configuration"
}

build_examples_to_mix() {
  CAF_ROOT='' build release -DTROUPE_PROGRAM=OFF -DTROUPE_TESTS=raft kv_server kv_client lock_server lock_client
}

# build_suites [REGEX]: builds what the matching suites need (tests/suites.cmake), or else everything.
build_suites() {
  local names chosen=()
  if [ -n "${1-}" ]; then
    cmake --preset release >/dev/null || fail "the configuration" || return
    names=$(ninja -C build/release -t targets all | sed -n 's/^suite_\([a-z_]*\):.*/\1/p')
    mapfile -t chosen < <(grep -E -- "$1" <<<"$names")
    [ ${#chosen[@]} != 0 ] || fail "no suite matches '$1' (there are ${names//$'\n'/, })" || return
  fi
  build release "${chosen[@]/#/suite_}"
}

deeper_checks() {
  cat <<'END'
redis-7.2       replies and events at the newest feature level are those of Redis 7.2; CI runs it for every commit
mutants         the simulator finds each planted bug, and the lessons' recordings are current
asan-sim        served and sharded runs of the simulator, under the address and undefined-behaviour sanitizers
asan-store      the suites of store, commands and Lua, under the same
asan-embedding  the library's objects on any thread and with each storage duration, under the same
seeds           all seeds and sizes of the tests that script/test samples, in virtual time
cycles          the same with real processes: all their kills, stalls and moves
installed       the examples, against the installed and the embedded library
released        the examples of the last release, against today's library
course          script/labs, which has a build of its own
package         the Debian packages
upgrade-0.9     a cluster of that release upgrades node by node, and goes back; also sharded, full, or with many groups
epoll           the suites with real processes, without io_uring
tsan            data that threads share, under the thread sanitizer
fuzz-corpus     each committed input through its fuzz target, under the sanitizers
END
}

# Debian has only Redis 7.0, whose results are those of the feature levels below 4.
compare_with_redis_7_2() {
  local server=$PWD/build/redis-7.2/bin/redis-server
  script/testing/fetch "$server" redis-server=7.2
  case $? in
    0) ;;
    77) note skipped "the comparison with Redis 7.2, which needs micromamba"; return ;;
    *) fail "the installation of Redis 7.2"; return ;;
  esac
  build release redis_tests && TROUPE_REDIS_7_2=$server run release "$cores" -L '^redis$' \
    -R '^(every (reply|command|category)|random (commands|scores)|clients that wait|ACL answers|COMMAND|OBJECT) '
}

# run_check NAME
run_check() {
  case $1 in
    lint) test_scripts; as_test script/check ;;
    redis-7.2) compare_with_redis_7_2 ;;
    mutants) build mutants mutants troupe && run mutants "$cores" -L '^mutants$' ;;
    asan-sim) build asan troupe && run asan "$cores" -R '^Short runs' ;;
    asan-store) build asan app_tests lua_tests redis_tests && run asan "$cores" -L '^(app|lua|redis)$' ;;
    asan-embedding) build asan lifetimes_tests && run asan "$cores" -L '^lifetimes$' ;;
    seeds) build release && FULL_TESTS=1 run release "$cores" -L "^($(sampling_suites)full)\$" -LE "^($with_server)\$" ;;
    cycles) build release && FULL_TESTS=1 run release "$side_by_side" -L "^($(sampling_suites)full)\$" -L "^($with_server)\$" ;;
    installed) build release suite_installed && run release "$(script/build --jobs)" -L '^installed$' ;;
    released) build release suite_installed && run release "$(script/build --jobs)" -L '^released$' -E 'upgrades|the programs of' ;;
    course) as_test script/labs 2A 2B 2C 2D 3 4 ;;
    package) build package && as_test bash "$PWD/tests/release/installed/package.sh" "$PWD"/build/package{,/trial} g++ -Og ;;
    upgrade-*) build release process_tests rooms && run release "$cores" -R "^released: .* of ${1#*-} upgrades" ;;
    epoll) build release && TROUPE_IO=epoll real_processes ;;
    tsan) build tsan && TROUPE_SEEDS=2 run tsan "$cores" ;;
    fuzz-corpus) build fuzz && run fuzz "$cores" ;;
    *) fail "run_check does not know $1" ;;
  esac
}

# Prints the suites whose tests play samples, each with a `|` behind it.
sampling_suites() {
  grep -rlE 'over_seeds|sample_or_full' tests --include='*pp' | cut -d / -f 3 | sort -u | tr '\n' '|'
}
