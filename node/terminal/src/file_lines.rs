//! Formats the state of offered files as lines for people.

use std::collections::BTreeMap;

use decury::base::id::UserName;
use decury_model::{Argument, Chat, FileReport, FileState, Names, Sentence, sentence, size};

/// Interval between two lines about the progress of one transfer, in microseconds.
const LINE_EVERY: u64 = 5_000_000;

/// Remembers when each transfer had its last line.
#[derive(Debug, Default)]
pub(super) struct FileLines {
    shown_at: BTreeMap<(u32, Option<UserName>), u64>,
    /// The member for whom each download was last said to wait.
    followed: BTreeMap<u32, UserName>,
}

impl FileLines {
    /// Returns the line about a file at this time, if there is anything new to say. `me` is this node's user.
    pub(super) fn line(&mut self, at: u64, me: Option<UserName>, file: &FileReport) -> Option<Sentence> {
        let FileReport { number, from, offer, by, .. } = file;
        let (name, is_mine) = (&offer.name, me.is_some_and(|me| file.is_sent_by(me)));
        let transfer = (*number, *by);
        // The page has opened it, and shows how that goes.
        if file.is_in_store && by.is_none() && matches!(file.state, FileState::Running | FileState::Complete)
        {
            return None;
        }
        let line = match (file.state, by) {
            (FileState::Running, None) if file.lacks_source => {
                self.shown_at.insert(transfer, at);
                return Some(sentence!("{name}: {why}; it continues by itself", why = waiting_for(from)));
            }
            (FileState::Running, _) => {
                let last = self.shown_at.insert(transfer, at);
                if last.is_none() && by.is_none() {
                    return Some(sentence!(
                        "getting {name}, which {from} has sent (!cancel {number} stops it)"
                    ));
                }
                if let Some(last) = last.filter(|last| at < *last + LINE_EVERY) {
                    self.shown_at.insert(transfer, last);
                    return None;
                }
                if let Some(member) = file.follows {
                    let is_news = self.followed.insert(*number, member) != Some(member);
                    return is_news.then(|| sentence!("{name}: {why}", why = following(&member)));
                }
                let who = by.map_or(Sentence::default(), |by| sentence!(" for {by}"));
                return Some(sentence!(
                    "{name}{who}: {progress}",
                    progress = progress(file.done, file.offer.bytes, file.bytes_per_s)
                ));
            }
            (FileState::Offered, _) if is_mine => {
                // A group and a user may have the same name.
                let to = match file.to {
                    Chat::Group(group) => sentence!("{group}"),
                    Chat::User(user) => sentence!("{user}"),
                };
                sentence!("{name} is offered to {to}; stay online until someone has it (!unsend deletes it)")
            }
            (FileState::Offered, _) if me == Some(*from) => {
                sentence!("to save a copy of your {name}, type !accept {number}")
            }
            (FileState::Offered, _) => {
                sentence!("to get {name} from {from}, type !accept {number}")
            }
            (FileState::Complete, Some(by)) if me == Some(*by) => sentence!("your other computer has {name}"),
            (FileState::Complete, Some(by)) => sentence!("{by} has {name}"),
            (FileState::Complete, None) => {
                let path = file.path.as_ref().map(|path| path.display().to_string());
                sentence!("{name} is here: {path}", path = path.unwrap_or_default())
            }
            (FileState::Cancelled, _) if file.is_forgotten => sentence!("{name} is no longer offered"),
            (FileState::Cancelled, _) if is_mine => {
                sentence!("{name} is no longer offered here; !unsend also takes it from those who have it")
            }
            (FileState::Cancelled, _) if file.done == offer.bytes => {
                sentence!("the others no longer get {name} from you; a copy that you have saved stays")
            }
            (FileState::Failed, _) if is_mine => {
                sentence!(
                    "{name} is no longer offered: {why}",
                    why = file.why.as_deref().unwrap_or("unknown reason")
                )
            }
            (FileState::Cancelled, _) => {
                sentence!("{name} is cancelled; !accept {number} starts again")
            }
            (FileState::Failed, _) => {
                sentence!("cannot get {name}: {why}", why = file.why.as_deref().unwrap_or("unknown reason"))
            }
        };
        self.shown_at.remove(&transfer);
        self.followed.remove(number);
        Some(line)
    }
}

