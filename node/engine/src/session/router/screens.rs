//! Connects the timeline with screens, the store, and the parts that know the present.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use decury::base::id::GroupName;
use decury::base::time::Instant;
use decury::machine::Wakeup;
use decury_model::messages::rows::{Key, Receipt};
use decury_model::payload;
use decury_model::session::mentions::Me;
use decury_model::timeline::{Pending, Present, Request, ScreenId, Update};
use decury_model::{Chat, Notification, ScreenNames, Sentence, StoreTask};

use crate::session::Session;
use crate::session::queries::list_requests::own_members;

/// The number of pending messages to show. Only a program writes more.
const PENDING_MAX: usize = 128;

impl Session {
    /// Handles a request of a screen, at any time.
    pub fn handle_request(&mut self, now: Instant, screen: ScreenId, request: Request) {
        self.core.now = now;
        self.core.timeline.handle_request(screen, request);
        self.core.note_visitors_page();
        if !self.core.timeline.has_screens() {
            self.core.watch_cards();
        }
        self.settle();
    }

    /// Returns the next update for a screen.
    pub fn poll_update(&mut self) -> Option<(ScreenId, Update)> {
        self.core.timeline.poll_update()
    }

    /// Returns what screens call people and groups now.
    pub fn screen_names(&self) -> ScreenNames {
        self.core.screen_names()
    }

    /// Returns the login names and the chosen names of each group's members, also of those who are away.
    pub fn member_names(&self) -> BTreeMap<GroupName, Vec<String>> {
        let core = &self.core;
        let mut members = BTreeMap::<_, Vec<_>>::new();
        for group in core.rosters.groups() {
            let names = members.entry(group).or_default();
            for (key, entry) in core.members(group, |member| member.is_expected() || member.is_here) {
                let chosen = core.people.get(key).and_then(|person| person.display_name.as_ref());
                names.push(entry.name.to_string());
                names.extend(chosen.map(ToString::to_string));
            }
        }
        members
    }

    /// Says whether anything shows notifications at present. Otherwise the session works none out.
    pub fn set_notifying(&mut self, is_on: bool) {
        self.core.config.notifies = is_on;
    }

    /// Returns the next notification for a page or the desktop.
    pub fn poll_notification(&mut self) -> Option<Notification> {
        self.notifications.poll()
    }

    /// Returns the summary of a new question that waits for the user, for the desktop.
    pub fn poll_question(&mut self) -> Option<Sentence> {
        self.notifications.poll_question()
    }

    pub(super) fn screens_timeout(&self) -> Option<Wakeup> {
        let lost =
            self.core.page_lost_at().map(|at| Wakeup { at, reason: "session: give a visitor's page up" });
        Wakeup::earliest(lost, self.refresh_timeout())
    }

    /// The screens keep their last scene while the session leaves its groups.
    fn refresh_timeout(&self) -> Option<Wakeup> {
        let holds = |(group, _)| !self.core.endpoint.held(group).is_empty();
        let holds_message = || self.groups.memberships(&self.core).any(holds);
        let at = self.core.timeline.due(holds_message).filter(|_| !self.core.phase.is_over())?;
        Some(Wakeup { at, reason: "session: refresh the screens" })
    }

    pub(crate) fn refresh_screens(&mut self) {
        while let Some(read) = self.core.timeline.poll_read() {
            self.core.mark_read(None, read);
        }
        self.core.note_visitors_page();
        if self.refresh_timeout().is_none_or(|wakeup| self.core.now < wakeup.at) {
            return;
        }
        self.receipts.look(&mut self.core, &self.keeper);
        let pending = self.pending();
        let me = Me::new(Some(self.core.config.name), self.names());
        match self.core.timeline.refresh(self.core.now, me, self.core.people.blocked(), pending) {
            Some(query) => self.core.journal.request(StoreTask::Rows(Box::new(query))),
            None => self.draw_screens(),
        }
    }

