-- Times are nanoseconds since the Unix epoch. A `digest` of a key or link is all that is kept of its secret.
BEGIN IMMEDIATE;
CREATE TABLE IF NOT EXISTS personal (digest TEXT PRIMARY KEY, handle TEXT NOT NULL, json TEXT NOT NULL) STRICT;
CREATE TABLE IF NOT EXISTS erased (handle TEXT PRIMARY KEY) STRICT;

CREATE TABLE IF NOT EXISTS portal (url TEXT NOT NULL, announced_height INTEGER, one INTEGER PRIMARY KEY CHECK (one = 1)) STRICT;
CREATE TABLE IF NOT EXISTS keys (
    digest TEXT PRIMARY KEY, name TEXT NOT NULL UNIQUE, is_read_only INTEGER NOT NULL, created INTEGER NOT NULL
) STRICT;
CREATE TABLE IF NOT EXISTS links (
    digest TEXT PRIMARY KEY, id TEXT NOT NULL, handle TEXT NOT NULL, created INTEGER NOT NULL, expires INTEGER NOT NULL
) STRICT;
CREATE INDEX IF NOT EXISTS links_by_handle ON links (handle);
CREATE INDEX IF NOT EXISTS links_by_expiry ON links (expires);
CREATE TABLE IF NOT EXISTS preferences (handle TEXT PRIMARY KEY, budget TEXT, language TEXT) STRICT;
CREATE TABLE IF NOT EXISTS requests (
    id TEXT PRIMARY KEY, fingerprint TEXT NOT NULL, handle TEXT, created INTEGER NOT NULL, height INTEGER, response BLOB
) STRICT;
CREATE INDEX IF NOT EXISTS requests_by_age ON requests (created);
-- A delivered message stays for a while without `due`, so that it is not added again.
CREATE TABLE IF NOT EXISTS outbox (
    id TEXT PRIMARY KEY, channel TEXT NOT NULL, handle TEXT NOT NULL, notice TEXT NOT NULL, height INTEGER NOT NULL,
    created INTEGER NOT NULL, due INTEGER, failures INTEGER NOT NULL DEFAULT 0, error TEXT
) STRICT;
CREATE INDEX IF NOT EXISTS outbox_by_due ON outbox (due) WHERE due IS NOT NULL;

-- A leaf is an account's part, in Borsh, for the days from `since` to `until`.
CREATE TABLE IF NOT EXISTS tokens (
    id INTEGER PRIMARY KEY, time INTEGER NOT NULL, is_daily INTEGER NOT NULL, is_public INTEGER NOT NULL, token BLOB NOT NULL
) STRICT;
CREATE TABLE IF NOT EXISTS leaves (
    handle TEXT NOT NULL, token INTEGER NOT NULL, since INTEGER NOT NULL, until INTEGER NOT NULL, leaf BLOB NOT NULL,
    PRIMARY KEY (handle, token)
) STRICT;
PRAGMA user_version = 3;
COMMIT;
