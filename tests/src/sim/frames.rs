//! Inspects datagrams: finds the kinds of their frames, and removes some of them.
//!
//! The sender is free to choose which frames share a datagram. So a run in which one frame of a datagram is lost or
//! late is one that the network alone could have produced, had the frames been packed differently.

use decury::base::id::{Incarnation, ViewId};
use decury::wire::membership::{BulkFragment, BulkKind, BulkMessage, Holding};
use decury::wire::multicast::{Ack, Span};
use decury::wire::{DatagramKind, Frame, Header, Packer, Section, Unpacker};
use serde::{Deserialize, Serialize};

/// The kinds of frames. Pieces are distinguished by their content.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum FrameKind {
    /// [`Frame::Hello`].
    Hello,
    /// [`Frame::Ping`].
    Ping,
    /// [`Frame::Links`].
    Links,
    /// [`Frame::Beacon`].
    Beacon,
    /// [`Frame::Data`].
    Data,
    /// [`Frame::PacketNumber`].
    PacketNumber,
    /// [`Frame::Acks`].
    Acks,
    /// [`Frame::RepairRequest`].
    RepairRequest,
    /// [`Frame::Join`].
    Join,
    /// [`Frame::Refuse`].
    Refuse,
    /// [`Frame::Nack`].
    Nack,
    /// [`Frame::Ready`].
    Ready,
    /// [`Frame::Install`].
    Install,
    /// A [`Frame::BulkFragment`] of a `Prepare`.
    Prepare,
    /// A [`Frame::BulkFragment`] of a `Promise`.
    Promise,
    /// A [`Frame::BulkFragment`] of a `Cut`.
    Cut,
    /// A [`Frame::BulkFragment`] of a `HistoryChunk`.
    HistoryChunk,
    /// A [`Frame::BulkFragment`] of a `HistoryRequest`.
    HistoryRequest,
    /// [`Frame::Proposals`].
    Proposals,
    /// [`Frame::Decisions`].
    Decisions,
    /// [`Frame::Decided`].
    Decided,
    /// [`Frame::BulkAck`].
    BulkAck,
    /// [`Frame::Rests`], which travels with heartbeats and with gossip.
    Rests,
    /// [`Frame::LinkReport`], which travels with heartbeats and pings.
    LinkReport,
    /// [`Frame::PeerInfo`], [`Frame::GroupInfo`], [`Frame::PeerHint`].
    Gossip,
    /// Any other frame.
    Other,
}

impl FrameKind {
    /// Returns the kind of a frame.
    pub fn of(frame: &Frame<'_>) -> FrameKind {
        match frame {
            Frame::Hello(_) | Frame::Buffer(_) | Frame::Card(_) | Frame::Brief(_) => FrameKind::Hello,
            Frame::Rests => FrameKind::Rests,
            Frame::LinkReport(_) => FrameKind::LinkReport,
            Frame::Ping(_) => FrameKind::Ping,
            Frame::Links(_) => FrameKind::Links,
            Frame::Beacon(_) => FrameKind::Beacon,
            Frame::Data(_) | Frame::Batch(_) => FrameKind::Data,
            Frame::PacketNumber(_) => FrameKind::PacketNumber,
            Frame::Acks(_) => FrameKind::Acks,
            Frame::RepairRequest(_) => FrameKind::RepairRequest,
            Frame::Proposals(_) => FrameKind::Proposals,
            Frame::Decisions(_) => FrameKind::Decisions,
            Frame::Decided(_) => FrameKind::Decided,
            Frame::Join(_) => FrameKind::Join,
            Frame::Refuse(_) => FrameKind::Refuse,
            Frame::Nack(_) => FrameKind::Nack,
            Frame::Ready(_) => FrameKind::Ready,
            Frame::Install(_) => FrameKind::Install,
            Frame::BulkFragment(piece) => match piece.kind {
                BulkKind::Prepare => FrameKind::Prepare,
                BulkKind::Promise => FrameKind::Promise,
                BulkKind::Cut => FrameKind::Cut,
                BulkKind::HistoryChunk => FrameKind::HistoryChunk,
                BulkKind::HistoryRequest => FrameKind::HistoryRequest,
            },
            Frame::BulkAck(_) => FrameKind::BulkAck,
            Frame::PeerInfo(_) | Frame::GroupInfo(_) | Frame::PeerHint(_) => FrameKind::Gossip,
            Frame::Section(_)
            | Frame::KeyProof(_)
            | Frame::App(_)
            | Frame::CastKey(_)
            | Frame::Reserved(_)
            | Frame::CastProbe
            | Frame::CastHeard(_) => FrameKind::Other,
        }
    }
}

