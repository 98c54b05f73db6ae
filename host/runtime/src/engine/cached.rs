//! Execution engines that cache compiled code in a directory.

use crate::engine::runtime::Runtime;
use crate::error::RuntimeError;
use crate::profile::config;
use std::path::Path;
use wasmtime::{Cache, CacheConfig, Engine};

/// Native stack that compiled code may use in a [`CachedRuntime`], in bytes. It must fit into an ordinary
/// thread's stack. Peers do not use this runtime, so the size need not match theirs.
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

/// A [`Runtime`] with an on-disk cache of compiled code, for programs other than peers.
///
/// The cached code is native and trusted, so only this program may write to the directory
/// (docs/decisions/0016-collector-component.md).
#[derive(Clone)]
pub struct CachedRuntime {
    /// The execution engine that uses the cache.
    pub runtime: Runtime,
    cache: Cache,
}

impl CachedRuntime {
    /// Sets up the execution engine. The directory is created at the first compilation.
    ///
    /// # Errors
    /// This machine cannot run the engine, or the directory's path is not absolute.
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

    /// Returns how many components were compiled because they were not in the cache.
    pub fn compiled(&self) -> usize {
        self.cache.cache_misses()
    }
}
