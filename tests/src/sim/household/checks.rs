//! What must hold once all members have been together for a while.

use std::collections::{BTreeMap, BTreeSet};

use decury::base::id::{MessageId, UserName};
use decury_engine::rig::NodeDisk;
use decury_model::messages::rows::Receipt;
use decury_model::messages::rows::UNREAD_MAX;
use decury_model::records::journal_record::HistoryEntry;
use decury_model::session::mentions::Me;
use decury_model::session::row_query::RowQuery;
use decury_model::{Chat, Names, Restored, StoreReply, StoreTask};

use super::diary::Diary;
use super::meetings::{self, Meeting};
use super::pins::Holder;
use super::setup::Setup;
use super::texts::{marker, serial};
use super::{Verdict, require};
use crate::sim::HostId;

/// Checks that exactly the users of these hosts are in one view, each with one computer.
pub(super) fn one_view(setup: &Setup, diary: &Diary, members: &[HostId]) -> Verdict {
    let people: BTreeSet<HostId> = members.iter().map(|host| setup.owner(*host)).collect();
    let views = || members.iter().filter_map(|host| diary.users[host.0].view.as_ref());
    let is_one = views()
        .any(|view| view.1 == people && views().filter(|other| *other == view).count() == people.len());
    require(is_one, "one view", || format!("{members:?} do not meet"))
}

/// Checks that these hosts are in the group, and that one view has all their users.
pub(super) fn together(setup: &Setup, diary: &Diary, hosts: &[HostId]) -> Verdict {
    // Promised: "A program of the library passes on no new key of a group."
    let is_behind = |program: &HostId| {
        let key = diary.users[program.0].openings.get(&setup.group).map(|opening| opening.key);
        let mut invitations = hosts.iter().filter_map(|host| diary.users[host.0].invitation.as_ref());
        key.is_some_and(|key| invitations.all(|invitation| invitation.key != key))
    };
    let hosts = Vec::from_iter(hosts.iter().copied().filter(|host| !is_behind(host)));
    let people: BTreeSet<HostId> = hosts.iter().map(|host| setup.owner(*host)).collect();
    let views: Vec<_> = hosts.iter().filter_map(|host| diary.users[host.0].view.as_ref()).collect();
    let is_shared = |view| views.iter().filter(|other| *other == view).count() == people.len();
    let is_one = views.iter().any(|view| view.1.is_superset(&people) && is_shared(view));
    require(is_one && views.len() == hosts.len(), "one view", || format!("{hosts:?} do not meet"))
}

pub(super) fn can_invite(diary: &Diary, host: HostId) -> Verdict {
    require(diary.users[host.0].invitation.is_some(), "one view", || format!("{host} has no invitation"))
}

pub(super) fn has_notice(diary: &Diary, host: HostId, kind: &'static str, promise: &'static str) -> Verdict {
    require(diary.users[host.0].notices.contains(kind), promise, || format!("{host} has no notice {kind}"))
}

pub(super) fn has_not_followed(diary: &Diary, host: HostId) -> Verdict {
    require(!diary.users[host.0].notices.contains("followed"), "majority", || {
        format!("{host} follows a minority")
    })
}

/// Checks that a computer has company in the group, or that its user is told why not.
pub(super) fn is_in_or_told(diary: &Diary, host: HostId) -> Verdict {
    let user = &diary.users[host.0];
    let has_company = user.view.as_ref().is_some_and(|(_, users)| users.len() > 1);
    let is_told = ["following", "place_taken", "unreachable"].iter().any(|kind| user.notices.contains(kind));
    require(has_company || is_told, "cut off", || format!("{host} is alone, and is not told why"))
}

pub(super) fn is_without(diary: &Diary, host: HostId, other: HostId) -> Verdict {
    let is_gone = diary.users[host.0].view.as_ref().is_some_and(|(_, users)| !users.contains(&other));
    require(is_gone, "one view", || format!("{host} still counts on {other}"))
}

/// Checks that a change of the group's key has left a list of its members in the conversation.
pub(super) fn has_seen_who_stays(diary: &Diary, host: HostId) -> Verdict {
    let is_list = |line: &String| line.contains("the members of") || line.contains("invitation goes to");
    require(diary.users[host.0].lines.iter().any(is_list), "who stays", || {
        format!("{host} does not see who has the new key")
    })
}

