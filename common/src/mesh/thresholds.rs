//! The thresholds of the mesh, each with its reason. Times in brackets are those of the default suspicion time, 2 s.
//!
//! Margins that only one formula needs, such as a half or a double, stand in that formula.

use std::time::Duration;

/// A share of the suspicion time.
#[derive(Clone, Copy, Debug)]
pub(super) struct Sixteenths(u32);

impl Sixteenths {
    #[inline]
    pub(super) fn of(self, suspect_after: Duration) -> Duration {
        suspect_after * self.0 / 16
    }
}

// Heartbeats

/// The time between two heartbeats (125 ms). Many can get lost before a peer is suspected.
pub(super) const PACE: Sixteenths = Sixteenths(1);
/// Its bounds. Confirmations ride on heartbeats, so even a patient node sends four a second.
pub(super) const PACE_MIN: Duration = Duration::from_millis(10);
pub(super) const PACE_MAX: Duration = Duration::from_millis(250);
/// Number of heartbeats among which one has an echo if none is lost. The peer holds an echo until its own next heartbeat.
pub(super) const ECHO_WITHIN: u32 = 3;
/// Number of heartbeats answered at once without a new proof. With a forged number, each answer would request the next.
pub(super) const ANSWERS_MAX: u32 = 4;
/// Number of heartbeats for which the highest number counts, unless its sender continues from it. It may be forged.
pub(super) const NUMBER_HOLDS: u32 = 5;
/// Number of heartbeats from one that repeats everything to the next.
pub(super) const REFRESH_EVERY: u32 = 32;

// Contact

/// The least time without proof after which a peer is doubted (875 ms). No node may be left to report a dead link.
pub(super) const DOUBT_AFTER: Sixteenths = Sixteenths(7);
/// Time without proof after which all addresses of a peer are probed (1 s). Another one may work, and prevent the suspicion.
pub(super) const PROBE_AFTER: Sixteenths = Sixteenths(8);
/// The first wait between two probes, which doubles.
pub(super) const PROBE_FIRST: Duration = Duration::from_millis(50);
/// The longest one, unless this node rests. It bounds the time in which the sides of a partition find each other.
pub(super) const PROBE_LAST: Duration = Duration::from_secs(2);
/// Suspicion times for a peer that a relay claims to hear, at rest. Dead links are then found one after the other.
pub(super) const WITNESSED_FOR: u32 = 2;
/// Number of its round trips that a doubted peer gets for a way around: one for the news of the dead link, and two for a proof.
pub(super) const DETOUR_TRIPS: u32 = 3;
/// How long a suspect whom another peer reaches is expected back (1 s). By then there is a route, or that peer is suspected too.
pub(super) const EXPECTED_FOR: Sixteenths = Sixteenths(8);
/// Silence that is too long for a living peer, even for one that shares no group with this node.
pub const OVERDUE_AFTER: Duration = Duration::from_millis(2_500);
/// How long to remember a silent peer that no group wants.
pub(super) const UNWANTED_KEPT: Duration = Duration::from_secs(10);

// Links

/// Silence after which a link is dead (625 ms). A route around it is then in use before its peer is suspected.
pub(super) const DEAD_AFTER: Sixteenths = Sixteenths(5);
/// How many times as long a poor link may be silent. It is avoided already, and news of each gap would only flood the others.
pub(super) const POOR_SILENCES: u32 = 2;
/// The least silence after which an unproven link is dead. Its sender only probes, and one probe may get lost.
pub(super) const UNPROVEN_SILENCE: Duration =
    Duration::from_millis(500).saturating_add(PROBE_LAST).saturating_add(PROBE_LAST);
/// Number of heartbeats for which datagrams must arrive without a gap over a dead link. A lucky one must not revive it.
pub(super) const ALIVE_AFTER: u32 = 2;
/// Number of recent rounds that decide whether a link is lossy (2 s).
pub(super) const RECENT: u32 = 16;
/// How many of them a good link must lose to become poor. With a loss of a fifth, that takes several minutes.
pub(super) const LOSSY: u32 = 9;
/// How many of them a poor link must lose to begin its probation again. Routes would flap if it were as many.
pub(super) const STILL_LOSSY: u32 = 6;
/// Number of suspicion times within which two lapses make a link poor. One is forgiven, so a link that heals is used at once.
pub(super) const LAPSES_ADD_UP: u32 = 4;
/// Rounds for which a poor link must be well (8 s).
pub(super) const PROBATION: u8 = 64;
/// The same after a single late round trip, which a pause of either program can cause.
pub(super) const SHORT_PROBATION: u8 = 2;
/// Number of outages in a row that a full queue no longer explains.
pub(super) const FLAPPING: u8 = 3;
/// The percentage of loss in the last 64 rounds which shows that a fault goes on.
pub(super) const LASTING_LOSS: u8 = 25;
/// The percentage of such loss below which a route is *tolerable*: it hardly ever lacks proofs for a whole suspicion time.
pub(super) const TOLERABLE_LOSS: u8 = 50;

