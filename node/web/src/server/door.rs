//! The server's part in letting people in: the host's commands, and the sockets of those who knock.
//!
//! A client that sends a group's code instead of a secret gets `door` (`group`, `title`, `host`, `knocked`). It sends `{"knock":"Pia"}`,
//! or `{"secret":"..."}` as a visitor of another group, and gets `error`, or `knocked` with a `secret` for later connections. `ready` or
//! `denied` follows when the host answers. A personal code gets `returned`, with a `secret` that replaces the visitor's earlier ones.

use decury::base::id::{GroupName, UserName};
use decury::base::time::Instant;
use decury_model::base::line_number::LineNumber;
use decury_model::groups::stay::Stays;
use decury_model::{
    Command, DoorRequest, ErrorCode, InputLine, Language, Notice, PeopleNotice, Sentence, SessionEvent,
};
use decury_tracker::stream_machine::StreamId;
use serde::Deserialize;
use serde_json::{Value, json};
use tungstenite::protocol::frame::coding::CloseCode;

use super::{Connection, HOST, PageServer, SeatId, Service, write};
use crate::page_json;
use crate::reception::{ANSWER_WITHIN, Entry, Refusal, Visitor};
use crate::visits::{Standing, Visits};

/// The ways in that are open.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Entrances {
    linked: bool,
    doors: Vec<GroupName>,
}

/// The only message that a socket at the door may send.
#[derive(Deserialize)]
#[serde(untagged)]
enum Knock {
    /// A visitor of another group names her secret.
    Visitor { secret: String },
    /// A new person types a name.
    Newcomer { knock: String },
}

impl<S: Service> PageServer<S> {
    /// Executes a command of the host. For an address, the server must listen in the network already.
    pub(crate) fn handle_request(&mut self, now: Instant, re: Option<u64>, request: DoorRequest) {
        let done = match request {
            DoorRequest::Visitors(group, is_on) => return self.set_entrance(re, Some(group), is_on),
            DoorRequest::Link(is_on) => return self.set_entrance(re, None, is_on),
            DoorRequest::Admit(name) => self.admit_visitor(now, re, &name),
            DoorRequest::Deny(name) => self.deny(re, &name),
        };
        if let Err((code, text)) = done {
            self.report_error(re, code, text);
        }
    }

    /// Shows or ends the code of a group's door, or else of the link.
    fn set_entrance(&mut self, re: Option<u64>, group: Option<GroupName>, is_on: bool) {
        let mut url = None;
        match group {
            _ if is_on => url = Some(self.access.url_for_others(&self.reception.open(group))),
            Some(group) => self.close_door(group, false),
            None => self.close_link(),
        }
        self.report(SessionEvent::Entrance { re, group, url });
    }

    /// Ends all codes and visitors' secrets, since a copy of the disk has them, and forgets the host's browsers.
    ///
    /// The host's pages on this computer stay connected and get a new secret, and so does the page that has asked.
    pub(crate) fn replace_secrets(&mut self, re: Option<u64>, secret: &[u8; 32]) {
        let asker = re.map(|re| LineNumber::split(re).front_end);
        self.access.renew(secret);
        let own = self.access.secret().to_owned();
        for group in Vec::from_iter(self.register().groups()) {
            self.close_door(group, false);
        }
        self.reception.end_secrets();
        for name in self.register().names() {
            self.shut_out(|it| {
                it.seat() == Some(Some(name)) || it.knock().is_some_and(|(_, its)| its == name)
            });
        }
        for stream in self.page_streams(|page| page.seat == HOST) {
            let Some(Connection::Page(page)) = self.connections.get(&stream) else { continue };
            if !page.is_local && asker != Some(page.number) {
                self.close(stream, CloseCode::Policy, "the key was replaced");
                continue;
            }
            let secret = if page.is_linked { self.reception.open(None) } else { own.clone() };
            self.say(stream, &json!({ "event": "secret", "secret": secret }));
        }
    }

    fn close_link(&mut self) {
        self.reception.close(None);
        for stream in self.page_streams(|page| page.is_linked) {
            self.close(stream, CloseCode::Policy, "the link has ended");
        }
    }

