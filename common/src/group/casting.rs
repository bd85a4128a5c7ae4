//! IP multicast in one view: the keys, and the proof that it reaches a member.
//!
//! A member sends its keys to each other one, and then a probe by multicast. Whoever answers that gets new fragments and
//! decisions by cast, until the acknowledgements show that they no longer arrive. Attempts are repeated less and less
//! often, and after the first ones only while this member sends.

use std::net::SocketAddr;
use std::time::Duration;

use super::cast_keys::{Casting, Step, place};
use super::{ActiveView, Group, Received};
use crate::base::address::multicast_address;
use crate::base::id::{Incarnation, Rank, UserName};
use crate::base::time::Instant;
use crate::channel::{CastOpener, CastSealer};
use crate::identity::SecretRng;
use crate::machine::Transmit;
use crate::mesh::Mesh;
use crate::wire::{Frame, Header, Outgoing, Packer, Section};

/// The age at which keys are replaced before their next use, as those of sessions are.
const RENEW_AFTER: Duration = Duration::from_secs(120);
/// The time by which the keys precede the probe, which arrives at another socket.
const KEYS_AHEAD: Duration = Duration::from_millis(10);
/// The first and the longest wait between two attempts.
const WAIT: (Duration, Duration) = (Duration::from_millis(50), Duration::from_secs(30));
/// Number of attempts that are made even if this member sends nothing.
const FIRST_ATTEMPTS: u32 = 5;

impl ActiveView {
    pub(super) fn handle_cast_frame(&mut self, now: Instant, from: Rank, received: &Received<'_>) {
        let Some(casting) = self.casting.as_mut().filter(|casting| casting.me != from) else { return };
        let member = &mut casting.members[from];
        match &received.frame {
            Frame::CastKey(key) => {
                let known = member.opener.as_ref().map(CastOpener::id);
                if known.is_none_or(|known| key.id.wrapping_sub(known).cast_signed() > 0) {
                    member.opener = CastOpener::new(key);
                }
                // The member may not have been in the view during the attempts so far.
                if known.is_none() && !matches!(casting.step, Step::Probe(_)) {
                    (casting.step, casting.attempts) = (Step::SendKeys(now), 0);
                }
            }
            Frame::CastProbe => member.is_answer_due = true,
            Frame::CastHeard(id) if *id == casting.sealer.id() => self.multicast.set_cast(from, true),
            _ => {}
        }
    }

    /// Replaces old keys, and takes the next step of an attempt. Returns whether a probe is due.
    fn advance_casting(&mut self, now: Instant, mesh: &Mesh) -> bool {
        let Some(casting) = &mut self.casting else { return false };
        let (me, sent) = (casting.me, self.multicast.sent());
        let others = (0..self.members.len()).filter(|&rank| rank != me);
        if std::mem::replace(&mut casting.sent, sent) < sent
            && now.since(casting.keyed_at) >= RENEW_AFTER
            && let Some(sealer) =
                CastSealer::new(casting.sealer.id().wrapping_add(1), self.members.len() - 1, &mut casting.rng)
        {
            (casting.sealer, casting.keyed_at) = (sealer, now);
            (casting.step, casting.attempts) = (Step::SendKeys(now), 0);
            for rank in others.clone() {
                self.multicast.set_cast(rank, false);
            }
        }
        let mut unreached = others.filter(|&rank| !self.multicast.is_cast(rank));
        let is_first = casting.attempts < FIRST_ATTEMPTS;
        match casting.step {
            Step::Pause(until) => {
                let is_listening = |rank: Rank| casting.members[rank].opener.is_some();
                if (is_first || sent > casting.sent_at_attempt)
                    && unreached.any(|rank| is_first || is_listening(rank))
                {
                    casting.step = Step::SendKeys(until);
                }
                false
            }
            Step::SendKeys(at) if at <= now => {
                for rank in unreached {
                    let member = &mut casting.members[rank];
                    if is_first || member.opener.is_some() {
                        member.is_key_due = true;
                    }
                }
                casting.step = Step::Probe(now + KEYS_AHEAD);
                false
            }
            Step::Probe(at) if at <= now => {
                let wait = WAIT.1.min(WAIT.0 * (1 << casting.attempts.min(10)));
                casting.step = Step::Pause(now + mesh.repeat_after(wait));
                casting.attempts = casting.attempts.saturating_add(1);
                casting.sent_at_attempt = sent;
                unreached.any(|rank| casting.members[rank].opener.is_some())
            }
            Step::SendKeys(_) | Step::Probe(_) => false,
        }
    }

