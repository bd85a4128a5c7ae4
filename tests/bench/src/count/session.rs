//! Ten sessions on the rig, with the parser, the store and JSON mode, in one thread and in virtual time.

use std::error::Error;
use std::io;
use std::time::Duration;

use decury::endpoint::Protection;
use decury::identity::{NodeKeys, UserSecret};
use decury::{Instant, Machine as _, Transmit};
use decury_engine::rig::{NodeDisk, Rig};
use decury_engine::session::SessionConfig;
use decury_model::json_mode::JsonMode;
use decury_model::{FrontEnd as _, SessionEvent};

use super::group::{MEMBERS, address};
use super::{Work, counted};

const EPOCH: u64 = 1_800_000_000_000_000;
/// The time between two turns of a member, and the lines that it reads in each.
const TURN: Duration = Duration::from_millis(5);
const LINES: usize = 32;

struct Sessions {
    rigs: Vec<Rig>,
    inboxes: Vec<Vec<(usize, Transmit)>>,
    now: Instant,
    work: Work,
}

/// All members send lines of 64 bytes. The unit is one delivery at one member.
pub(super) fn in_json_mode() -> Result<Work, Box<dyn Error>> {
    let mut sessions = Sessions::form(false)?;
    sessions.flood(10_000)?;
    counted(&mut || sessions.flood(30_000))
}

/// The members take turns to send a line of 64 bytes. The unit is all that all members do for one line.
pub(super) fn lone(rests: bool) -> Result<Work, Box<dyn Error>> {
    let mut sessions = Sessions::form(rests)?;
    sessions.talk(20)?;
    counted(&mut || sessions.talk(100))
}

fn start(member: usize, rests: bool) -> Result<Rig, Box<dyn Error>> {
    let (name, user) = (format!("m{member}").parse()?, UserSecret::from_bytes(&[member as u8 + 1; 32]));
    let keys = NodeKeys::new(&user, name, [member as u8; 32]);
    let config = SessionConfig {
        addresses: [address(member)].into_iter().collect(),
        port: address(member).port(),
        peers: (0..member).map(|earlier| address(earlier).into()).collect(),
        seed: member as u64,
        rests,
        ..SessionConfig::new(name, Protection::Sealed(Box::new(keys)))
    };
    let mut rig = Rig::start(config, NodeDisk::new(name, &user), Instant::ZERO);
    rig.session.set_epoch(Instant::ZERO, EPOCH);
    rig.session.set_receive_buffer(4 << 20);
    Ok(rig)
}

impl Sessions {
    fn form(rests: bool) -> Result<Sessions, Box<dyn Error>> {
        let rigs = (0..MEMBERS).map(|member| start(member, rests)).collect::<Result<_, _>>()?;
        let inboxes = vec![Vec::new(); MEMBERS];
        let mut sessions = Sessions { rigs, inboxes, now: Instant::ZERO, work: Work::default() };
        for member in 0..MEMBERS {
            sessions.pass(40)?;
            sessions.rigs[member].type_line(sessions.now, b"!j race total");
        }
        sessions.pass(1_000)?;
        let race = "race".parse()?;
        if sessions.rigs[0].session.endpoint().view(race).is_none_or(|view| view.members.len() < MEMBERS) {
            return Err("the sessions have formed no group".into());
        }
        Ok(sessions)
    }

    /// Sends one line in each turn. Only a member with a reason wakes, and each store commits every 50 ms.
    fn talk(&mut self, lines: usize) -> Result<Work, Box<dyn Error>> {
        self.work = Work::default();
        for line in 0..lines {
            self.now += TURN;
            let sender = line % MEMBERS;
            self.rigs[sender].type_line(self.now, &[b'x'; 64]);
            self.exchange(sender)?;
            self.turn((line + MEMBERS / 2) % MEMBERS)?;
            for member in 0..MEMBERS {
                if self.rigs[member].session.poll_timeout().is_some_and(|wakeup| wakeup.at <= self.now) {
                    self.exchange(member)?;
                }
            }
            while let Some(member) = self.inboxes.iter().position(|inbox| !inbox.is_empty()) {
                self.exchange(member)?;
            }
        }
        if self.work.units != (lines * MEMBERS) as u64 {
            return Err("a line has not reached all members".into());
        }
        Ok(Work { units: lines as u64, ..self.work })
    }

    fn flood(&mut self, units: u64) -> Result<Work, Box<dyn Error>> {
        self.work = Work::default();
        while self.work.units < units {
            for rig in &mut self.rigs {
                for _ in 0..LINES {
                    if rig.session.wants_input() {
                        rig.type_line(self.now, &[b'x'; 64]);
                    }
                }
            }
            self.pass(1)?;
        }
        Ok(self.work)
    }

    fn pass(&mut self, turns: usize) -> io::Result<()> {
        for _ in 0..turns {
            self.now += TURN;
            (0..MEMBERS).try_for_each(|member| self.turn(member))?;
        }
        Ok(())
    }

    /// Does what the program's loop and its store do after a wake-up.
    fn turn(&mut self, member: usize) -> io::Result<()> {
        self.exchange(member)?;
        while self.rigs[member].commit(self.now) {
            self.send_and_show(member)?;
        }
        Ok(())
    }

    /// Does what the loop alone does.
    fn exchange(&mut self, member: usize) -> io::Result<()> {
        let (now, session) = (self.now, &mut self.rigs[member].session);
        for (from, mut transmit) in std::mem::take(&mut self.inboxes[member]) {
            for datagram in transmit.datagrams_mut() {
                session.handle_datagram(now, address(from), datagram);
            }
        }
        if session.poll_timeout().is_some_and(|wakeup| wakeup.at <= now) {
            session.handle_timeout(now);
        }
        self.send_and_show(member)
    }

    fn send_and_show(&mut self, member: usize) -> io::Result<()> {
        let (now, rig) = (self.now, &mut self.rigs[member]);
        let mut output = JsonMode::new(io::BufWriter::new(io::sink()));
        loop {
            while let Some(transmit) = rig.session.poll_transmit(now) {
                self.work.add(&transmit);
                if let Some(to) = (0..MEMBERS).find(|&other| address(other) == transmit.to) {
                    self.inboxes[to].push((member, transmit));
                }
            }
            let mut has_shown = false;
            while let Some(event) = rig.poll_event(now) {
                self.work.units += u64::from(matches!(event, SessionEvent::Message(_)));
                output.show(EPOCH + now.as_micros(), &event)?;
                has_shown = true;
            }
            rig.show();
            if !has_shown {
                return Ok(());
            }
        }
    }
}
