//! Passes each input line to the part of the session that executes it.

use std::path::PathBuf;

use bytes::Bytes;
use decury::base::id::{GroupName, MessageId, UserName};
use decury::base::time::Instant;
use decury_model::payload::extra::Extra;
use decury_model::payload::group_codec;
use decury_model::records::journal_record::{
    ExportFormat, ExportRequest, HISTORY_QUERY_MAX, HistoryQuery, SEARCH_MAX, SearchQuery,
};
use decury_model::timeline::ReadMark;
use decury_model::{
    Alerts, Chat, Command, ErrorCode, HistoryPart, HostName, InputLine, MessageRef, Notice, PeopleCommand,
    Response, SessionEvent, StoreTask,
};
use decury_model::{Sentence, sentence};

use super::waiting_lines::{GroupAction, GroupCommand, WaitingLine};
use crate::session::Session;
use crate::session::context::{Effect, GroupState};
use crate::session::files::Unanswered;
use crate::session::people::Reply;
use crate::session::queries::list_requests::UserSearch;

impl Session {
    /// Executes a command. At least one event with the line's number answers it.
    ///
    /// Call this only while [`Session::wants_input`] returns true.
    pub fn submit(&mut self, now: Instant, request: InputLine) {
        self.core.now = now;
        self.groups.written_to = self.written_after(&request.command, self.groups.written_to);
        if request.command.changes_group() {
            self.groups.begin_choice(request.re);
            self.execute(request);
            self.groups.end_choice(&mut self.core);
        } else {
            self.execute(request);
        }
        self.settle();
    }

    /// Returns where the user's last text has gone after a command, unless that is the current conversation.
    fn written_after(&self, command: &Command, before: Option<Chat>) -> Option<Chat> {
        match command {
            Command::Send { group, .. } | Command::Reply { group, .. } => group.map(Chat::Group),
            Command::Private { to, .. } => Some(Chat::User(*to)),
            Command::People(PeopleCommand::Respond {
                chat,
                response: Response::Reply(_) | Response::GroupReply { .. },
                ..
            }) => *chat,
            Command::SendFile { chats, .. } => {
                let is_meant =
                    |chat: &Chat| !matches!(chat, Chat::Group(it) if self.core.groups.get(*it).is_none());
                chats.iter().copied().find(is_meant)
            }
            _ if command.changes_group() => None,
            _ => before,
        }
    }

    fn execute(&mut self, request: InputLine) {
        self.core.timeline.note_change();
        if matches!(request.command, Command::Send { .. } | Command::Private { .. }) {
            self.note_typed();
        }
        let (waiting, re, changes_group) = (self.waiting.len(), request.re, request.command.changes_group());
        if request.command.keyed_group().is_some_and(|group| self.core.groups.is_leaving(group)) {
            self.postpone(re, request.command);
        } else {
            self.route(request);
        }
        if let Some(group) = self.waiting.group_at(waiting) {
            // The next lines are meant for this group, although the line has to wait.
            if changes_group {
                self.groups.choose(&mut self.core, re, group);
            }
            self.groups.explain_wait(&mut self.core, group);
        }
    }

