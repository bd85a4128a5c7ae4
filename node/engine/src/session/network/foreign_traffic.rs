//! Reports other programs and versions that this node cannot talk to.
//!
//! A refused handshake proves its user, so its notice names that one, and stands while the refusals go on. Any other data
//! proves nothing, and is reported only now and then.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use decury::base::id::UserName;
use decury::base::limits::MEMBERS_MAX;
use decury::base::time::Instant;
use decury::base::version::OtherVersion;
use decury::endpoint::ForeignDatagram;
use decury::machine::Wakeup;
use decury::mesh::REFUSAL_KEPT;
use decury_model::{Notice, SessionEvent};

use crate::session::context::{Core, Effect, Part};

/// Shortest time between two reports of unreadable data.
const REPORT_EVERY: Duration = Duration::from_secs(60);

#[derive(Clone, Debug, Default)]
pub(crate) struct ForeignTraffic {
    /// The time until which no more unreadable data is reported.
    quiet_until: Option<Instant>,
    /// The users who must update, and when the notice about each ends.
    outdated: BTreeMap<UserName, Instant>,
}

fn outdated_notice(core: &Core, user: UserName) -> Notice {
    Notice::Outdated { user, is_own: user == core.config.name }
}

impl ForeignTraffic {
    /// Reports the last foreign datagram, if there was one.
    pub(crate) fn check(&mut self, core: &mut Core) {
        let Some(ForeignDatagram { from, version, certificate, .. }) = core.endpoint.take_foreign() else {
            return;
        };
        let Some(its) = certificate else { return self.report(core, from, version) };
        self.report_outdated(core, core.people.name_of(its.name, its.user));
        core.push(Effect::Outdated(from));
    }

    /// Reports that data from this address cannot be read, perhaps because it is of another version, unless this was
    /// reported recently.
    pub(crate) fn report(&mut self, core: &mut Core, address: SocketAddr, version: Option<OtherVersion>) {
        if self.quiet_until.is_none_or(|until| until <= core.now) {
            self.quiet_until = Some(core.now + REPORT_EVERY);
            core.notice(None, Notice::Stranger { address, version });
        }
    }

    fn report_outdated(&mut self, core: &mut Core, user: UserName) {
        // Anyone can make up users, and must not fill the screen with them.
        if self.outdated.len() >= MEMBERS_MAX && !self.outdated.contains_key(&user) {
            return;
        }
        if self.outdated.insert(user, core.now + REFUSAL_KEPT).is_none() {
            core.notice(None, outdated_notice(core, user));
        }
    }
}

impl Part for ForeignTraffic {
    fn timeout(&self, _: &Core) -> Option<Wakeup> {
        let at = *self.outdated.values().min()?;
        Some(Wakeup { at, reason: "session: an outdated node has gone" })
    }

    fn handle_timeout(&mut self, core: &mut Core) {
        self.outdated.retain(|&user, until| {
            let is_over = *until <= core.now;
            if is_over {
                core.emit(SessionEvent::Over(outdated_notice(core, user)));
            }
            !is_over
        });
    }
}