/// Formats a list of files, one per line.
pub(super) fn listed(me: Option<UserName>, names: &Names, files: &[FileReport]) -> String {
    if files.is_empty() {
        return "no files yet; offer one with !send GROUP PATH".to_owned();
    }
    let line = |file: &FileReport| {
        let from = if me == Some(file.from) { "you".to_owned() } else { names.of(file.from) };
        let state = match (file.state, &file.path) {
            (FileState::Offered, _) => "offered".to_owned(),
            (FileState::Running, _) if file.lacks_source => waiting_for(&from).to_string(),
            (FileState::Running, _) => match file.follows {
                Some(member) => following(&names.of(member)).to_string(),
                None => progress(file.done, file.offer.bytes, file.bytes_per_s),
            },
            (FileState::Complete, Some(path)) => path.display().to_string(),
            (FileState::Complete, None) => "complete".to_owned(),
            (FileState::Cancelled, _) => "cancelled".to_owned(),
            (FileState::Failed, _) => file.why.as_deref().unwrap_or("failed").to_owned(),
        };
        format!("\n  {}: {} from {from}: {state}", file.number, file.offer.title())
    };
    format!("files:{}", files.iter().map(line).collect::<String>())
}

/// Says why a download does not move.
pub(super) fn waiting_for(author: &impl Argument) -> Sentence {
    sentence!("waiting for {author}, since no one in reach has it")
}

/// Says why a download leaves the line to another member.
pub(super) fn following(member: &impl Argument) -> Sentence {
    sentence!("{member} gets it first, and passes it on")
}

/// Formats how far a file has come, as in `45 % (12.3 MB/s, 3 s left)`.
pub(super) fn progress(done: u64, bytes: u64, bytes_per_s: Option<u64>) -> String {
    let percent = (done as f64 / bytes.max(1) as f64 * 100.0) as u64;
    match bytes_per_s {
        Some(speed) if speed > 0 => {
            format!("{percent} % ({}/s, {} left)", size(speed), time(bytes.saturating_sub(done) / speed))
        }
        _ => format!("{percent} % (waiting)"),
    }
}

fn time(seconds: u64) -> String {
    match seconds {
        0..120 => format!("{seconds} s"),
        120..7_200 => format!("{} min", seconds / 60),
        _ => format!("{} h", seconds / 3_600),
    }
}

#[cfg(test)]
mod tests {
    use decury_model::{Chat, FileHash, FileOffer};

    use super::*;

    #[test]
    fn a_transfer_has_few_lines_and_says_how_long_it_takes() {
        let (me, bob) = ("ann".parse().unwrap(), "bob".parse().unwrap());
        let offer = FileOffer { name: "a.pdf".to_owned(), bytes: 100_000_000, hash: FileHash([0; 32]) };
        let mut file = FileReport::new(3, bob, Chat::User(me), offer);
        let mut lines = FileLines::default();
        let mut line = |at, file: &FileReport| lines.line(at, Some(me), file).map(|it| it.to_string());
        assert_eq!(line(0, &file).unwrap(), "to get a.pdf from bob, type !accept 3");
        (file.state, file.done, file.bytes_per_s) = (FileState::Running, 45_000_000, Some(5_000_000));
        assert_eq!(line(0, &file).unwrap(), "getting a.pdf, which bob has sent (!cancel 3 stops it)");
        assert_eq!([1_000_000, 4_999_999].map(|at| line(at, &file)), [None, None]);
        assert_eq!(line(5_000_000, &file).unwrap(), "a.pdf: 45 % (5.0 MB/s, 11 s left)");
        let list = "files:\n  3: a.pdf (100.0 MB) from bob: 45 % (5.0 MB/s, 11 s left)";
        assert_eq!(listed(Some(me), &Names::default(), std::slice::from_ref(&file)), list);
        assert_eq!(line(6_000_000, &file), None);
        (file.state, file.path) = (FileState::Complete, Some("a (2).pdf".into()));
        assert_eq!(line(7_000_000, &file).unwrap(), "a.pdf is here: a (2).pdf");
    }

    #[test]
    fn a_wait_for_a_member_is_told_once() {
        let [me, bob] = ["ann", "bob"].map(|name| name.parse().unwrap());
        let offer = FileOffer { name: "a.pdf".to_owned(), bytes: 1, hash: FileHash([0; 32]) };
        let waiting = FileReport::new(1, bob, Chat::User(me), offer);
        let waiting = FileReport { state: FileState::Running, follows: Some(bob), ..waiting };
        let mut lines = FileLines::default();
        let told = (0..9).filter_map(|turn| lines.line(turn * LINE_EVERY, Some(me), &waiting));
        assert_eq!(told.filter(|line| line.to_string().contains("gets it first")).count(), 1);
    }

    #[test]
    fn an_offer_names_its_receivers() {
        let me = "ann".parse().unwrap();
        let offer = FileOffer { name: "a.pdf".to_owned(), bytes: 1, hash: FileHash([0; 32]) };
        for (to, named) in [
            (Chat::User("bob".parse().unwrap()), "to bob;"),
            (Chat::Group("bob".parse().unwrap()), "to #bob;"),
        ] {
            let file = FileReport {
                path: Some("a.pdf".into()),
                modified_us: Some(1),
                ..FileReport::new(1, me, to, offer.clone())
            };
            let line = FileLines::default().line(0, Some(me), &file).unwrap().to_string();
            assert!(line.contains(named), "{line}");
        }
    }
}
