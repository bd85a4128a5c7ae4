//! Exercises that check their own solutions.

use decury::order::Order;

use super::action::{Action, PacketKind, PacketName};
use super::checker::{self, Property};
use super::lesson::{ANN, BOB, CID, deliver, write};
use super::run::{Run, Waits, members_of};
use super::trace::{Fate, Happening, Packet, Trace, indices};

/// What a solution shows, or why this is none yet.
pub(super) type Judgement = Result<&'static str, &'static str>;

pub(super) struct Exercise {
    pub(super) title: &'static str,
    pub(super) order: Order,
    pub(super) start: fn() -> Vec<Action>,
    pub(super) task: &'static str,
    /// The label of a field for a number, if the exercise asks for one.
    pub(super) question: Option<&'static str>,
    pub(super) judge: fn(&Run, Option<u64>) -> Judgement,
}

pub(super) static EXERCISES: [Exercise; 7] = [
    Exercise {
        title: "An answer before its question",
        order: Order::Fifo,
        start: Vec::new,
        task: "FIFO order keeps only each author’s own messages in sequence. Make one member deliver an answer before the \
               question that its author had read.",
        question: None,
        judge: overtake,
    },
    Exercise {
        title: "Try that in causal order",
        order: Order::Causal,
        start: Vec::new,
        task: "Let an answer reach one member before its question, and compare the two vector clocks there. Then bring \
               both messages to that member.",
        question: None,
        judge: hold_back,
    },
    Exercise {
        title: "Two members disagree",
        order: Order::Causal,
        start: Vec::new,
        task: "Causal order is not one sequence. Make two members deliver the same two messages in opposite sequences.",
        question: None,
        judge: disagree,
    },
    Exercise {
        title: "Try that in total order",
        order: Order::Total,
        start: Vec::new,
        task: "Write at two members, and let the two messages reach two members in opposite sequences. A member has its own \
               message at once. Then deliver packets until all three members have delivered both.",
        question: None,
        judge: agree,
    },
    Exercise {
        title: "Predict the agreed priority",
        order: Order::Total,
        start: second_agreed,
        task: "Each member keeps two counters: the largest that it has proposed, and the largest that it has seen agreed. It \
               proposes one more than the larger of them, also for its own message, and the author picks the highest proposal. \
               At the start, message 1 has not reached Bob. If it arrives next, which counter will its priority have?",
        question: Some("The counter"),
        judge: predict,
    },
    Exercise {
        title: "Lose a message",
        order: Order::Causal,
        start: Vec::new,
        task: "Drop a message on its way to one member. Then get it delivered to everyone all the same.",
        question: None,
        judge: recover,
    },
    Exercise {
        title: "Crash in the middle of a multicast",
        order: Order::Causal,
        start: Vec::new,
        task: "Let a message reach exactly one other member, lose the other copy, and crash its author. Then let time pass, \
               and deliver packets, until both survivors have it.",
        question: None,
        judge: survive,
    },
];

