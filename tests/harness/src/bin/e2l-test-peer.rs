//! A variant of `e2l-peer` that caches compiled contracts in a shared directory. Compiling takes most of a
//! peer's start-up time, and the tests start thousands of peers. The released program has no such option,
//! because the cached files run as native code.

use e2l_peer::Engine;
use e2l_runtime::Runtime;

/// The same allocator as in `e2l-peer`, because some tests measure memory.
#[global_allocator]
static ALLOCATOR: tikv_jemallocator::Jemalloc = tikv_jemallocator::Jemalloc;

fn main() -> std::process::ExitCode {
    e2l_peer::program(Engine::default().with_runtime(|| {
        let directory = std::env::var_os("E2L_TEST_CODE_CACHE").unwrap_or_default();
        Runtime::with_test_cache(directory.as_ref())
    }))
}
