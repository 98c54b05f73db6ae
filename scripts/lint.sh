#!/usr/bin/env bash
# Lints every file, tracked or not, but those in scripts/lint/exempt.txt, generated Rust and the data in tests/releases.
#
#   Rust         rustfmt, Clippy
#   shell        ShellCheck
#   Python       Ruff; outside tests also mypy --strict
#   JavaScript   deno lint; outside tests also deno check, which is TypeScript's strict check of JSDoc types
#
# Clippy compiles, so it runs last, and only if the others pass. --quick leaves it out.
set -euo pipefail
cd "$(dirname "$0")/.."

say() { printf 'lint: %s\n' "$*" >&2; }
fail() { say "$*"; exit 1; }

case "${1:-}" in
    '' | --quick) ;;
    *) fail "unknown argument \`$1\`: use scripts/lint.sh [--quick]" ;;
esac

work=$(mkdir -p "${CARGO_TARGET_DIR:-target}/lint" && cd "${CARGO_TARGET_DIR:-target}/lint" && pwd)
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT

# --- Files --------------------------------------------------------------------------------------------------

if [ -e .git ]; then
    git ls-files -z --cached --others --exclude-standard
else
    # A source archive: leave out what .gitignore names.
    find . \( -name target -o -path ./bin -o -path ./dist -o -path ./e2l-demo -o -samefile "$work/.." \) -prune \
        -o -type f -printf '%P\0'
fi >"$scratch/files"

declare -A exempt
while read -r file; do exempt[$file]=1; done < <(grep '^[^#]' scripts/lint/exempt.txt)

is_test() { [[ /$1 =~ /tests/|/test_[^/]*\.py$|[._]test\.[a-z]+$ ]]; }