    pub(super) fn route(&mut self, InputLine { re, command }: InputLine) {
        let core = &mut self.core;
        match command {
            Command::Join { group, order } => self.join(re, group, order),
            Command::JoinMembers { group, order } => self.join_members(re, group, order),
            Command::Titled(title, command) => {
                if let Some(Chat::Group(name)) = command.destination() {
                    self.facts.suggest_title(core, name, title);
                }
                self.route(InputLine { re, command: *command });
            }
            Command::UnlessNew(hint, command) => self.join_unless_new(re, hint, *command),
            Command::Switch { group } => self.act_on(re, Some(group), GroupAction::Switch),
            Command::CreateSecret { group, order } => self.create_secret(re, group, order),
            Command::Create { title, order, is_secret } => self.create(re, title, order, is_secret),
            Command::Invite { group } => self.act_on(re, group, GroupAction::Invite),
            Command::Accept { invitation } => self.accept(re, &invitation),
            Command::TalkTo { user } => self.groups.talk_to(core, re, user),
            Command::Read { chat, id } => core.mark_read(re, ReadMark { chat, mark: id, message: Some(id) }),
            Command::People(command) => self.route_people(re, command),
            Command::Report(event) => core.emit(*event),
            Command::Send { group, text } => self.send(re, group, text),
            Command::Private { to, text } => self.write(re, to, text),
            Command::Members { group } => self.act_on(re, group, GroupAction::Members),
            Command::Why { group } => self.act_on(re, group, GroupAction::Why),
            Command::Info { message: MessageRef::Id(id) } => core.push(Effect::Info(re, id)),
            Command::Info { message } => self.respond(re, None, Some(message), Response::Info),
            Command::Notify { of, chat } => self.choose_alerts(re, of, chat),
            Command::NotifyChoices => core.notice(re, Notice::AlertChoices(core.config.alerts.clone())),
            Command::Progress { is_on } => self.progress.switch(core, re, is_on),
            Command::Reply { group, to, text } => self.reply(re, group, to, text),
            Command::History { chats, last, part } => self.query_history(re, chats, last, part),
            Command::Export { chat, format, path } => self.export(re, chat, format, path),
            Command::SendFile { chats, path, note, is_original } => {
                self.files.prepare(core, re, &chats, path, note, is_original)
            }
            command @ (Command::Files
            | Command::AcceptFile { .. }
            | Command::OpenFile { .. }
            | Command::CancelFile { .. }) => self.route_files(re, command),
            Command::LocateFile(number) => self.files.locate(core, number),
            Command::DeleteStrayFiles => self.files.delete_strays(core, re),
            Command::Find { chat, words, is_all } => self.search(re, chat, words, is_all),
            Command::Unpin { group } => {
                self.act_on(re, group, GroupAction::Send(group_codec::encode_extra(&Extra::Pin(None))))
            }
            Command::Erase(chat) => self.erase(re, chat),
            Command::Keep { group, is_on } => self.act_on(re, Some(group), GroupAction::Keep { is_on }),
            Command::Leave { group } => self.leave(re, group),
            Command::Groups => self.lists.list_groups(core, re),
            Command::Users { pattern, after } => {
                self.lists.list_users(core, UserSearch { re, pattern, after });
            }
            Command::DeleteAccount { name, is_confirmed } => {
                self.deletion.request(core, re, name, is_confirmed)
            }
            Command::Peer { host: HostName::Address(address) } => {
                self.peers.try_address(core, re, address);
            }
            Command::Peer { host: HostName::Name(name) } => self.lookups.try_name(core, re, name),
            Command::Verify { user, code, person } => {
                self.answer(re, user, Reply::Verify(code.as_deref()), person)
            }
            Command::Trust { user, code, person } => {
                self.answer(re, user, Reply::Trust(code.as_deref()), person)
            }
            Command::TellApart { user, code } => self.answer(re, user, Reply::Other(code.as_deref()), None),
            Command::NewKey => self.renew_key(re),
            Command::Device(command) => self.pairing.execute(core, re, command),
            Command::Upkeep(task) => core.emit(SessionEvent::Upkeep { re, task }),
            Command::Figures => core.emit(SessionEvent::Figures {
                re,
                figures: core.figures(),
                traffic: core.endpoint.traffic(),
            }),
            Command::Fault { change } => self.faults.change(core, re, change),
            Command::Help { topic, text } => core.emit(SessionEvent::Help { re, topic, text }),
            Command::Refuse { code, text } | Command::RefuseJoin { code, text } => core.error(re, code, text),
            Command::Quit => core.phase.finish(core.now),
        }
    }

    /// Executes a command that was typed elsewhere than the lines for the current group, which stays current.
    ///
    /// Its number must be above those of all such lines. Call this only while [`Session::wants_aside`] returns true.
    pub fn submit_aside(&mut self, now: Instant, request: InputLine) {
        self.core.now = now;
        self.core.is_attended = true;
        self.is_aside = true;
        self.groups.written_aside = self.written_after(&request.command, self.groups.written_aside);
        self.execute(request);
        self.is_aside = false;
        self.settle();
    }

    /// Whether [`Session::submit_aside`] may be called now.
    ///
    /// Unlike piped input, such a line does not wait for lines about groups that this node is joining.
    pub fn wants_aside(&self) -> bool {
        self.has_room() && !self.waiting.awaits_room(&self.core)
    }

