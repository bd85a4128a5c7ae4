-- The order of reading, and what sync needs.
ALTER TABLE talks ADD COLUMN horizon INTEGER NOT NULL DEFAULT 0;
ALTER TABLE talks ADD COLUMN read_time INTEGER NOT NULL DEFAULT 0;
ALTER TABLE messages ADD COLUMN sort_time INTEGER NOT NULL DEFAULT 0;
ALTER TABLE lines ADD COLUMN sort_time INTEGER NOT NULL DEFAULT 0;

-- Each message gets its time of writing, or one microsecond more than the message that has arrived before it. So the order
-- stays. The count of a private message is its time of writing, unless release 0.1.0 has sent it.
UPDATE messages SET sort_time = rising.time FROM (
    SELECT number, number + max(written - number) OVER (PARTITION BY number >> 40 ORDER BY number) AS time FROM (
        SELECT messages.number AS number,
               max(1, min(1 << 62, coalesce(written, iif(kind = 1 AND count >= 1000000000000000, count, at)))) AS written
        FROM messages JOIN talks ON talks.number = messages.number >> 40
    )
) AS rising WHERE rising.number = messages.number;

UPDATE lines SET sort_time = coalesce((SELECT sort_time FROM messages WHERE number = message), 0);

CREATE INDEX reading_order ON messages (number >> 40, sort_time, incarnation, joined, count);

CREATE INDEX line_order ON lines (message >> 40, sort_time);

CREATE INDEX unproven ON messages (number) WHERE proven = 0;

CREATE TABLE roster (
    talk TEXT NOT NULL,
    key BLOB NOT NULL,
    name TEXT NOT NULL,
    floor INTEGER,
    seen INTEGER NOT NULL,
    has_left INTEGER NOT NULL,
    PRIMARY KEY (talk, key)
) WITHOUT ROWID;

CREATE TABLE gaps (
    line INTEGER NOT NULL,
    incarnation INTEGER NOT NULL,
    joined INTEGER NOT NULL,
    first INTEGER NOT NULL,
    last INTEGER NOT NULL,
    PRIMARY KEY (line, incarnation, joined)
) WITHOUT ROWID;

CREATE TABLE choices (subject TEXT PRIMARY KEY, at INTEGER NOT NULL, choice BLOB NOT NULL) WITHOUT ROWID;

CREATE TABLE parcels (number INTEGER PRIMARY KEY, id BLOB NOT NULL UNIQUE, at INTEGER NOT NULL, parcel BLOB NOT NULL);

-- A member may get the messages from its first signed one on. A signature begins with its author's key.
INSERT INTO roster
SELECT talk, key, substr(sender, 1, instr(sender || '~', '~') - 1), floor, seen, 1 FROM (
    SELECT name AS talk, substr(proof, 1, 32) AS key, sender, min(sort_time) AS floor, max(at) AS seen,
           row_number() OVER (PARTITION BY name ORDER BY max(at) DESC) AS place
    FROM talks JOIN messages ON messages.number >> 40 = talks.number
    WHERE kind = 0 AND talks.joined > 0 AND messages.number >= (talks.number << 40) + since AND proven AND length(proof) > 32
    GROUP BY name, key
) WHERE place <= 64 AND key IS NOT (SELECT value FROM facts WHERE name = 'public_key');
