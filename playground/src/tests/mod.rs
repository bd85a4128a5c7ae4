//! Random schedules, and what each order promises about them.

mod textbook;

use decury::base::rng::Rng;
use decury::order::Order;

use super::action::{Action, MESSAGES_MAX, NAMES, PacketKind, PacketName};
use super::checker::{Property, check};
use super::lesson::{ANN, BOB, CID, deliver, write};
use super::queues::{Cause, queue_of};
use super::run::{Run, Waits};
use super::scene::Scene;
use super::trace::Fate;
use super::{ORDERS, Playground};

fn random_action(rng: &mut Rng, run: &Run, has_faults: bool) -> Action {
    let running = Vec::from_iter((0..run.members.len()).filter(|member| run.members[*member].is_running));
    let member = running[rng.below(running.len() as u64) as usize];
    let flying = Vec::from_iter(run.trace.in_flight().map(|(_, packet)| packet.name));
    let packet = flying.get(rng.below(flying.len().max(1) as u64) as usize).copied();
    match (rng.below(100), packet) {
        (0..1, _) if has_faults && running.len() > 1 => Action::Crash(member),
        (1..3, _) if has_faults => Action::Cut(member),
        (3..6, _) if has_faults => Action::Heal,
        (6..12, _) => Action::TimeOut,
        (12..18, Some(packet)) => Action::Drop(packet),
        (18..22, Some(packet)) => Action::Duplicate(packet),
        (22..28, _) => Action::Acknowledge,
        (28..85, Some(packet)) => Action::Deliver(packet),
        _ if run.trace.messages.len() < MESSAGES_MAX => write(member, "text"),
        _ => Action::Acknowledge,
    }
}

fn promised(order: Order) -> &'static [Property] {
    match order {
        Order::Fifo => &[Property::Fifo],
        Order::Causal => &[Property::Fifo, Property::Causal],
        Order::Total | Order::Safe => &[Property::Fifo, Property::Causal, Property::Total],
    }
}

/// Compares each stated reason with the packets that have really arrived.
fn check_reasons(run: &Run, member: usize) -> Result<usize, String> {
    let (trace, queue) = (&run.trace, queue_of(run, member));
    let delivered = trace.delivered_at(member);
    assert_eq!(queue.len(), run.members[member].endpoint.held(run.group).len(), "each wait has a reason");
    for waiting in &queue {
        let (message, author) = (waiting.message, trace.messages[waiting.message].from);
        let has_come = |from, kind| {
            let mut arrived = trace.packets.iter().filter(|packet| matches!(packet.fate, Fate::Arrived(_)));
            arrived.any(|it| {
                (it.name.0, it.name.1, it.kind()) == (from, member, kind) && it.about & 1 << message != 0
            })
        };
        // A member proposes only in its own name.
        let own = format!(".{}", NAMES[member]);
        assert!(waiting.proposed.as_ref().is_none_or(|proposed| proposed.ends_with(&own)), "{waiting:?}");
        let place = |of| queue.iter().position(|it| it.message == of);
        let is_true = match waiting.cause {
            Cause::Message(other) => {
                let is_cause = trace.messages[message].after & 1 << other != 0;
                // A message that waits for a view change is sent after all that its author has delivered by then.
                let is_read = trace.delivered_at(author).contains(&other) && run.order == Order::Causal;
                let is_lower =
                    place(other).is_some() && place(other) < place(message) && run.order != Order::Causal;
                !delivered.contains(&other) && (is_cause || is_read || is_lower)
            }
            Cause::Proposal(of) => author == member && !has_come(of, PacketKind::Proposal),
            Cause::Decision(of) => of == author && of != member && !has_come(of, PacketKind::Decision),
            Cause::Confirmation(of) => run.order == Order::Safe && !has_come(of, PacketKind::Confirmation),
            Cause::ViewChange => !run.is_settled(),
            Cause::CatchingUp => !run.members[member].endpoint.is_caught_up(run.group),
        };
        if !is_true || delivered.contains(&message) {
            return Err(format!("at {member}: {waiting:?}"));
        }
    }
    Ok(queue.len())
}

#[test]
fn random_schedules_keep_their_order_give_true_reasons_and_replay_exactly() {
    play_random_schedules(0..decury_test_support::rounds(24));
}

