//! The loop of a visitor's session: a node of its own, with a page as its only front end.

use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};
use std::time::Duration;

use decury::base::list::List;
use decury::identity::{UserKey, UserSecret};
use decury::io::{Driver, random_bytes};
use decury::machine::{Machine as _, Wakeup};
use decury_cli::private_file;

use super::config::session_config;
use super::error::RunError;
use super::exchange::{exchange_files, pass_records, tell_time};
use super::network::MachineNetwork;
use crate::cli::NodeArgs;
use crate::model::{Command, HostName, InputLine, Invitation, PeopleCommand, Program, Restored};
use crate::session::Session;
use crate::store::{STORE_FILE, Store};
use crate::user_files::UserFiles;
use crate::web::{Connector, Guest, UPLOADS, VISITOR_HISTORY, delete_unused_uploads};

/// Lines and events in one turn of the loop.
const PER_TURN: usize = 256;
/// Time for the last records to reach the store.
const STORE_WITHIN: Duration = Duration::from_millis(400);

/// A session without terminal, tracker or discovery.
struct GuestLoop {
    driver: Driver,
    network: MachineNetwork,
    session: Session,
    store: Store,
    files: UserFiles,
    pages: Connector,
    shown: u64,
}

/// Runs a visitor's session with the host's options, until the page's thread ends it. `is_kept` says whether it stores data.
pub(super) fn run(
    host: &NodeArgs,
    host_key: UserKey,
    is_kept: bool,
    driver: Driver,
    pages: Connector,
    guest: Guest,
) {
    let name = guest.name;
    if let Err(error) =
        GuestLoop::start(host, host_key, is_kept, driver, pages, guest).and_then(GuestLoop::run)
    {
        log::error!("the session of the visitor {name} has ended: {error}");
    }
}

/// Makes an invitation name the host's socket from within this computer. That holds when the network changes, and
/// whatever the host advertises.
pub(super) fn local_invitation(mut invitation: Invitation, mut bound: SocketAddr) -> Invitation {
    if bound.ip().is_unspecified() {
        bound.set_ip(Ipv4Addr::LOCALHOST.into());
    }
    invitation.addresses = List::new();
    _ = invitation.addresses.try_push(bound);
    invitation
}

/// Returns the host's options without all that a visitor must not have, or that only one node can use.
fn options(host: &NodeArgs, invitations: &[Invitation]) -> NodeArgs {
    let mut args = host.clone();
    (args.program, args.discover, args.no_tracker) = (Program::Node, false, true);
    (args.host, args.invitation, args.tracker_key, args.tracker_token) = (None, None, None, None);
    let socket = invitations.first().and_then(|invitation| invitation.addresses.first()).copied();
    args.bind.set_port(0);
    if !host.bind.ip().is_unspecified() && socket.is_some_and(|socket| socket.ip() != host.bind.ip()) {
        // The host has lost the address of `--bind`.
        args.bind.set_ip(Ipv6Addr::UNSPECIFIED.into());
    }
    args.advertise.retain(|address| address.port() == 0);
    args.peer = socket.into_iter().map(HostName::from).collect();
    args.fault.clear();
    args
}

/// Returns the commands that a session must begin with. A stored group that is not the host's is forgotten.
fn first_commands(guest: Guest, restored: &mut Restored) -> Vec<Command> {
    let Guest { display_name, invitations, .. } = guest;
    restored.groups.retain(|place| {
        let Some(invitation) = invitations.iter().find(|it| it.group == place.group) else { return false };
        let charter = restored.facts.get(&place.group).and_then(|stored| stored.facts.charter.as_ref());
        let has_followed = charter.zip(invitation.key).is_some_and(|(charter, key)| charter.fits(key));
        has_followed || place.key == invitation.key
    });
    let mut commands = Vec::new();
    if restored.people.iter().all(|person| person.key != restored.user.key()) {
        commands.push(Command::People(PeopleCommand::Nick(Some(display_name))));
    }
    for invitation in invitations {
        if restored.groups.iter().all(|place| place.group != invitation.group) {
            commands.push(Command::Accept { invitation: Box::new(invitation) });
        }
    }
    commands
}

impl GuestLoop {
    fn start(
        host: &NodeArgs,
        host_key: UserKey,
        is_kept: bool,
        mut driver: Driver,
        pages: Connector,
        guest: Guest,
    ) -> Result<GuestLoop, RunError> {
        let (name, fresh) = (guest.name, UserSecret::from_bytes(&random_bytes()?));
        private_file::create_dir_all(&guest.home)?;
        let file = is_kept.then(|| guest.home.join(STORE_FILE));
        let (store, mut restored) =
            Store::open(file.as_deref(), name, VISITOR_HISTORY, &fresh, driver.waker())?;
        let args = options(host, &guest.invitations);
        let network = MachineNetwork::open(&mut driver, &args, restored.port)
            .map_err(|error| RunError::Bind(args.bind, error))?;
        let mut config = session_config(&args, name, is_kept, &restored, &network, &[])?;
        config.input_can_wait = false;
        let uploads = guest.home.join(UPLOADS);
        delete_unused_uploads(&uploads, &restored.files);
        pages.start(&restored);
        let (first, now) = (first_commands(guest, &mut restored), driver.now());
        let mut session = Session::new(config, restored, now);
        session.confine(host_key);
        session.set_receive_buffer(driver.usable_receive_buffer());
        tell_time(&driver, &mut session);
        for command in first {
            session.submit(now, InputLine { re: None, command });
        }
        Ok(GuestLoop {
            files: UserFiles::start(driver.waker(), uploads)?,
            driver,
            network,
            session,
            store,
            pages,
            shown: 0,
        })
    }

    fn run(mut self) -> Result<(), RunError> {
        self.driver.stay_awake();
        while self.session.ended().is_none() {
            let has_lines = !self.pages.may_sleep() && self.session.wants_aside();
            if has_lines || !self.store.may_sleep() || !self.files.may_sleep() {
                self.driver.stay_awake();
            }
            let now = self
                .driver
                .wait(Wakeup::earliest(self.session.poll_timeout(), Some(self.network.poll_timeout())))?;
            if self.store.has_failed() {
                return Err(RunError::StoreEnded);
            }
            if self.pages.must_end() {
                self.session.quit(now);
            }
            tell_time(&self.driver, &mut self.session);
            self.driver.receive(&mut self.session);
            self.network.receive(&mut self.driver, &mut self.session);
            self.turn();
        }
        self.store.close(STORE_WITHIN);
        Ok(())
    }

    /// Exchanges lines, records, files and events, and comes again at once if there were any events.
    fn turn(&mut self) {
        let now = self.driver.now();
        let at = self.driver.clock().unix_micros(now);
        while let Some(reply) = self.store.poll() {
            self.session.handle_store_reply(now, reply);
        }
        for _ in 0..PER_TURN {
            let Some(line) = self.session.wants_aside().then(|| self.pages.take()).flatten() else { break };
            self.session.submit_aside(now, line);
        }
        exchange_files(&mut self.session, &self.files, now);
        let before = self.shown;
        while self.shown < before + PER_TURN as u64
            && pass_records(&mut self.session, &mut self.store, at)
            && let Some(event) = self.session.poll_event(now)
        {
            // A page that is not there reads the history later.
            self.pages.show(at, event);
            self.shown += 1;
            self.driver.stay_awake();
        }
        self.session.handle_shown(self.shown);
        pass_records(&mut self.session, &mut self.store, at);
        self.driver.transmit(&mut self.session);
    }
}
