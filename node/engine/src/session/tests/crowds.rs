//! Many members fetch one file, which should cross a thin line about once.

use decury_model::{Chat, SessionEvent, StoreTask};

use super::SECOND;
use super::crowd::{ALL, AUTHOR, Crowd, MEMBERS, assert_at_most, to_author};
use super::lines::Line;
use super::people::{ANN, BOB, CID, stop};
use super::world::{TestDisk, group};

const VIDEO: usize = 3_000_000;
const PHOTO: usize = 1_000_000;

/// Returns nine members who begin to fetch a video unasked, over Ann's uplink and further lines.
fn unasked(lines: impl IntoIterator<Item = Line>) -> Crowd {
    let mut crowd = Crowd::new(9, [Line::new(AUTHOR, MEMBERS, 4_000, 10, 100)].into_iter().chain(lines));
    crowd.offer(1, VIDEO);
    crowd.cache(MEMBERS);
    crowd
}

/// Returns so many members behind a satellite link, who have the offer of a photo.
fn on_a_ship(members: usize) -> Crowd {
    let mut crowd = Crowd::new(members, to_author(1_000, 600, 600));
    crowd.offer(1, PHOTO);
    crowd
}

impl Crowd {
    /// Returns how many copies of a file the first line has carried.
    fn copies(&self, bytes: usize) -> f64 {
        self.world.lines[0].carried as f64 / bytes as f64
    }

    /// Returns the member who has most of the file.
    fn leader(&self) -> usize {
        let bytes = |node: &usize| self.caches[*node].sizes().into_iter().sum::<u64>();
        MEMBERS.max_by_key(bytes).unwrap()
    }

    /// Returns the longest time that a line of Ann's takes to Bob, until all have the file.
    fn longest_wait(&mut self, members: std::ops::Range<usize>) -> f64 {
        let mut longest = 0.0_f64;
        while members.clone().any(|node| self.count(node) == 0) {
            let lines = self.world.nodes[BOB].texts().len();
            self.world.type_line(ANN, "still there?");
            longest = longest.max(self.seconds_until(|crowd| crowd.world.nodes[BOB].texts().len() > lines));
            self.world.pass(SECOND / 2);
        }
        longest
    }
}

#[test]
#[ignore = "slow: .ci/run"]
fn nine_caches_take_about_one_copy_from_the_author_who_sees_them_all() {
    let mut crowd = unasked([]);
    assert_at_most("seconds", crowd.finish(MEMBERS), 20.0);
    assert_at_most("copies", crowd.copies(VIDEO), 2.5);
    crowd.world.pass(SECOND);
    assert_eq!(crowd.seen_by_author(), ["bob", "cid", "dee", "eve", "fay", "gus", "hal", "ida", "jon"]);
}

#[test]
#[ignore = "slow: .ci/run"]
fn the_holders_double_in_each_turn_if_all_uplinks_are_thin() {
    let mut crowd = unasked(MEMBERS.map(|node| Line::new(node..node + 1, ALL, 4_000, 10, 100)));
    assert_at_most("seconds", crowd.finish(MEMBERS), 40.0);
}

#[test]
fn five_who_ask_beyond_a_satellite_link_wait_for_one_of_them() {
    let mut crowd = on_a_ship(5);
    crowd.accept(1..6);
    assert_at_most("seconds", crowd.finish(1..6), 25.0);
    assert!(crowd.has_kept_its_view());
}

#[test]
fn a_neighbour_who_has_the_file_comes_before_a_far_author() {
    let mut crowd = on_a_ship(2);
    crowd.accept(1..2);
    crowd.finish([BOB]);
    crowd.accept(2..3);
    assert_at_most("seconds", crowd.finish([CID]), 4.0);
}

#[test]
fn a_neighbour_who_proves_slower_than_the_author_is_left() {
    let [there, back] = to_author(10_000, 100, 100);
    let mut crowd = Crowd::new(2, [there, back, Line::new(1..2, 2..3, 1_000, 0, 50)]);
    crowd.offer(1, VIDEO);
    crowd.accept(1..2);
    crowd.finish([BOB]);
    crowd.accept(2..3);
    assert_at_most("seconds", crowd.finish([CID]), 9.0);
}

#[test]
#[ignore = "slow: .ci/run"]
fn those_who_ask_do_not_wait_for_each_other_at_a_shared_source() {
    let own_lines = Vec::from_iter(MEMBERS.map(|node| Line::new(ALL, node..node + 1, 3_200, 10, 100)));
    let fast_author = Vec::from(to_author(70_000, 20, 50));
    for (lines, limit) in [(own_lines, 11.5), (fast_author, 5.0)] {
        let mut crowd = Crowd::new(9, lines);
        crowd.offer(1, VIDEO);
        crowd.accept(MEMBERS);
        assert_at_most("seconds", crowd.finish(MEMBERS), limit);
    }
}

#[test]
fn a_photo_in_a_lan_is_everywhere_at_once() {
    let mut crowd = Crowd::new(9, []);
    crowd.offer(1, 300_000);
    crowd.cache(MEMBERS);
    assert_at_most("seconds", crowd.finish(MEMBERS), 0.3);
}

