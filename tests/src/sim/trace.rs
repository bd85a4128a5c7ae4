//! A readable trace of a run, line by line.

use std::collections::{BTreeMap, VecDeque};
use std::fmt;
use std::fmt::Write as _;

use decury::base::id::{GroupName, Incarnation};
use decury::base::time::Instant;
use decury::wire::{DatagramKind, Header};

use super::frames;
use super::host_event::{HistoryRecord, HostEvent};
use super::host_id::HostId;

/// Keeps the last lines, and prints all lines if asked to.
#[derive(Clone, Debug)]
pub struct Trace {
    tail: VecDeque<String>,
    keep: usize,
    print: bool,
    names: Names,
    /// The frames of sealed datagrams, by all that follows the header. Relays change nothing there.
    revealed: BTreeMap<Vec<u8>, Vec<u8>>,
}

/// The names of incarnations: `n3` for the first start of host 3, `n3b` for the second.
#[derive(Clone, Debug, Default)]
pub struct Names {
    of: BTreeMap<Incarnation, String>,
    starts: BTreeMap<HostId, u8>,
}

impl Names {
    /// Records that host `host` has started as `incarnation`.
    pub fn started(&mut self, host: HostId, incarnation: Incarnation) {
        let starts = self.starts.entry(host).or_default();
        let suffix =
            if *starts == 0 { String::new() } else { char::from(b'a' + (*starts).min(25)).to_string() };
        *starts = starts.saturating_add(1);
        self.of.insert(incarnation, format!("{host}{suffix}"));
    }

    /// Replaces every known incarnation in a text by its name.
    ///
    /// Also shortens `n3.0` to `n3`, since nodes rarely join again.
    pub fn translate(&self, text: &str) -> String {
        let mut text = text.to_owned();
        for (incarnation, name) in &self.of {
            let digits = incarnation.to_string();
            if text.contains(&digits) {
                text = text.replace(&format!("{digits}.0"), name).replace(&digits, name);
            }
        }
        text
    }
}

impl Trace {
    /// Creates a trace that keeps the last `keep` lines, and prints every line at once if `print` is set.
    pub fn new(keep: usize, print: bool) -> Trace {
        Trace { tail: VecDeque::new(), keep, print, names: Names::default(), revealed: BTreeMap::new() }
    }

    /// Returns the last lines.
    pub fn tail(&self) -> impl Iterator<Item = &str> {
        self.tail.iter().map(String::as_str)
    }

    /// Returns the names of incarnations.
    pub fn names(&self) -> &Names {
        &self.names
    }

    /// Adds a line.
    pub fn line(&mut self, at: Instant, text: fmt::Arguments<'_>) {
        let mut line = format!("{at} ");
        // Writing into a string cannot fail.
        let _ = line.write_fmt(text);
        let line = self.names.translate(&line);
        if self.print {
            println!("{line}");
        }
        self.tail.push_back(line);
        if self.tail.len() > self.keep {
            self.tail.pop_front();
        }
    }

    /// Notes the content of a sealed datagram, so that later lines about it show its frames.
    pub fn reveal(&mut self, sealed: &[u8], plain: &[u8]) {
        self.revealed.insert(sealed[Header::LEN..].to_vec(), plain[Header::LEN..].to_vec());
    }

    /// Returns a sealed datagram as it would be without protection, if its content is known.
    fn unsealed(&self, bytes: &[u8]) -> Option<Vec<u8>> {
        let (_, header) = Header::decode(bytes).ok()?;
        Some([&header.encode(DatagramKind::Plain)[..], self.revealed.get(&bytes[Header::LEN..])?].concat())
    }

    /// Adds a datagram and what happens to it.
    pub fn datagram(&mut self, at: Instant, link: (HostId, HostId), what: &str, bytes: &[u8]) {
        let unsealed = self.unsealed(bytes);
        let bytes = unsealed.as_deref().unwrap_or(bytes);
        // Heartbeats would fill the last lines with useless information.
        let dull = frames::is_heartbeat(bytes);
        if dull && !self.print {
            return;
        }
        let (from, to) = link;
        self.line(at, format_args!("{from} -> {to} {what}: {}", frames::describe(bytes).trim_start()));
    }

