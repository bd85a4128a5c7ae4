//! The switch without its devices: takes frames and commands, returns frames when they are due.
//!
//! Like any switch, it learns which port each sender is behind, and sends frames for unknown receivers to all ports.
//! A link leads from one port to another, in one direction. Each link has its own faults, of the kinds that a node's
//! `--fault` offers. All frames from a port can also share a bottleneck, which comes before the faults.

use std::collections::BTreeMap;
use std::num::NonZeroU32;
use std::time::Duration;

use decury::base::rng::Rng;
use decury::base::time::Instant;
use decury::fault::Fate;
use decury_model::FaultRule;
use decury_test_support::Bottleneck;

/// Largest number of frames under way. Further frames are lost, as in a switch whose buffers are full.
const FRAMES_MAX: usize = 1 << 16;
/// Largest number of captured frames.
const CAPTURED_MAX: usize = 1 << 16;
/// Largest number of hardware addresses remembered.
const ADDRESSES_MAX: usize = 1 << 10;

/// The commands.
pub(crate) const HELP: &str = "cut A B | cut A->B | cut A (all its links); fault A B SPEC | fault A->B SPEC | \
     fault A SPEC | fault all SPEC, a SPEC as in delay=50ms,jitter=10ms,loss=0.1,dup=0.02; heal A B | heal A->B | heal A | heal; show; \
     limit A KBIT_PER_S QUEUE_MS [RELEASE_EVERY_MS] (what A sends) | drops A (the frames that its queue has dropped, and all); \
     capture (every frame from now on) | find TEXT (the number of captured frames with it) | replay (sends them all again)";

type Address = [u8; 6];
/// The direction from the first port to the second.
type SwitchLink = (usize, usize);

/// The switch.
pub(crate) struct Fabric {
    ports: Vec<String>,
    rng: Rng,
    learnt: BTreeMap<Address, usize>,
    faults: BTreeMap<SwitchLink, FaultRule>,
    /// By the port whose frames pass it.
    bottlenecks: BTreeMap<usize, Bottleneck>,
    /// By time of arrival, then by number.
    under_way: BTreeMap<(Instant, u64), (usize, Vec<u8>)>,
    number: u64,
    /// The captured frames, each with the port it came from. `None` if nothing is captured.
    captured: Option<Vec<(usize, Vec<u8>)>>,
}

impl Fabric {
    /// Creates a switch with these ports and no faults.
    pub(crate) fn new(ports: Vec<String>, seed: u64) -> Fabric {
        let (learnt, faults, bottlenecks, under_way) = Default::default();
        Fabric {
            ports,
            rng: Rng::from_seed(seed),
            learnt,
            faults,
            bottlenecks,
            under_way,
            number: 0,
            captured: None,
        }
    }

    /// Handles a frame that has arrived at a port.
    pub(crate) fn handle_frame(&mut self, now: Instant, from: usize, frame: &[u8]) {
        let Some((to, sender)) = addresses(frame) else { return };
        if let Some(captured) = self.captured.as_mut().filter(|captured| captured.len() < CAPTURED_MAX) {
            captured.push((from, frame.to_vec()));
        }
        if self.learnt.len() < ADDRESSES_MAX || self.learnt.contains_key(&sender) {
            self.learnt.insert(sender, from);
        }
        let Some(now) = self.pass_bottleneck(now, from, frame.len()) else { return };
        match self.learnt.get(&to) {
            Some(&port) => self.send(now, (from, port), frame),
            None => (0..self.ports.len()).for_each(|port| self.send(now, (from, port), frame)),
        }
    }

    /// Returns when a frame leaves its port's bottleneck, unless the queue is full.
    fn pass_bottleneck(&mut self, now: Instant, from: usize, bytes: usize) -> Option<Instant> {
        let Some(bottleneck) = self.bottlenecks.get_mut(&from) else { return Some(now) };
        Some(Instant::ZERO + bottleneck.pass(now.since(Instant::ZERO), bytes)?)
    }

