ALTER TABLE talks ADD COLUMN dated INTEGER NOT NULL DEFAULT 0;
ALTER TABLE talks ADD COLUMN dated_at INTEGER NOT NULL DEFAULT 0;
ALTER TABLE talks ADD COLUMN dated_heard BLOB;
UPDATE talks SET dated = erased, dated_at = erased_at, dated_heard = erased_heard WHERE erased > 0;

CREATE TABLE erased (
    talk INTEGER NOT NULL,
    incarnation INTEGER NOT NULL,
    joined INTEGER NOT NULL,
    count INTEGER NOT NULL,
    rank INTEGER NOT NULL,
    PRIMARY KEY (talk, incarnation)
) WITHOUT ROWID;

CREATE TABLE sweeps (talk INTEGER PRIMARY KEY, next INTEGER NOT NULL, last INTEGER NOT NULL);

CREATE TABLE passed (number INTEGER PRIMARY KEY, talk INTEGER NOT NULL, hash BLOB NOT NULL, UNIQUE (talk, hash));
