//! Reads the state that a session starts with.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use decury::base::id::{GroupName, MemberId, MessageId, UserName};
use decury::base::limits::HISTORY_MAX;
use decury::base::limits::KNOWN_SENDERS_MAX;
use decury::endpoint::Former;
use decury::identity::{GroupKey, UserKey, UserSecret};
use decury_model::groups::conversation::Conversation;
use decury_model::groups::group_facts::StoredFacts;
use decury_model::groups::roster::{Roster, RosterEntry};
use decury_model::messages::times::Times;
use decury_model::people::choice::DatedChoice;
use decury_model::people::person::KnownUser;
use decury_model::people::person::Replacement;
use decury_model::people::retirement::{Recantation, Retirement};
use decury_model::people::visit::HostTag;
use decury_model::records::journal_record::{
    KNOWN_PEERS_MAX, PeerAddress, SENDERS_MAX, StoredGroup, UNSHOWN_MAX, UnsentLine, UnshownMessages,
};
use decury_model::records::private::UnconfirmedMessage;
use decury_model::{Chat, Origin, Person, Restored, Ticket, payload};
use decury_tracker::protocol::token::TrackerToken;
use decury_tracker::protocol::tracker_key::TrackerKey;
use rusqlite::types::Type;
use rusqlite::{Connection, Error, OptionalExtension as _, Row, params};

use super::offers::Offers;
use super::place::Stretch;
use super::reading::Talk;
use super::row::{
    BACKFILLED, ENTRY, bytes, chat, decoded, entry, list, message_id, number, optional_number, parsed,
    pending_invitation,
};
use super::{erasing, gaps, limit};

/// The number of decisions whose times are kept. An older one still holds, but gives way to any on another computer.
const CHOICES_MAX: i64 = 16_384;

const FACT: &str = "SELECT value FROM facts WHERE name = ?";

/// Reads the state, and tidies up. If there is no key of the user yet, `fresh` becomes that.
pub(super) fn start(
    db: &Connection,
    me: UserName,
    history: u64,
    fresh: &UserSecret,
) -> Result<Restored, Error> {
    db.execute("INSERT OR IGNORE INTO facts VALUES ('user', ?)", params![fresh.to_bytes()])?;
    fail_lost_offers(db, me)?;
    let restored = Restored { excess: limit::excess(db, history)?, ..restored(db, me)? };
    check_user(db, &restored.user)?;
    tidy(db)?;
    Ok(restored)
}

/// Reads the facts whose names are this word and a group's name.
fn trackers_of_groups(db: &Connection, word: &str) -> Result<BTreeMap<GroupName, SocketAddr>, Error> {
    let sql =
        format!("SELECT substr(name, instr(name, ' ') + 1), value FROM facts WHERE name LIKE '{word} %'");
    list(db, &sql, |row| Ok((parsed(row, 0)?, parsed(row, 1)?)))
}

/// A file's row is saved before its message. Between two runs, only a saved line can still bring that.
pub(super) fn fail_lost_offers(db: &Connection, me: UserName) -> Result<(), Error> {
    let lines = unsent(db)?;
    let waiting = Vec::from_iter(lines.iter().filter_map(|line| payload::offer(line.chat, &line.payload)));
    Offers { db, me }.fail_lost(&waiting)
}

/// Compares the user's secret key with the public one. Otherwise a disk that changes a bit would give this user another
/// identity.
fn check_user(start: &Connection, user: &UserSecret) -> Result<(), Error> {
    let sql = "INSERT OR IGNORE INTO facts VALUES ('public_key', ?)";
    start.execute(sql, params![user.key().0])?;
    let public: [u8; 32] = start.query_row(FACT, ["public_key"], |row| row.get(0))?;
    if public == user.key().0 {
        return Ok(());
    }
    Err(Error::FromSqlConversionFailure(0, Type::Blob, "the user's key has changed by itself".into()))
}

