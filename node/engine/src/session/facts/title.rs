//! A group's title. All members keep the same one, but a user does not see that of someone they have blocked.

use bytes::Bytes;
use decury::base::id::{GroupName, UserName};
use decury::base::limits::GROUPS_MAX;
use decury::endpoint::StoredMessage;
use decury::identity::UserKey;
use decury_model::payload::extra::Extra;
use decury_model::payload::{self, group_codec};
use decury_model::people::screen_names::is_hashed_group;
use decury_model::{Chat, SessionEvent, Title};

use super::{Facts, KnownGroup};
use crate::session::context::Core;

/// How far a title's version may be ahead of this node's clock: a century. No member can then keep others from setting one.
const AHEAD_MAX: u64 = 100 * 365 * 24 * 3_600 * 1_000_000;

/// Whether a title may be a blocked user's. A title from release 0.2.0 has no author.
fn is_hidden(core: &Core, author: Option<UserKey>) -> bool {
    match author {
        Some(key) => core.people.get(key).is_some_and(|person| person.is_blocked),
        None => !core.people.blocked().is_empty(),
    }
}

fn author(core: &Core, message: &StoredMessage) -> Option<UserKey> {
    match &message.proof {
        Some(proof) if message.proven => Some(proof.author),
        _ if message.from == core.config.name => Some(core.me),
        _ => core.people.key(message.from),
    }
}

/// Returns the title that a message sets, with its version.
fn title_in(group: GroupName, message: &StoredMessage) -> Option<(u64, Option<Title>)> {
    match payload::hidden(Chat::Group(group), &message.payload)? {
        Extra::Title(version, title) => Some((version, title)),
        _ => None,
    }
}

impl KnownGroup {
    /// Takes a title if it is the latest one. `from` is its author, if it comes in the author's own message.
    pub(super) fn take_title(
        &mut self,
        core: &mut Core,
        group: GroupName,
        from: Option<UserName>,
        by: Option<UserKey>,
        new: (u64, Option<Title>),
    ) {
        let facts = &mut self.stored.facts;
        let former_by = facts.details.title_by;
        if new == facts.title {
            facts.details.title_by = if from.is_some() { by.or(former_by) } else { former_by.or(by) };
        } else if new > facts.title && new.0 < core.time_of_day().saturating_add(AHEAD_MAX) {
            let (_, former) = std::mem::replace(&mut facts.title, new);
            facts.details.title_by = by;
            if by != former_by && !is_hidden(core, former_by) {
                self.stored.former_title = former.map(|title| (title, former_by));
            }
            if !is_hidden(core, by) {
                self.shown_title.clone_from(&facts.title.1);
                core.emit(SessionEvent::Titled { group, from, title: facts.title.1.clone() });
            }
        }
        self.refresh_title(core, group);
    }

    /// Returns the title that the user may see.
    fn visible_title(&self, core: &Core) -> Option<&Title> {
        match &self.stored.former_title {
            _ if !is_hidden(core, self.stored.facts.details.title_by) => self.stored.facts.title.1.as_ref(),
            Some((former, by)) if !is_hidden(core, *by) => Some(former),
            _ => None,
        }
    }

    /// Tells the other parts which title the user may see.
    pub(super) fn publish_title(&self, core: &mut Core, group: GroupName) {
        match self.visible_title(core).cloned() {
            Some(title) => _ = core.titles.insert(group, title),
            // Until a member tells the present title, that of a former stay says more than a hash.
            None if self.stored.facts.title.0 == 0 && is_hashed_group(group) => {}
            None => _ = core.titles.remove(&group),
        }
    }

    /// Reports the title if a block, or news of its author, has changed what the user may see.
    pub(super) fn refresh_title(&mut self, core: &mut Core, group: GroupName) {
        self.publish_title(core, group);
        let title = self.visible_title(core).cloned();
        if title != self.shown_title {
            self.shown_title.clone_from(&title);
            core.emit(SessionEvent::Titled { group, from: None, title });
        }
    }

    /// Looks for the title's author in the stored messages, if it is unknown.
    pub(super) fn find_title_author(&mut self, core: &Core, group: GroupName, messages: &[StoredMessage]) {
        let facts = &mut self.stored.facts;
        if facts.title.1.is_some() && facts.details.title_by.is_none() {
            let source = messages.iter().rfind(|it| title_in(group, it).as_ref() == Some(&facts.title));
            facts.details.title_by = source.and_then(|message| author(core, message));
        }
    }
}

impl Facts {
    /// Reports the title of a group that this node has just joined.
    pub(crate) fn show_title(&mut self, core: &mut Core, group: GroupName) {
        let known = self.groups.entry(group).or_default();
        known.shown_title = None;
        known.refresh_title(core, group);
        let place = self.suggested.iter().position(|(name, _)| *name == core.public_name(group));
        if let Some((_, title)) = place.and_then(|place| self.suggested.remove(place)) {
            // Any title that a member has set has a higher version.
            known.take_title(core, group, None, Some(core.me), (1, Some(title)));
            known.save(core, group);
        }
    }

    /// Notes the title for a group of this name, in case it has none when this node joins it.
    pub(crate) fn suggest_title(&mut self, core: &mut Core, name: GroupName, title: Title) {
        if core.conversation(name).is_none() {
            core.titles.insert(name, title.clone());
        }
        self.suggested.retain(|(known, _)| *known != name);
        self.suggested.truncate(GROUPS_MAX - 1);
        self.suggested.push_front((name, title));
    }

    /// Returns the message that gives a group this title.
    pub(crate) fn retitle(&self, core: &Core, group: GroupName, title: Option<Title>) -> Bytes {
        let next = self.groups.get(&group).map_or(0, |known| known.stored.facts.title.0) + 1;
        group_codec::encode_extra(&Extra::Title(next.max(core.time_of_day()), title))
    }

    /// Handles a message of a group, which may be such a one.
    pub(crate) fn handle_message(&mut self, core: &mut Core, group: GroupName, message: &StoredMessage) {
        if let Some(known) = self.groups.get_mut(&group)
            && let Some(new) = title_in(group, message)
        {
            known.take_title(core, group, Some(message.from), author(core, message), new);
            known.save(core, group);
        }
    }
}
