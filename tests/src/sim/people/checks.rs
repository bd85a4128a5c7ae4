//! What must hold once the faults have ended.

use std::collections::{BTreeMap, BTreeSet};

use decury::base::id::{MessageId, UserName};
use decury::endpoint::StoredMessage;
use decury_model::payload::extra::Extra;
use decury_model::{Amendment, Change, Chat, Restored};

use super::journal::{Journal, Revision, extra, marker, serial};
use super::{ADMIN, Broken, FOUNDER, Setup, host_of, name};
use crate::sim::HostId;

fn require(holds: bool, promise: &'static str, what: impl FnOnce() -> String) -> Result<(), Broken> {
    if holds { Ok(()) } else { Err((promise, what())) }
}

/// Checks that exactly these users are in the founder's view, under one name and key.
pub(super) fn one_view(journal: &Journal, members: &[HostId]) -> Result<(), Broken> {
    let place = |host: &HostId| {
        let user = &journal.users[host];
        user.view.clone().zip(user.offers.as_ref().map(|it| (it.group, it.key)))
    };
    let first = place(&FOUNDER).filter(|((_, users), _)| users.iter().eq(members));
    let is_one = first.is_some() && members.iter().all(|host| place(host) == first);
    require(is_one, "members follow", || format!("{members:?} are not in one view of their own"))
}

/// Returns the users who must be in the group.
///
/// Promised: "A removal leaves out a newcomer whom the admin doesn't know, until an admin admits her."
///
/// Promised: "If Bob removes Eve while the founder removes Bob, Eve stays, unless her computer has left already."
pub(super) fn members(setup: &Setup, journal: &Journal) -> Vec<HostId> {
    let (gone, newcomer) = (journal.gone(setup), setup.newcomer());
    let [invited, present] = [&journal.users[&newcomer].invitation, &journal.users[&FOUNDER].offers];
    let has_key = invited.as_ref().zip(present.as_ref()).is_some_and(|(one, other)| one.key == other.key);
    let is_known = journal.removals.iter().any(|it| !gone.contains(&it.by) && it.known.contains(&newcomer));
    let is_in =
        |host: &HostId| journal.users[&FOUNDER].view.as_ref().is_some_and(|(_, users)| users.contains(host));
    let was_expelled = |host: &HostId| {
        journal.users[host].has_dropped_charter && journal.removals.iter().any(|it| it.user == *host)
    };
    let must_follow = |host: &HostId| !was_expelled(host) && (*host != newcomer || has_key || is_known);
    setup.users().filter(|host| !gone.contains(host) && (must_follow(host) || is_in(host))).collect()
}

/// Checks that every removal holds, and that the others are together.
pub(super) fn all_follow(setup: &Setup, journal: &Journal) -> Result<(), Broken> {
    let gone = journal.gone(setup);
    no_leak(setup, journal, &gone)?;
    for removal in journal.removals.iter().filter(|removal| !gone.contains(&removal.by)) {
        require(gone.contains(&removal.user), "members follow", || format!("the founder lacks {removal:?}"))?;
    }
    one_view(journal, &members(setup, journal))
}

/// Checks that no removed user has got a text whose writer knew of the removal.
fn no_leak(setup: &Setup, journal: &Journal, gone: &BTreeSet<HostId>) -> Result<(), Broken> {
    for host in gone {
        // A writer who has heard of a visitor's void removal need not know that its host is removed.
        let has_void_removal = journal.removals.iter().any(|it| it.user == *host && gone.contains(&it.by));
        let cause = match setup.visit {
            Some(visit) if visit.visitor == *host && has_void_removal && gone.contains(&visit.host) => {
                visit.host
            }
            _ => *host,
        };
        let is_hidden =
            |serial: &&u64| journal.typed.get(serial).is_some_and(|it| it.hidden_from.contains(&cause));
        if let Some(serial) = journal.users[host].texts.iter().find(is_hidden) {
            return Err((
                "removal",
                format!("{host} has got {}, which was written after its removal", marker(*serial)),
            ));
        }
    }
    Ok(())
}

/// Checks everything. Returns the situations that the run has reached, and the excuses that it has needed.
pub(super) fn all(setup: &Setup, journal: &Journal) -> Result<Vec<&'static str>, Broken> {
    all_follow(setup, journal)?;
    let mut end = End::new(setup, journal);
    end.facts()?;
    for host in end.members.clone() {
        end.history(host)?;
        for chat in end.members.iter().map(|other| Chat::User(name(*other))).collect::<Vec<_>>() {
            end.amendments(host, chat)?;
        }
        end.amendments(host, Chat::Group(setup.group))?;
        end.erasure(host)?;
    }
    let passed = journal.users[&setup.newcomer()].texts.intersection(&journal.erased).next();
    require(passed.is_none(), "withdrawal", || {
        format!("the newcomer has got the withdrawn text {passed:?}")
    })?;
    end.reached.extend(journal.erased.iter().map(|_| "withdrawn texts kept from a newcomer"));
    Ok(end.reached)
}

