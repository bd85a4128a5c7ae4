-- The current format.

-- The file shrinks with each deletion. Otherwise only a rebuild would give the disk its room back, and that needs room itself.
PRAGMA auto_vacuum = FULL;

-- 'user' (the secret key), 'public_key' (to check it), 'current' (a group's name), 'port' (of the UDP socket),
-- 'history' (a limit below the stored size, of which the user has been warned), 'trimmed' (a limit that has deleted messages),
-- 'traces' and 'withdrawn' (a rebuild is due), 'used GROUP' (the addresses at which an open group was last used),
-- 'absent GROUP' (the sort time at which the user's absence from a secret group has ended, or -1), 'tracker' and
-- 'tracker GROUP' (the address that an invitation has brought for all groups, or for that one), 'pending GROUP' (the tracker
-- that an unanswered invitation names), 'other_computer' (the user has had one), 'floors ID' (the id of a group that the
-- user has left, with its members' floors).
CREATE TABLE facts (name TEXT PRIMARY KEY, value NOT NULL) WITHOUT ROWID;

-- The conversations with groups (kind 0) and with single users (kind 1). `joined` gives the order in which this node has
-- joined its groups, and is 0 after it has left. `last` is the number of messages so far, and `bytes` the size of those
-- that are stored. Members of the group may get the messages from `since` on. Earlier ones belong to another group of the
-- same name. The user may not have seen the messages after `shown`. `secret` is the key of a secret group.
-- `facts` has a group's title, charter and members (`StoredFacts::encode`). `read` is the id of the last message or edit that
-- the user has read. Messages with a `sort_time` below `horizon` are not wanted from other stores. Those up to
-- `read_time`, and those in `read_ranges`, are read on another computer. `removed` says that the user did not leave, but was
-- removed. A group's `name` is its handle, and `public_name` what its members call it, if that
-- may differ. After the user has left, `facts` only says who has founded the group. The `erased` columns are the `dates` of
-- an `Erasure`, and the `dated` columns its `by_dates`. `unreported_erasure` says where a deletion was made (0 is here) of which
-- the front ends have not heard. `moved` is the number of messages that have gone to another conversation.
CREATE TABLE talks (
    number INTEGER PRIMARY KEY,
    kind INTEGER NOT NULL,
    name TEXT NOT NULL,
    joined INTEGER NOT NULL DEFAULT 0,
    group_order TEXT,
    last INTEGER NOT NULL DEFAULT 0,
    bytes INTEGER NOT NULL DEFAULT 0,
    since INTEGER NOT NULL DEFAULT 1,
    shown INTEGER NOT NULL DEFAULT 0,
    secret BLOB,
    facts BLOB,
    read TEXT,
    horizon INTEGER NOT NULL DEFAULT 0,
    read_time INTEGER NOT NULL DEFAULT 0,
    public_name TEXT,
    erased INTEGER NOT NULL DEFAULT 0,
    erased_at INTEGER NOT NULL DEFAULT 0,
    erased_heard BLOB,
    dated INTEGER NOT NULL DEFAULT 0,
    dated_at INTEGER NOT NULL DEFAULT 0,
    dated_heard BLOB,
    moved INTEGER NOT NULL DEFAULT 0,
    unreported_erasure INTEGER,
    read_ranges BLOB NOT NULL DEFAULT x'00',
    removed INTEGER NOT NULL DEFAULT 0,
    UNIQUE (kind, name)
);

-- Messages in the order of delivery. `number` is the conversation's number times 2^40, plus a count. So each conversation
-- is stored in one place, with the oldest message first. In groups, `text` begins with the message's kind. `clock` looks
-- like 'ann:3 bob:0', and is empty for private messages. `proven` is 0 if another member could have changed or invented
-- the message. `proof` is the author's signature, and `written` the time of writing in a group. `amends` is not null for a message
-- that is no line of the conversation: it has the id of the message that it changes, or 'pin', or is empty.
-- `amended` is 1 if others may change this one. `placement` has 1 for the first message of a view, plus 2 if it is not uniform,
-- plus 4 if sync has brought it. `sort_time` and then the id give the order of reading. `correspondent` is the key with which a
-- private message was exchanged, if that is known.
CREATE TABLE messages (
    number INTEGER PRIMARY KEY,
    incarnation INTEGER NOT NULL,
    joined INTEGER NOT NULL,
    count INTEGER NOT NULL,
    sender TEXT NOT NULL,
    at INTEGER NOT NULL,
    caught_up INTEGER NOT NULL,
    text BLOB NOT NULL,
    clock TEXT NOT NULL DEFAULT '',
    proven INTEGER NOT NULL DEFAULT 1,
    proof BLOB,
    written INTEGER,
    amends TEXT,
    amended INTEGER NOT NULL DEFAULT 0,
    placement INTEGER NOT NULL DEFAULT 0,
    sort_time INTEGER NOT NULL DEFAULT 0,
    correspondent BLOB
);

-- The last known message of each member, even if it is no longer stored. All earlier ones are known too.
CREATE TABLE known (
    talk INTEGER NOT NULL,
    incarnation INTEGER NOT NULL,
    joined INTEGER NOT NULL,
    count INTEGER NOT NULL,
    at INTEGER NOT NULL,
    PRIMARY KEY (talk, incarnation, joined)
) WITHOUT ROWID;

-- This user's private messages that are not confirmed yet (`UnconfirmedMessage`).
CREATE TABLE outbox (
    number INTEGER PRIMARY KEY AUTOINCREMENT,
    incarnation INTEGER NOT NULL,
    joined INTEGER NOT NULL,
    count INTEGER NOT NULL,
    recipient TEXT NOT NULL,
    text BLOB NOT NULL,
    correspondent BLOB,
    is_elsewhere INTEGER NOT NULL DEFAULT 0,
    UNIQUE (incarnation, joined, count)
);

-- The letters that must still be removed from each user's mailbox (`MailRecall`, in postcard).
CREATE TABLE mail_recalls (name TEXT PRIMARY KEY, recall BLOB NOT NULL) WITHOUT ROWID;

-- The last addresses of other users. `number` rises with each contact.
CREATE TABLE met (
    number INTEGER PRIMARY KEY AUTOINCREMENT,
    name TEXT NOT NULL UNIQUE,
    address TEXT NOT NULL
);

-- The keys of the trackers that this node has signed in at.
CREATE TABLE trackers (host TEXT PRIMARY KEY, key BLOB NOT NULL) WITHOUT ROWID;

-- The keys that have been in contact (`KnownUser`), each by the handle that it got then.
CREATE TABLE users (
    name TEXT PRIMARY KEY,
    key BLOB NOT NULL,
    verified INTEGER NOT NULL,
    is_distinct INTEGER NOT NULL DEFAULT 0,
    verified_under BLOB
) WITHOUT ROWID;

-- The keys that have come beside the others of their name (`PersonFact::Namesake`).
CREATE TABLE namesakes (key BLOB PRIMARY KEY) WITHOUT ROWID;

-- The keys that admins have shut out for new ones (`Replacement`).
CREATE TABLE replacements (old BLOB PRIMARY KEY, new BLOB, is_refuted INTEGER NOT NULL) WITHOUT ROWID;

-- The last private message from each run of another user's node.
CREATE TABLE heard (
    name TEXT NOT NULL,
    incarnation INTEGER NOT NULL,
    joined INTEGER NOT NULL,
    count INTEGER NOT NULL,
    at INTEGER NOT NULL,
    PRIMARY KEY (name, incarnation, joined)
) WITHOUT ROWID;

-- One offer for each message that has a file. Numbers are never reused: the fact 'last_file' has the highest. `message` is
-- null until the user's own message is stored. Only then do `sender`, `kind` and `talk` count, which are as in `messages` and
-- `talks`. `rank` gives the order of arrival, and `time` that in lists (`OfferMessage::time`).
-- `class`: 0 is small, 1 the user's own, 2 large.
-- `state`: 0 is offered, 1 on its way, 2 complete, 3 cancelled, 4 failed. `path` is a place that the user has
-- chosen, and `modified` when the file there was last changed, in microseconds since 1970. `genuine` is `KnownOffer::is_genuine`.
-- An offer is `gone` from the deletion of its message to the end of that transaction. `only_here` marks the user's own
-- until another node has the file.
CREATE TABLE files (
    number INTEGER PRIMARY KEY,
    message INTEGER UNIQUE,
    sender TEXT NOT NULL,
    kind INTEGER NOT NULL,
    talk TEXT NOT NULL,
    name TEXT NOT NULL,
    bytes INTEGER NOT NULL,
    hash BLOB NOT NULL,
    rank INTEGER NOT NULL,
    time INTEGER NOT NULL,
    class INTEGER NOT NULL,
    state INTEGER NOT NULL DEFAULT 0,
    path TEXT,
    modified INTEGER,
    in_store INTEGER NOT NULL DEFAULT 0,
    genuine INTEGER NOT NULL DEFAULT 0,
    gone INTEGER NOT NULL DEFAULT 0,
    only_here INTEGER NOT NULL DEFAULT 0
);

CREATE INDEX file_hashes ON files (hash, genuine);

CREATE INDEX file_order ON files (time);

CREATE INDEX standing_files ON files (hash, class, time) WHERE state != 3 AND NOT gone AND (message IS NOT NULL OR state != 4);

CREATE INDEX cancelled_files ON files (hash) WHERE state = 3 AND class = 1 AND message IS NOT NULL;

CREATE INDEX files_only_here ON files (number) WHERE only_here;

CREATE INDEX file_ranks ON files (rank);

CREATE INDEX file_times ON files (class, time);

CREATE INDEX running_files ON files (number) WHERE state = 1;

CREATE INDEX gone_files ON files (number) WHERE gone;

-- However a message is deleted or moved, its offer follows in the same transaction.
CREATE TRIGGER offer_goes AFTER DELETE ON messages BEGIN
    UPDATE files SET message = NULL, gone = 1 WHERE message = old.number;
END;

CREATE TRIGGER offer_moves AFTER UPDATE OF number ON messages BEGIN
    UPDATE files SET message = new.number WHERE message = old.number;
END;

-- The copies in the data directory. `kept` says on which `Shelf`. `worth`: 0 is in the cache without an offer, 1 is large and
-- unopened, 2 small and unopened, 3 opened, 4 the user's own, 5 kept without an offer. Within one worth, the lowest `rank` goes first.
CREATE TABLE copies (
    hash BLOB PRIMARY KEY,
    bytes INTEGER NOT NULL,
    kept INTEGER NOT NULL,
    worth INTEGER NOT NULL,
    rank INTEGER NOT NULL,
    damaged INTEGER NOT NULL DEFAULT 0
) WITHOUT ROWID;

CREATE INDEX copy_order ON copies (worth, rank);

-- The bytes of all copies of each worth.
CREATE TABLE room (worth INTEGER PRIMARY KEY, bytes INTEGER NOT NULL);

-- The files that someone has deleted, until the disk has no copy of them.
CREATE TABLE deleted_files (hash BLOB PRIMARY KEY) WITHOUT ROWID;

-- For each member who is away, the first message of the group that the member's mailbox may lack.
CREATE TABLE backlogs (
    talk TEXT NOT NULL,
    user TEXT NOT NULL,
    incarnation INTEGER NOT NULL,
    joined INTEGER NOT NULL,
    count INTEGER NOT NULL,
    PRIMARY KEY (talk, user)
) WITHOUT ROWID;

-- No message is stored twice.
CREATE UNIQUE INDEX message_ids ON messages (number >> 40, incarnation, joined, count);

CREATE INDEX amendments ON messages (number >> 40, amends) WHERE amends > '';

-- The profiles (`Person`), by key.
CREATE TABLE people (
    key BLOB PRIMARY KEY,
    name TEXT NOT NULL,
    display_name TEXT,
    named_at INTEGER NOT NULL,
    has_card INTEGER NOT NULL,
    blocked INTEGER NOT NULL,
    is_unattended INTEGER NOT NULL DEFAULT 0,
    host BLOB,
    typed_at INTEGER NOT NULL DEFAULT 0,
    page_seen_at INTEGER NOT NULL DEFAULT 0
) WITHOUT ROWID;

-- This user's messages that wait for their groups or receivers, numbered from 0. `talk` is a group's name, or a user's
-- behind '@'. The other columns are as in `talks` and `messages`. Others may have a message already if it has an `id`,
-- and a group's then has the sort time at which it has left.
CREATE TABLE unsent (
    number INTEGER PRIMARY KEY,
    talk TEXT NOT NULL,
    group_order TEXT,
    secret BLOB,
    text BLOB NOT NULL,
    id TEXT,
    sent_at INTEGER
);

-- System lines. `message` is the `number` of the last message that has arrived before one, and `content` a `SystemLine` as
-- JSON. A line is read after the messages with its `sort_time`.
CREATE TABLE lines (
    number INTEGER PRIMARY KEY AUTOINCREMENT,
    message INTEGER NOT NULL,
    at INTEGER NOT NULL,
    content TEXT NOT NULL,
    sort_time INTEGER NOT NULL DEFAULT 0,
    UNIQUE (message, content)
);

-- How far this user's messages with the counts `first` to `last` have come at a user. The highest `state` (`Receipt`) counts.
CREATE TABLE receipts (
    talk INTEGER NOT NULL,
    incarnation INTEGER NOT NULL,
    joined INTEGER NOT NULL,
    user TEXT NOT NULL,
    state INTEGER NOT NULL,
    first INTEGER NOT NULL,
    last INTEGER NOT NULL,
    PRIMARY KEY (talk, incarnation, joined, last, user, state)
) WITHOUT ROWID;

-- The order of reading, which is the same for everyone.
CREATE INDEX reading_order ON messages (number >> 40, sort_time, incarnation, joined, count);

CREATE INDEX line_order ON lines (message >> 40, sort_time);

CREATE INDEX unproven ON messages (number) WHERE proven = 0;

-- The members of each group (`RosterEntry`). One with a `ticket` wants the group's messages while away.
CREATE TABLE roster (
    talk TEXT NOT NULL,
    key BLOB NOT NULL,
    name TEXT NOT NULL,
    floor INTEGER,
    seen INTEGER NOT NULL,
    has_left INTEGER NOT NULL,
    ticket BLOB,
    met INTEGER NOT NULL DEFAULT 0,
    PRIMARY KEY (talk, key)
) WITHOUT ROWID;

-- The messages for which the system line with the number `line` reports a gap.
CREATE TABLE gaps (
    line INTEGER NOT NULL,
    incarnation INTEGER NOT NULL,
    joined INTEGER NOT NULL,
    first INTEGER NOT NULL,
    last INTEGER NOT NULL,
    PRIMARY KEY (line, incarnation, joined)
) WITHOUT ROWID;

-- The user's latest decision about each subject (`Choice`, in postcard), for the user's other computers.
CREATE TABLE choices (subject TEXT PRIMARY KEY, at INTEGER NOT NULL, choice BLOB NOT NULL) WITHOUT ROWID;

-- The sealed letters that this node carries (`Parcel`, in postcard), and since when.
CREATE TABLE parcels (number INTEGER PRIMARY KEY, id BLOB NOT NULL UNIQUE, at INTEGER NOT NULL, parcel BLOB NOT NULL);

-- The statements that retire keys (`Retirement`, in postcard), and the decisions of release 0.4.0. `keys` is the old key and
-- then the new one.
CREATE TABLE retirements (number INTEGER PRIMARY KEY, keys BLOB NOT NULL UNIQUE, retirement BLOB NOT NULL);

-- The keys that the user has retired (`Retirement` without a statement).
CREATE TABLE decisions (
    name TEXT NOT NULL,
    old BLOB NOT NULL,
    new BLOB NOT NULL,
    at INTEGER NOT NULL,
    is_handled INTEGER NOT NULL,
    PRIMARY KEY (old, new)
) WITHOUT ROWID;

-- The decisions that the user has taken back (`Recantation`).
CREATE TABLE recantations (
    name TEXT NOT NULL,
    old BLOB NOT NULL,
    new BLOB NOT NULL,
    since INTEGER NOT NULL,
    at INTEGER NOT NULL,
    PRIMARY KEY (old, new)
) WITHOUT ROWID;

-- The last deleted message from each run of a program (`ErasedRun`).
CREATE TABLE erased (
    talk INTEGER NOT NULL,
    incarnation INTEGER NOT NULL,
    joined INTEGER NOT NULL,
    count INTEGER NOT NULL,
    rank INTEGER NOT NULL,
    PRIMARY KEY (talk, incarnation)
) WITHOUT ROWID;

-- The deletions that are not carried out yet. The messages with the numbers `next` to `last` may be deleted ones.
CREATE TABLE sweeps (talk INTEGER PRIMARY KEY, next INTEGER NOT NULL, last INTEGER NOT NULL);

-- The hashes of parts of other stores in which sync has found nothing but deleted messages and stored ones.
CREATE TABLE passed (number INTEGER PRIMARY KEY, talk INTEGER NOT NULL, hash BLOB NOT NULL, UNIQUE (talk, hash));

-- The hashes that sync has computed over the messages with sort times from `since` to before `until`. See `digests.rs`.
CREATE TABLE digests (
    talk INTEGER NOT NULL,
    until INTEGER NOT NULL,
    cut BLOB NOT NULL,
    since INTEGER NOT NULL,
    count INTEGER NOT NULL,
    hash BLOB NOT NULL,
    PRIMARY KEY (talk, until, cut)
) WITHOUT ROWID;

CREATE TRIGGER digest_loses AFTER DELETE ON messages BEGIN
    DELETE FROM digests WHERE talk = old.number >> 40 AND until > old.sort_time;
END;

CREATE TRIGGER digest_changes AFTER UPDATE OF number, sort_time, correspondent ON messages BEGIN
    DELETE FROM digests WHERE talk = old.number >> 40 AND until > old.sort_time;
    DELETE FROM digests WHERE talk = new.number >> 40 AND until > new.sort_time;
END;