pub(super) fn restored(db: &Connection, me: UserName) -> Result<Restored, Error> {
    let user: [u8; 32] = db.query_row(FACT, ["user"], |row| row.get(0))?;
    let mut times = BTreeMap::new();
    let (mut former, erasures) = (former(db, &mut times)?, erasing::all(db)?);
    // A full disk may have kept a deletion from being carried out.
    for (&group, former) in &mut former {
        let chat = Chat::Group(group);
        if let Some(erasure) = erasures.get(&chat) {
            former.messages.retain(|message| !erasure.takes(chat, message.id, &message.payload));
        }
    }
    Ok(Restored {
        user: UserSecret::from_bytes(&user),
        trackers: list(db, "SELECT host, key FROM trackers", |row| {
            Ok((parsed(row, 0)?, TrackerKey(row.get(1)?)))
        })?,
        adopted: db.query_row(FACT, ["tracker"], |row| parsed(row, 0)).optional()?,
        adopted_for: trackers_of_groups(db, "tracker")?,
        pending_trackers: trackers_of_groups(db, "pending")?,
        current: db.query_row(FACT, ["current"], |row| parsed(row, 0)).optional()?,
        port: db.query_row(FACT, ["port"], |row| row.get(0)).optional()?,
        tracker_tokens: list(
            db,
            "SELECT substr(name, 7), value FROM facts WHERE name LIKE 'token %'",
            |row| Ok((parsed(row, 0)?, TrackerToken::from_bytes(row.get(1)?))),
        )?,
        pending: list(db, "SELECT value FROM facts WHERE name LIKE 'invited %'", pending_invitation)?,
        known_users: known_users(db)?,
        replacements: replacements(db)?,
        namesakes: list(db, "SELECT key FROM namesakes", |row| row.get(0).map(UserKey))?,
        discarded: db
            .query_row(FACT, ["discarded"], |row| Ok(UserSecret::from_bytes(&row.get(0)?)))
            .optional()?,
        groups: list(
            db,
            "SELECT name, group_order, secret FROM talks WHERE kind = 0 AND joined > 0 ORDER BY joined",
            |row| Ok(StoredGroup { group: parsed(row, 0)?, order: parsed(row, 1)?, key: key(row, 2)? }),
        )?,
        known_peers: list(
            db,
            &format!("SELECT name, address FROM met ORDER BY number DESC LIMIT {KNOWN_PEERS_MAX}"),
            |row| Ok(PeerAddress { user: parsed(row, 0)?, address: parsed(row, 1)? }),
        )?,
        former,
        unsent: unsent(db)?,
        senders: senders(db)?,
        outbox: outbox(db)?,
        mail_recalls: list(db, "SELECT name, recall FROM mail_recalls", |row| {
            Ok((parsed(row, 0)?, decoded(row, 1)?))
        })?,
        last_private: list(db, "SELECT incarnation, joined, count, name FROM heard ORDER BY at", |row| {
            Ok((parsed(row, 3)?, message_id(row)?))
        })?,
        unshown: unshown(db, me)?,
        read: last_read(db)?,
        files: Offers { db, me }.restored()?,
        unsent_files: Offers { db, me }.unsent()?,
        last_file: db.query_row(FACT, ["last_file"], |row| row.get(0)).optional()?.unwrap_or(0),
        awaits_own_files: db.prepare(FACT)?.exists(["awaits_files"])?,
        has_other_computer: db.prepare(FACT)?.exists(["other_computer"])?,
        excess: None,
        history_limit: u64::MAX,
        unanswered: unanswered(db)?,
        only_here: Offers { db, me }.only_here()?,
        used_at: list(db, "SELECT substr(name, 6), value FROM facts WHERE name LIKE 'used %'", |row| {
            Ok((parsed(row, 0)?, decoded(row, 1)?))
        })?,
        lost: Vec::new(),
        removed: list(db, "SELECT name FROM talks WHERE removed", |row| parsed(row, 0))?,
        absences: list(db, "SELECT substr(name, 8), value FROM facts WHERE name LIKE 'absent %'", |row| {
            Ok((parsed(row, 0)?, row.get::<_, i64>(1)?.cast_unsigned()))
        })?,
        people: people(db)?,
        facts: facts(db)?,
        times,
        highest: highest(db)?,
        recent: recent(db)?,
        erasures,
        unreported_erasures: erasing::unreported(db)?,
        with_gaps: gaps::groups(db)?,
        rosters: rosters(db)?,
        former_floors: list(db, "SELECT value FROM facts WHERE name LIKE 'floors %'", |row| decoded(row, 0))?,
        conversations: conversations(db)?,
        retirements: retirements(db)?,
        recantations: recantations(db)?,
        choices: list(db, "SELECT at, choice FROM choices", |row| {
            Ok(DatedChoice { at: number(row, 0)?, choice: decoded(row, 1)? })
        })?,
        parcels: list(db, "SELECT parcel FROM parcels ORDER BY number", |row| decoded(row, 0))?,
        backlogs: list(db, "SELECT incarnation, joined, count, talk, user FROM backlogs", |row| {
            let group = parsed(row, 3)?;
            let talk = Talk::of(db, Chat::Group(group))?;
            let ids = talk.map(|talk| talk.arrived_from(message_id(row)?)).transpose()?;
            Ok(((group, parsed(row, 4)?), ids.unwrap_or_default()))
        })?,
    })
}

