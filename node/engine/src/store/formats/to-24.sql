-- `former_files.rs` fills the new tables, and then drops this one.
ALTER TABLE files RENAME TO former_files;

INSERT INTO facts SELECT 'last_file', coalesce(max(number), 0) FROM former_files;

CREATE TABLE files (
    number INTEGER PRIMARY KEY,
    message INTEGER UNIQUE,
    sender TEXT NOT NULL,
    kind INTEGER NOT NULL,
    talk TEXT NOT NULL,
    name TEXT NOT NULL,
    bytes INTEGER NOT NULL,
    hash BLOB NOT NULL,
    rank INTEGER NOT NULL,
    time INTEGER NOT NULL,
    class INTEGER NOT NULL,
    state INTEGER NOT NULL DEFAULT 0,
    path TEXT,
    modified INTEGER,
    in_store INTEGER NOT NULL DEFAULT 0,
    genuine INTEGER NOT NULL DEFAULT 0,
    gone INTEGER NOT NULL DEFAULT 0
);

CREATE INDEX file_hashes ON files (hash);

CREATE INDEX file_ranks ON files (rank);

CREATE INDEX file_times ON files (class, time);

CREATE INDEX running_files ON files (number) WHERE state = 1;

CREATE INDEX gone_files ON files (number) WHERE gone;

CREATE TRIGGER offer_goes AFTER DELETE ON messages BEGIN
    UPDATE files SET message = NULL, gone = 1 WHERE message = old.number;
END;

CREATE TRIGGER offer_moves AFTER UPDATE OF number ON messages BEGIN
    UPDATE files SET message = new.number WHERE message = old.number;
END;

CREATE TABLE copies (
    hash BLOB PRIMARY KEY,
    bytes INTEGER NOT NULL,
    kept INTEGER NOT NULL,
    worth INTEGER NOT NULL,
    rank INTEGER NOT NULL
) WITHOUT ROWID;

CREATE INDEX copy_order ON copies (worth, rank);

CREATE TABLE room (worth INTEGER PRIMARY KEY, bytes INTEGER NOT NULL);

CREATE TABLE paths (
    number INTEGER PRIMARY KEY,
    hash BLOB NOT NULL,
    path TEXT NOT NULL,
    bytes INTEGER NOT NULL,
    modified INTEGER NOT NULL,
    UNIQUE (hash, path)
);
