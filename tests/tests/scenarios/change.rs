//! Schedules of view changes: who has promised, was ready for, and installed which attempt.

use decury::base::id::ViewId;
use decury::order::Order;
use decury_tests::sim::HostId;
use decury_tests::sim::frames::{self, FrameKind};
use decury_tests::sim::network::{FrameFilter, Hosts, RuleId};
use decury_tests::sim::scripted_world::GroupStage;

use crate::messages::data_of;
use crate::{ALL_ORDERS, N, millis, seconds};

/// A change to Y that only its coordinator n0 has installed.
struct LoneInstaller {
    stage: GroupStage,
    /// The view that the other members are still in.
    former: Option<ViewId>,
    /// The rules that hold back n0's Install on its way to n1 and to n2.
    installs: [RuleId; 2],
    /// The rules that drop everything else from n0 to n1 and to n2.
    mutes: [RuleId; 2],
}

/// Creates a view of four and kills the fourth member while all of them send. The others change to Y, led by n0, and
/// only n0 learns that all are ready.
fn only_n0_installs(order: Order) -> LoneInstaller {
    let mut stage = GroupStage::with(4, order);
    let former = stage.view_id(N[0]);
    for host in &N[..4] {
        stage.says(*host);
    }
    stage.kill(N[3]);
    let late = stage.hold(FrameKind::Ready, N[2], N[0]);
    let lost = stage.lose(FrameKind::Ready, Hosts::ALL, [N[1], N[2]]);
    stage.until("n2 is ready", |stage| stage.world.held(late) > 0);
    stage.until_hit(lost, 4);
    let installs = [N[1], N[2]].map(|to| stage.hold(FrameKind::Install, N[0], to));
    let mutes = [N[1], N[2]].map(|to| stage.mute(N[0], to));
    stage.release(late);
    stage.until("n0 installs", |stage| stage.members(N[0]) == [N[0], N[1], N[2]]);
    stage.release(lost);
    assert_eq!([stage.view_id(N[1]), stage.view_id(N[2])], [former; 2]);
    LoneInstaller { stage, former, installs, mutes }
}

/// Promise(X), then Install(Y < X) after Ready(Y), then Cut(X) that names the old view: Y is installed and Cut(X)
/// refused.
#[test]
fn low_install() {
    for order in ALL_ORDERS {
        let LoneInstaller { mut stage, former, installs, .. } = only_n0_installs(order);
        let y = stage.view_id(N[0]);
        stage.kill(N[0]);
        let cut = stage.hold(FrameKind::Cut, N[1], N[2]);
        stage.until("n1 has sent the cut of X", |stage| stage.world.held(cut) > 0);
        assert_eq!(stage.view_id(N[2]), former);
        stage.release(installs[1]);
        stage.until("n2 installs Y", |stage| stage.view_id(N[2]) == y);
        let ready = stage.watch(FrameKind::Ready, N[2], Hosts::ALL);
        stage.release(cut);
        stage.pass(millis(5));
        assert_eq!(stage.world.hits(ready), 0, "ready for a cut of a view that it has left");
        stage.ends_well();
    }
}

/// Ready(Y), Ready(X), then Install(Y), then Install(X): a member installs only the attempt that it was last ready
/// for.
#[test]
fn ready_both() {
    for order in ALL_ORDERS {
        let LoneInstaller { mut stage, former, installs, .. } = only_n0_installs(order);
        let y = stage.view_id(N[0]);
        stage.kill(N[0]);
        let of_x = FrameFilter::new("Ready(X)", move |_, frame| {
            FrameKind::of(frame) == FrameKind::Ready && frames::attempt(frame) > y
        });
        let seen = [N[1], N[2]].map(|host| stage.watch(of_x.clone(), host, Hosts::ALL));
        // Neither of the two learns that the other is ready.
        let readies = [stage.hold(FrameKind::Ready, N[1], N[2]), stage.hold(FrameKind::Ready, N[2], N[1])];
        stage.until("both are ready for X", |stage| seen.iter().all(|rule| stage.world.hits(*rule) > 0));
        assert_eq!([stage.view_id(N[1]), stage.view_id(N[2])], [former; 2]);
        stage.release_all(installs);
        stage.pass(millis(50));
        assert_eq!([stage.view_id(N[1]), stage.view_id(N[2])], [former; 2], "installed what came before");
        stage.release_all(readies);
        stage.until_view(&[N[1], N[2]]);
        stage.ends_well();
    }
}

