//! Opens everything that a node needs, in the order in which a failure costs least.

use std::collections::VecDeque;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

use decury::base::id::UserName;
use decury::identity::{UserKey, UserSecret};
use decury::io::{Driver, random_bytes};
use decury_engine::session::Session;
use decury_engine::store::data_dir::check_parts;
use decury_engine::store::{HistoryLimit, STORE_FILE, Store};
use decury_engine::user_files::{UserFiles, clear_uploads};
use decury_files::data_dir::DataError;
use decury_model::{
    AlertRules, Alerts, Argument as _, Command, Invitation, PeopleCommand, Program, Restored,
};
use decury_platform::signals::Signals;
use decury_platform::status::print_status;
use decury_platform::{is_stderr_journal, terminal};
use decury_tracker::tcp::Streams;
use decury_web::{Certificate, Guest, Guests, PagePlace, Pages, forget_browsers};

use super::config::session_config;
use super::data_location::DataLocation;
use super::error::RunError;
use super::front_end::{self, Beginning, FrontEndHandles};
use super::host::{Host, with_cache};
use super::main_loop::MainLoop;
use super::network::MachineNetwork;
use super::notifier::Notifier;
use super::own_tracker::OwnTracker;
use super::script::ScriptMessages;
use super::slow_start::SlowStartWatch;
use super::upkeep::Caretaker;
use super::wake;
use super::{browser, guest, new_device};
use crate::backup::{BackupError, leftovers};
use crate::cli::remembered::{self, Remembered};
use crate::cli::{JoinArg, NodeArgs, Ui};
use crate::local::{LocalServer, Socket};

/// The file with the keys of the user's browsers. It belongs to this computer, so no backup has it.
const BROWSERS: &str = "%browsers.json";

/// Runs a node until it is asked to end or cannot continue.
pub(super) fn run(args: NodeArgs, name: UserName) -> Result<(), RunError> {
    prepare(args, name)?.run()
}

/// A node that has all it needs.
pub(super) struct ReadyNode(Host, MainLoop);

impl ReadyNode {
    pub(super) fn run(self) -> Result<(), RunError> {
        let ReadyNode(host, main_loop) = self;
        match host.run(main_loop)? {
            Some(restart) => Err(restart.run()),
            None => Ok(()),
        }
    }
}

