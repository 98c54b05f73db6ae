# `make demo` runs event2ledger, `make test` tests it. Each brings what it needs.
SHELL := /bin/bash
.DELETE_ON_ERROR:
.DEFAULT_GOAL := help

# rustup's directory, for shells that were open before it was installed.
export PATH := $(PATH):$(HOME)/.cargo/bin
TARGET := $(or $(CARGO_TARGET_DIR),target)

.PHONY: help setup build chaincode interfaces demo build-tests test test-long fuzz check lint deny fmt bench instructions dist images

help: ## this list
	@awk -F ':.*## ' '/^[a-z-]+:.*## / { printf "  make %-12s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

setup: ## install what building needs (Debian packages, Rust toolchain, WebAssembly target)
	@scripts/setup.sh

build: ## build the programs into bin/ (the first time is slow: see the README)
	@scripts/build.sh

dist: ## pack bin/, as `make test` or `make build` has left it, into dist/: archive, Debian packages, SBOM
	@scripts/dist.sh bin dist

images: dist ## build the container images from dist/, and save them there
	@scripts/images.sh dist

chaincode: ## write chaincode/eventdb.wasm and billing.wasm again, after a change of their source
	cargo build --workspace --locked --bin e2l-chaincode-builder
	for name in eventdb billing; do $(TARGET)/debug/e2l-chaincode-builder chaincode/$$name -o chaincode/$$name.wasm || exit; done

interfaces: ## generate the Rust code of the gRPC interfaces anew, after a change of a .proto file
	E2L_BLESS=1 CARGO_TARGET_DIR=$(TARGET)/generator cargo test --locked --manifest-path lib/transport/generator/Cargo.toml

demo: setup build ## run three actors' peers and a collector on this machine; Ctrl-C stops them
	bin/e2l demo

build-tests: ## build everything that `make test` needs, and install what it needs
	@scripts/setup.sh --tests
	@scripts/build.sh --tests

test: build-tests ## build and run all tests, on real Docker engines (installs Debian's docker.io where none is)
	@scripts/test.sh

test-long: build-tests ## what takes longer than CI may: hours, unless you choose smaller sizes (see scripts/test-long.sh); goes on where it was stopped
	@scripts/test-long.sh

fuzz: setup ## fuzz every decoder and verifier, E2L_SECONDS=60 each (installs cargo-fuzz where it is missing)
	@scripts/fuzz.sh $(or $(E2L_SECONDS),60)

check: lint deny ## format, lints, dependency rules, advisories and the tests that take seconds
	cargo fmt --all --check --manifest-path tests/fuzz/Cargo.toml
	@scripts/test.sh --fast

lint: ## format, lints and types of Rust, shell, Python and JavaScript (installs the linters)
	@scripts/setup.sh --lint
	@scripts/lint.sh

# The workspaces that ship as WebAssembly.
GUESTS := $(dir $(wildcard cli/console/verifier/Cargo.lock chaincode/*/Cargo.lock chaincode/examples/*/Cargo.lock))
ADVISORY_DB = $(shell sed -n 's/^db-urls = \["\(.*\)"\]/\1/p' deny.toml)

deny: ## check the dependencies with cargo-deny: bans, licences, sources, and advisories if their database answers
	@if ! command -v cargo-deny >/dev/null; then \
	    echo 'deny: cargo-deny is not installed: licenses, sources and advisories were not checked (cargo install cargo-deny)'; exit; fi; \
	cargo deny --locked check bans licenses sources || exit; \
	if ! GIT_TERMINAL_PROMPT=0 timeout 5 git ls-remote $(ADVISORY_DB) HEAD >/dev/null 2>&1; then \
	    echo 'deny: $(ADVISORY_DB) cannot be reached: advisories were not checked'; exit; fi; \
	status=0; cargo deny --locked check advisories || status=1; \
	for guest in $(GUESTS); do \
	    printf '%s: ' $$guest; \
	    cargo deny --locked --manifest-path $${guest}Cargo.toml --target wasm32-unknown-unknown \
	        check --config deny.toml --disable-fetch --allow advisory-not-detected advisories || status=1; \
	done; exit $$status

fmt: ## format the code
	cargo fmt --all

instructions: setup ## count the instructions of the apply path (needs valgrind), and compare with what is noted
	@scripts/instructions.sh

bench: setup ## run the benchmark on this machine: E2L_BENCH='--rate 200', E2L_BENCH=suite
	@scripts/build.sh --benchmark
	bin/e2l bench $(E2L_BENCH)
