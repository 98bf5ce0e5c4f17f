#!/usr/bin/env bash
# usage: build_program.sh REPOSITORY COMMIT DIR [cmake option...]
# Makes DIR/troupe the program of a release. A commit never changes, so all clones of a user share one build of it.
set -euo pipefail
repository=$1 commit=$2 dir=$3
shift 3
kept=${XDG_CACHE_HOME:-$HOME/.cache}/troupe/troupe-$commit

mkdir -p "$dir" "${kept%/*}"
ln -sfn "$kept" "$dir/troupe"
# A kept program may need libraries that the system has replaced since.
! "$kept" --version 2>/dev/null || exit 0
if ! git -C "$repository" cat-file -e "$commit^{commit}" 2>/dev/null; then
  echo "skipped: this test needs commit $commit (git fetch --unshallow)"
  exit 0
fi
mkdir -p "$dir/source"
git -C "$repository" archive "$commit" | tar -x -C "$dir/source"
# The program need not be fast, and -Og compiles most quickly.
cmake -S "$dir/source" -B "$dir/build" -DCMAKE_UNITY_BUILD=ON -DTROUPE_TESTS=OFF -DCMAKE_BUILD_TYPE=Debug \
  "-DCMAKE_CXX_FLAGS_DEBUG=-Og -w" "$@"
cmake --build "$dir/build" --target troupe --parallel "$("$repository/script/build" --jobs)"
strip -o "$kept.$$" "$dir/build/bin/troupe"
mv "$kept.$$" "$kept"
rm -rf "$dir/source" "$dir/build"
