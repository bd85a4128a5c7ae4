//! Applies the node's events to the screen.

use decury::base::id::{MessageId, UserName};
use decury::endpoint::{Cause, Spread, VectorClock};

use super::overlay::{Kind, Menu, Overlay};
use super::requests::Asked;
use super::state::Knock;
use super::{App, Output, menus};
use crate::model::journal_record::HistoryEntry;
use crate::model::mentions::rings;
use crate::model::{Change, Chat, ErrorCode, FileState, Notice, PeopleNotice, SessionEvent};
use crate::ui::people_lines::entrance;

impl App {
    /// Handles an event that happened at `at` (microseconds since 1970).
    pub(super) fn handle_event(&mut self, at: u64, event: &SessionEvent) {
        self.state.now = at;
        let (summary, words) = self.words.apply(&mut self.state.model, at, event);
        summary.into_iter().for_each(|summary| self.note(summary));
        if rings(self.words.settings.alerts, &self.state.model.reader(), event)
            && !self.outputs.contains(&Output::Bell)
        {
            self.outputs.push_back(Output::Bell);
        }
        let is_notice = matches!(event, SessionEvent::Notice { .. });
        let asked = event.re().and_then(|re| self.requests.answer(re, is_notice));
        self.apply_to_messages(at, event, asked);
        self.apply_to_groups(event);
        if !asked.is_some_and(|asked| self.take_answer(asked, event)) {
            self.tell(event, words);
        }
    }

    /// Adds a line to the open conversation.
    pub(super) fn note(&mut self, text: String) {
        self.state.current_mut().note(text);
    }

    fn apply_to_messages(&mut self, at: u64, event: &SessionEvent, asked: Option<Asked>) {
        let me = self.state.model.reader();
        match *event {
            SessionEvent::Message { ref message, ref text, .. } => {
                let (chat, id, clock) = (Chat::Group(message.group), message.id, message.clock.clone());
                let (from, caught_up, proven) = (message.from, message.caught_up, message.proven);
                self.state.chat(chat).note_delivery(message);
                self.add(chat, HistoryEntry { id, from, at, caught_up, clock, proven, text: text.clone() });
            }
            SessionEvent::Private { from, id, ref text, .. } => {
                let (clock, text) = (VectorClock::default(), text.clone());
                self.add(
                    Chat::User(from),
                    HistoryEntry { id, from, at, caught_up: false, clock, proven: true, text },
                );
            }
            SessionEvent::Sent { re, group, id } => {
                let talk = self.state.chat(Chat::Group(group));
                talk.pending.iter_mut().filter(|it| Some(it.re) == re).for_each(|it| it.id = Some(id));
            }
            SessionEvent::PrivateSent { re, to, id } => {
                self.add_own(at, re.filter(|_| asked.is_some()), to, id)
            }
            SessionEvent::Stored { id, to, .. } => self.state.note_spread(id, to, Spread::Stored),
            SessionEvent::Receipt { id, by, .. } => self.state.note_spread(id, by, Spread::Delivered),
            SessionEvent::Progress { id, by, state, .. } => {
                self.state.note_spread(id, by, state);
                self.ask_who_has_it();
            }
            SessionEvent::Amended { chat, id, from, ref change, .. } => {
                self.state.chat(chat).amend(id, from, change);
                if *change == Change::Unsend && me.is(from) {
                    self.draft.forget();
                }
            }
            SessionEvent::Read { re: None, chat, id } => self.state.chat(chat).note_read(id, &me),
            SessionEvent::File { ref file, .. } => self.state.note_file(file),
            _ => {}
        }
    }

    fn add(&mut self, chat: Chat, entry: HistoryEntry) {
        let (me, is_open, is_seen) =
            (self.state.model.reader(), self.state.open == Some(chat), self.is_seen(chat));
        self.state.chat(chat).add(entry, &me, is_open, is_seen);
    }

