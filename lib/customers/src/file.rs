//! The SQLite file with the customers' names, addresses and the texts of their disputes, with the time stamps, and with all that the
//! portal keeps.

use e2l_billing::Salted;
use rusqlite::{Connection, OptionalExtension, Params, Row, TransactionBehavior};
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::error::Error;
use std::fs::{File, Permissions};
use std::io::ErrorKind;
use std::os::unix::fs::{OpenOptionsExt, PermissionsExt};
use std::path::{Path, PathBuf};

/// A day in nanoseconds, the unit of the file's times.
pub(crate) const DAY: i64 = 86_400_000_000_000;
/// The version of the file's format.
const VERSION: u32 = 3;
/// The default journal is deleted after each transaction, and these settings keep other copies off the disk.
const SETTINGS: &str = "PRAGMA secure_delete = ON; PRAGMA temp_store = MEMORY; PRAGMA busy_timeout = 30000;";
const SCHEMA: &str = include_str!("schema.sql");
/// The tables whose rows go when the customer in their `handle` is erased.
const PERSONAL_TABLES: [&str; 4] = ["personal", "links", "preferences", "outbox"];

pub(crate) type Cause = Box<dyn Error + Send + Sync>;

/// The customers' file cannot be read or written.
#[derive(Debug, thiserror::Error)]
#[error("cannot use the customers' file {}: {cause}", path.display())]
pub struct FileError {
    path: PathBuf,
    cause: Cause,
}

/// Gives a personal value a new salt.
pub fn salted<T>(value: T) -> Salted<T> {
    let salt = hex::encode(rand::random::<[u8; 16]>());
    Salted { salt, value }
}

/// Personal values by their digest. Only the file's owner can read it. Every method fails with a [`FileError`].
pub struct CustomerFile {
    path: PathBuf,
    /// `None` while there is no file. The first write makes it.
    connection: Option<Connection>,
}

/// Creates a file, or keeps one that exists, and lets only its owner read it.
fn create_private(path: &Path) -> std::io::Result<()> {
    // Closing a descriptor of a file drops the locks of all of this process's connections, so one that exists is not opened.
    match File::options()
        .write(true)
        .create_new(true)
        .mode(0o600)
        .open(path)
    {
        Err(error) if error.kind() != ErrorKind::AlreadyExists => Err(error),
        _ => std::fs::set_permissions(path, Permissions::from_mode(0o600)),
    }
}

fn connect(path: &Path) -> Result<Connection, Cause> {
    let mut connection = Connection::open(path)?;
    connection.set_transaction_behavior(TransactionBehavior::Immediate);
    connection.execute_batch(SETTINGS)?;
    match connection.pragma_query_value(None, "user_version", |row| row.get(0))? {
        0..VERSION => connection.execute_batch(SCHEMA)?,
        VERSION => {}
        later => return Err(format!("it has version {later}, which only a later release reads").into()),
    }
    Ok(connection)
}

impl CustomerFile {
    /// Opens the file, which need not exist.
    pub fn open(path: &Path) -> Result<Self, FileError> {
        let mut file = Self {
            path: path.to_owned(),
            connection: None,
        };
        let opened = (|| path.try_exists()?.then(|| connect(path)).transpose())();
        file.connection = opened.map_err(|cause| file.error(cause))?;
        Ok(file)
    }

    /// Returns where the file is.
    pub fn path(&self) -> &Path {
        &self.path
    }

    fn error(&self, cause: Cause) -> FileError {
        let path = self.path.clone();
        FileError { path, cause }
    }

    pub(crate) fn read<T: Default>(
        &self,
        query: impl FnOnce(&Connection) -> Result<T, Cause>,
    ) -> Result<T, FileError> {
        let found = self.connection.as_ref().map_or_else(|| Ok(T::default()), query);
        found.map_err(|cause| self.error(cause))
    }

