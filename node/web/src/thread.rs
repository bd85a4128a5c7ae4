//! The thread that serves the page to the host and all visitors.

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use decury::base::time::Instant;
use decury::io::{Driver, is_own};
use decury::machine::Wakeup;
use decury_files::download_dir;
use decury_model::base::wake::LoopWaker;
use decury_model::{DoorRequest, ErrorCode, PeopleNotice, sentence};
use decury_platform::status::print_status;
use decury_tracker::tcp::Streams;

use super::browsers::{KnownBrowsers, forget_browsers};
use super::certificate::Certificate;
use super::connector::{EVENTS, News, Port};
use super::guests::Guests;
use super::listener::Listener;
use super::self_signed;
use super::server::{HOST, PageDirectories, PageServer, SeatId};
use super::tls::{PlainHttp, Secured};

/// Time for the last events to leave, and for the visitors' sessions to end, when the node ends.
const END_WITHIN: Duration = Duration::from_millis(300);
/// Time between two checks of the certificate and of this computer's address.
const LOOK_EVERY: Duration = Duration::from_secs(2);

pub(super) struct PageThread {
    pub(super) driver: Driver,
    pub(super) streams: Streams,
    pub(super) listener: Listener,
    pub(super) server: Secured<PageServer>,
    pub(super) host: Port,
    pub(super) guests: Guests,
    /// The directory for the files of the host's pages.
    pub(super) uploads: PathBuf,
    /// Sets this run's uploads apart from those of former ones.
    pub(super) run: u64,
    pub(super) waker: Arc<LoopWaker>,
    pub(super) certificate: Option<Certificate>,
    /// The addresses of `--advertise`.
    pub(super) advertised: Vec<IpAddr>,
    /// The address that phones know, as far as this run can tell.
    pub(super) announced: Option<IpAddr>,
    pub(super) look_at: Instant,
    /// The file with the host's browsers, and its content.
    pub(super) saved_browsers: Option<(PathBuf, KnownBrowsers)>,
}

impl PageThread {
    pub(super) fn run(mut self) {
        if let Err(error) = self.serve() {
            log::error!("the page has ended: {error}");
        }
    }

    fn serve(&mut self) -> io::Result<()> {
        if !self.listener.bound.ip().is_loopback()
            && let Err(error) = self.offer_https()
        {
            log::error!("browsers in the network cannot connect: {error}");
        }
        while !self.host.has_ended() {
            self.turn()?;
        }
        self.guests.close();
        while !self.host.news.is_empty() {
            self.take_news(HOST);
        }
        self.save_browsers();
        self.server.inner.end();
        let give_up =
            Wakeup { at: self.driver.now() + END_WITHIN, reason: "web: end without the last events" };
        self.streams.stop_listening();
        loop {
            self.guests.update(self.driver.now(), &self.waker);
            self.streams.transmit(&mut self.driver, &mut self.server);
            if (self.streams.is_idle() && self.guests.is_empty()) || self.driver.now() >= give_up.at {
                return Ok(());
            }
            self.driver.wait(Some(give_up))?;
            self.streams.receive(&mut self.driver, &mut self.server);
        }
    }

    fn ports(&self) -> impl Iterator<Item = (SeatId, &Port)> {
        self.guests.ports().chain([(HOST, &self.host)])
    }

