//! The page: a front end in the browser, beside the one at the terminal (`--web`), and for visitors.
//!
//! A thread of its own serves it, so no browser can delay the protocol. The thread runs `server`, a state machine
//! without I/O, on the TCP connections that the tracker uses too. `request` answers HTTP, with the page's own files
//! from `site`, which `texts` translates, and those of users by `transfer`. `page_socket` speaks
//! WebSocket or `fetch_socket`, `tls` encrypts, `access`, with `ticket` and `browsers`, and `reception` decide who may come in, and `routing` which front end gets an answer. `page_lines`
//! turns a page's messages into commands, `page_json` events into its lines, and `snapshot` has the state that a new page
//! begins with. `guests` runs the visitors' sessions as `visits` decides, and `visitor_rules` confines them. The page itself is in `page/`.
//! Two pages have no session, and are services of the same server: `welcome` serves the first start, and `lesson` `decury lesson`.
//!
//! `docs/decisions/0022-the-page-speaks-json-mode.md` says why there is no framework, and
//! `page/outbox.js` and `page/transfer.js` how lines and files survive a lost connection.

mod access;
mod browsers;
mod certificate;
mod connector;
mod fetch_socket;
mod files;
mod guests;
mod head;
pub mod lesson;
mod listener;
mod page_files;
mod page_json;
mod page_lines;
mod page_socket;
mod public_url;
mod reception;
mod request;
mod response;
pub mod rig;
mod routing;
mod self_signed;
mod server;
mod site;
mod snapshot;
pub mod texts;
mod thread;
mod ticket;
mod tls;
mod transfer;
mod visitor_rules;
mod visits;
pub mod welcome;

use std::collections::BTreeSet;
use std::io;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::PathBuf;
use std::thread::JoinHandle;

use decury::base::id::GroupName;
use decury::io::{Driver, Waker, random_bytes, random_u64};
use decury_model::base::wake::LoopWaker;
use decury_model::groups::conversation::Conversation;
use decury_model::groups::stay::{self, Stay, Stays};
use decury_model::{Arrival, Chat, ErrorCode, Invitation, Origin, Restored, SessionEvent, english};
use decury_tracker::tcp::Streams;

use access::Access;
use browsers::KnownBrowsers;
pub use browsers::forget_browsers;
pub use certificate::{BadCertificate, Certificate, FILE_MAX as CERTIFICATE_FILE_MAX};
pub use connector::Connector;
use connector::News;
pub use guests::Guests;
use listener::Listener;
pub use public_url::PublicUrl;
use reception::Reception;
use server::PageServer;
use snapshot::Snapshot;
use thread::PageThread;
pub use ticket::with_ticket;
use tls::{PlainHttp, Secured};
pub use visits::{Guest, Steering};

/// Unwritten bytes of one page, above which it is disconnected: more than the largest answer to `!h` takes.
const UNWRITTEN_MAX: usize = 20 * 1024 * 1024;

/// The main loop's end of the thread that serves the page. The thread starts when it is first needed.
pub struct Pages {
    place: PagePlace,
    waker: Waker,
    /// What the thread will begin with, until it runs.
    dormant: Option<(Box<Snapshot>, Guests)>,
    running: Option<(Connector, JoinHandle<()>)>,
    /// The port at which the thread listens.
    port: u16,
    is_closing: bool,
    /// The user's groups, as the thread knows them.
    stays: Stays,
    /// The groups whose links for visitors a former run has left working.
    pub join_links: BTreeSet<GroupName>,
}

/// Where the page is served.
#[derive(Debug)]
pub struct PagePlace {
    /// The address of the user's own page, if the user wants one.
    pub addr: Option<SocketAddr>,
    /// The address at which browsers open the page, if that is another one.
    pub public: Option<PublicUrl>,
    /// The addresses of `--advertise`.
    pub advertised: Vec<IpAddr>,
    /// The port to try first if `addr` has none. A browser keeps what it remembers about a page by address.
    pub port: u16,
    /// The secret in the page's address, for this run.
    pub secret: [u8; 32],
    /// The file with the browsers that get it by themselves, if this program remembers them.
    pub browsers: Option<PathBuf>,
    /// The user's own certificate for HTTPS.
    pub certificate: Option<Certificate>,
    /// The directory into which the user's pages upload.
    pub uploads: PathBuf,
}

/// The user's own page.
#[derive(Debug)]
pub struct OwnPage {
    /// The address with the secret.
    pub url: String,
    /// The port in that address.
    pub port: u16,
    /// The lines that tell the user how to open it.
    pub greeting: Vec<String>,
}

