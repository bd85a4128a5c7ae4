-- The members who want a group's messages while they are away.
CREATE TABLE wishes (
    talk TEXT NOT NULL,
    user TEXT NOT NULL,
    wish BLOB NOT NULL,
    PRIMARY KEY (talk, user)
) WITHOUT ROWID;