    /// Adds a private message of the user, which no event brings. Its text is known only if it was typed here.
    fn add_own(&mut self, at: u64, re: Option<u64>, to: UserName, id: MessageId) {
        self.state.note_spread(id, to, Spread::Sent);
        let (me, talk) = (self.state.model.me(), self.state.chat(Chat::User(to)));
        let typed = talk.pending.extract_if(.., |it| Some(it.re) == re).next();
        let Some((from, typed)) = me.zip(typed) else { return talk.miss() };
        let clock = VectorClock::default();
        self.add(
            Chat::User(to),
            HistoryEntry { id, from, at, caught_up: false, clock, proven: true, text: typed.text },
        );
    }

    fn apply_to_groups(&mut self, event: &SessionEvent) {
        match *event {
            SessionEvent::Joined { group, is_open, current, .. } => {
                let talk = self.state.chat(Chat::Group(group));
                (talk.is_secret, talk.is_joining, talk.is_removed) = (!is_open, false, false);
                if current && self.state.open.is_none() && self.draft.text().is_empty() {
                    self.open(Some(Chat::Group(group)));
                } else if !current && self.state.open == Some(Chat::Group(group)) {
                    self.switch(Chat::Group(group));
                }
                self.ask_about_group();
            }
            SessionEvent::View { group, ref view, ref joined, ref left, cause } => {
                self.state.note_view(group, view);
                let talk = self.state.chat(Chat::Group(group));
                talk.absent.retain(|user| !joined.contains(user));
                talk.absent.extend(left.iter().filter(|_| cause <= Cause::Suspected));
                self.ask_about_group();
            }
            SessionEvent::Left { re, group } => {
                let talk = self.state.chat(Chat::Group(group));
                talk.pending.retain(|pending| pending.id.is_none());
                (talk.is_joining, talk.is_introduced, talk.has_visitors, talk.held) = Default::default();
                if re.is_some() && self.state.open == Some(Chat::Group(group)) {
                    self.open(None);
                }
            }
            SessionEvent::Titled { group, ref title, .. } => {
                self.state.chat(Chat::Group(group)).title.clone_from(title)
            }
            SessionEvent::Entrance { group: Some(group), ref url, .. } => {
                self.state.chat(Chat::Group(group)).has_visitors = url.is_some()
            }
            SessionEvent::Named { user, name: Some(ref name) } => {
                for talk in self.state.chats.values_mut() {
                    talk.name_in_notes(user, &name.beside(user));
                }
            }
            SessionEvent::Nearby { ref groups, .. } => self.state.nearby.clone_from(groups),
            SessionEvent::Notice { notice: Notice::People(ref notice), .. } => self.apply_to_people(notice),
            _ => {}
        }
    }

    fn apply_to_people(&mut self, notice: &PeopleNotice) {
        match *notice {
            PeopleNotice::Knock(group, user, ref name)
            | PeopleNotice::KnockAgain(group, user, ref name, _) => {
                let seat = if let PeopleNotice::KnockAgain(.., seat) = *notice { Some(seat) } else { None };
                let knock = Knock { group, user, name: name.clone(), seat };
                if self.draft.text().is_empty() && matches!(self.overlay, None | Some(Overlay::Code { .. })) {
                    self.show(menus::knock(&knock));
                }
                self.state.knocks.retain(|other| other.user != user);
                self.state.knocks.push(knock);
                self.outputs.push_back(Output::Bell);
            }
            PeopleNotice::Admitted(_, user) | PeopleNotice::Denied(_, user) => {
                let is_admitted = matches!(notice, PeopleNotice::Admitted(..));
                let is_answered =
                    |knock: &mut Knock| knock.user == user || (is_admitted && knock.seat == Some(user));
                for knock in self.state.knocks.extract_if(.., is_answered) {
                    self.overlay.take_if(
                        |it| matches!(it, Overlay::Menu(menu) if menu.kind == Kind::Knock(knock.user)),
                    );
                }
            }
            PeopleNotice::Blocked(user, is_on) => {
                _ = if is_on { self.state.blocked.insert(user) } else { self.state.blocked.remove(&user) };
                // The node leaves a blocked user out of the history.
                self.state.chats.values_mut().for_each(|talk| talk.read_again());
            }
            PeopleNotice::Expelled(group, _) => {
                self.state.chat(Chat::Group(group)).is_removed = true;
                if self.state.open != Some(Chat::Group(group)) {
                    self.complain(Notice::People(notice.clone()).to_string());
                }
            }
            PeopleNotice::Removed(group, user) => {
                _ = self.state.chat(Chat::Group(group)).absent.remove(&user)
            }
            _ => {}
        }
    }