    fn turn(&mut self) -> io::Result<()> {
        self.waker.arm();
        let has_work = |(seat, port): (SeatId, &Port)| {
            !port.news.is_empty() || (self.server.inner.has_requests(seat) && !port.requests.is_full())
        };
        if self.ports().any(has_work) {
            self.driver.stay_awake();
        }
        let is_watching = self.certificate.is_some() || self.guests.register().is_awaited();
        let look = is_watching
            .then_some(Wakeup { at: self.look_at, reason: "web: check certificate, address and visitors" });
        let now = self.driver.wait(Wakeup::earliest(look, self.streams.poll_timeout(&self.server)))?;
        if now >= self.look_at {
            self.look_at = now + LOOK_EVERY;
            self.follow_certificate();
            self.follow_address();
        }
        self.server.inner.set_time(self.driver.clock().unix_micros(self.driver.now()));
        for seat in Vec::from_iter(self.ports().map(|(seat, _)| seat)) {
            self.take_news(seat);
        }
        self.streams.receive(&mut self.driver, &mut self.server);
        self.server.inner.follow_stays(&self.guests.visits);
        self.follow_register();
        self.save_browsers();
        let server = &mut self.server.inner;
        if let Ok(mut language) = self.host.flags.language.lock() {
            *language = server.register().language();
        }
        for (seat, port) in self.guests.ports().chain([(HOST, &self.host)]) {
            port.flags.notifies.store(server.notifies(seat, false), Ordering::Release);
            port.flags.notifies_here.store(server.notifies(seat, true), Ordering::Release);
            while port.takes_line()
                && let Some(line) = server.poll_line(seat)
            {
                _ = port.lines.try_send(line);
                port.loop_waker.wake();
            }
            while !port.requests.is_full()
                && let Some(request) = server.poll_request(seat)
            {
                _ = port.requests.try_send(request);
                port.loop_waker.wake_always();
            }
        }
        while let Some((stream, task)) = server.poll_file_task() {
            server.handle_file_answer(stream, task.run());
        }
        server.flush();
        self.streams.transmit(&mut self.driver, &mut self.server);
        Ok(())
    }

    fn take_news(&mut self, seat: SeatId) {
        let Some((_, port)) = self.ports().find(|(its, _)| *its == seat) else { return };
        let (news, now) = (port.news.clone(), self.driver.now());
        if port.flags.has_lost.swap(false, Ordering::AcqRel) {
            log::debug!("pages start anew, because events came faster than they could be passed on");
            self.server.inner.disconnect(seat);
        }
        for news in news.try_iter().take(EVENTS) {
            match news {
                News::Start(snapshot) => {
                    let directory = match seat {
                        Some(name) => self.guests.home(name).join(decury_model::UPLOADS),
                        HOST => self.uploads.clone(),
                    };
                    let uploads = directory.join(format!("{}{:x}-", decury_model::INCOMING, self.run));
                    let directories = PageDirectories { uploads, downloads: download_dir };
                    self.server.inner.seat(now, seat, *snapshot, directories);
                }
                News::Event(event) => self.server.inner.handle_event(seat, *event),
                News::Update(screen, update) => self.server.inner.handle_update(seat, screen, &update),
                News::Notification(notification) => {
                    self.server.inner.handle_notification(seat, &notification)
                }
                News::Names(names) => self.server.inner.set_names(seat, *names),
                News::Request(re, request) => self.handle_request(re, request),
                News::Invitation(invitation, conversation) => {
                    self.guests.visits.invite(*invitation, *conversation)
                }
                News::Stays(stays) => self.server.inner.set_stays(&mut self.guests.visits, stays),
                News::Members(members) => self.server.inner.members = members,
                News::OwnPage(ip) => self.serve_own_page(ip),
                News::NewSecret(re, secret) => self.replace_secrets(re, &secret),
                News::Closing => self.guests.close(),
            }
        }
    }

    fn handle_request(&mut self, re: Option<u64>, request: DoorRequest) {
        let mut is_unreachable = false;
        let shows_code = match &request {
            &DoorRequest::Visitors(_, is_on) | &DoorRequest::Link(is_on) => is_on,
            DoorRequest::Admit(typed) => self.server.inner.gets_personal_code(typed),
            DoorRequest::Deny(_) => false,
        };
        if shows_code {
            if let Err(error) = self.offer_https() {
                let text = sentence!("cannot serve the page over HTTPS: {error}");
                return self.server.inner.report_error(re, ErrorCode::WebUnavailable, text);
            }
            if let Err(error) = self.listener.set_open(&mut self.streams, true) {
                let text = sentence!("cannot serve the page in the network: {error}");
                return self.server.inner.report_error(re, ErrorCode::WebUnavailable, text);
            }
            let bound = self.listener.bound;
            self.announced = self.listener.nearby(&self.advertised);
            let access = &mut self.server.inner.access;
            access.rebind(bound);
            access.set_nearby(self.announced.map(|ip| SocketAddr::new(ip, bound.port())));
            is_unreachable = self.announced.is_none() && !access.is_public();
        }
        self.server.inner.handle_request(self.driver.now(), re, request);
        if is_unreachable {
            self.server.inner.notify(None, PeopleNotice::PageAddress(None));
        }
    }

