#!/usr/bin/env bash
# usage: check_handlers.sh COMPILER [FLAG...]
# Compiles handlers.cpp.in. Demands one error for each state named refused_*, and no other error or warning.
set -euo pipefail
source=$(dirname "$0")/handlers.cpp.in
limit=()
[[ $("$1" --version) != *clang* ]] || limit=(-ferror-limit=0)
output=$(LC_ALL=C "$@" -std=c++23 -Wall -Wextra "${limit[@]}" -fsyntax-only -x c++ "$source" 2>&1 || true)
expected=$(sed -nE 's/^(ONE\(|PAIR\(|struct )(refused_\w+).*/\2/p
                    s/^THREE\((refused_\w+).*/\1_plain\n\1_final\n\1_template/p' "$source" | sort)
refused=$(grep -E '[Ii]n instantiation of' <<<"$output" | grep -oP '(handler<|check_first_match(<|.*State = ))\K\w+' \
  | sort -u || true)
status=0
diff <(echo "$expected") <(echo "$refused") >&2 || status=1
if grep -E '(error|warning): ' <<<"$output" | grep -v 'troupe: .*the Message' >&2; then status=1; fi
[ "$(grep -c 'error: ' <<<"$output")" = "$(wc -l <<<"$expected")" ] || status=1
[ "$status" = 0 ] || echo "the errors are not one for each refused state" >&2
exit "$status"
