#!/usr/bin/env bash
# Builds the programs and puts them into bin/.
#
#   scripts/build.sh                what running event2ledger needs
#   scripts/build.sh --benchmark    the benchmark too
#   scripts/build.sh --tests        everything, with the tests; notes how long it took, for the summary of scripts/test.sh
set -euo pipefail
cd "$(dirname "$0")/.."

target=${CARGO_TARGET_DIR:-target}
what=(--workspace --bins --locked)
programs=(e2l e2l-peer e2l-collector e2l-intruder)
case "${1:-}" in
    '') what+=(--exclude e2l-bench --exclude e2l-simulator --exclude e2l-tests) ;;
    --benchmark) what+=(--exclude e2l-simulator --exclude e2l-tests); programs+=(e2l-bench) ;;
    # Programs and tests at once: tests add features to some libraries, and cargo would build the programs twice.
    --tests) what+=(--tests); programs+=(e2l-bench) ;;
    *) echo "build: unknown argument \`$1\`: use scripts/build.sh [--benchmark | --tests]" >&2; exit 2 ;;
esac

SECONDS=0
cargo build "${what[@]}"
# Programs of another build must not stay beside these.
mkdir -p bin
rm -f bin/e2l bin/e2l-*
for program in "${programs[@]}"; do
    # A hard link costs no space, but needs one file system.
    ln "$target/debug/$program" bin/ 2>/dev/null || cp "$target/debug/$program" bin/
done
[ "${1:-}" != --tests ] || echo "$SECONDS" >"$target/build-seconds"
