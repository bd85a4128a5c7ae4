-- Messages that wait for their groups.
CREATE TABLE unsent (
    number INTEGER PRIMARY KEY,
    talk TEXT NOT NULL,
    group_order TEXT,
    secret BLOB,
    text BLOB NOT NULL
);

-- Format 12 knows only the latest 1,024 senders of a group. The stored messages show the others, where none is missing.
INSERT OR IGNORE INTO known
SELECT number >> 40, incarnation, joined, max(count), max(at) FROM messages
WHERE number >> 40 IN (SELECT talk FROM known GROUP BY talk HAVING count(*) >= 1024)
GROUP BY number >> 40, incarnation, joined HAVING count(*) = max(count);
