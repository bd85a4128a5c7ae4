-- A key replaces the person's number. It is added when the file is opened.
DELETE FROM facts WHERE name = 'identity';
CREATE TABLE trackers (address TEXT PRIMARY KEY, key BLOB NOT NULL) WITHOUT ROWID;
CREATE TABLE users (
    name TEXT PRIMARY KEY,
    key BLOB NOT NULL,
    verified INTEGER NOT NULL
) WITHOUT ROWID;

-- A group message begins with its kind: 0 is a text.
UPDATE messages SET text = CAST(x'00' || text AS BLOB)
WHERE number >> 40 IN (SELECT number FROM talks WHERE kind = 0);
