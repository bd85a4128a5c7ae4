//! Runs a group until it has outgrown its tables of senders, stored messages and duplicates, which are small here.
//!
//! On each *evening*, some users start their programs, catch up, write and end. All of them meet before a store has
//! dropped what one has missed, so nothing excuses a missing message or a reported gap. Only at the end does one user stay
//! away for too long.

mod host;

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::rc::Rc;
use std::time::Duration;

use decury::base::rng::Rng;
use decury::fault::{Fault, Ratio};
use decury::group::HistoryBounds;

use super::checks::Violation;
use super::host::Habits;
use super::network::NetworkRule;
use super::program::UserCommand;
use super::run::{RunOutcome, conduct_with};
use super::screens::{self, Ledger};
use super::{HostId, World};
use host::Reader;

const SUSPECT_AFTER: Duration = Duration::from_secs(2);
/// Time within which users meet, or get a message. It covers the membership's longest back-off.
const HAPPENS_WITHIN: Duration = Duration::from_secs(120);
/// Time in which an unwanted message or notice would come.
const SETTLES_WITHIN: Duration = Duration::from_millis(500);
/// Number of senders whose private messages a user recognises as duplicates. It lasts from one meeting to the next.
const PRIVATE_SENDERS: usize = 10;

/// A broken promise, and how it is broken.
type Verdict = Result<(), (&'static str, String)>;

/// Runs the evenings of a seed.
pub fn run(seed: u64, is_printed: bool) -> RunOutcome {
    let mut world = World::new(seed);
    if is_printed {
        world.trace(0, true);
    }
    let mut delivered = 0;
    let (outcome, _) = conduct_with(world, |world| {
        let mut run = AgeRun::new(seed, world);
        let verdict = run.all();
        delivered = run.readers.iter().map(|reader| reader.borrow().texts.len() as u64).sum();
        if let Err((promise, what)) = verdict {
            let what = format!("{what}, after {} texts; {:?}", run.texts, run.setup);
            world.history.violate(Violation { at: world.now(), promise, what });
        }
    });
    RunOutcome { delivered, ..outcome }
}

/// The settings that all hosts of a run share.
#[derive(Clone, Copy, Debug)]
struct Setup {
    /// The last user is the newcomer, who joins when the group is old.
    users: usize,
    order: &'static str,
    bounds: HistoryBounds,
    /// The size of a text. Large ones make history come in several parts.
    size: usize,
}

struct AgeRun<'a> {
    world: &'a mut World,
    rng: Rng,
    setup: Setup,
    readers: Vec<Rc<RefCell<Reader>>>,
    ledger: Rc<RefCell<Ledger>>,
    /// For each user who has joined, the first text that must arrive.
    floors: Vec<usize>,
    /// The number of texts to the group so far, and of private ones.
    texts: usize,
    private: usize,
}

