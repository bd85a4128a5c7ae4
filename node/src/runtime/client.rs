//! The part of the program that has a task for the user's running node, and is no node itself.

use std::io::{self, IsTerminal as _, Read as _, Write as _};
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};

use decury::base::id::UserName;
use decury::base::limits::MESSAGE_MAX;
use decury_cli::data_dir::{self, DataError};
use decury_cli::platform::terminal;
use decury_cli::small_text::{self, BOM, TextError};
use thiserror::Error;

use super::{front_end, start};
use crate::cli::{NodeArgs, NodeCommand, TaskCommand, Ui, remembered};
use crate::local::client::{self, ClientError, Exit, NOT_YET, REFUSED};
use crate::local::{Call, Task};
use crate::model::Program;
use crate::status::print_status;
use crate::store::STORE_FILE;
use crate::store::data_dir::default_path;
use crate::ui::tui::display;

/// The most input to read: the longest message in UTF-16, with a carriage return in each line.
const INPUT_MAX: usize = 4 * MESSAGE_MAX + 4;
/// The options that have an effect while the node runs already.
const LATE_OPTIONS: [&str; 6] = ["--name", "--data", "--config", "--join", "--ui", "--web"];

#[derive(Debug, Error)]
enum TaskError {
    #[error(transparent)]
    Client(#[from] ClientError),
    #[error(transparent)]
    Data(#[from] DataError),
    #[error("other commands cannot reach a node with --data :memory:; name a directory")]
    Memory,
    #[error("a new computer needs you to compare a number; start decury with its code at a terminal first")]
    Device,
    #[error("{0} has no data yet, and so no groups; check the name, or put --join GROUP before the command")]
    Unknown(UserName),
    #[error("the text was not sent: {0}")]
    NoText(#[from] TextError),
    #[error(
        "the text was not sent, because a message has at most {MESSAGE_MAX} bytes; send more with --file"
    )]
    TooLong,
    #[error("the text is empty, so nothing was sent")]
    Empty,
    #[error("system error: {0}")]
    System(#[from] io::Error),
}

/// Carries out the task of the command line. Returns `None` if there is none, and this process must run a node.
pub(super) fn run(args: &NodeArgs, name: UserName) -> Option<ExitCode> {
    let done = match &args.command {
        Some(NodeCommand::Task(command)) => run_command(args, name, command),
        None if args.program == Program::Decury => attach(args, name).transpose()?,
        _ => return None,
    };
    Some(match done {
        Ok(Exit { code: 0, words, .. }) => {
            words.inspect(|words| print_status(words));
            ExitCode::SUCCESS
        }
        Ok(Exit { code, words, .. }) => {
            words.inspect(|words| print_status(&format!("{}: {words}", args.program)));
            ExitCode::from(code)
        }
        Err(error) => {
            print_status(&format!("{}: {error}", args.program));
            ExitCode::from(REFUSED)
        }
    })
}

/// Answers `status` and `stop` before the user's first start.
pub(super) fn run_without_user(args: &NodeArgs) -> Option<ExitCode> {
    let Some(NodeCommand::Task(command)) = &args.command else { return None };
    Some(ExitCode::from(without_node(command, None)?.code))
}

/// Opens the screen or the page of a node that runs already, if that is what the options ask for.
fn attach(args: &NodeArgs, name: UserName) -> Result<Option<Exit>, TaskError> {
    let is_running = |directory: &PathBuf| data_dir::is_taken(directory);
    let Some(directory) = directory(args, name).ok().filter(is_running) else { return Ok(None) };
    let task = match args.web {
        _ if args.stay || args.web_renew || args.device.is_some() => return Ok(None),
        Some(_) => Task::Page,
        None if front_end::choose(args) == Ui::Tui => Task::Screen {
            size: display::size(),
            colours: terminal::has_colours(),
            note: ignored_options(args),
        },
        None => return Ok(None),
    };
    let Some(client) = client::call(&directory, &call(args, task))? else { return Ok(None) };
    remembered::keep_name(args, name);
    let open = |url: &str| {
        print_status(&format!("{name} is running already; open {url} in your browser"));
        start::show(url);
    };
    let exit = client.finish(open)?;
    if let Some(note) = ignored_options(args).filter(|_| args.web.is_some()) {
        print_status(&note);
    }
    Ok(Some(exit))
}

fn run_command(args: &NodeArgs, name: UserName, command: &TaskCommand) -> Result<Exit, TaskError> {
    let (directory, call) = (directory(args, name)?, call(args, task(command)?));
    if args.device.is_some() {
        return Err(TaskError::Device);
    }
    let needs_data = match command {
        TaskCommand::Send { to, .. } => !to.starts_with('@'),
        command => matches!(command, TaskCommand::Tail { .. }),
    };
    if needs_data
        && call.joins.is_empty()
        && !data_dir::is_taken(&directory)
        && !directory.join(STORE_FILE).exists()
    {
        return Err(TaskError::Unknown(name));
    }
    let client = match command {
        TaskCommand::Stop | TaskCommand::Status { .. } => match client::call(&directory, &call)? {
            Some(client) => client,
            None => return Ok(without_node(command, Some(name)).unwrap_or_default()),
        },
        TaskCommand::Start => client::call_or_start(&directory, &call, node(args, &directory, "lasting")?)?,
        _ => client::call_or_start(&directory, &call, node(args, &directory, "transient")?)?,
    };
    let first_words = client.first_words.clone();
    let mut exit = client.finish(|_| {})?;
    if exit.code == 0 && matches!(command, TaskCommand::Stop) {
        exit.words = Some(format!("{name} has stopped"));
    }
    if exit.code == 0 && matches!(command, TaskCommand::Start) {
        if args.program == Program::Decury {
            remembered::keep_name(&NodeArgs { stay: true, ..args.clone() }, name);
        }
        exit.words = Some(match (first_words, ignored_options(args)) {
            (Some(said), _) => {
                let is_usual = args.data.is_none() && remembered::name(args) == Some(name);
                let how = if is_usual { "" } else { "with the same --name and --data, " };
                format!(
                    "{said}{name} is running in the background; {how}decury opens it, and decury stop ends it"
                )
            }
            (None, note) => note.unwrap_or_else(|| format!("{name} is running already")),
        });
    }
    Ok(exit)
}

/// Prints the answer of a command that needs no node for it.
fn without_node(command: &TaskCommand, name: Option<UserName>) -> Option<Exit> {
    let words = format!("{} is not running", name.as_ref().map_or("decury", UserName::as_str));
    let (line, code) = match command {
        TaskCommand::Stop => (words, 0),
        TaskCommand::Status { json: false } => (format!("{words}; decury start starts it"), NOT_YET),
        TaskCommand::Status { json: true } => {
            (serde_json::json!({ "running": false, "user": name }).to_string(), NOT_YET)
        }
        _ => return None,
    };
    _ = writeln!(io::stdout(), "{line}");
    Some(Exit { code, ..Exit::default() })
}

fn task(command: &TaskCommand) -> Result<Task, TaskError> {
    Ok(match command.clone() {
        TaskCommand::Start => Task::Start,
        TaskCommand::Stop => Task::Stop,
        TaskCommand::Status { json } => Task::Status { json },
        TaskCommand::Tail { chat, lines, follow, json } => {
            Task::Tail { chat, last: lines, follows: follow, json, colours: terminal::has_colours() }
        }
        TaskCommand::Send { to, text, file, wait } => {
            let text = match text {
                None if file.is_some() => None,
                Some(text) if text != "-" => Some(text.into_string().map_err(|_| TextError::Encoding(1))?),
                _ => Some(read_input()?),
            };
            match &text {
                Some(text) if small_text::trim(text).is_empty() => return Err(TaskError::Empty),
                Some(text) if text.len() > MESSAGE_MAX => return Err(TaskError::TooLong),
                _ => Task::Send { to, text, file: file.map(PathBuf::into_os_string), wait },
            }
        }
    })
}

/// Reads the whole input as one text, without its last line break.
fn read_input() -> Result<String, TaskError> {
    if io::stdin().is_terminal() {
        let end = if cfg!(windows) { "Ctrl-Z" } else { "Ctrl-D" };
        print_status(&format!("type the message, and then {end} in an empty line"));
    }
    let mut bytes = Vec::new();
    io::stdin().take(INPUT_MAX as u64 + 1).read_to_end(&mut bytes).map_err(TextError::from)?;
    if bytes.len() > INPUT_MAX {
        return Err(TaskError::TooLong);
    }
    let text = small_text::characters(&bytes)?.replace("\r\n", "\n").replace('\r', "\n");
    let text = text.trim_start_matches(BOM);
    Ok(text.strip_suffix('\n').unwrap_or(text).to_owned())
}

fn call(args: &NodeArgs, task: Task) -> Call {
    let joins =
        args.join.iter().map(|join| format!("!j {} {}", join.group, join.order.map_or("", |it| it.as_str())));
    let joins = joins.chain(args.invitation.iter().map(|invitation| format!("!j {invitation}")));
    let is_query = matches!(task, Task::Stop | Task::Status { .. });
    let directory = std::env::current_dir().unwrap_or_default().into_os_string();
    Call { task, directory, joins: joins.filter(|_| !is_query).collect() }
}

fn directory(args: &NodeArgs, name: UserName) -> Result<PathBuf, TaskError> {
    match &args.data {
        Some(path) if data_dir::is_memory(path) => Err(TaskError::Memory),
        Some(path) => Ok(path.clone()),
        None => Ok(default_path(name)?),
    }
}

/// Returns the command that starts this program as a node in the background.
fn node(args: &NodeArgs, directory: &Path, background: &str) -> io::Result<Command> {
    let mut node = Command::new(std::env::current_exe()?);
    node.args(["--background", background]).args(&args.options);
    // These may have stood behind the subcommand.
    node.env("DECURY_DATA", std::path::absolute(directory)?);
    if let Some(name) = &args.name {
        node.env("DECURY_NAME", name.display.as_ref().map_or(name.login.as_str(), |it| it.as_str()));
    }
    if let Some(config) = &args.config {
        node.env("DECURY_CONFIG", config);
    }
    Ok(node)
}

/// Returns a note about the typed options that a running node cannot take.
fn ignored_options(args: &NodeArgs) -> Option<String> {
    let names = args.options.iter().filter_map(|option| option.to_str()?.split('=').next());
    let ignored: Vec<_> =
        names.filter(|name| name.starts_with("--") && !LATE_OPTIONS.contains(name)).collect();
    let note = format!(
        "the node was running already, so {} has no effect; use decury stop first",
        ignored.join(" ")
    );
    (!ignored.is_empty()).then_some(note)
}
