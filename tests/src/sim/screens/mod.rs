//! The screens of a simulated session: a quick and a slow one, whose user opens conversations, scrolls and reads.
//!
//! `probe` compares them with fresh ones, and `ledger` checks their marks of delivery.

mod ledger;
mod probe;

use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;

use decury::base::id::UserName;
use decury::base::rng::Rng;
use decury::base::time::Instant;
use decury_engine::rig::Rig;
use decury_engine::session::{FileFolders, Session, SessionConfig};
use decury_model::StoreTask;
use decury_model::messages::rows::Position;
use decury_model::timeline::{Request, Scene, ScreenId};

use super::checks::Violation;
use super::program::{HostContext, UserCommand};
use super::{HostId, World};
pub(super) use ledger::Ledger;
use probe::Probe;

/// The longest time that each screen takes to ask for its next update.
const DELAYS: [Duration; 2] = [Duration::ZERO, Duration::from_secs(3)];
const MOVES_WITHIN: Duration = Duration::from_secs(4);
/// It covers the longest pause between two reports of what a node has.
const MARKED_WITHIN: Duration = Duration::from_secs(60);
/// One update in this many is followed by a comparison.
const COMPARED_EVERY: u64 = 40;

/// A broken promise, and how it is broken.
type Verdict = Result<(), (&'static str, String)>;

/// Runs the world until these users, who are together, show as delivered all that the others have of their messages.
///
/// Their hosts must answer [`UserCommand::List`] with [`Screens::compare_soon`].
pub(super) fn await_marks(world: &mut World, ledger: &RefCell<Ledger>, hosts: &[HostId]) -> Verdict {
    let users: Vec<UserName> = hosts.iter().filter_map(|host| host.to_string().parse().ok()).collect();
    let mut pause = Duration::from_secs(1);
    loop {
        world.run_for(pause);
        ledger.borrow_mut().forget_marks();
        for &host in hosts {
            world.command(host, UserCommand::List);
        }
        world.run_for(Duration::from_millis(100));
        let verdict = ledger.borrow_mut().all_marked(&users);
        if verdict.is_ok() || pause >= MARKED_WITHIN || world.violation().is_some() {
            return verdict;
        }
        pause *= 4;
    }
}

#[derive(Clone, Default)]
struct Screen {
    scene: Scene,
    /// What it has asked for last.
    position: Option<Position>,
    /// When it will send the `Next` that it owes.
    next_at: Option<Instant>,
}

#[derive(Clone)]
pub(super) struct Screens {
    config: SessionConfig,
    /// The folders that the session has got. They show in the paths of files.
    pub(super) folders: Option<FileFolders>,
    ledger: Rc<RefCell<Ledger>>,
    rng: Rng,
    screens: [Screen; 2],
    /// Most sessions run without screens, as in line mode. Their copies still open some.
    are_open: bool,
    moves_at: Instant,
    must_compare: bool,
}

impl Screens {
    pub(super) fn new(config: &SessionConfig, ledger: Rc<RefCell<Ledger>>) -> Screens {
        let screen = Screen { next_at: Some(Instant::ZERO), ..Screen::default() };
        let mut rng = Rng::from_seed(!config.seed);
        Screens {
            config: config.clone(),
            folders: None,
            ledger,
            are_open: rng.chance(1, 3),
            rng,
            screens: [screen.clone(), screen],
            moves_at: Instant::ZERO,
            must_compare: false,
        }
    }

    fn user(&self) -> UserName {
        self.config.name
    }

    /// Notes a task as it leaves the session.
    pub(super) fn note_task(&self, task: &StoreTask) {
        self.ledger.borrow_mut().note_task(self.user(), task);
    }

    /// Notes tasks that are durable now.
    pub(super) fn note_commit(&self, tasks: &[StoreTask]) {
        self.ledger.borrow_mut().note_commit(self.user(), tasks);
    }

    /// Makes the next turn compare the screens, and read all marks.
    pub(super) fn compare_soon(&mut self) {
        self.must_compare = true;
        // Promised: "For a visitor, her page must have been connected since."
        self.are_open |= self.config.host.is_some();
    }

    /// Takes a turn.
    pub(super) fn attend(&mut self, rig: &mut Rig, context: &mut HostContext<'_>) {
        let mut verdict = if self.are_open { self.follow(&mut rig.session, context.now) } else { Ok(()) };
        if verdict.is_ok() && std::mem::take(&mut self.must_compare) && !rig.session.is_over() {
            let probe = Probe {
                rig: rig.clone(),
                screens: self.screens.to_vec(),
                folders: self.folders.clone(),
                now: context.now,
            };
            verdict = probe.check(&self.config, &mut self.ledger.borrow_mut());
        }
        if let Err((promise, what)) = verdict {
            let what = format!("at {}, {what}", context.host);
            context.history.violate(Violation { at: context.world_now, promise, what });
        }
    }

    fn follow(&mut self, session: &mut Session, now: Instant) -> Verdict {
        while let Some((id, update)) = session.poll_update() {
            let screen = &mut self.screens[id as usize];
            let next_at = now + self.rng.between(Duration::ZERO, DELAYS[id as usize]);
            if screen.next_at.replace(next_at).is_some() {
                return Err(("screens follow", format!("screen {id} has not asked for {update:?}")));
            }
            screen.scene.apply(update);
            self.ledger.borrow_mut().check(self.config.name, &screen.scene)?;
            self.must_compare |= self.rng.chance(1, COMPARED_EVERY);
        }
        for (id, screen) in (0..).zip(&mut self.screens) {
            if screen.next_at.take_if(|at| *at <= now).is_some() {
                session.handle_request(now, id, Request::Next);
            }
        }
        if self.moves_at <= now {
            let id = self.rng.below(2);
            if let Some(request) = self.next_move(id) {
                self.moves_at = now + self.rng.between(Duration::ZERO, MOVES_WITHIN);
                session.handle_request(now, id, request);
            }
        }
        Ok(())
    }

    fn next_move(&mut self, id: ScreenId) -> Option<Request> {
        let Screen { scene, position, .. } = &mut self.screens[id as usize];
        let rng = &mut self.rng;
        let end = Position {
            chat: scene.conversations.first()?.chat,
            around: None,
            reach: 1 + rng.below(12) as usize,
        };
        *position = match (rng.below(10), scene.window) {
            (0..=2, Some(_)) => return Some(Request::Watch(rng.chance(2, 3))),
            (3..=5, Some(window)) => {
                let item = pick(rng, &scene.items).filter(|item| item.at.is_some())?;
                Some(Position { around: Some(item.key), ..window.position })
            }
            (6, Some(_)) => None,
            (7, _) => Some(Position { chat: pick(rng, &scene.conversations)?.chat, ..end }),
            _ => Some(end),
        };
        Some(Request::Open(*position))
    }
}

fn pick<'a, T>(rng: &mut Rng, all: &'a [T]) -> Option<&'a T> {
    all.get(rng.below(all.len().max(1) as u64) as usize)
}
