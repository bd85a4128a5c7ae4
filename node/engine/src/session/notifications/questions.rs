//! Decides which notices notify the user: those that wait for an answer while no screen shows them.

use decury::base::time::Instant;
use decury_model::people::screen_names::isolated;
use decury_model::{Alerts, Chat, DeviceNotice, KeyNotice, MembershipNotice, Notice, PeopleNotice};

use super::{PAUSE, place};
use crate::session::context::Core;

#[derive(Clone, Debug, Default)]
pub(super) struct Questions {
    ready: Option<String>,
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

    pub(super) fn poll(&mut self) -> Option<String> {
        self.ready.take()
    }
}

/// Returns a notice in a few words, if it waits for the user. Its own text has commands and codes, which only a screen needs.
fn summary(core: &Core, notice: &Notice) -> Option<String> {
    let name = |user| isolated(&core.screen_names().of(user)).into_owned();
    let place = |group| place(&core.screen_names(), group);
    Some(match *notice {
        Notice::People(
            PeopleNotice::Knock(group, _, ref visitor) | PeopleNotice::KnockAgain(group, _, ref visitor, _),
        ) => {
            format!("{} wants to join {}", isolated(visitor.as_str()), place(group))
        }
        Notice::People(PeopleNotice::LeftOut(group, user)) => {
            format!("{} waits to be admitted to {}", name(user), place(group))
        }
        Notice::Membership(MembershipNotice::Continued(group, user)) => {
            format!("{} continues {} as its new founder", name(user), place(group))
        }
        Notice::Device(DeviceNotice::Asking(_)) => "A computer asks for your key".to_owned(),
        Notice::KeyChanged { user, .. } => format!("Is {} someone you know?", name(user)),
        Notice::Key(KeyNotice::TakenForFounder { group, by, .. }) => {
            format!("{} takes you for the founder of {}", name(by), place(group))
        }
        Notice::Key(KeyNotice::TakenForOther { by, other, .. }) => {
            format!("{} takes you for {}", name(by), name(other))
        }
        Notice::Key(KeyNotice::KeyRetired(user, _) | KeyNotice::KeyConflict(user, _)) => {
            format!("{} has a new key", name(user))
        }
        Notice::Key(KeyNotice::OwnKeyRetired) => "Your key was replaced on another computer".to_owned(),
        Notice::Key(KeyNotice::OwnKeyRefused(user)) => {
            format!("{} has accepted another key as yours", name(user))
        }
        _ => return None,
    })
}
