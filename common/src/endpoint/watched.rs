//! Notices which layers may have changed, so that the others need not be asked what is due.

use std::ops::{Deref, DerefMut};

/// A layer that counts as changed after every mutable access. So no new method can forget to say so.
#[derive(Clone, Debug, Default)]
pub(super) struct Watched<T> {
    layer: T,
    pub(super) has_changed: bool,
}

impl<T> Watched<T> {
    pub(super) fn new(layer: T) -> Watched<T> {
        Watched { layer, has_changed: true }
    }

    /// Returns the layer for a change that makes nothing due but frames about messages, and moves no other deadline forward.
    #[inline]
    pub(super) fn quietly(&mut self) -> &mut T {
        &mut self.layer
    }

    /// Takes something out of the layer. If there is nothing, it has not changed.
    #[inline]
    pub(super) fn poll<R>(&mut self, poll: impl FnOnce(&mut T) -> Option<R>) -> Option<R> {
        let taken = poll(&mut self.layer);
        self.has_changed |= taken.is_some();
        taken
    }
}

impl<T> Deref for Watched<T> {
    type Target = T;

    #[inline]
    fn deref(&self) -> &T {
        &self.layer
    }
}

impl<T> DerefMut for Watched<T> {
    #[inline]
    fn deref_mut(&mut self) -> &mut T {
        self.has_changed = true;
        &mut self.layer
    }
}

impl super::Endpoint {
    /// Whether a layer has changed since [`Endpoint::forget_changes`](super::Endpoint::forget_changes).
    #[inline]
    pub(super) fn has_changes(&self) -> bool {
        self.mesh.has_changed
            | self.gossip.has_changed
            | self.groups.has_changed
            | self.conversations.has_changed
            | self.datagrams.has_changed
            | self.cards.has_changed
            | self.names.has_changed
            | self.rules.has_changed
            | self.refusals.has_changed
    }

    pub(super) fn forget_changes(&mut self) {
        self.mesh.has_changed = false;
        self.gossip.has_changed = false;
        self.groups.has_changed = false;
        self.conversations.has_changed = false;
        self.datagrams.has_changed = false;
        self.cards.has_changed = false;
        self.names.has_changed = false;
        self.rules.has_changed = false;
        self.refusals.has_changed = false;
    }
}
