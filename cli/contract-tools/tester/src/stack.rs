//! Provides the large thread stack that the execution engine needs.

use crate::error::TestError;
use e2l_runtime::REQUIRED_STACK_BYTES;

/// Runs a closure on a new thread with enough stack to execute contracts, and waits for its result.
///
/// # Errors
/// The thread cannot be started, or the closure panics.
pub fn on_deep_stack<T: Send>(run: impl FnOnce() -> T + Send) -> Result<T, TestError> {
    std::thread::scope(|scope| {
        let thread = std::thread::Builder::new()
            .stack_size(REQUIRED_STACK_BYTES)
            .spawn_scoped(scope, run);
        thread
            .map_err(TestError::Thread)?
            .join()
            .map_err(|_| TestError::Crashed)
    })
}