pub(super) fn has_left(setup: &Setup, diary: &Diary, host: HostId) -> Verdict {
    let mut places = diary.users[host.0].disk.iter().flat_map(|disk| disk.restored().groups);
    require(places.all(|place| place.group != setup.group), "departures", || {
        format!("{host} is still in the group")
    })
}

pub(super) fn is_in_secret_group(diary: &Diary, host: HostId, name: &str) -> bool {
    let mut places = diary.users[host.0].disk.iter().flat_map(|disk| disk.restored().groups);
    places.any(|place| place.group.as_str() == name && place.key.is_some())
}

/// Checks that no history has both of these texts.
pub(super) fn are_apart(diary: &Diary, host: HostId, texts: [u64; 2]) -> Verdict {
    let Some(disk) = &diary.users[host.0].disk else { return Ok(()) };
    let has =
        |group, text| disk.messages(Chat::Group(group)).iter().any(|line| serial(&line.text) == Some(text));
    let shared =
        disk.restored().conversations.into_keys().find(|group| texts.iter().all(|text| has(*group, *text)));
    require(shared.is_none(), "namesakes", || format!("{host} has the messages of two groups in {shared:?}"))
}

/// Checks that a member no longer expects another one back.
pub(super) fn knows_departure(setup: &Setup, diary: &Diary, member: HostId, leaver: HostId) -> Verdict {
    let roster =
        diary.users[member.0].disk.as_ref().and_then(|disk| disk.restored().rosters.remove(&setup.group));
    let is_expected =
        roster.iter().flatten().any(|(_, entry)| entry.name.is_of(setup.name(leaver)) && !entry.has_left);
    require(!is_expected, "departures", || format!("{member} still expects {leaver}"))
}

/// Checks that a host has stored the statement about another one's new key.
pub(super) fn knows_key(diary: &Diary, host: HostId, of: HostId) -> Verdict {
    let known = diary.users[host.0].disk.iter().flat_map(|disk| disk.restored().retirements);
    let is_known = known.into_iter().any(|retirement| Some(retirement.new) == diary.users[of.0].new_key);
    require(is_known, "a new key", || format!("{host} does not hear of the new key of {of}"))
}

/// Checks that a newcomer has the last messages of the computer that has invited it, however that one has got them.
pub(super) fn has_history(setup: &Setup, diary: &Diary, newcomer: HostId) -> Verdict {
    let user = &diary.users[newcomer.0];
    let has = |id: &&MessageId| match &user.disk {
        Some(disk) => disk.has(Chat::Group(setup.group), **id),
        None => user.got.contains(id),
    };
    let (got, due) = (user.past.iter().filter(has).count(), user.recent);
    require(got >= due, "a newcomer's history", || format!("{newcomer} has {got} of {due} earlier messages"))
}

/// Checks that each message for the user has had a notification, unless the user has read it on some computer.
pub(super) fn is_notified(setup: &Setup, diary: &Diary, host: HostId) -> Verdict {
    let user = &diary.users[host.0];
    let Some(disk) = &user.disk else { return Ok(()) };
    let is_read = |id| diary.is_read(setup, host, id);
    let missing = user.desktop.missing(setup.name(host), disk, is_read);
    require(missing.is_none(), "notifications", || format!("{host} shows none for {missing:?}"))
}

pub(super) fn is_silent(diary: &Diary, host: HostId) -> Verdict {
    require(diary.users[host.0].desktop.shown == 0, "notifications", || {
        format!("{host} shows one for its first sync")
    })
}

/// Checks that a writer shows a message as delivered to a reader.
pub(super) fn has_tick(
    setup: &Setup,
    diary: &Diary,
    writer: HostId,
    id: Option<MessageId>,
    reader: HostId,
) -> Verdict {
    let receipts = diary.users[writer.0].disk.as_ref().zip(id).map(|(disk, id)| disk.receipts(id));
    let receipt = receipts.and_then(|receipts| receipts.get(&setup.name(reader)).copied());
    require(receipt == Some(Receipt::Delivered), "carried receipts", || {
        format!("{writer} shows {id:?} as {receipt:?} at {reader}")
    })
}

