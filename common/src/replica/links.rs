//! Connects an engine to an endpoint.
//!
//! The group's views introduce the members to each other. After that, each pair talks in its own private conversation for
//! as long as the mesh has a route. So neither a view change nor a third member holds it up.

use std::collections::BTreeMap;

use bytes::Bytes;

use super::engine::Engine;
use crate::base::address::Addresses;
use crate::base::id::{GroupName, Incarnation, UserName};
use crate::base::time::Instant;
use crate::endpoint::{Correspondent, Delivery, Endpoint, Event};

#[derive(Clone, Debug)]
struct Link {
    node: Correspondent,
    is_up: bool,
    /// The message that the conversation had no room for.
    held: Option<Bytes>,
}

/// The ways to the other members of a replica's group.
#[derive(Clone, Debug)]
pub struct Links {
    group: GroupName,
    links: BTreeMap<UserName, Link>,
}

impl Links {
    /// Begins without members.
    pub fn new(group: GroupName) -> Links {
        Links { group, links: BTreeMap::new() }
    }

    fn connect(&mut self, engine: &mut Engine, name: UserName, incarnation: Incarnation) {
        if self.links.get(&name).is_none_or(|link| link.node.incarnation != incarnation) {
            engine.handle_gone(name);
            // The mesh has the addresses of all nodes of the group.
            let node = Correspondent { name, incarnation, addresses: Addresses::new() };
            self.links.insert(name, Link { node, is_up: false, held: None });
        }
    }

    /// Handles an item of the group. Only its views matter.
    pub fn handle_delivery(
        &mut self,
        engine: &mut Engine,
        now: Instant,
        endpoint: &Endpoint,
        delivery: Delivery,
    ) {
        if let Delivery::Event(Event::Joined { view, .. } | Event::View { view, .. }) = delivery {
            for member in view.members.iter().filter(|it| it.id.incarnation != endpoint.incarnation()) {
                self.connect(engine, member.name, member.id.incarnation);
            }
            engine.handle_view(now, view.names().collect());
        }
    }

    /// Handles a private message from a node that may be in the group.
    pub fn handle_direct(
        &mut self,
        engine: &mut Engine,
        now: Instant,
        endpoint: &Endpoint,
        (name, node): (UserName, Incarnation),
        message: &[u8],
    ) {
        let is_taken = self.links.get(&name).is_some_and(|link| link.is_up && link.node.incarnation != node);
        if !is_taken && engine.talks_with(name) && endpoint.reaches_in(self.group, node) == Some(true) {
            self.connect(engine, name, node);
            engine.handle_direct(now, name, message);
        }
    }

    /// Lets the engine act, and sends as much as the endpoint takes. Each private message begins with `tag`.
    ///
    /// Returns whether the endpoint has got anything.
    pub fn exchange(
        &mut self,
        engine: &mut Engine,
        now: Instant,
        endpoint: &mut Endpoint,
        tag: &[u8],
    ) -> bool {
        self.links.retain(|&name, link| {
            let reach = endpoint.reaches_in(self.group, link.node.incarnation);
            link.is_up = reach == Some(true);
            match reach {
                None => engine.handle_gone(name),
                Some(is_up) => engine.handle_reach(now, name, is_up),
            }
            reach.is_some()
        });
        engine.may_rest = endpoint.rests();
        engine.advance(now);

        let mut has_sent = false;
        for (&name, link) in self.links.iter_mut().filter(|(_, link)| link.is_up) {
            while let Some(message) = link.held.take().or_else(|| engine.poll_direct(now, name, tag)) {
                if endpoint.send_private(now, &link.node, message.clone()).is_err() {
                    link.held = Some(message);
                    break;
                }
                has_sent = true;
            }
        }
        has_sent
    }
}
