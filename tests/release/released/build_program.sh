#!/usr/bin/env bash
# usage: build_program.sh REPOSITORY COMMIT DIR [cmake option...]
# Makes DIR/troupe and DIR/rooms the programs of a release. A commit never changes, so all clones of a user share one
# build of them.
set -euo pipefail
repository=$1 commit=$2 dir=$3
shift 3
programs=(troupe rooms)
kept=${XDG_CACHE_HOME:-$HOME/.cache}/troupe

mkdir -p "$dir" "$kept"
for name in "${programs[@]}"; do
  ln -sfn "$kept/$name-$commit" "$dir/$name"
done
# A kept program may need libraries that the system has replaced since.
if "$dir/troupe" --version 2>/dev/null && [[ $("$dir/rooms" 2>&1) == usage:* ]]; then
  exit 0
fi
if ! git -C "$repository" cat-file -e "$commit^{commit}" 2>/dev/null; then
  echo "skipped: this test needs commit $commit (git fetch --unshallow)"
  exit 0
fi
mkdir -p "$dir/source"
git -C "$repository" archive "$commit" | tar -x -C "$dir/source"
# The programs need not be fast, and -Og compiles most quickly.
cmake -S "$dir/source" -B "$dir/build" -DCMAKE_UNITY_BUILD=ON -DTROUPE_TESTS=OFF -DCMAKE_BUILD_TYPE=Debug \
  "-DCMAKE_CXX_FLAGS_DEBUG=-Og -w" "$@"
cmake --build "$dir/build" --target "${programs[@]}" --parallel "$("$repository/script/build" --jobs)"
for name in "${programs[@]}"; do
  strip -o "$kept/$name-$commit.$$" "$dir/build/bin/$name"
  mv "$kept/$name-$commit"{".$$",}
done
rm -rf "$dir/source" "$dir/build"
