#!/usr/bin/env bash
# usage: caf_names.sh SOURCE-DIRECTORY
# The sources use only names of both versions of CAF, and the check finds each kind of offence.
set -euo pipefail
check=$1/cmake/check_caf_names.cmake
cmake -P "$check"
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
mkdir -p "$scratch"/{include/troupe/detail/seam,actors/seam}
echo '" listed "' >"$scratch/include/troupe/detail/seam/message_numbers.hpp"

# expect found|passed FILE LINE
expect() {
  local result=passed
  printf '\n%s\n' "$3" >"$scratch/$2"
  cmake -DROOT="$scratch" -P "$check" 2>/dev/null || result=found
  rm "$scratch/$2"
  [ $result = "$1" ] || { echo "caf_names: '$3' in $2 was $result" >&2; exit 1; }
}

for line in '#if CAF_VERSION > 1' 'caf::reacts_to<int>' 'system.render(why)' 'self->mail(1)' 'TROUPE_LOCAL_MESSAGE(other)'; do
  expect found actors/a.cpp "$line"
  expect passed actors/seam/a.cpp "$line"
done
expect passed actors/a.cpp 'TROUPE_LOCAL_MESSAGE(listed)'
expect passed actors/a.cpp 'compat::render(system, why) // Not caf::atom("a").'
