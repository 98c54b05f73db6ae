//! An engine that finds compiled code in a directory.

use crate::error::RuntimeError;
use crate::profile::config;
use crate::runtime::Runtime;
use std::path::Path;
use wasmtime::{Cache, CacheConfig, Engine};

/// Native stack that compiled code may use here, bytes: what runs it are ordinary threads, and no other machine has to
/// come to the same end.
const STACK: usize = 512 << 10;

impl Runtime {
    /// As [`Runtime::new`], but shares compiled code through `directory`. Results are the same.
    ///
    /// Use it only in tests. The engine runs the cached files as native code, so keep the directory private.
    ///
    /// # Errors
    /// This machine cannot run the engine, or the path is not absolute.
    pub fn with_test_cache(directory: &Path) -> Result<Self, RuntimeError> {
        let mut config = config().map_err(failed)?;
        config.cache(Some(cache_in(directory)?));
        Ok(Self::of(Engine::new(&config).map_err(failed)?))
    }
}

fn cache_in(directory: &Path) -> Result<Cache, RuntimeError> {
    let mut settings = CacheConfig::new();
    settings.with_directory(directory);
    // By default wasmtime recompresses often used entries, which takes a lot of memory.
    settings.with_optimized_compression_usage_counter_threshold(u64::MAX);
    Cache::new(settings).map_err(failed)
}

fn failed(error: wasmtime::Error) -> RuntimeError {
    RuntimeError::Engine(format!("{error:#}"))
}

/// A [`Runtime`] for programs that are no peers: code that was compiled once, by this program or another, is found in a
/// directory. That code is native and trusted: the directory must be this program's alone
/// (docs/decisions/0016-collector-component.md).
#[derive(Clone)]
pub struct CachedRuntime {
    /// The engine.
    pub runtime: Runtime,
    cache: Cache,
}

impl CachedRuntime {
    /// Sets the engine up. The directory is made when something is compiled.
    ///
    /// # Errors
    /// This machine cannot run it, or the directory's path is not absolute.
    pub fn new(directory: &Path) -> Result<Self, RuntimeError> {
        let cache = cache_in(directory)?;
        let mut config = config().map_err(failed)?;
        config
            .max_wasm_stack(STACK)
            .async_stack_size(2 * STACK)
            .cache(Some(cache.clone()));
        let engine = Engine::new(&config).map_err(failed)?;
        Ok(Self {
            runtime: Runtime::of(engine),
            cache,
        })
    }

    /// Components that were compiled, because their code was not found.
    pub fn compiled(&self) -> usize {
        self.cache.cache_misses()
    }
}
