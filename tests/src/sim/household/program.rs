//! A member who is a program of the library: an endpoint, without a session and without a disk.
//!
//! It takes the same lines as a person's computer, as far as a program can: `!j` with an invitation, `!e`, `!p` and plain text.

use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;

use bytes::Bytes;
use decury::base::id::GroupName;
use decury::base::stamp;
use decury::base::time::Instant;
use decury::endpoint::{Config, DirectKind, Endpoint, Event, Message, Protection};
use decury::group::HistoryBounds;
use decury::machine::{Machine, Wakeup};
use decury_model::{Chat, Invitation};

use super::Verdict;
use super::diary::Diary;
use super::setup::Setup;
use crate::sim::HostId;
use crate::sim::checks::Violation;
use crate::sim::program::{Boot, Disk, HostContext, HostProgram, UserCommand};

/// The time after which it tries again to enter a group that has refused it.
const AGAIN_AFTER: Duration = Duration::from_secs(5);

#[derive(Clone)]
struct Program {
    setup: Rc<Setup>,
    diary: Rc<RefCell<Diary>>,
    host: HostId,
    endpoint: Endpoint,
    enters_at: Option<Instant>,
    is_quitting: bool,
}

/// Starts the program, which enters the groups whose invitations it has been given. `epoch` is the time of day at its clock's zero.
pub(super) fn start(
    boot: Boot,
    setup: Rc<Setup>,
    diary: Rc<RefCell<Diary>>,
    epoch: Duration,
) -> Box<dyn HostProgram> {
    let Protection::Sealed(keys) = &boot.protection else { unreachable!("households encrypt") };
    diary.borrow_mut().begin_program(boot.host, keys.certificate().user);
    let mut config =
        Config { protection: boot.protection, seed: boot.seed, ..Config::new(boot.name, [0; 32]) };
    config.addresses.push(boot.host.address());
    let mut endpoint = Endpoint::new(config, boot.now);
    endpoint.show_clock(boot.now, epoch.as_micros() as u64);
    endpoint.rest_when_idle();
    endpoint.set_history_bounds(HistoryBounds { store: setup.store, ..HistoryBounds::default() });
    for peer in setup.hosts().filter(|&peer| peer != boot.host) {
        endpoint.add_peer(boot.now, peer.address());
    }
    Box::new(Program {
        setup,
        diary,
        host: boot.host,
        endpoint,
        enters_at: Some(boot.now),
        is_quitting: false,
    })
}

impl Program {
    fn enter(&mut self, now: Instant) {
        for (&group, &opening) in &self.diary.borrow().users[self.host.0].openings {
            // An error means that it is in the group, or still leaves it under another key.
            _ = self.endpoint.open(now, group, opening);
        }
    }

    fn execute(&mut self, now: Instant, line: &str) {
        let mut diary = self.diary.borrow_mut();
        diary.note_typed(self.host, line.as_bytes());
        match line.split_once(' ') {
            Some(("!j", invitation)) => {
                let Ok(invitation) = invitation.parse::<Invitation>() else { unreachable!("{line}") };
                diary.note_opening(self.host, &invitation);
                _ = self.endpoint.leave(now, invitation.group);
                self.enters_at = Some(now);
            }
            Some(("!e", group)) => {
                let Ok(group) = group.parse() else { unreachable!("{line}") };
                diary.users[self.host.0].openings.remove(&group);
                _ = self.endpoint.leave(now, group);
            }
            Some(("!p", rest)) => {
                let Some((user, text)) = rest.split_once(' ') else { unreachable!("{line}") };
                // A program can only write to a member who is there.
                if let Some(node) = user.parse().ok().and_then(|user| self.endpoint.find(user))
                    && let Some(tag) = self.endpoint.common_tag(node.incarnation)
                {
                    _ = self.endpoint.send_private(
                        now,
                        &node,
                        tag.encode(DirectKind::Message, text.as_bytes()),
                    );
                }
            }
            _ if line.starts_with('!') => {}
            _ => {
                if let Ok(id) =
                    self.endpoint.send(now, self.setup.group, Bytes::from(decury::chat::text(line)))
                {
                    diary.note_sent(self.host, id);
                }
            }
        }
    }

    fn handle_event(&mut self, now: Instant, event: Event) -> Verdict {
        let (mut diary, name) = (self.diary.borrow_mut(), self.setup.name(self.host));
        match event {
            Event::Joined { group, view } | Event::View { group, view, .. } if group == self.setup.group => {
                return diary.note_view(self.host, &view);
            }
            Event::Left { group, .. } => {
                if group == self.setup.group {
                    diary.end_stay(self.host);
                }
                self.enters_at = Some(now);
            }
            Event::Refused { .. } => self.enters_at = Some(now + AGAIN_AFTER),
            Event::Message(message) => {
                let Message { group, id, ref payload, .. } = message;
                diary.ledger.borrow_mut().note_read_by_program(name, Chat::Group(group), id, payload.clone());
                let sort_time = self.endpoint.label(group, id).and_then(|label| stamp::sort_time(label));
                return diary.note_read_by_program(&self.setup, self.host, &message, sort_time);
            }
            Event::Private { from, id, payload, .. } => {
                self.endpoint.accept_private(now, id);
                let text = decury_model::payload::text(Chat::User(from), &payload);
                diary.ledger.borrow_mut().note_read_by_program(name, Chat::User(from), id, payload);
                return diary.note_text(&self.setup, self.host, &text);
            }
            _ => {}
        }
        Ok(())
    }
}

impl HostProgram for Program {
    fn machine(&mut self) -> Option<&mut dyn Machine> {
        Some(&mut self.endpoint)
    }

    fn endpoint(&self) -> Option<&Endpoint> {
        Some(&self.endpoint)
    }

    fn command(&mut self, command: UserCommand, context: &mut HostContext<'_>) {
        match command {
            UserCommand::Send { payloads, .. } => {
                for line in payloads {
                    self.execute(context.now, &String::from_utf8_lossy(&line));
                }
            }
            UserCommand::Quit => {
                self.is_quitting = true;
                for listing in self.endpoint.listings() {
                    _ = self.endpoint.leave(context.now, listing.name);
                }
            }
            _ => {}
        }
    }

    fn attend(&mut self, context: &mut HostContext<'_>) -> bool {
        let mut has_worked = false;
        while let Some(event) = self.endpoint.poll_event() {
            has_worked = true;
            if let Err((promise, what)) = self.handle_event(context.now, event) {
                let what = format!("{what}; {:?}", self.setup);
                context.history.violate(Violation { at: context.world_now, promise, what });
            }
        }
        if self.enters_at.take_if(|at| *at <= context.now).is_some() && !self.is_quitting {
            self.enter(context.now);
            has_worked = true;
        }
        has_worked
    }

    fn has_ended(&self) -> bool {
        self.is_quitting && self.endpoint.listings().is_empty()
    }

    /// The world asks for the disk when the program has ended.
    fn disk(&self) -> Option<Disk> {
        self.diary.borrow_mut().end_stay(self.host);
        None
    }

    fn wakeup(&self) -> Option<Wakeup> {
        Some(Wakeup { at: self.enters_at?, reason: "the program enters its groups" })
    }

    fn wants(&self, _: GroupName) -> bool {
        true
    }

    fn status(&self) -> String {
        format!("a program in {:?}", self.diary.borrow().users[self.host.0].view)
    }

    fn boxed_clone(&self) -> Box<dyn HostProgram> {
        Box::new(self.clone())
    }
}