    fn send(&mut self, now: Instant, link: SwitchLink, frame: &[u8]) {
        if link.0 == link.1 {
            return;
        }
        let mut fate = Fate::default();
        let spec = self.faults.get(&link);
        for fault in spec.into_iter().flat_map(|spec| spec.faults().chain(spec.duplication())) {
            fault.apply(frame.len(), &mut self.rng, &mut fate);
        }
        for after in fate.arrivals() {
            if self.under_way.len() < FRAMES_MAX {
                self.number += 1;
                self.under_way.insert((now + after, self.number), (link.1, frame.to_vec()));
            }
        }
    }

    /// Sends all captured frames again, as an attacker could. Returns how many there are.
    fn replay(&mut self, now: Instant) -> usize {
        let captured = self.captured.take().unwrap_or_default();
        captured.iter().for_each(|(from, frame)| self.handle_frame(now, *from, frame));
        captured.len()
    }

    /// Returns the number of captured frames that contain a text, in whatever case.
    fn find(&self, text: &str) -> usize {
        let has_text =
            |frame: &[u8]| frame.windows(text.len()).any(|part| part.eq_ignore_ascii_case(text.as_bytes()));
        self.captured.iter().flatten().filter(|(_, frame)| has_text(frame)).count()
    }

    /// Returns the next frame that is due, and its port.
    pub(crate) fn poll_frame(&mut self, now: Instant) -> Option<(usize, Vec<u8>)> {
        let next = self.under_way.first_entry().filter(|entry| entry.key().0 <= now)?;
        Some(next.remove())
    }

    /// Returns when the next frame is due.
    pub(crate) fn poll_timeout(&self) -> Option<Instant> {
        self.under_way.first_key_value().map(|((at, _), _)| *at)
    }

    /// Executes a command. The error is a sentence.
    pub(crate) fn obey(&mut self, now: Instant, line: &str) -> Result<String, String> {
        let words: Vec<&str> = line.split_whitespace().collect();
        match words.as_slice() {
            ["cut", links @ ..] => self.set(links, "cut"),
            ["fault", links @ .., spec] => self.set(links, spec),
            ["heal"] => {
                self.faults.clear();
                self.bottlenecks.clear();
                Ok("ok".to_owned())
            }
            ["heal", links @ ..] => {
                let links = self.links(links)?;
                self.faults.retain(|link, _| !links.contains(link));
                Ok("ok".to_owned())
            }
            ["limit", port, numbers @ ..] => self.limit(port, numbers),
            ["drops", port] => {
                let bottleneck = self.bottlenecks.get(&self.port(port)?).ok_or("that host has no limit")?;
                Ok(format!("{} {}", bottleneck.dropped, bottleneck.offered))
            }
            ["show"] => Ok(self.show()),
            ["capture"] => {
                self.captured = Some(Vec::new());
                Ok("ok".to_owned())
            }
            ["find", text] => Ok(self.find(text).to_string()),
            ["replay"] => Ok(self.replay(now).to_string()),
            _ => Err(format!("expected {HELP}")),
        }
    }

    fn set(&mut self, links: &[&str], spec: &str) -> Result<String, String> {
        let spec: FaultRule = spec.parse().map_err(|error| format!("{error}"))?;
        if spec.from().is_some() {
            return Err("the link says from whom: a fault here has no from=".to_owned());
        }
        self.faults.extend(self.links(links)?.into_iter().map(|link| (link, spec)));
        Ok("ok".to_owned())
    }

