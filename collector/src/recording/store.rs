//! Stores collector components and their compiled code in the spool's subdirectory `code`.

use super::compiler::{compile, static_limits};
use super::component::Component;
use e2l_ledger::{Digest, Domain, Limits, Member};
use e2l_runtime::{AdmissionError, CachedRuntime, RuntimeError};
use parking_lot::Mutex;
use std::fs::DirBuilder;
use std::io;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

/// Why a component cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum CodeError {
    /// A file operation failed.
    #[error("cannot {what} {path}: {source}; check the disk and the owner of `spool_dir`")]
    Io {
        /// The operation that failed.
        what: &'static str,
        /// The file.
        path: PathBuf,
        /// The operating system's error.
        source: io::Error,
    },
    /// The compiler's process has failed.
    #[error("the component cannot be compiled on this host: {0}; have the actors approve another one")]
    Compiler(String),
    /// The component is not a valid contract.
    #[error("{0}; have the actors approve another component")]
    Admission(#[from] AdmissionError),
    /// The execution engine has failed.
    #[error("the execution engine failed: {0}; check the memory and disk of this host")]
    Runtime(#[from] RuntimeError),
    /// The component is not stored on this host, or its file is damaged.
    #[error("component {0} is not on this host yet: a peer must be reached for it")]
    Missing(Digest),
}

impl CodeError {
    /// Returns a closure for `map_err` that adds the operation and the path.
    pub(super) fn io(what: &'static str, path: &Path) -> impl FnOnce(io::Error) -> Self {
        let path = path.to_owned();
        move |source| Self::Io { what, path, source }
    }
}

/// The collector components on this host's disk.
pub struct CodeStore {
    directory: PathBuf,
    /// The execution engine. It is created on first use, because most collectors never run a component.
    engine: Mutex<Option<CachedRuntime>>,
}

impl CodeStore {
    /// Opens the store in a spool's directory. No file is created until a component is stored.
    ///
    /// # Errors
    /// The working directory is not known.
    pub fn new(spool: &Path) -> Result<Self, CodeError> {
        let directory = std::path::absolute(spool.join("code")).map_err(CodeError::io("find", spool))?;
        Ok(Self {
            directory,
            engine: Mutex::new(None),
        })
    }

    /// Returns whether the component is stored and matches its digest.
    pub fn has(&self, digest: &Digest) -> bool {
        self.read(digest).is_ok()
    }

    /// Stores a component, and deletes all other components except `others`.
    ///
    /// # Errors
    /// It cannot be written.
    pub fn keep(&self, component: &[u8], others: &[Digest]) -> Result<(), CodeError> {
        let made = DirBuilder::new()
            .recursive(true)
            .mode(0o700)
            .create(&self.directory);
        made.map_err(CodeError::io("create", &self.directory))?;
        let digest = Domain::Chaincode.hash(component);
        let path = self.path(&digest);
        let new = path.with_extension("new");
        std::fs::write(&new, component)
            .and_then(|()| std::fs::rename(&new, &path))
            .map_err(CodeError::io("write", &path))?;
        self.forget(|known| *known == digest || others.contains(known));
        Ok(())
    }

    fn forget(&self, keep: impl Fn(&Digest) -> bool) {
        let entries = std::fs::read_dir(&self.directory).into_iter().flatten();
        for path in entries.filter_map(Result::ok).map(|entry| entry.path()) {
            let name = path.file_name().and_then(|name| name.to_str());
            let digest = name.and_then(|name| name.strip_suffix(".wasm")?.parse().ok());
            if digest.is_some_and(|digest| !keep(&digest)) {
                // A file that cannot be deleted only wastes space.
                let _ = std::fs::remove_file(&path);
            }
        }
    }

    /// Loads a stored component. A child process compiles it, unless its machine code is cached.
    ///
    /// # Errors
    /// The component is not stored, or cannot be compiled.
    pub async fn load(
        &self,
        digest: Digest,
        limits: &Limits,
        collector: &Member,
    ) -> Result<Component, CodeError> {
        let component = self.read(&digest)?;
        let compiled = self.directory.join("compiled");
        compile(&self.path(&digest), &compiled).await?;
        let engine = self.engine(&compiled)?;
        let before = engine.compiled();
        let admitted = engine.runtime.admit(&component, &static_limits())?;
        if engine.compiled() > before {
            tracing::warn!(%digest, "the compiler's output was not in the cache: the collector compiled the component itself");
        }
        Component::new(digest, (engine.runtime, admitted), limits, collector)
    }

    fn engine(&self, compiled: &Path) -> Result<CachedRuntime, CodeError> {
        let mut engine = self.engine.lock();
        if let Some(engine) = &*engine {
            return Ok(engine.clone());
        }
        Ok(engine.insert(CachedRuntime::new(compiled)?).clone())
    }

    fn read(&self, digest: &Digest) -> Result<Vec<u8>, CodeError> {
        let bytes = std::fs::read(self.path(digest)).map_err(|_| CodeError::Missing(*digest))?;
        if Domain::Chaincode.hash(&bytes) == *digest {
            return Ok(bytes);
        }
        Err(CodeError::Missing(*digest))
    }

    fn path(&self, digest: &Digest) -> PathBuf {
        self.directory.join(format!("{digest}.wasm"))
    }
}
