ALTER TABLE talks ADD COLUMN moved INTEGER NOT NULL DEFAULT 0;
ALTER TABLE talks ADD COLUMN unreported_erasure INTEGER;
ALTER TABLE messages ADD COLUMN correspondent BLOB;
ALTER TABLE outbox ADD COLUMN correspondent BLOB;
ALTER TABLE outbox ADD COLUMN is_elsewhere INTEGER NOT NULL DEFAULT 0;

CREATE TABLE mail_recalls (name TEXT PRIMARY KEY, recall BLOB NOT NULL) WITHOUT ROWID;

-- A conversation has had only one key, unless the user has accepted one key for another. After a correction, that holds again.
CREATE TEMP VIEW certain AS
SELECT name, key, (SELECT coalesce(max(at), 0) FROM recantations WHERE key IN (old, new)) AS corrected FROM users
WHERE NOT EXISTS (SELECT 1 FROM decisions WHERE key IN (old, new))
AND NOT EXISTS (SELECT 1 FROM retirements WHERE key IN (substr(keys, 1, 32), substr(keys, 33)));

CREATE TEMP VIEW with_namesakes AS
SELECT incarnation, messages.joined, count FROM talks JOIN messages ON messages.number >> 40 = +talks.number
WHERE kind = 1 AND name GLOB '*~*';

-- A computer that had missed the correction may have put later messages of the namesake into the conversation too.
UPDATE messages SET correspondent = certain.key FROM talks JOIN certain USING (name)
WHERE kind = 1 AND messages.number >= talks.number << 40 AND messages.number < (talks.number + 1) << 40
AND sort_time >= corrected
AND (corrected = 0 OR name GLOB '*~*' OR sender NOT GLOB '*~*' AND (incarnation, messages.joined, count) NOT IN with_namesakes);

UPDATE outbox SET correspondent = (SELECT key FROM certain WHERE name = recipient AND corrected = 0);

DROP VIEW certain;
DROP VIEW with_namesakes;
