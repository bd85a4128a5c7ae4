//! The tracker inside a node's process.
//!
//! `--host` demands one. With `--web` and no option about trackers or peers, a node runs one whenever it needs a tracker
//! and the default port is free. So a new user can start a group at once, and further nodes on this computer find it.
//! The tracker's data directory belongs to the port, so its key is the same whichever node runs it.

use std::net::{Ipv4Addr, SocketAddr};

use decury::base::address::canonical;
use decury_engine::session::TrackerChoice;
use decury_model::{HostName, Notice, Restored, SessionEvent, TRACKER_PORT};
use decury_platform::status::print_status;
use decury_tracker::data::DataPlace;
use decury_tracker::host::{Hosted, StartError, TrackerOptions};
use decury_tracker::protocol::tracker_key::TrackerKey;

use crate::cli::{HOSTED_AT, NodeArgs};

/// The state of the tracker in this process.
pub(crate) enum OwnTracker {
    /// This node runs none, and uses the trackers that its options name.
    Unwanted,
    /// This node runs none, and uses the tracker of an invitation that an earlier run has accepted.
    Adopted(SocketAddr),
    /// It runs until this value is dropped.
    Running(Hosted),
    /// Another program has the port. This node takes over if that one has ended and a command needs a tracker.
    Standby(Box<TrackerOptions>, Option<TrackerKey>),
    /// No tracker runs, and this node cannot provide the right one. It works as with `--no-tracker`.
    Unavailable,
}

impl OwnTracker {
    /// Starts a tracker if the options call for one.
    pub(crate) fn start(
        args: &NodeArgs,
        keeps_data: bool,
        restored: &Restored,
    ) -> Result<OwnTracker, StartError> {
        let listen = args.host.unwrap_or((Ipv4Addr::LOCALHOST, TRACKER_PORT).into());
        let data = if keeps_data { DataPlace::OfPort } else { DataPlace::Memory };
        let token = args.host.and(args.tracker_token);
        let options = TrackerOptions { data, token, ..TrackerOptions::at(listen) };
        if args.is_host_remembered {
            return Ok(OwnTracker::resume(options));
        }
        if args.host.is_some() {
            return Hosted::start(options).inspect(announce).map(OwnTracker::Running);
        }
        let is_invited = args.invitation.as_ref().is_some_and(|invitation| invitation.tracker.is_some());
        if args.tracker_choice() == TrackerChoice::Open
            && !is_invited
            && let Some(address) = restored.adopted_tracker()
        {
            return Ok(OwnTracker::Adopted(address));
        }
        if !args.hosts_if_needed() {
            return Ok(OwnTracker::Unwanted);
        }
        let expected = restored.trackers.iter().find(|(at, _)| *at == listen.into()).map(|(_, key)| *key);
        let own = OwnTracker::if_free(options, expected);
        if matches!(own, OwnTracker::Unavailable) {
            print_status(&format!("no tracker runs at {listen}; others can join with an invitation"));
        }
        Ok(own)
    }

    /// Runs the tracker of a former start. The computer may be in another network by now, so a failure is only reported.
    fn resume(options: TrackerOptions) -> OwnTracker {
        match Hosted::start(options) {
            Ok(hosted) => {
                print_status(&format!(
                    "running your tracker at {} again; --no-host ends that",
                    hosted.address()
                ));
                announce(&hosted);
                OwnTracker::Running(hosted)
            }
            Err(error) => {
                print_status(&format!("continuing without your tracker ({error}); --no-host forgets it"));
                OwnTracker::Unavailable
            }
        }
    }

    /// Runs a tracker if its port is free and nodes will accept its key: a lasting one, and the `expected` one if any.
    fn if_free(options: TrackerOptions, expected: Option<TrackerKey>) -> OwnTracker {
        let is_accepted =
            |key| options.data != DataPlace::Memory && expected.is_none_or(|known| known == key);
        match Hosted::start(options.clone()) {
            Ok(hosted) if is_accepted(hosted.key()) => OwnTracker::Running(hosted),
            Ok(_) => OwnTracker::Unavailable,
            Err(StartError::InUse(_)) => OwnTracker::Standby(Box::new(options), expected),
            Err(error) => {
                log::warn!("cannot run a tracker: {error}");
                OwnTracker::Unavailable
            }
        }
    }

    /// Returns the address at which this node reaches its tracker, if that runs.
    pub(crate) fn address(&self) -> Option<SocketAddr> {
        let OwnTracker::Running(hosted) = self else { return None };
        let mut address = hosted.address();
        if address.ip().is_unspecified() {
            address.set_ip(Ipv4Addr::LOCALHOST.into());
        }
        Some(canonical(address))
    }

    /// Returns the trackers that the session uses.
    pub(crate) fn trackers(&self, args: &NodeArgs) -> Vec<HostName> {
        match self {
            OwnTracker::Running(_) => self.address().into_iter().map(HostName::from).collect(),
            OwnTracker::Unwanted | OwnTracker::Standby(..) => args.trackers(),
            OwnTracker::Adopted(address) => vec![(*address).into()],
            OwnTracker::Unavailable => Vec::new(),
        }
    }

    /// Takes over if a command waits for a tracker. A lost connection is not enough: that tracker may be restarting.
    pub(crate) fn handle_event(&mut self, event: &SessionEvent) {
        if let OwnTracker::Standby(options, expected) = self
            && matches!(event, SessionEvent::Notice { notice: Notice::TrackerAwaited { .. }, .. })
        {
            *self = OwnTracker::if_free(TrackerOptions::clone(options), *expected);
        }
    }
}

/// Prints where other nodes find the tracker of `--host`.
fn announce(hosted: &Hosted) {
    // An explicit address is what the user wants.
    if hosted.address().to_string() == HOSTED_AT {
        print_status("the tracker is for this computer only; --host=0.0.0.0:7400 lets others in");
    }
    if hosted.address().ip().is_unspecified() {
        for reachable in hosted.reachable_at() {
            print_status(&format!("others can join with --tracker {reachable}"));
        }
    }
}