// Round trips

/// The longest round trip of a *near* peer, in heartbeats (250 ms). Beyond it, losses are the sign of a full queue.
pub(super) const NEAR: u32 = 2;
/// The longest round trip of a *timely* peer, and of a good link (1.5 s). A proof is as old as its round trip, and the rest of
/// the suspicion time is for the heartbeats at both ends, and for two lost ones.
pub(super) const LONGEST_TRIP: Sixteenths = Sixteenths(12);
/// Number of round trips that a peer behind relays gets, up to a suspicion time for each link of its route.
pub(super) const RELAYED_TRIPS: u32 = 2;
/// Number of slow round trips that a *stretched* suspicion time lasts.
pub(super) const STRETCHED_TRIPS: u32 = 10;
/// The longest suspicion time that slow round trips cause, whatever a peer claims.
pub(super) const STRETCHED_MAX: Duration = Duration::from_secs(30);
/// The stretching that makes a peer *sluggish*. Its dead links would show only after a peer behind it is suspected.
pub(super) const SLUGGISH: u32 = 2;
/// The time in which a slow round trip is forgotten.
pub(super) const FORGOTTEN_IN: Duration = Duration::from_secs(10);
/// Number of slowest recent round trips above which a timeout is outdated. A first estimate has three.
pub(super) const OUTDATED_FROM: u32 = 4;
/// A stopped process reads all that has waited for it within this time.
pub(super) const BURST: Duration = Duration::from_millis(50);
/// The longest that a repetition waits for a slow answer (250 ms). Several must fit into the suspicion time.
pub(super) const REPEAT_WITHIN: Sixteenths = Sixteenths(2);

// Routes

/// Time for the direct link to a new peer, before a relay is used (500 ms). The line may only be slow.
pub(super) const NEW_LINK_WAIT: Sixteenths = Sixteenths(4);
/// The same for a link that has just become usable (1 s). Its receiver needs a round trip to call it good.
pub(super) const USABLE_LINK_WAIT: Sixteenths = Sixteenths(8);
/// Heartbeats after a direct datagram for which the path gets every ping. In turn with other addresses, it gets too few.
pub(super) const PINGED_FOR: u32 = 16;
/// The percentage of reported loss from which messages get a copy: two of the last 64 rounds.
pub(super) const COPIED_FROM_LOSS: u8 = 3;
/// Number of echoes that end the copies for a link that has come back. A link that loses much is found out before.
pub(super) const ECHOES_AFTER_RETURN: u8 = 8;
/// Bytes that are copied for one peer in the time of a heartbeat. A stream needs no copies, as later datagrams show its gaps.
pub(super) const COPIED_MAX: usize = 8 << 10;
/// The failed repetitions of a large fragment, and the proofs between them, before a near path is tried. A trial is cheap there.
pub(super) const NEAR_EVIDENCE: (u32, u32) = (2, 1);
/// The same for a slow path, which padding may fill. With a loss of one tenth, one fragment in 100,000 fails as often.
pub(super) const FAR_EVIDENCE: (u32, u32) = (5, 3);

// Rest

/// The time between two keepalives. Most routers remember a link for 30 s or more.
pub(super) const KEEPALIVE: Duration = Duration::from_secs(20);
/// The shortest one, for a router that forgets sooner.
pub(super) const KEEPALIVE_MIN: Duration = Duration::from_secs(4);
/// The time within which a link that a router has closed is up again: the peer's keepalive, with time to spare.
pub(super) const REOPENS_WITHIN: Duration = Duration::from_secs(30);
/// How long shorter keepalives hold. A brief outage looks the same as a router, and the computer may have moved.
pub(super) const SHORTENED_FOR: Duration = Duration::from_secs(24 * 60 * 60);
/// Number of heartbeats in which a resting node tests a direct link.
pub(super) const TESTED_FOR: u32 = 16;
/// Number of heartbeats between two such tests. A link that loses much would otherwise keep both nodes awake.
pub(super) const TEST_PAUSE: u32 = 64;
/// Number of heartbeats from one that asks for the groups to the next.
pub(super) const ASK_EVERY: u32 = 2;
/// How long a confirmation waits for a datagram to ride on. Its receiver asks later than that.
pub(super) const RESTING_DELAY: Duration = Duration::from_millis(40);
/// The time between two heartbeats that repeat everything, if both nodes rest.
pub(super) const RESTING_REFRESH: Duration = Duration::from_secs(120);
/// [`FORGOTTEN_IN`] at rest. Samples are rare, and a queue that has run empty fills again with the next burst.
pub(super) const RESTING_FORGOTTEN_IN: Duration = Duration::from_secs(60);
/// Silence that is too long for a living peer if both nodes rest.
pub const RESTING_OVERDUE_AFTER: Duration = Duration::from_secs(28);
/// [`UNWANTED_KEPT`] for a peer that rests. It outlasts the gossip's patience.
pub(super) const RESTING_KEPT: Duration = Duration::from_secs(60);
