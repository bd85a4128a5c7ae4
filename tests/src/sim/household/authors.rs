//! Checks that every line stands under its true author.

use decury_engine::session::Session;
use decury_model::{Arrival, SessionEvent};

use super::diary::Diary;
use super::setup::{SURNAMES, Setup};
use super::texts::serial;
use super::{Verdict, require};
use crate::sim::HostId;

const PROMISE: &str = "true authors";

impl Diary {
    /// No handle has the lines of two people, and no Tom's handle is shown with the name of another.
    pub(super) fn check_authors(
        &mut self,
        setup: &Setup,
        host: HostId,
        event: &SessionEvent,
        session: &Session,
    ) -> Verdict {
        // This user has said that two people are one.
        if self.users[setup.owner(host).0].is_misled {
            return Ok(());
        }
        let user = &mut self.users[host.0];
        match event {
            SessionEvent::Message(Arrival { message, .. }) => {
                let Some(&writer) = serial(&message.text).and_then(|text| self.writers.get(&text)) else {
                    return Ok(());
                };
                let (author, handle) = (setup.owner(writer), message.from);
                user.handles.entry(author).or_insert(handle);
                let first = *user.authors.entry(handle).or_insert(author);
                require(first == author, PROMISE, || {
                    format!("{host} has both {first} and {author} as {handle}")
                })
            }
            // Names change when keys do, which always brings a notice.
            SessionEvent::Notice { .. }
                if user.authors.values().any(|author| setup.toms().contains(author)) =>
            {
                let names = session.screen_names();
                user.authors.iter().try_for_each(|(&handle, &author)| {
                    let name = names.of(handle);
                    let mut toms = setup.toms().into_iter().zip(SURNAMES);
                    let is_true = toms.all(|(tom, surname)| tom == author || !name.contains(surname));
                    require(is_true, PROMISE, || format!("{host} shows the lines of {author} under {name}"))
                })
            }
            _ => Ok(()),
        }
    }
}
