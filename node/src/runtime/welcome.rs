//! The first start without a terminal: serves the page until it has said who the user is. This process then runs the node.

use std::fs;
use std::io::{self, Write as _};
use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::time::Duration;

use crossbeam_channel::{Receiver, unbounded};
use decury::base::id::UserName;
use decury::io::{Driver, Waker, random_bytes};
use decury::machine::Wakeup;
use decury_desktop::daemon;
use decury_engine::store::data_dir::default_path;
use decury_files::data_dir::{self, DataDir};
use decury_files::private_file;
use decury_model::payload::device::Welcome;
use decury_model::{AlertRules, Alerts, Argument, DeviceCode, Sentence};
use decury_platform::status;
use decury_tracker::tcp::Streams;
use decury_web::welcome::{Asker, Beginning, FailedStart, WelcomeServer};

use super::error::RunError;
use super::network::USUAL_PORT;
use super::new_device;
use crate::backup::{Unpacked, on_screen};
use crate::cli::{Background, NodeArgs, OwnName, remembered};
use crate::local::PROCESS_FILE;

/// The directory that this process locks, with the page's address and its uploads. No user's name has a `%`.
const DIRECTORY: &str = "%welcome";
const ADDRESS: &str = "address";
/// The time without a page after which the process ends.
const UNATTENDED_FOR: Duration = Duration::from_secs(300);
/// Time for the last answer to leave.
const ANSWER_WITHIN: Duration = Duration::from_secs(1);
/// The largest number of connections. A browser opens six for files, and one for the socket.
const CONNECTIONS_MAX: usize = 64;

/// What the thread that works on a wish reports.
enum Progress {
    Digits(String),
    Done(Result<FirstUser, Sentence>),
}

/// A user who can begin, with what has still to be stored.
enum FirstUser {
    New(OwnName),
    Paired(Box<DeviceCode>, Box<Welcome>),
    Restored(UserName, Unpacked),
}

/// Whether a process serves the first page below this directory.
pub(super) fn is_running(home: &Path) -> bool {
    data_dir::is_taken(&home.join(DIRECTORY))
}

/// Returns the address of that page.
pub(super) fn url(home: &Path) -> io::Result<String> {
    fs::read_to_string(home.join(DIRECTORY).join(ADDRESS))
}

/// Returns its number, if this system can tell it.
pub(super) fn process(home: &Path) -> Option<u32> {
    daemon::marked_by(&home.join(DIRECTORY).join(PROCESS_FILE))
}

/// Ends that process. Returns whether there was one that this system can end.
pub(super) fn stop(home: &Path) -> io::Result<bool> {
    let Some(process) = process(home) else { return Ok(false) };
    daemon::end(process, daemon::Force::Ask).map(|()| true)
}

/// The page keeps its address and its secret, however often it is served.
pub(super) struct FirstPage {
    address: Option<SocketAddr>,
    secret: [u8; 32],
    failure: Option<FailedStart>,
}

impl FirstPage {
    pub(super) fn new(args: &NodeArgs) -> Result<FirstPage, RunError> {
        Ok(FirstPage { address: args.web, secret: random_bytes()?, failure: None })
    }

    /// Serves the page, and completes the options by its answer. Returns the user, unless no one has answered.
    pub(super) fn ask(&mut self, args: &mut NodeArgs) -> Result<Option<OwnName>, RunError> {
        let home = remembered::home(args).ok_or_else(|| io::Error::other("there is no home directory"))?;
        let directory = home.join(DIRECTORY);
        let lock = DataDir::open(&directory)?;
        let mark = daemon::mark(&directory.join(PROCESS_FILE));
        let served = serve(self, args, &directory);
        drop((mark, lock));
        if let Err(error) = fs::remove_dir_all(&directory) {
            log::warn!("cannot delete {}: {error}", directory.display());
        }
        served.map(|()| args.name.clone())
    }

    /// Notes why this user's node has not started.
    pub(super) fn note_failure(&mut self, name: &OwnName, error: &RunError) {
        let name = name.display.as_ref().map_or_else(|| name.login.to_string(), ToString::to_string);
        self.failure = Some(FailedStart { name, reason: error.to_string() });
    }
}

