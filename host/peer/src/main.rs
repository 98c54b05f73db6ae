//! `e2l-peer`: the daemon that an actor runs.

/// Many small objects are made on one thread and dropped on another, which the system's allocator is slow at.
#[global_allocator]
static ALLOCATOR: tikv_jemallocator::Jemalloc = tikv_jemallocator::Jemalloc;

fn main() -> std::process::ExitCode {
    e2l_peer::program(e2l_peer::Engine::default())
}
