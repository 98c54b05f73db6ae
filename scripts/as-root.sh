#!/usr/bin/env bash
# Runs a program as root, if sudo allows it, with the variables that tests read. Network namespaces and container engines of
# their own need root. This is cargo's runner for such tests, so that nothing is compiled as root.
set -euo pipefail
# sudo asks for a password on the terminal, which a background job has too.
if [ "$(id -u)" -eq 0 ] || ! command -v sudo >/dev/null || ! { true </dev/tty || sudo -n true; } 2>/dev/null; then
    exec "$@"
fi
keep=()
for name in $(compgen -e); do
    case $name in
        PATH | HOME | TMPDIR | LD_LIBRARY_PATH | DOCKER_HOST | RUST* | E2L_* | \
            CARGO | CARGO_HOME | CARGO_MANIFEST* | CARGO_PKG* | CARGO_BIN* | CARGO_TARGET*) keep+=("$name=${!name}") ;;
    esac
done
exec sudo env "${keep[@]}" "$@"