/// Opens a node's data, its sockets and its front end.
pub(super) fn prepare(mut args: NodeArgs, name: UserName) -> Result<ReadyNode, RunError> {
    let mut data = match DataLocation::open(&args, name) {
        Err(RunError::DataTaken(_)) if args.program == Program::Decury => {
            return Err(RunError::Running(name));
        }
        data => data?,
    };
    if let Some(directory) = data.path() {
        leftovers::tidy(directory).map_err(|error| BackupError::Write(directory.to_owned(), error))?;
        check_parts(directory)?;
    }
    let socket = data.path().map(Socket::open).transpose().unwrap_or_else(|error| {
        print_status(&format!("other decury commands cannot reach this node: {error}"));
        None
    });
    if let Some(code) = args.device.take() {
        new_device::adopt(&mut args, &code, data.path())?;
    }
    let remembering = data.path().filter(|_| args.program == Program::Decury).map(Path::to_owned);
    let mut settings = remembering.as_deref().map(Remembered::read).transpose()?.unwrap_or_default();
    settings.exchange(&mut args);
    // The command brings its own, and decides whether they may found a group.
    if args.is_transient() {
        args.join.clear();
    }
    let args = &args;

    let mut driver = Driver::new()?;
    let streams = Streams::new(&driver)?;
    let fresh = UserSecret::from_bytes(&random_bytes()?);
    let file = data.path().map(|path| path.join(STORE_FILE));
    let limit = match args.history.and_then(|size| size.bytes()) {
        None => HistoryLimit::None,
        Some(bytes) if args.is_transient() => HistoryLimit::Suspended(bytes),
        Some(bytes) => HistoryLimit::Enforced(bytes),
    };
    let watch = SlowStartWatch::start()?;
    let (mut store, mut restored) = Store::open(file.as_deref(), name, limit, &fresh, wake(&driver))?;
    data.note_store();
    // People who begin on the page expect what other messengers do. No one else's default may change.
    let is_new_user = restored.user.key() == fresh.key() && settings.notify == AlertRules::default();
    if is_new_user && args.program == Program::Decury && args.has_page() {
        settings.notify.set(None, Alerts::All);
    }
    let at_start = &args.with_tracker_of_first_group(&restored);
    let own_tracker = OwnTracker::start(at_start, data.path().is_some(), &restored)?;
    let trackers = own_tracker.trackers(at_start);
    let network = MachineNetwork::open(&mut driver, args, restored.port)?;
    let waker = driver.waker();
    let signals = Signals::catch(move || waker.wake())?;

    let mut config =
        session_config(&driver, at_start, name, data.path().is_some(), &restored, &network, &trackers)?;
    let first = first_requests(args, &restored);
    // The sign-in precedes the invitation's request.
    restored.tracker_tokens.extend(args.invitation.as_ref().and_then(Invitation::closed_tracker));
    // The name of a secret group means that group, and its key is only in the store.
    restored.groups.retain(|place| place.key.is_some() || args.groups().all(|group| group != place.group));
    let names_peers = !args.peer.is_empty() || args.invitation.is_some();
    let seeks_peers = !restored.known_peers.is_empty() || names_peers || network.is_discovering();
    let group = args.groups().next_back().or(restored.current);
    let anywhere = group.is_some() || !restored.groups.is_empty();
    let ui = front_end::choose(args);
    let offer_groups = !anywhere && !config.lists_nearby && ui == Ui::Line && terminal::is_interactive();
    if let Some(excess) = restored.excess
        && (args.background.is_some() || is_stderr_journal())
    {
        // No one reads the events of such a node, and there is only this one warning.
        print_status(&excess.to_sentence().to_string());
    }
    let mut folders = data.file_folders();
    clear_uploads(&folders.uploads);
    restored.locate_files(&folders.uploads);
    let mut unopened_cache = data.path().and(args.file_cache()).map(|limit| (folders.clone(), limit));
    // A cache deletes files to make room, and a command that only sends or reads must not.
    if let Some(cache) = unopened_cache.take_if(|_| !args.is_transient()) {
        folders = with_cache(cache);
    }
    drop(watch);
    let key = Arc::new(Mutex::new(restored.user.key()));
    let pages =
        serve_pages(args, network.bound.port(), &data, &restored, key.clone(), &mut settings, &driver)?;
    if let Some(directory) = &remembering {
        settings.save(directory);
        if args.background.is_none() {
            remembered::keep_name(args, name);
        }
    }
    let join_links = &pages.join_links;
    let mut alerts = settings.notify.clone();
    if let Some(usual) = args.notify {
        alerts.set(None, usual);
    }
    let beginning = Beginning {
        ui,
        has_trackers: !trackers.is_empty(),
        data: data.path(),
        restored: &restored,
        seeks_peers,
        group,
        join_links,
    };
    let resumed_chat = front_end::resumed_chat(&beginning);
    let FrontEndHandles { mut output, input, terminal } = front_end::start(&driver, args, &beginning)?;
    let local = LocalServer::start(socket, front_end::surroundings(args, &beginning), driver.waker())?;
    let notifies = args.program == Program::Decury && (args.stay || ui == Ui::Tui);
    let files = UserFiles::start(wake(&driver))?;
    config.alerts = alerts;
    config.resolves_quotes = ui == Ui::Line;
    // The driver's own time is still that of before the store was opened, and the session's deadlines must not count from then.
    let now = driver.clock().now();
    let mut session = Session::new(config, restored, now);
    session.set_file_folders(now, folders);
    if let Some(chat) = resumed_chat {
        front_end::show_last_lines(&mut output, &mut store, &session, chat);
    }
    let has_lost_reader = Arc::new(AtomicBool::new(false));
    // Any other node ends with its input, or has a person at it.
    if args.stay && args.background.is_none() {
        let (flag, waker) = (has_lost_reader.clone(), driver.waker());
        terminal::after_reader_leaves(move || {
            flag.store(true, Ordering::Relaxed);
            waker.wake();
        })?;
    }
    let host = Host {
        program: args.program,
        key,
        streams,
        signals,
        first,
        input: Some(input),
        output,
        has_lost_reader,
        taken_terminal: terminal,
        pages,
        local,
        awaits_client_until: None,
        has_bell: ui != Ui::Json && terminal::is_interactive(),
        notifier: notifies.then(Notifier::start).transpose()?,
        caretaker: Caretaker::new(args, name, data.path(), driver.waker()),
        settings: remembering.map(|directory| (settings, directory)),
        recall: data.path().map(|path| (name, path.to_owned())),
        own_tracker,
        stay: args.stay,
        is_service: args.stay && args.background.is_none(),
        quit: false,
        why: None,
        store_trouble: None,
        offer_groups,
        stalled: false,
        stuck_since: None,
        waiting_since: None,
        dropped_before_end: None,
        script: ScriptMessages::default(),
        input_failure: None,
        unopened_cache,
        data_checked_at: driver.now(),
        data,
    };
    Ok(ReadyNode(
        host,
        MainLoop { epoch: super::config::epoch(&driver), driver, network, session, store, files },
    ))
}

