#!/usr/bin/env bash
# usage: caf_version.sh CMAKE-DIRECTORY
# Configures a project against the headers of several CAF versions. Only 0.17 and 1.1 are found, and the others are named.
set -euo pipefail
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
cat >"$scratch/CMakeLists.txt" <<END
cmake_minimum_required(VERSION 4.4)
project(versions LANGUAGES CXX)
list(APPEND CMAKE_MODULE_PATH "$1")
find_package(CAF MODULE REQUIRED)
END

# expect WORDS HEADER LINE [DECLARATION]: with LINE in that header, and DECLARATION in fwd.hpp, CMake prints WORDS.
expect() {
  local include said
  include=$(mktemp -d -p "$scratch")
  mkdir -p "$include/caf/detail"
  touch "$include/caf/all.hpp" "$include/caf/config.hpp"
  echo "$3" >"$include/caf/$2"
  echo "${4-}" >"$include/caf/fwd.hpp"
  said=$({ cmake -S "$scratch" -B "$scratch/build" -DCAF_INCLUDE_DIR="$include" 2>&1 || true; } | tr -s ' \n' ' ')
  [[ $said == *"$1"* ]] || {
    echo "caf_version: with '$3', CMake does not say '$1': $said" >&2
    exit 1
  }
}

expect "Configuring done" config.hpp "#define CAF_VERSION 1706"
expect 'found version "1.1.0"' detail/build_config.hpp $'#define CAF_VERSION 0100\n#define CAF_VERSION_STR "1.1.0"'
expect "CAF's tag 1.1.0" detail/build_config.hpp '#define CAF_VERSION_STR "1.1.0"' "enum class type_id_t : uint16_t;"
expect "has CAF 1.2.0" detail/build_config.hpp '#define CAF_VERSION_STR "1.2.0"'
expect "has CAF 0.16.5" config.hpp "#define CAF_VERSION 1605"
expect "has CAF 0.18.6" detail/build_config.hpp "#define CAF_VERSION 1806"
expect "has CAF 1.0.2" detail/build_config.hpp "#define CAF_VERSION 10002"
expect "Troupe needs CAF 0.17" detail/build_config.hpp "#define CAF_VERSION_MAJOR 2"

# The cache still names an earlier folder.
expect "Configuring done" config.hpp "#define CAF_VERSION 1706"
said=$({ cmake -S "$scratch" -B "$scratch/build" -DCAF_ROOT="$scratch/other" 2>&1 || true; } | tr -s ' \n' ' ')
[[ $said == *"CAF_ROOT is $scratch/other, but"* ]] || { echo "caf_version: CAF_ROOT is ignored: $said" >&2; exit 1; }
