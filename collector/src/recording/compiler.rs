//! Compiles the collector component in a child process, so that the compiler's memory is returned when it
//! ends.

use super::store::CodeError;
use e2l_runtime::{CachedRuntime, StaticLimits, Trial};
use std::fs::File;
use std::io::Read;
use std::path::Path;
use std::process::Stdio;
use std::time::Duration;
use tokio::process::Command;

/// Most bytes of a component, the most that a network can allow.
const MOST_BYTES: u64 = 16_711_680;
/// Longest compilation.
const TIMEOUT: Duration = Duration::from_secs(120);
/// The command-line flag that makes `e2l-collector` compile a component.
const ARGUMENT: &str = "--compile-into";

/// Returns the limits for a component: the same that the peers applied when they admitted it.
pub fn static_limits() -> StaticLimits {
    StaticLimits {
        component_bytes: MOST_BYTES,
        ..StaticLimits::of_accepted()
    }
}

/// Compiles the component on standard input, and caches the machine code in `directory`. This is the child
/// process's only work.
///
/// # Errors
/// The input cannot be read, or is not a valid contract.
pub fn compile_into(directory: &Path) -> Result<(), CodeError> {
    Trial::default()
        .bound_this_process()
        .map_err(CodeError::io("bound", Path::new("this process")))?;
    let mut component = Vec::new();
    std::io::stdin()
        .take(MOST_BYTES + 1)
        .read_to_end(&mut component)
        .map_err(CodeError::io("read", Path::new("standard input")))?;
    CachedRuntime::new(directory)?
        .runtime
        .admit(&component, &static_limits())?;
    Ok(())
}

/// Compiles the component in `file` into `directory`, in a child process.
///
/// # Errors
/// The process cannot be started, times out, or fails.
pub async fn compile(file: &Path, directory: &Path) -> Result<(), CodeError> {
    let input = File::open(file).map_err(CodeError::io("open", file))?;
    // `/proc/self/exe` is this very executable, even if an upgrade has replaced the file.
    let child = Command::new("/proc/self/exe")
        .arg(ARGUMENT)
        .arg(directory)
        .env_clear()
        .stdin(input)
        .stdout(Stdio::null())
        .stderr(Stdio::piped())
        .kill_on_drop(true)
        .output();
    let ended = tokio::time::timeout(TIMEOUT, child)
        .await
        .map_err(|_| CodeError::Compiler(format!("it took longer than {} s", TIMEOUT.as_secs())))?;
    let ended = ended.map_err(CodeError::io("start", Path::new("/proc/self/exe")))?;
    if ended.status.success() {
        return Ok(());
    }
    let said = String::from_utf8_lossy(&ended.stderr);
    Err(CodeError::Compiler(format!("{}: {}", ended.status, said.trim())))
}