    /// Returns the address for casts. It names the network of a member that they reach, or else of each one in turn.
    fn cast_address(&self, mesh: &Mesh) -> Option<SocketAddr> {
        let casting = self.casting.as_ref()?;
        let address = |rank: Rank| mesh.direct_address(self.members[rank].incarnation);
        let listening = (0..self.members.len()).filter(|&rank| casting.members[rank].opener.is_some());
        let mut reached = listening.clone().filter(|&rank| self.multicast.is_cast(rank));
        let member = reached.find_map(address).or_else(|| {
            let mut all: Vec<SocketAddr> = listening.filter_map(address).collect();
            // Members on this computer are the fewest, and gain the least.
            if all.iter().any(|address| !address.ip().is_loopback()) {
                all.retain(|address| !address.ip().is_loopback());
            }
            all.get(casting.attempts as usize % all.len().max(1)).copied()
        });
        member.map(multicast_address)
    }

    fn poll_cast(&mut self, now: Instant, mesh: &Mesh, section: Section) -> Option<Transmit> {
        let is_probe = self.advance_casting(now, mesh);
        let me = self.casting.as_ref()?.me;
        let mut packer = Packer::new(Header { from: self.members[me].incarnation, to: None, hops: 0 });
        if is_probe {
            // A network that drops long datagrams must not pass the test.
            packer.push_in(section, &Frame::CastProbe);
            packer.fill();
        } else {
            loop {
                let out = &mut Outgoing { now, to: me, section, packer: &mut packer };
                let is_full = self.order.write_cast(out, &|rank| self.multicast.takes_casts(rank))
                    || self.multicast.write_cast(out);
                if !is_full || !packer.begin_next() {
                    break;
                }
            }
        }
        // Without an address the cast is lost, and the members are soon served one by one.
        let to = packer.has_frames().then(|| self.cast_address(mesh))??;
        let transmit = self.casting.as_mut()?.sealer.seal(packer.transmit_to_seal(to));
        self.advance_casting(now, mesh);
        transmit
    }
}

impl Group {
    /// Uses IP multicast from the next view on, with keys from this generator.
    pub fn use_casts(&mut self, rng: SecretRng) {
        self.cast_rng = Some(rng);
    }

    /// Returns the next casts.
    pub fn poll_cast(&mut self, now: Instant, mesh: &Mesh) -> Option<Transmit> {
        let live = self.live.as_mut().filter(|live| live.casting.is_some())?;
        live.poll_cast(now, mesh, Section { group: self.id, view: Some(live.view) })
    }

    /// Returns the rank of the member that has sent a cast, if its keys are those of this group's view.
    pub fn cast_sender(&self, cast: &[u8], from: Incarnation) -> Option<Rank> {
        let live = self.live.as_ref()?;
        let (rank, (id, _)) = (live.rank(from)?, Header::sealed(cast)?);
        (live.casting.as_ref()?.members[rank].opener.as_ref()?.id() == id).then_some(rank)
    }

    /// Opens a cast of the member with this rank. Returns its frames, and the only section that they may have.
    pub fn open_cast<'a>(&mut self, sender: Rank, cast: &'a mut [u8]) -> Option<(Section, &'a [u8])> {
        let live = self.live.as_mut()?;
        let Casting { me, members, .. } = &mut **live.casting.as_mut()?;
        let receivers = members.len() - 1;
        let frames = members[sender].opener.as_mut()?.open(cast, place(*me, sender), receivers)?;
        Some((Section { group: self.id, view: Some(live.view) }, frames))
    }

    /// Returns the members that this one's casts reach.
    pub fn reached_by_cast(&self) -> impl Iterator<Item = (Incarnation, UserName)> + '_ {
        self.live.iter().flat_map(|live| {
            let reached = (0..live.members.len()).filter(|&rank| live.multicast.is_cast(rank));
            reached.map(|rank| (live.members[rank].incarnation, live.names[rank]))
        })
    }

    /// Returns the keys of this member's casts.
    pub fn cast_sealer(&self) -> Option<&CastSealer> {
        Some(&self.live.as_ref()?.casting.as_ref()?.sealer)
    }
}