    /// Passes an event to the host's front ends.
    fn report(&mut self, event: SessionEvent) {
        if let Some(host) = self.seats.get_mut(&HOST) {
            host.lines.push_back(InputLine { re: None, command: Command::Report(Box::new(event)) });
        }
    }

    pub(crate) fn report_error(&mut self, re: Option<u64>, code: ErrorCode, text: Sentence) {
        self.report(SessionEvent::Error { re, code, id: None, text });
    }

    pub(crate) fn notify(&mut self, re: Option<u64>, notice: PeopleNotice) {
        self.report(SessionEvent::Notice { re, notice: Notice::People(notice) });
    }

    /// Whether `!admit` with this name shows a code.
    pub(crate) fn gets_personal_code(&self, typed: &str) -> bool {
        self.reception.find(typed).is_ok_and(|name| !self.reception.is_waiting(name))
    }

    fn admit_visitor(&mut self, now: Instant, re: Option<u64>, typed: &str) -> Result<(), Refusal> {
        let name = self.reception.find(typed)?;
        if !self.reception.is_waiting(name) {
            let code = self.reception.personal_code(now, name);
            self.report(SessionEvent::PersonalCode {
                re,
                user: name,
                url: self.access.url_for_others(&code),
            });
            return Ok(());
        }
        let absent = self.absent_visitors();
        let at_door = self.reception.name_at_door(name);
        let members =
            |group| self.seats.get(&HOST).map(|host| host.snapshot.members(group)).unwrap_or_default();
        let group = self.reception.admit(name, members, &absent)?;
        self.update_groups(name);
        self.notify(re, PeopleNotice::Admitted(group, name, at_door));
        self.let_in(now, name);
        Ok(())
    }

    /// Refuses a person's knock. Only without one does this end her visit.
    fn deny(&mut self, re: Option<u64>, typed: &str) -> Result<(), Refusal> {
        let name = self.reception.find(typed)?;
        let is_waiting = self.reception.is_waiting(name);
        self.dismiss(re, |it, until| it.name == name && until.is_some() == is_waiting);
        Ok(())
    }

    /// Returns the visitors who have no page open.
    fn absent_visitors(&self) -> Vec<UserName> {
        // A page stays at the door until its visitor's session has started.
        let is_hers = |it: &Connection, name| {
            it.seat() == Some(Some(name)) || it.knock().is_some_and(|(_, its)| its == name)
        };
        let is_absent = |name: &UserName| self.streams(|it| is_hers(it, *name)).is_empty();
        self.register().names().into_iter().filter(is_absent).collect()
    }

    /// Gives a seat the groups that the register has for it.
    fn update_groups(&mut self, name: UserName) {
        if let Some(seat) = self.seats.get_mut(&Some(name)) {
            seat.groups = Some(self.reception.register().groups_of(name));
        }
    }

    /// Closes sockets whose secrets have stopped working.
    fn shut_out(&mut self, matches: impl Fn(&Connection) -> bool) {
        self.flush();
        for stream in self.streams(matches) {
            self.say(stream, &json!({ "event": "denied" }));
            self.close(stream, CloseCode::Policy, "denied");
        }
    }

    /// Turns the sockets whose knocks are answered into pages, if the visitor's session runs.
    pub(super) fn let_in(&mut self, now: Instant, name: UserName) {
        if !self.seats.contains_key(&Some(name)) {
            return;
        }
        for group in self.register().groups_of(name) {
            for stream in self.streams(|it| it.knock() == Some((group, name))) {
                self.admit(now, stream, Some(name), false);
            }
        }
    }

    /// Gives a visitor's account to the browser that has her personal code.
    fn bring_back(&mut self, now: Instant, stream: StreamId, name: UserName) {
        let secret = self.reception.renew(name);
        self.shut_out(|it| it.seat() == Some(Some(name)));
        let group = self.register().groups_of(name).pop();
        self.say(stream, &json!({ "event": "returned", "group": group, "secret": secret }));
        if let Some(group) = group {
            self.notify(None, PeopleNotice::Admitted(group, name, None));
        }
        self.handle_secret(now, stream, &secret);
    }

