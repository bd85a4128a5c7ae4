//! Deliberate faults, which act on arriving UDP datagrams before the protocol sees them.
//!
//! The rules in force are [`FaultRule`]s. They have the same effect as in the simulator's network
//! (`decury::fault`), and use a seeded generator. Delayed datagrams wait here in the order of their arrival to
//! come. Their total size is limited. Datagrams beyond the limit are lost, as in a real network.
//!
//! A rule stands for one link, so it matches the source address: a datagram that bob relays for ann counts as bob's. The
//! first datagram from an unknown address therefore escapes `from=NAME`.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use decury::base::address::outside_node;
use decury::base::id::{Incarnation, UserName};
use decury::base::limits::PEERS_MAX;
use decury::base::recent::Recent;
use decury::base::rng::Rng;
use decury::base::time::Instant;
use decury::fault::Fate;
use decury::machine::Wakeup;
use decury::mesh::longest_trip;
use decury_model::{ErrorCode, FaultChange, FaultRule, FaultSource, Notice, SessionEvent, english};

use crate::session::context::{Core, Part};

/// Largest number of rules in force at the same time.
pub(crate) const RULES_MAX: usize = 32;
/// Largest total size of delayed datagrams, each counted with [`OVERHEAD`].
const WAITING_BYTES: usize = 32 * 1024 * 1024;
/// Memory for a delayed datagram beside its bytes.
const OVERHEAD: usize = 128;

/// The faults of one node, and the datagrams that they delay.
#[derive(Clone, Debug)]
pub(crate) struct FaultInjector {
    rules: Vec<FaultRule>,
    rng: Rng,
    /// Delayed datagrams by time of arrival, then by number. Those due at the same instant keep their order.
    waiting: BTreeMap<(Instant, u64), (SocketAddr, Vec<u8>)>,
    waiting_bytes: usize,
    numbered: u64,
    /// The users behind nodes, as the tracker said recently.
    known_users: Recent<Incarnation, UserName>,
}

impl FaultInjector {
    pub(crate) fn new(rules: Vec<FaultRule>, seed: u64) -> FaultInjector {
        let rng = Rng::from_seed(seed);
        FaultInjector {
            rules,
            rng,
            waiting: BTreeMap::new(),
            waiting_bytes: 0,
            numbered: 0,
            known_users: Recent::new(PEERS_MAX),
        }
    }

    /// Changes the rules as the user asks, and lists those in force.
    pub(crate) fn change(&mut self, core: &mut Core, re: Option<u64>, change: Option<FaultChange>) {
        let delay = self.longest_delay();
        match change {
            Some(FaultChange::Add(rule)) if !self.add(rule) => {
                let text = english!("too many faults (limit: {RULES_MAX}); remove them with !fault clear");
                return core.error(re, ErrorCode::BadCommand, text);
            }
            Some(FaultChange::Clear) => self.clear(core.now),
            Some(FaultChange::Add(_)) | None => {}
        }
        core.emit(SessionEvent::Faults { re, rules: self.rules.clone() });
        if self.longest_delay() > delay {
            self.warn_of_delay(core);
        }
    }

    /// Returns the longest delay of any sender's datagrams. Rules for all senders add to those for one.
    fn longest_delay(&self) -> Duration {
        let delay_of = |source: Option<FaultSource>| -> Duration {
            let rules = self.rules.iter().filter(|rule| rule.from().is_none() || rule.from() == source);
            rules.map(FaultRule::longest_delay).sum()
        };
        self.rules.iter().map(|rule| delay_of(rule.from())).max().unwrap_or_default()
    }

    /// Tells the user if the mesh will not put up with the delay, because the experiment would then show something else.
    fn warn_of_delay(&self, core: &mut Core) {
        let (delay, suspect_after) = (self.longest_delay(), core.config.suspect_after);
        if delay > longest_trip(suspect_after) {
            core.notice(None, Notice::FaultTooSlow { delay, suspect_after, rests: core.config.rests });
        }
    }

    /// Adds a rule. Returns false if there are too many.
    #[must_use]
    fn add(&mut self, rule: FaultRule) -> bool {
        let fits = self.rules.len() < RULES_MAX;
        if fits {
            self.rules.push(rule);
        }
        fits
    }

    /// Removes all rules. Delayed datagrams arrive now.
    fn clear(&mut self, now: Instant) {
        self.rules.clear();
        let waiting = std::mem::take(&mut self.waiting);
        self.waiting = (0..).map(|number| (now, number)).zip(waiting.into_values()).collect();
        self.numbered = self.waiting.len() as u64;
    }

