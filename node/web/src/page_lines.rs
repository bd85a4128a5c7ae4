//! Turns a page's text messages into commands.
//!
//! A message is a line as a script sends it, or a JSON object with what a person has typed into a conversation. The
//! node's one parser decides what either means. The fields of a form pass no parser.
//!
//! A client with `local` in its `ready` can also send `{"upkeep":TASK}` with an id. An empty pass phrase means none.
//!
//! | task | notice |
//! |---|---|
//! | `{"backup":{"export":"NAME","pass_phrase":""}}` | `backed_up`; the file is then at `exports/NAME` |
//! | `{"restore":{"upload":"ID","pass_phrase":""}}` | `restoring`; the node then restarts at the same address |
//! | `{"device":"CODE"}` | `pairing_digits` and `paired`; the node then restarts with the other computer's key |
//! | `{"start_at_login":true}`, `false`, or `null` to ask | `starts_at_login` or `starts_by_hand` |
//! | `"measure_replaced"`, `"delete_replaced"` | `replaced_data`, with the `bytes` that restores have moved aside |
//! | `"delete_stray_files"`, from any client | `stray_files_deleted` |

use std::io;
use std::path::PathBuf;

use decury_model::input::forms::Form;
use decury_model::input::guard;
use decury_model::input::line_reader::InputText;
use decury_model::input::typed::{Typed, text_for};
use decury_model::messages::preview::Preview;
use decury_model::timeline::Request;
use decury_model::{
    CAPTION_MAX, Chat, Command, DeviceCode, ErrorCode, FileNote, MessageRef, Names, PassPhrase,
    PeopleCommand, Shape, Upkeep, sanitise,
};
use decury_model::{Sentence, input, search_terms, sentence, translatable};
use serde::Deserialize;

use super::page_files::PageUploads;

const NAME_THE_GROUP: &str = translatable("no group is open here; open one, or name it, as in #lobby");

/// The places of the files that a page may name.
#[derive(Debug)]
pub(super) struct PagePlaces<'a> {
    pub(super) uploads: &'a mut PageUploads,
    /// Returns the user's download folder. `None` if the browser is on another computer, and saves files itself.
    pub(super) downloads: Option<fn() -> io::Result<PathBuf>>,
}

/// The meaning of a typed line, which the page learns ahead of the node's answer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum LineMeaning {
    /// A message with this text for the open conversation.
    Text(String),
    /// A join or a switch, be it refused. The next lines are not meant for the open conversation.
    Change,
    /// An export, which the page can read under this name.
    Export(PathBuf),
    /// Any other command, or a refusal. For a guarded text, it says that the text can run.
    Command,
}

impl LineMeaning {
    fn of(command: &Command) -> LineMeaning {
        match command {
            Command::Export { path, .. } => LineMeaning::Export(path.clone()),
            _ if command.changes_group() => LineMeaning::Change,
            _ => LineMeaning::Command,
        }
    }
}

/// A message in JSON that is no form. It has one of `typed`, `offer`, `fetch`, `find`, `read` and `upkeep`.
#[derive(Debug, Deserialize)]
struct PageInput {
    typed: Option<String>,
    /// The name of an upload to offer.
    offer: Option<PathBuf>,
    /// The words that go with it.
    #[serde(default)]
    caption: String,
    /// Whether they pass the guard first.
    #[serde(default)]
    guarded: bool,
    shape: Option<Shape>,
    #[serde(default)]
    preview: String,
    upkeep: Option<PageUpkeep>,
    /// The number of a file to get for the page itself.
    fetch: Option<u32>,
    /// Words to search for, in the conversation or else in all.
    find: Option<String>,
    /// Whether the search may find as many messages as a history can have.
    #[serde(default)]
    all: bool,
    /// The id of the last message that the user has read.
    read: Option<String>,
    /// The open conversation, as `#GROUP` or `@USER`.
    #[serde(rename = "in")]
    chat: Option<String>,
    reply_to: Option<String>,
    /// Whether the line begins with a paste.
    #[serde(default)]
    pasted: bool,
    /// Whether the user has said that the line is text, whatever it looks like.
    #[serde(default)]
    as_text: bool,
}

/// A task for the program. Its files are named as exports and uploads are.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "snake_case")]
enum PageUpkeep {
    Backup { export: PathBuf, pass_phrase: PassPhrase },
    Restore { upload: PathBuf, pass_phrase: PassPhrase },
    Device(String),
    StartAtLogin(Option<bool>),
    MeasureReplaced,
    DeleteReplaced,
    DeleteStrayFiles,
}