/// Each message of the user has a receipt, or is in the outbox.
fn unanswered(db: &Connection) -> Result<BTreeMap<UserName, u64>, Error> {
    let sql = "SELECT name, bytes FROM talks WHERE kind = 1 AND bytes > 0
               AND name NOT IN (SELECT recipient FROM outbox) AND NOT EXISTS (
                   SELECT 1 FROM receipts CROSS JOIN messages USING (incarnation, joined) WHERE talk = talks.number
                   AND messages.number >> 40 = +talks.number AND count = receipts.last AND proven AND amends IS NULL)";
    list(db, sql, |row| Ok((parsed(row, 0)?, number(row, 1)?)))
}

fn outbox(db: &Connection) -> Result<Vec<UnconfirmedMessage>, Error> {
    let sql = "SELECT incarnation, joined, count, recipient, text, correspondent, is_elsewhere FROM outbox ORDER BY number";
    list(db, sql, |row| {
        Ok(UnconfirmedMessage {
            to: parsed(row, 3)?,
            key: row.get::<_, Option<_>>(5)?.map(UserKey),
            id: message_id(row)?,
            text: bytes(row, 4)?,
            is_elsewhere: row.get(6)?,
        })
    })
}

fn known_users(db: &Connection) -> Result<Vec<KnownUser>, Error> {
    list(db, "SELECT name, key, verified, is_distinct, verified_under FROM users", |row| {
        Ok(KnownUser {
            user: parsed(row, 0)?,
            key: UserKey(row.get(1)?),
            is_verified: row.get(2)?,
            is_distinct: row.get(3)?,
            verified_under: row.get::<_, Option<_>>(4)?.map(UserKey),
        })
    })
}

/// Deleted messages count too. A newcomer's history cutoff follows from this, and other members adopt the lowest one.
fn highest(db: &Connection) -> Result<BTreeMap<Chat, u64>, Error> {
    let sql = "SELECT kind, name,
        max(erased, (SELECT coalesce(max(sort_time), 0) FROM messages WHERE messages.number >> 40 = +talks.number)) FROM talks";
    list(db, sql, |row| Ok((chat(row, 0)?, number(row, 2)?)))
}

fn recent(db: &Connection) -> Result<BTreeMap<Chat, Vec<(u64, MessageId)>>, Error> {
    let sql = "SELECT kind, name, number FROM talks WHERE joined > 0";
    let groups: Vec<(Chat, i64)> = list(db, sql, |row| Ok((chat(row, 0)?, row.get(2)?)))?;
    let mut recent = BTreeMap::new();
    for (group, talk) in groups {
        let sql = format!(
            "SELECT incarnation, joined, count, sort_time FROM messages WHERE number >> 40 = {talk}
             ORDER BY sort_time DESC LIMIT {HISTORY_MAX}"
        );
        let mut messages: Vec<_> = list(db, &sql, |row| Ok((number(row, 3)?, message_id(row)?)))?;
        messages.sort_unstable();
        recent.insert(group, messages);
    }
    Ok(recent)
}

fn unsent(db: &Connection) -> Result<Vec<UnsentLine>, Error> {
    list(
        db,
        "SELECT talk GLOB '@*', ltrim(talk, '@'), group_order, secret, text, id, sent_at FROM unsent ORDER BY number",
        |row| {
            let order = row.get::<_, Option<String>>(2)?.map(|_| parsed(row, 2)).transpose()?;
            let id = row.get::<_, Option<String>>(5)?.map(|_| parsed(row, 5)).transpose()?;
            let sent_at = row.get::<_, Option<i64>>(6)?.map(i64::cast_unsigned);
            Ok(UnsentLine {
                chat: chat(row, 0)?,
                order,
                key: key(row, 3)?,
                payload: bytes(row, 4)?,
                id,
                sent_at,
            })
        },
    )
}

