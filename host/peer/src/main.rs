//! `e2l-peer`: the daemon that an actor runs.

/// jemalloc is used because the system allocator is slow at freeing small objects on another thread than the
/// one that allocated them.
#[global_allocator]
static ALLOCATOR: tikv_jemallocator::Jemalloc = tikv_jemallocator::Jemalloc;

fn main() -> std::process::ExitCode {
    e2l_peer::program(e2l_peer::Engine::default())
}
