-- For each member who is away, the first message of the group that the member's mailbox may lack.
CREATE TABLE backlogs (
    talk TEXT NOT NULL,
    user TEXT NOT NULL,
    incarnation INTEGER NOT NULL,
    joined INTEGER NOT NULL,
    count INTEGER NOT NULL,
    PRIMARY KEY (talk, user)
) WITHOUT ROWID;
