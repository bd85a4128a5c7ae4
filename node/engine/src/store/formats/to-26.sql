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