    /// Executes a command about offers, or lets it wait for the store.
    fn route_files(&mut self, re: Option<u64>, command: Command) {
        let (core, files) = (&mut self.core, &mut self.files);
        let outcome = match command {
            Command::AcceptFile { number, ref path } => files.accept(core, re, number, path.clone()),
            Command::OpenFile { number } => files.open(core, re, number),
            Command::CancelFile { number } => files.cancel(core, re, number),
            _ if self.erasures.owes_answer() => Err(Unanswered),
            _ => files.list(core, re),
        };
        if outcome == Err(Unanswered) {
            self.postpone(re, command);
        }
    }

    /// Lets a line wait, to be executed anew.
    pub(super) fn postpone(&mut self, re: Option<u64>, command: Command) {
        self.waiting.defer(&mut self.core, WaitingLine::Again(InputLine { re, command }));
    }

    /// Executes the lines that have waited. They may have to wait again.
    pub(super) fn retry_lines(&mut self) {
        for line in self.waiting.take() {
            match line {
                WaitingLine::Task(GroupCommand { re, group, action }) => self.act_on(re, Some(group), action),
                WaitingLine::Private { re, to, id, text } => self.write_as(re, to, id, text),
                WaitingLine::Again(line) => self.execute(line),
            }
        }
    }

    /// Writes a private message. It is sent, queued or refused.
    pub(crate) fn write(&mut self, re: Option<u64>, to: UserName, text: Bytes) {
        self.write_as(re, to, None, text);
    }

    fn write_as(&mut self, re: Option<u64>, to: UserName, id: Option<MessageId>, text: Bytes) {
        self.core.meet_absent(to);
        // A lent handle must mean the same stranger after a restart.
        if let Some(key) = self.core.people.key(to) {
            self.core.update_people(|people| people.know(to, key));
        }
        let to = self.core.people.current_name(to);
        if let Some(text) = self.private.write(&mut self.core, re, to, id, text) {
            self.waiting.defer(&mut self.core, WaitingLine::Private { re, to, id, text });
        }
    }

    /// Confirms a choice of `!notify`. One for a mistyped name would have no effect, and no one would notice.
    fn choose_alerts(&mut self, re: Option<u64>, of: Alerts, chat: Option<Chat>) {
        let is_known = |user: UserName| {
            self.core.people.key(user).is_some()
                || self.core.people.names().called(user.as_str()).contains(&user)
        };
        match chat {
            Some(Chat::Group(group)) if self.core.groups.get(group).is_none() => match group.as_str().parse()
            {
                // The `@` is optional.
                Ok(user) if is_known(user) => self.choose_alerts(re, of, Some(Chat::User(user))),
                _ => self.core.error(re, ErrorCode::NotAMember, sentence!("you are not in {group}")),
            },
            Some(Chat::User(user)) if !is_known(user) => {
                self.core.error(
                    re,
                    ErrorCode::NoSuchUser,
                    Sentence::advising(
                        sentence!("you have met no one called {user}"),
                        sentence!("!u lists the users"),
                    ),
                );
            }
            _ => {
                self.core.config.alerts.set(chat, of);
                self.core.notice(re, Notice::Alerts { of, chat });
            }
        }
    }

    /// Sends a text to a group, by default to the current conversation.
    fn send(&mut self, re: Option<u64>, group: Option<GroupName>, text: Bytes) {
        if group.is_none() && self.groups.current_chat().is_none() && self.groups.has_failed_join {
            self.core.note_dropped(re);
        }
        match (group, self.groups.current_chat()) {
            (None, Some(Chat::User(to))) => self.write(re, to, text),
            _ => self.act_on(re, group, GroupAction::Send(group_codec::encode(&text))),
        }
    }

    /// Answers a message in its group, or in private if it was private.
    fn reply(&mut self, re: Option<u64>, group: Option<GroupName>, to: MessageRef, text: Bytes) {
        let place = group.or(self.groups.current());
        let MessageRef::Id(id) = to else {
            let response = match self.groups.current_chat() {
                Some(Chat::User(_)) if group.is_none() => Response::Reply(text),
                _ => Response::GroupReply { text, names_group: group.is_some() },
            };
            return self.respond(re, place.map(Chat::Group), Some(to), response);
        };
        // The answer must not reach others than the message, so the message must be one of the group. Only a member knows that.
        let is_member = place.and_then(|group| self.core.groups.get(group)).map(GroupState::is_member);
        let is_delivered = place.is_some_and(|group| self.core.endpoint.has_delivered(group, id));
        match (group, is_member) {
            (None, Some(false)) => self.postpone(re, Command::Reply { group, to, text }),
            (None, _) if !is_delivered => self.respond(re, None, Some(to), Response::Reply(text)),
            (Some(group), Some(true)) if !is_delivered => {
                self.core.error(re, ErrorCode::BadCommand, sentence!("there is no message {id} in {group}"))
            }
            _ => self.act_on(re, group, GroupAction::Send(group_codec::encode_reply(id, &text))),
        }
    }

