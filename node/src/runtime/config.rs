//! Turns the options into the configuration of a session.

use std::io::{self, IsTerminal as _};

use decury::base::id::UserName;
use decury::base::limits::SUSPECT_AFTER;
use decury::endpoint::Protection;
use decury::identity::NodeKeys;
use decury::io::{Driver, random_bytes, random_u64};
use decury_engine::session::SessionConfig;
use decury_model::{HostName, Program, Restored};

use super::error::RunError;
use super::network::MachineNetwork;
use crate::cli::{NodeArgs, Ui};

/// Returns what follows from the options alone, for a person at a terminal. The simulator starts from this too.
pub fn config_of_options(args: &NodeArgs, name: UserName, protection: Protection) -> SessionConfig {
    SessionConfig {
        program: args.program,
        tracker_token: args.tracker_token,
        tracker_choice: args.tracker_choice(),
        peers: args.peer.clone(),
        is_hidden: args.no_discover,
        lists_nearby: args.program == Program::Decury && args.discover,
        has_page: args.has_page(),
        subscribes: args.program == Program::Decury,
        suspect_after: args.suspect_after.unwrap_or(SUSPECT_AFTER),
        rests: args.rests,
        limits: args.limits.into(),
        is_read_by_program: args.ui == Ui::Json && args.background.is_none(),
        faults: args.fault.clone(),
        input_can_wait: false,
        ..SessionConfig::new(name, protection)
    }
}

/// Returns the time of day at which the driver's clock was zero.
pub(super) fn epoch(driver: &Driver) -> u64 {
    let now = driver.now();
    driver.clock().unix_micros(now).saturating_sub(now.as_micros())
}

/// Adds what depends on this computer.
pub(super) fn session_config(
    driver: &Driver,
    args: &NodeArgs,
    name: UserName,
    is_kept: bool,
    restored: &Restored,
    network: &MachineNetwork,
    trackers: &[HostName],
) -> Result<SessionConfig, RunError> {
    let keys = NodeKeys::new(&restored.user, name, random_bytes()?);
    Ok(SessionConfig {
        is_guest: !is_kept,
        tracker_key: args.only_tracker_key(&restored.trackers),
        addresses: network.addresses.clone(),
        trackers: trackers.to_vec(),
        port: network.bound.port(),
        discover: network.is_discovering(),
        multicast: network.has_multicast,
        seed: random_u64()?,
        epoch: epoch(driver),
        input_can_wait: !io::stdin().is_terminal(),
        ..config_of_options(args, name, Protection::Sealed(Box::new(keys)))
    })
}