#[test]
#[ignore = "long: scripts/release-check"]
fn many_more_random_schedules() {
    play_random_schedules(24..400);
}

fn play_random_schedules(seeds: std::ops::Range<u64>) {
    let (mut anomalies, mut waits) = (Vec::new(), 0);
    for seed in seeds {
        let mut rng = Rng::from_seed(seed);
        let (order, members, has_faults) =
            (ORDERS[seed as usize % 4], 2 + rng.below(4) as usize, rng.chance(1, 2));
        let (mut run, mut actions) = (Run::new(order, members, Waits::All).unwrap(), Vec::new());
        for step in 0..122 {
            actions.push(match step {
                120 => Action::Heal,
                121 => Action::Finish,
                _ => random_action(&mut rng, &run, has_faults),
            });
            run.apply(&actions[step]).unwrap_or_else(|why| panic!("seed {seed}, step {step}: {why}"));
            for member in (0..members).filter(|member| run.members[*member].is_running) {
                waits += check_reasons(&run, member)
                    .unwrap_or_else(|why| panic!("seed {seed}, step {step}, {order}, {why}"));
            }
            for violation in check(&run.trace) {
                assert!(
                    !promised(order).contains(&violation.property),
                    "seed {seed}, {order}: {violation:?}"
                );
                anomalies.push((order, violation.property));
            }
        }
        assert!(run.is_settled(), "seed {seed}");
        for member in 0..members {
            assert!(
                has_faults || run.trace.delivered_at(member).len() == run.trace.messages.len(),
                "seed {seed}"
            );
        }
        let mut again = Run::new(order, members, Waits::All).unwrap();
        actions.iter().for_each(|action| again.apply(action).unwrap());
        assert!(again.trace == run.trace, "seed {seed}");
    }
    assert!(waits > 0);
    assert!(
        anomalies.contains(&(Order::Fifo, Property::Causal))
            && anomalies.contains(&(Order::Causal, Property::Total))
    );
}

#[test]
fn snapshots_change_no_scene() {
    let (mut rng, setup) = (Rng::from_seed(1), (Order::Total, 3));
    let (mut kept, mut actions) = (Playground::default(), Vec::new());
    let scene = |playground: &mut Playground, actions: &[Action]| {
        let runs = playground.play(setup, actions.to_vec()).unwrap();
        (Scene::of(&runs[2], runs), runs[2].clone())
    };
    for round in 0..90 {
        if round % 25 == 24 {
            actions.truncate(actions.len() - rng.below(8) as usize);
            assert_eq!(scene(&mut kept, &actions).0, scene(&mut Playground::default(), &actions).0);
        }
        let (_, run) = scene(&mut kept, &actions);
        actions.push(random_action(&mut rng, &run, true));
    }
}

#[test]
fn one_schedule_breaks_causal_order_only_in_fifo() {
    let message = PacketKind::Message;
    let actions = [
        write(ANN, "?"),
        deliver(ANN, BOB, message, 0),
        write(BOB, "!"),
        deliver(BOB, CID, message, 1),
        Action::Finish,
    ];
    let mut playground = Playground::default();
    let runs = playground.play((Order::Fifo, 3), actions.to_vec()).unwrap();
    let broken = Vec::from_iter(
        runs.iter().map(|run| Vec::from_iter(check(&run.trace).iter().map(|it| (it.property, it.messages)))),
    );
    assert_eq!(broken, [vec![(Property::Causal, [0, 1]), (Property::Total, [0, 1])], vec![], vec![], vec![]]);
}

#[test]
fn a_dropped_message_comes_again_only_after_a_time_out() {
    let mut run = Run::new(Order::Causal, 2, Waits::All).unwrap();
    let name = PacketName(ANN, BOB, PacketKind::Message, Some(0));
    for action in [write(ANN, "hi"), Action::Drop(name)].iter().chain(&vec![write(BOB, "hello?"); 20]) {
        run.apply(action).unwrap();
    }
    let is_flying = |run: &Run| run.trace.in_flight().any(|(_, packet)| packet.name == name);
    assert!(!is_flying(&run));
    run.apply(&Action::TimeOut).unwrap();
    run.apply(&Action::TimeOut).unwrap();
    assert!(is_flying(&run));
}

