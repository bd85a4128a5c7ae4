-- A file of the first format, as its first version made it, with a little of everything.

CREATE TABLE facts (name TEXT PRIMARY KEY, value NOT NULL) WITHOUT ROWID;

CREATE TABLE talks (
    number INTEGER PRIMARY KEY,
    kind INTEGER NOT NULL,
    name TEXT NOT NULL,
    joined INTEGER NOT NULL DEFAULT 0,
    group_id INTEGER,
    group_order TEXT,
    last INTEGER NOT NULL DEFAULT 0,
    bytes INTEGER NOT NULL DEFAULT 0,
    UNIQUE (kind, name)
);

CREATE TABLE messages (
    number INTEGER PRIMARY KEY,
    incarnation INTEGER NOT NULL,
    joined INTEGER NOT NULL,
    count INTEGER NOT NULL,
    sender TEXT NOT NULL,
    at INTEGER NOT NULL,
    caught_up INTEGER NOT NULL,
    text BLOB NOT NULL
);

CREATE TABLE known (
    talk INTEGER NOT NULL,
    incarnation INTEGER NOT NULL,
    joined INTEGER NOT NULL,
    count INTEGER NOT NULL,
    at INTEGER NOT NULL,
    PRIMARY KEY (talk, incarnation, joined)
) WITHOUT ROWID;

CREATE TABLE outbox (
    number INTEGER PRIMARY KEY AUTOINCREMENT,
    incarnation INTEGER NOT NULL,
    joined INTEGER NOT NULL,
    count INTEGER NOT NULL,
    recipient TEXT NOT NULL,
    text BLOB NOT NULL,
    UNIQUE (incarnation, joined, count)
);

CREATE TABLE heard (
    name TEXT NOT NULL,
    incarnation INTEGER NOT NULL,
    joined INTEGER NOT NULL,
    count INTEGER NOT NULL,
    at INTEGER NOT NULL,
    PRIMARY KEY (name, incarnation)
) WITHOUT ROWID;

CREATE UNIQUE INDEX message_ids ON messages (number >> 40, incarnation, joined, count);

INSERT INTO facts VALUES ('identity', 7), ('current', 'Lobby');
INSERT INTO talks VALUES
    (1, 0, 'Lobby', 1, 99, 'causal', 2, 134),
    (2, 1, 'Bob', 0, NULL, NULL, 1, 68);
INSERT INTO messages VALUES
    ((1 << 40) + 1, 9, 0, 1, 'Bob', 10, 0, x'6f6e65'),
    ((1 << 40) + 2, 7, 0, 1, 'ann', 20, 0, x'74776f'),
    ((2 << 40) + 1, 7, 1, 1, 'ann', 30, 0, x'70737374');
INSERT INTO known VALUES (1, 9, 0, 1, 10), (1, 7, 0, 1, 20);
INSERT INTO outbox VALUES (1, 7, 1, 1, 'Bob', x'70737374');
INSERT INTO heard VALUES ('Bob', 9, 1, 4, 40);
PRAGMA user_version = 1;