    fn limit(&mut self, port: &str, numbers: &[&str]) -> Result<String, String> {
        let numbers: Result<Vec<NonZeroU32>, _> = numbers.iter().map(|number| number.parse()).collect();
        let millis = |number: &NonZeroU32| Duration::from_millis(number.get().into());
        let Ok([kbit_per_s, queue, release @ ..]) = numbers.as_deref() else {
            return Err(format!("expected {HELP}"));
        };
        let bits_per_s = 1_000 * u64::from(kbit_per_s.get());
        let bottleneck = Bottleneck::new(bits_per_s, millis(queue), release.first().map(millis));
        self.bottlenecks.insert(self.port(port)?, bottleneck);
        Ok("ok".to_owned())
    }

    /// Returns the links that a command names: `A->B`, `A B` (both directions), `A` (all its links) or `all`.
    fn links(&self, words: &[&str]) -> Result<Vec<SwitchLink>, String> {
        let all = || (0..self.ports.len()).flat_map(|from| (0..self.ports.len()).map(move |to| (from, to)));
        let links: Vec<SwitchLink> = match words {
            ["all"] => all().collect(),
            [way] if way.contains("->") => {
                let (from, to) = way.split_once("->").unwrap_or_default();
                vec![(self.port(from)?, self.port(to)?)]
            }
            [port] => {
                let port = self.port(port)?;
                all().filter(|&(from, to)| from == port || to == port).collect()
            }
            [a, b] => {
                let (a, b) = (self.port(a)?, self.port(b)?);
                vec![(a, b), (b, a)]
            }
            _ => return Err(format!("expected {HELP}")),
        };
        Ok(links.into_iter().filter(|(from, to)| from != to).collect())
    }

    fn port(&self, name: &str) -> Result<usize, String> {
        let port = self.ports.iter().position(|port| port == name);
        port.ok_or_else(|| format!("there is no host {name:?}: {} are here", self.ports.join(", ")))
    }

    fn show(&self) -> String {
        let link = |(&(from, to), spec): (&SwitchLink, &FaultRule)| {
            format!("{}->{} {spec}", self.ports[from], self.ports[to])
        };
        let links: Vec<String> = self.faults.iter().map(link).collect();
        if links.is_empty() { "all links are whole".to_owned() } else { links.join("; ") }
    }
}