/// The coordinator dies after one install, and the member that has installed can be reached.
#[test]
fn half_install() {
    for order in ALL_ORDERS {
        let LoneInstaller { mut stage, mutes, .. } = only_n0_installs(order);
        stage.release(mutes[0]);
        stage.until("n1 hears of it", |stage| stage.view_id(N[1]) == stage.view_id(N[0]));
        stage.kill(N[0]);
        stage.until_view(&[N[1], N[2]]);
        stage.ends_well();
    }
}

/// The coordinator dies after one install, and the member that has installed is disconnected: a clean partition, and
/// later one view.
#[test]
fn half_install_cut_off() {
    for order in ALL_ORDERS {
        let LoneInstaller { mut stage, mutes, .. } = only_n0_installs(order);
        let cut = stage.cut_both(N[1], N[2]);
        stage.release(mutes[0]);
        stage.until("n1 hears of it", |stage| stage.view_id(N[1]) == stage.view_id(N[0]));
        stage.kill(N[0]);
        stage.until_view(&[N[1]]);
        stage.until_view(&[N[2]]);
        stage.release_all(cut);
        stage.until_view(&[N[1], N[2]]);
        stage.ends_well();
    }
}

/// The coordinator dies as the only member that has installed: the others continue without it.
#[test]
fn half_install_at_the_coordinator_only() {
    for order in ALL_ORDERS {
        let LoneInstaller { mut stage, .. } = only_n0_installs(order);
        stage.kill(N[0]);
        stage.until_view(&[N[1], N[2]]);
        stage.ends_well();
    }
}

/// Prepare(Y) reaches n2 late, when n2 leads X: n2 refuses to promise Y < X, Y's coordinator learns that, and X
/// continues.
#[test]
fn late_prepare() {
    for order in ALL_ORDERS {
        let mut stage = GroupStage::with(4, order);
        stage.kill(N[3]);
        let late = stage.hold(FrameKind::Prepare, N[0], N[2]);
        let of_y = stage.watch(FrameKind::Promise, N[1], N[0]);
        stage.until("n1 has promised Y", |stage| stage.world.hits(of_y) > 0 && stage.world.held(late) > 0);
        stage.kill(N[0]);
        let cut = stage.hold(FrameKind::Cut, N[2], N[1]);
        stage.until("n1 has promised X", |stage| stage.world.held(cut) > 0);
        let promise = stage.watch(FrameKind::Promise, N[2], N[0]);
        let nack = stage.watch(FrameKind::Nack, N[2], N[0]);
        stage.release(late);
        stage.pass(millis(5));
        assert!(stage.world.hits(nack) > 0, "n0 is not told");
        assert_eq!(stage.world.hits(promise), 0, "promised what is lower");
        stage.release(cut);
        stage.until_view(&[N[1], N[2]]);
        stage.ends_well();
    }
}

/// C has promised B, and B dies without A knowing: C is released.
#[test]
fn orphan_promise() {
    let mut stage = GroupStage::with(3, Order::Causal);
    stage.world.pause(N[0], millis(2_600));
    let promise = stage.lose(FrameKind::Promise, N[2], N[1]);
    stage.until_hit(promise, 1);
    stage.kill(N[1]);
    stage.until_view(&[N[0], N[2]]);
    let message = stage.says(N[2]).unwrap();
    stage.until_delivered(N[0], message);
    stage.ends_well();
}

/// C has promised B, and B is alive but has installed another attempt: C is released.
#[test]
fn abandoned_promise() {
    let mut stage = GroupStage::with(4, Order::Causal);
    stage.kill(N[3]);
    // n2 promises n0, but n0 does not receive the promise and continues with n1 only.
    let promise = stage.lose(FrameKind::Promise, N[2], N[0]);
    stage.until("n0 goes on without n2", |stage| stage.members(N[0]) == [N[0], N[1]]);
    stage.release(promise);
    stage.until_view(&[N[0], N[1], N[2]]);
    stage.ends_well();
}

/// Y = {C, B}. C never installs Y and leads X with D: B finds its way to them.
#[test]
fn alive_elsewhere() {
    let mut stage = GroupStage::with(3, Order::Causal);
    let (c, b, d) = (N[0], N[1], N[2]);
    let away = stage.isolate(d);
    let mute = stage.mute(b, c);
    let promise = stage.watch(FrameKind::Prepare, c, b);
    stage.until_hit(promise, 1);
    stage.release(mute);
    let ready = stage.lose(FrameKind::Ready, b, c);
    stage.until_hit(ready, 1);
    let mute = stage.mute(b, c);
    stage.until("b has installed Y", |stage| stage.members(b) == [c, b]);
    assert_eq!(stage.members(c), [c, b, d]);
    let y = stage.view_id(b);
    stage.release_all(away);
    stage.until("c has gone elsewhere", |stage| stage.view_id(c) > y);
    stage.release(mute);
    stage.release(ready);
    stage.until_view(&[b, c, d]);
    stage.ends_well();
}

