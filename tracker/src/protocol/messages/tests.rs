//! Tests of the encoding of requests, answers and notices.

use super::*;
use crate::limits::STREAM_FRAME_MAX;
use crate::protocol::figures::{Percentiles, Tally};
use crate::protocol::stream::encode;
use crate::protocol::token::{StreamEnds, TrackerToken};
use decury::base::limits::{ADDRESSES_MAX, NAME_MAX};
use decury::base::protocol_counts::ProtocolCounts;
use decury::base::rng::Rng;
use decury::identity::{NodeKeys, UserSecret};

fn longest<T: std::str::FromStr<Err = decury::base::id::BadName>>() -> T {
    "x".repeat(NAME_MAX).parse().unwrap()
}

fn largest_contact() -> TrackerContact {
    let address = "[ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff]:65535".parse().unwrap();
    let incarnation = Incarnation(u64::MAX);
    TrackerContact { incarnation, name: longest(), addresses: [address; ADDRESSES_MAX].into() }
}

fn largest_figures() -> Figures {
    let latency = Percentiles { p50_us: u64::MAX, p99_us: u64::MAX, clock_error_us: u64::MAX };
    let most = Tally {
        sent: u64::MAX,
        received: u64::MAX,
        spanned_us: u64::MAX,
        retransmitted: u64::MAX,
        latency: Some(latency),
        protocol: None,
    };
    let groups = (0..GROUPS_MAX).map(|_| (longest(), most)).collect();
    Figures { ran_us: u64::MAX, datagrams: u64::MAX, all: most, private: most, groups }
}

fn largest_counts() -> RunCounts {
    let most = ProtocolCounts {
        data: u64::MAX,
        acknowledgements: u64::MAX,
        proposals: u64::MAX,
        decisions: u64::MAX,
        retransmissions: u64::MAX,
    };
    (0..GROUPS_MAX + 2).map(|_| Some(most)).collect()
}

fn largest_run() -> ReportedRun {
    let (user, incarnation, figures) = (longest(), Incarnation(u64::MAX), largest_figures());
    ReportedRun { number: u64::MAX, at_us: u64::MAX, user, incarnation, figures }
}

fn largest_datagram() -> SealedDatagram {
    [255; DATAGRAM_MAX].into_iter().collect()
}

fn largest() -> Vec<TrackerFrame> {
    let entry = GroupEntry { name: longest(), id: GroupId(u64::MAX), order: Order::Safe, members: 255 };
    let joined = Joined {
        group: longest(),
        id: GroupId(u64::MAX),
        order: Order::Safe,
        created: true,
        order_differs: true,
        contacts: (0..CONTACTS_MAX).map(|_| largest_contact()).collect(),
    };
    let user = UserEntry { name: longest(), seen_us: Some(u64::MAX) };
    let groups = TrackerAnswer::Groups { groups: (0..LISTING_MAX).map(|_| entry).collect(), more: true };
    let users = TrackerAnswer::Users { users: (0..LISTING_MAX).map(|_| user).collect(), more: true };
    let members =
        TrackerAnswer::Members { group: longest(), members: (0..CONTACTS_MAX).map(|_| longest()).collect() };
    let found = TrackerAnswer::Found(FoundUser {
        key: None,
        contact: largest_contact(),
        silent_ms: u32::MAX,
        is_elsewhere: true,
    });
    let runs = TrackerAnswer::Runs { runs: std::iter::once(largest_run()).collect(), more: true };
    let counted = TrackerAnswer::CountedRuns {
        runs: std::iter::once((largest_run(), largest_counts())).collect(),
        more: true,
    };
    let listed = RosterEntry {
        name: longest(),
        key: UserKey([255; 32]),
        is_online: true,
        seen_us: Some(u64::MAX),
        is_banned: true,
    };
    let roster = TrackerAnswer::Roster { users: (0..ROSTER_PAGE_MAX).map(|_| listed).collect(), more: true };
    let admitted = TrackerAnswer::Admitted { is_closed: true };
    let answers =
        [TrackerAnswer::Joined(joined), groups, users, members, found, runs, counted, roster, admitted];
    let answers = answers.map(|answer| TrackerFrame::Answer { request: u32::MAX, result: Ok(answer) });
    let relayed = TrackerNotice::Relayed { from: Incarnation(u64::MAX), datagram: largest_datagram() };
    answers.into_iter().chain([TrackerFrame::Notice(relayed)]).collect()
}

#[test]
fn the_largest_frames_fit_and_survive() {
    for told in largest() {
        let bytes = encode(&told);
        assert!(bytes.len() <= STREAM_FRAME_MAX + 2);
        assert_eq!(decode(&bytes[2..]), Ok(told));
    }
    let peer = NamedNode { incarnation: Incarnation(u64::MAX), name: longest() };
    let report = GroupReport {
        group: longest(),
        id: GroupId(u64::MAX),
        order: Order::Safe,
        members: (0..MEMBERS_MAX).map(|_| peer).collect(),
    };
    let TrackerContact { incarnation, name, addresses } = largest_contact();
    let user = UserSecret::from_bytes(&[255; 32]);
    let certificate = NodeKeys::new(&user, name, [255; 32]).certificate();
    let groups = (0..GROUPS_MAX).map(|_| longest()).collect();
    let sign_in = SignIn { certificate, incarnation, is_guest: true, addresses, groups };
    for body in [
        TrackerRequest::Report(report),
        TrackerRequest::SignIn(Box::new(sign_in)),
        TrackerRequest::CountedRun(largest_figures(), largest_counts()),
        TrackerRequest::Token(
            TrackerToken::from_bytes([255; 16]).prove(StreamEnds { client: None, tracker: None }),
        ),
        TrackerRequest::Roster { after: Some((longest(), UserKey([255; 32]))) },
        TrackerRequest::Ban { user: longest() },
        TrackerRequest::Unban { user: longest() },
        TrackerRequest::MoveAccount(Box::new(KeyChange::signed(name, &user, &user, u64::MAX))),
        TrackerRequest::Recall { to: longest() },
        TrackerRequest::RecallFrom {
            to: longest(),
            senders: std::iter::repeat_n(
                MemberId { incarnation: Incarnation(u64::MAX), join: u32::MAX },
                MAIL_PAGE_MAX,
            )
            .collect(),
        },
        TrackerRequest::Relay { to: Incarnation(u64::MAX), datagram: largest_datagram() },
    ] {
        let asked = TrackerRequestFrame { request: u32::MAX, body };
        assert_eq!(decode(&encode(&asked)[2..]), Ok(asked));
    }
}

#[test]
fn random_bytes_and_damaged_frames_never_panic() {
    let (mut rng, largest) = (Rng::from_seed(3), largest());
    for round in 0..20_000 {
        let mut bytes: Vec<u8> = (0..rng.below(64)).map(|_| rng.bits() as u8).collect();
        if round % 2 == 0 {
            bytes = encode(&largest[round / 2 % largest.len()]).split_off(2);
            let at = rng.below(bytes.len() as u64) as usize;
            bytes[at] = rng.bits() as u8;
        }
        let _ = decode::<TrackerRequestFrame>(&bytes);
        let _ = decode::<TrackerFrame>(&bytes);
    }
}
