-- People met are remembered, and private messages by conversation, no longer by running node.

CREATE TABLE met (
    number INTEGER PRIMARY KEY AUTOINCREMENT,
    name TEXT NOT NULL UNIQUE,
    address TEXT NOT NULL
);

ALTER TABLE heard RENAME TO heard_1;
CREATE TABLE heard (
    name TEXT NOT NULL,
    incarnation INTEGER NOT NULL,
    joined INTEGER NOT NULL,
    count INTEGER NOT NULL,
    at INTEGER NOT NULL,
    PRIMARY KEY (name, incarnation, joined)
) WITHOUT ROWID;
INSERT INTO heard SELECT name, incarnation, joined, count, at FROM heard_1;
DROP TABLE heard_1;