    /// Requests earlier messages, by default those of the current group.
    ///
    /// The answer includes everything that the user typed there before, so the request may have to wait for it.
    fn query_history(&mut self, re: Option<u64>, mut chats: Vec<Chat>, last: usize, part: HistoryPart) {
        if chats.is_empty() {
            let Some(current) = self.groups.current_chat() else {
                let text =
                    Sentence::advising(sentence!("no current group"), sentence!("use !h GROUP or !h USER"));
                return self.core.error(re, ErrorCode::NoCurrentGroup, text);
            };
            chats.push(current);
        }
        let chats = Vec::from_iter(chats.into_iter().map(|chat| self.holder_of(chat)));
        if !self.history.has_room() || chats.iter().any(|chat| self.is_history_behind(*chat)) {
            return self.postpone(re, Command::History { chats, last, part });
        }
        let query = HistoryQuery { chats, last, part, hidden: self.core.people.blocked() };
        self.history.ask(&mut self.core, re, StoreTask::Query(query));
    }

    /// Searches one conversation, or all, for messages with these words.
    ///
    /// Like a request for the history, this waits for what the user typed before.
    fn search(&mut self, re: Option<u64>, chat: Option<Chat>, words: Vec<String>, is_all: bool) {
        let is_behind = self.core.groups.joined().any(|group| self.is_history_behind(Chat::Group(group)));
        if is_behind || self.erasures.owes_answer() || !self.history.has_room() {
            return self.postpone(re, Command::Find { chat, words, is_all });
        }
        let chat = chat.map(|chat| self.holder_of(chat));
        let last = if is_all { HISTORY_QUERY_MAX } else { SEARCH_MAX };
        let query = SearchQuery { chat, words, last, hidden: self.core.people.blocked() };
        self.history.ask(&mut self.core, re, StoreTask::Search(query));
    }

    /// Exports a conversation, by default the current one.
    ///
    /// This waits until this node is in its group and the user's earlier lines are delivered.
    fn export(&mut self, re: Option<u64>, chat: Option<Chat>, format: ExportFormat, path: PathBuf) {
        let chat = chat.or(self.groups.current_chat());
        let Some(chat) = chat.or_else(|| self.groups.target(&mut self.core, re, None).map(Chat::Group))
        else {
            return;
        };
        let chat = self.holder_of(chat);
        let is_joining = |group| !self.core.groups.is_member(group) && self.core.groups.get(group).is_some();
        let is_behind = matches!(chat, Chat::Group(group) if is_joining(group))
            || self.is_history_behind(chat)
            || !self.files.has_offered_all(&self.core);
        if is_behind || !self.history.has_room() {
            return self.postpone(re, Command::Export { chat: Some(chat), format, path });
        }
        let names = self.core.people.names().shown().clone();
        let hidden = self.core.people.blocked();
        let screen_names = Box::new(self.screen_names());
        let request = ExportRequest { chat, format, names, screen_names, hidden, path };
        self.history.ask(&mut self.core, re, StoreTask::Export(request));
    }

    /// Returns the conversation that has the messages of this one. Those of an accepted key are with its person.
    fn holder_of(&self, chat: Chat) -> Chat {
        match chat {
            Chat::User(user) if !self.core.sort_times.has_messages(chat) => {
                Chat::User(self.core.people.current_name(user))
            }
            _ => chat,
        }
    }

    /// Whether a message that the user typed for this conversation is not in its history yet, or a deleted one may still be.
    pub(crate) fn is_history_behind(&self, chat: Chat) -> bool {
        if self.erasures.owes_answer_about(chat) {
            return true;
        }
        let is_sending = match chat {
            Chat::Group(group) if !self.core.groups.is_member(group) => return false,
            Chat::Group(group) => self.core.awaits_delivery(group),
            Chat::User(user) => self.private.queues.has_unsent(user),
        };
        is_sending || self.waiting.has_message(chat)
    }
}
