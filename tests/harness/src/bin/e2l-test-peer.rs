//! `e2l-peer`, but it shares compiled contracts through a directory. Compiling is most of a peer's start, and the tests start
//! thousands of peers. The cached files run as native code, so the program that users get has no such switch.

use e2l_peer::Engine;
use e2l_runtime::Runtime;

/// The allocator of `e2l-peer`: some tests measure memory.
#[global_allocator]
static ALLOCATOR: tikv_jemallocator::Jemalloc = tikv_jemallocator::Jemalloc;

fn main() -> std::process::ExitCode {
    e2l_peer::program(Engine::default().with_runtime(|| {
        let directory = std::env::var_os("E2L_TEST_CODE_CACHE").unwrap_or_default();
        Runtime::with_test_cache(directory.as_ref())
    }))
}
