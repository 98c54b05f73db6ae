#!/usr/bin/env bash
# Runs the tests and says at the end how many passed, failed and were skipped, and how long each suite and building took.
#
#   scripts/test.sh           the tests of single crates, and those that start whole networks and Docker engines (crate e2l-tests)
#   scripts/test.sh --fast    without the crate e2l-tests; compares generated code, and compiles the fuzzers
#
# scripts/test-long.sh runs the rest: the suite `adversary`, and the tests marked `#[ignore = "long"]`.
#
# A test that lacks a Docker engine appends one line `test name: reason` to the file $E2L_SKIP_LOG and returns.
# With E2L_REQUIRE_DOCKER=1 a skip is a failure.
set -euo pipefail
cd "$(dirname "$0")/.."

target=${CARGO_TARGET_DIR:-target}
mkdir -p "$target"
log=$target/test.log
export E2L_SKIP_LOG
E2L_SKIP_LOG=$(cd "$target" && pwd)/test-skips.log
: >"$log"
: >"$E2L_SKIP_LOG"

# `make check` builds as it goes.
[ "${1:-}" != --fast ] || rm -f "$target/build-seconds"

status=0
logged() {
    "$@" 2>&1 | tee -a "$log" || status=1
}
run() { # arguments for cargo test; always of the whole workspace, or cargo builds the engine anew
    logged cargo test --workspace --locked --no-fail-fast "$@"
}

timed() { # what it is, command: notes for the summary how long it took
    local what=$1 from=$SECONDS
    shift
    "$@"
    printf 'time: %s %s\n' "$((SECONDS - from))" "$what" >>"$log"
}

checked() { # name, command: a check that is no cargo test
    local name=$1
    shift
    if "$@" 2>&1 | tee -a "$log"; then
        echo "check: $name passed" >>"$log"
    else
        echo "check: $name FAILED" >>"$log"
        status=1
    fi
}

checked arrows scripts/arrows.sh
E2L_PYTHON=$(scripts/python.sh) || status=1
export E2L_PYTHON
checked format-vectors "${E2L_PYTHON:-python3}" tests/conformance/check_vectors.py --all
timed 'tests of single crates' run --exclude e2l-tests
if [ "${1:-}" = --fast ]; then
    # Each has a target directory of its own, because its features are others than the workspace's.
    timed 'generating the code of the interfaces, to compare it' logged env CARGO_TARGET_DIR="$target/generator" \
        cargo test --lib --locked --manifest-path lib/transport/generator/Cargo.toml
    # The fuzzers include source files of the programs, so a change there can break them.
    timed 'compiling the fuzzers' logged env CARGO_TARGET_DIR="$target/fuzz-check" \
        cargo check --locked --lib --tests --manifest-path tests/fuzz/Cargo.toml
else
    timed 'tests of whole networks' run --config "target.'cfg(unix)'.runner=['$PWD/scripts/as-root.sh', '$PWD/scripts/suites.sh']" \
        --test networks --test tampering -- --skip adversary::
    [ "$(id -u)" -eq 0 ] || scripts/as-root.sh chown -R --from=root "$(id -u):$(id -g)" "$target"
fi

# `Running` and `Doc-tests` lines name a suite, `test result:` closes it; a suite that dies has no result.
awk -v skips="$(wc -l <"$E2L_SKIP_LOG")" -v built="$(cat "$target/build-seconds" 2>/dev/null || echo 0)" '
    function close_suite() {
        if (suite != "") { failed++; line[++suites] = sprintf("%-58s %s", suite, "DIED, see its output") }
        suite = ""
    }
    # What follows names each of its suites.
    /^ +Running .*\/networks-[0-9a-f]+\)$/ { next }
    /^ +Running / { close_suite(); suite = $2 == "unittests" ? $4 : $NF; sub(/^\(/, "", suite); sub(/\)$/, "", suite)
                    sub(/.*\//, "", suite); sub(/-[0-9a-f]+$/, "", suite); if ($2 == "unittests") suite = suite " (" $3 ")" }
    /^ +Doc-tests / { close_suite(); suite = $2 " (documentation)" }
    /^test result: / {
        passed += $4; failed += $6
        if ($4 + $6 + $8 > 0)
            line[++suites] = sprintf("%-58s %5d passed %3d failed  %9s", suite, $4, $6, $NF)
        suite = ""
    }
    /^error: could not compile/ { failed++; line[++suites] = $0 }
    /^check: / { line[++suites] = sprintf("%-58s %s", $2, $3); $3 == "passed" ? passed++ : failed++ }
    /^time: / { seconds = $2; sub(/^time: [0-9]+ /, ""); all += seconds; part[++parts] = sprintf("%5d s  %s", seconds, $0) }
    END {
        close_suite()
        print "\nSuites:"
        for (i = 1; i <= suites; i++) print "  " line[i]
        print "\nTime:"
        if (built > 0) printf "  %5d s  building programs and tests\n", built
        for (i = 1; i <= parts; i++) print "  " part[i]
        printf "  %5d s  in all\n", built + all
        printf "\n%d passed, %d failed, %d skipped\n", passed - skips, failed, skips
    }
' "$log" >"$target/test-summary.txt"

sed '$d' "$target/test-summary.txt"
# CI keeps only a part of a long log, so the reasons of failures are repeated at its end.
grep -a -m 5 -A 3 "^thread '.*::.*panicked at" "$log" | cut -c 1-1000 || true
sed 's/^/SKIPPED: /' "$E2L_SKIP_LOG"
tail -n 1 "$target/test-summary.txt"

if [ "${E2L_REQUIRE_DOCKER:-0}" = 1 ] && [ -s "$E2L_SKIP_LOG" ]; then
    echo "E2L_REQUIRE_DOCKER=1: a skipped test is a failure" >&2
    status=1
fi
exit "$status"
