#!/usr/bin/env bash
# usage: components.sh BUILD SCRATCH EXAMPLES [cmake option...]
# Each component of the installation is there by itself, without debug information; who asks for the stage and has only
# the library is told so.
set -euo pipefail
build=$1 scratch=$2 examples=$3
shift 3

fail() {
  echo "components: $*" >&2
  exit 1
}

rm -rf "$scratch"
prefix=$scratch/prefix
add() { cmake --install "$build" --prefix "$prefix" --component "$1" >"$scratch/install.out" || fail "$1 is not installed"; }
has() { [ -n "$(find "$prefix" -name "$1")" ]; }
configure() { cmake -S "$examples/bank" -B "$scratch/bank" -DCMAKE_PREFIX_PATH="$prefix" "$@" >"$scratch/configure.out" 2>&1; }
mkdir -p "$scratch"

add library
for part in libtroupe.a node.hpp troupe.pc; do
  has "$part" || fail "the library is not whole"
done
if [ -e "$prefix/bin" ] || has '*stage*'; then
  fail "with the library came more"
fi
! configure "$@" || fail "the stage was found where it is not"
grep -q 'the stage is not installed' "$scratch/configure.out" || fail "nothing says that the stage is missing: $(cat "$scratch/configure.out")"

add stage
configure "$@" || fail "the stage is not found: $(cat "$scratch/configure.out")"

add program
"$prefix/bin/troupe" --version >/dev/null || fail "the program does not run"

mapfile -t files < <(find "$prefix" -name '*.a' -o -path '*/bin/troupe')
for file in "${files[@]}"; do
  ! readelf --wide --sections "$file" | grep '\.debug_info' >/dev/null || fail "$file has debug information"
done
