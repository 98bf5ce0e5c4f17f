#!/usr/bin/env bash
# usage: check_with_caf_1.sh COMPILER [FLAG...]
# Compiles mistakes_with_caf_1.cpp.in, and demands exactly the errors of its "// error:" comments.
set -euo pipefail
source=$(dirname "$0")/mistakes_with_caf_1.cpp.in
errors=$("$@" -std=c++23 -fsyntax-only -x c++ "$source" 2>&1 | grep 'error: ' || true)
status=0
while read -r expected; do
  grep -qF "troupe: $expected" <<<"$errors" || status=1
done < <(sed -n 's|^// error: ||p' "$source")
[ "$(wc -l <<<"$errors")" = "$(grep -c '^// error: ' "$source")" ] || status=1
[ "$status" = 0 ] || echo "$errors" >&2
exit "$status"