    fn pending(&self) -> Vec<Pending> {
        let sent = self.core.undelivered().map(|(chat, id, payload)| (chat, Key::Message(id), payload));
        let unsent = self.private.unsent().chain(self.waiting.messages()).enumerate();
        let unsent = unsent
            .map(|(index, (chat, re, payload))| (chat, re.map_or(Key::Unsent(index), Key::Typed), payload));
        let shown = |(chat, key, payload): (Chat, Key, &Bytes)| {
            let text = payload::text(chat, payload);
            let is_line = payload::hidden(chat, payload).is_none() && text.announcement.is_none();
            is_line.then_some(Pending { chat, key, text })
        };
        sent.chain(unsent).filter_map(shown).take(PENDING_MAX).collect()
    }

    pub(super) fn draw_screens(&mut self) {
        self.core.watch_cards();
        let core = &self.core;
        let groups: BTreeMap<_, _> = self.groups.memberships(&self.core).collect();
        let mut lacking = Vec::new();
        for (chat, id) in core.timeline.followed() {
            let Chat::Group(group) = chat else { continue };
            lacking
                .extend(core.endpoint.spread(group, id).into_iter().map(|(user, it)| (id, user, it.into())));
        }
        lacking.retain(|&(.., receipt)| receipt != Receipt::Delivered);
        let members = |&group| (group, own_members(core, group, self.reachability.absent_from(group)));
        let verified = core.people.iter().filter(|(user, _)| core.people.is_verified(*user));
        let claims = core.people.iter().filter(|&(user, key)| core.people.is_claim(user, key));
        let users = core.people.iter().map(|(user, _)| user).chain(core.users_in_reach());
        let candidates = users.map(|user| (user, core.people.candidates(user)));
        let nearby = core.endpoint.known_groups().into_iter();
        let mut gone = BTreeSet::new();
        for &group in groups.keys() {
            let users = core.people.iter().map(|(user, _)| user);
            gone.extend(
                users.filter(|user| core.is_out(group, *user)).map(|user| (Chat::Group(group), user)),
            );
        }
        let present = Present {
            me: core.config.name,
            is_visitor: core.config.host.is_some(),
            names: core.people.names().clone(),
            screen_names: core.screen_names(),
            lasting_names: core.lasting_names(),
            nearby_members: nearby.filter_map(|group| Some((group.name, *group.members.first()?))).collect(),
            alerts: core.config.alerts.clone(),
            blocked: core.people.blocked(),
            verified: verified.map(|(user, _)| user).collect(),
            former_names: core.people.former_names(),
            retired: core.people.retired_names(),
            claims: claims.map(|(user, _)| user).collect(),
            awaiting_trust: core
                .people
                .iter()
                .map(|(user, _)| user)
                .filter(|user| core.people.awaits_trust(*user))
                .collect(),
            candidates: candidates.filter(|(_, persons)| !persons.is_empty()).collect(),
            hosts: core
                .people
                .iter()
                .filter_map(|(user, _)| Some((user, core.people.host_of(user)?)))
                .collect(),
            closed_pages: core.closed_pages(),
            pages_seen: core.pages_seen(),
            roles: groups.keys().filter_map(|&group| Some((group, self.facts.roles(core, group)?))).collect(),
            members: groups.keys().map(members).collect(),
            away: groups.keys().map(|&group| (group, core.away(group))).collect(),
            held: groups.keys().map(|&group| (group, core.endpoint.held(group))).collect(),
            group_ids: core.rosters.groups().flat_map(|group| core.known_ids(group)).collect(),
            titles: core.titles.clone(),
            groups,
            removed: core.stays.removed.clone(),
            lacking,
            gone,
            unsent_files: core.offer_numbers.unsent().to_vec(),
            kept: self.files.kept_folder(),
            file_room: self.files.room(),
            only_here: self.files.only_here(),
        };
        self.core.timeline.draw(self.core.now, &present);
        self.core.note_visitors_page();
    }
}