/// Returns the receiver's and the sender's address of a frame.
fn addresses(frame: &[u8]) -> Option<(Address, Address)> {
    let (to, rest) = frame.split_first_chunk()?;
    Some((*to, *rest.first_chunk()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: Duration = Duration::from_millis(1);
    const EVERYBODY: u8 = 0xff;

    fn fabric() -> Fabric {
        Fabric::new(["ann", "bob", "cid"].map(str::to_owned).to_vec(), 1)
    }

    fn frame(to: u8, from: u8) -> Vec<u8> {
        [[to; 6], [from; 6]].concat()
    }

    /// Returns the ports of all frames that are due by then.
    fn ports(fabric: &mut Fabric, now: Instant) -> Vec<usize> {
        std::iter::from_fn(|| fabric.poll_frame(now)).map(|(port, _)| port).collect()
    }

    /// Returns which ports a broadcast frame from each port reaches.
    fn reached(fabric: &mut Fabric) -> Vec<Vec<usize>> {
        let from = |port: u8| {
            fabric.handle_frame(Instant::ZERO, port.into(), &frame(EVERYBODY, port));
            ports(fabric, Instant::ZERO)
        };
        (0..3).map(from).collect()
    }

    #[test]
    fn frames_go_to_the_port_of_a_known_receiver_or_else_to_all() {
        let mut fabric = fabric();
        fabric.handle_frame(Instant::ZERO, 0, &frame(1, 0));
        assert_eq!(ports(&mut fabric, Instant::ZERO), [1, 2]);
        fabric.handle_frame(Instant::ZERO, 1, &frame(0, 1));
        assert_eq!(ports(&mut fabric, Instant::ZERO), [0]);
        fabric.handle_frame(Instant::ZERO, 0, &frame(1, 0));
        assert_eq!(ports(&mut fabric, Instant::ZERO), [1]);
        fabric.handle_frame(Instant::ZERO, 0, b"too short");
        assert_eq!(fabric.poll_timeout(), None);
    }

    #[test]
    fn links_are_cut_in_one_direction_or_both_or_for_a_whole_host() {
        let mut fabric = fabric();
        assert_eq!(reached(&mut fabric), [[1, 2], [0, 2], [0, 1]]);
        assert_eq!(fabric.obey(Instant::ZERO, "cut ann bob").unwrap(), "ok");
        assert_eq!(reached(&mut fabric), [vec![2], vec![2], vec![0, 1]]);
        fabric.obey(Instant::ZERO, "heal bob->ann").unwrap();
        assert_eq!(reached(&mut fabric), [vec![2], vec![0, 2], vec![0, 1]]);
        assert_eq!(fabric.obey(Instant::ZERO, "show").unwrap(), "ann->bob cut");
        fabric.obey(Instant::ZERO, "heal").unwrap();
        fabric.obey(Instant::ZERO, "cut cid").unwrap();
        assert_eq!(reached(&mut fabric), [vec![1], vec![0], vec![]]);
        fabric.obey(Instant::ZERO, "heal cid").unwrap();
        assert_eq!(fabric.obey(Instant::ZERO, "show").unwrap(), "all links are whole");
    }

    #[test]
    fn faults_affect_only_frames_on_their_links() {
        let mut fabric = fabric();
        fabric.obey(Instant::ZERO, "fault ann->bob delay=50ms,dup=1").unwrap();
        fabric.obey(Instant::ZERO, "fault ann cid loss=1").unwrap();
        fabric.handle_frame(Instant::ZERO, 0, &frame(EVERYBODY, 0));
        assert!(ports(&mut fabric, Instant::ZERO + 49 * MS).is_empty());
        assert_eq!(fabric.poll_timeout(), Some(Instant::ZERO + 50 * MS));
        assert_eq!(ports(&mut fabric, Instant::ZERO + 60 * MS), [1, 1]);
    }

    #[test]
    fn frames_wait_for_a_bottleneck_until_its_queue_is_full() {
        let mut fabric = fabric();
        fabric.handle_frame(Instant::ZERO, 1, &frame(EVERYBODY, 1));
        ports(&mut fabric, Instant::ZERO);
        // A frame of 12 bytes takes 8 ms.
        fabric.obey(Instant::ZERO, "limit ann 12 10").unwrap();
        (0..3).for_each(|_| fabric.handle_frame(Instant::ZERO, 0, &frame(1, 0)));
        assert_eq!(fabric.obey(Instant::ZERO, "drops ann").unwrap(), "1 3");
        assert_eq!(ports(&mut fabric, Instant::ZERO + 15 * MS), [1]);
        assert_eq!(ports(&mut fabric, Instant::ZERO + 16 * MS), [1]);

        fabric.obey(Instant::ZERO, "limit ann 12 10 100").unwrap();
        fabric.handle_frame(Instant::ZERO + 120 * MS, 0, &frame(1, 0));
        assert_eq!(fabric.poll_timeout(), Some(Instant::ZERO + 200 * MS));
    }

    #[test]
    fn an_invalid_command_is_explained_and_changes_nothing() {
        let mut fabric = fabric();
        for (line, why) in [
            ("", "expected cut A B"),
            ("cut", "expected cut A B"),
            ("cut ann bob cid", "expected cut A B"),
            ("cut eve", "there is no host \"eve\": ann, bob, cid are here"),
            ("fault ann bob loss=2", "a fraction from 0 to 1"),
            ("fault ann bob from=cid,cut", "has no from="),
            ("limit ann 0 10", "expected cut A B"),
            ("heal ann->", "there is no host \"\""),
        ] {
            let answer = fabric.obey(Instant::ZERO, line).unwrap_err();
            assert!(answer.contains(why), "{line:?}: {answer}");
        }
        assert_eq!(fabric.obey(Instant::ZERO, "show").unwrap(), "all links are whole");
    }
}
