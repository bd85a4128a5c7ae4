//! More users than a group holds join it at the same time, at different trackers. At most ten may have a place.
//!
//! The users don't wait for each other, and each tracker works at its own pace, so their changes cross on the way.

use decury::base::limits::MEMBERS_MAX;

use super::*;

const CROWD: u64 = 16;
/// The number of each request to join.
const JOIN: u32 = 9;

/// A user's place, as far as its program knows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum KnownPlace {
    Outside,
    Requested,
    Granted,
    /// Its tracker has lost the lease, and with it the places of its users.
    Lapsed,
}

struct Joiner {
    tracker: usize,
    stream: u64,
    reader: FrameReader,
    place: KnownPlace,
}

struct Rush {
    world: ClusterWorld,
    users: BTreeMap<u64, Joiner>,
}

impl Rush {
    fn new(seed: u64) -> Rush {
        let mut rush = Rush { world: ClusterWorld::new(seed), users: BTreeMap::new() };
        (1..=CROWD).for_each(|user| rush.sign_in(user, user as usize % TRACKERS));
        rush
    }

    fn sign_in(&mut self, user: u64, tracker: usize) {
        let stream = self.world.connect(tracker);
        self.users.insert(
            user,
            Joiner { tracker, stream, reader: FrameReader::default(), place: KnownPlace::Outside },
        );
        self.send(user, 1, keeping(&name(user), user), KnownPlace::Outside);
    }

    fn send(&mut self, user: u64, request: u32, body: TrackerRequest, place: KnownPlace) {
        let user = self.users.get_mut(&user).unwrap();
        user.place = place;
        let tracker = &mut self.world.trackers[user.tracker];
        tracker.handle_bytes(self.world.now, StreamId(user.stream), &asked(request, body));
    }

    fn join(&mut self, user: u64) {
        self.send(
            user,
            JOIN,
            TrackerRequest::Join { group: group("lobby"), order: None },
            KnownPlace::Requested,
        );
    }

    fn leave(&mut self, user: u64) {
        self.send(user, 1, TrackerRequest::Leave { group: group("lobby") }, KnownPlace::Outside);
    }

    fn those(&self, is_meant: impl Fn(&Joiner) -> bool) -> Vec<u64> {
        self.users.iter().filter(|(_, user)| is_meant(user)).map(|(user, _)| *user).collect()
    }

    fn granted(&self) -> usize {
        self.those(|user| user.place == KnownPlace::Granted).len()
    }

    /// Lets a tracker work, and its users read. Checks the number of places after each answer.
    fn serve(&mut self, at: usize) {
        while let Some(action) = self.world.trackers[at].poll_stream(self.world.now) {
            let StreamAction::Write { stream: StreamId(to), bytes } = action else { continue };
            let Some(user) = self.users.values_mut().find(|user| user.stream == to) else { continue };
            let mut bytes = &bytes[..];
            while let Some(frame) = user.reader.next_frame(&mut bytes).unwrap() {
                if let Ok(TrackerFrame::Answer { request: JOIN, result }) = stream::decode(&frame) {
                    user.place = if result.is_ok() { KnownPlace::Granted } else { KnownPlace::Outside };
                }
            }
            assert!(self.granted() <= MEMBERS_MAX, "eleven users have a place");
        }
    }

    fn settle(&mut self) {
        for _ in 0..10_000 {
            let mut is_idle = true;
            for at in 0..TRACKERS {
                self.serve(at);
                is_idle &= !self.world.trackers[at].store_mut().handle();
            }
            if is_idle {
                return;
            }
        }
        panic!("the trackers never come to rest");
    }

    /// Ends a tracker's lease. It serves the joins that wait first, since a late answer would grant a lapsed place.
    fn end_lease(&mut self, at: usize) {
        while !self.those(|user| user.tracker == at && user.place == KnownPlace::Requested).is_empty() {
            self.world.trackers[at].store_mut().handle();
            self.serve(at);
        }
        self.world.cluster.borrow_mut().end_lease(self.world.trackers[at].store().me);
        let lapsed =
            self.users.values_mut().filter(|user| user.tracker == at && user.place == KnownPlace::Granted);
        lapsed.for_each(|user| user.place = KnownPlace::Lapsed);
    }

