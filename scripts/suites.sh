#!/usr/bin/env bash
# Runs the suites of a test program (`FEATURE::SUITE`, the beginning of its tests' names), each as a process of its own.
# scripts/test.sh sets it as cargo's runner for the tests of whole networks.
#
# These tests wait for much of their time, so two suites run at once, in two lanes. A suite's output is printed when it has ended.
set -euo pipefail
program=$1
shift
arguments=("$@")
tests=$("$program" --list --format terse "$@" | sed -n 's/: test$//p')
suites=$(sed -En 's/^([^:]+::[^:]+)::.*/\1/p' <<<"$tests" | sort -u)
[ -n "$suites" ] || exec "$program" "$@"

# These suites may use the machine's Docker engine or fixed addresses. Only the first lane runs them.
exclusive='.*::(attribution|bench|heartbeats|demo|deploy|docker_engine|swarm)'
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
# Otherwise each peer of each test would compile the same contracts (docs/decisions/0004-compiled-code-in-memory.md).
export E2L_TEST_CODE_CACHE=$work/compiled-code

lane() { # its number, its suites: runs each suite that the other lane has not taken
    local suite of_suite
    for suite in $2; do
        mkdir "$work/$suite" 2>/dev/null || continue
        mapfile -t of_suite < <(grep "^$suite::" <<<"$tests")
        # In cargo's words, which scripts/test.sh looks for.
        printf '\n     Running %s\n' "$suite" >"$work/$suite/log"
        if E2L_LANE=$1 "$program" --exact "${of_suite[@]}" "${arguments[@]}" </dev/null >>"$work/$suite/log" 2>&1 3>&-; then
            touch "$work/$suite/passed"
        fi
        flock "$work" cat "$work/$suite/log" >&3
    done
}

first=$(grep -Ex "$exclusive" <<<"$suites" || true)
rest=$(grep -Evx "$exclusive" <<<"$suites" || true)
# A pipeline runs both at once. With `&` the tests would ignore SIGINT.
{ lane 0 "$first $rest" | lane 1 "$rest"; } 3>&1
for suite in $suites; do
    [ -e "$work/$suite/passed" ] || exit 101
done