/// Checks that a second computer has found its user's group.
pub(super) fn is_in_group(diary: &Diary, host: HostId) -> Verdict {
    let is_in = diary.users[host.0].disk.as_ref().is_some_and(|disk| !disk.restored().groups.is_empty());
    require(is_in, "second computer", || format!("{host} is not in the group"))
}

/// Checks that a writer knows of someone else who has the last private message.
pub(super) fn is_on_its_way(diary: &Diary, writer: HostId) -> Verdict {
    require(diary.users[writer.0].is_handed_over, "carrying", || {
        format!("no one takes the message of {writer}")
    })
}

pub(super) fn has_text(diary: &Diary, reader: HostId, serial: u64, promise: &'static str) -> Verdict {
    require(diary.users[reader.0].texts.contains(&serial), promise, || {
        format!("{reader} lacks {}", marker(serial))
    })
}

/// Checks that these computers have delivered a text in their view, all at the same position.
pub(super) fn is_live(diary: &Diary, hosts: &[HostId], serial: u64) -> Verdict {
    let positions = Vec::from_iter(hosts.iter().map(|host| diary.live.get(&serial)?.get(host)));
    let is_one = positions.iter().all(|position| position.is_some() && *position == positions[0]);
    require(is_one, "one order", || format!("{hosts:?} have {} at {positions:?}", marker(serial)))
}

/// Checks that a reader has a text or one of its edits, unless its author has deleted it or its conversation.
pub(super) fn has_amended_text(diary: &Diary, reader: HostId, serial: u64, promise: &'static str) -> Verdict {
    let mut versions = vec![serial];
    for (&edit, replaced) in &diary.edited {
        if versions.contains(replaced) {
            versions.push(edit);
        }
    }
    let texts = &diary.users[reader.0].texts;
    let is_deleted = |text: &u64| {
        let writer = diary.writers.get(text);
        diary.deleted.contains(text) || writer.is_some_and(|writer| diary.deletions.has_taken(*writer, *text))
    };
    let is_settled = versions.iter().any(|version| texts.contains(version) || is_deleted(version));
    require(is_settled, promise, || format!("{reader} lacks {}", marker(serial)))
}

/// A member's store.
struct Store<'a> {
    host: HostId,
    name: UserName,
    disk: &'a NodeDisk,
    restored: Restored,
    /// The sort time of each message in the group.
    times: BTreeMap<MessageId, u64>,
}

impl Store<'_> {
    fn holder(&self) -> Holder<'_> {
        Holder { host: self.host, disk: self.disk, times: &self.times }
    }
}

fn times(disk: &NodeDisk, chat: Chat) -> BTreeMap<MessageId, u64> {
    disk.listed(chat).into_iter().map(|listed| (listed.id, listed.sort_time)).collect()
}

/// Returns the sort times of a computer's messages in the group, whether it runs or not.
pub(super) fn times_at(setup: &Setup, diary: &Diary, host: HostId) -> BTreeMap<MessageId, u64> {
    match &diary.users[host.0].disk {
        Some(disk) => times(disk, Chat::Group(setup.group)),
        None => diary.users[host.0].times.clone(),
    }
}

/// Decides which messages sync owes to a member.
struct Duty<'a> {
    setup: &'a Setup,
    diary: &'a Diary,
    /// Since when each computer knows each other one's user as a member.
    meetings: BTreeMap<[HostId; 2], Meeting>,
}

impl Duty<'_> {
    /// Whether `giver` must bring a message with this sort time to `taker`.
    ///
    /// The diary decides that, whatever the nodes believe. A node's own cutoff can only add to this duty.
    fn covers(&self, giver: &Store<'_>, taker: &Store<'_>, id: MessageId, time: u64) -> bool {
        let [giving, taking] = [giver, taker].map(|store| self.setup.owner(store.host));
        // Promised: "her computers then take nothing from before her return from other members"
        if giving != taking && self.diary.users[taking.0].before_return.contains(&id) {
            return false;
        }
        // Promised: "he gives her only what follows their first meeting, until he syncs with a member who saw her join."
        let is_later = self.meetings.get(&[giver.host, taker.host]).is_some_and(|meeting| {
            let is_written_later = self.diary.written.get(&id).is_some_and(|it| it.evening > meeting.evening);
            // Promised: "A message that a wrong clock dates before your joining may not reach you."
            time > meeting.sort_time || (is_written_later && !self.setup.has_wrong_clock())
        });
        giver.name == taker.name || is_later || self.cutoff(giver, taker).is_some_and(|cutoff| cutoff <= time)
    }

    fn cutoff(&self, giver: &Store<'_>, taker: &Store<'_>) -> Option<u64> {
        giver.restored.rosters.get(&self.setup.group)?.get(&taker.restored.user.key())?.floor
    }
}

