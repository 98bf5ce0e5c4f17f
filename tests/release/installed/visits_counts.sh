#!/usr/bin/env bash
# usage: visits_counts.sh TROUPE VISITS
# The client example counts at an installed node, and passes over an address where nobody listens.
set -euo pipefail
troupe=$1
visits=$2
scratch=$(mktemp -d)
"$troupe" demo --client-port 0 --dir "$scratch/nodes" >"$scratch/out" 2>&1 &
demo=$!
trap 'kill "$demo" 2>/dev/null; wait "$demo" || true; rm -rf "$scratch"' EXIT

until address=$(grep -o -m1 'redis-cli -p [0-9]*' "$scratch/out"); do
  kill -0 "$demo" || { cat "$scratch/out" >&2; exit 1; }
  sleep 0.05
done
address=127.0.0.1:${address##* }
[ "$("$visits" "$address")" = 1 ]
[ "$("$visits" 127.0.0.1:1 "$address")" = 2 ]
