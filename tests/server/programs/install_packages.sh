#!/usr/bin/env bash
# install_packages.sh DIRECTORY: has DIRECTORY/node_modules hold what package-lock.json names, from npm's registry.
# When it does, there is nothing to do and nothing is asked for.
set -uo pipefail
cd "$(dirname "$0")" || exit
to=$1
mark=$to/node_modules/installed.json

if cmp -s package-lock.json "$mark"; then
  exit 0
fi
command -v npm >/dev/null || {
  echo "there is no npm: install Node.js 26" >&2
  exit 1
}
mkdir -p "$to"
cp package.json package-lock.json "$to"
said=$(cd "$to" && npm ci --ignore-scripts --no-audit --no-fund --fetch-retry-mintimeout=1000 --fetch-retry-maxtimeout=5000 2>&1)
code=$?
echo "$said"
if [ $code = 0 ]; then
  cp package-lock.json "$mark"
elif grep -qE 'ENOTFOUND|EAI_AGAIN|ECONNREFUSED|ENETUNREACH|EHOSTUNREACH|ETIMEDOUT|ERR_SOCKET_TIMEOUT' <<< "$said"; then
  echo "skipped: this test needs npm's registry, and it does not answer"
fi
exit $code
