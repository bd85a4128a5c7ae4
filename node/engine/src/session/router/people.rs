//! Passes commands about people, and news about them, to the parts that handle these.

use decury::base::id::{GroupName, UserName};
use decury::identity::UserKey;
use decury_model::Sentence;
use decury_model::journal_record::Lookup;
use decury_model::payload::note::Note;
use decury_model::payload::stamp::Stamp;
use decury_model::{
    Chat, Command, DoorRequest, ErrorCode, InvitationLine, Management, MessageRef, Names, PeopleCommand,
    Response, Review, SessionEvent,
};

use super::waiting_lines::GroupAction;
use crate::session::Session;
use crate::session::context::{BadStatement, Part as _};
use crate::session::facts::{ReceivedFacts, Request};

impl Session {
    /// Returns what people are called now.
    pub fn names(&self) -> &Names {
        self.core.names()
    }

    pub(super) fn route_people(&mut self, re: Option<u64>, command: PeopleCommand) {
        match command {
            PeopleCommand::Nick(name) => self.core.set_nick(re, name),
            PeopleCommand::Block(user, is_on) => self.core.block(re, user, is_on),
            PeopleCommand::Respond { chat, message, response } => self.respond(re, chat, message, response),
            PeopleCommand::Manage(None, what @ Management::Follow(_)) => {
                let offered = Vec::from_iter(self.facts.offered());
                let only = if let [group] = offered[..] { Some(group) } else { None };
                self.act_on(re, only, GroupAction::Manage(what));
            }
            PeopleCommand::Manage(group, what) => self.act_on(re, group, GroupAction::Manage(what)),
            PeopleCommand::Door(request) => self.answer_door(re, request),
        }
    }

    /// Decides about a member whom a removal has left out. All other requests are about browsers.
    fn answer_door(&mut self, re: Option<u64>, request: DoorRequest) {
        let core = &mut self.core;
        if let DoorRequest::Admit(typed) = &request
            && let Some(member) = self.facts.find_left_out(core, typed)
        {
            self.facts.let_in(core, re, member);
            self.facts.post(core, &mut self.outbox);
        } else if let DoorRequest::Deny(typed) = &request
            && let Some((group, name, key)) = self.facts.find_left_out(core, typed)
        {
            let removal = Management::Remove(core.name_of(name, key));
            self.act_on(re, Some(group), GroupAction::Manage(removal));
        } else {
            core.emit(SessionEvent::Door { re, request });
        }
    }

    /// Changes a group that this node is in.
    pub(super) fn manage(&mut self, re: Option<u64>, group: GroupName, what: Management) {
        let Session { core, outbox, facts, .. } = self;
        let Some(view) = core.view(group) else { return core.not_a_member(re, group) };
        let request = Request { re, group, view };
        match what {
            Management::Title(title) => {
                let message = facts.retitle(core, group, title);
                self.act_on(re, Some(group), GroupAction::Send(message));
            }
            Management::Remove(user) => facts.remove(core, outbox, &request, user),
            Management::Admin(user) => {
                let is_leaving = self.departures.is_asked(group);
                facts.appoint(core, &request, user, is_leaving);
                if is_leaving && facts.heirs(core, group).is_empty() {
                    self.act_on(None, Some(group), GroupAction::Leave);
                }
            }
            Management::Follow(user) => facts.follow(core, re, group, user),
            Management::Secure(without) => facts.secure(core, &request, &without),
            Management::Visitors(way) => {
                core.emit(SessionEvent::Door { re, request: DoorRequest::Visitors(group, way) });
            }
            Management::Invite(user) => {
                let title = core.timeline.title(group).cloned();
                let line = InvitationLine { title, invitation: core.invitation(group, request.view.order) };
                self.write(re, user, line.to_string().into());
            }
        }
    }