    /// Ends a group's code, and refuses those who wait. With `is_final`, its visitors go too.
    fn close_door(&mut self, group: GroupName, is_final: bool) {
        self.reception.close(Some(group));
        self.dismiss(None, |it, until| it.group == group && (is_final || until.is_some()));
        let is_outside = |it: &Connection| matches!(it, Connection::Caller { group: its, name: None, .. } if *its == group);
        self.close_where(CloseCode::Policy, "the code has ended", is_outside);
    }

    /// Sends the matching visitors away, and refuses the matching knocks.
    pub(super) fn dismiss(&mut self, re: Option<u64>, matches: impl Fn(&Visitor, Option<Instant>) -> bool) {
        let admitted = self.register().names();
        let before = self.register().visitors().to_vec();
        for visitor @ &Visitor { name, group, .. } in &self.reception.dismiss(matches) {
            self.shut_out(|it| it.knock() == Some((group, name)));
            if self.register().groups_of(name).is_empty() {
                self.shut_out(|it| it.seat() == Some(Some(name)));
                self.seats.remove(&Some(name));
            } else if before.contains(visitor) {
                // The pages start anew, with the secret of a group that is left.
                self.update_groups(name);
                self.disconnect(Some(name));
            }
            let at_door = (!admitted.contains(&name)).then(|| visitor.display_name.clone());
            self.notify(re, PeopleNotice::Denied(group, name, at_door));
        }
    }

    /// Takes the host's present stays. Doors and visits do not pass on to a later one, which may be in another group.
    pub(crate) fn set_stays(&mut self, visits: &mut Visits, stays: Stays) {
        for group in visits.set_stays(stays) {
            self.close_door(group, true);
        }
        self.follow_stays(visits);
    }

    /// Ends the doors, knocks and visits whose groups the host does not have. Call this in every turn.
    pub(crate) fn follow_stays(&mut self, visits: &Visits) {
        for group in self.register().groups() {
            match visits.standing(group) {
                Standing::Open => {}
                Standing::Unknown => self.close_door(group, false),
                Standing::Ended => self.close_door(group, true),
            }
        }
    }

    /// Sends a visitor away who has left a group, or whom its admin has shut out.
    pub(super) fn watch(&mut self, seat: SeatId, event: &SessionEvent, is_typed: bool) {
        match (seat, event) {
            (Some(name), &SessionEvent::Left { group, .. }) if is_typed => {
                self.dismiss(None, |it, _| (it.group, it.name) == (group, name))
            }
            (HOST, SessionEvent::Notice { notice: Notice::People(notice), .. }) => match notice {
                PeopleNotice::Removed(group, user) => {
                    self.dismiss(None, |it, _| (it.group, it.name) == (*group, *user))
                }
                PeopleNotice::Secured(group, invited) => {
                    self.dismiss(None, |it, until| {
                        it.group == *group && until.is_none() && !invited.contains(&it.name)
                    });
                }
                _ => {}
            },
            _ => {}
        }
    }

    /// Handles the first message on a socket, if it is not the page's own secret.
    pub(super) fn handle_secret(&mut self, now: Instant, stream: StreamId, secret: &str) {
        let (group, name) = match self.reception.entry(secret) {
            None => return self.close(stream, CloseCode::Policy, "wrong secret"),
            Some(Entry::Link) => return self.admit(now, stream, HOST, true),
            Some(Entry::Visitor(name)) if self.seats.contains_key(&Some(name)) => {
                return self.admit(now, stream, Some(name), false);
            }
            Some(Entry::Visitor(_)) => return self.close(stream, CloseCode::Again, "the host is starting"),
            Some(Entry::Personal(name)) => return self.bring_back(now, stream, name),
            Some(Entry::Door(group)) => (group, None),
            Some(Entry::Knock(group, name)) => (group, Some(name)),
        };
        if let Some(Connection::Stranger { socket, .. }) = self.connections.remove(&stream) {
            self.connections
                .insert(stream, Connection::Caller { socket, until: now + ANSWER_WITHIN, group, name });
        }
        let language = self.language_of(stream);
        let host = self.seats.get(&HOST).map(|host| &host.snapshot);
        let (title, host) =
            (host.and_then(|host| host.title(group, language)), host.and_then(|host| host.own_name()));
        self.say(stream, &json!({ "event": "door", "group": group, "title": title, "host": host, "knocked": name.is_some() }));
    }

