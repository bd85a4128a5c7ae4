//! A service under tokio: members ask each other in turn for square numbers, and no question is lost with a member.
//!
//! `cargo run --example with_tokio -- ann`, then the same with another name and the address that ann prints.

use std::collections::BTreeMap;

use decury::{Direct, Group, GroupError, GroupEvent, GroupOptions, Node, Order, UserName};
use tokio::time::{Duration, interval, sleep};

/// The number of questions without an answer from which a member asks no more.
const OPEN_MAX: usize = 100;

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let mut words = std::env::args().skip(1);
    let name = words.next().ok_or("usage: with_tokio NAME [PEER...]")?;
    let node = words.fold(Node::builder(&name), |builder, peer| builder.peer(&peer)).start()?;
    println!("you are {name}, at {}", node.address());
    let group = node.open("squares", GroupOptions::new(Order::Fifo).history(0))?;

    let (mut members, mut open) = (Vec::new(), BTreeMap::new());
    let (mut clock, mut next) = (interval(Duration::from_millis(100)), 0);
    loop {
        // A call that loses the race is dropped, and that loses no event.
        tokio::select! {
            _ = clock.tick(), if !members.is_empty() && open.len() < OPEN_MAX => {
                next += 1;
                open.insert(next, ask(&group, &members, next).await?);
            }
            event = group.next() => match event? {
                GroupEvent::View(view) => {
                    members = view.names().collect();
                    for (&number, asked) in open.iter_mut().filter(|(_, asked)| view.left.contains(asked)) {
                        *asked = ask(&group, &members, number).await?;
                    }
                }
                GroupEvent::Direct(message) => match message.text().split_once(' ') {
                    None => _ = tokio::spawn(answer(group.clone(), message)),
                    Some((number, square)) => if number.parse().is_ok_and(|number| open.remove(&number).is_some()) {
                        println!("{number} squared is {square}, says {}", message.from);
                    },
                },
                _ => {}
            },
        }
    }
}

/// Asks the member whose turn it is, and returns its name. If it is gone, a view without it follows.
async fn ask(group: &Group, members: &[UserName], number: usize) -> Result<UserName, GroupError> {
    let member = members[number % members.len()];
    match group.send_to(member, number.to_string()).await {
        Ok(()) | Err(GroupError::NoSuchMember { .. }) => Ok(member),
        Err(error) => Err(error),
    }
}

/// Stands for work that takes a while. Many such tasks run at once.
async fn answer(group: Group, question: Direct) {
    sleep(Duration::from_millis(300)).await;
    if let Ok(number) = question.text().parse::<u32>() {
        // If the member that asked is gone, it needs no answer.
        _ = group.send_to(question.from, format!("{number} {}", u64::from(number).pow(2))).await;
    }
}
