-- Messages that wait for their groups.
CREATE TABLE unsent (
    number INTEGER PRIMARY KEY,
    talk TEXT NOT NULL,
    group_order TEXT,
    secret BLOB,
    text BLOB NOT NULL
);
