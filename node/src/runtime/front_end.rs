//! Starts the front end: selects it, its output and its source of input lines.

use std::collections::BTreeSet;
use std::fs::DirEntry;
use std::io::{self, BufWriter, IsTerminal as _, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use decury::base::id::GroupName;
use decury::io::Driver;
use decury_engine::session::Session;
use decury_engine::store::Store;
use decury_files::download_dir;
use decury_files::typed_path;
use decury_model::FrontEnd;
use decury_model::json_mode::JsonMode;
use decury_model::records::journal_record::HistoryQuery;
use decury_model::{Chat, HistoryPart, Program, Restored, SessionEvent};
use decury_platform::status::{self, print_status};
use decury_platform::terminal;
use decury_terminal::line_editor::editor::LineEditor;
use decury_terminal::line_editor::line_history::LineHistory;
use decury_terminal::line_editor::screen::{Caller, Screen, ScreenWriter};
use decury_terminal::line_editor::terminal_modes::Terminal;
use decury_terminal::line_mode::{LineMode, LineSettings};
use decury_terminal::model::{Model, SharedModel};
use decury_terminal::threads::{InputThread, OutputThread};
use decury_terminal::tui;
use decury_terminal::tui::threads::FullScreen;
use jiff::tz::TimeZone;

use super::local_time;
use crate::cli::{NodeArgs, Ui};
use crate::local::Surroundings;

/// Bytes of output to buffer before writing. The rest is written as soon as no more output is waiting.
const OUTPUT_BYTES: usize = 64 * 1024;
/// The file in the data directory that stores the lines typed before.
const RECALL: &str = "input-history";
/// The number of names in a folder that completion looks at.
const NAMES_MAX: usize = 10_000;
/// The number of messages that line mode shows at its start.
const LAST_LINES: usize = 10;

/// A running front end.
pub(crate) struct FrontEndHandles {
    pub(crate) output: OutputThread,
    pub(crate) input: InputThread,
    pub(crate) terminal: Option<TakenTerminal>,
}

/// A terminal whose settings the program has changed. Dropping this restores them.
pub(crate) enum TakenTerminal {
    /// A person edits lines at it.
    Edited {
        screen: Arc<Screen>,
        caller: Option<Caller>,
        _terminal: Terminal,
    },
    Full(FullScreen),
}

/// What a front end begins with.
pub(crate) struct Beginning<'a> {
    pub(crate) ui: Ui,
    pub(crate) has_trackers: bool,
    pub(crate) data: Option<&'a Path>,
    pub(crate) restored: &'a Restored,
    /// Whether the node looks for peers.
    pub(crate) seeks_peers: bool,
    /// The group that typed text goes to.
    pub(crate) group: Option<GroupName>,
    /// The groups that visitors may ask to join.
    pub(crate) join_links: &'a BTreeSet<GroupName>,
}

/// Returns the front end that the options ask for, or line mode if the terminal cannot show it. It is never `Auto`.
pub(crate) fn choose(args: &NodeArgs) -> Ui {
    let (columns, rows) = tui::SIZE_MIN;
    let fits = |size: (u16, u16)| size.0 >= columns && size.1 >= rows;
    let why = match args.ui {
        _ if args.background.is_some() => return Ui::Json,
        Ui::Auto if stays_in_background(args) => return Ui::Line,
        Ui::Auto if args.program == Program::Node || !terminal::can_draw() => return Ui::Line,
        Ui::Tui if !terminal::can_draw() => "a terminal that can move its cursor".to_owned(),
        Ui::Auto if !fits(tui::display::size()) => format!("{columns} columns and {rows} rows"),
        Ui::Auto | Ui::Tui => return Ui::Tui,
        ui => return ui,
    };
    print_status(&format!("the full screen needs {why}, so this is line mode"));
    Ui::Line
}

/// Whether the node must leave the terminal's settings alone, because changing them would stop it.
fn stays_in_background(args: &NodeArgs) -> bool {
    args.stay && terminal::is_in_background()
}

