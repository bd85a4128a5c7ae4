//! Shows what the timeline does not have: the answers to the user's commands, errors, and news.

use decury::base::id::UserName;
use decury_model::{
    Arrival, Chat, DeviceNotice, ErrorCode, FileState, Lifetime, Notice, PeopleNotice, Sentence,
    SessionEvent, UpkeepNotice, sentence,
};

use super::overlay::{Action, Kind, Menu, Overlay, Question};
use super::requests::Asked;
use super::{App, Output, menus};
use crate::nearby_lines::NO_ONE_NEARBY;
use crate::status_lines::{entrance, personal_code};

impl App {
    /// Handles an event that happened at `at` (microseconds since 1970).
    pub(super) fn handle_event(&mut self, at: u64, event: &SessionEvent) {
        self.state.now = at;
        let is_about_key = self.words.is_about_new_key(event);
        let (summary, words) = self.words.apply(&mut self.state.model, at, event);
        if let Some(summary) = summary {
            self.note(summary);
        }
        if *event == SessionEvent::Bell && !self.outputs.contains(&Output::Bell) {
            self.outputs.push_back(Output::Bell);
        }
        let is_notice = matches!(event, SessionEvent::Notice { .. });
        let asked = event.re().and_then(|re| self.requests.answer(re, is_notice));
        self.react_to(event);
        if let Some(texts) = event.dropped() {
            self.drop_texts(texts);
        }
        // The header and the details say who is here.
        let is_presence = matches!(event, SessionEvent::View { .. }) && !is_about_key;
        if !is_presence && !asked.is_some_and(|asked| self.take_answer(asked, event)) {
            self.tell(event, words);
        }
    }

    fn react_to(&mut self, event: &SessionEvent) {
        match *event {
            SessionEvent::Joined { group, current, .. } => {
                if current && self.state.open.is_none() && self.draft.text().is_empty() {
                    self.open(Some(Chat::Group(group)));
                    self.state.is_joining = true;
                } else if !current && self.state.open == Some(Chat::Group(group)) {
                    self.switch(Chat::Group(group));
                }
            }
            SessionEvent::Left { re, group } => {
                self.state.join_links.remove(&group);
                self.notices.end_waits(group);
                if self.state.open == Some(Chat::Group(group)) {
                    self.state.is_joining = false;
                    if re.is_some() {
                        self.open(None);
                    }
                }
            }
            SessionEvent::Entrance { group: Some(group), ref url, .. } => match url {
                Some(_) => _ = self.state.join_links.insert(group),
                None => _ = self.state.join_links.remove(&group),
            },
            SessionEvent::View { group, .. }
            | SessionEvent::Message(Arrival { chat: Chat::Group(group), .. }) => {
                self.notices.end_waits(group)
            }
            SessionEvent::Receipt { by, .. } => self.notices.remove(&absence(Some(by))),
            SessionEvent::Notice { re: Some(_), notice: Notice::Verified { user, former: Some(former) } }
                if self.state.open == Some(Chat::User(former)) =>
            {
                self.switch(Chat::User(user))
            }
            SessionEvent::PrivateSent { to, id, .. } => self.receivers.insert(id, to),
            _ => {}
        }
    }

    /// Takes the answer to a line of the screen's own. Returns whether the user need not be told.
    fn take_answer(&mut self, asked: Asked, event: &SessionEvent) -> bool {
        match (asked, event) {
            (Asked::Search, SessionEvent::Found { messages, has_more, .. }) => {
                if let Some(Overlay::Menu(menu @ Menu { kind: Kind::Search, .. })) = &mut self.overlay {
                    menus::show_found(&self.state, menu, messages, *has_more);
                    self.refill();
                }
            }
            (Asked::Text(entered), SessionEvent::Error { .. }) => {
                self.give_back(entered);
                return false;
            }
            (Asked::Change(chat), SessionEvent::Error { .. }) => {
                if self.state.open == Some(chat) && self.state.joined_group().is_none() {
                    // A text that the user has begun goes along.
                    let draft = self.draft.replace("");
                    self.open(None);
                    self.draft.replace(&draft);
                }
                return false;
            }
            (
                Asked::Change(chat),
                SessionEvent::Joined { group, .. } | SessionEvent::Current { group: Some(group), .. },
            ) if self.state.open.is_none_or(|open| open == chat && open != Chat::Group(*group)) => {
                let draft = self.draft.replace("");
                self.open(Some(Chat::Group(*group)));
                if !draft.is_empty() {
                    self.draft.replace(&draft);
                }
                self.state.is_joining = true;
                return false;
            }
            (Asked::Search | Asked::Change(_), _) => return false,
            _ => {}
        }
        true
    }

