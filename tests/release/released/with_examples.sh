#!/usr/bin/env bash
# usage: with_examples.sh REPOSITORY COMMIT DIR COMMAND...
# Runs COMMAND once DIR has the folder `examples` of that commit. Several may run side by side.
set -euo pipefail
repository=$1 commit=$2 dir=$3
shift 3

if ! git -C "$repository" cat-file -e "$commit^{commit}" 2>/dev/null; then
  echo "skipped: this test needs commit $commit (git fetch --unshallow)"
  exit 0
fi
if [ ! -d "$dir" ]; then
  mkdir -p "$dir.$$"
  git -C "$repository" archive "$commit" examples | tar -x -C "$dir.$$" --strip-components=1
  mv -T "$dir.$$" "$dir" 2>/dev/null || rm -r "$dir.$$"
fi
exec "$@"