impl Pages {
    /// Creates the server, which does not listen yet.
    pub fn new(place: PagePlace, mut guests: Guests, restored: &Restored, waker: Waker) -> Pages {
        guests.visits = visits::Visits::new(restored);
        let join_links = guests.register().doors().collect();
        let dormant = Some((Box::new(Snapshot::restore(restored)), guests));
        let mut pages = Pages {
            place,
            waker,
            dormant,
            running: None,
            port: 0,
            is_closing: false,
            stays: Stays::new(),
            join_links,
        };
        pages.follow(&stay::restore(restored));
        pages
    }

    /// Whether a former run has left browsers in the network that wait for this server.
    pub fn is_awaited(&self) -> bool {
        self.dormant.as_ref().is_some_and(|(_, guests)| guests.register().is_awaited())
    }

    /// Starts the thread. Call this only while it does not run.
    pub fn serve(&mut self) -> io::Result<OwnPage> {
        let PagePlace { addr, public, advertised, port, secret, browsers, certificate, uploads } =
            &self.place;
        let is_secure = certificate.is_some();
        let plain_http = match (certificate, public) {
            (Some(_), _) => PlainHttp::NoOne,
            (None, Some(_)) => PlainHttp::Anyone,
            (None, None) => PlainHttp::Loopback,
        };
        let driver = Driver::new()?;
        let mut streams = Streams::new(&driver)?;
        streams.set_unwritten_max(UNWRITTEN_MAX);
        let mut listener = Listener::new(&mut streams, *addr, *port, plain_http == PlainHttp::Anyone)?;
        let bound = listener.bound;
        let mut access = Access::new(bound, public.clone(), secret, is_secure);
        access.is_for_remote_owner |= addr.is_some_and(|addr| !addr.ip().is_loopback());
        access.browsers = KnownBrowsers::read(browsers.as_deref(), bound.port());
        let saved_browsers = browsers.clone().map(|path| (path, access.browsers.clone()));
        let url = access.url();
        let own =
            OwnPage { greeting: greeting(&url, bound, public.as_ref(), is_secure), url, port: bound.port() };
        if self.is_awaited() {
            listener.set_open(&mut streams, true)?;
            access.rebind(listener.bound);
        }
        let run = random_u64().map_err(io::Error::other)?;
        let seed = random_bytes().map_err(io::Error::other)?;
        let (snapshot, guests) =
            self.dormant.take().ok_or_else(|| io::Error::other("its thread could not be started"))?;
        let of_poll = driver.waker();
        let waker = LoopWaker::new(move || of_poll.wake());
        let (connector, host) = connector::pair(self.waker.clone(), waker.clone());
        connector.tell(News::Start(snapshot));
        let mut reception = Reception::new(guests.register().clone(), seed);
        reception.upgrade_register(plain_http == PlainHttp::Loopback);
        let server = PageServer::for_sessions(access, reception);
        let server = Secured::new(server, certificate.as_ref().map(Certificate::config), plain_http);
        let thread = PageThread {
            look_at: driver.now(),
            certificate: certificate.clone(),
            advertised: advertised.clone(),
            announced: None,
            saved_browsers,
            driver,
            streams,
            listener,
            server,
            host,
            guests,
            uploads: uploads.clone(),
            run,
            waker,
        };
        let thread = std::thread::Builder::new().name("web".to_owned()).spawn(move || thread.run())?;
        self.running = Some((connector, thread));
        self.port = bound.port();
        Ok(own)
    }

    /// Returns the address of the user's own page. If there is none, this computer gets one.
    pub fn own_url(&mut self) -> io::Result<String> {
        let is_new = self.place.addr.is_none();
        let ip = self.place.addr.get_or_insert((Ipv4Addr::LOCALHOST, 0).into()).ip();
        match self.connector() {
            Some(connector) if is_new => connector.tell(News::OwnPage(ip)),
            Some(_) => {}
            None => _ = self.serve()?,
        }
        let PagePlace { public, secret, certificate, .. } = &self.place;
        Ok(Access::new((ip, self.port).into(), public.clone(), secret, certificate.is_some()).url())
    }

    /// Returns the address and the secret of the user's own page, if it is served.
    pub fn own_place(&self) -> Option<(SocketAddr, [u8; 32])> {
        Some(((self.place.addr?.ip(), self.port).into(), self.place.secret))
    }

    /// Returns the queues to the thread, once it runs.
    pub fn connector(&self) -> Option<&Connector> {
        self.running.as_ref().map(|(connector, _)| connector)
    }