rust=() shell=() python=() python_typed=() js=() js_typed=()
while IFS= read -r -d '' file; do
    # git also lists files that are deleted but not yet staged.
    [[ -f $file && $file != tests/releases/* ]] || continue
    case $file in
        */generated/*.rs) continue ;;
        *.rs) language=rust ;;
        *.sh | *.bash) language=shell ;;
        *.py | *.pyi) language=python ;;
        *.js | *.mjs | *.cjs) language=js ;;
        *)
            IFS= read -r -n 100 first <"$file" || true
            [[ $first =~ ^#!.*[/\ ](sh|bash|dash|ksh|python|node)[0-9.]*(\ |$) ]] || continue
            language=${BASH_REMATCH[1]}
            ;;
    esac
    [ -z "${exempt[$file]:-}" ] || continue
    case $language in
        rust) rust+=("./$file") ;;
        python) python+=("./$file"); is_test "$file" || python_typed+=("./$file") ;;
        js | node) js+=("./$file"); is_test "$file" || js_typed+=("./$file") ;;
        *) shell+=("./$file") ;;
    esac
done <"$scratch/files"

# --- Tools --------------------------------------------------------------------------------------------------

from_pypi() { # tool, arguments
    local venv
    venv=$work/tools-$(sha256sum scripts/lint/requirements.txt | cut -c 1-12)
    if ! "$venv/bin/$1" --version >/dev/null 2>&1; then
        say "installing $1 from PyPI into $venv"
        python3 -m venv "$venv" >&2 || fail "no virtual environment: scripts/setup.sh --lint brings python3-venv"
        "$venv/bin/pip" install --quiet --disable-pip-version-check -c scripts/lint/requirements.txt "$1" >&2 ||
            fail "$1 cannot be installed: see above; check the network"
    fi
    "$venv/bin/$1" "${@:2}"
}

deno() {
    DENO_DIR=$work/deno DENO_NO_UPDATE_CHECK=1 NO_COLOR=1 RUST_BACKTRACE=0 \
        from_pypi deno "$1" --quiet --config scripts/lint/deno.json "${@:2}"
}

# deno reports the type errors of all that a file imports. So it checks a copy, in which the other modules opt out.
check_js_types() { # files
    local file copy=$scratch/copy
    mkdir "$copy"
    while IFS= read -r -d '' file; do
        [[ -f $file && $file =~ \.([cm]?js|json|d\.ts)$ ]] || continue
        cp --parents "./$file" "$copy"
        [[ $file != *js ]] || sed -i '1i // @ts-nocheck' "$copy/$file"
    done <"$scratch/files"
    cp --parents "$@" "$copy"
    deno check --no-remote --no-npm "${@/#./$copy}" 2>&1 | sed "s|file://$copy/||"
}

# Clippy reads whole crates. Of its warnings only those count that are about the workspace's own files, if not exempt.
clippy_in() { # directory of a workspace other than the root
    local line file status=0 target=() lints=(--cap-lints warn)
    if grep -q cdylib "$1/Cargo.toml"; then
        target=(--target wasm32-unknown-unknown)
        # The functions that wit-bindgen generates have many.
        lints+=(-A clippy::too_many_arguments)
    fi
    cargo clippy --quiet --workspace --all-targets --locked --manifest-path "$1/Cargo.toml" --target-dir "$work/clippy" \
        "${target[@]}" --color never --message-format short -- "${lints[@]}" 2>"$scratch/clippy" ||
        { cat "$scratch/clippy"; return 1; }
    while IFS= read -r line; do
        [[ $line =~ ^([^/:][^:]*)(:[0-9]+:[0-9]+:\ warning.*) ]] || continue
        file=$(realpath -m --relative-to . "$1/${BASH_REMATCH[1]}")
        [[ $file == "$1"/* && -z ${exempt[$file]:-} ]] || continue
        echo "$file${BASH_REMATCH[2]}"
        status=1
    done < <(sort -u "$scratch/clippy")
    return "$status"
}

failed=()
run() { # name, command
    "${@:2}" || failed+=("$1")
}
stop_if_failed() { [ ${#failed[@]} -eq 0 ] || fail "FAILED: ${failed[*]}"; }

# --- Checks -------------------------------------------------------------------------------------------------

command -v shellcheck >/dev/null || fail "shellcheck is missing: scripts/setup.sh --lint installs it"
run shellcheck shellcheck --external-sources "${shell[@]}"
# Not `cargo fmt`, which knows one workspace only.
run rustfmt rustfmt --check --edition 2024 "${rust[@]}"
[ ${#python[@]} -eq 0 ] || run ruff from_pypi ruff check --quiet --isolated --no-cache --target-version py311 "${python[@]}"
# One at a time: scripts in two directories may have the same name. The exempt modules that they import have no types.
for file in "${python_typed[@]}"; do
    run "mypy($file)" from_pypi mypy --config-file= --cache-dir "$work/mypy" --no-error-summary --python-version 3.11 \
        --strict --allow-untyped-calls --follow-imports silent "$file"
done
[ ${#js[@]} -eq 0 ] || run deno-lint deno lint --ext js "${js[@]}"
[ ${#js_typed[@]} -eq 0 ] || run deno-check check_js_types "${js_typed[@]}"
stop_if_failed

if [ "${1:-}" != --quick ]; then
    # With the build's target directory, profile and features. The two then share what build scripts make, and RocksDB
    # and jemalloc are compiled once.
    run clippy cargo clippy --workspace --all-targets --locked -- -D warnings

    # The other workspaces that have a file to check.
    for file in "${rust[@]}"; do echo "${file%/*}"; done | sort -u | while read -r directory; do
        (cd "$directory" && cargo locate-project --workspace --message-format plain)
    done | sort -u >"$scratch/manifests"
    mapfile -t manifests <"$scratch/manifests"
    for manifest in "${manifests[@]}"; do
        workspace=$(realpath --relative-to . "${manifest%/*}")
        [ "$workspace" = . ] || run "clippy($workspace)" clippy_in "$workspace"
    done
    stop_if_failed
fi
say "all passed"
