//! A network on disk: its directory, and the settings files of its members.

pub mod collector_file;
pub mod deploy;
pub mod directory;
pub(crate) mod profile;
