#!/usr/bin/env bash
# Builds the programs and the contract into the target directory.
#
#   scripts/build.sh                what running event2ledger needs
#   scripts/build.sh --benchmark    the benchmark too
#   scripts/build.sh --tests        everything, with the tests; notes how long it took, for the summary of scripts/test.sh
set -euo pipefail
cd "$(dirname "$0")/.."

target=${CARGO_TARGET_DIR:-target}
what=(--workspace --bins --locked)
cache=()
case "${1:-}" in
    '') what+=(--exclude e2l-bench --exclude e2l-tests) ;;
    --benchmark) what+=(--exclude e2l-tests) ;;
    # Programs and tests at once: tests add features to some libraries, and cargo would build the programs twice.
    --tests) what+=(--tests); cache=(--cache "$target/tmp") ;;
    *) echo "build: unknown argument \`$1\`: use scripts/build.sh [--benchmark | --tests]" >&2; exit 2 ;;
esac

SECONDS=0
scripts/verifier.sh
cargo build "${what[@]}"
has_changed=no
for contract in eventdb billing; do
    "$target/debug/e2l-chaincode-builder" "${cache[@]}" "chaincode/$contract" -o "$target/chaincode/$contract.wasm"
    # `e2l` brings the contracts, so that it works outside of this directory.
    if ! cmp -s "$target/chaincode/$contract.wasm" "chaincode/$contract.wasm"; then
        echo "build: the contract $contract has changed: commit chaincode/$contract.wasm with its source" >&2
        cp "$target/chaincode/$contract.wasm" "chaincode/$contract.wasm"
        has_changed=yes
    fi
done
[ "$has_changed" = no ] || cargo build "${what[@]}"
[ "${1:-}" != --tests ] || echo "$SECONDS" >"$target/build-seconds"
