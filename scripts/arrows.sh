#!/usr/bin/env bash
# Checks that each heavy dependency is named by one crate of ours only (ARCHITECTURE.md, deny.toml), with cargo
# alone, so that it runs where cargo-deny is not installed.
set -euo pipefail
cd "$(dirname "$0")/.."

status=0
only() { # dependency, crate of ours that may name it
    local found
    found=$(cargo tree --workspace --locked --offline -e normal,build -i "$1" --depth 1 --prefix none |
        sed -n 's/^\(e2l-[a-z-]*\) .*/\1/p' | sort -u | grep -vx "$2" || true)
    if [ -n "$found" ]; then
        echo "arrows: $1 may be named by $2 only, and is by: ${found//$'\n'/, }; go through $2" >&2
        status=1
    fi
}

only rocksdb e2l-store
only openraft e2l-consensus
only wasmtime e2l-runtime
only bollard e2l-collector
only kube e2l-collector
only rusqlite e2l-customers
only spiffe e2l-identity

# The pure core knows nothing of the outside.
for pure in e2l-core e2l-ledger e2l-reader e2l-usage e2l-billing e2l-timestamp e2l-query; do
    for outside in tokio tonic rocksdb rustls openraft wasmtime; do
        if cargo tree -p "$pure" --locked --offline -e normal --prefix none | grep -q "^$outside "; then
            echo "arrows: $pure is pure and depends on $outside" >&2
            status=1
        fi
    done
done
exit "$status"
