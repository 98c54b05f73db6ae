//! The secrets that open the portal: a provider's API keys, and customers' links. The file has only their digests.

use crate::file::{CustomerFile, DAY, FileError};
use e2l_ledger::Domain;
use rusqlite::{Row, params};

/// A key of the provider's API.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ApiKey {
    /// The name by which it is revoked.
    pub name: String,
    /// Whether it may only read.
    pub is_read_only: bool,
    /// When it was made, in nanoseconds since the Unix epoch.
    pub created: i64,
}

/// A link to one account's page.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Link {
    /// The name by which it is revoked. It is no secret.
    pub id: String,
    /// The account's handle.
    pub handle: String,
    /// When it was made, in nanoseconds since the Unix epoch.
    pub created: i64,
    /// When it stops working.
    pub expires: i64,
}

impl Link {
    /// For how many days a link works by default. That outlasts the next month's mail.
    pub const DAYS: u16 = 45;
    /// For how many days a link works at most.
    pub const MAX_DAYS: u16 = 366;
}

fn digest(secret: &str) -> String {
    Domain::Value.hash(secret.as_bytes()).to_string()
}

fn key(row: &Row<'_>) -> rusqlite::Result<ApiKey> {
    Ok(ApiKey {
        name: row.get("name")?,
        is_read_only: row.get("is_read_only")?,
        created: row.get("created")?,
    })
}

fn link(row: &Row<'_>) -> rusqlite::Result<Link> {
    Ok(Link {
        id: row.get("id")?,
        handle: row.get("handle")?,
        created: row.get("created")?,
        expires: row.get("expires")?,
    })
}

impl CustomerFile {
    /// Adds a key, and returns its secret. `None` if a key has that name.
    pub fn add_key(&mut self, key: &ApiKey) -> Result<Option<String>, FileError> {
        let secret = format!("e2l_key_{}", hex::encode(rand::random::<[u8; 24]>()));
        self.write(|connection| {
            let row = params![digest(&secret), key.name, key.is_read_only, key.created];
            let added = connection.execute("INSERT OR IGNORE INTO keys VALUES (?1, ?2, ?3, ?4)", row)?;
            Ok((added > 0).then_some(secret))
        })
    }

    /// Returns the key with this secret.
    pub fn key(&self, secret: &str) -> Result<Option<ApiKey>, FileError> {
        Ok(self
            .rows("SELECT * FROM keys WHERE digest = ?1", [digest(secret)], key)?
            .pop())
    }

    /// Lists the keys by name.
    pub fn keys(&self) -> Result<Vec<ApiKey>, FileError> {
        self.rows("SELECT * FROM keys ORDER BY name", [], key)
    }

    /// Revokes a key. Returns whether there was one.
    pub fn revoke_key(&mut self, name: &str) -> Result<bool, FileError> {
        self.write(|connection| Ok(connection.execute("DELETE FROM keys WHERE name = ?1", [name])? > 0))
    }

    /// Notes the address at which customers reach the portal.
    pub fn set_portal_url(&mut self, url: &str) -> Result<(), FileError> {
        let statement = "INSERT INTO portal VALUES (?1, NULL, 1) ON CONFLICT DO UPDATE SET url = ?1";
        self.write(|connection| Ok(connection.execute(statement, [url]).map(drop)?))
    }

    /// Returns that address; `None` if no portal has run on this file.
    pub fn portal_url(&self) -> Result<Option<String>, FileError> {
        Ok(self.rows("SELECT url FROM portal", [], |row| row.get(0))?.pop())
    }

    /// Adds a link to the portal at `url`, and returns it with its address. The secret is the address's fragment, which a
    /// browser sends to no server.
    pub fn add_link(
        &mut self,
        url: &str,
        handle: &str,
        now: i64,
        days: u16,
    ) -> Result<(Link, String), FileError> {
        let secret = hex::encode(rand::random::<[u8; 24]>());
        let link = Link {
            id: hex::encode(rand::random::<[u8; 8]>()),
            handle: handle.to_owned(),
            created: now,
            expires: now + i64::from(days) * DAY,
        };
        self.write(|connection| {
            let transaction = connection.transaction()?;
            transaction.execute("DELETE FROM links WHERE expires <= ?1", [now])?;
            let row = params![digest(&secret), link.id, handle, now, link.expires];
            transaction.execute("INSERT INTO links VALUES (?1, ?2, ?3, ?4, ?5)", row)?;
            Ok(transaction.commit()?)
        })?;
        Ok((link, format!("{url}/#{secret}")))
    }

    /// Returns the link with this secret, unless it has expired.
    pub fn link(&self, secret: &str, now: i64) -> Result<Option<Link>, FileError> {
        let query = "SELECT * FROM links WHERE digest = ?1 AND ?2 < expires";
        Ok(self.rows(query, params![digest(secret), now], link)?.pop())
    }

    /// Lists an account's links that work, by their id.
    pub fn links(&self, handle: &str, now: i64) -> Result<Vec<Link>, FileError> {
        let query = "SELECT * FROM links WHERE handle = ?1 AND ?2 < expires ORDER BY id";
        self.rows(query, params![handle, now], link)
    }

    /// Revokes one of an account's links, or all. Returns how many.
    pub fn revoke_links(&mut self, handle: &str, id: Option<&str>) -> Result<usize, FileError> {
        let statement = "DELETE FROM links WHERE handle = ?1 AND id = coalesce(?2, id)";
        self.write(|connection| Ok(connection.execute(statement, params![handle, id])?))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn secrets_are_not_in_the_file_and_stop_working() {
        let directory = tempfile::tempdir().unwrap();
        let mut file = CustomerFile::open(&directory.path().join("customers.db")).unwrap();
        let panel = ApiKey {
            name: "panel".to_owned(),
            is_read_only: true,
            created: 1,
        };
        let secret = file.add_key(&panel).unwrap().unwrap();
        assert_eq!(file.add_key(&panel).unwrap(), None);
        let [(first, one), (_, other)] =
            [(); 2].map(|()| file.add_link("https://a.example", "c1", 0, 1).unwrap());
        let [one, other] = [&one, &other].map(|url| url.strip_prefix("https://a.example/#").unwrap());
        let bytes = String::from_utf8_lossy(&std::fs::read(file.path()).unwrap()).into_owned();
        assert!(
            ![&secret[8..], one, other]
                .iter()
                .any(|secret| bytes.contains(secret))
        );

        assert_eq!(file.key(&secret).unwrap(), Some(panel));
        assert_eq!(
            (file.key(one).unwrap(), file.link(&secret, 0).unwrap()),
            (None, None)
        );
        assert_eq!(file.link(one, first.expires - 1).unwrap().as_ref(), Some(&first));
        assert_eq!(file.link(one, first.expires).unwrap(), None);

        assert_eq!(file.revoke_links("c2", Some(&first.id)).unwrap(), 0);
        assert_eq!(file.revoke_links("c1", Some(&first.id)).unwrap(), 1);
        assert_eq!(
            [one, other].map(|link| file.link(link, 0).unwrap().is_some()),
            [false, true]
        );
        file.erase("c1").unwrap();
        assert!(file.revoke_key("panel").unwrap());
        assert_eq!(
            (file.key(&secret).unwrap(), file.link(other, 0).unwrap()),
            (None, None)
        );
    }
}