/// Returns the texts of the group that all members have withdrawn.
pub(super) fn withdrawn_everywhere(setup: &Setup, journal: &Journal) -> BTreeSet<u64> {
    let end = End::new(setup, journal);
    let each = end.members.iter().map(|host| end.withdrawn(*host));
    each.reduce(|all, more| &all & &more).unwrap_or_default()
}

fn amendment(message: &StoredMessage) -> Option<Amendment> {
    match extra(&message.payload)? {
        Extra::Amendment(amendment) => Some(amendment),
        _ => None,
    }
}

/// The members at the end of a run.
struct End<'a> {
    setup: &'a Setup,
    journal: &'a Journal,
    members: Vec<HostId>,
    reached: Vec<&'static str>,
}

impl<'a> End<'a> {
    fn new(setup: &'a Setup, journal: &'a Journal) -> End<'a> {
        End { setup, journal, members: members(setup, journal), reached: Vec::new() }
    }

    fn restored(&self, host: HostId) -> Result<Restored, Broken> {
        let disk = self.journal.users[&host].disk.as_ref();
        disk.map(|disk| disk.restored()).ok_or_else(|| ("members follow", format!("{host} has never run")))
    }

    /// Returns all messages that any member has of a user's conversation, with their contents before any erasure.
    fn union(&self, host: HostId, chat: Chat) -> BTreeMap<MessageId, &'a StoredMessage> {
        let mut all = BTreeMap::new();
        for &other in &self.members {
            let copies = self.journal.users[&other].copies.iter();
            for ((_, id), copy) in
                copies.filter(|(key, _)| Some(key.0) == Journal::same_chat(host, chat, other))
            {
                let is_erased = matches!(extra(&copy.message.payload), Some(Extra::Void | Extra::Withdrawn));
                if !is_erased || !all.contains_key(id) {
                    all.insert(*id, &copy.message);
                }
            }
        }
        all
    }

    /// Checks the title, the display names, and that no member stores messages for a removed user.
    fn facts(&mut self) -> Result<(), Broken> {
        let (group, gone) = (self.setup.group, self.journal.gone(self.setup));
        let titles = self.union(FOUNDER, Chat::Group(group)).into_values().filter_map(|message| {
            let Extra::Title(version, _) = extra(&message.payload)? else { return None };
            Some(version)
        });
        let (latest, first) = (titles.max().unwrap_or(0), self.restored(FOUNDER)?.facts.remove(&group));
        let first = first.unwrap_or_default().facts;
        for &host in &self.members {
            let mut restored = self.restored(host)?;
            let title = restored.facts.remove(&group).unwrap_or_default().facts.title;
            let shown = self.journal.users[&host].title.as_deref();
            let is_right =
                title == first.title && title.0 >= latest && shown == title.1.as_ref().map(|it| it.as_str());
            require(is_right, "one title", || {
                format!("{host} has {title:?}, shows {shown:?}; {:?}", first.title)
            })?;
            let kept = restored
                .rosters
                .values()
                .flat_map(|roster| roster.values())
                .find(|it| it.ticket.is_some() && gone.contains(&host_of(it.name.first_handle())));
            require(kept.is_none(), "removal", || format!("{host} still stores messages for {kept:?}"))?;
            for &other in &self.members {
                let nick = |of: &Restored| {
                    of.people.iter().find(|it| it.name.is_of(name(other)))?.display_name.clone()
                };
                let (has, chosen) = (nick(&restored), nick(&self.restored(other)?));
                require(has == chosen, "display names", || {
                    format!("{host} calls {other} {has:?}, not {chosen:?}")
                })?;
            }
        }
        let left: Vec<_> = first.charter.iter().flat_map(|it| it.removals()).map(|(_, it)| it.left).collect();
        let is_void = self.journal.removals.iter().any(|removal| !gone.contains(&removal.user));
        let situations = [
            (left.iter().collect::<BTreeSet<_>>().len() < left.len(), "runs with concurrent removals"),
            (gone.contains(&ADMIN), "runs that remove the admin"),
            (
                self.setup.visit.is_some_and(|visit| gone.contains(&visit.host)),
                "runs that remove a visitor's host",
            ),
            (is_void, "excused: a removal by a removed admin is void"),
        ];
        self.reached.extend(situations.into_iter().filter_map(|(is_so, what)| is_so.then_some(what)));
        Ok(())
    }

    /// Promised: "A crash can lose a private message that wasn't yet shown as sent."
    fn is_lost_in_crash(&self, host: HostId, chat: Chat, message: &StoredMessage) -> bool {
        let is_own_private = chat.group().is_none() && message.from == name(host);
        let has_crashed = self.journal.crashed.contains(&message.id.sender.incarnation);
        is_own_private && has_crashed && !self.journal.reported_as_sent.contains(&message.id)
    }

    /// Checks that a member has all messages of the group with their times, and can pass them on.
    fn history(&mut self, host: HostId) -> Result<(), Broken> {
        let (chat, user) = (Chat::Group(self.setup.group), &self.journal.users[&host]);
        let former = self.restored(host)?.former.remove(&self.setup.group);
        let kept: BTreeSet<MessageId> = former.iter().flat_map(|it| &it.messages).map(|it| it.id).collect();
        let all = self.union(host, chat);
        for (id, message) in all {
            let Some(copy) = user.copies.get(&(chat, id)) else {
                return Err(("history stays", format!("{host} lacks {message:?}")));
            };
            require(kept.contains(&id), "history stays", || format!("{host} no longer passes on {id}"))?;
            // Promised: "On a lossy link, a message can show the time of its arrival."
            if copy.written_at.is_none() && self.journal.before_card.contains(&id) {
                self.reached.push("excused: no time, because the sender's card was lost");
                continue;
            }
            require(copy.written_at.is_some(), "time of writing", || {
                format!("{host} has none for {copy:?}")
            })?;
            self.reached.extend(copy.is_caught_up.then_some("times of caught-up messages"));
        }
        Ok(())
    }

    /// Returns what a member must show of a message: the result of all its amendments that any member has.
    fn expected(&mut self, host: HostId, chat: Chat, id: MessageId, author: UserName) -> Option<Revision> {
        let (copies, all) = (&self.journal.users[&host].copies, self.union(host, chat));
        let mut amendments: Vec<_> =
            all.values().filter_map(|it| Some((amendment(it).filter(|it| it.target == id)?, *it))).collect();
        // The versions of one user's amendments rise with the time of typing.
        amendments.sort_by_key(|(amendment, _)| amendment.version);
        let mut expected = Revision::default();
        for (Amendment { change, .. }, message) in amendments {
            let is_reaction = matches!(change, Change::React(_));
            if !is_reaction && message.from != author {
                self.reached.push("forged edits and withdrawals");
                continue;
            }
            // Promised: "If you crash within a second of an edit or a deletion, only some members may apply it."
            let is_unsigned = self.journal.crashed.contains(&message.id.sender.incarnation)
                && self.members.iter().all(|other| {
                    self.journal.users[other]
                        .copies
                        .get(&(chat, message.id))
                        .is_none_or(|it| it.message.proof.is_none())
                });
            let excuse = match copies.get(&(chat, message.id)) {
                None => self.is_lost_in_crash(host, chat, message).then_some("excused: lost in a crash"),
                Some(copy) => (is_unsigned && !is_reaction && !copy.message.proven)
                    .then_some("excused: unsigned in a crash"),
            };
            if let Some(excuse) = excuse {
                self.reached.push(excuse);
                return None;
            }
            self.reached.push(if matches!(chat, Chat::User(_)) {
                "private amendments"
            } else {
                "amendments"
            });
            expected.apply(message.from, &change);
        }
        Some(expected)
    }

    fn amendments(&mut self, host: HostId, chat: Chat) -> Result<(), Broken> {
        let user = &self.journal.users[&host];
        for line in user.disk.iter().flat_map(|disk| disk.messages(chat)) {
            let (id, stored) = (line.id, Revision::of(&line.text));
            let shown = user.shown.get(&(chat, id)).cloned().unwrap_or_default();
            require(shown == stored, "events match the store", || {
                format!("{host} shows {id} as {shown:?}, not {stored:?}")
            })?;
            let is_tombstone = user
                .copies
                .get(&(chat, id))
                .is_some_and(|it| extra(&it.message.payload) == Some(Extra::Withdrawn));
            if let Some(expected) = self.expected(host, chat, id, line.from) {
                self.reached.extend(is_tombstone.then_some("messages that arrive withdrawn"));
                require(stored == expected, "amendments", || {
                    format!("{host} has {id} as {stored:?}, not {expected:?}")
                })?;
            }
        }
        Ok(())
    }

    /// Returns the texts, edits included, of the messages that a member shows as withdrawn.
    fn withdrawn(&self, host: HostId) -> BTreeSet<u64> {
        let user = &self.journal.users[&host];
        let is_withdrawn = |key| user.shown.get(&key).is_some_and(|shown| shown.is_withdrawn);
        let texts = user.copies.iter().filter(|&(&(chat, id), copy)| {
            let target = amendment(&copy.message).map_or(id, |amendment| amendment.target);
            let author = user.copies.get(&(chat, target)).map(|original| original.message.from);
            is_withdrawn((chat, target)) && author == Some(copy.message.from)
        });
        texts.filter_map(|(_, copy)| serial(&copy.message.payload)).collect()
    }

    fn erasure(&mut self, host: HostId) -> Result<(), Broken> {
        let image = self.journal.users[&host].disk.as_ref().map(|disk| disk.image()).unwrap_or_default();
        let disk = String::from_utf8_lossy(&image);
        for serial in self.withdrawn(host) {
            let text = marker(serial);
            require(!disk.contains(&text), "withdrawal", || format!("{host} still stores {text}"))?;
            self.reached.push("withdrawn texts");
        }
        Ok(())
    }
}
