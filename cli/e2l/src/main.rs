//! `e2l`: the command line of event2ledger.

/// Reading the ledger allocates many small objects, for which jemalloc is faster than the system's allocator.
#[global_allocator]
static ALLOCATOR: tikv_jemallocator::Jemalloc = tikv_jemallocator::Jemalloc;

fn main() -> std::process::ExitCode {
    e2l_cli::main()
}