    /// Responds to a stored message, once the user's earlier lines are in the history.
    pub(super) fn respond(
        &mut self,
        re: Option<u64>,
        chat: Option<Chat>,
        message: Option<MessageRef>,
        response: Response,
    ) {
        // An edit of a private line must not reach the current group.
        let chat = chat.or(self.groups.written_to.filter(|_| message.is_none()));
        let (message, current) =
            (message.unwrap_or(MessageRef::LatestOf(self.core.config.name)), self.groups.current_chat());
        let chat = if let MessageRef::Id(_) = message { chat } else { chat.or(current) };
        // `!re` and `!info` keep the codes that they have for groups.
        let missing = match (&response, chat.or(current)) {
            (Response::GroupReply { .. } | Response::Info, _) | (Response::Reply(_), Some(_)) => {
                ErrorCode::BadCommand
            }
            (Response::Amend(_), _) if chat.is_some() || matches!(message, MessageRef::Id(_)) => {
                ErrorCode::NoSuchMessage
            }
            (Response::Amend(_) | Response::Reply(_), _) => ErrorCode::NoCurrentGroup,
        };
        if chat.is_none() && !matches!(message, MessageRef::Id(_)) {
            return self.core.error(
                re,
                missing,
                Sentence::advising("no current conversation", "use !w GROUP or !w @USER"),
            );
        }
        let is_behind = match chat {
            Some(chat) => self.is_history_behind(chat),
            None => self.core.groups.joined().any(|group| self.is_history_behind(Chat::Group(group))),
        };
        if is_behind || !self.responses.is_idle(&self.core) {
            let command = Command::People(PeopleCommand::Respond { chat, message: Some(message), response });
            return self.postpone(re, command);
        }
        let may_be_private = matches!(response, Response::GroupReply { names_group: false, .. });
        let lookup = Lookup { chat, message, hidden: self.core.people.blocked(), may_be_private };
        self.responses.begin(&mut self.core, re, lookup, response, missing);
    }

    /// Reports what the store has made of an amendment, and erases the same text from what waits to be sent or shown.
    pub(super) fn handle_review(&mut self, Review { original, quote, changes, erased, file, .. }: Review) {
        let (core, chat, id) = (&mut self.core, original.chat, original.id);
        for (id, content) in &erased {
            match chat {
                Chat::Group(group) => core.endpoint.replace_stored(group, *id, content),
                Chat::User(user) if user == original.from => core.replace_unshown(chat, *id, content),
                Chat::User(user) => {
                    if self.private.replace(user, *id, content) {
                        self.carrier.renew(core, user);
                    }
                }
            }
        }
        file.into_iter().for_each(|hash| self.files.withdraw(core, &original, hash));
        for (from, change) in changes {
            if !core.is_blocked(from, None) && !core.is_blocked(original.from, None) {
                core.emit(SessionEvent::Amended { chat, id, from, change, quote: quote.clone() });
            }
        }
    }

    /// Handles a note from the user with this key.
    pub(super) fn handle_note(&mut self, from: UserName, key: UserKey, note: Note) {
        let core = &mut self.core;
        match note {
            Note::KeyChange(statement) => match core.take_statement(*statement) {
                Ok(()) | Err(BadStatement::Repeated) => {}
                Err(why) => {
                    log::info!("ignored the news from {from} that {} has a new key: {why}", statement.name)
                }
            },
            _ if core.retirements.is_retired(key) => {
                log::info!("dropped a note from the retired key of {from}")
            }
            Note::Farewell(ids, words) => self.handle_farewell(from, key, &ids, &words),
            Note::Moved(ids, moved) => {
                if let Some(group) = core.group_with(&ids, key) {
                    self.facts.handle_moved(core, group, key, moved);
                }
            }
            Note::Name(name) if core.known_users.key(from) == Some(key) => {
                core.note_name(from, key, Stamp { micros: core.time_of_day(), name: Some(name) });
            }
            Note::Name(_) => {}
            Note::Facts(id, facts) => self.facts.receive(core, ReceivedFacts { from: key, id, facts }),
            Note::Removed(id) => self.facts.handle_removed(core, key, id),
        }
    }
}