/// Returns the attempt that a membership frame belongs to, if this frame alone shows it.
///
/// A piece of several fragments does not.
pub fn attempt(frame: &Frame<'_>) -> Option<ViewId> {
    match frame {
        Frame::Nack(nack) => Some(nack.attempt),
        Frame::Ready(ready) => Some(ready.attempt),
        Frame::Install(install) => Some(install.attempt),
        Frame::BulkFragment(piece) => message(piece).map(|message| message.attempt()),
        _ => None,
    }
}

/// Returns the message in a piece of a single fragment.
pub fn message(piece: &BulkFragment<'_>) -> Option<BulkMessage> {
    if piece.fragments == 1 { BulkMessage::decode(piece.bytes).ok() } else { None }
}

/// Splits a datagram into the frames that don't satisfy `wanted` and those that do.
///
/// Each part is a datagram, or `None` if it would be empty. A datagram that does not decode stays whole.
pub fn split(
    bytes: &[u8],
    mut wanted: impl FnMut(Option<Section>, &Frame<'_>) -> bool,
) -> (Option<Vec<u8>>, Option<Vec<u8>>) {
    let whole = || (Some(bytes.to_vec()), None);
    let Ok((header, mut frames)) = Unpacker::new(bytes) else { return whole() };
    let (mut stays, mut taken) = (Packer::new(header), Packer::new(header));
    loop {
        match frames.next_frame() {
            Ok(Some((section, frame))) => {
                let packer = if wanted(section, &frame) { &mut taken } else { &mut stays };
                let fits = match section {
                    Some(section) => packer.push_in(section, &frame),
                    None => packer.push(&frame),
                };
                if !fits {
                    return whole();
                }
            }
            Ok(None) => break,
            Err(_) => return whole(),
        }
    }
    let filled = |packer: Packer| (!packer.is_empty()).then(|| packer.finish());
    (filled(stays), filled(taken))
}

/// Returns how many nodes have relayed a datagram.
pub fn hops(bytes: &[u8]) -> u8 {
    Header::decode(bytes).map_or(0, |(_, header)| header.hops)
}

/// Whether a datagram travels by IP multicast.
pub fn is_cast(bytes: &[u8]) -> bool {
    matches!(Header::decode(bytes), Ok((DatagramKind::Cast, _)))
}

/// Whether a datagram carries only frames that are sent regularly.
pub fn is_heartbeat(bytes: &[u8]) -> bool {
    let Ok((_, mut frames)) = Unpacker::new(bytes) else { return false };
    while let Ok(Some((_, frame))) = frames.next_frame() {
        let is_usual = matches!(
            frame,
            Frame::Hello(_)
                | Frame::Buffer(_)
                | Frame::Card(_)
                | Frame::Brief(_)
                | Frame::Rests
                | Frame::LinkReport(_)
                | Frame::Ping(_)
                | Frame::Links(_)
                | Frame::Beacon(_)
                | Frame::Acks(_)
        );
        if !is_usual {
            return false;
        }
    }
    true
}

/// Describes a datagram briefly for traces.
///
/// Incarnations appear in full, so that they can be replaced by names later.
pub fn describe(bytes: &[u8]) -> String {
    let Ok((header, mut frames)) = Unpacker::new(bytes) else {
        return match Header::decode(bytes) {
            Ok((kind, header)) => format!("({} hops) {kind:?}, {} bytes", header.hops, bytes.len()),
            Err(_) => format!("{} foreign bytes", bytes.len()),
        };
    };
    let mut text = match header.to {
        Some(Incarnation(0)) | None => String::from("(to an address)"),
        Some(to) if header.hops > 0 => format!("({} to {to}, hop {})", header.from, header.hops + 1),
        Some(_) => String::new(),
    };
    let mut current = None;
    loop {
        match frames.next_frame() {
            Ok(Some((section, frame))) => {
                if section != current
                    && let Some(Section { view, .. }) = section
                {
                    text += &view.map_or_else(|| " [joiner]".to_owned(), |view| format!(" [{view}]"));
                }
                current = section;
                text.push(' ');
                text += &describe_frame(&frame);
            }
            Ok(None) => return text,
            Err(error) => return format!("{text} ({error})"),
        }
    }
}

fn describe_frame(frame: &Frame<'_>) -> String {
    match frame {
        Frame::Hello(hello) => {
            let echo = hello.echo.map_or_else(String::new, |echo| format!("/{}", echo.number));
            format!("hello {}{echo}{}", hello.number, if hello.probe { " probe" } else { "" })
        }
        Frame::Brief(brief) => format!(
            "brief{}{}",
            if brief.groups { "+groups" } else { "" },
            if brief.profile { "+profile" } else { "" }
        ),
        Frame::Ping(ping) => format!("ping {}{}", ping.way, if ping.slow { " slow" } else { "" }),
        Frame::Links(links) => {
            let heard = links.peers.iter().filter(|peer| peer.is_heard());
            let heard: Vec<String> = heard.map(|peer| peer.node.to_string()).collect();
            format!("links {} #{} {{{}}}", links.origin, links.number, heard.join(" "))
        }
        Frame::Beacon(beacon) => {
            let promised = beacon.promised.map_or_else(String::new, |view| format!(" promised {view}"));
            let frozen = if beacon.frozen { " frozen" } else { "" };
            let leaving = if beacon.leaving { " leaving" } else { "" };
            format!("beacon {} r{}/{}{promised}{frozen}{leaving}", beacon.member, beacon.rank, beacon.members)
        }
        Frame::Data(data) => {
            let head = data.head.as_ref().map_or_else(String::new, |head| {
                let deps: Vec<String> = head.deps.iter().map(|(rank, n)| format!("r{rank}:{n}")).collect();
                let batch = if head.earlier > 0 { format!("-{}", head.earlier) } else { String::new() };
                format!(" m{}{batch}{{{}}}", head.count, deps.join(","))
            });
            format!("data r{}#{}{head}{}", data.sender, data.seq, if data.last { "" } else { "…" })
        }
        Frame::Acks(acks) => {
            let of: Vec<String> = acks.of.iter().map(describe_ack).collect();
            format!("acks {} stable {}", of.join(" "), acks.stable)
        }
        Frame::RepairRequest(request) => {
            let ranges: Vec<String> =
                request.ranges.iter().map(|w| format!("r{}#{}-{}", w.sender, w.first, w.last)).collect();
            format!("request {}", ranges.join(" "))
        }
        Frame::BulkFragment(piece) => match message(piece) {
            Some(message) => format!("piece {} {}", piece.number, describe_message(&message)),
            None => {
                let kind = piece.kind;
                format!("piece {} {kind:?} {}/{}", piece.number, piece.fragment + 1, piece.fragments)
            }
        },
        frame => {
            let text = format!("{frame:?}");
            text.chars().take(120).collect()
        }
    }
}

fn describe_ack(ack: &Ack) -> String {
    let held = if ack.undelivered > 0 { format!("-{}", ack.undelivered) } else { String::new() };
    format!("{}{held}{}", ack.contiguous, describe_spans(&ack.beyond))
}

fn describe_holding(holding: &Holding) -> String {
    format!("{}{}", holding.contiguous, describe_spans(&holding.beyond))
}

fn describe_spans(spans: &[Span]) -> String {
    spans.iter().map(|span| format!("+{}~{}", span.gap, span.len)).collect()
}

fn describe_message(message: &BulkMessage) -> String {
    match message {
        BulkMessage::Prepare(prepare) => {
            let members: Vec<String> = prepare.members.iter().map(ToString::to_string).collect();
            format!("PREPARE {} {{{}}} of {}", prepare.attempt, members.join(" "), prepare.participants.len())
        }
        BulkMessage::Promise(promise) => match &promise.prior {
            Some(prior) => {
                let holdings: Vec<String> = prior.holdings.iter().map(describe_holding).collect();
                format!(
                    "PROMISE {} from {} r{} {}",
                    promise.attempt,
                    prior.view,
                    prior.rank,
                    holdings.join(" ")
                )
            }
            None => format!("PROMISE {} from nowhere", promise.attempt),
        },
        BulkMessage::Cut(cut) => {
            let priors: Vec<String> = cut
                .priors
                .iter()
                .map(|prior| format!("{} upto {:?} by {}", prior.view, &*prior.upto, prior.holders.len()))
                .collect();
            format!("CUT {} {}", cut.attempt, priors.join("; "))
        }
        BulkMessage::HistoryRequest(recall) | BulkMessage::ComparingRequest(recall, _) => {
            let who = format!("{:?}", recall.scope);
            format!("RECALL before {} {who}, part {}, knows {}", recall.view, recall.part, recall.known.len())
        }
        BulkMessage::HistoryChunk(past) => {
            let (said, more) = (past.said.len(), if past.more { ", more" } else { "" });
            let known = past.known.as_ref().map(|known| known.len());
            format!("PAST before {}, part {}: {said}{more}, knows {known:?}", past.view, past.part)
        }
    }
}
