//! Carries out what the user has chosen or typed.

use decury::base::id::MessageId;
use decury_model::input::suggest::meant;
use decury_model::input::typed::{Typed, text_for};
use decury_model::messages::rows::Key;
use decury_model::timeline::Membership;
use decury_model::timeline::Request;
use decury_model::{
    Change, Chat, Command, ErrorCode, Names, PeopleCommand, Response, Sentence, search_terms, sentence,
};

use super::log::Log;
use super::overlay::{Action, Kind, Menu, Overlay};
use super::requests::{Asked, Entered};
use super::viewport::Viewport;
use super::{App, Output, Purpose, details, menus};
use crate::line_editor::line_history::LINE_MAX;

impl App {
    pub(super) fn act(&mut self, action: Action) {
        let former = self.overlay.take();
        self.flash = None;
        match action {
            Action::Close => {}
            Action::Open(chat) => self.switch(chat),
            Action::Run(line) => self.run(&line),
            Action::Confirm(question, line) => self.show(menus::confirmation(question, line)),
            Action::Begin(line) => {
                self.put_aside();
                self.draft.replace(&line);
            }
            Action::SendAsText => self.enter(true),
            Action::Accept => {
                let text = self.draft.replace("");
                self.run(&format!("!j {}", text.split_whitespace().collect::<Vec<_>>().join(" ")));
            }
            Action::Choose(id) => self.choose(id),
            Action::Reply(id) => self.set_purpose(Some(Purpose::Reply(id))),
            Action::React(id) => {
                self.show(Menu::new(Kind::Emoji(id), "React", "Choose one, or type any emoji.", Vec::new()))
            }
            Action::Edit(id) => self.edit(id),
            Action::Copy(text) => {
                self.outputs.push_back(Output::Copy(text));
                self.say(Sentence::words("copied, if your terminal lets programs do that"));
            }
            Action::Fetch(number) => match (self.downloads)() {
                Ok(folder) => self.submit(Command::AcceptFile { number: Some(number), path: Some(folder) }),
                Err(error) => {
                    self.complain(Sentence::words(format!("cannot use the download folder: {error}")))
                }
            },
            Action::Jump(chat, id) => {
                self.switch(chat);
                self.state.viewport.jump(id);
            }
            Action::Person(user) => self.show(menus::person(&self.state, user)),
            Action::Answer(number) => {
                let notice = self.state.scene.notices.iter().find(|notice| notice.number == number);
                self.overlay = notice.map(|notice| Overlay::Menu(menus::question(&self.state, notice)));
            }
            Action::Receipts(text) => self.overlay = Some(Overlay::sheet("Who has the message", text)),
            Action::Details => {
                self.overlay = details::of_group(&self.state).map(|text| Overlay::sheet("Group info", text))
            }
            Action::Ask(question) => self.ask(question),
            Action::Answered(text) => self.take_typed_answer(text),
            Action::Alerts => self.show(menus::alerts(&self.state)),
            Action::Computers => self.show(super::upkeep::menu()),
            Action::FirstUnread => {
                if let Some(key) = self.state.open.and_then(|chat| self.state.unread(chat).first) {
                    self.state.viewport.fetch_unread(key);
                }
            }
            Action::Notices => {
                self.overlay = Some(Overlay::sheet("Notices", self.notices.listed(&self.state)));
                self.notices.hide(&self.state);
            }
            Action::Switcher => self.show(Menu::new(
                Kind::Switcher,
                "Go to",
                "Type a name, also that of a new group.",
                Vec::new(),
            )),
            Action::Search => self.show(Menu::new(Kind::Search, "Search", "", Vec::new())),
            Action::FindAll => {
                let find = Command::Find { chat: None, words: self.sought.clone(), is_all: true };
                if let Some(Overlay::Menu(Menu { kind: Kind::Search, .. })) = former {
                    self.overlay = former;
                    self.requests.ask(Asked::Search, find);
                } else {
                    self.submit(find);
                }
            }
            Action::Menu => self.show(menus::main(&self.state, self.is_attached)),
            Action::Order if self.state.joined_group().is_none() => {
                self.say(Sentence::words("open a group to see the order of its messages"))
            }
            Action::Order => self.shows_order = !self.shows_order,
            Action::Help => self.run("!help"),
            Action::Quit => self.submit(Command::Quit),
        }
    }

    pub(super) fn show(&mut self, menu: Menu) {
        self.overlay = Some(Overlay::Menu(menu));
        self.refill();
    }

    /// Finds the items for what is typed in the menu.
    pub(super) fn refill(&mut self) {
        let listed = self.listed();
        let Some(Overlay::Menu(menu)) = &mut self.overlay else { return };
        menu.items = match menu.kind {
            Kind::Plain | Kind::Standing(_) | Kind::Answer => return,
            Kind::Question { .. } => vec![("Continue".to_owned(), Action::Answered(menu.query.clone()))],
            Kind::Switcher => menus::conversations(&self.state, listed, &menu.query),
            Kind::Emoji(id) => menus::reactions(&self.state, id, &menu.query),
            Kind::Search => match parse(&format!("!find {}", menu.query), None, self.state.model.names()) {
                Some(find @ Command::Find { .. }) => {
                    if menu.searched != menu.query && self.requests.ask_once(Asked::Search, find) {
                        menu.searched.clone_from(&menu.query);
                        self.sought = search_terms(&menu.query);
                    }
                    return;
                }
                _ => {
                    menu.intro = "Type words to find in all conversations.".to_owned();
                    menu.searched.clear();
                    Vec::new()
                }
            },
        };
        menu.index = 0;
    }

