CREATE TABLE recantations (
    name TEXT NOT NULL,
    old BLOB NOT NULL,
    new BLOB NOT NULL,
    since INTEGER NOT NULL,
    at INTEGER NOT NULL,
    PRIMARY KEY (old, new)
) WITHOUT ROWID;
