-- What the timeline shows beside the messages.
ALTER TABLE messages ADD COLUMN placement INTEGER NOT NULL DEFAULT 0;

CREATE TABLE lines (
    number INTEGER PRIMARY KEY AUTOINCREMENT,
    message INTEGER NOT NULL,
    at INTEGER NOT NULL,
    content TEXT NOT NULL,
    UNIQUE (message, content)
);

CREATE TABLE receipts (
    talk INTEGER NOT NULL,
    incarnation INTEGER NOT NULL,
    joined INTEGER NOT NULL,
    user TEXT NOT NULL,
    state INTEGER NOT NULL,
    first INTEGER NOT NULL,
    last INTEGER NOT NULL,
    PRIMARY KEY (talk, incarnation, joined, last, user, state)
) WITHOUT ROWID;
