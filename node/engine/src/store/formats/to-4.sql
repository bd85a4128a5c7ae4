-- Each conversation records up to which message the user has seen it: so far, all of them.

ALTER TABLE talks ADD COLUMN shown INTEGER NOT NULL DEFAULT 0;
UPDATE talks SET shown = last;