/// Checks everything among those of the members that sync. Promised: "Everyone ends with the same conversation in the
/// messenger."
pub(super) fn all(setup: &Setup, diary: &Diary, members: &[HostId]) -> Verdict {
    let mut stores = Vec::new();
    for &host in members {
        let user = &diary.users[host.0];
        let Some(disk) = user.disk.as_ref().filter(|_| user.joined.is_some()) else { continue };
        let times = times(disk, Chat::Group(setup.group));
        stores.push(Store { host, name: setup.name(host), disk, restored: disk.restored(), times });
    }
    let own = stores.iter().map(|store| (store.host, &diary.users[store.host.0].meetings)).collect();
    let duty = Duty { setup, diary, meetings: meetings::shared(setup, &own) };
    for one in &stores {
        for other in stores.iter().filter(|other| other.host != one.host) {
            require(one.name == other.name || duty.cutoff(one, other).is_some(), "cutoffs", || {
                format!("{} has none for {}", one.host, other.host)
            })?;
            same_group(&duty, one, other)?;
            diary.pins.check_spread(setup, &diary.deletions, &one.holder(), &other.holder())?;
            // The other user's name differs on both sides, except between one user's computers.
            let chats = match one.name == other.name {
                true => setup.hosts().map(|host| [Chat::User(setup.name(host)); 2]).collect(),
                false => vec![[Chat::User(other.name), Chat::User(one.name)]],
            };
            for [here, there] in chats {
                same_private(&duty, (one, here), (other, there))?;
                withdrawals(one, other, here, there)?;
            }
            withdrawals(one, other, Chat::Group(setup.group), Chat::Group(setup.group))?;
        }
        diary.pins.check_shown(setup, &one.holder())?;
        causality(&duty, &stores, one)?;
        unread_marks(setup, diary, one)?;
        diary.deletions.check_disk(setup, members, one.host, one.disk)?;
    }
    Ok(())
}

/// Checks that a message counts as read only if the user has had it before her eyes, on one of her computers.
fn unread_marks(setup: &Setup, diary: &Diary, store: &Store<'_>) -> Verdict {
    let me = Me::new(Some(store.name), &Names::default());
    let query = RowQuery { positions: Vec::new(), counted: None, me, hidden: Vec::new() };
    let Some(StoreReply::Rows(Ok(rows))) = store.disk.preview(&[StoreTask::Rows(Box::new(query))]).pop()
    else {
        return Err(("only what was shown is read", format!("{} cannot count", store.host)));
    };
    for (&chat, unread) in rows.unread.iter().filter(|(_, unread)| unread.len() < UNREAD_MAX) {
        for line in store.disk.messages(chat) {
            let counts =
                line.from != store.name && !line.text.is_withdrawn() && line.text.announcement.is_none();
            let is_seen =
                diary.may_have_read(store.host, line.id) || diary.is_read(setup, store.host, line.id);
            let is_true = !counts || is_seen || unread.iter().any(|it| it.id == line.id);
            require(is_true, "only what was shown is read", || {
                format!("{} takes {} of {chat:?} for read", store.host, line.id)
            })?;
        }
    }
    Ok(())
}

/// Checks that the other member has all that it may read of one's messages, in the same order.
fn same_group(duty: &Duty<'_>, one: &Store<'_>, other: &Store<'_>) -> Verdict {
    for (&id, &time) in one.times.iter().filter(|(id, time)| duty.covers(one, other, **id, **time)) {
        let Some(&theirs) = other.times.get(&id) else {
            let (deletions, chat) = (&duty.diary.deletions, Chat::Group(duty.setup.group));
            if deletions.may_take(duty.setup, other.host, chat, id) {
                continue;
            }
            let promise = deletions.promise(duty.setup, other.host, chat, "same conversation");
            return Err((promise, format!("{} lacks {id}, which {} has", other.host, one.host)));
        };
        // Promised: "Messages from before you joined can stay in another order than the others have."
        let lower = time.min(theirs);
        let is_shared = duty.covers(one, other, id, lower) && duty.covers(other, one, id, lower);
        require(theirs == time || !is_shared, "same order", || {
            format!("{} has {id} at {time}, and {} at {theirs}", one.host, other.host)
        })?;
    }
    Ok(())
}