/// Returns the conversation in which a person in line mode sees where it had stopped.
pub(crate) fn resumed_chat(Beginning { ui, restored, group, .. }: &Beginning<'_>) -> Option<Chat> {
    let chat = group
        .filter(|group| restored.former.get(group).is_some_and(|it| !it.messages.is_empty()))
        .map(Chat::Group)?;
    // The session itself shows the messages that the former run has not.
    let is_needed =
        *ui == Ui::Line && terminal::is_interactive() && restored.unshown.iter().all(|it| it.chat != chat);
    is_needed.then_some(chat)
}

/// Shows the last stored lines of a conversation. Call this before the session runs, or newer ones would overtake them.
pub(crate) fn show_last_lines(output: &mut OutputThread, store: &mut Store, session: &Session, chat: Chat) {
    let (chats, hidden) = (vec![chat], session.blocked());
    match store.read_history(HistoryQuery { chats, last: LAST_LINES, part: HistoryPart::Latest, hidden }) {
        Ok(Some((chat, messages))) => {
            output.begin_with(SessionEvent::History { re: None, chat, part: HistoryPart::Latest, messages })
        }
        Ok(None) => {}
        Err(trouble) => print_status(&format!("cannot read earlier messages: {trouble}")),
    }
}

fn screen_settings(args: &NodeArgs, beginning: &Beginning<'_>) -> tui::Settings {
    let colours = terminal::has_colours();
    let lines = LineSettings {
        program: args.program,
        interactive: terminal::is_interactive(),
        colours,
        dims: colours && io::stderr().is_terminal(),
        has_trackers: beginning.has_trackers,
        seeks_peers: beginning.seeks_peers,
        time: local_time::shown,
        clock: local_time::clock,
        date: local_time::date,
    };
    tui::Settings {
        lines,
        zone: TimeZone::system(),
        directory: PathBuf::new(),
        list,
        downloads: download_dir,
    }
}

/// Returns what the clients of the local socket begin with.
pub(crate) fn surroundings(args: &NodeArgs, beginning: &Beginning<'_>) -> Surroundings {
    let mut model = Model::restore(beginning.restored);
    model.expect(None, beginning.group);
    Surroundings {
        model,
        screen: screen_settings(args, beginning),
        join_links: beginning.join_links.clone(),
        opened: None,
        recall: beginning.data.map(|data| data.join(RECALL)),
        is_transient: args.is_transient(),
        is_in_foreground: !args.stay,
        is_store_in_trouble: false,
        notify_failure: None,
    }
}

/// The front end of a node in the background.
struct Unseen;

