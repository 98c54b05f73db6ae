//! The format version of a database. It is checked before any other record is read, so that another release's
//! database is not mistaken for a damaged one, and is left untouched.

use crate::database::Database;
use crate::error::StoreError;
use rocksdb::WriteBatch;

/// The format version that this release reads and writes.
pub(crate) const FORMAT: u32 = 1;
/// The column family and key of the version record, in both databases.
const COLUMN: &str = "meta";
const RECORD: &str = "format";
/// Version of this release, which is stored beside the format version.
const RELEASE: &str = env!("CARGO_PKG_VERSION");

/// Checks a database's format version, or writes it if the database is empty.
///
/// # Errors
/// [`StoreError::Format`]; the record cannot be read or written.
pub(crate) fn check(database: &Database) -> Result<(), StoreError> {
    if let Some(record) = database.get_named(COLUMN, RECORD)? {
        let Some((format, release)) = record.split_first_chunk::<4>() else {
            return Err(database.corrupt(COLUMN, RECORD, "it is too short"));
        };
        return match u32::from_be_bytes(*format) {
            FORMAT => Ok(()),
            format => Err(StoreError::Format {
                dir: database.dir().to_owned(),
                format,
                release: String::from_utf8_lossy(release).into_owned(),
                own: FORMAT,
            }),
        };
    }
    let mut records = database.db().raw_iterator_cf(database.column(COLUMN)?);
    records.seek_to_first();
    if records.valid() {
        // The version record is written before all others.
        return Err(database.corrupt(COLUMN, RECORD, "it is missing, although other records exist"));
    }
    let ended = records.status();
    ended.map_err(|error| database.read_error(COLUMN, error))?;
    drop(records);
    let mut batch = WriteBatch::default();
    let record = [&FORMAT.to_be_bytes(), RELEASE.as_bytes()].concat();
    database.put_named(&mut batch, COLUMN, RECORD, &record)?;
    database.write(batch, true)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::database::durable_options;
    use rocksdb::Options;

    fn open(dir: &std::path::Path) -> Result<Database, StoreError> {
        Database::open(dir, &durable_options(), vec![(COLUMN, Options::default())])
    }

    fn put(database: &Database, name: &str, content: &[u8]) {
        let mut batch = WriteBatch::default();
        database.put_named(&mut batch, COLUMN, name, content).unwrap();
        database.write(batch, true).unwrap();
    }

    #[test]
    fn what_another_release_has_written_is_named_and_is_no_damage() {
        let dir = tempfile::tempdir().unwrap();
        let database = open(dir.path()).unwrap();
        put(&database, RECORD, &[&9_u32.to_be_bytes()[..], b"0.9.1"].concat());
        drop(database);
        let error = open(dir.path()).err().expect("it is refused");
        assert!(!error.is_damage());
        assert!(
            error
                .to_string()
                .contains("format 9, written by event2ledger 0.9.1"),
            "{error}"
        );
    }

    #[test]
    fn records_without_a_format_have_lost_it() {
        let dir = tempfile::tempdir().unwrap();
        let database = open(dir.path()).unwrap();
        put(&database, "tip", b"x");
        database.delete_now(COLUMN, RECORD.as_bytes()).unwrap();
        drop(database);
        assert!(open(dir.path()).err().expect("it is refused").is_damage());
    }
}
