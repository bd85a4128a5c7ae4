-- A file of `!send` gets its time back, so that the session copies it in if it is unchanged.
UPDATE files SET state = 0, path = paths.path, modified = paths.modified FROM paths
WHERE paths.hash = files.hash AND class = 1 AND message IS NOT NULL AND state IN (0, 4) AND NOT in_store
AND files.modified IS NULL AND files.path IS NOT NULL;

DROP TABLE paths;

UPDATE files SET in_store = 1, path = NULL, modified = 0
WHERE class = 1 AND state = 0 AND path IS NOT NULL AND hash IN (SELECT hash FROM copies WHERE kept);

ALTER TABLE files ADD COLUMN only_here INTEGER NOT NULL DEFAULT 0;

UPDATE files SET time = messages.at FROM messages WHERE messages.number = message AND time > messages.at;

-- The user's private offers that another person's computer has brought back.
UPDATE files SET class = 1 WHERE message IS NOT NULL AND kind = 1 AND sender != talk AND class != 1
AND EXISTS (SELECT 1 FROM messages JOIN talks ON talks.number = messages.number >> 40
            WHERE messages.number = message AND NOT proven AND messages.sender != talks.name);

DROP INDEX file_hashes;

CREATE INDEX file_hashes ON files (hash, genuine);

CREATE INDEX file_order ON files (time);

CREATE INDEX standing_files ON files (hash, class, time) WHERE state != 3 AND NOT gone AND (message IS NOT NULL OR state != 4);

CREATE INDEX cancelled_files ON files (hash) WHERE state = 3 AND class = 1 AND message IS NOT NULL;

CREATE INDEX files_only_here ON files (number) WHERE only_here;

ALTER TABLE copies ADD COLUMN damaged INTEGER NOT NULL DEFAULT 0;

UPDATE copies SET worth = 5 WHERE worth = 0 AND kept;

UPDATE copies SET worth = 4 WHERE worth = 3 AND hash IN (SELECT hash FROM files WHERE class = 1 AND message IS NOT NULL);

UPDATE copies SET rank = min(rank, (SELECT coalesce(max(time), 0) FROM files WHERE files.hash = copies.hash)) WHERE worth IN (1, 2);

DELETE FROM room;

INSERT INTO room SELECT worth, sum(bytes) FROM copies GROUP BY worth;

CREATE TABLE deleted_files (hash BLOB PRIMARY KEY) WITHOUT ROWID;

ALTER TABLE unsent ADD COLUMN id TEXT;

ALTER TABLE unsent ADD COLUMN sent_at INTEGER;

ALTER TABLE talks ADD COLUMN read_ranges BLOB NOT NULL DEFAULT x'00';

ALTER TABLE talks ADD COLUMN removed INTEGER NOT NULL DEFAULT 0;

UPDATE talks SET removed = 1 WHERE kind = 0 AND joined = 0 AND (
    SELECT content FROM lines WHERE message >> 40 = talks.number AND content GLOB '{"change":{"e[nx]*' ORDER BY number DESC
) GLOB '{"change":{"expelled"*';
