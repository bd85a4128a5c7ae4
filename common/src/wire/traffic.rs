//! The frames that each message causes, with borrowed lists, read and written by hand. Through serde they cost five times as much.
//!
//! The derived encoding of [`Frame`] defines the format, and decides about all bytes that this reader does not take.
//! [`check_by_hand`](super::check_by_hand) compares the two.

use arrayvec::ArrayVec;

use super::Frame;
use super::multicast::{Ack, Acks, DataFrame, Head, Newest, PacketNumber, Span};
use super::numbers::{Reader, Writer};
use super::order::{Agreed, Decided, Decisions, Proposals};
use crate::base::limits::{AGREED_MAX, BATCH_MESSAGES, MEMBERS_MAX};
use crate::base::list::List;
use crate::base::time::Instant;
use crate::identity::AuthorProof;

/// The places of the variants in [`Frame`].
const DATA: u8 = 5;
const PACKET_NUMBER: u8 = 6;
const ACKS: u8 = 7;
const PROPOSALS: u8 = 9;
const DECISIONS: u8 = 10;
const DECIDED: u8 = 11;
pub(super) const BATCH: u8 = 25;

/// A frame about the messages of a view. Each variant stands for that of [`Frame`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Traffic<'a> {
    Data(&'a DataFrame<'a>),
    PacketNumber(PacketNumber),
    Acks(AckList<'a>),
    Proposals(&'a [Agreed]),
    Decisions(&'a [Agreed]),
    Decided { upto: &'a [u64], ask: bool },
}

/// The borrowed form of [`Acks`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AckList<'a> {
    pub(crate) stable: u64,
    pub(crate) newest: Option<Newest>,
    pub(crate) of: &'a [Ack],
}

impl<'a> From<&'a Acks> for AckList<'a> {
    fn from(acks: &'a Acks) -> AckList<'a> {
        AckList { stable: acks.stable, newest: acks.newest, of: &acks.of }
    }
}

impl Frame<'_> {
    /// Borrows a frame, if it is about messages.
    #[inline]
    pub(crate) fn traffic(&self) -> Option<Traffic<'_>> {
        Some(match self {
            Frame::Data(data) => Traffic::Data(data),
            Frame::PacketNumber(number) => Traffic::PacketNumber(*number),
            Frame::Acks(acks) => Traffic::Acks(acks.into()),
            Frame::Proposals(Proposals { ranges }) => Traffic::Proposals(ranges),
            Frame::Decisions(Decisions { ranges }) => Traffic::Decisions(ranges),
            Frame::Decided(Decided { upto, ask }) => Traffic::Decided { upto, ask: *ask },
            _ => return None,
        })
    }
}

impl Writer<'_> {
    /// Appends a frame. The head of a batch comes after a [`Frame::Batch`].
    #[inline(always)]
    pub(super) fn traffic(&mut self, frame: Traffic<'_>) {
        match frame {
            Traffic::Data(data) => self.data(data),
            Traffic::PacketNumber(number) => self.packet_number(number),
            Traffic::Acks(AckList { stable, newest, of }) => self.acks(stable, newest, of.iter().cloned()),
            Traffic::Proposals(ranges) => self.ranges(PROPOSALS, ranges),
            Traffic::Decisions(ranges) => self.ranges(DECISIONS, ranges),
            Traffic::Decided { upto, ask } => {
                self.byte(DECIDED);
                self.list(upto, |writer, &upto| writer.number(upto));
                self.byte(ask);
            }
        }
    }

    #[inline]
    fn packet_number(&mut self, PacketNumber(number): PacketNumber) {
        self.byte(PACKET_NUMBER);
        self.number(number);
    }

    #[inline]
    fn data(&mut self, data: &DataFrame<'_>) {
        if let Some(head) = data.head.as_ref().filter(|head| head.earlier > 0) {
            self.byte(BATCH);
            self.number(head.earlier);
        }
        self.byte(DATA);
        self.byte(data.sender);
        self.number(data.seq);
        self.option(data.head.as_ref(), Writer::head);
        self.byte(data.last);
        self.number(data.payload.len() as u64);
        self.0.extend_from_slice(data.payload);
    }

    fn head(&mut self, head: &Head) {
        self.number(head.count);
        self.list(&head.deps, |writer, &(rank, count)| {
            writer.byte(rank);
            writer.number(count);
        });
        self.number(head.proposal);
        self.option(head.sent_at, |writer, at| writer.number(at.as_micros()));
        self.option(head.proof.as_deref(), |writer, proof| {
            writer.0.extend_from_slice(&proof.author.0);
            writer.number(proof.messages);
            writer.0.extend_from_slice(proof.signature_halves().as_flattened());
        });
    }

    #[inline(always)]
    pub(super) fn acks(
        &mut self,
        stable: u64,
        newest: Option<Newest>,
        of: impl ExactSizeIterator<Item = Ack>,
    ) {
        self.byte(ACKS);
        self.number(stable);
        self.option(newest, |writer, newest| {
            writer.number(newest.number);
            writer.number(newest.held_us);
        });
        self.number(of.len() as u64);
        for Ack { contiguous, undelivered, beyond } in of {
            // Most members of a group have said little, and nothing of theirs is missing.
            if contiguous | undelivered < 0x80 && beyond.is_empty() {
                self.0.extend_from_slice(&[contiguous as u8, undelivered as u8, 0]);
                continue;
            }
            self.number(contiguous);
            self.number(undelivered);
            self.list(&beyond, |writer, span| {
                writer.number(span.gap);
                writer.number(span.len);
            });
        }
    }

    fn ranges(&mut self, kind: u8, ranges: &[Agreed]) {
        self.byte(kind);
        self.list(ranges, |writer, range| {
            writer.number(range.first);
            writer.number(range.len);
            writer.number(range.counter);
            writer.byte(range.rank);
        });
    }
}

