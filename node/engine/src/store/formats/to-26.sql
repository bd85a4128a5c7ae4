-- The pins that format 25 has stored as amendments of nothing.
UPDATE messages SET amends = 'pin'
WHERE amends = '' AND substr(text, 1, 5) = x'0470696e1d' AND instr(text, CAST(' void ' AS BLOB))
AND number >> 40 IN (SELECT number FROM talks WHERE kind = 0);

-- An edit behind the read mark can now be unread. So a mark that only amendments follow moves past them.
UPDATE talks SET read = (
    SELECT printf('%016x.%d-%u', incarnation, joined, count) FROM messages
    WHERE messages.number >= talks.number << 40 AND messages.number < (talks.number + 1) << 40 ORDER BY messages.number DESC
) WHERE read = (
    SELECT printf('%016x.%d-%u', incarnation, joined, count) FROM messages
    WHERE messages.number >= talks.number << 40 AND messages.number < (talks.number + 1) << 40 AND amends IS NULL
    ORDER BY messages.number DESC
);

CREATE TABLE replacements (old BLOB PRIMARY KEY, new BLOB, is_refuted INTEGER NOT NULL) WITHOUT ROWID;

CREATE TABLE digests (
    talk INTEGER NOT NULL,
    until INTEGER NOT NULL,
    cut BLOB NOT NULL,
    since INTEGER NOT NULL,
    count INTEGER NOT NULL,
    hash BLOB NOT NULL,
    PRIMARY KEY (talk, until, cut)
) WITHOUT ROWID;

CREATE TRIGGER digest_loses AFTER DELETE ON messages BEGIN
    DELETE FROM digests WHERE talk = old.number >> 40 AND until > old.sort_time;
END;

CREATE TRIGGER digest_changes AFTER UPDATE OF number, sort_time, correspondent ON messages BEGIN
    DELETE FROM digests WHERE talk = old.number >> 40 AND until > old.sort_time;
    DELETE FROM digests WHERE talk = new.number >> 40 AND until > new.sort_time;
END;
