#!/usr/bin/env bash
# usage: check.sh COMPILER [FLAG...]
# Compiles mistakes.cpp.in, and demands an error for each of its "// error:" comments.
set -euo pipefail
source=$(dirname "$0")/mistakes.cpp.in
errors=$("$@" -std=c++23 -DCAF_ENABLE_TYPE_ID_CHECKS -fsyntax-only -x c++ "$source" 2>&1 | grep 'error: ' || true)
status=0
while read -r expected; do
  if ! grep -qF "troupe: $expected" <<<"$errors"; then
    echo "no error says: $expected" >&2
    status=1
  fi
done < <(sed -n 's|^// error: ||p' "$source")
[ "$(grep -ci 'type id' <<<"$errors")" = 1 ] || status=1
[ "$status" = 0 ] || echo "$errors" >&2
exit "$status"
