//! Turns the options into the configuration of a session.

use std::io::{self, IsTerminal as _};

use decury::base::id::UserName;
use decury::base::limits::SUSPECT_AFTER;
use decury::endpoint::Protection;
use decury::identity::NodeKeys;
use decury::io::{random_bytes, random_u64};

use super::error::RunError;
use super::network::MachineNetwork;
use crate::cli::NodeArgs;
use crate::model::{HostName, Program, Restored};
use crate::session::SessionConfig;

pub(super) fn session_config(
    args: &NodeArgs,
    name: UserName,
    is_kept: bool,
    restored: &Restored,
    network: &MachineNetwork,
    trackers: &[HostName],
) -> Result<SessionConfig, RunError> {
    Ok(SessionConfig {
        name,
        protection: Protection::Sealed(Box::new(NodeKeys::new(&restored.user, name, random_bytes()?))),
        is_guest: !is_kept,
        tracker_key: args.only_tracker_key(&restored.trackers),
        tracker_token: args.tracker_token,
        addresses: network.addresses().clone(),
        trackers: trackers.to_vec(),
        tracker_choice: args.tracker_choice(),
        port: network.bound().port(),
        peers: args.peer.clone(),
        discover: network.is_discovering(),
        lists_nearby: args.program == Program::Decury && args.discover,
        suspect_after: args.suspect_after.unwrap_or(SUSPECT_AFTER),
        rests: args.rests,
        multicast: network.has_multicast(),
        limits: args.limits.into(),
        seed: random_u64()?,
        faults: args.fault.clone(),
        input_can_wait: !io::stdin().is_terminal(),
    })
}