#[test]
fn bad_requests_are_refused_with_their_reason() {
    let mut playground = Playground::default();
    let free = |actions: &str| format!(r#"{{"task":{{"playground":[3,"causal"]}},"actions":[{actions}]}}"#);
    for (request, words) in [
        ("nonsense".to_owned(), "damaged"),
        (r#"{"task":{"playground":[6,"causal"]},"actions":[]}"#.to_owned(), "two to five"),
        (r#"{"task":{"lesson":4},"actions":[]}"#.to_owned(), "no such step"),
        (free(r#"{"write":[3,"hi"]}"#), "not running"),
        (free(r#"{"write":[0,"a\nb"]}"#), "one line"),
        (free(r#"{"deliver":[9,9,"message",99]}"#), "not in flight"),
        (free(&[r#""heal""#; 501].join(",")), "at most 500"),
        (free(&[r#"{"write":[0,"hi"]}"#; 31].join(",")), "at most 30"),
    ] {
        let answer = playground.answer(&request);
        assert!(answer.starts_with(r#"{"refused":"#) && answer.contains(words), "{request}: {answer}");
    }
    assert!(playground.answer(&free("")).starts_with(r#"{"shown":"#));
}

#[test]
fn a_duplicate_is_no_retransmission() {
    let mut run = Run::new(Order::Causal, 3, Waits::All).unwrap();
    let name = PacketName(ANN, BOB, PacketKind::Message, Some(0));
    for action in [write(ANN, "hi"), Action::Duplicate(name), Action::Drop(name), Action::Finish] {
        run.apply(&action).unwrap();
    }
    assert!((super::EXERCISES[5].judge)(&run, None).is_err());
}

#[test]
fn another_order_says_when_an_answer_is_none_there() {
    let actions = [write(ANN, "?"), deliver(ANN, BOB, PacketKind::Message, 0), write(BOB, "!")];
    let mut playground = Playground::default();
    let runs = playground.play((Order::Fifo, 3), actions.to_vec()).unwrap();
    let scene = serde_json::to_string(&Scene::of(&runs[0], runs)).unwrap();
    assert_eq!(scene.matches("bob had not delivered 1 when writing 2").count(), 2);
}

#[test]
fn two_messages_of_one_author_do_not_show_total_order() {
    let mut run = Run::new(Order::Total, 3, Waits::All).unwrap();
    for action in
        [write(ANN, "1"), write(ANN, "2"), deliver(ANN, BOB, PacketKind::Message, 1), Action::Finish]
    {
        run.apply(&action).unwrap();
    }
    assert!((super::EXERCISES[3].judge)(&run, None).is_err_and(|hint| hint.contains("one author")));
}

#[test]
fn step_3_explains_its_own_numbers() {
    let (step, mut playground) = (&super::STEPS[2], Playground::default());
    let runs = playground.play((step.order, 3), [(step.start)(), vec![Action::Finish]].concat()).unwrap();
    let [tea, coffee] = [0, 1].map(|message| runs[2].trace.messages[message].agreed.clone().unwrap());
    assert!(step.after.contains(&format!("{tea} for tea and {coffee} for coffee")), "{tea}, {coffee}");
}

#[test]
fn total_and_safe_show_the_same_sequence() {
    let mut schedules = vec![(super::STEPS[2].start)()];
    for seed in 0..8 {
        let (mut rng, mut run) = (Rng::from_seed(seed), Run::new(Order::Total, 3, Waits::All).unwrap());
        let mut actions = Vec::new();
        while actions.len() < 50 {
            let action = random_action(&mut rng, &run, false);
            if matches!(action, Action::Write(..) | Action::Deliver(_) | Action::Duplicate(_)) {
                run.apply(&action).unwrap();
                actions.push(action);
            }
        }
        schedules.push(actions);
    }
    for actions in schedules {
        let mut playground = Playground::default();
        let runs = playground.play((Order::Total, 3), [actions, vec![Action::Finish]].concat()).unwrap();
        assert_eq!(runs[2].trace.delivered_at(ANN).len(), runs[2].trace.messages.len());
        assert_eq!(runs[2].trace.delivered_at(ANN), runs[3].trace.delivered_at(ANN));
    }
}