    /// Lets doors and visits follow the user's stays. Call this in every turn, and before each event.
    pub fn follow(&mut self, stays: &Stays) {
        if self.stays == *stays {
            return;
        }
        self.stays.clone_from(stays);
        self.join_links.retain(|group| matches!(stays.get(group), Some(Stay::Lasting(_))));
        if let Some(connector) = self.connector() {
            connector.tell(News::Stays(stays.clone()));
        } else if let Some((_, guests)) = &mut self.dormant {
            guests.visits.set_stays(stays.clone());
        }
    }

    /// Notes the invitation with which visitors join one of the user's groups.
    pub fn invite(&mut self, invitation: Invitation, conversation: Conversation) {
        if let Some(connector) = self.connector() {
            connector.tell(News::Invitation(Box::new(invitation), Box::new(conversation)));
        } else if let Some((_, guests)) = &mut self.dormant {
            guests.visits.invite(invitation, conversation);
        }
    }

    /// Gives the user's own page this secret, and ends all other ways in. `re` is the line that has replaced the user's key.
    pub fn replace_secrets(&mut self, re: Option<u64>, secret: [u8; 32]) -> io::Result<()> {
        self.place.secret = secret;
        self.join_links.clear();
        if let Some(connector) = self.connector() {
            connector.tell(News::NewSecret(re, secret));
        } else if let Some((_, guests)) = &mut self.dormant {
            let seed = random_bytes().map_err(io::Error::other)?;
            let mut reception = Reception::new(guests.register().clone(), seed);
            reception.end_secrets();
            guests.save(reception.register())?;
            guests.visits.note_new_key();
            self_signed::delete(guests.directory())?;
            self.place.browsers.as_deref().map_or(Ok(()), forget_browsers)?;
        }
        Ok(())
    }

    /// Lets the visitors leave together with the user.
    pub fn close(&mut self) {
        if !std::mem::replace(&mut self.is_closing, true) {
            self.running.iter().for_each(|(connector, _)| connector.tell(News::Closing));
        }
    }

    /// Passes an event on to the pages. Returns what the node's own front end shows of it, if anything.
    pub fn show(&mut self, at: u64, event: SessionEvent) -> Option<SessionEvent> {
        if let SessionEvent::Door { re, .. } = event
            && self.running.is_none()
            && let Err(error) = self.serve()
        {
            let text = english!("cannot serve the page: {error}");
            return Some(SessionEvent::Error { re, code: ErrorCode::WebUnavailable, id: None, text });
        }
        match (&self.running, event) {
            // Pages see these in their scenes. So many events would make a slow page reconnect.
            (_, event @ SessionEvent::Message(Arrival { origin: Origin::Synced { .. }, .. })) => Some(event),
            (Some((connector, _)), SessionEvent::Door { re, request }) => {
                connector.tell(News::Request(re, request));
                None
            }
            (Some((connector, _)), event) => connector.show(at, event),
            (None, event) => {
                if let Some((snapshot, _)) = self
                    .dormant
                    .as_mut()
                    .filter(|_| !matches!(event, SessionEvent::Message(Arrival { chat: Chat::Group(_), .. })))
                {
                    snapshot.apply(at, &event, event.is_answer());
                }
                Some(event)
            }
        }
    }
}

/// Says where the page is, and which part of the way through the user's own proxy others can read.
fn greeting(url: &str, bound: SocketAddr, public: Option<&PublicUrl>, is_secure: bool) -> Vec<String> {
    let mut lines = vec![format!("open {url} in your browser")];
    let Some(public) = public.filter(|_| !is_secure) else { return lines };
    lines.push(format!("the proxy must pass requests and WebSockets on to {bound}"));
    let reader = match public.origin.is_secure {
        true => (!bound.ip().is_loopback()).then_some("the proxy"),
        false => Some("your browser"),
    };
    lines.extend(reader.map(|reader| {
        format!(
            "what the page and {reader} send each other is not encrypted; use this only in a trusted network"
        )
    }));
    lines
}

impl Drop for Pages {
    fn drop(&mut self) {
        if let Some((connector, thread)) = self.running.take() {
            drop(connector);
            if thread.join().is_err() {
                log::error!("internal error: the thread that serves the page has panicked");
            }
        }
    }
}

/// Reads a request as the page's server does, for the fuzzer. Returns the response, if one follows at once.
pub fn answer_request(bytes: &[u8]) -> Option<Vec<u8>> {
    _ = request::redirect(bytes);
    let access = Access::new(([127, 0, 0, 1], 80).into(), None, &[0; 32], false);
    match request::answer(&access, &files::SITE, bytes) {
        request::HttpAnswer::Whole(response) => Some(response.encode(None)),
        request::HttpAnswer::Socket { response, .. } => Some(response),
        request::HttpAnswer::Later | request::HttpAnswer::Fetch(..) | request::HttpAnswer::Transfer(_) => {
            None
        }
    }
}
