-- The files that users offer each other.
CREATE TABLE files (
    number INTEGER PRIMARY KEY,
    sender TEXT NOT NULL,
    kind INTEGER NOT NULL,
    recipient TEXT NOT NULL,
    name TEXT NOT NULL,
    bytes INTEGER NOT NULL,
    hash BLOB NOT NULL,
    state INTEGER NOT NULL,
    path TEXT,
    modified INTEGER
);