    /// Notes which user is behind a node, as the tracker says.
    pub(crate) fn note_user(&mut self, node: Incarnation, name: UserName) {
        self.known_users.insert(node, name);
    }

    /// Returns the users known to be at an address, if a fault rule names users.
    pub(crate) fn users_at(&self, core: &Core, address: SocketAddr) -> Vec<UserName> {
        if !self.names_users() {
            return Vec::new();
        }
        let names = |node| [core.endpoint.name_of(node), self.known_users.get(&node).copied()];
        let nodes = outside_node(&address).into_iter().chain(core.endpoint.nodes_at(address));
        nodes.flat_map(names).flatten().collect()
    }

    /// Whether a rule names a user. Then the senders of datagrams must be known.
    fn names_users(&self) -> bool {
        self.rules.iter().any(|rule| matches!(rule.from(), Some(FaultSource::User(_))))
    }

    /// Handles a datagram from an address at which these users are known to be.
    ///
    /// Returns true if it arrives at once. Later arrivals come from [`FaultInjector::poll_arrival`].
    #[must_use]
    pub(crate) fn handle_datagram(
        &mut self,
        now: Instant,
        from: SocketAddr,
        users: &[UserName],
        bytes: &[u8],
    ) -> bool {
        let fate = self.judge(from, users, bytes.len());
        let mut at_once = false;
        for delay in fate.arrivals() {
            match delay.is_zero() && !at_once {
                true => at_once = true,
                false => self.delay(now + delay, from, bytes),
            }
        }
        at_once
    }

    /// Returns the next delayed datagram that is due.
    pub(crate) fn poll_arrival(&mut self, now: Instant) -> Option<(SocketAddr, Vec<u8>)> {
        let first = self.waiting.first_entry().filter(|entry| entry.key().0 <= now)?;
        let (from, bytes) = first.remove();
        self.waiting_bytes -= bytes.len() + OVERHEAD;
        Some((from, bytes))
    }

    /// Returns when the next delayed datagram arrives.
    fn poll_timeout(&self) -> Option<Wakeup> {
        let ((at, _), _) = self.waiting.first_key_value()?;
        Some(Wakeup { at: *at, reason: "faults: deliver a delayed datagram" })
    }

    fn judge(&mut self, from: SocketAddr, users: &[UserName], len: usize) -> Fate {
        let mut fate = Fate::default();
        let concerns = |rule: &&FaultRule| match rule.from() {
            None => true,
            Some(FaultSource::User(name)) => users.contains(&name),
            Some(FaultSource::Host(ip)) => from.ip() == ip,
            Some(FaultSource::Address(address)) => from == address,
        };
        let rules = || self.rules.iter().filter(concerns);
        for fault in rules().flat_map(FaultRule::faults).chain(rules().filter_map(FaultRule::duplication)) {
            fault.apply(len, &mut self.rng, &mut fate);
        }
        fate
    }

    fn delay(&mut self, until: Instant, from: SocketAddr, bytes: &[u8]) {
        let needed = bytes.len() + OVERHEAD;
        if self.waiting_bytes + needed > WAITING_BYTES {
            log::debug!("dropping a datagram from {from}: too many are delayed");
            return;
        }
        self.waiting_bytes += needed;
        self.numbered += 1;
        self.waiting.insert((until, self.numbered), (from, bytes.to_vec()));
    }
}

impl Part for FaultInjector {
    /// Lists the rules that the session starts with, if there are any.
    fn announce(&mut self, core: &mut Core) {
        if !self.rules.is_empty() {
            core.emit(SessionEvent::Faults { re: None, rules: self.rules.clone() });
            self.warn_of_delay(core);
        }
    }

