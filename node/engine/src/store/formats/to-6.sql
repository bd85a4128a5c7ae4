-- The keys of secret groups.
ALTER TABLE talks ADD COLUMN secret BLOB;