    /// Adds an event that a user could see.
    pub fn record(&mut self, record: &HistoryRecord) {
        let host = record.host;
        match &record.event {
            HostEvent::Started { incarnation, .. } => {
                self.names.started(host, *incarnation);
                self.line(record.at, format_args!("{host} STARTS as {incarnation}"));
            }
            HostEvent::Restored { former } => {
                let kept: Vec<(GroupName, usize)> =
                    former.iter().map(|(group, former)| (*group, former.messages.len())).collect();
                self.line(record.at, format_args!("{host} has kept so many messages: {kept:?}"));
            }
            HostEvent::Rests => self.line(record.at, format_args!("{host} rests")),
            HostEvent::Clock(clock) => {
                self.line(record.at, format_args!("{host} has a clock {} ppm fast", clock.ppm));
            }
            HostEvent::Killed => self.line(record.at, format_args!("{host} IS KILLED")),
            HostEvent::Listed { groups } => self.line(record.at, format_args!("{host} lists {groups:?}")),
            HostEvent::Measured { id, latency } => {
                let (time, error) = (latency.time, latency.clock_error);
                self.line(
                    record.at,
                    format_args!("{host} measures {time:?} of {id}, give or take {error:?}"),
                );
            }
            HostEvent::Ending => self.line(record.at, format_args!("{host} is about to end")),
            HostEvent::Keeps(group) => self.line(record.at, format_args!("{host} wants mail of {group}")),
            HostEvent::Stopped(_) | HostEvent::DiskStalled(_) | HostEvent::Disturbed(_) => {}
            _ => {
                self.record_group(record);
                self.record_private(record);
            }
        }
    }

    /// Adds an event of a group.
    fn record_group(&mut self, record: &HistoryRecord) {
        let (at, host) = (record.at, record.host);
        match &record.event {
            HostEvent::Joining { group, member } => {
                self.line(at, format_args!("{host} joins {group} as {member}"));
            }
            HostEvent::Refused { group, .. } => self.line(at, format_args!("{host} is refused by {group}")),
            HostEvent::View { group, view, .. } => {
                let members: Vec<String> = view.members.iter().map(|member| member.id.to_string()).collect();
                let (id, order, members) = (view.id, view.order, members.join(" "));
                self.line(at, format_args!("{host} VIEW {group} {id} {order} {{{members}}}"));
            }
            HostEvent::Sent { group, id, payload } => {
                self.line(at, format_args!("{host} sends {group} {id} ({} bytes)", payload.len()));
            }
            HostEvent::Delivered { group, delivery, .. } => {
                let (id, view) = (delivery.id, delivery.view);
                let mark = if delivery.uniform == Some(false) { ", marked" } else { "" };
                self.line(at, format_args!("{host} delivers {group} {id} in {view}{mark}"));
            }
            HostEvent::CaughtUp { group, delivery, .. } => {
                self.line(at, format_args!("{host} catches up on {group} {}", delivery.id));
            }
            HostEvent::Gap { group, .. } => self.line(at, format_args!("{host} reports a gap in {group}")),
            HostEvent::Noticed { group, notice, .. } => {
                self.line(at, format_args!("{host} gets a notice in {group}: {notice:?}"));
            }
            HostEvent::Leaving { group, .. } => self.line(at, format_args!("{host} leaves {group}")),
            HostEvent::Left { group, clean, .. } => {
                let how = if *clean { "cleanly" } else { "by time-out" };
                self.line(at, format_args!("{host} LEFT {group} {how}"));
            }
            _ => {}
        }
    }

    /// Adds an event of a private message.
    fn record_private(&mut self, record: &HistoryRecord) {
        let host = record.host;
        let (words, id) = match &record.event {
            HostEvent::PrivateSent { to, id, payload } => {
                let size = payload.len();
                return self.line(record.at, format_args!("{host} sends {id} to {to} ({size} bytes)"));
            }
            HostEvent::PrivatePromised { id } => ("is promised", id),
            HostEvent::PrivateShown { id, .. } => ("shows", id),
            HostEvent::Confirmed { id } => ("has a confirmation of", id),
            HostEvent::Unconfirmed { id } => ("gives up", id),
            HostEvent::Posted { id } => ("has posted", id),
            HostEvent::Stored { id } => ("has on its disk", id),
            HostEvent::Settled { id } => ("has done with", id),
            HostEvent::Receipt { id } => ("has a receipt for", id),
            HostEvent::Delayed { id } => ("has no receipt so far for", id),
            _ => return,
        };
        self.line(record.at, format_args!("{host} {words} {id}"));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn incarnations_read_as_hosts() {
        let mut names = Names::default();
        names.started(HostId(3), Incarnation(0xabc));
        names.started(HostId(3), Incarnation(0xdef));
        let text = names.translate("7@0000000000000abc.0 and 0000000000000def.2-9");
        assert_eq!(text, "7@n3 and n3b.2-9");
    }

    #[test]
    fn the_tail_keeps_the_last_lines() {
        let mut trace = Trace::new(2, false);
        for number in 0..5 {
            trace.line(Instant::ZERO, format_args!("{number}"));
        }
        assert_eq!(trace.tail().collect::<Vec<_>>(), ["0.000000s 3", "0.000000s 4"]);
    }
}
