ALTER TABLE users ADD COLUMN is_distinct INTEGER NOT NULL DEFAULT 0;
ALTER TABLE people ADD COLUMN is_unattended INTEGER NOT NULL DEFAULT 0;
ALTER TABLE people ADD COLUMN host BLOB;
ALTER TABLE people ADD COLUMN typed_at INTEGER NOT NULL DEFAULT 0;

CREATE TABLE decisions (
    name TEXT NOT NULL,
    old BLOB NOT NULL,
    new BLOB NOT NULL,
    at INTEGER NOT NULL,
    is_handled INTEGER NOT NULL,
    PRIMARY KEY (old, new)
) WITHOUT ROWID;

-- A successor that has got the name and is verified was accepted, in the place of all keys that lead to it.
INSERT OR IGNORE INTO decisions
WITH RECURSIVE replaced (name, old, new) AS (
    SELECT name, key, key FROM users WHERE verified
    UNION SELECT name, substr(keys, 1, 32), new FROM replaced JOIN retirements ON substr(keys, 33) = old
)
SELECT name, old, new, CAST(strftime('%s') AS INTEGER) * 1000000, 1 FROM replaced WHERE old != new;