    fn replace_secrets(&mut self, re: Option<u64>, secret: &[u8; 32]) {
        self.server.inner.replace_secrets(re, secret);
        self.guests.visits.note_new_key();
        let renewed = self_signed::delete(self.guests.directory()).and_then(|had_one| {
            if had_one && self.certificate.is_none() {
                self.server.certificate = None;
                self.offer_https()?;
            }
            Ok(())
        });
        if let Err(error) = renewed {
            let text = sentence!("cannot replace the certificate of the page: {error}");
            self.server.inner.report_error(None, ErrorCode::WebUnavailable, text);
        }
    }

    /// Accepts HTTPS with a self-signed certificate, unless there is a certificate already, or a proxy.
    fn offer_https(&mut self) -> io::Result<()> {
        if self.server.certificate.is_none() && self.server.plain_http == PlainHttp::Loopback {
            self.server.certificate = Some(self_signed::open(self.guests.directory())?);
            self.server.inner.access.has_both_schemes = true;
        }
        Ok(())
    }

    fn serve_own_page(&mut self, ip: IpAddr) {
        self.listener.asked = Some(ip);
        if let Err(error) = self.listener.set_open(&mut self.streams, self.guests.register().is_awaited()) {
            log::error!("cannot serve the page: {error}");
        }
        self.server.inner.access.rebind(self.listener.bound);
    }

    fn follow_certificate(&mut self) {
        let Some(certificate) = &mut self.certificate else { return };
        for line in certificate.check(self.driver.clock().unix_micros(self.driver.now())) {
            print_status(&line);
        }
        self.server.certificate = Some(certificate.config());
    }

    /// Tells the host when the address in the codes is no longer this computer's.
    fn follow_address(&mut self) {
        if !self.guests.register().is_open()
            || self.server.inner.access.is_public()
            || self.announced.is_some_and(is_own)
        {
            return;
        }
        if let Some(ip) = self.listener.nearby(&self.advertised)
            && self.announced.replace(ip).is_some_and(|former| former != ip)
        {
            self.server.inner.notify(None, PeopleNotice::PageAddress(Some(ip)));
        }
    }

    fn save_browsers(&mut self) {
        let known = &self.server.inner.access.browsers;
        let Some((path, saved)) = self.saved_browsers.as_mut().filter(|(_, saved)| saved != known) else {
            return;
        };
        saved.clone_from(known);
        if let Err(error) = known.save(path) {
            // A key that the user has had forgotten must not come back with the next start.
            _ = forget_browsers(path);
            print_status(&format!(
                "cannot save {}: {error}; after a restart, open Decury anew",
                path.display()
            ));
        }
    }

    /// Brings the disk, the listener and the visitors' sessions in line with who may come in.
    fn follow_register(&mut self) {
        let (server, was_open) = (&mut self.server.inner, self.guests.register().is_awaited());
        if let Err(error) = self.guests.save(server.register()) {
            let text = sentence!(
                "cannot save the list of visitors, so a restart will not know this change: {error}"
            );
            server.report_error(None, ErrorCode::StoreUnavailable, text);
        }
        if (was_open || self.listener.is_listening_unasked()) && !server.register().is_awaited() {
            if let Err(error) = self.listener.set_open(&mut self.streams, false) {
                log::error!("cannot return to the page's first address: {error}");
            }
            server.access.rebind(self.listener.bound);
        }
        self.guests.update(self.driver.now(), &self.waker);
    }
}
