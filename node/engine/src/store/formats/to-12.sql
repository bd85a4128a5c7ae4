-- Times of writing, amendments, people, the facts of groups, and what is read.
ALTER TABLE talks ADD COLUMN facts BLOB;
ALTER TABLE talks ADD COLUMN read TEXT;
ALTER TABLE messages ADD COLUMN written INTEGER;
ALTER TABLE messages ADD COLUMN amends TEXT;
ALTER TABLE messages ADD COLUMN amended INTEGER NOT NULL DEFAULT 0;
CREATE INDEX amendments ON messages (number >> 40, amends) WHERE amends > '';
CREATE TABLE people (
    key BLOB PRIMARY KEY,
    name TEXT NOT NULL,
    display_name TEXT,
    named_at INTEGER NOT NULL,
    has_card INTEGER NOT NULL,
    blocked INTEGER NOT NULL
) WITHOUT ROWID;
