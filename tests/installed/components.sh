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
version=$("$prefix/bin/troupe" --version) || fail "the program does not run"
version=${version#troupe }
for module in troupe troupe-stage; do
  found=$(PKG_CONFIG_PATH=$(dirname "$(find "$prefix" -name troupe.pc)") pkg-config --modversion "$module")
  [ "$found" = "$version" ] || fail "pkg-config reports $found for $module, and the program $version"
done

# find_package accepts this release and all earlier ones, but no later one.
mkdir "$scratch/versions"
cat >"$scratch/versions/CMakeLists.txt" <<'END'
cmake_minimum_required(VERSION 4.4)
project(versions LANGUAGES CXX)
foreach(wanted 0.1 0.2 0.3 ${INSTALLED})
  find_package(troupe ${wanted} REQUIRED)
endforeach()
find_package(troupe ${INSTALLED} EXACT REQUIRED)
math(EXPR next "${troupe_VERSION_MINOR} + 1")
find_package(troupe ${troupe_VERSION_MAJOR}.${next} QUIET)
if(troupe_FOUND)
  message(FATAL_ERROR "a request for a later release is accepted")
endif()
END
cmake -S "$scratch/versions" -B "$scratch/versions/build" -DCMAKE_PREFIX_PATH="$prefix" -DINSTALLED="$version" "$@" \
  >"$scratch/configure.out" 2>&1 || fail "$(cat "$scratch/configure.out")"

mapfile -t files < <(find "$prefix" -name '*.a' -o -path '*/bin/troupe')
for file in "${files[@]}"; do
  ! readelf --wide --sections "$file" | grep '\.debug_info' >/dev/null || fail "$file has debug information"
done
