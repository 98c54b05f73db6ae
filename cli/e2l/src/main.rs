//! `e2l`: the command line of event2ledger.

/// Reading makes many small objects, which the system's allocator is slow at.
#[global_allocator]
static ALLOCATOR: tikv_jemallocator::Jemalloc = tikv_jemallocator::Jemalloc;

fn main() -> std::process::ExitCode {
    e2l_cli::main()
}