fn require(holds: bool, otherwise: &'static str) -> Result<(), &'static str> {
    if holds { Ok(()) } else { Err(otherwise) }
}

fn violates(run: &Run, property: Property) -> bool {
    checker::check(&run.trace).iter().any(|violation| violation.property == property)
}

/// Returns all pairs of a message and an answer to it by another member.
fn answers(trace: &Trace) -> Vec<(usize, usize)> {
    let mut pairs = Vec::new();
    for (answer, written) in trace.messages.iter().enumerate() {
        let questions =
            indices(written.after).filter(|question| trace.messages[*question].from != written.from);
        pairs.extend(questions.map(|question| (question, answer)));
    }
    pairs
}

/// Whether `first` is in a sequence, and `second` is not before it.
fn is_ahead(sequence: &[usize], first: usize, second: usize) -> bool {
    sequence.iter().find(|message| [first, second].contains(message)) == Some(&first)
}

fn is_everywhere(run: &Run, message: usize) -> bool {
    let mut running = (0..run.members.len()).filter(|member| run.members[*member].is_running);
    running.all(|member| run.trace.delivered_at(member).contains(&message))
}

const NO_ANSWER: &str =
    "No message answers another one yet. Deliver a message to a member, and then write as that member.";

fn overtake(run: &Run, _: Option<u64>) -> Judgement {
    require(!answers(&run.trace).is_empty(), NO_ANSWER)?;
    require(
        violates(run, Property::Causal),
        "No one has delivered the answer first. Bring it to the third member, before the question.",
    )?;
    Ok("The two messages have different authors, so FIFO order says nothing about them.")
}

fn hold_back(run: &Run, _: Option<u64>) -> Judgement {
    let answers = answers(&run.trace);
    require(!answers.is_empty(), NO_ANSWER)?;
    let mut early = Vec::new();
    for member in 0..run.members.len() {
        let arrived = run.trace.arrived_at(member);
        let here = answers.iter().filter(|(question, answer)| is_ahead(&arrived, *answer, *question));
        early.extend(here.map(|(_, answer)| run.trace.delivered_at(member).contains(answer)));
    }
    require(!early.is_empty(), "The answer has not reached anyone before its question.")?;
    require(early.contains(&true), "The answer waits, as it should. Now deliver the question.")?;
    Ok("The answer’s clock counted the question, so it waited until the member’s own clock did too.")
}

fn disagree(run: &Run, _: Option<u64>) -> Judgement {
    let hint = "All members agree so far. Write at two members before either has read the other, and deliver both messages.";
    require(violates(run, Property::Total), hint)?;
    Ok(
        "Neither clock is above the other, so the messages are concurrent, and each member delivers them as they come.",
    )
}

fn agree(run: &Run, _: Option<u64>) -> Judgement {
    let arrivals = Vec::from_iter((0..run.members.len()).map(|member| run.trace.arrived_at(member)));
    let count = run.trace.messages.len();
    let mut pairs =
        Vec::from_iter((0..count).flat_map(|first| (0..first).map(move |second| (first, second))));
    let is_seen =
        |first, second| arrivals.iter().any(|it| it.contains(&second) && is_ahead(it, first, second));
    pairs.retain(|&(first, second)| is_seen(first, second) && is_seen(second, first));
    require(!pairs.is_empty(), "No two messages have reached two members in opposite sequences yet.")?;
    pairs.retain(|&(first, second)| run.trace.messages[first].from != run.trace.messages[second].from);
    require(
        !pairs.is_empty(),
        "Those two have one author, so FIFO order alone sorts them. Write at two members.",
    )?;
    let is_done =
        pairs.iter().any(|&(first, second)| is_everywhere(run, first) && is_everywhere(run, second));
    require(is_done, "They have crossed. Now deliver the proposals and the decisions, or press Play.")?;
    Ok("They arrived in opposite sequences, and all deliver them in one: that of their agreed priorities.")
}

/// Bob has seen a counter agreed that is above his own proposals, so his next one wins.
fn second_agreed() -> Vec<Action> {
    vec![
        write(ANN, "Tea?"),
        deliver(ANN, CID, PacketKind::Message, 0),
        write(CID, "Coffee?"),
        deliver(CID, ANN, PacketKind::Message, 1),
        deliver(CID, BOB, PacketKind::Message, 1),
        deliver(ANN, CID, PacketKind::Proposal, 1),
        deliver(BOB, CID, PacketKind::Proposal, 1),
        deliver(CID, BOB, PacketKind::Decision, 1),
        Action::Acknowledge,
    ]
}

/// Plays the exercise from its start to its end, whatever the student has tried, and compares the guess with the real decision.
fn predict(tried: &Run, guess: Option<u64>) -> Judgement {
    const BROKEN: &str = "This exercise cannot be played.";
    let guess = guess.ok_or("Type a number first.")?;
    let mut run = Run::new(tried.order, tried.members.len(), Waits::All).map_err(|_| BROKEN)?;
    for action in second_agreed().iter().chain(&[deliver(ANN, BOB, PacketKind::Message, 0), Action::Finish]) {
        run.apply(action).map_err(|_| BROKEN)?;
    }
    let decision = run.trace.packets.iter().find(|it| it.kind() == PacketKind::Decision && it.about & 1 != 0);
    let decided = decision.and_then(|it| it.priority).ok_or(BROKEN)?;
    require(decided.counter == guess, "Ann decides otherwise. What are Bob’s two counters at the start?")?;
    Ok("Bob has proposed 1 and seen 2 agreed, so he proposes 3.bob. That is above 1.ann and 1.cid.")
}

fn recover(run: &Run, _: Option<u64>) -> Judgement {
    let messages = || run.trace.packets.iter().filter(|packet| packet.kind() == PacketKind::Message);
    let lost = Vec::from_iter(messages().filter(|packet| matches!(packet.fate, Fate::Lost(_))));
    require(!lost.is_empty(), "No message has been dropped yet.")?;
    // A duplicate of the network's has the time of its original.
    let is_repeated = |lost: &&Packet| {
        let is_repeat = |it: &Packet| it.name == lost.name && it.sent_at > lost.sent_at;
        messages().any(|it| is_repeat(it) && matches!(it.fate, Fate::Arrived(_)))
            && lost.name.3.is_some_and(|message| is_everywhere(run, message))
    };
    let hint = "Its author has not repeated it to that member yet. It does so when a timer runs out without an acknowledgement.";
    require(lost.iter().any(is_repeated), hint)?;
    Ok("An author keeps each message, and repeats it until every member has acknowledged it.")
}

fn survive(run: &Run, _: Option<u64>) -> Judgement {
    let trace = &run.trace;
    let has_crashed = |member| trace.events_at(member).any(|event| *event == Happening::Crashed);
    let mut orphans =
        Vec::from_iter((0..trace.messages.len()).filter(|it| has_crashed(trace.messages[*it].from)));
    require(!orphans.is_empty(), "No member has written a message and crashed yet.")?;
    orphans.retain(|&message| {
        let got_it = |member: &usize| {
            let name = PacketName(trace.messages[message].from, *member, PacketKind::Message, Some(message));
            trace.packets.iter().any(|packet| packet.name == name && matches!(packet.fate, Fate::Arrived(_)))
        };
        (0..run.members.len()).filter(got_it).count() == 1
    });
    require(!orphans.is_empty(), "Exactly one other member must get the message from its author.")?;
    let survivors = Vec::from_iter((0..run.members.len()).filter(|member| run.members[*member].is_running));
    require(survivors.len() == 2, "Only the author may crash.")?;
    let has_view = |member: &usize| {
        let view = run.members[*member].endpoint.view(run.group);
        view.is_some_and(|view| members_of(&view) == survivors)
    };
    let is_done =
        survivors.iter().all(has_view) && orphans.iter().any(|message| is_everywhere(run, *message));
    let hint = "Both survivors must deliver it, and share a new view. Press Time out until they notice the crash, and \
                deliver each packet between them before you press it again.";
    require(is_done, hint)?;
    Ok(
        "Before the survivors install their new view, they pass each other all that any of them has of the old one.",
    )
}
