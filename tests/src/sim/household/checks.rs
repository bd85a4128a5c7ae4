//! What must hold once all members have been together for a while.

use std::collections::BTreeMap;

use decury::base::id::MessageId;
use decury_node::model::journal_record::HistoryEntry;
use decury_node::model::{Chat, Restored};

use super::diary::{Diary, marker, serial};
use super::{Setup, Verdict, name};
use crate::sim::HostId;
use crate::sim::node_disk::NodeDisk;

fn require(holds: bool, promise: &'static str, what: impl FnOnce() -> String) -> Verdict {
    if holds { Ok(()) } else { Err((promise, what())) }
}

/// Checks that exactly these users are in one view.
pub(super) fn one_view(diary: &Diary, members: &[HostId]) -> Verdict {
    let first = diary.users[members[0].0].view.as_ref().filter(|(_, users)| users.iter().eq(members));
    let is_one = first.is_some() && members.iter().all(|host| diary.users[host.0].view.as_ref() == first);
    require(is_one, "one view", || format!("{members:?} do not meet"))
}

/// A member's store.
struct Store<'a> {
    host: HostId,
    joined: u32,
    disk: &'a NodeDisk,
    restored: Restored,
    /// The sort time of each message in the group.
    times: BTreeMap<MessageId, u64>,
}

fn times(disk: &NodeDisk, chat: Chat) -> BTreeMap<MessageId, u64> {
    disk.listed(chat).into_iter().map(|listed| (listed.id, listed.sort_time)).collect()
}

impl Store<'_> {
    /// Returns the floor that this store applies to another user.
    fn floor_of(&self, setup: &Setup, other: &Store<'_>) -> u64 {
        let entry =
            self.restored.rosters.get(&setup.group).and_then(|roster| roster.get(&other.restored.user.key()));
        entry.and_then(|entry| entry.floor).unwrap_or(u64::MAX)
    }
}

/// Checks everything among those of the members that sync.
pub(super) fn all(setup: &Setup, diary: &Diary, members: &[HostId]) -> Verdict {
    let mut stores = Vec::new();
    for &host in members.iter().filter(|host| Some(**host) != setup.outdated) {
        let user = &diary.users[host.0];
        let Some((disk, joined)) = user.disk.as_ref().zip(user.joined) else { continue };
        let times = times(disk, Chat::Group(setup.group));
        stores.push(Store { host, joined, disk, restored: disk.restored(), times });
    }
    for one in &stores {
        for other in stores.iter().filter(|other| other.host != one.host) {
            same_group(setup, diary, one, other)?;
            same_private(one, other)?;
            withdrawals(one, other, Chat::Group(setup.group), Chat::Group(setup.group))?;
            withdrawals(one, other, Chat::User(name(other.host)), Chat::User(name(one.host)))?;
        }
        causality(setup, diary, &stores, one)?;
    }
    Ok(())
}

/// Checks that the other member has all that it may read of one's messages, in the same order.
fn same_group(setup: &Setup, diary: &Diary, one: &Store<'_>, other: &Store<'_>) -> Verdict {
    let (floor, own_floor) = (one.floor_of(setup, other), other.floor_of(setup, one));
    for (id, &time) in &one.times {
        // Without a wrong clock, the evenings say what both may read, whatever floors they have recorded.
        let is_later =
            diary.written.get(id).is_some_and(|written| written.evening > one.joined.max(other.joined));
        if time < floor && (!is_later || setup.has_wrong_clock()) {
            continue;
        }
        let Some(&theirs) = other.times.get(id) else {
            return Err(("same conversation", format!("{} lacks {id}, which {} has", other.host, one.host)));
        };
        require(theirs == time || time.min(theirs) < floor.max(own_floor), "same order", || {
            format!("{} has {id} at {time}, and {} at {theirs}", one.host, other.host)
        })?;
    }
    Ok(())
}

fn same_private(one: &Store<'_>, other: &Store<'_>) -> Verdict {
    let [own, theirs] =
        [(one, other), (other, one)].map(|(of, with)| times(of.disk, Chat::User(name(with.host))));
    let differing = own.iter().find(|(id, time)| theirs.get(id) != Some(time));
    require(differing.is_none(), "same private conversation", || {
        format!("{} has {differing:?}, unlike {}", one.host, other.host)
    })
}

/// Checks that a text which its author has withdrawn is on no other disk.
fn withdrawals(author: &Store<'_>, other: &Store<'_>, chat: Chat, there: Chat) -> Verdict {
    let is_withdrawn = |line: &HistoryEntry| line.from == name(author.host) && line.text.is_withdrawn();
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
/// A receiver that lacks a cause goes by the author's clock, and these are minutes apart.
fn causality(setup: &Setup, diary: &Diary, stores: &[Store<'_>], store: &Store<'_>) -> Verdict {
    let floor = stores
        .iter()
        .filter(|other| other.host != store.host)
        .map(|other| other.floor_of(setup, store))
        .max();
    let was_everywhere = |cause, effect| diary.all_had.get(effect).is_some_and(|had| had.contains(cause));
    for (cause, effect) in diary.causes.iter().filter(|(cause, effect)| was_everywhere(cause, effect)) {
        if let Some((&before, &after)) = store.times.get(cause).zip(store.times.get(effect)) {
            require(before < after || Some(after) < floor, "causal order", || {
                format!("{} has {effect} at {after}, and its cause {cause} at {before}", store.host)
            })?;
        }
    }
    Ok(())
}
