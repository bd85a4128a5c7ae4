-- A tracker's key belongs to the host that the user has named, which need not be an address.
ALTER TABLE trackers RENAME COLUMN address TO host;
ALTER TABLE wishes RENAME TO subscriptions;
ALTER TABLE subscriptions RENAME COLUMN wish TO subscription;