#[test]
#[ignore = "slow: .ci/run"]
fn a_leader_who_becomes_slow_freezes_or_leaves_holds_no_one_up() {
    let mishaps: [fn(&mut Crowd, usize); 3] = [
        |crowd, leader| crowd.world.lines.push(Line::new(ALL, leader..leader + 1, 100, 10, 500)),
        |crowd, leader| crowd.world.kill(leader),
        |crowd, leader| stop(&mut crowd.world, leader),
    ];
    for mishap in mishaps {
        let mut crowd = unasked([]);
        crowd.world.pass(4 * SECOND);
        let leader = crowd.leader();
        mishap(&mut crowd, leader);
        assert_at_most("seconds", crowd.finish(MEMBERS.filter(move |node| *node != leader)), 25.0);
    }
}

#[test]
#[ignore = "slow: .ci/run"]
fn a_member_with_a_thin_line_of_his_own_does_not_stay_the_leader() {
    let mut crowd =
        Crowd::new(9, [Line::new(AUTHOR, MEMBERS, 4_000, 10, 100), Line::new(ALL, 1..2, 600, 0, 100)]);
    crowd.offer(1, VIDEO);
    crowd.cache(1..2);
    crowd.world.pass(3 * SECOND);
    crowd.cache(2..10);
    assert_at_most("seconds", crowd.finish(2..10), 25.0);
}

#[test]
#[ignore = "slow: .ci/run"]
fn the_author_may_quit_after_the_first_copy() {
    let mut crowd = unasked([]);
    let first = crowd.seconds_until(|crowd| MEMBERS.into_iter().any(|node| crowd.count(node) == 1));
    assert_at_most("the first copy", first, 12.0);
    crowd.world.kill(ANN);
    assert_at_most("the others", crowd.finish(MEMBERS), 10.0);
}

#[test]
fn a_file_that_is_deleted_while_members_wait_leaves_nothing() {
    let mut crowd = unasked([]);
    crowd.world.pass(3 * SECOND);
    let id = crowd.world.nodes[ANN].store.messages(Chat::Group(group("camp"))).last().unwrap().id;
    crowd.world.type_line(ANN, &format!("!unsend {id}"));
    crowd.world.pass(5 * SECOND);
    assert!(crowd.caches.iter().all(|cache| cache.count() == 0));
    assert_at_most("copies", crowd.copies(VIDEO), 1.0);
}

#[test]
#[ignore = "slow: .ci/run"]
fn text_waits_little_beside_a_crowd() {
    assert_at_most("behind the author's uplink", unasked([]).longest_wait(MEMBERS), 1.0);
    let mut crowd = on_a_ship(5);
    crowd.accept(1..6);
    assert_at_most("over the satellite link", crowd.longest_wait(1..6), 3.3);
}

/// Sends a report in the name of a member: a `FilePacket::Fetching` that names Ann as the source.
fn claim(crowd: &mut Crowd, from: usize, to: usize, millis: u32) {
    let files = crowd.world.nodes[ANN].store.messages(Chat::Group(group("camp")));
    let hash = files.last().unwrap().text.offer().unwrap().hash;
    let [source, to] = [ANN, to].map(|node| crowd.world.nodes[node].session.endpoint().incarnation());
    let packet = postcard::to_stdvec(&(4_u8, hash.0, Some(source), millis)).unwrap();
    let now = crowd.world.now;
    let core = &mut crowd.world.nodes[from].session.core;
    core.now = now;
    core.send_datagram(to, packet.into());
}

#[test]
fn a_member_who_lies_about_his_progress_delays_a_download_by_twice_its_own_time() {
    let mut crowd = Crowd::new(2, to_author(1_000, 100, 100));
    crowd.offer(1, PHOTO);
    crowd.accept(1..2);
    let began = crowd.world.now;
    while crowd.count(BOB) == 0 {
        claim(&mut crowd, CID, BOB, 1);
        crowd.world.pass(SECOND / 2);
        assert!(crowd.world.now < began + 40 * SECOND, "alone, it takes nine seconds");
    }
    let follows =
        |event: &SessionEvent| matches!(event, SessionEvent::File { file, .. } if file.follows.is_some());
    assert!(crowd.world.nodes[BOB].events.iter().any(follows), "he has waited, and said so");
}

#[test]
fn a_file_that_a_neighbour_spoils_comes_again_from_another() {
    for is_asked in [true, false] {
        let mut crowd = on_a_ship(2);
        crowd.cache(1..2);
        crowd.finish([BOB]);
        let (copy, content) = crowd.caches[BOB].contents().pop_first().unwrap();
        crowd.caches[BOB].put(copy.to_str().unwrap(), &vec![0; content.len()]);
        if is_asked {
            crowd.accept(2..3)
        } else {
            crowd.cache(2..3)
        }
        assert_at_most("seconds", crowd.finish([CID]), 15.0);
        let folder = if is_asked { &crowd.saved[CID] } else { &crowd.caches[CID] };
        assert!(folder.contents().into_values().eq([content]));
    }
}

#[test]
fn the_download_of_a_private_file_is_reported_to_no_other_member() {
    let mut crowd = Crowd::new(2, to_author(1_000, 600, 600));
    let path = crowd.saved[ANN].write("letter.pdf", PHOTO);
    crowd.world.type_line(ANN, &format!("!send bob {}", path.display()));
    crowd.world.pass(5 * SECOND);
    crowd.world.type_line(BOB, &format!("!accept 1 {}", crowd.saved[BOB].display()));
    // A node that hears of a hash asks its store about it.
    crowd.world.nodes[CID].disk = TestDisk::Stalled;
    crowd.seconds_until(|crowd| crowd.count(BOB) == 1);
    let mut tasks = std::iter::from_fn(|| crowd.world.nodes[CID].session.poll_task());
    assert!(!tasks.any(|task| matches!(task, StoreTask::Files(_))));
}
