//! Formats the lists with which line mode answers commands.

use decury::base::id::{GroupName, UserName};
use decury::endpoint::{HeldMessage, OrderState, Reached, VectorClock};
use decury_model::Emoji;
use decury_model::messages::rows::Receipt;
use decury_model::timeline::lines;
use decury_model::{FaultRule, GroupSummary, MemberSummary, Sentence, sentence};
use std::collections::BTreeMap;

use super::model::Model;

pub(super) fn groups_listed(groups: &[GroupSummary]) -> String {
    if groups.is_empty() {
        return "no groups yet; create one with !j lobby".to_owned();
    }
    let line = |group: &GroupSummary| {
        let GroupSummary { name, order, members, waiting, limit, is_open } = group;
        let waiting = match waiting {
            0 => String::new(),
            1 => ", and 1 waits for room".to_owned(),
            _ => format!(", and {waiting} wait for room"),
        };
        format!(
            "#{name} ({order}, {members} of {limit}{waiting}), {}",
            if *is_open { "open" } else { "by invitation" }
        )
    };
    let lines: Vec<String> = groups.iter().map(line).collect();
    format!("groups (join one with !j GROUP):\n  {}", lines.join("\n  "))
}

pub(super) fn members_listed(
    group: GroupName,
    members: &[MemberSummary],
    model: &Model,
    time: fn(u64) -> String,
) -> String {
    // If this node is not in the group, it has no contact with many of the members and needs none.
    let outside = members.iter().all(|member| member.reached != Reached::Me);
    let line = |member: &MemberSummary| {
        let mut name = model.name(member.name);
        if let Some(host) = member.host {
            name += &format!(", visitor of {}", model.short_name(host));
        }
        if let Some(at) = member.page_closed_at {
            return format!("{name} (away since {})", time(at));
        }
        let how = match member.reached {
            Reached::Me => return format!("{name} (you)"),
            _ if member.obstacle.is_some() => {
                let why = member.obstacle.map(|obstacle| obstacle.to_string()).unwrap_or_default();
                return format!("{name} (unreachable: {why})");
            }
            Reached::No if outside => return name,
            Reached::No => return format!("{name} (unreachable)"),
            Reached::Direct => "direct".to_owned(),
            Reached::Via(relay) if model.me() == Some(relay) => "via your other computer".to_owned(),
            Reached::Via(relay) => format!("via {}", model.short_name(relay)),
            Reached::Relay => "over the tracker".to_owned(),
        };
        let how = if member.has_copies { format!("{how}, with copies over a relay") } else { how };
        let how = if member.has_multicast { format!("{how}, multicast") } else { how };
        let how = if member.is_verified { format!("verified, {how}") } else { how };
        let rtt = member.rtt.map(|rtt| format!(", {:.1} ms", rtt.as_secs_f64() * 1000.0));
        let link = if member.reached == Reached::Direct { "" } else { " on the direct link" };
        let loss = member.loss.map(|percent| format!(", {percent}% lost{link}"));
        format!("{name} ({how}{}{})", rtt.unwrap_or_default(), loss.unwrap_or_default())
    };
    if members.is_empty() {
        return format!("#{group} has no members");
    }
    let lines: Vec<String> = members.iter().map(line).collect();
    format!("in #{group}:\n  {}", lines.join("\n  "))
}

/// Formats the held messages of a group. Messages from one sender that wait for the same input share a line.
pub(super) fn held_listed(
    group: GroupName,
    waiting: &[HeldMessage],
    state: &OrderState,
    model: &Model,
) -> Sentence {
    if waiting.is_empty() {
        return sentence!("no messages are waiting in {group}");
    }
    let mut listed = Vec::new();
    for run in waiting.chunk_by(|a, b| (a.id.sender, a.waits_for) == (b.id.sender, b.waits_for)) {
        listed.push(lines::held(run));
        listed.extend(numbers(&run[0], state, model).map(Sentence::words));
    }
    Sentence::list(listed, "\n")
}

/// Formats the priority or the vector clock by which a message waits. One that is not in the queue yet has neither.
fn numbers(held: &HeldMessage, state: &OrderState, model: &Model) -> Option<String> {
    let queued = state.queue.iter().find(|queued| queued.id == held.id)?;
    let counts = |clock: &VectorClock| Vec::from_iter(clock.iter().map(|(_, count)| count));
    Some(match (queued.agreed, queued.proposed) {
        (Some(agreed), _) => format!("  agreed priority {agreed}"),
        (None, Some(proposed)) => format!("  proposed priority {proposed}"),
        (None, None) => {
            let names = Vec::from_iter(state.clock.iter().map(|(name, _)| model.short_name(name))).join(", ");
            format!(
                "  needs {:?}, has {:?}: the counts of {names}",
                counts(&queued.needs),
                counts(&state.clock)
            )
        }
    })
}

pub(super) fn spread_listed(
    members: &[(UserName, Receipt)],
    at_host: &[UserName],
    reactions: &BTreeMap<UserName, Option<Emoji>>,
    model: &Model,
) -> String {
    let mut lines = Vec::new();
    for &(user, receipt) in members {
        let receipt = if at_host.contains(&user) { Receipt::Stored } else { receipt };
        lines.push(receipt_line(&model.short_name(user), receipt));
    }
    if lines.is_empty() {
        lines.push("it is not known who has this message".to_owned());
    }
    let mut silent = Vec::new();
    for (&user, reaction) in reactions {
        match reaction {
            Some(emoji) => lines.push(format!("{} has reacted with {emoji}", model.short_name(user))),
            None => silent.push(model.short_name(user)),
        }
    }
    // Until anyone has reacted, that would only repeat all names.
    if !silent.is_empty() && silent.len() < reactions.len() {
        lines.push(format!("no reaction from {}", silent.join(", ")));
    }
    lines.join("\n")
}

pub(super) fn receipt_line(name: &str, receipt: Receipt) -> String {
    match receipt {
        Receipt::Sent => format!("{name} does not have it yet"),
        Receipt::Failed => format!("{name} has not confirmed it, and it is not sent again"),
        Receipt::Stored => format!("{name} is away, and it is stored"),
        Receipt::Held => format!("{name} has received it, and it waits there"),
        Receipt::Delivered => format!("{name} has it"),
    }
}

pub(super) fn faults_listed(rules: &[FaultRule]) -> String {
    if rules.is_empty() {
        return "no active faults".to_owned();
    }
    let lines: Vec<String> = rules.iter().map(FaultRule::words).collect();
    format!("active faults, on incoming data (!fault clear removes them):\n  {}", lines.join("\n  "))
}