/// Starts to serve the page if the user or a visitor wants it. Prints the address of the user's own.
fn serve_pages(
    args: &NodeArgs,
    udp_port: u16,
    data: &DataLocation,
    restored: &Restored,
    key: Arc<Mutex<UserKey>>,
    settings: &mut Remembered,
    driver: &Driver,
) -> Result<Pages, RunError> {
    let (host, is_kept) = (args.clone(), data.path().is_some());
    let run = move |driver, connector, guest: Guest, home| {
        let (name, key) = (guest.name, *key.lock().unwrap_or_else(PoisonError::into_inner));
        if let Err(error) = guest::run(&host, key, is_kept, driver, connector, guest, home) {
            log::error!("the session of the visitor {name} has ended: {error}");
        }
    };
    let guests = Guests::open(data.visitors(), Arc::new(run));
    let files = args.web_cert.as_ref().zip(args.web_key.as_ref());
    let certificate = files.map(|(chain, key)| Certificate::read(chain, key)).transpose()?;
    let port = settings.web_port.unwrap_or(udp_port);
    let secret = settings.take_web_secret().map_or_else(random_bytes, Ok)?;
    let browsers = data.path().filter(|_| args.program == Program::Decury).map(|path| path.join(BROWSERS));
    if let Some(path) = browsers.as_ref().filter(|_| args.web_renew) {
        forget_browsers(path).map_err(|error| DataError::of(error, path))?;
    }
    let place = PagePlace {
        addr: args.web,
        public: args.web_url.clone(),
        advertised: args.advertise.iter().map(|address| address.ip()).collect(),
        port,
        secret,
        browsers,
        certificate,
        uploads: data.uploads(),
    };
    let mut pages = Pages::new(place, guests, restored, driver.waker());
    let Some(addr) = args.web else {
        match pages.is_awaited().then(|| pages.serve()) {
            Some(Err(error)) => print_status(&format!("cannot serve the page to visitors: {error}")),
            Some(Ok(page)) if page.port != port => print_status(&moved(port)),
            Some(Ok(_)) | None => {}
        }
        return Ok(pages);
    };
    let page = pages.serve().map_err(|error| RunError::Web(addr, error))?;
    if settings.web_port.replace(page.port).is_some() && addr.port() == 0 && page.port != port {
        print_status(&moved(port));
    }
    page.greeting.iter().for_each(|line| print_status(line));
    if args.program == Program::Decury && !args.stay {
        browser::open_aside(&page.url, args.has_page_on_loopback());
    }
    Ok(pages)
}

fn moved(port: u16) -> String {
    format!("another program has the port {port}, so the page has a new address")
}

/// Returns the requests to process before the first input line.
fn first_requests(args: &NodeArgs, restored: &Restored) -> VecDeque<Command> {
    // With the default order, a node that returns before the others would found a second group of that name.
    let stored = |group| restored.groups.iter().find(|place| place.group == group).map(|place| place.order);
    let join = |JoinArg { group, order, title }: &JoinArg| {
        let join = Command::Join { group: *group, order: order.or(stored(*group)) };
        title.clone().map_or(join.clone(), |title| Command::Titled(title, Box::new(join)))
    };
    let invitation = args.invitation.iter().map(|invitation| Box::new(invitation.clone()));
    let accepted = invitation.map(|invitation| Command::Accept { invitation });
    // A later `!nick` counts more than the name at the start.
    let is_named = restored.people.iter().any(|person| person.key == restored.user.key());
    let nick = args.name.as_ref().and_then(|name| name.display.clone()).filter(|_| !is_named);
    let nick = nick.map(|name| Command::People(PeopleCommand::Nick(Some(name))));
    nick.into_iter().chain(args.join.iter().map(join)).chain(accepted).collect()
}
