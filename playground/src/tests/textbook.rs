//! Holds every proposal and agreed priority to the textbook's rule (Coulouris et al., Distributed Systems, section 15.4.3).

use std::collections::{BTreeMap, BTreeSet};

use decury::base::rng::Rng;
use decury::order::Order;

use super::random_action;
use crate::action::{Action, PacketKind, PacketName};
use crate::queues::queue_of;
use crate::run::{Run, Waits};
use crate::trace::Priority;

/// A counter, and the member who has proposed it.
type Number = (u64, usize);

/// The algorithm over channels that keep each author's messages in sequence, and so also the decisions about them.
#[derive(Default)]
struct Model {
    /// The book's P and A for each member.
    counters: Vec<(u64, u64)>,
    authors: Vec<usize>,
    /// What has reached a member: the member and the message, and for a proposal its sender and the message.
    messages: BTreeSet<(usize, usize)>,
    proposals: BTreeSet<(usize, usize)>,
    proposed: BTreeMap<(usize, usize), Number>,
    agreed: BTreeMap<usize, Number>,
}

impl Model {
    fn written_by(&self, author: usize) -> Vec<usize> {
        (0..self.authors.len()).filter(|message| self.authors[*message] == author).collect()
    }

    fn write(&mut self, author: usize) {
        let message = self.authors.len();
        self.authors.push(author);
        self.receive(author, message);
        self.collect(author, message);
    }

    fn receive(&mut self, member: usize, message: usize) {
        self.messages.insert((member, message));
        for message in self.written_by(self.authors[message]) {
            if !self.messages.contains(&(member, message)) {
                return;
            }
            let (proposed, agreed) = &mut self.counters[member];
            self.proposed.entry((member, message)).or_insert_with(|| {
                *proposed = (*proposed).max(*agreed) + 1;
                (*proposed, member)
            });
        }
    }

    fn collect(&mut self, proposer: usize, message: usize) {
        let (author, members) = (self.authors[message], 0..self.counters.len());
        self.proposals.insert((proposer, message));
        for message in self.written_by(author) {
            if !members.clone().all(|member| self.proposals.contains(&(member, message))) {
                return;
            }
            let highest = members.clone().map(|member| self.proposed[&(member, message)]).max().unwrap();
            self.agreed.insert(message, highest);
            self.learn(author, message);
        }
    }

    fn learn(&mut self, member: usize, message: usize) {
        let (_, agreed) = &mut self.counters[member];
        *agreed = (*agreed).max(self.agreed[&message].0);
    }

    fn apply(&mut self, action: &Action) {
        match *action {
            Action::Write(author, _) => self.write(author),
            Action::Deliver(PacketName(from, to, kind, Some(message))) => match kind {
                PacketKind::Message => self.receive(to, message),
                PacketKind::Proposal => self.collect(from, message),
                _ => self.learn(to, message),
            },
            _ => {}
        }
    }

    /// Compares the counters, the queues, and the numbers in all packets.
    fn check(&self, run: &Run) {
        let priority = |&(counter, by): &Number| Priority { counter, by };
        for (member, counters) in self.counters.iter().enumerate() {
            assert_eq!(
                run.members[member].endpoint.order_state(run.group).unwrap().counters,
                Some(*counters)
            );
            for waiting in queue_of(run, member).iter().filter(|waiting| waiting.proposed.is_some()) {
                let expected = priority(&self.proposed[&(member, waiting.message)]);
                assert_eq!(waiting.proposed, Some(expected.to_string()));
            }
        }
        for packet in &run.trace.packets {
            let expected = match packet.name {
                PacketName(from, _, PacketKind::Proposal, Some(message)) => {
                    self.proposed.get(&(from, message))
                }
                PacketName(.., PacketKind::Decision, Some(message)) => self.agreed.get(&message),
                _ => None,
            };
            assert_eq!(packet.priority, expected.map(priority), "{:?}", packet.name);
        }
    }
}

/// Plays a schedule with losses and duplicates, and then delivers the rest.
fn play(seed: u64) {
    let mut rng = Rng::from_seed(seed);
    let (order, members) = ([Order::Total, Order::Safe][seed as usize % 2], 2 + rng.below(4) as usize);
    let mut run = Run::new(order, members, Waits::All).unwrap();
    let mut model = Model { counters: vec![(0, 0); members], ..Model::default() };
    for step in 0.. {
        let oldest = run.trace.in_flight().next().map(|(_, packet)| packet.name);
        let action = match oldest {
            _ if step < 80 => random_action(&mut rng, &run, false),
            Some(packet) => Action::Deliver(packet),
            None if run.is_settled() => break,
            None => Action::TimeOut,
        };
        // Members that wait in vain change their view, which the book does not have.
        if action == Action::TimeOut && oldest.is_some() {
            continue;
        }
        run.apply(&action).unwrap();
        model.apply(&action);
        model.check(&run);
    }
    let mut sequence = Vec::from_iter(0..model.authors.len());
    assert!(sequence.len() > 5, "seed {seed}");
    sequence.sort_by_key(|message| model.agreed[message]);
    for member in 0..members {
        assert_eq!(run.trace.delivered_at(member), sequence, "seed {seed}");
    }
}

#[test]
fn every_number_is_the_textbooks() {
    (0..decury_test_support::rounds(40)).for_each(play);
}

#[test]
fn exercise_5_takes_the_textbooks_answer() {
    let exercise = &crate::EXERCISES[4];
    let mut run = Run::new(exercise.order, 3, Waits::All).unwrap();
    let mut model = Model { counters: vec![(0, 0); 3], ..Model::default() };
    for action in (exercise.start)() {
        run.apply(&action).unwrap();
        model.apply(&action);
    }
    model.receive(1, 0);
    model.collect(1, 0);
    model.collect(2, 0);
    let (counter, _) = model.agreed[&0];
    let working = format!("proposes {counter}.bob");
    assert!((exercise.judge)(&run, Some(counter)).is_ok_and(|text| text.contains(&working)));
    assert!((exercise.judge)(&run, Some(counter + 1)).is_err());
}
