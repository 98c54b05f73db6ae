//! The file of pinned blocks. It lies beside a genesis, where peers, collectors and `e2l` look for it.

use crate::error::IdentityError;
use crate::files::replace;
use e2l_ledger::Digest;
use e2l_ledger::proof::Pin;
use serde::{Deserialize, Serialize};
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

const VERSION: u32 = 1;

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct PinFile {
    version: u32,
    network: Digest,
    pins: Vec<Pin>,
}

#[derive(Deserialize)]
struct Versioned {
    version: u32,
}

/// The path of the pins that belong to a genesis file.
pub fn pin_file(genesis: &Path) -> PathBuf {
    genesis.with_file_name("pins.json")
}

/// Reads the pins beside a genesis file. Usually there is no such file, and the list is empty.
///
/// # Errors
/// The file cannot be read, is damaged, or belongs to another network or a later release.
pub fn read_pins(genesis: &Path, network: &Digest) -> Result<Vec<Pin>, IdentityError> {
    let path = pin_file(genesis);
    match std::fs::read(&path) {
        Ok(bytes) => parse(&bytes, network).map_err(|why| IdentityError::Pins { path, why }),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(Vec::new()),
        Err(source) => Err(IdentityError::Read { path, source }),
    }
}

fn parse(bytes: &[u8], network: &Digest) -> Result<Vec<Pin>, String> {
    let Versioned { version } = serde_json::from_slice(bytes).map_err(|error| error.to_string())?;
    if version != VERSION {
        return Err(format!(
            "it has version {version}, and this release reads version {VERSION}"
        ));
    }
    let file: PinFile = serde_json::from_slice(bytes).map_err(|error| error.to_string())?;
    if file.network != *network {
        return Err("it belongs to another network".to_owned());
    }
    if file.pins.iter().any(|pin| pin.headers.is_empty()) {
        return Err("a pin has no headers".to_owned());
    }
    Ok(file.pins)
}

/// Replaces the pins beside a genesis file. Durable on return.
///
/// # Errors
/// The file cannot be written.
pub fn write_pins(genesis: &Path, network: &Digest, pins: &[Pin]) -> Result<(), IdentityError> {
    let path = pin_file(genesis);
    let file = PinFile {
        version: VERSION,
        network: *network,
        pins: pins.to_vec(),
    };
    match serde_json::to_vec_pretty(&file) {
        Ok(json) => replace(&path, &json, 0o644),
        Err(error) => Err(IdentityError::Write {
            path,
            source: error.into(),
        }),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unusable_file_is_an_error_and_a_missing_one_is_not() {
        let directory = tempfile::tempdir().unwrap();
        let (genesis, network) = (directory.path().join("genesis.json"), Digest([1; 32]));
        assert_eq!(read_pins(&genesis, &network).unwrap(), []);
        let pins = [Pin {
            from: 7,
            time_nano: i64::MAX,
            headers: vec![Digest([2; 32])],
        }];
        write_pins(&genesis, &network, &pins).unwrap();
        assert_eq!(read_pins(&genesis, &network).unwrap(), pins);

        let error = |network| read_pins(&genesis, network).unwrap_err().to_string();
        assert!(error(&Digest::ZERO).contains("another network"));
        for (text, why) in [("", "EOF"), (r#"{"version":2,"new":1}"#, "version 2")] {
            std::fs::write(pin_file(&genesis), text).unwrap();
            assert!(error(&network).contains(why));
        }
    }
}