/// A member that has moved on receives a Cut for its former view, and refuses it.
#[test]
fn stale_cut() {
    let mut stage = GroupStage::with(4, Order::Causal);
    stage.kill(N[3]);
    let late = stage.hold(FrameKind::Cut, N[0], N[2]);
    stage.until_hit(late, 1);
    stage.kill(N[0]);
    stage.until_view(&[N[1], N[2]]);
    let view = stage.view_id(N[2]);
    let ready = stage.watch(FrameKind::Ready, N[2], Hosts::ALL);
    stage.release(late);
    stage.pass(seconds(1));
    assert_eq!((stage.view_id(N[2]), stage.world.hits(ready)), (view, 0));
    stage.ends_well();
}

/// Promise(Y), Promise(X > Y), then Cut(Y): the cut is refused.
#[test]
fn low_cut() {
    for order in ALL_ORDERS {
        let mut stage = GroupStage::with(4, order);
        stage.kill(N[3]);
        let low = stage.hold(FrameKind::Cut, N[0], N[2]);
        stage.until_hit(low, 1);
        stage.kill(N[0]);
        let high = stage.hold(FrameKind::Cut, N[1], N[2]);
        stage.until_hit(high, 1);
        let ready = stage.watch(FrameKind::Ready, N[2], Hosts::ALL);
        stage.release(low);
        stage.pass(millis(300));
        assert_eq!(stage.world.hits(ready), 0, "ready for an attempt below the one promised");
        stage.release(high);
        stage.until_view(&[N[1], N[2]]);
        stage.ends_well();
    }
}

/// The joiner dies after its promise, after it was ready, or after the install was sent to it: the group continues.
#[test]
fn joiner_dies() {
    let moments: [(FrameKind, Hosts, Hosts); 3] = [
        (FrameKind::Promise, Hosts::one(N[3]), Hosts::ALL),
        (FrameKind::Ready, Hosts::one(N[3]), Hosts::ALL),
        (FrameKind::Install, Hosts::ALL, Hosts::one(N[3])),
    ];
    for (kind, from, to) in moments {
        let mut stage = GroupStage::with(3, Order::Causal);
        let joiner = stage.add_host();
        let message = stage.says(N[1]).unwrap();
        let moment = stage.watch(kind, from, to);
        stage.join(joiner);
        stage.until_hit(moment, 1);
        stage.kill(joiner);
        stage.until_view(&N[..3]);
        stage.until_delivered(N[2], message);
        stage.pass(seconds(10));
        stage.until_view(&N[..3]);
        stage.ends_well();
    }
}

/// The leaver's last message is lost on the way: the leaver takes part in the change, so that the message arrives.
#[test]
fn leaver() {
    let mut stage = GroupStage::with(3, Order::Causal);
    let lost = stage.lose(FrameKind::Data, N[2], Hosts::ALL);
    let message = stage.says(N[2]).unwrap();
    stage.until_hit(lost, 2);
    stage.leave(N[2]);
    stage.release(lost);
    stage.until_view(&[N[0], N[1]]);
    assert!(stage.has_delivered(N[0], message) && stage.has_delivered(N[1], message));
    stage.until("n2 is out", |stage| stage.left(N[2]).is_some());
    assert_eq!(stage.left(N[2]), Some(true));
    stage.ends_well();
}

/// The leaver never receives the install: it leaves after a timeout.
#[test]
fn leaver_without_install() {
    let mut stage = GroupStage::with(3, Order::Causal);
    let message = stage.says(N[2]).unwrap();
    stage.leave(N[2]);
    stage.lose(FrameKind::Ready, Hosts::ALL, N[2]);
    let cut = stage.watch(FrameKind::Cut, Hosts::ALL, N[2]);
    stage.until_hit(cut, 1);
    stage.pass(millis(1));
    stage.mute(Hosts::ALL, N[2]);
    stage.until("n2 is out", |stage| stage.left(N[2]).is_some());
    stage.until_view(&[N[0], N[1]]);
    assert!(stage.has_delivered(N[0], message) && stage.has_delivered(N[1], message));
    stage.ends_well();
}

