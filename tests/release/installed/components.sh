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

# finds ARGUMENTS [cmake option...]: configures a project with find_package(troupe REQUIRED ARGUMENTS).
mkdir "$scratch/finder"
cat >"$scratch/finder/CMakeLists.txt" <<'END'
cmake_minimum_required(VERSION 4.4)
project(finder LANGUAGES CXX)
find_package(troupe REQUIRED ${ARGUMENTS})
END
finds() {
  cmake -S "$scratch/finder" -B "$scratch/finder/build" -U troupe_DIR -DCMAKE_PREFIX_PATH="$prefix" -DARGUMENTS="$1" \
    "${@:2}" >"$scratch/configure.out" 2>&1
}
finds 'COMPONENTS;library;http;OPTIONAL_COMPONENTS;stage;later' "$@" || fail "$(cat "$scratch/configure.out")"
! finds 'COMPONENTS;library;htpp' "$@" || fail "an unknown component was found"
grep -q 'htpp.: choose' "$scratch/configure.out" || fail "nothing names the unknown component: $(cat "$scratch/configure.out")"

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

# pkg-config and find_package refuse another ABI of spdlog or fmt: here a copy of their files with another version.
modules=$(dirname "$(find "$prefix" -name troupe.pc)")
for other in spdlog=1.99.0 fmt=99.0.0; do
  name=${other%=*}
  copy=$scratch/$name
  finds '' "$@" || fail "$(cat "$scratch/configure.out")"
  own=$(sed -n "s/^${name}_DIR:PATH=//p" "$scratch/finder/build/CMakeCache.txt")
  mkdir "$copy"
  sed "s/^Version:.*/Version: ${other#*=}/" "$(pkg-config --variable=pcfiledir "$name")/$name.pc" >"$copy/$name.pc"
  ! PKG_CONFIG_PATH=$copy:$modules pkg-config --libs troupe >/dev/null 2>&1 || fail "pkg-config accepts $other"
  echo "include($(echo "$own"/*onfig.cmake))" >"$copy/$name-config.cmake"
  sed "s/$(pkg-config --modversion "$name")/${other#*=}/" "$own"/*ersion.cmake >"$copy/$name-config-version.cmake"
  ! finds '' "$@" -D"${name}_DIR=$copy" -DCMAKE_IGNORE_PATH="$own;${own#/usr}" || fail "find_package accepts $other"
  grep -q "version: ${other#*=}" "$scratch/configure.out" || fail "$(cat "$scratch/configure.out")"
  rm -r "$scratch/finder/build"
done

# Absolute folders, as Nix and RPM give them. The archives from above stand in for a second build.
absolute=$scratch/absolute
cmake -S "$examples/.." -B "$absolute/build" -DTROUPE_PROGRAM=OFF -DTROUPE_TESTS=OFF -DCMAKE_INSTALL_PREFIX="$absolute/prefix" \
  -DCMAKE_INSTALL_LIBDIR="$absolute/libraries/lib" -DCMAKE_INSTALL_INCLUDEDIR="$absolute/prefix/headers" "$@" \
  >"$scratch/configure.out" 2>&1 || fail "$(cat "$scratch/configure.out")"
cp "$modules"/../libtroupe{,_http}.a "$absolute/build"
cp "$modules"/../libtroupe_stage.a "$absolute/build/package"
cmake --install "$absolute/build" >"$scratch/install.out" 2>&1 || fail "with absolute folders: $(cat "$scratch/install.out")"
prefix=$absolute/libraries
finds 'COMPONENTS;library;http;stage' "$@" || fail "with absolute folders: $(cat "$scratch/configure.out")"
grep -q "^troupe_DIR:PATH=$prefix/" "$scratch/finder/build/CMakeCache.txt" || fail "another troupe was found"
variable() { PKG_CONFIG_PATH=$prefix/lib/pkgconfig pkg-config --variable="$2" "$1"; }
for file in "$(variable troupe libdir)/libtroupe.a" "$(variable troupe includedir)/troupe/node.hpp" \
  "$(variable troupe-stage libdir)/libtroupe_stage.a"; do
  [ -f "$file" ] || fail "with absolute folders, pkg-config points to $file"
done
