//! One rule of the simulated network: the links it applies to, and its effect on datagrams.

use std::fmt;
use std::rc::Rc;
use std::time::Duration;

use decury::fault::{Fault, Ratio};
use decury::wire::{Frame, Section};
use serde::ser::Error as _;
use serde::{Deserialize, Serialize, Serializer};

use crate::sim::frames::FrameKind;
use crate::sim::host_id::HostId;

/// A set of hosts.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Hosts(u64);

impl Hosts {
    /// All hosts.
    pub const ALL: Hosts = Hosts(u64::MAX);

    /// Only this host.
    pub fn one(host: HostId) -> Hosts {
        Hosts(1 << (host.0 % 64))
    }

    /// These hosts.
    pub fn of(hosts: &[HostId]) -> Hosts {
        hosts.iter().fold(Hosts(0), |all, host| all.and(*host))
    }

    /// These hosts and one more.
    #[must_use]
    pub fn and(self, host: HostId) -> Hosts {
        Hosts(self.0 | Hosts::one(host).0)
    }

    /// All other hosts.
    #[must_use]
    pub fn others(self) -> Hosts {
        Hosts(!self.0)
    }

    /// Whether this host is in the set.
    pub fn has(self, host: HostId) -> bool {
        self.0 & Hosts::one(host).0 != 0
    }
}

impl From<HostId> for Hosts {
    fn from(host: HostId) -> Hosts {
        Hosts::one(host)
    }
}

impl<const N: usize> From<[HostId; N]> for Hosts {
    fn from(hosts: [HostId; N]) -> Hosts {
        Hosts::of(&hosts)
    }
}

impl fmt::Debug for Hosts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let listed = |hosts: Hosts| (0..64).map(HostId).filter(move |host| hosts.has(*host));
        match self.0 {
            u64::MAX => f.write_str("all"),
            bits if bits.count_ones() > 32 => {
                write!(f, "all but {:?}", listed(self.others()).collect::<Vec<_>>())
            }
            _ => f.debug_list().entries(listed(*self)).finish(),
        }
    }
}

/// A fault on certain links.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct NetworkRule {
    /// The hosts that send the datagrams.
    pub from: Hosts,
    /// The hosts that receive them.
    pub to: Hosts,
    /// The effect on these datagrams.
    pub effect: Effect,
}

/// The effect of a rule.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Effect {
    /// A fault of a bad network.
    Fault(Fault),
    /// All datagrams that match the rule share one line of limited capacity. A datagram that finds its queue
    /// full is lost.
    Narrow {
        /// Number of bytes that the line carries in a millisecond.
        carries: u64,
        /// Number of bytes that may wait.
        queue: u64,
    },
    /// A router in front of a host lets datagrams in only from hosts to which it has sent one lately. The rule must
    /// cover both directions.
    Router {
        /// The host behind it.
        inside: HostId,
        /// The time after which it forgets a datagram that went out.
        forgets_after: Duration,
    },
    /// All datagrams are lost in the first half of each period.
    Flapping {
        /// The time from one outage to the next.
        period: Duration,
    },
    /// Relayed datagrams are lost.
    NoRelay,
    /// IP multicast is lost.
    NoMulticast,
    /// An action applies to certain frames.
    Frames {
        /// The frames.
        filter: FrameFilter,
        /// The share of the datagrams with such frames that is affected.
        ratio: Ratio,
        /// The action.
        action: FrameAction,
    },
}

/// An action that applies to frames.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum FrameAction {
    /// The frames are lost.
    Drop,
    /// The frames are held back until the rule is removed.
    Hold,
    /// The frames pass and are counted.
    Watch,
}