    fn timeout(&self, _: &Core) -> Option<Wakeup> {
        self.poll_timeout()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: Instant = Instant::from_micros(1_000_000);

    fn injector(rules: &[&str]) -> FaultInjector {
        FaultInjector::new(rules.iter().map(|rule| rule.parse().unwrap()).collect(), 1)
    }

    fn address(text: &str) -> SocketAddr {
        text.parse().unwrap()
    }

    fn after(ms: u64) -> Instant {
        NOW + Duration::from_millis(ms)
    }

    /// Returns whether a datagram from this user and address arrives at once, and its later arrivals.
    fn fate(injector: &mut FaultInjector, user: &str, from: &str) -> (bool, Vec<Instant>) {
        let users = [user.parse().unwrap()];
        let at_once = injector.handle_datagram(NOW, address(from), &users, b"x");
        let mut later = Vec::new();
        while let Some(wakeup) = injector.poll_timeout() {
            assert_eq!(injector.poll_arrival(wakeup.at).unwrap(), (address(from), b"x".to_vec()));
            later.push(wakeup.at);
        }
        (at_once, later)
    }

    #[test]
    fn a_rule_applies_to_a_user_a_host_a_socket_or_all_datagrams() {
        let mut injector =
            injector(&["from=ann,cut", "from=10.0.0.2,cut", "from=10.0.0.3:5,cut", "delay=1s"]);
        let cut = (false, vec![]);
        let delayed = (false, vec![after(1_000)]);
        assert_eq!(fate(&mut injector, "ann", "10.0.0.1:5"), cut);
        assert_eq!(fate(&mut injector, "bob", "10.0.0.2:9"), cut);
        assert_eq!(fate(&mut injector, "bob", "10.0.0.3:5"), cut);
        assert_eq!(fate(&mut injector, "bob", "10.0.0.3:6"), delayed);
        assert_eq!(fate(&mut injector, "bob", "10.0.0.1:5"), delayed);
    }

    #[test]
    fn delays_of_several_rules_add_and_copies_are_delayed_too() {
        let mut injector = injector(&["dup=1", "delay=1s", "from=ann,delay=500ms"]);
        let (at_once, later) = fate(&mut injector, "ann", "10.0.0.1:5");
        assert!(!at_once && later.len() == 2, "{later:?}");
        assert_eq!(later[0], after(1_500));
        assert!(later[1] >= later[0] && later[1] < after(1_510));
    }

    #[test]
    fn a_datagram_without_delay_arrives_at_once_and_its_copy_soon_after() {
        let (at_once, later) = fate(&mut injector(&["dup=1"]), "ann", "10.0.0.1:5");
        assert!(at_once && later.len() == 1 && later[0] < after(10));
        assert_eq!(fate(&mut injector(&["from=bob,cut"]), "ann", "10.0.0.1:5"), (true, vec![]));
    }

    #[test]
    fn jitter_makes_datagrams_overtake_each_other() {
        let mut injector = injector(&["jitter=50ms"]);
        for number in 0..100 {
            assert!(!injector.handle_datagram(NOW, address("10.0.0.1:5"), &[], &[number]));
        }
        let arrivals: Vec<u8> =
            std::iter::from_fn(|| injector.poll_arrival(after(50))).map(|(_, b)| b[0]).collect();
        assert_eq!(arrivals.len(), 100);
        assert!(!arrivals.is_sorted());
    }

    #[test]
    fn delayed_datagrams_beyond_the_limit_are_lost() {
        let mut injector = injector(&["delay=5s"]);
        let datagram = vec![0; 60_000];
        for _ in 0..1_000 {
            assert!(!injector.handle_datagram(NOW, address("10.0.0.1:5"), &[], &datagram));
        }
        assert!(injector.waiting_bytes <= WAITING_BYTES && injector.waiting_bytes > WAITING_BYTES - 70_000);
        let arrived = std::iter::from_fn(|| injector.poll_arrival(after(5_000))).count();
        assert_eq!(arrived, WAITING_BYTES / (60_000 + OVERHEAD));
        assert_eq!((injector.waiting_bytes, injector.poll_timeout()), (0, None));
    }

    #[test]
    fn clearing_the_rules_delivers_delayed_datagrams_in_order() {
        let mut injector = injector(&["delay=5s"]);
        for number in 0..3 {
            assert!(!injector.handle_datagram(after(number), address("10.0.0.1:5"), &[], &[number as u8]));
        }
        assert!(injector.poll_arrival(after(4_999)).is_none());
        injector.clear(after(10));
        assert_eq!(injector.poll_timeout().unwrap().at, after(10));
        let arrivals: Vec<u8> =
            std::iter::from_fn(|| injector.poll_arrival(after(10))).map(|(_, b)| b[0]).collect();
        assert_eq!(arrivals, [0, 1, 2]);
        assert_eq!(fate(&mut injector, "ann", "10.0.0.1:5"), (true, vec![]));
    }

    #[test]
    fn the_number_of_rules_is_limited() {
        let mut injector = injector(&[]);
        let rule = "loss=0.5".parse().unwrap();
        assert!((0..RULES_MAX).all(|_| injector.add(rule)));
        assert!(!injector.add(rule));
        assert_eq!(injector.rules.len(), RULES_MAX);
    }
}
