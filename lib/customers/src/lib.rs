//! A provider's customers. The ledger has their accounts, and one SQLite file has what is personal.
//!
//! An [`Editor`] turns what a person asks for into the messages that the billing contract takes, and into the details that
//! the [`CustomerFile`] must have before they are sent. The ledger gets only a salted digest of those:
//!
//! ```
//! use e2l_customers::{CustomerFile, salted};
//!
//! # fn main() -> Result<(), Box<dyn std::error::Error>> {
//! # let directory = tempfile::tempdir()?;
//! let mut file = CustomerFile::open(&directory.path().join("customers.db"))?;
//! let reason = salted("it was paused".to_owned());
//! file.put([("c1042", &reason)])?;
//! assert_eq!(file.get(&reason.digest())?, Some(reason.clone()));
//!
//! file.erase("c1042")?;
//! assert_eq!(file.get::<String>(&reason.digest())?, None);
//! # Ok(())
//! # }
//! ```

#![cfg_attr(test, allow(clippy::unwrap_used))]

mod editor;
mod fields;
mod file;
mod import;

pub use editor::{Edit, Editor, Owners, Request, in_words};
pub use fields::{DETAIL_FIELDS, DetailFields};
pub use file::{CustomerFile, FileError, salted};
pub use import::Row;