    /// Shows the words for an event: an answer above the input or in an overlay, and news in the banner.
    fn tell(&mut self, event: &SessionEvent, words: Option<Sentence>) {
        let is_answer = event.re().is_some();
        if let (SessionEvent::Stored { .. } | SessionEvent::Error { id: Some(_), .. }, Some(words)) =
            (event, &words)
        {
            self.notices.note_quote(words.clone());
        }
        match (event, words) {
            (SessionEvent::Found { messages, has_more, .. }, _) if !messages.is_empty() => {
                let mut menu = Menu::new(Kind::Answer, "Found", "", Vec::new());
                menus::show_found(&self.state, &mut menu, messages, *has_more);
                self.show(menu);
            }
            (SessionEvent::History { chat, messages, .. }, None) => {
                self.switch(*chat);
                if let Some(first) = messages.first() {
                    self.state.viewport.jump(first.id);
                }
            }
            (
                SessionEvent::Notice {
                    notice: notice @ Notice::VerifyCode { code, replaces: Some(_), .. },
                    ..
                },
                _,
            ) if is_answer => self.show(menus::comparison(&self.state, notice, code)),
            (SessionEvent::Invite { group, text, .. }, _) => {
                self.show_code(&self.words.invitation(*group, text), text)
            }
            (SessionEvent::Notice { notice: Notice::Device(DeviceNotice::Code(code)), .. }, _) => {
                let words =
                    "Within ten minutes, start your other computer with this line. Then confirm here.";
                self.overlay = Some(Overlay::Code {
                    words: words.to_owned(),
                    text: format!("decury '{code}'"),
                    shows_text: true,
                });
            }
            (SessionEvent::Notice { notice: Notice::Device(DeviceNotice::Asking(_)), .. }, _) => {
                if self.overlay.take_if(|overlay| matches!(overlay, Overlay::Code { .. })).is_some() {
                    self.ask(Question::Digits);
                }
            }
            (
                SessionEvent::Notice { notice: Notice::Upkeep(UpkeepNotice::BackedUp(file)), .. },
                Some(words),
            ) => {
                self.flash = None;
                let items = vec![
                    ("Close".to_owned(), Action::Close),
                    ("Copy the path".to_owned(), Action::Copy(file.display().to_string())),
                ];
                self.show(Menu::new(Kind::Answer, "Backup", words.to_string(), items));
            }
            (SessionEvent::Notice { notice, .. }, _)
                if !is_answer && (is_routine(notice) || notice.lifetime() == Lifetime::InDetails) => {}
            (SessionEvent::Entrance { group, url: Some(url), .. }, _) => {
                self.show_code(&entrance(*group, url), url)
            }
            (SessionEvent::PersonalCode { user, url, .. }, _) => {
                self.show_code(&personal_code(*user, url), url)
            }
            (_, None) | (SessionEvent::Current { .. } | SessionEvent::Talking { .. }, _) => {}
            (SessionEvent::Joined { .. } | SessionEvent::Titled { .. }, _) => {}
            // The list and the switcher show who is nearby. Until anyone is, the words have advice.
            (SessionEvent::Nearby { users, .. }, _) if !users.is_empty() => {
                self.notices.remove(&Sentence::words(NO_ONE_NEARBY))
            }
            // The first screen says how to begin.
            (SessionEvent::Ready { .. }, _)
                if !self.words.settings.has_trackers && self.words.settings.seeks_peers => {}
            // The marks say the rest. These words would quote a text that the user may withdraw.
            (SessionEvent::Receipt { .. }, _) => {}
            (SessionEvent::Stored { to, carrier: None, .. }, _) => self.note(absence(Some(*to))),
            (SessionEvent::Error { code: ErrorCode::NotHere, id: Some(id), .. }, _) => {
                self.note(absence(self.receivers.get(id).copied()))
            }
            (SessionEvent::File { file, .. }, _) if !is_answer || file.state == FileState::Running => {}
            (SessionEvent::Help { topic: None, .. }, Some(words)) => {
                self.overlay = Some(Overlay::sheet("Help", format!("{}\n{words}", menus::KEYS)));
            }
            (
                SessionEvent::Bye { .. } | SessionEvent::Error { code: ErrorCode::Abandoned, .. },
                Some(words),
            ) => {
                self.note(words.clone());
                self.last_words.push(words.worded(self.state.model.names()));
            }
            (SessionEvent::Notice { .. } | SessionEvent::Error { .. }, Some(words)) if self.is_quitting => {
                self.last_words.push(words.worded(self.state.model.names()));
            }
            (SessionEvent::Error { id: None, .. }, Some(words)) => self.complain(words),
            (SessionEvent::Notice { notice: Notice::WaitingFor { group, .. }, .. }, Some(words)) => {
                self.notices.add_wait(self.state.now, *group, words)
            }
            (SessionEvent::Notice { notice, .. }, _)
                if !is_answer && notice.lifetime() == Lifetime::Standing => {}
            (SessionEvent::Notice { notice, .. }, Some(words)) if notice.lifetime() == Lifetime::Kept => {
                match notice {
                    // Its conversation is about to leave the list.
                    Notice::LeftUnheard { .. } => self.note(words),
                    _ if notice.group().map(Chat::Group) == self.state.open => {}
                    Notice::People(PeopleNotice::Expelled(..)) => self.complain(words),
                    _ => self.note(words),
                }
            }
            (_, Some(words)) if !is_answer || lasts(event) => self.note(words),
            (_, Some(words)) if words.to_string().contains('\n') => {
                self.overlay = Some(Overlay::sheet(title(event), words.worded(self.state.model.names())))
            }
            (_, Some(words)) => self.say(words),
        }
    }

    fn show_code(&mut self, words: &Sentence, text: &str) {
        let words = words.worded(&self.state);
        self.overlay = Some(Overlay::Code { words, text: text.to_owned(), shows_text: false });
    }
}

fn absence(user: Option<UserName>) -> Sentence {
    let who = user.map_or(Sentence::words("a receiver"), |user| sentence!("{user}"));
    sentence!("{who} is away; your messages wait until they are back")
}

/// Whether a notice only says that computers work together as they should.
fn is_routine(notice: &Notice) -> bool {
    match notice {
        Notice::Device(notice) => matches!(notice, DeviceNotice::Following(..) | DeviceNotice::SignedIn),
        Notice::Synced(progress) => progress.source.is_none(),
        Notice::PeerBack { .. } => true,
        _ => false,
    }
}

/// Whether an answer is worth more than a glance.
fn lasts(event: &SessionEvent) -> bool {
    match event {
        SessionEvent::Notice { notice: notice @ Notice::People(_), .. } => notice.group().is_some(),
        event => matches!(event, SessionEvent::Error { .. }),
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
