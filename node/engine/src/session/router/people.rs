//! Passes commands about people, and news about them, to the parts that handle these.

use decury::base::id::{GroupName, UserName};
use decury::identity::{KeyChange, UserKey};
use decury_model::payload::note::Note;
use decury_model::payload::stamp::Stamp;
use decury_model::people::choice::Choice;
use decury_model::records::journal_record::Lookup;
use decury_model::records::pin::{Pin, PinChange, PinState};
use decury_model::{
    Chat, Command, DisplayName, DoorRequest, ErrorCode, InvitationLine, JournalRecord, Management,
    MessageRef, Names, PeopleCommand, PeopleNotice, Response, Review, SessionEvent, is_alike,
};
use decury_model::{Sentence, sentence};

use super::dropping::Dropped;
use super::waiting_lines::GroupAction;
use crate::session::Session;
use crate::session::context::{DAY, Effect, Part as _, Recall};
use crate::session::facts::{Acceptance, Move, ReceivedFacts, Request};
use crate::session::people::BadStatement;
use crate::session::receipts::holdings::Holdings;

impl Session {
    /// Returns what people and groups are called now.
    pub fn names(&self) -> &Names {
        &self.groups.names
    }

    pub(super) fn route_people(&mut self, re: Option<u64>, command: PeopleCommand) {
        match command {
            PeopleCommand::Nick(name) => match self.check_visitors_name(name.as_ref()) {
                Ok(()) => self.set_nick(re, name),
                Err((code, text)) => self.core.error(re, code, text),
            },
            PeopleCommand::Block(user, is_on) => self.block(re, user, is_on),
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

    /// Checks a visitor's new name as the door has checked her first one. Others tell her apart by nothing else.
    fn check_visitors_name(&self, name: Option<&DisplayName>) -> Result<(), (ErrorCode, Sentence)> {
        if self.core.config.host.is_none() {
            return Ok(());
        }
        let name = name.ok_or_else(|| (ErrorCode::BadName, sentence!("a visitor needs a name")))?;
        if self.member_names().values().flatten().any(|other| is_alike(other, name.as_str())) {
            let text = sentence!("someone here has this name; add something, such as your surname");
            return Err((ErrorCode::NameTaken, text));
        }
        Ok(())
    }

    /// Sets the display name of this node's user.
    pub(super) fn set_nick(&mut self, re: Option<u64>, name: Option<DisplayName>) {
        let core = &mut self.core;
        let (user, me) = (core.config.name, core.me);
        core.update_people(|people| people.edit(user, me, |me| me.display_name.clone_from(&name)));
        self.devices.choices.choose(core, Choice::Nick(name.clone()));
        core.show_card();
        let is_ambiguous = core.people.names().shown().get(&user) != name.as_ref();
        core.report_change(re, PeopleNotice::Nick(name, is_ambiguous));
    }

    /// Notes once a day that a person writes here, so that none of the user's computers counts as unattended.
    pub(super) fn note_typed(&mut self) {
        let core = &mut self.core;
        let (user, me, now) = (core.config.name, core.me, core.time_of_day());
        let is_person = if self.is_aside { core.timeline.has_screens() } else { !core.config.input_can_wait };
        let is_noted = core.people.get(me).is_some_and(|me| me.typed_at.abs_diff(now) < DAY);
        if is_person && !is_noted && (self.is_aside || !core.config.is_unattended) {
            core.update_people(|people| people.edit(user, me, |me| me.typed_at = now));
        }
    }

    /// Blocks a user, or no longer.
    fn block(&mut self, re: Option<u64>, user: UserName, is_on: bool) {
        self.look_up(user);
        let core = &mut self.core;
        let user = core.people.current_name(user);
        match core.people.key(user).or_else(|| core.people.profile_key(user)) {
            Some(key) if key == core.me => {
                core.error(re, ErrorCode::BadCommand, sentence!("you are {user}, and can only block others"));
            }
            None => core.error(re, ErrorCode::NoSuchUser, sentence!("{user} has not been here yet")),
            Some(key) => self.set_blocked(re, user, key, is_on),
        }
    }

    /// Does the same for the user with this key.
    pub(super) fn set_blocked(&mut self, re: Option<u64>, name: UserName, key: UserKey, is_on: bool) {
        let core = &mut self.core;
        let user = core.people.name_of(name, key);
        // What the user has written during the block must not come by sync.
        if !is_on && core.people.is_blocked(user, Some(key)) {
            core.append(JournalRecord::Horizon { chat: Chat::User(user), sort_time: core.time_of_day() });
        }
        core.update_people(|people| people.edit(user, key, |person| person.is_blocked = is_on));
        core.report_change(re, PeopleNotice::Blocked(user, is_on));
        // That user may have chosen a group's title.
        self.facts.show_changes(core);
        if is_on {
            core.push(Effect::Recall(user, key, Recall::Blocked));
        }
    }

    /// Retires the key that a statement names.
    fn take_statement(&mut self, from: UserName, statement: KeyChange) {
        let core = &mut self.core;
        let (seen, latest) =
            (core.rosters.last_seen(statement.name.into(), statement.old), core.latest_time());
        match core.update_people(|people| people.take_statement(statement, seen, latest)) {
            Ok(()) | Err(BadStatement::Repeated) => {}
            Err(why) => {
                log::info!("ignored the news from {from} that {} has a new key: {why}", statement.name)
            }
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
            let removal = Management::Remove(core.people.name_of(name, key));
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
            Management::Visitors(is_on) => {
                core.emit(SessionEvent::Door { re, request: DoorRequest::Visitors(group, is_on) });
            }
            Management::Invite(user) => {
                if let Some(key) = core.people.key(user) {
                    facts.note_invited(core, group, key);
                }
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
        // An edit of a private line must reach neither the current group nor an open one.
        let written = if self.is_aside { self.groups.written_aside } else { self.groups.written_to };
        // A pin is always about the group that the user is in.
        let written = written.filter(|_| message.is_none() && response != Response::Pin);
        if let Some(written) = written.filter(|written| chat.is_some_and(|open| open != *written)) {
            let text = Sentence::advising(
                sentence!("your latest message went to {written}, so nothing was changed here"),
                sentence!("to change it, open that conversation first"),
            );
            return self.core.error(re, ErrorCode::BadCommand, text);
        }
        let chat = chat.or(written);
        let (message, current) =
            (message.unwrap_or(MessageRef::LatestOf(self.core.config.name)), self.groups.current_chat());
        let chat = if let MessageRef::Id(_) = message { chat } else { chat.or(current) };
        // `!re` and `!info` keep the codes that they have for groups.
        let missing = match (&response, chat.or(current)) {
            (Response::GroupReply { .. } | Response::Info, _) | (Response::Reply(_), Some(_)) => {
                ErrorCode::BadCommand
            }
            (Response::Amend(_) | Response::Pin, _)
                if chat.is_some() || matches!(message, MessageRef::Id(_)) =>
            {
                ErrorCode::NoSuchMessage
            }
            (Response::Amend(_) | Response::Pin | Response::Reply(_), _) => ErrorCode::NoCurrentGroup,
        };
        if chat.is_none() && !matches!(message, MessageRef::Id(_)) {
            return self.core.error(
                re,
                missing,
                Sentence::advising(
                    sentence!("no current conversation"),
                    sentence!("use !w GROUP or !w @USER"),
                ),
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
    pub(super) fn handle_review(&mut self, Review { original, quote, changes, erased, .. }: Review) {
        let (chat, id) = (original.chat, original.id);
        for (id, content) in &erased {
            self.drop_texts(chat, Dropped::Replaced(*id, content));
        }
        let core = &mut self.core;
        for (from, change) in changes {
            if !core.people.is_blocked(from, None) && !core.people.is_blocked(original.from, None) {
                core.emit(SessionEvent::Amended { chat, id, from, change, quote: quote.clone() });
            }
        }
    }

    /// Reports what the user sees of a pin's change, and lets sync bring its message to those who lack it.
    pub(super) fn handle_pin(&mut self, change: &PinChange) {
        let &PinChange { group, before, after, ref message, is_new_here } = change;
        let core = &mut self.core;
        if let Some(pin) = after {
            self.sync.handle_pin(core, group, pin);
        }
        let is_shown = |pin: &Pin| !core.people.is_blocked(pin.from, None);
        let [before, after] = [before, after].map(|pin| pin.filter(is_shown));
        let id = after.and_then(Pin::message);
        if id == before.and_then(Pin::message) {
            return;
        }
        let is_deliberate = |pin: &Pin| matches!(pin.state, PinState::Standing(_) | PinState::Unpinned);
        let from = after.filter(is_deliberate).map(|pin| pin.from);
        let message = message.as_ref().filter(|message| Some(message.id) == id);
        if is_new_here && let Some(message) = message {
            self.notifications.handle_pinned(core, Chat::Group(group), message);
        }
        let quoted = message.map(|it| (it.id, it.quote(|mark| core.people.names().knows_mark(mark))));
        core.emit(SessionEvent::Pinned { group, from, message: quoted });
    }

    /// Handles a note from the user with this key.
    pub(super) fn handle_note(&mut self, from: UserName, key: UserKey, note: Note) {
        let core = &mut self.core;
        match note {
            Note::KeyChange(statement) => self.take_statement(from, *statement),
            _ if core.people.is_retired(key) => {
                log::info!("dropped a note from the retired key of {from}")
            }
            Note::Farewell(ids, words, presence) => {
                self.handle_farewell(from, key, &ids, &words, presence.map(|it| *it))
            }
            Note::Presence(ids, presence) => self.handle_presence(None, &ids, *presence),
            Note::Holding(holding) => Holdings::handle_note(core, from, key, &holding),
            Note::Receipt(id) => core.push(Effect::Receipt(from, id)),
            Note::Handover(handover) => self.facts.take_handover(core, key, *handover),
            Note::NameTaken(id) => self.name_conflicts.handle_note(core, from, key, id),
            Note::Moved(ids, to, invited) => {
                if let Some(group) = core.group_with(&ids, key) {
                    self.facts.handle_moved(core, group, Move { by: key, ids: ids.to_vec(), to, invited });
                }
            }
            Note::Name(name) if core.people.key(from) == Some(key) => {
                core.take_stamp(from, key, Stamp { micros: core.time_of_day(), name: Some(name) });
            }
            Note::Name(_) => {}
            Note::Accepted(name, old, new) => {
                self.facts.handle_acceptance(core, Acceptance { from, by: key, name, old, new })
            }
            Note::Recanted(name, old, new) => {
                self.facts.handle_recantation(core, Acceptance { from, by: key, name, old, new })
            }
            Note::Facts(id, facts) => self.facts.receive(core, ReceivedFacts { from: key, id, facts }),
            Note::Removed(id) => self.facts.handle_removed(core, key, id),
        }
    }
}
