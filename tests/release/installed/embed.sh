#!/usr/bin/env bash
# usage: embed.sh fetched|subdirectory SOURCE SCRATCH [cmake option...]
# Builds the project `embedding`, which takes Troupe in: with FetchContent from a git URL, or with add_subdirectory.
# Both use one build directory, so that the library is compiled once: the second way compiles what is not the same.
set -euo pipefail
way=$1 source=$2 scratch=$3
shift 3

fail() {
  echo "embed: $*" >&2
  exit 1
}

mkdir -p "$scratch"
build=$scratch/build
case $way in
  fetched)
    # A repository of what lies in SOURCE now, committed or not: SOURCE may be a shallow clone, or none.
    repository=$scratch/troupe.git
    [ -d "$repository" ] || git init --quiet --bare --initial-branch=main "$repository"
    git=(git --git-dir="$repository" --work-tree="$source" -c user.name=test -c user.email=test@localhost)
    "${git[@]}" add --all
    "${git[@]}" diff --cached --quiet HEAD 2>/dev/null || "${git[@]}" commit --quiet --message "As it is now"
    from=-DTROUPE_URL=file://$repository
    ;;
  subdirectory) from=-DTROUPE_DIRECTORY=$build/_deps/troupe-src ;;
  *) fail "$way is no way in" ;;
esac

# Who embeds the library has none of what only the program and the tests need.
absent=()
for package in doctest CLI11 tomlplusplus nlohmann_json Boost; do
  absent+=("-DCMAKE_DISABLE_FIND_PACKAGE_$package=ON")
done
rm -f "$build/counter"
cmake --fresh -S "$(dirname "$0")/embedding" -B "$build" -DEXAMPLES="$source/examples" "$from" "${absent[@]}" "$@"
cmake --build "$build" --parallel "$("$(dirname "$0")/../../../script/build" --jobs)"

[ -x "$build/counter" ] || fail "the program is not where its own project puts it"
others=$(find "$build" -name '*stage*.a' -o -name '*_tests' -o -name troupe -type f)
[ -z "$others" ] || fail "nobody asked for $others"
rm -rf "$scratch/prefix"
cmake --install "$build" --prefix "$scratch/prefix"
installed=$(cd "$scratch/prefix" && find . -type f)
[ "$installed" = ./bin/counter ] || fail "the project's installation has more than its own program: $installed"
