//! Starts the front end: selects it, its output and its source of input lines.

use std::io::{self, BufWriter, IsTerminal as _, Write};
use std::path::Path;
use std::sync::Arc;

use decury::base::id::GroupName;
use decury::io::Driver;
use decury_cli::platform::terminal::{self, Stdout};

use crate::cli::{NodeArgs, Ui};
use crate::local_time;
use crate::model::HostName;
use crate::ui::json_mode::JsonMode;
use crate::ui::line_mode::{LineMode, LineSettings};
use crate::ui::model::SharedModel;
use crate::ui::terminal::editor::LineEditor;
use crate::ui::terminal::line_history::LineHistory;
use crate::ui::terminal::screen::{Caller, Screen, ScreenWriter};
use crate::ui::terminal::terminal_modes::Terminal;
use crate::ui::threads::{InputThread, OutputThread};

/// Bytes of output to buffer before writing. The rest is written as soon as no more output is waiting.
const OUTPUT_BYTES: usize = 64 * 1024;
/// The file in the data directory that stores the lines typed before.
const RECALL: &str = "input-history";

/// A running front end.
pub(crate) struct FrontEndHandles {
    pub(crate) output: OutputThread,
    pub(crate) input: InputThread,
    /// The terminal, if lines are edited.
    pub(crate) edited_terminal: Option<EditedTerminal>,
}

/// The terminal at which a person edits lines. Dropping this restores the terminal's settings.
pub(crate) struct EditedTerminal {
    screen: Arc<Screen>,
    caller: Option<Caller>,
    _terminal: Terminal,
}

/// Starts the requested front end.
///
/// `seeks_peers` says whether the node looks for peers. Typed text goes to `group`.
pub(crate) fn start(
    driver: &Driver,
    args: &NodeArgs,
    trackers: Vec<HostName>,
    data: Option<&Path>,
    seeks_peers: bool,
    group: Option<GroupName>,
) -> io::Result<FrontEndHandles> {
    let (interactive, colours) = (terminal::is_interactive(), terminal::has_colours());
    let time = local_time::shown;
    let dims = colours && io::stderr().is_terminal();
    let settings = LineSettings {
        program: args.program,
        interactive,
        colours,
        dims,
        alerts: args.notify,
        trackers,
        seeks_peers,
        time,
    };
    let stdout = terminal::stdout()?;
    if args.ui == Ui::Line && terminal::can_edit() {
        return edited(driver, settings, stdout, data, group);
    }
    let messages = BufWriter::with_capacity(OUTPUT_BYTES, stdout);
    let output = match args.ui {
        Ui::Json => OutputThread::spawn(driver.waker(), JsonMode::new(messages)),
        Ui::Line => {
            let model = Arc::new(SharedModel::default());
            OutputThread::spawn(driver.waker(), LineMode::new(messages, io::stderr(), settings, model))
        }
    }?;
    let input = InputThread::spawn(driver.waker(), io::stdin)?;
    Ok(FrontEndHandles { output, input, edited_terminal: None })
}

/// Empties the file of typed lines in a data directory, because one of them may be a withdrawn text.
pub(crate) fn forget_typed(data: &Path) {
    let path = data.join(RECALL);
    if path.is_file()
        && let Err(error) =
            std::fs::OpenOptions::new().write(true).open(path).and_then(|file| file.set_len(0))
    {
        log::warn!("cannot empty {RECALL}: {error}");
    }
}

fn edited(
    driver: &Driver,
    settings: LineSettings,
    stdout: Stdout,
    data: Option<&Path>,
    group: Option<GroupName>,
) -> io::Result<FrontEndHandles> {
    let terminal = Terminal::take()?;
    let screen = Arc::new(Screen::new(stdout));
    let model = Arc::new(SharedModel::default());
    model.expect(None, group);
    let past = data.map_or_else(LineHistory::nowhere, |data| LineHistory::open(data.join(RECALL)));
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
    let edited_terminal = EditedTerminal { screen, caller, _terminal: terminal };
    let output = OutputThread::spawn(driver.waker(), LineMode::new(messages, status, settings, model))?;
    let input = InputThread::spawn_with(driver.waker(), move |requests| editor.run(requests))?;
    Ok(FrontEndHandles { output, input, edited_terminal: Some(edited_terminal) })
}

impl EditedTerminal {
    /// Ends line editing. From now on, output is written at once.
    pub(crate) fn clear(&mut self) {
        if let Some(caller) = self.caller.take() {
            self.screen.end(caller);
        }
    }
}

impl Drop for EditedTerminal {
    fn drop(&mut self) {
        self.clear();
    }
}