    /// Takes the answer to a line of the screen's own. Returns whether the user need not be told.
    fn take_answer(&mut self, asked: Asked, event: &SessionEvent) -> bool {
        match (asked, event) {
            (Asked::History(chat), _) => {
                let past = match event {
                    SessionEvent::History { messages, .. } => Some(&messages[..]),
                    SessionEvent::Error { code: ErrorCode::NoSuchGroup, .. } => Some(&[][..]),
                    _ => None,
                };
                let (me, is_open) = (self.state.model.reader(), self.state.open == Some(chat));
                self.state.chat(chat).end_reading(past, &me, is_open);
                return !matches!(event, SessionEvent::Error { code: ErrorCode::StoreUnavailable, .. });
            }
            (Asked::Members(group), SessionEvent::Members { members, .. }) => {
                self.state.chat(Chat::Group(group)).members.clone_from(members);
            }
            (Asked::Held(group), SessionEvent::Held { waiting, .. }) => {
                let talk = self.state.chat(Chat::Group(group));
                let before: std::collections::BTreeSet<_> =
                    talk.held.iter().map(|(held, _)| held.id).collect();
                talk.held = waiting.iter().map(|held| (*held, before.contains(&held.id))).collect();
            }
            (Asked::Spread(group), SessionEvent::Info { id, members, .. }) => {
                members.iter().for_each(|(user, spread)| self.state.note_spread(*id, *user, *spread));
                let has_others = self.state.model.group(group).is_some_and(|group| group.members.len() > 1);
                if has_others && members.iter().all(|(_, spread)| *spread == Spread::Delivered) {
                    self.state.chat(Chat::Group(group)).everywhere = Some(*id);
                }
            }
            (Asked::Search, SessionEvent::Found { messages, .. }) => {
                if let Some(Overlay::Menu(menu @ Menu { kind: Kind::Search, .. })) = &mut self.overlay {
                    (menu.items, menu.index) = (menus::found(&self.state, messages), 0);
                    menu.intro =
                        if messages.is_empty() { "No stored message contains that." } else { "" }.to_owned();
                    self.refill();
                }
            }
            (Asked::Text(chat), SessionEvent::Error { re, .. }) => {
                let talk = self.state.chat(chat);
                let failed = talk.pending.extract_if(.., |it| Some(it.re) == *re).next();
                if let Some(failed) =
                    failed.filter(|_| self.state.open == Some(chat) && self.draft.text().is_empty())
                {
                    self.draft.replace(&failed.text.safe());
                }
                return false;
            }
            (Asked::Change(chat), SessionEvent::Error { .. }) => {
                self.state.chat(chat).is_joining = false;
                if self.state.open == Some(chat) && self.state.joined_group().is_none() {
                    // A text that the user has begun goes along.
                    let draft = self.draft.replace("");
                    self.open(None);
                    self.draft.replace(&draft);
                }
                return false;
            }
            (Asked::Search | Asked::Change(_), _) => return false,
            _ => {}
        }
        true
    }

