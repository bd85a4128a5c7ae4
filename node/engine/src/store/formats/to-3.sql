-- Messages keep their clocks, a group says from where on its messages may be told to others, and names are in lower
-- case. A group's identity follows from its name and its order.

ALTER TABLE messages ADD COLUMN clock TEXT NOT NULL DEFAULT '';
ALTER TABLE talks ADD COLUMN since INTEGER NOT NULL DEFAULT 1;
ALTER TABLE talks DROP COLUMN group_id;

-- Talks whose names differ in capitals only become one: the group that was joined last, or the newest.
CREATE TEMP TABLE moves AS
SELECT number AS old, first_value(number) OVER latest AS new, count(*) OVER (PARTITION BY kind, lower(name)) AS size
FROM talks
WINDOW latest AS (PARTITION BY kind, lower(name) ORDER BY joined DESC, number DESC);
DELETE FROM moves WHERE size = 1;

-- Their messages, by time; those of one talk keep their order, whatever its clock has shown.
CREATE TEMP TABLE moved AS
SELECT new, number AS place, max(at) OVER (PARTITION BY old ORDER BY number) AS time,
    incarnation, joined, count, sender, at, caught_up, text
FROM messages JOIN moves ON old = number >> 40;
DELETE FROM messages WHERE number >> 40 IN (SELECT old FROM moves);
INSERT OR IGNORE INTO messages (number, incarnation, joined, count, sender, at, caught_up, text)
SELECT (new << 40) + row_number() OVER (PARTITION BY new ORDER BY time, place),
    incarnation, joined, count, sender, at, caught_up, text
FROM moved;
UPDATE OR REPLACE known SET talk = (SELECT new FROM moves WHERE old = talk) WHERE talk IN (SELECT old FROM moves);
UPDATE talks SET
    last = (SELECT count(*) FROM moved WHERE new = talks.number),
    bytes = (SELECT coalesce(sum(64 + length(text)), 0) FROM moved WHERE new = talks.number)
WHERE number IN (SELECT new FROM moves);
-- Groups of different orders were different groups: what was said there is told to nobody.
UPDATE talks SET since = last + 1 WHERE number IN (
    SELECT new FROM moves JOIN talks ON number = old GROUP BY new HAVING count(DISTINCT group_order) > 1);
DELETE FROM talks WHERE number IN (SELECT old FROM moves WHERE old <> new);
DROP TABLE moved;
DROP TABLE moves;

UPDATE talks SET name = lower(name);
UPDATE messages SET sender = lower(sender) WHERE sender <> lower(sender);
UPDATE outbox SET recipient = lower(recipient);
UPDATE OR REPLACE heard SET name = lower(name);
DELETE FROM met WHERE number NOT IN (SELECT max(number) FROM met GROUP BY lower(name));
UPDATE met SET name = lower(name);
UPDATE facts SET value = lower(value) WHERE name = 'current';
