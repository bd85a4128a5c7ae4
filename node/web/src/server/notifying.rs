//! The server's part in notifications. The session decides about them, and each browser shows one in only one of its tabs.

use std::collections::BTreeSet;

use decury_model::Notification;
use serde_json::json;

use super::{Connection, PageServer, SeatId, Service};
use crate::page_json;

impl<S: Service> PageServer<S> {
    /// Whether a page of this user shows notifications, perhaps `only_here` on this computer.
    pub(crate) fn notifies(&self, seat: SeatId, only_here: bool) -> bool {
        self.connections.values().any(|connection| match connection {
            Connection::Page(page) => {
                page.seat == seat && page.notifies.is_some() && (page.is_local || !only_here)
            }
            _ => false,
        })
    }

    pub(crate) fn handle_notification(&mut self, seat: SeatId, notification: &Notification) {
        let (chat, latest) = (notification.chat, notification.messages.last().map(ToString::to_string));
        let pages = self.connections.values_mut().filter_map(Connection::as_page);
        let mut pages: Vec<_> = pages.filter(|page| page.seat == seat).collect();
        // A phone may have left an older connection behind.
        pages.sort_by_key(|page| std::cmp::Reverse(page.heard_at));
        let mut notified = BTreeSet::new();
        for page in pages {
            let Some(browser) = &page.notifies else { continue };
            // All browsers on this computer share its desktop.
            let desktop = if page.is_local { None } else { Some(browser.0.clone()) };
            if notified.insert(desktop) {
                let (title, body) = notification.worded(page.language());
                page.unsent.extend(page_json::line_of(
                    &json!({ "event": "notification", "chat": chat, "title": title, "body": body, "id": latest }),
                ));
            }
        }
    }
}