impl FrontEnd for Unseen {
    fn show(&mut self, _: u64, _: &SessionEvent) -> io::Result<()> {
        Ok(())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

pub(crate) fn start(
    driver: &Driver,
    args: &NodeArgs,
    beginning: &Beginning<'_>,
) -> io::Result<FrontEndHandles> {
    let Beginning { ui, data, restored, group, .. } = *beginning;
    let settings = screen_settings(args, beginning);
    if ui == Ui::Tui {
        let (file, typed) = typed_before(data);
        let open = group.or(restored.groups.last().map(|place| place.group));
        let mut app = tui::App::new(settings, open.map(Chat::Group), typed);
        if args.web.is_some() {
            app.start_behind_browser();
        }
        app.set_join_links(beginning.join_links.clone());
        let (screen, output, input) = FullScreen::start(app, file, driver.waker())?;
        let notes = screen.clone();
        status::divert(move |line| notes.note(line));
        return Ok(FrontEndHandles { output, input, terminal: Some(TakenTerminal::Full(screen)) });
    }
    let settings = settings.lines;
    if ui == Ui::Line && terminal::can_edit() && !stays_in_background(args) {
        return edited(driver, settings, beginning);
    }
    let messages = BufWriter::with_capacity(OUTPUT_BYTES, terminal::stdout()?);
    let output = match ui {
        _ if args.background.is_some() => OutputThread::spawn(driver.waker(), Unseen),
        Ui::Json => OutputThread::spawn(driver.waker(), JsonMode::new(messages)),
        _ => {
            let model = Arc::new(SharedModel::default());
            // The last lines come before the events that say what people are called.
            if settings.interactive {
                model.update(|model| *model = Model::restore(restored));
            }
            OutputThread::spawn(driver.waker(), LineMode::new(messages, io::stderr(), settings, model))
        }
    }?;
    let input = InputThread::spawn(driver.waker(), || terminal::Stdin)?;
    Ok(FrontEndHandles { output, input, terminal: None })
}

fn typed_before(data: Option<&Path>) -> (LineHistory, Vec<String>) {
    data.map_or_else(LineHistory::nowhere, |data| LineHistory::open(data.join(RECALL)))
}

/// Returns the names in a folder as it was typed. Those of folders end with a `/`.
fn list(directory: &Path, folder: &str) -> Vec<String> {
    let path = typed_path::read_in(directory, if folder.is_empty() { "." } else { folder }).ok();
    let entries = path.and_then(|path| path.read_dir().ok()).into_iter().flatten().flatten().take(NAMES_MAX);
    let name = |entry: DirEntry| {
        Some(entry.file_name().into_string().ok()? + if entry.path().is_dir() { "/" } else { "" })
    };
    let mut names: Vec<String> = entries.filter_map(name).collect();
    names.sort_unstable();
    names
}

/// Empties the file of typed lines in a data directory, because one of them may be a deleted text.
pub(crate) fn forget_typed(data: &Path) {
    let path = data.join(RECALL);
    if path.is_file()
        && let Err(error) =
            std::fs::OpenOptions::new().write(true).open(path).and_then(|file| file.set_len(0))
    {
        log::warn!("cannot empty {RECALL}: {error}");
    }
}

fn edited(driver: &Driver, settings: LineSettings, beginning: &Beginning<'_>) -> io::Result<FrontEndHandles> {
    let terminal = Terminal::take()?;
    let screen = Arc::new(Screen::new(terminal::stdout()?));
    let model = Arc::new(SharedModel::default());
    model.update(|model| *model = Model::restore(beginning.restored));
    model.expect(None, beginning.group);
    let past = typed_before(beginning.data);
    let mut editor =
        LineEditor::new(screen.clone(), terminal.modes(), model.clone(), past, settings.colours)?;
    let (stopped, modes, mut caller) = (screen.clone(), terminal.modes(), editor.caller()?);
    terminal::after_stops(move || stopped.resume(&modes, &mut caller))?;
    let caller = Some(editor.caller()?);
    let messages = ScreenWriter::new(screen.clone(), editor.caller()?);
    let messages = BufWriter::with_capacity(OUTPUT_BYTES, messages);
    let status: Box<dyn Write + Send> = match io::stderr().is_terminal() {
        true => Box::new(ScreenWriter::new(screen.clone(), editor.caller()?)),
        false => Box::new(io::stderr()),
    };
    let taken = TakenTerminal::Edited { screen, caller, _terminal: terminal };
    let output = OutputThread::spawn(driver.waker(), LineMode::new(messages, status, settings, model))?;
    let input = InputThread::spawn_with(driver.waker(), move |requests| editor.run(requests))?;
    Ok(FrontEndHandles { output, input, terminal: Some(taken) })
}

impl TakenTerminal {
    /// Ends line editing, or the full screen. From now on, output is written at once.
    pub(crate) fn clear(&mut self) {
        match self {
            TakenTerminal::Edited { screen, caller, .. } => {
                caller.take().into_iter().for_each(|caller| screen.end(caller))
            }
            TakenTerminal::Full(screen) => screen.end(),
        }
    }
}

impl Drop for TakenTerminal {
    fn drop(&mut self) {
        self.clear();
    }
}
