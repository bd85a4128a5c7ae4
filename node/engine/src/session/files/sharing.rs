//! Shares the pace of each source among the downloads that use it.
//!
//! A source serves one file at a time, but the next one's requests follow at once. So an album fills the line as one large file
//! would, and adds no more to its queue. The files that the user has asked for come first, the one with the least left to do
//! before the others. While any of those moves, no other is requested from anyone.

use decury_model::FileReport;

use super::incoming::IncomingFile;
use super::sources::{Source, Sources};
use crate::session::context::Core;

/// A file on its way, with its offer.
pub(super) struct Arriving<'a> {
    pub(super) incoming: &'a mut IncomingFile,
    pub(super) file: &'a FileReport,
    /// Whether the user waits for it.
    pub(super) is_asked: bool,
}

impl Sources {
    /// Lets each download choose its source, and sends the requests that are due.
    pub(super) fn pump(&mut self, core: &mut Core, mut arriving: Vec<Arriving<'_>>) {
        for Arriving { incoming, file, is_asked } in &mut arriving {
            incoming.steer(core, self, file, *is_asked);
        }
        self.of.retain(|node, _| arriving.iter().any(|it| it.incoming.source() == Some(*node)));
        // A file that has met with silence must not take the window from others. Unasked ones keep the order of their beginning.
        arriving.sort_by_key(|it| {
            (it.incoming.is_doubtful(), !it.is_asked, it.is_asked.then(|| it.incoming.download.left()))
        });
        let is_moving = |it: &Arriving<'_>| {
            let source = it.incoming.source().and_then(|node| self.of.get(&node));
            source.is_some_and(|source| !it.incoming.is_stalled(core.now, &source.requests))
        };
        let is_user_waiting = arriving.iter().any(|it| it.is_asked && is_moving(it));
        for (&node, source) in &mut self.of {
            let its = arriving.iter_mut().filter(|it| it.incoming.source() == Some(node));
            source.pump(core, its.collect(), is_user_waiting);
        }
    }
}

impl Source {
    /// Sends the requests of this source's downloads, in their order.
    fn pump(&mut self, core: &mut Core, mut arriving: Vec<&mut Arriving<'_>>, is_user_waiting: bool) {
        while let Some((ticket, pieces)) = self.requests.poll_lost(core.now) {
            if let Some(it) = arriving.iter_mut().find(|it| it.incoming.has_ticket(ticket)) {
                it.incoming.download.missing.lose(pieces);
            }
        }
        self.is_wanted = false;
        for it in &mut arriving {
            if self.is_wanted || (is_user_waiting && !it.is_asked) {
                it.incoming.stand_back(core.now, &self.requests);
            } else {
                it.incoming.request(core, &mut self.requests, it.file);
                self.is_wanted = !it.incoming.download.missing.is_empty();
            }
        }
        if let Some((ticket, piece)) = self.requests.poll_probe(core.now) {
            match arriving.iter_mut().find(|it| it.incoming.has_ticket(ticket)) {
                Some(it) => it.incoming.send_request(core, it.file, piece),
                // That download has ended early.
                None => _ = self.requests.cancel(ticket),
            }
        }
    }
}