type Predicate = dyn Fn(Option<Section>, &Frame<'_>) -> bool;

/// Selects frames. Only a filter for one kind can be stored in a plan.
#[derive(Clone, Deserialize)]
#[serde(from = "FrameKind")]
pub struct FrameFilter {
    what: String,
    wants: Rc<Predicate>,
    /// The kind, if it selects all frames of one kind and nothing else.
    pub(super) kind: Option<FrameKind>,
}

impl FrameFilter {
    /// Selects frames of one kind.
    pub fn kind(kind: FrameKind) -> FrameFilter {
        let filter = FrameFilter::new(format!("{kind:?}"), move |_, frame| FrameKind::of(frame) == kind);
        FrameFilter { kind: Some(kind), ..filter }
    }

    /// Selects frames of any of these kinds.
    pub fn kinds(kinds: &[FrameKind]) -> FrameFilter {
        let kinds = kinds.to_vec();
        FrameFilter::new(format!("{kinds:?}"), move |_, frame| kinds.contains(&FrameKind::of(frame)))
    }

    /// Selects frames for which `wants` returns true; `what` describes them.
    pub fn new(
        what: impl Into<String>,
        wants: impl Fn(Option<Section>, &Frame<'_>) -> bool + 'static,
    ) -> FrameFilter {
        FrameFilter { what: what.into(), wants: Rc::new(wants), kind: None }
    }

    pub(super) fn wants(&self, section: Option<Section>, frame: &Frame<'_>) -> bool {
        (self.wants)(section, frame)
    }
}

impl From<FrameKind> for FrameFilter {
    fn from(kind: FrameKind) -> FrameFilter {
        FrameFilter::kind(kind)
    }
}

impl Serialize for FrameFilter {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.kind.ok_or_else(|| S::Error::custom(format!("{self:?} is a function")))?.serialize(serializer)
    }
}

impl fmt::Debug for FrameFilter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.what)
    }
}

impl NetworkRule {
    /// Applies an effect to the link from one host to another, in this direction.
    pub fn on(from: HostId, to: HostId, effect: impl Into<Effect>) -> NetworkRule {
        NetworkRule { from: Hosts::one(from), to: Hosts::one(to), effect: effect.into() }
    }

    /// Applies an effect to all links.
    pub fn everywhere(effect: impl Into<Effect>) -> NetworkRule {
        NetworkRule { from: Hosts::ALL, to: Hosts::ALL, effect: effect.into() }
    }

    /// Returns the rules that separate each of these sides from all other hosts.
    pub fn partition(sides: &[Hosts]) -> Vec<NetworkRule> {
        let cut = |side: &Hosts| [(*side, side.others()), (side.others(), *side)];
        sides
            .iter()
            .flat_map(cut)
            .map(|(from, to)| NetworkRule { from, to, effect: Fault::Cut.into() })
            .collect()
    }
}

impl Effect {
    /// Whether the effect leaves the hosts' ability to hear each other intact.
    pub(super) fn is_harmless(&self) -> bool {
        match self {
            Effect::Fault(fault) => matches!(fault, Fault::Duplicate(..) | Fault::Late(..)),
            Effect::Frames { action, .. } => *action == FrameAction::Watch,
            Effect::NoMulticast => true,
            Effect::Narrow { .. } | Effect::Router { .. } | Effect::Flapping { .. } | Effect::NoRelay => {
                false
            }
        }
    }
}

impl From<Fault> for Effect {
    fn from(fault: Fault) -> Effect {
        Effect::Fault(fault)
    }
}

impl Effect {
    /// Loses these frames.
    pub fn drop(filter: FrameFilter) -> Effect {
        Effect::Frames { filter, ratio: Ratio(1, 1), action: FrameAction::Drop }
    }

    /// Holds these frames back.
    pub fn hold(filter: FrameFilter) -> Effect {
        Effect::Frames { filter, ratio: Ratio(1, 1), action: FrameAction::Hold }
    }

    /// Counts these frames.
    pub fn watch(filter: FrameFilter) -> Effect {
        Effect::Frames { filter, ratio: Ratio(1, 1), action: FrameAction::Watch }
    }
}
