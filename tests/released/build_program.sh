#!/usr/bin/env bash
# usage: build_program.sh REPOSITORY COMMIT DIR [cmake option...]
# Builds the program of a release from git's history, as DIR/build/bin/troupe. A commit never changes, so once is enough.
set -euo pipefail
repository=$1 commit=$2 dir=$3
shift 3

[ ! -e "$dir/complete" ] || exit 0
if ! git -C "$repository" cat-file -e "$commit^{commit}" 2>/dev/null; then
  echo "skipped: this test needs commit $commit (git fetch --unshallow)"
  exit 0
fi
mkdir -p "$dir/source"
git -C "$repository" archive "$commit" | tar -x -C "$dir/source"
# The program need not be fast, so it is compiled without optimisation.
cmake -S "$dir/source" -B "$dir/build" -DCMAKE_UNITY_BUILD=ON -DTROUPE_TESTS=OFF -DCMAKE_BUILD_TYPE=Debug \
  -DCMAKE_CXX_FLAGS_DEBUG=-O0 "$@"
cmake --build "$dir/build" --target troupe
touch "$dir/complete"