    fn act(&mut self) {
        let rng = &mut self.world.rng;
        self.world.now += Duration::from_millis(1 + rng.below(50));
        let (user, at) = (1 + rng.below(CROWD), rng.below(TRACKERS as u64) as usize);
        match (rng.below(400), self.users[&user].place) {
            (0, _) => {
                match rng.chance(1, 2) {
                    true => self.world.crash(at),
                    false => self.world.restart(at),
                }
                self.those(|user| user.tracker == at).into_iter().for_each(|user| self.sign_in(user, at));
            }
            (1, _) => self.end_lease(at),
            (2..=5, _) => {
                let Joiner { tracker, stream, .. } = self.users[&user];
                self.world.trackers[tracker].handle_closed(self.world.now, StreamId(stream));
                self.sign_in(user, at);
            }
            (6..=15, KnownPlace::Granted) | (6..=99, KnownPlace::Lapsed) => self.leave(user),
            (6..=99, KnownPlace::Outside) => self.join(user),
            (100..=249, _) => _ = self.world.trackers[at].store_mut().handle(),
            _ => self.serve(at),
        }
    }

    /// Lets all users leave. Nothing of the group may stay in the store.
    fn dissolve(&mut self) {
        self.settle();
        (1..=CROWD).for_each(|user| self.leave(user));
        self.settle();
        let entries = self.world.cluster.borrow().entries.entries();
        assert_eq!(entries.iter().find(|(key, _)| key.contains("lobby")), None);
    }

    /// Lets all users ask at once, and returns how many get a place.
    fn storm(&mut self) -> usize {
        (1..=CROWD).for_each(|user| self.join(user));
        self.settle();
        assert!(self.those(|user| user.place == KnownPlace::Requested).is_empty(), "a join has no answer");
        self.granted()
    }
}

#[test]
#[ignore = "long: scripts/release-check"]
fn trackers_never_admit_more_than_ten_and_lose_no_place() {
    with_seeds(1_000, |seed| {
        let mut rush = Rush::new(seed);
        (0..1_500).for_each(|_| rush.act());
        rush.dissolve();
        assert_eq!(rush.storm(), MEMBERS_MAX);
    });
}

#[test]
fn users_join_although_the_store_fails() {
    let mut rush = Rush::new(0);
    rush.settle();
    rush.world.cluster.borrow_mut().is_reached = false;
    rush.join(1);
    rush.serve(1);
    rush.world.trackers[1].store_mut().handle();
    rush.serve(1);
    assert_eq!(rush.granted(), 1);
}

#[test]
fn trackers_count_members_without_seats_too() {
    with_seeds(20, |seed| {
        let mut rush = Rush::new(seed);
        rush.settle();
        for user in CROWD + 1..CROWD + MEMBERS_MAX as u64 {
            rush.world.sign_in(user, 0);
            rush.world.report(user, group("lobby"));
        }
        rush.settle();
        assert_eq!(rush.storm(), 1);
    });
}

#[test]
fn a_seat_is_free_at_its_tracker_as_soon_as_its_user_has_left() {
    let mut rush = Rush::new(0);
    (1..=MEMBERS_MAX as u64).for_each(|user| rush.join(user));
    rush.settle();
    // Both users are at the same tracker.
    rush.leave(3);
    rush.join(12);
    rush.settle();
    assert_eq!(rush.granted(), MEMBERS_MAX);
}

#[test]
fn a_late_join_does_not_take_the_seat_of_a_user_who_has_returned() {
    let mut rush = Rush::new(0);
    rush.join(1);
    rush.settle();
    for at in [0, 1] {
        rush.world.now += Duration::from_secs(1);
        rush.sign_in(1, at);
        rush.join(1);
        rush.serve(at);
    }
    while rush.granted() == 0 {
        rush.world.trackers[1].store_mut().handle();
        rush.serve(1);
    }
    rush.settle();
    let entries = rush.world.cluster.borrow().entries.entries();
    assert_eq!(entries.iter().filter(|(key, _)| key.ends_with("/lobby")).count(), 1);
}

#[test]
fn a_tracker_that_stops_leaves_its_users_their_places() {
    let mut rush = Rush::new(0);
    rush.settle();
    for user in 1..=MEMBERS_MAX as u64 {
        rush.world.now += Duration::from_secs(1);
        rush.sign_in(user, 0);
        rush.join(user);
    }
    rush.settle();
    rush.world.trackers[0].end_all(rush.world.now);
    rush.settle();
    rush.join(11);
    rush.settle();
    assert_eq!(rush.users[&11].place, KnownPlace::Outside);
}

#[test]
fn a_user_who_signs_out_frees_its_seat() {
    let mut rush = Rush::new(0);
    (1..=MEMBERS_MAX as u64).for_each(|user| rush.join(user));
    rush.settle();
    rush.send(1, 1, TrackerRequest::SignOut, KnownPlace::Outside);
    rush.settle();
    rush.join(11);
    rush.settle();
    assert_eq!(rush.granted(), MEMBERS_MAX);
}
