//! The user's cache directory, whose content may be removed at any time.

use std::path::PathBuf;

/// Returns the subdirectory `name` of `e2l`'s cache, and creates it if needed. Returns `None` if that fails.
pub fn cache_dir(name: &str) -> Option<PathBuf> {
    let variable = |name| {
        std::env::var_os(name)
            .map(PathBuf::from)
            .filter(|path| path.is_absolute())
    };
    let cache = variable("XDG_CACHE_HOME").or_else(|| Some(variable("HOME")?.join(".cache")))?;
    let directory = cache.join("e2l").join(name);
    std::fs::create_dir_all(&directory).is_ok().then_some(directory)
}