    /// Returns the rows of a query, each converted by `each`.
    pub(crate) fn rows<T>(
        &self,
        query: &str,
        parameters: impl Params,
        each: impl FnMut(&Row<'_>) -> rusqlite::Result<T>,
    ) -> Result<Vec<T>, FileError> {
        self.read(|connection| {
            Ok(connection
                .prepare(query)?
                .query_map(parameters, each)?
                .collect::<Result<_, _>>()?)
        })
    }

    pub(crate) fn write<T>(
        &mut self,
        change: impl FnOnce(&mut Connection) -> Result<T, Cause>,
    ) -> Result<T, FileError> {
        let written = (|| {
            create_private(&self.path)?;
            let connection = self.connection.take().map_or_else(|| connect(&self.path), Ok)?;
            change(self.connection.insert(connection))
        })();
        written.map_err(|cause| self.error(cause))
    }

    /// Returns the value with this digest; `None` if the file lacks it.
    pub fn get<T: DeserializeOwned>(&self, digest: &str) -> Result<Option<Salted<T>>, FileError> {
        self.read(|connection| {
            let json = connection.query_one("SELECT json FROM personal WHERE digest = ?1", [digest], |row| {
                row.get(0)
            });
            let json: Option<String> = json.optional()?;
            Ok(json.map(|json| serde_json::from_str(&json)).transpose()?)
        })
    }

    /// Returns the text of a dispute or an answer, if it is this customer's.
    pub fn text(&self, handle: &str, digest: &str) -> Result<Option<Salted<String>>, FileError> {
        let query = "SELECT json FROM personal WHERE digest = ?1 AND handle = ?2";
        let json = self
            .rows(query, [digest, handle], |row| row.get::<_, String>(0))?
            .pop();
        Ok(json.and_then(|json| serde_json::from_str(&json).ok()))
    }

    /// Stores values, each with its customer's handle: all or none.
    pub fn put<'a, T: Serialize + 'a>(
        &mut self,
        values: impl IntoIterator<Item = (&'a str, &'a Salted<T>)>,
    ) -> Result<(), FileError> {
        self.write(|connection| {
            let transaction = connection.transaction()?;
            for (handle, value) in values {
                let row = (value.digest(), handle, serde_json::to_string(value)?);
                transaction.execute("INSERT OR IGNORE INTO personal VALUES (?1, ?2, ?3)", row)?;
            }
            Ok(transaction.commit()?)
        })
    }

    /// Removes all of a customer's values, links, preferences and unsent mail without a trace, and notes the handle.
    pub fn erase(&mut self, handle: &str) -> Result<(), FileError> {
        self.write(|connection| {
            let transaction = connection.transaction()?;
            for table in PERSONAL_TABLES {
                transaction.execute(&format!("DELETE FROM {table} WHERE handle = ?1"), [handle])?;
            }
            transaction.execute(
                "UPDATE requests SET response = NULL WHERE coalesce(handle, ?1) = ?1",
                [handle],
            )?;
            transaction.execute("INSERT OR IGNORE INTO erased VALUES (?1)", [handle])?;
            transaction.commit()?;
            // Pages that were split earlier may still have copies of the rows.
            Ok(connection.execute_batch("VACUUM")?)
        })
    }

    /// Returns whether a customer was erased.
    pub fn is_erased(&self, handle: &str) -> Result<bool, FileError> {
        self.read(|connection| {
            Ok(connection
                .prepare("SELECT 1 FROM erased WHERE handle = ?1")?
                .exists([handle])?)
        })
    }

    /// Writes a consistent copy to a new file. Returns whether there is a file to copy.
    pub fn copy_to(&self, path: &Path) -> Result<bool, FileError> {
        self.read(|connection| {
            create_private(path)?;
            connection.execute(
                "VACUUM INTO ?1",
                [path.to_str().ok_or("the copy's path is not UTF-8")?],
            )?;
            File::open(path)?.sync_all()?;
            Ok(true)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn erasing_leaves_no_byte_of_the_customer_and_keeps_the_others() {
        let directory = tempfile::tempdir().unwrap();
        let mut file = CustomerFile::open(&directory.path().join("customers.db")).unwrap();
        let values = Vec::from_iter((0..600).map(|number| match number % 7 {
            0 => (
                "gone",
                salted(format!("Zyxwv {number} {}", "y".repeat(number * 9))),
            ),
            _ => ("kept", salted(format!("other {number}"))),
        }));
        for some in values.chunks(50) {
            file.put(some.iter().map(|(handle, value)| (*handle, value)))
                .unwrap();
        }
        file.erase("gone").unwrap();
        let files = Vec::from_iter(
            std::fs::read_dir(directory.path())
                .unwrap()
                .map(|entry| entry.unwrap().path()),
        );
        assert_eq!(files, [file.path()]);
        let bytes = String::from_utf8_lossy(&std::fs::read(file.path()).unwrap()).into_owned();
        assert!(!bytes.contains("Zyxwv") && !bytes.contains("yyyy"));
        for (handle, value) in &values {
            assert_eq!(bytes.contains(&value.salt), *handle == "kept");
        }
        assert_eq!(
            [file.is_erased("gone").unwrap(), file.is_erased("kept").unwrap()],
            [true, false]
        );
    }

    #[test]
    fn only_the_owner_reads_the_file_and_its_copy() {
        let directory = tempfile::tempdir().unwrap();
        let [path, copy] = ["customers.db", "copy.db"].map(|name| directory.path().join(name));
        let (mut file, value) = (CustomerFile::open(&path).unwrap(), salted("text".to_owned()));
        assert!(!file.copy_to(&copy).unwrap() && !path.exists() && !copy.exists());
        file.put([("c1", &value)]).unwrap();
        assert!(file.copy_to(&copy).unwrap());
        for path in [&path, &copy] {
            assert_eq!(path.metadata().unwrap().permissions().mode() & 0o777, 0o600);
            assert_eq!(
                CustomerFile::open(path).unwrap().get(&value.digest()).unwrap(),
                Some(value.clone())
            );
        }
    }

    #[test]
    fn a_file_of_a_later_release_is_refused() {
        let file = tempfile::NamedTempFile::new().unwrap();
        Connection::open(file.path())
            .unwrap()
            .execute_batch("PRAGMA user_version = 1000")
            .unwrap();
        let error = CustomerFile::open(file.path()).err().unwrap().to_string();
        assert!(error.contains("only a later release"), "{error}");
    }
}
