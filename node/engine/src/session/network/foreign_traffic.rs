//! Reports datagrams that cannot be read, but only now and then. They may come from another version of the program.

use std::net::SocketAddr;
use std::time::Duration;

use decury::base::time::Instant;
use decury::base::version::OtherVersion;
use decury::endpoint::ForeignDatagram;
use decury_model::Notice;

use crate::session::context::Core;

/// Shortest time between two reports.
const REPORT_EVERY: Duration = Duration::from_secs(60);

/// The time until which nothing more is reported.
#[derive(Clone, Debug, Default)]
pub(crate) struct ForeignTraffic(Option<Instant>);

impl ForeignTraffic {
    /// Reports the last unreadable datagram, if there was one.
    pub(crate) fn check(&mut self, core: &mut Core) {
        if let Some(ForeignDatagram { from, version, .. }) = core.endpoint.take_foreign() {
            self.report(core, from, version);
        }
    }

    /// Reports that data from this address cannot be read, perhaps because it is of another version, unless this was
    /// reported recently.
    pub(crate) fn report(&mut self, core: &mut Core, address: SocketAddr, version: Option<OtherVersion>) {
        if self.0.is_none_or(|until| until <= core.now) {
            self.0 = Some(core.now + REPORT_EVERY);
            core.notice(None, Notice::Stranger { address, version });
        }
    }
}
