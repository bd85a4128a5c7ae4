//! The start with a code of `!device`: gets the user's key from the other computer.

use std::net::SocketAddr;
use std::path::Path;

use decury::identity::UserSecret;
use decury::io::{Driver, dialable, random_bytes};
use decury_engine::session::{KeyRequest, KeyRequestStep};
use decury_engine::store::{STORE_FILE, discard_user};
use decury_model::DeviceCode;
use decury_model::payload::device::Welcome;
use decury_model::{HostName, Program, TRACKER_PORT};
use decury_platform::status::print_status;
use decury_tracker::protocol::token::TrackerToken;

use super::error::RunError;
use crate::cli::NodeArgs;
use crate::identity;

/// Asks for the user's key at a terminal, and keeps it.
pub(super) fn adopt(
    args: &mut NodeArgs,
    code: &DeviceCode,
    directory: Option<&Path>,
) -> Result<(), RunError> {
    let directory = directory.ok_or(identity::IdentityError::Memory)?;
    print_status("asking your other computer for the key");
    let welcome =
        ask(args.bind, code, |digits| print_status(&format!("on that computer, type: !device {digits}")))?;
    keep(args, code, welcome, directory)
}

/// Stores the user's key in a locked data directory, and adds to the options what leads to the other computer.
pub(super) fn keep(
    args: &mut NodeArgs,
    code: &DeviceCode,
    welcome: Welcome,
    directory: &Path,
) -> Result<(), RunError> {
    keep_key(code, &welcome, directory)?;
    let Welcome { trackers, token, .. } = welcome;
    args.peer.extend(code.addresses.iter().copied().map(HostName::from));
    if args.tracker.is_empty() && args.host.is_none() && !args.no_tracker {
        args.tracker = trackers.iter().filter_map(|host| HostName::parse(host, TRACKER_PORT).ok()).collect();
        args.tracker_token = args.tracker_token.or(token.map(TrackerToken::from_bytes));
        args.no_tracker = args.tracker.is_empty() && args.program == Program::Node;
    }
    Ok(())
}

/// Stores only the key.
pub(super) fn keep_key(code: &DeviceCode, welcome: &Welcome, directory: &Path) -> Result<(), RunError> {
    let secret = UserSecret::from_bytes(&welcome.secret);
    discard_user(&directory.join(STORE_FILE), code.name, &secret).map_err(identity::IdentityError::from)?;
    if let Some(kept) = identity::replace(directory, code.name, &secret, &secret)? {
        print_status(&format!(
            "the key that {} had on this computer is now in {}",
            code.name,
            kept.display()
        ));
    }
    Ok(())
}

/// Waits for the key. `show` gets the digits that the user must type on the other computer.
pub(super) fn ask(bind: SocketAddr, code: &DeviceCode, show: impl Fn(String)) -> Result<Welcome, RunError> {
    let mut driver = Driver::new()?;
    let any_port = SocketAddr::new(bind.ip(), 0);
    let bound = driver.bind_udp(any_port).map_err(|error| RunError::Bind(any_port, error))?;
    let mut request = KeyRequest::new(code.clone(), dialable(bound, &[]), random_bytes()?, driver.now());
    let result = loop {
        driver.receive(request.endpoint());
        match request.poll(driver.now()) {
            Some(KeyRequestStep::Confirm(number)) => {
                show(format!("{:03} {:03}", number / 1_000, number % 1_000))
            }
            Some(KeyRequestStep::Granted(welcome)) => break Ok(*welcome),
            Some(KeyRequestStep::Failed(failure)) => break Err(failure.into()),
            None => {
                driver.transmit(request.endpoint());
                driver.wait(request.poll_timeout())?;
            }
        }
    };
    driver.transmit(request.endpoint());
    request.endpoint().close_conversations();
    driver.transmit(request.endpoint());
    result
}