/// The leaver dies during the change: the others continue, and agree.
#[test]
fn leaver_dies() {
    for kind in [FrameKind::Promise, FrameKind::Ready] {
        let mut stage = GroupStage::with(3, Order::Causal);
        stage.lose(FrameKind::Data, N[2], N[0]);
        let message = stage.says(N[2]).unwrap();
        let moment = stage.watch(kind, N[2], Hosts::ALL);
        stage.leave(N[2]);
        stage.until_hit(moment, 1);
        stage.kill(N[2]);
        stage.until_view(&[N[0], N[1]]);
        assert_eq!(stage.has_delivered(N[0], message), stage.has_delivered(N[1], message));
        stage.ends_well();
    }
}

/// Ten nodes start and join in the same millisecond, and one of them is killed meanwhile: the result is one view of
/// nine.
#[test]
#[ignore = "slow: .ci/run"]
fn mass_start() {
    for (victim, after) in [(0, 1), (0, 30), (4, 3), (4, 200), (9, 1_000), (0, 1_100), (3, 1_500)] {
        let mut stage = GroupStage::empty(10, Order::Causal);
        for host in &N[..10] {
            stage.join(*host);
        }
        stage.pass(millis(after));
        stage.kill(N[victim]);
        let rest: Vec<HostId> = N[..10].iter().filter(|host| **host != N[victim]).copied().collect();
        stage.until_view(&rest);
        stage.ends_well();
    }
}

/// The coordinator dies at each step of a join: the joiner is admitted, and receives the whole history once.
#[test]
#[ignore = "slow: .ci/run"]
fn a_newcomer_comes_in_though_the_coordinator_dies() {
    for order in ALL_ORDERS {
        for kind in [
            FrameKind::Prepare,
            FrameKind::Promise,
            FrameKind::Cut,
            FrameKind::Ready,
            FrameKind::Install,
            FrameKind::HistoryRequest,
        ] {
            let mut stage = GroupStage::with(3, order);
            let mut said = Vec::new();
            for host in [N[0], N[1], N[2], N[1], N[0]] {
                said.extend(stage.says(host));
                stage.pass(millis(100));
            }
            let guest = stage.add_host();
            let step = stage.watch(kind, Hosts::ALL, Hosts::ALL);
            stage.join(guest);
            stage.until_hit(step, 1);
            stage.kill(N[0]);
            stage.until_view(&[N[1], N[2], guest]);
            stage.until("all that was said", |stage| stage.heard(guest) == said);
            assert_eq!(stage.gaps(guest), 0);
            stage.ends_well();
        }
    }
}

/// n1 knows that n2 was ready for a failed attempt, and leads the next one, whose cut contains more: n1 waits until
/// n2 is ready for the new attempt too.
#[test]
fn ready_for_another_attempt() {
    for order in ALL_ORDERS {
        let mut stage = GroupStage::with(4, order);
        let late = stage.hold(data_of(3, ..), N[3], N[1]);
        stage.lose(data_of(3, ..), N[3], [N[0], N[2]]);
        let message = stage.says(N[3]).unwrap();
        stage.pass(millis(1));
        stage.kill(N[3]);
        let cut = stage.hold(FrameKind::Cut, N[0], N[1]);
        let ready = stage.watch(FrameKind::Ready, N[2], N[1]);
        stage.until("n1 is to get the cut", |stage| stage.world.held(cut) > 0);
        stage.until_hit(ready, 1);
        stage.pass(millis(5));
        // Messages that n0 never knew of arrive after the promise.
        stage.release(late);
        stage.pass(millis(5));
        stage.lose(FrameKind::Prepare, N[2], Hosts::ALL);
        stage.kill(N[0]);
        stage.discard(cut);
        stage.until_view(&[N[1], N[2]]);
        for host in [N[1], N[2]] {
            assert!(stage.has_delivered(host, message), "{order}: {host} was left behind");
            assert_eq!(stage.views_without(host, &[N[1], N[2]]), [], "{order}: {host} was alone");
        }
        stage.ends_well();
    }
}

/// The only holder of a message dies after the cut. The members that cannot fetch it stay together.
#[test]
fn the_only_holder_dies() {
    let mut stage = GroupStage::with(4, Order::Causal);
    let views = stage.views(N[0]);
    stage.lose(FrameKind::Data, N[2], Hosts::ALL);
    stage.says(N[2]);
    let cut = stage.watch(FrameKind::Cut, N[0], N[1]);
    stage.leave(N[3]);
    stage.until_hit(cut, 1);
    stage.kill(N[2]);
    stage.until_view(&N[..2]);
    assert_eq!(stage.views(N[0]), views + 1);
    stage.ends_well();
}
