//! What a seed decides about a household.

use decury::base::id::{GroupName, UserName};
use decury::base::limits::{HISTORY_MAX, STORE_MESSAGES};
use decury::base::rng::Rng;
use decury::order::Order;
use serde::{Deserialize, Serialize};

use super::DAY;
use crate::sim::HostId;

/// The founder invites and removes the others, and has a sound disk.
pub(super) const FOUNDER: HostId = HostId(0);

/// The member whose name a stranger has too.
pub(super) const NAMESAKE: HostId = HostId(3);

/// What tells the three Toms of the club apart.
pub(super) const SURNAMES: [&str; 3] = ["Miller", "Schmidt", "Weber"];

/// The settings that all hosts of a run share. Everything else is as `decury` has it without options.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Setup {
    pub(super) group: GroupName,
    pub(super) order: Order,
    /// The number of messages that a member keeps for catching up.
    pub(super) store: usize,
    /// How far each computer's clock is ahead, in seconds.
    pub(super) clocks: Vec<i64>,
    /// The member who is a program of the library.
    pub(super) library: Option<HostId>,
    /// The user who gets a second computer, which is the last one.
    pub(super) twin_of: Option<HostId>,
    /// The member whose program never ends.
    pub(super) always_on: Option<HostId>,
    pub(super) tracker: Option<HostId>,
    pub(super) has_backups: bool,
    /// The size of a text. Large ones make answers come in pieces.
    pub(super) size: usize,
    /// The percentage of datagrams that the network loses.
    pub(super) loss: u32,
    /// Whether people send files. Years that are pinned without them stay as they are.
    #[serde(default)]
    pub(super) has_files: bool,
    /// The same for conversations that people delete on ordinary evenings.
    #[serde(default)]
    pub(super) has_deletions: bool,
    /// Whether the file caches hold only a few photos.
    #[serde(default)]
    pub(super) has_small_caches: bool,
    /// Whether the user with a second computer also gets a third one, which is the last but one.
    #[serde(default)]
    pub(super) has_tablet: bool,
    /// Whether people pin messages on ordinary evenings.
    #[serde(default)]
    pub(super) has_pins: bool,
}

impl Setup {
    pub(super) fn draw(rng: &mut Rng) -> Setup {
        let twin_of = rng.chance(2, 3).then(|| HostId(rng.below(2) as usize));
        let has_tablet = twin_of.is_some() && rng.chance(1, 4);
        let hosts = 4 + rng.below(3) as usize + usize::from(twin_of.is_some()) + usize::from(has_tablet);
        let mut clocks: Vec<i64> = (0..hosts).map(|_| rng.below(600) as i64 - 300).collect();
        if rng.chance(1, 5) {
            let days = [400, -400][rng.below(2) as usize];
            clocks[rng.below(hosts as u64) as usize] = days * DAY.as_secs() as i64;
        }
        Setup {
            group: "g".parse().unwrap_or_else(|error| unreachable!("{error}")),
            order: [Order::Fifo, Order::Causal, Order::Total, Order::Safe][rng.below(4) as usize],
            store: if rng.chance(2, 3) { 3 + rng.below(12) as usize } else { STORE_MESSAGES },
            clocks,
            library: rng.chance(1, 4).then_some(HostId(2)),
            twin_of,
            always_on: rng.chance(1, 4).then(|| HostId(1 + rng.below(2) as usize)),
            tracker: rng.chance(1, 2).then_some(HostId(hosts)),
            has_backups: rng.chance(1, 2),
            size: if rng.chance(1, 8) { 9_000 } else { 0 },
            loss: rng.below(4) as u32,
            has_files: true,
            has_deletions: true,
            has_small_caches: rng.chance(3, 4),
            has_tablet,
            has_pins: true,
        }
    }

    /// Returns the people's computers.
    pub(super) fn hosts(&self) -> impl Iterator<Item = HostId> + use<> {
        (0..self.clocks.len()).map(HostId)
    }

    /// Returns the computer of someone who has the name of [`NAMESAKE`].
    pub(super) fn stranger(&self) -> HostId {
        HostId(self.clocks.len() + usize::from(self.tracker.is_some()))
    }

    /// Returns the computer of a thief's friend.
    pub(super) fn accomplice(&self) -> HostId {
        HostId(self.stranger().0 + 1)
    }

    pub(super) fn toms(&self) -> [HostId; 3] {
        [1, 2, 3].map(|place| HostId(self.accomplice().0 + place))
    }

    pub(super) fn club_pi(&self) -> HostId {
        HostId(self.toms()[2].0 + 1)
    }

    /// Returns the node of the club's visitor, which is the last host but for the programs that fill a group.
    pub(super) fn visitor(&self) -> HostId {
        HostId(self.club_pi().0 + 1)
    }

    /// Returns the people's computers, and those of the outsiders.
    pub(super) fn all_hosts(&self) -> impl Iterator<Item = HostId> + use<> {
        self.hosts().chain((self.stranger().0..=self.visitor().0).map(HostId))
    }

    /// Returns the member that is always on, unless it is the desktop of a person who also has a laptop.
    pub(super) fn pi(&self) -> Option<HostId> {
        self.always_on.filter(|host| self.twin_of != Some(*host))
    }

    pub(super) fn twin(&self) -> Option<HostId> {
        self.twin_of.and(self.hosts().last())
    }

    pub(super) fn tablet(&self) -> Option<HostId> {
        self.has_tablet.then(|| HostId(self.clocks.len() - 2))
    }

    /// Whether a host is a user's second or third computer.
    pub(super) fn is_further_computer(&self, host: HostId) -> bool {
        [self.twin(), self.tablet()].contains(&Some(host))
    }

    /// Returns the first computer of a host's user.
    pub(super) fn owner(&self, host: HostId) -> HostId {
        match self.twin_of {
            Some(owner) if self.is_further_computer(host) => owner,
            _ => host,
        }
    }

    pub(super) fn is_program(&self, host: HostId) -> bool {
        self.library == Some(host) || host > self.visitor()
    }

    /// Returns the name of a host's user.
    pub(super) fn name(&self, host: HostId) -> UserName {
        let user = if host == self.stranger() { NAMESAKE } else { self.owner(host) };
        let name = if self.toms().contains(&host) { "tom".to_owned() } else { user.to_string() };
        name.parse().unwrap_or_else(|error| unreachable!("{error}"))
    }

    pub(super) fn has_wrong_clock(&self) -> bool {
        self.clocks.iter().any(|ahead| ahead.unsigned_abs() > 3_600)
    }

    /// Returns the number of earlier messages that a newcomer gets.
    pub(super) fn history(&self) -> usize {
        self.store.min(HISTORY_MAX)
    }
}
