//! `e2l`'s directories in the user's home.

use std::path::PathBuf;

/// Returns `e2l`'s directory in the one that an XDG `variable` names, or else in the `default` one of the home directory.
pub fn user_dir(variable: &str, default: &str) -> Option<PathBuf> {
    let path = |name| {
        std::env::var_os(name)
            .map(PathBuf::from)
            .filter(|path| path.is_absolute())
    };
    Some(
        path(variable)
            .or_else(|| Some(path("HOME")?.join(default)))?
            .join("e2l"),
    )
}

/// Returns the subdirectory `name` of `e2l`'s cache, and creates it if needed. Returns `None` if that fails. Its content
/// may be removed at any time.
pub fn cache_dir(name: &str) -> Option<PathBuf> {
    let directory = user_dir("XDG_CACHE_HOME", ".cache")?.join(name);
    std::fs::create_dir_all(&directory).is_ok().then_some(directory)
}