/// What a message in JSON says to the server itself.
#[derive(Debug, Default, Deserialize)]
pub(super) struct Envelope {
    /// A request to the timeline, which is no line.
    pub(super) timeline: Option<Request>,
    /// A name that the tabs of the page's browser share, or an empty one if it shows no notifications.
    pub(super) notifies: Option<String>,
    /// The key with which the page's browser comes back after a restart.
    pub(super) remember: Option<NewKey>,
    /// Makes `line` run once, however often it is sent.
    pub(super) id: Option<LineId>,
    pub(super) line: Option<String>,
    /// The ledger's mark at the first attempt, if this is a later one.
    pub(super) mark: Option<u64>,
}

#[derive(Debug, Deserialize)]
pub(super) struct NewKey {
    pub(super) key: String,
    /// The one that it replaces.
    pub(super) former: Option<String>,
}

/// The name that a page has given a line: 1 to 32 letters and digits.
#[derive(Debug, PartialEq, Eq, Deserialize)]
#[serde(try_from = "String")]
pub(super) struct LineId(pub(super) String);

impl TryFrom<String> for LineId {
    type Error = &'static str;

    fn try_from(id: String) -> Result<LineId, &'static str> {
        let is_valid = (1..=32).contains(&id.len()) && id.bytes().all(|byte| byte.is_ascii_alphanumeric());
        is_valid.then_some(LineId(id)).ok_or("an id has 1 to 32 letters and digits")
    }
}

/// Returns the command of a message, and its meaning if a person has typed it. An empty line has none.
pub(super) fn read(
    message: &str,
    mut places: PagePlaces<'_>,
    names: &Names,
) -> Option<(Command, Option<LineMeaning>)> {
    let (command, meaning) = match message.starts_with('{') {
        true => of_json(message, names)
            .unwrap_or_else(|why| (refuse(ErrorCode::BadCommand, Sentence::words(why)), None)),
        false => (input::parse_script(InputText::Whole(message.as_bytes()), names)?, None),
    };
    // A link for a phone must not be enough to change this computer's data or its programs at login.
    if matches!(command, Command::Upkeep(_)) && places.downloads.is_none() {
        return Some((
            refuse(ErrorCode::NotAllowed, sentence!("this works only in a browser on Decury's own computer")),
            None,
        ));
    }
    if meaning.is_none() && message.starts_with('{') {
        places.downloads = None;
    }
    Some((for_page(command, places), meaning))
}

fn of_form(form: Form, names: &Names) -> (Command, Option<LineMeaning>) {
    let command = form.clone().command(names);
    let meaning = match form {
        Form::Text { text, chat, .. } if command.refusal().is_some() => {
            guard::as_command(&text, chat, names).map(|_| LineMeaning::Command)
        }
        Form::Text { text, .. } => Some(LineMeaning::Text(text)),
        Form::Run { .. } => Some(LineMeaning::of(&command)),
        _ => None,
    };
    (command, meaning)
}

