//! Decides which notices notify the user: those that wait for an answer while no screen shows them.

use decury::base::time::Instant;
use decury_model::{
    Alerts, Chat, DeviceNotice, KeyNotice, MembershipNotice, Notice, PeopleNotice, Sentence, sentence,
};

use super::{PAUSE, place};
use crate::session::context::Core;

#[derive(Clone, Debug, Default)]
pub(super) struct Questions {
    ready: Option<Sentence>,
    /// Strangers can cause questions, and the last notification leads to all of them.
    silent_until: Option<Instant>,
}

impl Questions {
    /// Notes a notice that answers none of the user's commands.
    pub(super) fn report(&mut self, core: &Core, notice: &Notice) {
        let is_seen = match notice.group() {
            Some(group) => core.timeline.is_watched(Chat::Group(group)),
            None => core.timeline.is_any_watched(),
        };
        if is_seen || core.config.alerts.usual() == Alerts::Off || self.silent_until > Some(core.now) {
            return;
        }
        if let Some(summary) = summary(core, notice) {
            self.ready = Some(summary);
            self.silent_until = Some(core.now + PAUSE);
        }
    }

    pub(super) fn poll(&mut self) -> Option<Sentence> {
        self.ready.take()
    }
}

/// Returns a notice in a few words, if it waits for the user. Its own text has commands and codes, which only a screen needs.
fn summary(core: &Core, notice: &Notice) -> Option<Sentence> {
    let name = |user| core.screen_names().name(user);
    let place = |group| place(&core.screen_names(), group);
    Some(match *notice {
        Notice::People(PeopleNotice::Knock(group, _, ref visitor)) => {
            sentence!("{name} wants to join {group}", name = visitor, group = place(group))
        }
        Notice::People(PeopleNotice::LeftOut(group, user)) => {
            sentence!("{user} waits to be admitted to {group}", user = name(user), group = place(group))
        }
        Notice::Membership(MembershipNotice::Continued(group, user)) => {
            sentence!("{user} continues {group} as its new founder", user = name(user), group = place(group))
        }
        Notice::Device(DeviceNotice::Asking(_)) => sentence!("A computer asks for your key"),
        Notice::KeyChanged { user, .. } => sentence!("Is {user} someone you know?", user = name(user)),
        Notice::Key(KeyNotice::TakenForFounder { group, by, .. }) => {
            sentence!("{user} takes you for the founder of {group}", user = name(by), group = place(group))
        }
        Notice::Key(KeyNotice::TakenForOther { by, other, .. }) => {
            sentence!("{user} takes you for {other}", user = name(by), other = name(other))
        }
        Notice::Key(KeyNotice::KeyRetired(user, _) | KeyNotice::KeyConflict(user, _)) => {
            sentence!("{user} has a new key", user = name(user))
        }
        Notice::Key(KeyNotice::OwnKeyRetired) => sentence!("Your key was replaced on another computer"),
        Notice::Key(KeyNotice::OwnKeyRefused(user)) => {
            sentence!("{user} has accepted another key as yours", user = name(user))
        }
        _ => return None,
    })
}