fn same_private(
    duty: &Duty<'_>,
    (one, here): (&Store<'_>, Chat),
    (other, there): (&Store<'_>, Chat),
) -> Verdict {
    // Promised: "Messages to someone whom neither has met follow after the first contact."
    let has_met = |store: &Store<'_>| {
        let known = store.restored.known_users.iter().map(|known| known.user);
        known.chain([store.name]).any(|user| here == Chat::User(user))
    };
    if one.name == other.name && !has_met(one) && !has_met(other) {
        return Ok(());
    }
    let (own, theirs) = (times(one.disk, here), times(other.disk, there));
    let deletions = &duty.diary.deletions;
    let is_deleted = |id| !theirs.contains_key(&id) && deletions.may_take(duty.setup, other.host, there, id);
    let differing = own.iter().find(|&(&id, time)| theirs.get(&id) != Some(time) && !is_deleted(id));
    let promise = deletions.promise(duty.setup, other.host, there, "same private conversation");
    require(differing.is_none(), promise, || format!("{} has {differing:?}, unlike {}", one.host, other.host))
}

/// Checks that a text which its author has withdrawn is on no other disk.
fn withdrawals(author: &Store<'_>, other: &Store<'_>, chat: Chat, there: Chat) -> Verdict {
    let is_withdrawn = |line: &HistoryEntry| line.from == author.name && line.text.is_withdrawn();
    let withdrawn: Vec<MessageId> =
        author.disk.messages(chat).into_iter().filter(is_withdrawn).map(|line| line.id).collect();
    let shown = other
        .disk
        .messages(there)
        .into_iter()
        .find(|line| withdrawn.contains(&line.id) && !line.text.is_withdrawn());
    require(shown.is_none(), "withdrawal", || {
        let text = shown.as_ref().and_then(|line| serial(&line.text)).map(marker);
        format!("{} still has {text:?} as {:?}", other.host, shown.map(|line| line.id))
    })
}

/// Checks that each message follows what its author had read, and the position before it.
///
/// Promised: "If the computers' clocks differ, an answer can appear before its question."
///
/// A receiver that lacks a cause goes by the author's clock, and these are minutes apart. Until the others have synced with that
/// receiver, they have its lower times only for the messages that came from it. One that lacks the author's clock uses its own.
fn causality(duty: &Duty<'_>, stores: &[Store<'_>], store: &Store<'_>) -> Verdict {
    let Duty { setup, diary, .. } = *duty;
    let is_synced = |id, time| stores.iter().all(|other| duty.covers(other, store, id, time));
    let was_everywhere = |cause, effect| diary.all_had.get(effect).is_some_and(|had| had.contains(cause));
    let unsynced = setup.hosts().filter(|host| stores.iter().all(|store| store.host != *host));
    let unsynced: Vec<_> = unsynced.map(|host| times_at(setup, diary, host)).collect();
    for (cause, effect) in diary.causes.iter().filter(|(cause, effect)| was_everywhere(cause, effect)) {
        if let Some((&before, &after)) = store.times.get(cause).zip(store.times.get(effect)) {
            let is_unsynced = unsynced.iter().any(|times| {
                times.get(effect) == Some(&after) && times.get(cause).is_some_and(|lower| *lower < after)
            });
            // Promised: "Messages from before you joined can stay in another order than the others have."
            let mut elsewhere = stores.iter().filter_map(|other| other.times.get(cause));
            let is_before_joining =
                setup.has_wrong_clock() && elsewhere.any(|&lower| !is_synced(*cause, lower) && lower < after);
            let is_excused = !is_synced(*effect, after) || is_unsynced || is_before_joining;
            require(before < after || is_excused || diary.untimed.contains(cause), "causal order", || {
                format!("{} has {effect} at {after}, and its cause {cause} at {before}", store.host)
            })?;
        }
    }
    Ok(())
}
