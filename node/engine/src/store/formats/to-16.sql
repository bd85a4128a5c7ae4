-- A subscription becomes a part of its member's entry. It began with the key, and ended with the ticket.
ALTER TABLE roster ADD COLUMN ticket BLOB;

INSERT INTO roster
    SELECT talk, substr(subscription, 1, 32), substr(user, 1, instr(user || '~', '~') - 1), NULL, 0, 1, substr(subscription, 33)
    FROM subscriptions WHERE true
    ON CONFLICT DO UPDATE SET ticket = excluded.ticket;

DROP TABLE subscriptions;