    /// Handles a message from a socket that has a group's code.
    pub(super) fn handle_knock(&mut self, now: Instant, stream: StreamId, group: GroupName, message: &str) {
        let knocked = match serde_json::from_str(message) {
            Ok(Knock::Visitor { secret }) => self.reception.knock_as_visitor(now, group, &secret),
            Ok(Knock::Newcomer { knock }) => {
                let mut names = self.members.get(&group).cloned().unwrap_or_default();
                // These are the host's name and the visitors', who may have changed theirs since they knocked.
                names.extend(self.seats.values().filter_map(|seat| seat.snapshot.own_name()));
                let is_taken = |name| self.seats.get(&HOST).is_some_and(|host| host.snapshot.knows(name));
                self.reception.knock(now, group, &knock, &names, is_taken)
            }
            Err(_) => return self.close(stream, CloseCode::Policy, "expected a knock"),
        };
        match knocked {
            Err((code, text)) => {
                let text = text.worded(&self.language_of(stream));
                self.say(stream, &json!({ "event": "error", "code": code, "text": text }))
            }
            Ok(Visitor { name, display_name, secret, .. }) => {
                if let Some(Connection::Caller { name: its, until, .. }) = self.connections.get_mut(&stream) {
                    (*its, *until) = (Some(name), now + ANSWER_WITHIN);
                }
                self.say(stream, &json!({ "event": "knocked", "secret": secret }));
                self.notify(None, PeopleNotice::Knock(group, name, display_name));
            }
        }
    }

    fn language_of(&mut self, stream: StreamId) -> Language {
        let socket = self.connections.get_mut(&stream).and_then(Connection::socket);
        socket.map(|socket| socket.options.language).unwrap_or_default()
    }

    /// Sends one line at once.
    pub(super) fn say(&mut self, stream: StreamId, line: &Value) {
        if let Some(socket) = self.connections.get_mut(&stream).and_then(Connection::socket) {
            socket.send(String::from_utf8(page_json::line_of(line)).unwrap_or_default());
            self.actions.extend(write(stream, socket.take_bytes()));
        }
    }

    /// Tells the host's own pages if the link or a door has opened or closed since the last call.
    pub(super) fn report_entrances(&mut self) {
        let register = self.reception.register();
        let entrances = Entrances { linked: register.has_link(), doors: register.doors().collect() };
        if entrances == self.entrances {
            return;
        }
        let line = page_json::line_of(
            &json!({ "event": "entrances", "linked": entrances.linked, "doors": entrances.doors }),
        );
        self.entrances = entrances;
        for page in self.connections.values_mut().filter_map(Connection::as_page) {
            if page.seat == HOST && page.socket.options.is_lean {
                page.unsent.extend(&line);
            }
        }
    }

    /// Returns what `ready` tells a page about the ways in.
    pub(super) fn about(&self, seat: SeatId, is_local: bool) -> Value {
        let register = self.reception.register();
        let mut about = match self.seats.get(&seat).and_then(|seat| seat.groups.as_ref()) {
            Some(groups) => {
                let host = self.seats.get(&HOST).and_then(|host| host.snapshot.me());
                json!({ "local": false, "visitor": { "group": groups.last(), "host": host }, "visits": groups })
            }
            None => json!({
                "local": is_local,
                "visitors": Vec::from_iter(register.visitors().iter().map(|it| json!({ "user": it.name, "group": it.group }))),
                "doors": Vec::from_iter(register.doors()),
                "linked": register.has_link(),
            }),
        };
        // A script cannot see the certificate, and the advice on notifications depends on it.
        about["self_signed"] = self.access.has_both_schemes.into();
        about
    }
}
