-- Who has written a message: whether that is proven, and the author's signature.
ALTER TABLE messages ADD COLUMN proven INTEGER NOT NULL DEFAULT 1;
ALTER TABLE messages ADD COLUMN proof BLOB;
