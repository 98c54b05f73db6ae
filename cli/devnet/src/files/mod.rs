//! A network on disk. `create` writes a directory, and `directory` opens it; `profile` and `collector` are the settings
//! files of its members.
//!
//! ```text
//! genesis.json  network.toml  logs/
//! actors/NAME/{peer, admin, client, collector-N}/    each with a certificate, a key and a settings file
//! ```

pub(crate) mod collector;
pub(crate) mod create;
pub(crate) mod directory;
pub(crate) mod profile;