impl<'a> Reader<'a> {
    /// Passes the next frame to `handle`, if it is about messages. Otherwise the reader is of no further use.
    #[inline(always)]
    pub(super) fn traffic(&mut self, handle: &mut impl FnMut(Traffic<'_>)) -> Option<()> {
        match self.byte()? {
            DATA => handle(Traffic::Data(&self.data(0)?)),
            BATCH => {
                let earlier = self.number().filter(|&earlier| usize::from(earlier) < BATCH_MESSAGES)?;
                self.byte().filter(|&kind| kind == DATA)?;
                handle(Traffic::Data(&self.data(earlier)?));
            }
            PACKET_NUMBER => handle(Traffic::PacketNumber(PacketNumber(self.number()?))),
            ACKS => {
                let (stable, newest) = (self.number()?, self.option(Reader::newest)?);
                let mut of = ArrayVec::<_, MEMBERS_MAX>::new();
                for _ in 0..self.len(MEMBERS_MAX)? {
                    of.push(self.ack()?);
                }
                handle(Traffic::Acks(AckList { stable, newest, of: &of }));
            }
            kind @ (PROPOSALS | DECISIONS) => {
                let mut ranges = ArrayVec::<_, AGREED_MAX>::new();
                for _ in 0..self.len(AGREED_MAX)? {
                    ranges.push(self.range()?);
                }
                handle(if kind == PROPOSALS {
                    Traffic::Proposals(&ranges)
                } else {
                    Traffic::Decisions(&ranges)
                });
            }
            DECIDED => {
                let mut all = [0; MEMBERS_MAX];
                let upto = &mut all[..self.len(MEMBERS_MAX)?];
                for number in &mut *upto {
                    *number = self.number()?;
                }
                handle(Traffic::Decided { upto, ask: self.flag()? });
            }
            _ => return None,
        }
        Some(())
    }

    #[inline(always)]
    fn data(&mut self, earlier: u16) -> Option<DataFrame<'a>> {
        let (sender, seq) = (self.byte()?, self.number()?);
        let head = self.option(|reader| reader.head(earlier))?;
        let (last, len) = (self.flag()?, self.number()?);
        Some(DataFrame { sender, seq, head, last, payload: self.bytes(len)? })
    }

    #[inline(always)]
    fn head(&mut self, earlier: u16) -> Option<Head> {
        Some(Head {
            count: self.number()?,
            earlier,
            deps: self.list(|reader| Some((reader.byte()?, reader.number()?)))?,
            proposal: self.number()?,
            sent_at: self.option(|reader| reader.number().map(Instant::from_micros))?,
            proof: self.option(|reader| {
                let (author, messages) = (reader.half()?, reader.number()?);
                Some(Box::new(AuthorProof::from_parts(author, messages, [reader.half()?, reader.half()?])))
            })?,
        })
    }

    #[inline(always)]
    fn half(&mut self) -> Option<[u8; 32]> {
        self.bytes(32)?.try_into().ok()
    }

    #[inline(always)]
    fn newest(&mut self) -> Option<Newest> {
        Some(Newest { number: self.number()?, held_us: self.number()? })
    }

    #[inline(always)]
    fn ack(&mut self) -> Option<Ack> {
        if let &[contiguous @ ..0x80, undelivered @ ..0x80, 0, ref rest @ ..] = self.0 {
            self.0 = rest;
            return Some(Ack {
                contiguous: contiguous.into(),
                undelivered: undelivered.into(),
                beyond: List::new(),
            });
        }
        let (contiguous, undelivered) = (self.number()?, self.number()?);
        let beyond = self.list(|reader| Some(Span { gap: reader.number()?, len: reader.number()? }))?;
        Some(Ack { contiguous, undelivered, beyond })
    }

    #[inline(always)]
    fn range(&mut self) -> Option<Agreed> {
        Some(Agreed {
            first: self.number()?,
            len: self.number()?,
            counter: self.number()?,
            rank: self.byte()?,
        })
    }
}