    /// Opens a conversation, and makes it the one of the next start.
    pub(super) fn switch(&mut self, chat: Chat) {
        self.open(Some(chat));
        let command = match chat {
            Chat::User(user) => Command::TalkTo { user },
            Chat::Group(group) if self.state.model.group(group).is_some() => Command::Switch { group },
            Chat::Group(_) => return,
        };
        self.requests.ask(Asked::Quiet, command);
    }

    pub(super) fn open(&mut self, chat: Option<Chat>) {
        if self.state.open == chat {
            return;
        }
        self.park_draft();
        let (draft, purpose) = self.drafts.remove(&chat).unwrap_or_default();
        self.draft.replace(&draft);
        self.purpose = purpose;
        self.state.open = chat;
        self.state.is_joining = false;
        self.state.viewport = Viewport::default();
        // Its items would act on another conversation than the user has in mind.
        self.overlay.take_if(|overlay| matches!(overlay, Overlay::Menu(_)));
        self.shows_order = false;
    }

    fn park_draft(&mut self) {
        if !self.draft.text().is_empty() || self.purpose.is_some() {
            self.drafts.insert(self.state.open, (self.draft.replace(""), self.purpose.take()));
        }
    }

    pub(super) fn log(&self) -> Log<'_> {
        Log::new(&self.state, self.areas.log.width, self.areas.log.height)
    }

    /// Marks a message and shows it, or offers what can be done with one that is marked.
    pub(super) fn choose(&mut self, id: MessageId) {
        let viewport = &self.state.viewport;
        let Some(index) = viewport.index(Key::Message(id)) else { return };
        if let Some(message) = viewport.items[index].message().filter(|_| viewport.chosen == Some(id)) {
            return self.show(menus::message(&self.state, id, message));
        }
        self.state.viewport.anchor = self.log().revealing(index);
        self.state.viewport.chosen = Some(id);
    }

    /// Leaves the messages for the input. The screen follows again if it shows the end, or did before the choice.
    pub(super) fn drop_choice(&mut self) {
        if self.state.viewport.chosen.take().is_some() {
            let near_end = self.log().scrolled(self.areas.log.height as isize / 2).is_none();
            self.state.viewport.anchor.take_if(|_| near_end);
        }
    }

    /// Changes what the draft is for. The end of an edit brings the former draft back.
    pub(super) fn set_purpose(&mut self, purpose: Option<Purpose>) {
        self.drop_choice();
        if let Some(Purpose::Edit(_, former)) = std::mem::replace(&mut self.purpose, purpose) {
            self.draft.replace(&former);
        }
    }

    fn edit(&mut self, id: MessageId) {
        self.set_purpose(None);
        let Some(message) = self.state.viewport.message(id) else { return };
        let former = self.draft.replace(&message.text);
        self.purpose = Some(Purpose::Edit(id, former));
    }

    /// Empties the input. Its text can be recalled.
    pub(super) fn put_aside(&mut self) {
        let text = self.draft.replace("");
        self.remember(text);
        self.set_purpose(None);
    }

    fn remember(&mut self, text: String) {
        if !text.trim().is_empty() {
            self.draft.remember(&text);
            self.outputs.push_back(Output::Typed(text));
        }
    }

    /// Goes to the end of the conversation. All that the user skips counts as read.
    pub(super) fn jump_to_end(&mut self) {
        self.state.viewport.follow();
        self.outputs.push_back(Output::Timeline(Request::ReadAll));
    }

    /// Sends or runs the draft. With `is_text` it is a message, whatever it looks like.
    pub(super) fn enter(&mut self, is_text: bool) {
        let (draft, chat, is_pasted) = (self.draft.text(), self.state.open, self.draft.is_pasted);
        let typed = Typed { text: draft, chat, reply_to: None, is_pasted, is_text, is_on_page: false };
        let command = match self.purpose {
            Some(Purpose::Edit(id, _)) => {
                parse(&format!("!edit {id} {draft}"), chat, self.state.model.names())
            }
            Some(Purpose::Reply(id)) => {
                Typed { reply_to: Some(id), ..typed }.command(self.state.model.names())
            }
            None => typed.command(self.state.model.names()),
        };
        let Some(command) = command.filter(|_| !draft.trim().is_empty()) else { return };
        let is_message = chat.is_some_and(|chat| text_for(&command, chat).is_some());
        let is_edit = matches!(self.purpose, Some(Purpose::Edit(..)));
        self.flash = None;
        self.notices.pass(self.state.now);
        let refusal = command.refusal();
        match command {
            _ if refusal == Some(ErrorCode::LooksLikeInvitation) => {
                self.show(menus::doubt(&self.state, true))
            }
            _ if refusal == Some(ErrorCode::LooksLikeCommand) => self.show(menus::doubt(&self.state, false)),
            // The next line is a command, which must not be appended to this one.
            Command::Refuse { code: ErrorCode::NoCurrentGroup, .. } if chat.is_none() => {
                self.put_aside();
                self.complain(Sentence::words(
                    "not sent, because no conversation is open; Ctrl-K opens one, and ↑ brings the text back",
                ));
            }
            // The text stays in the input.
            Command::Refuse { code, text }
                if is_edit || code != ErrorCode::BadCommand && !draft.starts_with(['!', '/']) =>
            {
                self.complain(text);
            }
            Command::Switch { group }
                if !self.listed().contains(&Chat::Group(group))
                    && self.state.model.group(group).is_none() =>
            {
                self.complain(sentence!(
                    "you are not in {group}; !j {group:#} joins a group, and !w @{group:#} goes to a person"
                ));
            }
            _ if is_message && self.state.group().is_some_and(|it| it.membership == Membership::Removed) => {
                self.complain(Sentence::words("not sent, because you have been removed from this group"))
            }
            _ if is_pasted && !is_message && !is_edit && draft.contains('\n') => {
                self.show(menus::doubt(&self.state, false))
            }
            command => {
                let hint = meant(draft).filter(|_| is_message && !is_pasted);
                let entered =
                    Entered { chat, line: draft.to_owned(), purpose: self.purpose.clone(), is_pasted };
                self.put_aside();
                if has_text(&command) {
                    self.requests.ask(Asked::Text(entered), command);
                } else {
                    self.submit(command);
                }
                if is_message {
                    self.jump_to_end();
                }
                if let Some(hint) = hint {
                    self.say(Sentence::words(hint));
                }
            }
        }
    }

    /// Returns a refused line to the input of its conversation. If the user has typed on there, ↑ recalls it.
    pub(super) fn give_back(&mut self, Entered { chat, line, mut purpose, is_pasted }: Entered) {
        // The draft that an edit had displaced has come back already.
        if let Some(Purpose::Edit(_, former)) = &mut purpose {
            former.clear();
        }
        if self.state.open != chat {
            self.drafts.entry(chat).or_insert((line, purpose));
        } else if self.draft.text().is_empty() && self.purpose.is_none() {
            self.draft.replace(&line);
            self.draft.is_pasted = is_pasted;
            self.purpose = purpose;
            self.returned = Some(line);
        }
    }

    pub(super) fn run(&mut self, line: &str) {
        self.drop_choice();
        if let Some(command) = parse(line, self.state.open, self.state.model.names()) {
            self.submit(command);
        }
    }

    pub(super) fn submit(&mut self, command: Command) {
        if let Command::Find { words, .. } = &command {
            self.sought.clone_from(words);
        }
        let opened = command.destination();
        // The next lines are not meant for this conversation, even if the change fails.
        if command.changes_group() {
            // Only the answer says whether the user is in that group already, or in another one of its name.
            let is_doubtful =
                command.may_mean_namesake() && opened.is_some_and(|it| self.listed().contains(&it));
            self.open(if is_doubtful { None } else { opened });
        }
        if let Some(chat) = opened {
            if let Chat::User(user) = chat
                && self.state.conversation(chat).is_none()
                && self.state.model.known_users().all(|known| known != user)
            {
                self.say(Sentence::words(format!("no one here is known as {user} yet; Ctrl-K lists who is")));
            }
            self.state.is_joining = true;
            self.requests.ask(Asked::Change(chat), command);
        } else {
            if command == Command::Quit {
                self.begin_quitting();
            }
            self.requests.run(command);
        }
    }

    /// Saves what is typed.
    pub(super) fn begin_quitting(&mut self) {
        self.park_draft();
        for (chat, (draft, _)) in std::mem::take(&mut self.drafts) {
            // The file of typed lines takes no others.
            if let Some(chat) = chat.filter(|_| draft.contains('\n') || draft.len() > LINE_MAX) {
                self.last_words.push(format!("not sent to {}:\n{draft}", self.state.label(chat)));
            }
            self.remember(draft);
        }
        self.is_quitting = true;
        self.flash = None;
    }
}

/// Whether a command carries words that the user would have to type again.
fn has_text(command: &Command) -> bool {
    match command {
        Command::People(PeopleCommand::Respond { response, .. }) => {
            matches!(
                response,
                Response::Reply(_) | Response::GroupReply { .. } | Response::Amend(Change::Edit(_))
            )
        }
        _ => matches!(command, Command::Send { .. } | Command::Reply { .. } | Command::Private { .. }),
    }
}

fn parse(text: &str, chat: Option<Chat>, names: &Names) -> Option<Command> {
    Typed { text, chat, reply_to: None, is_pasted: false, is_text: false, is_on_page: false }.command(names)
}
