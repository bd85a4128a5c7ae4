//! Serves the page before there is a user: it asks for a name, the code of another computer, or a backup.
//!
//! It is the user's own page, at the address and with the secret that the node's first run takes over. Its socket begins with the event
//! `welcome` in the place of `ready`, and each line gets one answer: `{"name":"Ann"}`, `{"device":"CODE"}` and `{"restore":{...}}`
//! get `error` or `starting`. `digits` has what to type on the other computer.
//! If the node cannot start, `welcome` comes again with a `failure`.

use std::collections::{BTreeMap, VecDeque};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use decury_model::{BACKUP_MAX, Language, PassPhrase, Sentence, english, sentence, translatable};
use decury_tracker::stream_machine::StreamId;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::access::Access;
use super::files::SITE;
use super::page_files::{ABSENT, PageFileTask, PageUploads};
use super::page_lines::{Envelope, LineId};
use super::response::HttpResponse;
use super::server::{PageServer, Service};
use super::transfer::{Action, Resource, Transfer};

/// The number of lines that may wait. A page waits for each answer.
const WISHES_MAX: usize = 8;

/// How a person wants to begin.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Beginning {
    /// As a new user with this name.
    Name(String),
    /// With the code that another computer of the user shows.
    Device(String),
    /// With a backup that the page has uploaded.
    Restore {
        /// The name of the upload.
        upload: PathBuf,
        /// The backup's pass phrase.
        pass_phrase: PassPhrase,
    },
}

/// A node that has not started after the user's last answer.
#[derive(Debug, Serialize)]
pub struct FailedStart {
    /// The name that the user has typed.
    pub name: String,
    pub reason: String,
}

/// The line that an answer belongs to.
#[derive(Clone, Copy, Debug)]
pub struct Asker {
    stream: StreamId,
    line: u64,
    language: Language,
}

/// The state of the pages.
#[derive(Debug)]
pub struct Welcome {
    /// The last line of each page.
    lines: BTreeMap<StreamId, Asker>,
    uploads: PageUploads,
    wishes: VecDeque<(Asker, Beginning)>,
    failure: Option<FailedStart>,
}

pub type WelcomeServer = PageServer<Welcome>;

impl WelcomeServer {
    /// Creates the server. Uploads go into `directory`.
    pub fn new(
        bound: SocketAddr,
        secret: &[u8; 32],
        directory: &Path,
        failure: Option<FailedStart>,
    ) -> WelcomeServer {
        let uploads = PageUploads::new(directory.to_owned());
        let welcome = Welcome { lines: BTreeMap::new(), uploads, wishes: VecDeque::new(), failure };
        PageServer::for_service(welcome, Access::new(bound, None, secret, false), &SITE)
    }

    /// Returns the page's address with its secret.
    pub fn url(&self) -> String {
        self.access.url()
    }

    /// Returns the next wish of a page. [`WelcomeServer::conclude`] answers it.
    pub fn poll_wish(&mut self) -> Option<(Asker, Beginning)> {
        self.service.as_mut()?.wishes.pop_front()
    }

    /// Shows the digits that the user must type on the other computer.
    pub fn show_digits(&mut self, asker: Asker, digits: &str) {
        self.send(asker.stream, json!({ "event": "digits", "digits": digits }).to_string());
    }

    /// Says that the node starts now, or why it does not.
    pub fn conclude(&mut self, asker: Asker, outcome: Result<(), Sentence>) {
        let answer = match outcome {
            Ok(()) => json!({ "event": "starting", "re": asker.line }),
            Err(text) => refusal(asker, &text),
        };
        self.send(asker.stream, answer.to_string());
    }
}

fn refusal(asker: Asker, text: &Sentence) -> Value {
    json!({ "event": "error", "re": asker.line, "code": "not_allowed", "text": text.worded(&asker.language) })
}

impl Welcome {
    fn take(&mut self, asker: Asker, line: &str) -> Result<(), Sentence> {
        let mut wish = serde_json::from_str(line).map_err(|_| english!("Decury has no user yet"))?;
        if let Beginning::Restore { upload, .. } = &mut wish {
            *upload =
                self.uploads.find(&upload.to_string_lossy()).ok_or(english!("upload the backup first"))?;
        }
        if self.wishes.len() == WISHES_MAX {
            return Err(sentence!("Decury is busy; try again"));
        }
        self.wishes.push_back((asker, wish));
        Ok(())
    }
}

impl Service for Welcome {
    fn greet(&mut self, stream: StreamId, language: Language) -> Option<String> {
        self.lines.insert(stream, Asker { stream, line: 0, language });
        Some(json!({ "event": "welcome", "mark": 0, "failure": self.failure }).to_string())
    }

    fn answer(&mut self, stream: StreamId, text: &str) -> Option<String> {
        // Anything but a line tests the connection.
        let Some(line) = serde_json::from_str::<Envelope>(text).ok().and_then(|envelope| envelope.line)
        else {
            return Some(json!({ "event": "pong" }).to_string());
        };
        let last = self.lines.get_mut(&stream)?;
        last.line += 1;
        let asker = *last;
        self.take(asker, &line).err().map(|why| refusal(asker, &why).to_string())
    }

    fn transfer(&mut self, transfer: &Transfer, content: &[u8]) -> HttpResponse {
        let task = match (&transfer.resource, transfer.action) {
            (Resource::Upload(..), Action::Append { at })
                if at.saturating_add(content.len() as u64) > BACKUP_MAX =>
            {
                Err(translatable("a backup has at most 8 GiB"))
            }
            (Resource::Upload(LineId(id), name), Action::Append { at }) => {
                let path = self.uploads.place(id, name).ok_or("too many uploads are unfinished");
                path.map(|path| PageFileTask::Resume { path, at, bytes: content.to_vec() })
            }
            (Resource::Upload(LineId(id), _), _) => {
                self.uploads.take(Path::new(id)).map(|path| PageFileTask::Delete { path }).ok_or(ABSENT)
            }
            _ => Err(ABSENT),
        };
        transfer.response(task.unwrap_or_else(|why| PageFileTask::Refuse { why }).run())
    }
}