fn of_json(message: &str, names: &Names) -> Result<(Command, Option<LineMeaning>), &'static str> {
    const USAGE: &str = "expected a command, or an object with \"typed\" or \"offer\", and \"in\"";
    if let Ok(form) = serde_json::from_str::<Form>(message) {
        return Ok(of_form(form, names));
    }
    let input: PageInput = serde_json::from_str(message).map_err(|_| USAGE)?;
    let chat = input.chat.map(Chat::try_from).transpose().map_err(|_| "\"in\" must be #GROUP or @USER")?;
    let reply_to =
        input.reply_to.map(|id| id.parse()).transpose().map_err(|_| "\"reply_to\" must be an id")?;
    if let Some((id, chat)) = input.read.zip(chat) {
        return Ok((Command::Read { chat, id: id.parse().map_err(|_| "\"read\" must be an id")? }, None));
    }
    if let Some(text) = input.find {
        let words = search_terms(&text);
        if words.is_empty() {
            return Err("no words given");
        }
        return Ok((Command::Find { chat, words, is_all: input.all }, None));
    }
    if let Some(task) = input.upkeep {
        let task = match task {
            PageUpkeep::Backup { export, pass_phrase } => Upkeep::Backup(export, pass_phrase),
            PageUpkeep::Restore { upload, pass_phrase } => Upkeep::Restore(upload, pass_phrase),
            PageUpkeep::Device(code) => Upkeep::Pair(Box::new(code.parse().map_err(|_| DeviceCode::ADVICE)?)),
            PageUpkeep::StartAtLogin(is_on) => Upkeep::StartAtLogin(is_on),
            PageUpkeep::MeasureReplaced => Upkeep::MeasureReplaced,
            PageUpkeep::DeleteReplaced => Upkeep::DeleteReplaced,
            PageUpkeep::DeleteStrayFiles => return Ok((Command::DeleteStrayFiles, None)),
        };
        return Ok((Command::Upkeep(task), None));
    }
    let (typed, chat) = match (input.typed, input.offer, chat) {
        (None, None, _) if input.fetch.is_some() => {
            return Ok((Command::OpenFile { number: input.fetch }, None));
        }
        (None, Some(path), Some(chat)) => {
            if input.guarded
                && let Err((code, text)) = guard::check(&input.caption, names)
            {
                return Ok((refuse(code, text), None));
            }
            let lines: Vec<_> = input.caption.lines().map(sanitise).collect();
            let (shape, preview) = (input.shape, Preview::parse(&input.preview));
            let note = FileNote { reply_to, caption: lines.join("\n"), shape, preview };
            if note.caption.len() > CAPTION_MAX {
                return Ok((
                    refuse(ErrorCode::TooLong, sentence!("a caption has at most 8192 bytes; file not sent")),
                    None,
                ));
            }
            return Ok((Command::SendFile { chats: vec![chat], path, note, is_original: true }, None));
        }
        (Some(typed), None, chat) => (typed, chat),
        _ => return Err(USAGE),
    };
    let entry = Typed {
        text: &typed,
        chat,
        reply_to,
        is_pasted: input.pasted,
        is_text: input.as_text,
        is_on_page: true,
    };
    let command = entry.command(names).ok_or("the line is empty")?;
    let is_invitation = matches!(command, Command::RefuseJoin { code: ErrorCode::LooksLikeInvitation, .. });
    let meaning = match chat.and_then(|chat| text_for(&command, chat)) {
        Some(text) => LineMeaning::Text(String::from_utf8_lossy(text).into_owned()),
        // An invitation without a command gets a question, and may be meant for this conversation.
        None if is_invitation && !typed.contains(['!', '/']) => LineMeaning::Command,
        None => LineMeaning::of(&command),
    };
    Ok((command, Some(meaning)))
}

/// Keeps a page from naming paths, since its secret address must not be enough to read and write any file. A page also has
/// no current group, since it cannot know which one that is at the terminal.
fn for_page(mut command: Command, places: PagePlaces<'_>) -> Command {
    let lacks_group = command.group_mut().is_some_and(|group| group.is_none());
    let text = match command {
        _ if lacks_group => NAME_THE_GROUP,
        Command::Export { chat: None, .. }
        | Command::People(PeopleCommand::Respond {
            chat: None,
            message: None | Some(MessageRef::LatestOf(_) | MessageRef::Last),
            ..
        }) => NAME_THE_GROUP,
        // The page has cleaned its upload, or its user has chosen the original.
        Command::SendFile { chats, path, note, .. } => match places.uploads.take(&path) {
            Some(path) => return Command::SendFile { chats, path, note, is_original: true },
            None => translatable("the page reads no paths; attach the file instead"),
        },
        Command::Upkeep(Upkeep::Backup(name, phrase)) => match places.uploads.export(&name) {
            Ok(path) => return Command::Upkeep(Upkeep::Backup(path, phrase)),
            Err(error) => {
                return refuse(ErrorCode::StoreUnavailable, sentence!("no backup was made: {error}"));
            }
        },
        // The upload stays, for another attempt at the pass phrase.
        Command::Upkeep(Upkeep::Restore(key, phrase)) => match places.uploads.find(&key.to_string_lossy()) {
            Some(path) => return Command::Upkeep(Upkeep::Restore(path, phrase)),
            None => "the page reads no paths; upload the backup first",
        },
        Command::AcceptFile { number, path: None } => match places.downloads.map(|folder| folder()) {
            None => return Command::OpenFile { number },
            Some(Ok(folder)) => return Command::AcceptFile { number, path: Some(folder) },
            Some(Err(error)) => {
                return refuse(ErrorCode::NoSuchFile, sentence!("cannot use the download folder: {error}"));
            }
        },
        Command::AcceptFile { path: Some(_), .. } => {
            translatable("the page saves files in your download folder; leave out the path")
        }
        Command::Export { chat, format, path } => match places.uploads.export(&path) {
            Ok(path) => return Command::Export { chat, format, path },
            Err(error) => {
                return refuse(ErrorCode::StoreUnavailable, sentence!("nothing was exported: {error}"));
            }
        },
        // The terminal keeps its current group.
        Command::RefuseJoin { code, text } => return Command::Refuse { code, text },
        command => return command,
    };
    refuse(ErrorCode::BadCommand, Sentence::words(text))
}

fn refuse(code: ErrorCode, text: Sentence) -> Command {
    Command::Refuse { code, text }
}
