#!/usr/bin/env bash
# Runs the tests that take longer than CI may, step by step. It goes on after a step has failed, and lists those at the end.
# Each step has a log in target/test-long/, under the tree's hash. One that this very tree has passed is not run again, unless
# there are changes that are not committed.
#
#   E2L_SEEDS=10000     runs of the simulator (tests/simulator)
#   E2L_ROUNDS=5        rounds of E2L_TAMPER_EDITS=2000 random edits of a peer's files (tests/network/tampering/main.rs)
#   E2L_FUZZ_ROUNDS=10  rounds of E2L_FUZZ_CASES=100000 components that go through admission (host/runtime/tests/fuzzed_admission.rs)
#   E2L_FAULT_ROUNDS=20 rounds of 50 faults around a collector of a real engine (tests/network/collecting/collector_faults.rs)
#   E2L_SEED=1          seed of the first round of each
#   E2L_SECONDS=60      how long each decoder and verifier is fuzzed
#   E2L_JOBS=4          rounds of faults at once: they mostly wait. The other suites use all processors by themselves
set -euo pipefail
cd "$(dirname "$0")/.."

first=${E2L_SEED:-1} seeds=${E2L_SEEDS:-10000} seconds=${E2L_SECONDS:-60}
tamper_rounds=${E2L_ROUNDS:-5} edits=${E2L_TAMPER_EDITS:-2000} cases=${E2L_FUZZ_CASES:-100000}
# Other tests read these too.
unset E2L_SEEDS E2L_ROUNDS
# Without a Docker engine the faults would be skipped and look passed.
export E2L_REQUIRE_DOCKER=1
E2L_PYTHON=$(scripts/python.sh)
export E2L_PYTHON

target=$(realpath -m "${CARGO_TARGET_DIR:-target}")
tree=$(git rev-parse 'HEAD^{tree}')
[ -z "$(git status --porcelain)" ] || tree=dirty
logs=$target/test-long/$tree
[ "$tree" != dirty ] || rm -rf "$logs"
mkdir -p "$logs"
rm -f "$logs"/*.failed

say() { printf 'test-long: %s\n' "$*"; }
tests() { cargo test --workspace --locked --no-fail-fast "$@"; }
run_with() { tests --config "target.'cfg(unix)'.runner=['$PWD/scripts/as-root.sh', '$1']" "${@:2}"; } # runner, arguments for cargo test

step() { # name, command
    local name=$1 log=$logs/$1 from=$SECONDS
    shift
    if [ -e "$log.passed" ]; then
        say "$name has passed on this tree"
    elif "$@" >"$log.running" 2>&1; then
        mv "$log.running" "$log.passed"
        say "$name passed in $((SECONDS - from)) s"
    else
        mv "$log.running" "$log.failed"
        tail -n 40 "$log.failed"
        say "$name FAILED after $((SECONDS - from)) s"
    fi
}

rounds() { # how many at once, number of rounds, name, variable that sets the size of a round, size, test program, filter
    local jobs=$1 rounds=$2 name=$3 size=$5 seed
    for ((seed = first; seed < first + rounds; seed++)); do
        [ $((seed - first)) -lt "$jobs" ] || wait -n || true
        (
            export E2L_SEED=$seed "$4=$size"
            step "$name-$size-seed-$seed" run_with env --test "$6" -- --nocapture "${@:7}"
        ) &
    done
    wait
}

on_current_engines() {
    local engines
    engines=$(scripts/engines.sh) || return
    PATH=$engines:$PATH run_with env --test networks -- --include-ignored --test-threads=2 \
        collecting::sources:: collecting::attribution:: collecting::heartbeats:: collecting::engine_bursts:: --skip ::projects::
}

# The FinOps Foundation's validator does not run with newer versions of pyarrow.
if "${E2L_NEW_PYTHON:-python3}" -m venv "$target/focus" && "$target/focus/bin/pip" install --quiet focus-validator==2.2.1 'pyarrow<22'; then
    E2L_FOCUS_PYTHON=$target/focus/bin/python step focus-validator \
        tests --test networks -- statements::a_bill statements::foreign::all_focus --nocapture
else
    say "SKIPPED the FOCUS validator: set E2L_NEW_PYTHON to a Python 3.12 or later"
    rm -rf "$target/focus"
fi
# Spark reads an export.
if command -v java >/dev/null && python3 -m venv "$target/spark" && "$target/spark/bin/pip" install --quiet 'pyspark>=4,<5'; then
    E2L_SPARK_PYTHON=$target/spark/bin/python step spark tests --test networks usage::other_tools
else
    say "SKIPPED Spark: install Java 17 or later, such as default-jre-headless"
fi
step networks run_with "$PWD/scripts/suites.sh" --test networks -- --ignored --skip ::current_ --skip adversary::
step single-crates run_with env --test reproducible --test cli --test client --test consensus --test execution --test model -- --ignored
step current-engines on_current_engines
step adversary run_with env --test networks -- --include-ignored adversary::
E2L_HOSTILE_CALLS=1000 step hostile-calls tests --test execution hostile_calls_end_alike
# Statements that say something false, signed by their issuer.
E2L_CHANGES=100000 step changed-statements tests --test query
step statements-benchmark cargo bench --workspace --locked --profile dev --bench statements

rounds 1 1 simulator E2L_SEEDS "$seeds" seeds
rounds 1 "$tamper_rounds" tampering E2L_TAMPER_EDITS "$edits" tampering
rounds 1 "${E2L_FUZZ_ROUNDS:-10}" admission E2L_FUZZ_CASES "$cases" fuzzed_admission
rounds "${E2L_JOBS:-4}" "${E2L_FAULT_ROUNDS:-20}" collector-faults E2L_ROUNDS 50 networks collector_faults::
CARGO_TARGET_DIR=$target/fuzz step fuzzers-own-tests cargo test --manifest-path tests/fuzz/Cargo.toml --lib --locked
step "fuzzers-$seconds" scripts/fuzz.sh "$seconds"

if failed=$(compgen -G "$logs/*.failed"); then
    say "FAILED:"
    echo "$failed"
    exit 1
fi
say "all passed on tree $tree"