fn serve(page: &mut FirstPage, args: &mut NodeArgs, directory: &Path) -> Result<(), RunError> {
    let mut driver = Driver::new()?;
    let mut streams = Streams::new(&driver)?;
    streams.set_accepted_max(CONNECTIONS_MAX);
    let bound = listen(&mut streams, page.address)?;
    page.address = Some(bound);
    let secret = page.secret;
    let mut server = WelcomeServer::new(bound, &secret, directory, page.failure.take());
    private_file::replace(&directory.join(ADDRESS), |file, _| file.write_all(server.url().as_bytes()))?;
    status::end_start();

    let mut work: Option<(Asker, Receiver<Progress>)> = None;
    let mut until = driver.now() + UNATTENDED_FOR;
    while args.name.is_none() || !streams.is_idle() {
        let end = Wakeup { at: until, reason: "welcome: stop waiting" };
        let now = driver.wait(Wakeup::earliest(Some(end), streams.poll_timeout(&server)))?;
        server.set_time(driver.clock().unix_micros(now));
        streams.receive(&mut driver, &mut server);
        if args.name.is_none() {
            if server.has_pages() {
                until = now + UNATTENDED_FOR;
            }
            // A new wish replaces one that the user has given up, such as a wait for the other computer.
            while let Some((asker, wish)) = server.poll_wish() {
                work = Some((asker, begin(wish, args, driver.waker())?));
            }
        }
        while let Some((asker, progress)) = &work
            && let Ok(progress) = progress.try_recv()
        {
            match progress {
                Progress::Digits(digits) => server.show_digits(*asker, &digits),
                Progress::Done(user) => {
                    let settle = |user| settle(user, args, bound, &secret).map_err(Sentence::words);
                    server.conclude(*asker, user.and_then(settle));
                    until = now + if args.name.is_some() { ANSWER_WITHIN } else { UNATTENDED_FOR };
                }
            }
        }
        streams.transmit(&mut driver, &mut server);
        if now >= until {
            break;
        }
    }
    Ok(())
}

/// Listens on loopback, where the node will serve the page: at the port of `--web`, or else at the usual one.
fn listen(streams: &mut Streams, asked: Option<SocketAddr>) -> Result<SocketAddr, RunError> {
    let port = asked.map_or(0, |asked| asked.port());
    let wanted = asked.filter(|asked| asked.ip().is_loopback()).unwrap_or((Ipv4Addr::LOCALHOST, port).into());
    if wanted.port() == 0
        && let Ok(bound) = streams.listen((wanted.ip(), USUAL_PORT).into())
    {
        return Ok(bound);
    }
    streams.listen(wanted).map_err(|error| RunError::Web(wanted, error))
}

/// Works on a wish in a thread, which changes none of the user's data.
fn begin(wish: Beginning, args: &NodeArgs, waker: Waker) -> io::Result<Receiver<Progress>> {
    let (sender, receiver) = unbounded();
    let (bind, data) = (args.bind, args.data.clone());
    let report = move |progress| {
        // The user may have given the wish up.
        _ = sender.send(progress);
        waker.wake();
    };
    let work = move || {
        let user = match wish {
            Beginning::Name(name) => OwnName::of_person(name.trim()).map(FirstUser::New),
            Beginning::Device(code) => pair(bind, &code, |digits| report(Progress::Digits(digits))),
            Beginning::Restore { upload, pass_phrase } => {
                match on_screen::unpack(&upload, &pass_phrase, None, data.as_deref()) {
                    Ok((name, unpacked)) => Ok(FirstUser::Restored(name, unpacked)),
                    Err(error) => Err(error.to_sentence()),
                }
            }
        };
        report(Progress::Done(user));
    };
    std::thread::Builder::new().name("welcome".to_owned()).spawn(work)?;
    Ok(receiver)
}

fn pair(bind: SocketAddr, code: &str, show: impl Fn(String)) -> Result<FirstUser, Sentence> {
    let code: DeviceCode = code.parse().map_err(|_| Sentence::words(DeviceCode::ADVICE))?;
    let welcome = new_device::ask(bind, &code, show).map_err(Sentence::words)?;
    Ok(FirstUser::Paired(Box::new(code), Box::new(welcome)))
}

/// Stores what the node needs, and makes the options those of its start.
fn settle(user: FirstUser, args: &mut NodeArgs, page: SocketAddr, secret: &[u8; 32]) -> Result<(), RunError> {
    let name = match &user {
        FirstUser::New(name) => name.clone(),
        FirstUser::Paired(code, _) => code.name.into(),
        FirstUser::Restored(name, _) => (*name).into(),
    };
    let directory: PathBuf = args.data.clone().map_or_else(|| default_path(name.login), Ok)?;
    let _lock = DataDir::open(&directory)?;
    match user {
        FirstUser::New(_) => {}
        FirstUser::Paired(code, welcome) => {
            new_device::keep(args, &code, *welcome, &directory)?;
            // The key is not new, so the node would take this for a computer that has its habits.
            let mut settings = remembered::Remembered::read(&directory)?;
            if settings.notify == AlertRules::default() {
                settings.notify.set(None, Alerts::All);
                settings.save(&directory);
            }
        }
        FirstUser::Restored(_, unpacked) => _ = unpacked.install()?,
    }
    remembered::keep_page(&directory, page.port(), secret)?;
    remembered::keep_name(args, name.login);
    args.name = Some(name);
    args.data = Some(directory);
    args.web = args.web.or(Some((page.ip(), 0).into()));
    args.background = Some(Background::Lasting);
    Ok(())
}