fn people(db: &Connection) -> Result<Vec<Person>, Error> {
    let sql = "SELECT key, name, display_name, named_at, has_card, blocked, is_unattended, host, typed_at,
        page_seen_at FROM people";
    list(db, sql, |row| {
        Ok(Person {
            key: UserKey(row.get(0)?),
            name: parsed(row, 1)?,
            display_name: row.get::<_, Option<String>>(2)?.and_then(|name| name.parse().ok()),
            named_at: number(row, 3)?,
            has_card: row.get(4)?,
            is_blocked: row.get(5)?,
            is_unattended: row.get(6)?,
            host: row.get::<_, Option<_>>(7)?.map(HostTag),
            typed_at: number(row, 8)?,
            page_seen_at: number(row, 9)?,
        })
    })
}

/// Returns the last message that the user has read in each conversation. The read mark may stand at an amendment behind it.
fn last_read(db: &Connection) -> Result<BTreeMap<Chat, MessageId>, Error> {
    let mut read = BTreeMap::new();
    for talk in Talk::all(db)? {
        let Some(mark) = talk.read_mark()? else { continue };
        talk.scan(&Stretch::ArrivedLast(talk.whole().start..mark + 1), &[], |_, _, line| {
            read.insert(talk.chat, line.id);
            false
        })?;
    }
    Ok(read)
}

fn retirements(db: &Connection) -> Result<Vec<Retirement>, Error> {
    let stated: Vec<_> =
        list(db, "SELECT retirement FROM retirements ORDER BY number", |row| decoded(row, 0))?;
    let decided: Vec<_> =
        list(db, "SELECT name, old, new, at, is_handled FROM decisions ORDER BY at", |row| {
            let (name, old, new) = (parsed(row, 0)?, UserKey(row.get(1)?), UserKey(row.get(2)?));
            Ok(Retirement {
                name,
                old,
                new,
                cutoff: number(row, 3)?,
                statement: None,
                is_handled: row.get(4)?,
            })
        })?;
    Ok([stated, decided].concat())
}

fn replacements(db: &Connection) -> Result<BTreeMap<UserKey, Replacement>, Error> {
    list(db, "SELECT old, new, is_refuted FROM replacements", |row| {
        let said = match (row.get(1)?, row.get(2)?) {
            (_, true) => Replacement::Refuted,
            (Some(new), false) => Replacement::By(UserKey(new)),
            (None, false) => Replacement::ByUnknown,
        };
        Ok((UserKey(row.get(0)?), said))
    })
}

fn recantations(db: &Connection) -> Result<Vec<Recantation>, Error> {
    list(db, "SELECT name, old, new, since, at FROM recantations ORDER BY at", |row| {
        let (name, old, new) = (parsed(row, 0)?, UserKey(row.get(1)?), UserKey(row.get(2)?));
        Ok(Recantation { name, old, new, since: number(row, 3)?, at: number(row, 4)? })
    })
}

fn facts(db: &Connection) -> Result<BTreeMap<GroupName, StoredFacts>, Error> {
    list(db, "SELECT name, facts FROM talks WHERE facts IS NOT NULL", |row| {
        Ok((parsed(row, 0)?, stored_facts(row, 1)?))
    })
}

fn stored_facts(row: &Row<'_>, column: usize) -> Result<StoredFacts, Error> {
    let Some(bytes) = row.get::<_, Option<Vec<u8>>>(column)? else { return Ok(StoredFacts::default()) };
    StoredFacts::decode(&bytes).map_err(|_| Error::InvalidColumnType(column, "facts".to_owned(), Type::Blob))
}

fn conversations(db: &Connection) -> Result<BTreeMap<GroupName, Conversation>, Error> {
    list(db, "SELECT name, coalesce(public_name, name), secret, facts FROM talks WHERE kind = 0", |row| {
        Ok((parsed(row, 0)?, stored_facts(row, 3)?.conversation(parsed(row, 1)?, key(row, 2)?)))
    })
}

fn rosters(db: &Connection) -> Result<BTreeMap<GroupName, Roster>, Error> {
    let mut rosters = BTreeMap::<GroupName, Roster>::new();
    let mut select = db.prepare("SELECT talk, key, name, floor, seen, has_left, ticket, met FROM roster")?;
    let mut rows = select.query([])?;
    while let Some(row) = rows.next()? {
        let (name, floor, seen) = (parsed(row, 2)?, optional_number(row, 3)?, number(row, 4)?);
        let ticket = row.get::<_, Option<_>>(6)?.map(Ticket);
        let entry = RosterEntry { name, floor, seen, has_left: row.get(5)?, ticket, met: number(row, 7)? };
        rosters.entry(parsed(row, 0)?).or_default().insert(UserKey(row.get(1)?), entry);
    }
    Ok(rosters)
}