impl AgeRun<'_> {
    fn new(seed: u64, world: &mut World) -> AgeRun<'_> {
        let mut rng = Rng::from_seed(!seed);
        let store = 12 + rng.below(5) as usize;
        let setup = Setup {
            users: 3 + rng.below(2) as usize,
            order: ["fifo", "causal", "total", "safe"][rng.below(4) as usize],
            bounds: HistoryBounds { store, digest: 1 + rng.below(6) as usize, senders: 4 * store },
            size: if rng.chance(1, 3) { 12_000 } else { 0 },
        };
        world.is_sealed = rng.chance(1, 2);
        let readers: Vec<Rc<RefCell<Reader>>> = (0..setup.users).map(|_| Rc::default()).collect();
        let ledger = Rc::<RefCell<Ledger>>::default();
        for reader in &readers {
            let ledger = Rc::clone(&ledger);
            let reader = Rc::clone(reader);
            let starter = move |boot| host::start(&boot, setup, reader.clone(), ledger.clone());
            world.add_host(Habits::default(), Rc::new(starter));
        }
        world.add_rule(NetworkRule::everywhere(Fault::Loss(Ratio(rng.below(6) as u32, 100))));
        AgeRun { world, rng, setup, readers, ledger, floors: vec![0; setup.users - 1], texts: 0, private: 0 }
    }

    fn all(&mut self) -> Verdict {
        self.grow_until(self.setup.bounds.senders * 5 / 4)?;
        let first_texts = self.admit_newcomer()?;
        self.grow_until(self.setup.bounds.senders * 2)?;
        let newcomer = HostId(self.setup.users - 1);
        let old_texts = self.readers[newcomer.0].borrow().texts.range(..self.floors[newcomer.0]).count();
        if old_texts != first_texts {
            return Err(("history for newcomers", format!("{newcomer} gets older texts after joining")));
        }
        // Reports of stored messages are for users with keys.
        if self.world.is_sealed {
            let members = self.members();
            self.meet(&members)?;
            screens::await_marks(self.world, &self.ledger, &members)?;
        }
        self.stay_away()
    }

    fn members(&self) -> Vec<HostId> {
        (0..self.floors.len()).map(HostId).collect()
    }

    /// Runs evenings until the group has had this many senders. Each stay writes one text.
    fn grow_until(&mut self, senders: usize) -> Verdict {
        while self.texts < senders {
            let room_ends = self.texts + self.setup.bounds.store;
            self.evening(self.members())?;
            while self.texts + self.floors.len() <= room_ends {
                let mut present = self.members();
                present.retain(|_| self.rng.chance(2, 5));
                self.evening(present)?;
            }
        }
        Ok(())
    }

    /// Lets the newcomer join while all are there. Returns how many texts it gets.
    fn admit_newcomer(&mut self) -> Result<usize, (&'static str, String)> {
        self.meet(&self.members())?;
        let newcomer = HostId(self.floors.len());
        self.floors.push(self.texts);
        self.meet(&self.members())?;
        let store = self.setup.bounds.store;
        self.wait("history for newcomers", newcomer, |reader| reader.texts.len() >= store)?;
        // If it has founded the group before it met the others, it reports what they no longer store.
        self.readers[newcomer.0].borrow_mut().has_gap = false;
        Ok(self.readers[newcomer.0].borrow().texts.len())
    }

    /// Lets one user miss more than a store holds. It must get the rest, and be told.
    fn stay_away(&mut self) -> Verdict {
        self.evening(self.members())?;
        let [writer, absent] = [HostId(0), HostId(1)];
        for _ in 0..=self.setup.bounds.store {
            self.evening(vec![writer])?;
        }
        self.floors[absent.0] = self.texts - self.setup.bounds.store;
        self.meet(&[writer, absent])?;
        self.wait("gaps are reported", absent, |reader| reader.has_gap)
    }

    fn evening(&mut self, mut present: Vec<HostId>) -> Verdict {
        present.sort_by_cached_key(|_| self.rng.bits());
        self.meet(&present)?;
        for &writer in &present {
            let text = self.texts;
            self.texts += 1;
            self.type_line(writer, format!("{text}{}", ".".repeat(self.setup.size)));
            for &reader in &present {
                self.wait("delivery", reader, |reader| reader.texts.contains_key(&text))?;
            }
        }
        if let Some(&writer) = present.iter().find(|&&host| host != HostId(0) && present.contains(&HostId(0)))
        {
            let text = self.private;
            self.private += 1;
            self.type_line(writer, format!("!p {} {text}", HostId(0)));
            self.wait("private messages", HostId(0), |reader| reader.private.contains_key(&text))?;
            // The receipt is still on its way, so the next run sends the text again.
            self.world.kill(writer);
        }
        for &host in &present {
            self.check(host)?;
        }
        for &host in &present {
            if self.rng.chance(1, 2) { self.world.kill(host) } else { self.world.quit(host) }
        }
        self.world.run_until(HAPPENS_WITHIN, |world| present.iter().all(|&host| !world.is_up(host)));
        Ok(())
    }

    /// Starts these users' programs. Each must then get all texts that any of them has.
    fn meet(&mut self, present: &[HostId]) -> Verdict {
        let mut texts = BTreeSet::new();
        for &host in present {
            texts.extend(self.readers[host.0].borrow().texts.keys().copied());
            if !self.world.is_up(host) {
                self.world.start(host);
                self.type_line(host, format!("!j g {}", self.setup.order));
                // So some users return to a view, and others merge.
                self.world.run_for(Duration::from_millis(self.rng.below(2) * self.rng.below(1_500)));
            }
        }
        for &host in present {
            self.wait("one view", host, |reader| reader.view.is_some_and(|(_, size)| size == present.len()))?;
            for text in texts.range(self.floors[host.0]..) {
                self.wait("catching up", host, |reader| reader.texts.contains_key(text)).map_err(
                    |(promise, _)| (promise, format!("{host} never gets text {text} from {present:?}")),
                )?;
            }
        }
        self.world.run_for(SETTLES_WITHIN);
        Ok(())
    }

    fn check(&self, host: HostId) -> Verdict {
        let reader = self.readers[host.0].borrow();
        if let Some((text, _)) = reader.texts.iter().chain(&reader.private).find(|&(_, &times)| times > 1) {
            return Err(("no duplication", format!("{host} shows text {text} twice")));
        }
        if reader.has_gap {
            return Err(("gaps are true", format!("{host} reports a gap, but lacks nothing")));
        }
        Ok(())
    }

    fn wait(&mut self, promise: &'static str, host: HostId, is_done: impl Fn(&Reader) -> bool) -> Verdict {
        let reader = &self.readers[host.0];
        if self.world.run_until(HAPPENS_WITHIN, |_| is_done(&reader.borrow())) {
            return Ok(());
        }
        Err((promise, format!("{host} waits in vain")))
    }

    fn type_line(&mut self, host: HostId, line: String) {
        let group = "g".parse().unwrap_or_else(|error| unreachable!("{error}"));
        self.world.command(host, UserCommand::Send { group, payloads: vec![line.into()] });
    }
}