    /// Shows the words for an event: an answer above the input or in an overlay, and news in its conversation.
    fn tell(&mut self, event: &SessionEvent, words: Option<String>) {
        let is_answer = event.re().is_some();
        match (event, words) {
            (SessionEvent::Found { messages, .. }, None) => {
                self.show(Menu::new(Kind::Answer, "Found", "", menus::found(&self.state, messages)));
            }
            (SessionEvent::History { chat, messages, .. }, None) => {
                self.switch(*chat);
                messages.first().into_iter().for_each(|first| self.state.current_mut().jump(first.clone()));
            }
            (SessionEvent::Invite { group, text, .. }, _) => {
                self.show_code(self.words.invitation(*group, text), text)
            }
            (SessionEvent::Entrance { group, url: Some(url), .. }, _) => {
                self.show_code(entrance(*group, url), url)
            }
            (_, None) | (SessionEvent::Current { .. } | SessionEvent::Talking { .. }, _) => {}
            (SessionEvent::Titled { from: None, .. }, _) => {}
            // The first screen says how to begin.
            (SessionEvent::Ready { .. }, _)
                if self.words.settings.trackers.is_empty() && self.words.settings.seeks_peers => {}
            // The marks say the rest. These words would quote a text that the user may withdraw.
            (SessionEvent::Receipt { .. }, _) => {}
            (
                SessionEvent::Stored { id, .. }
                | SessionEvent::Error { code: ErrorCode::NotHere, id: Some(id), .. },
                _,
            ) => self.note_absence(*id),
            (SessionEvent::File { file, .. }, _) if !is_answer || file.state == FileState::Running => {}
            (SessionEvent::Help { topic: None, .. }, Some(words)) => {
                self.overlay = Some(Overlay::sheet("Help", format!("{}\n{words}", menus::KEYS)));
            }
            (
                SessionEvent::Bye { .. } | SessionEvent::Error { code: ErrorCode::Abandoned, .. },
                Some(words),
            ) => {
                self.note(words.clone());
                self.last_words.push(words);
            }
            (SessionEvent::Notice { .. } | SessionEvent::Error { .. }, Some(words)) if self.is_quitting => {
                self.last_words.push(words);
            }
            (SessionEvent::Error { id: None, .. }, Some(words)) => self.complain(words),
            (SessionEvent::Joined { group, .. }, Some(words)) => {
                let talk = self.state.chat(Chat::Group(*group));
                if !std::mem::replace(&mut talk.is_introduced, true) {
                    // The header says the rest.
                    talk.note(words.lines().take(1).collect());
                }
            }
            // A newcomer's display name follows the view.
            (SessionEvent::View { group, joined, .. }, Some(words)) => {
                let names = self.state.model.names().shown();
                let unnamed = joined.iter().copied().filter(|user| !names.contains_key(user)).collect();
                self.state.chat(Chat::Group(*group)).note_about(words, unnamed);
            }
            (_, Some(words)) if !is_answer || lasts(event) => {
                match concerned(event).filter(|chat| self.state.listed().any(|(listed, _)| listed == *chat)) {
                    Some(chat) => self.state.chat(chat).note(words),
                    None => self.note(words),
                }
            }
            (_, Some(words)) if words.contains('\n') => {
                self.overlay = Some(Overlay::sheet(title(event), words))
            }
            (_, Some(words)) => self.say(words),
        }
    }

    fn note_absence(&mut self, id: MessageId) {
        let Some(user) = self.state.receiver(id) else { return };
        let words =
            format!("{} is away; your messages wait until they are back", self.state.model.short_name(user));
        if self.state.open != Some(Chat::User(user)) {
            self.say(&words);
        }
        self.state.chat(Chat::User(user)).note(words);
    }

    fn show_code(&mut self, words: String, text: &str) {
        self.overlay = Some(Overlay::Code { words, text: text.to_owned(), shows_text: false });
    }
}

/// Whether an answer is worth more than a glance.
fn lasts(event: &SessionEvent) -> bool {
    match event {
        SessionEvent::Notice { notice: notice @ Notice::People(_), .. } => notice.group().is_some(),
        SessionEvent::Notice { notice, .. } => matches!(notice, Notice::InvitationPending { .. }),
        event => matches!(event, SessionEvent::Error { .. }),
    }
}

/// Returns the conversation that an event is about.
fn concerned(event: &SessionEvent) -> Option<Chat> {
    match event {
        SessionEvent::Left { group, .. } | SessionEvent::Titled { group, .. } => Some(Chat::Group(*group)),
        SessionEvent::Notice { notice, .. } => notice.group().map(Chat::Group),
        _ => None,
    }
}

fn title(event: &SessionEvent) -> &'static str {
    match event {
        SessionEvent::Help { .. } => "Help",
        SessionEvent::Info { .. } => "Who has the message",
        SessionEvent::Figures { .. } => "Statistics",
        _ => "Decury",
    }
}
