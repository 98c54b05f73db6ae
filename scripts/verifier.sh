#!/usr/bin/env bash
# Compiles what the console's page verifies with, if its source has changed since: `e2l` has cli/console/verifier.wasm in it. The file is kept with the
# source, because compiling the verifier a second time, for browsers, takes minutes.
set -euo pipefail
cd "$(dirname "$0")/.."

sources=(console/verifier/Cargo.toml cli/console/verifier/Cargo.lock cli/console/verifier/src cli/console/verifier/wit
    lib/reader/Cargo.toml lib/reader/src lib/billing/Cargo.toml lib/billing/src lib/ledger/Cargo.toml lib/ledger/src lib/event/Cargo.toml lib/event/src
    chaincode/billing/terms/Cargo.toml chaincode/billing/terms/src)
sum=$(find "${sources[@]}" -type f | LC_ALL=C sort | xargs sha256sum | sha256sum | cut -c 1-64)
[ "$sum" != "$(cat cli/console/verifier.sum 2>/dev/null)" ] || exit 0

echo "verifier: its source has changed: compiling it for browsers; commit cli/console/verifier.wasm and verifier.sum" >&2
directory=$(realpath -m "${CARGO_TARGET_DIR:-target}/browser")
# No path of this machine is to be in it.
export RUSTFLAGS="-C target-feature=+simd128 --remap-path-prefix=$PWD=/event2ledger --remap-path-prefix=${CARGO_HOME:-$HOME/.cargo}=/cargo"
CARGO_TARGET_DIR=$directory cargo build --release --locked --manifest-path cli/console/verifier/Cargo.toml --target wasm32-unknown-unknown
cp "$directory/wasm32-unknown-unknown/release/console_verifier.wasm" cli/console/verifier.wasm
chmod 644 cli/console/verifier.wasm
echo "$sum" >cli/console/verifier.sum
