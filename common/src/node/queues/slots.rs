//! The outcomes of requests, between the node's thread and the calls that wait for them.

use std::collections::BTreeMap;
use std::task::{Context, Poll, Waker};

use bytes::Bytes;

use crate::base::id::UserName;
use crate::endpoint::{RequestNumber, Requests};

/// The requests of a call.
pub(in crate::node) type Asked = Vec<(UserName, RequestNumber)>;

#[derive(Debug)]
enum Slot {
    Waiting(Waker),
    Ended(Option<Bytes>),
}

/// Where the node's thread leaves the outcome of each request, until its call takes that or is dropped.
#[derive(Debug, Default)]
pub(super) struct Slots(BTreeMap<RequestNumber, Slot>);

impl Slots {
    /// Takes the requests that have ended, and wakes their calls.
    pub(super) fn fill(&mut self, requests: &mut Requests, woken: &mut Vec<Waker>) {
        while let Some((number, answer)) = requests.poll_ended() {
            // The call may have been dropped since.
            if let Some(slot) = self.0.get_mut(&number)
                && let Slot::Waiting(waker) = std::mem::replace(slot, Slot::Ended(answer))
            {
                woken.push(waker);
            }
        }
    }

    pub(super) fn remove(&mut self, number: RequestNumber) {
        self.0.remove(&number);
    }

    pub(super) fn wake_all(&self, woken: &mut Vec<Waker>) {
        for slot in self.0.values() {
            if let Slot::Waiting(waker) = slot {
                woken.push(waker.clone());
            }
        }
    }

    /// Takes a request's outcome, or has its call woken when there is one.
    pub(super) fn poll(&mut self, number: RequestNumber, cx: &Context<'_>) -> Poll<Option<Bytes>> {
        if let Some(Slot::Ended(answer)) = self.0.remove(&number) {
            return Poll::Ready(answer);
        }
        self.0.insert(number, Slot::Waiting(cx.waker().clone()));
        Poll::Pending
    }
}
