//! Opens a page in the user's browser, and says so if that fails.

use std::time::SystemTime;

use decury::io::random_u64;
use decury_desktop::browser::{self, BrowserError};
use decury_platform::status::print_status;
use decury_web::with_ticket;

/// Opens an address that has been printed already. Returns what a user who has not seen that must be told.
///
/// The browser gets a ticket, and never the secret. `is_on_loopback` says that the page is known to listen there without HTTPS.
pub(super) fn open(url: &str, is_on_loopback: bool) -> Result<(), String> {
    let now = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default().as_micros() as u64;
    let url = with_ticket(url, is_on_loopback, now, random_u64().unwrap_or_default());
    let why = match browser::open(&url) {
        Ok(()) => return Ok(()),
        // No one expects a browser there.
        Err(error @ BrowserError::NoDesktop) => {
            log::info!("cannot open a browser: {error}");
            return Ok(());
        }
        Err(error) => error,
    };
    let remedy = match browser::chosen() {
        Some(_) => "correct the variable BROWSER",
        None => "choose a default browser in your system's settings",
    };
    print_status(&format!("cannot open a browser, because {why}; open the address yourself, or {remedy}"));
    Err(format!(
        "Decury is running, but {why}. Please {remedy}, or run decury open in a terminal to see the address."
    ))
}

/// Does the same on a thread, for a process that must serve the page meanwhile.
pub(super) fn open_aside(url: &str, is_on_loopback: bool) {
    let url = url.to_owned();
    if let Err(error) =
        std::thread::Builder::new().name("browser".to_owned()).spawn(move || _ = open(&url, is_on_loopback))
    {
        print_status(&format!("cannot open a browser ({error}); open the address yourself"));
    }
}