/// Reads the key of a secret group.
fn key(row: &Row<'_>, column: usize) -> Result<Option<GroupKey>, Error> {
    Ok(row.get::<_, Option<[u8; 32]>>(column)?.map(GroupKey::from_bytes))
}

/// Reads the history of each group. Only groups that this node had not left have messages for other members.
fn former(
    db: &Connection,
    times: &mut BTreeMap<MessageId, Times>,
) -> Result<BTreeMap<GroupName, Former>, Error> {
    let sql = "SELECT name, coalesce(group_order, ''), number, joined > 0, secret, coalesce(public_name, name) FROM talks WHERE kind = 0";
    list(db, sql, |row| {
        let name = parsed(row, 0)?;
        let order = row.get::<_, String>(1)?.parse().unwrap_or_default();
        let number: i64 = row.get(2)?;
        let is_joined = row.get(3)?;
        let group = StoredGroup { group: parsed(row, 5)?, order, key: key(row, 4)? }.id();
        let sql = format!("SELECT incarnation, joined, count FROM known WHERE talk = {number}");
        let known = list(db, &sql, |row| message_id(row).map(|id| (id.sender, id.count)))?;
        let talk = Talk { db, chat: Chat::Group(name), number };
        let last = if is_joined { talk.for_catching_up()? } else { Vec::new() };
        times.extend(last.iter().map(|(message, times)| (message.id, *times)));
        let messages = last.into_iter().map(|(message, _)| message).collect();
        Ok((name, Former { group, is_complete: is_joined, known, messages }))
    })
}

/// Reads the known senders of each group, the oldest first.
fn senders(db: &Connection) -> Result<BTreeMap<GroupName, Vec<MemberId>>, Error> {
    let sql =
        "SELECT incarnation, known.joined, count, name FROM known JOIN talks ON talk = number ORDER BY at";
    let mut senders: BTreeMap<GroupName, Vec<MemberId>> = BTreeMap::new();
    for (group, last) in list::<_, Vec<_>>(db, sql, |row| Ok((parsed(row, 3)?, message_id(row)?)))? {
        senders.entry(group).or_default().push(last.sender);
    }
    Ok(senders)
}

/// Returns the messages that the former run may not have shown. Private messages from this user need no showing.
fn unshown(db: &Connection, me: UserName) -> Result<Vec<UnshownMessages>, Error> {
    let sql = "SELECT kind, name, (number << 40) + shown, (number + 1) << 40 FROM talks WHERE shown < last ORDER BY kind, name";
    let mut select = db.prepare(&format!(
        "SELECT {ENTRY}, placement & {BACKFILLED} FROM messages
         WHERE number > ? AND number < ? AND sender IS NOT ? AND amends IS NULL ORDER BY number DESC LIMIT {UNSHOWN_MAX} + 1"
    ))?;
    let mut all: Vec<_> = list(db, sql, |row| {
        let chat = chat(row, 0)?;
        let except = matches!(chat, Chat::User(_)).then_some(me.as_str());
        let rows =
            select.query_map(params![row.get::<_, i64>(2)?, row.get::<_, i64>(3)?, except], |row| {
                let origin = if row.get(10)? { Origin::Synced { is_fresh: false } } else { Origin::CaughtUp };
                Ok((entry(row, chat)?, origin))
            })?;
        let mut messages: Vec<_> = rows.collect::<Result<_, _>>()?;
        messages.reverse();
        Ok(UnshownMessages { chat, messages })
    })?;
    all.retain(|unshown| !unshown.messages.is_empty());
    Ok(all)
}

/// Deletes the oldest rows of tables that would otherwise grow without bound.
pub(super) fn tidy(connection: &Connection) -> Result<(), Error> {
    connection.execute(
        "DELETE FROM heard WHERE (name, incarnation, joined) IN
         (SELECT name, incarnation, joined FROM heard ORDER BY at DESC LIMIT -1 OFFSET ?)",
        params![SENDERS_MAX as i64],
    )?;
    connection.execute(
        "DELETE FROM known WHERE (talk, incarnation, joined) IN
         (SELECT talk, incarnation, joined FROM
          (SELECT *, row_number() OVER (PARTITION BY talk ORDER BY at DESC) AS place FROM known) WHERE place > ?)",
        params![KNOWN_SENDERS_MAX as i64],
    )?;
    connection.execute(
        "DELETE FROM choices WHERE subject IN (SELECT subject FROM choices ORDER BY at DESC LIMIT -1 OFFSET ?)",
        [CHOICES_MAX],
    )?;
    Ok(())
}
