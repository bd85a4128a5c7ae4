//! The part of the program that has a task for the user's running node, and is no node itself.

use std::io::{self, IsTerminal as _, Write as _};
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};

use decury::base::id::UserName;
use decury_desktop::notification;
use decury_desktop::program::{self, ProgramError};
use decury_engine::store::STORE_FILE;
use decury_engine::store::data_dir::lasting_path;
use decury_files::data_dir::{DataError, is_memory};
use decury_files::{pipe, small_text};
use decury_model::Program;
use decury_model::people::screen_names::is_hashed_login;
use decury_platform::status::print_status;
use decury_platform::{is_stderr_pipe, terminal};
use decury_terminal::tui::display;
use decury_web::CERTIFICATE_FILE_MAX;
use thiserror::Error;

use super::posting::{self, PostingError};
use super::{browser, front_end, welcome};
use crate::cli::repeated::background_arguments;
use crate::cli::{NodeArgs, NodeCommand, TaskCommand, Ui, remembered};
use crate::identity::pass_phrase;
use crate::local::client::{self, ClientError, Exit, NOT_YET, REFUSED};
use crate::local::launch::{self, Launch};
use crate::local::{Call, Task, send_lines};
use decury_platform::arguments::pass_privately;

/// The options that have an effect while the node runs already.
const LATE_OPTIONS: [&str; 7] = ["--name", "--data", "--config", "--join", "--ui", "--web", "--stay"];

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
    #[error(transparent)]
    Posting(#[from] PostingError),
    #[error(transparent)]
    Program(#[from] ProgramError),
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
    Some(conclude(args, done))
}

/// Prints the last words of a task.
fn conclude(args: &NodeArgs, done: Result<Exit, TaskError>) -> ExitCode {
    match done {
        Ok(Exit { code: 0, words, .. }) => {
            words.inspect(|words| print_status(words));
            ExitCode::SUCCESS
        }
        Ok(Exit { code, words, .. }) => {
            words.inspect(|words| complain(args, words));
            ExitCode::from(code)
        }
        Err(error) => {
            complain(args, &error.to_string());
            ExitCode::from(REFUSED)
        }
    }
}

fn complain(args: &NodeArgs, why: &str) {
    print_status(&format!("{}: {why}", args.program));
    show_on_desktop(args, "Decury cannot start", why);
}

/// Whether the command may have come from an icon or the login. No one reads its output then.
fn is_unread(args: &NodeArgs) -> bool {
    match args.command {
        Some(NodeCommand::Task(TaskCommand::Open)) => !io::stderr().is_terminal() || cfg!(windows),
        Some(NodeCommand::Task(TaskCommand::Start)) => !io::stderr().is_terminal() && !is_stderr_pipe(),
        _ => false,
    }
}

/// Repeats a failure of such a command in a notification.
fn show_on_desktop(args: &NodeArgs, title: &str, body: &str) {
    if is_unread(args)
        && let Err(error) = notification::notify(title, body, None)
    {
        log::info!("cannot show the failure on the desktop: {error}");
    }
}

/// Answers `open`, `status` and `stop` without a user's name: before the first start, or for the node in the directory of `--data`.
pub(super) fn run_without_user(args: &NodeArgs) -> Option<ExitCode> {
    let Some(NodeCommand::Task(command)) = &args.command else { return None };
    let done = match *command {
        TaskCommand::Open if args.program == Program::Decury && args.has_page_on_loopback() => {
            open_first(args)
        }
        TaskCommand::Stop => match remembered::home(args).map(|home| welcome::stop(&home)) {
            Some(Ok(true)) => Ok(after("decury has stopped", Exit::default())),
            Some(Err(error)) => Err(error.into()),
            Some(Ok(false)) | None => stop(args, None, args.data.as_deref()),
        },
        TaskCommand::Status { json } => match remembered::home(args).filter(|home| welcome::is_running(home))
        {
            Some(home) => Ok(status_of_welcome(&home, json)),
            None => status(args, None, args.data.as_deref(), json),
        },
        _ => return None,
    };
    Some(conclude(args, done))
}

fn status_of_welcome(home: &Path, json: bool) -> Exit {
    let line = if json {
        let (pid, version) = (welcome::process(home), env!("CARGO_PKG_VERSION"));
        let fields = serde_json::json!({
            "running": true, "user": null, "pid": pid, "version": version, "conversations": [], "notices": [],
        });
        fields.to_string()
    } else {
        "decury is running, and waits for your name; decury open shows its page".to_owned()
    };
    _ = writeln!(io::stdout(), "{line}");
    Exit::default()
}

/// Opens the page that asks who the user is.
fn open_first(args: &NodeArgs) -> Result<Exit, TaskError> {
    if args.data.as_deref().is_some_and(is_memory) {
        return Err(TaskError::Memory);
    }
    let home = remembered::home(args).ok_or_else(|| io::Error::other("there is no home directory"))?;
    launch::start_once(&home, || welcome::is_running(&home), node(args, args.data.as_deref(), "welcome")?)?;
    show_page(args, &welcome::url(&home)?);
    Ok(Exit::default())
}

/// Opens the user's page, and starts the node for it if necessary.
fn open(args: &NodeArgs, name: UserName, directory: &Path) -> Result<Exit, TaskError> {
    let node = &mut node(args, Some(directory), "page")?;
    let client = launch::call_or_start(directory, &call(args, Task::Page), node)?;
    if args.program == Program::Decury {
        remembered::keep_name(args, name);
    }
    let was_running = client.first_words.is_none();
    let exit = client.finish(|url| show_page(args, url))?;
    if was_running && let Some(note) = ignored_options(args) {
        print_status(&note);
    }
    Ok(exit)
}

fn show_page(args: &NodeArgs, url: &str) {
    print_status(&format!("open {url} in your browser"));
    open_browser(args, url);
}

fn open_browser(args: &NodeArgs, url: &str) {
    if !args.stay
        && let Err(trouble) = browser::open(url, args.web.is_some() && args.has_page_on_loopback())
    {
        show_on_desktop(args, "Decury cannot open your browser", &trouble);
    }
}

/// Opens the screen or the page of a node that runs already, if that is what the options ask for.
fn attach(args: &NodeArgs, name: UserName) -> Result<Option<Exit>, TaskError> {
    let is_running = |directory: &PathBuf| client::is_running(directory);
    let Some(directory) = directory(args, name).ok().filter(is_running) else { return Ok(None) };
    let task = match args.web {
        _ if args.web_renew || args.device.is_some() => return Ok(None),
        // With --stay this is the service, which has what it wants, and would start again after a failure.
        Some(_) => Task::Page,
        None if args.stay => return Ok(None),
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
        print_status(&format!(
            "{} is running already; open {url} in your browser",
            subject(args, Some(name), None)
        ));
        open_browser(args, url);
    };
    let exit = client.finish(open)?;
    if let Some(note) = ignored_options(args).filter(|_| args.web.is_some()) {
        print_status(&note);
    }
    Ok(Some(exit))
}

fn run_command(args: &NodeArgs, name: UserName, command: &TaskCommand) -> Result<Exit, TaskError> {
    let directory = directory(args, name)?;
    if args.device.is_some() {
        return Err(TaskError::Device);
    }
    let serve = |task| -> Result<Exit, TaskError> {
        let node = &mut node(args, Some(&directory), "transient")?;
        Ok(launch::call_or_start(&directory, &call(args, task), node)?.finish(|_| {})?)
    };
    match command {
        TaskCommand::Open => open(args, name, &directory),
        TaskCommand::Start => start(args, name, &directory),
        TaskCommand::Stop => stop(args, Some(name), Some(&directory)),
        &TaskCommand::Status { json } => status(args, Some(name), Some(&directory), json),
        &TaskCommand::Tail { ref chat, lines, follow, json } => {
            check_data(args, name, &directory)?;
            serve(Task::Tail {
                chat: chat.clone(),
                last: lines,
                follows: follow,
                json,
                colours: terminal::has_colours(),
            })
        }
        TaskCommand::Send { to, text, file, file_name, original, lines, wait } => {
            let text = if *lines { None } else { posting::text(text.as_ref(), file.as_deref())? };
            if !to.starts_with('@') {
                check_data(args, name, &directory)?;
            }
            if *lines {
                posting::begin_lines()?;
                let task = Task::SendLines { to: to.clone(), wait: *wait, resumes: None };
                let node = node(args, Some(&directory), "transient")?;
                return Ok(send_lines(&directory, call(args, task), node));
            }
            let piped = posting::piped_file(file.as_deref(), file_name.as_deref(), &directory)?;
            let file = piped.as_ref().map(|piped| &piped.path).or(file.as_ref()).map(|path| path.into());
            let done = serve(Task::Send { to: to.clone(), text, file, wait: *wait, is_original: *original });
            // If the offer was refused, dropping the copy deletes it.
            if let Some(piped) = piped
                && !matches!(done, Ok(Exit { code: REFUSED, .. }))
            {
                piped.keep();
            }
            done
        }
    }
}

/// Refuses to create a user for a command about a group, because the name is probably mistyped.
fn check_data(args: &NodeArgs, name: UserName, directory: &Path) -> Result<(), TaskError> {
    let has_data = args.groups().next().is_some()
        || client::is_running(directory)
        || directory.join(STORE_FILE).exists();
    if has_data { Ok(()) } else { Err(TaskError::Unknown(name)) }
}

fn start(args: &NodeArgs, name: UserName, directory: &Path) -> Result<Exit, TaskError> {
    let client = launch::call_or_start(
        directory,
        &call(args, Task::Start),
        &mut node(args, Some(directory), "lasting")?,
    )?;
    let first_words = client.first_words.clone();
    let exit = client.finish(|_| {})?;
    if exit.code != 0 {
        return Ok(exit);
    }
    if args.program == Program::Decury {
        remembered::keep_name(args, name);
    }
    let who = subject(args, Some(name), Some(&exit));
    let words = match first_words {
        Some(said) => {
            let is_usual = args.data.is_none() && remembered::name(args) == Some(name);
            let how = if is_usual { "" } else { "with the same --name and --data, " };
            format!("{said}{who} is running in the background; {how}decury opens it, and decury stop ends it")
        }
        None => ignored_options(args).unwrap_or_else(|| format!("{who} is running already")),
    };
    Ok(after(&words, exit))
}

fn stop(args: &NodeArgs, name: Option<UserName>, directory: Option<&Path>) -> Result<Exit, TaskError> {
    let stopped = directory.map(|directory| client::stop(directory, &call(args, Task::Stop))).transpose()?;
    match stopped.flatten() {
        Some(exit) if exit.code == 0 => {
            Ok(after(&format!("{} has stopped", subject(args, name, Some(&exit))), exit))
        }
        Some(exit) => Ok(exit),
        None => {
            _ = writeln!(io::stdout(), "{} is not running", subject(args, name, None));
            Ok(Exit::default())
        }
    }
}

fn status(
    args: &NodeArgs,
    name: Option<UserName>,
    directory: Option<&Path>,
    json: bool,
) -> Result<Exit, TaskError> {
    if let Some(directory) = directory
        && let Some(client) = client::call(directory, &call(args, Task::Status { json }))?
    {
        return Ok(client.finish(|_| {})?);
    }
    let line = match name {
        _ if json => serde_json::json!({ "running": false, "user": name }).to_string(),
        Some(_) => format!("{} is not running; decury start starts it", subject(args, name, None)),
        None => {
            "decury is not running; decury start starts it, and --name asks about a certain user".to_owned()
        }
    };
    _ = writeln!(io::stdout(), "{line}");
    Ok(Exit { code: NOT_YET, ..Exit::default() })
}

/// Returns who is running or not. A login name that may be derived would mean nothing to the user, so the program stands in.
fn subject(args: &NodeArgs, login: Option<UserName>, exit: Option<&Exit>) -> String {
    let told = exit.and_then(|exit| exit.display_name.as_ref());
    if let Some(name) = told.or(args.name.as_ref().and_then(|name| name.display.as_ref())) {
        return name.to_string();
    }
    let may_be_derived = |login: UserName| is_hashed_login(login) || login.as_str().contains('-');
    login.filter(|login| !may_be_derived(*login)).map_or("decury".to_owned(), |login| login.to_string())
}

/// Puts the client's own words before those of the node.
fn after(words: &str, exit: Exit) -> Exit {
    let words = match &exit.words {
        Some(more) => format!("{words}; {more}"),
        None => words.to_owned(),
    };
    Exit { words: Some(words), ..exit }
}

fn call(args: &NodeArgs, task: Task) -> Call {
    let joins = args.join.iter().map(|join| {
        let name = join.title.as_ref().map_or(join.group.to_string(), |title| format!("\"{title}\""));
        format!("!j {name} {}", join.order.map_or("", |it| it.as_str()))
    });
    let joins = joins.chain(args.invitation.iter().map(|invitation| format!("!j {invitation}")));
    let is_query = matches!(task, Task::Stop | Task::Status { .. });
    let directory = std::env::current_dir().unwrap_or_default().into_os_string();
    Call {
        task,
        directory,
        joins: if is_query { Vec::new() } else { joins.collect() },
        desktop: notification::session(),
    }
}

fn directory(args: &NodeArgs, name: UserName) -> Result<PathBuf, TaskError> {
    lasting_path(args.data.as_deref(), name)?.ok_or(TaskError::Memory)
}

/// Returns the command that starts this program as a node in the background.
fn node(args: &NodeArgs, directory: Option<&Path>, background: &str) -> Result<Launch, TaskError> {
    let mut node = Command::new(program::path()?);
    node.args(["--background", background]);
    pass_privately(&mut node, &background_arguments(args, directory));
    node.env_remove(pass_phrase::VARIABLE);
    // The node cannot read this process's pipes, so it gets their content. It explains any other failure itself.
    for path in [&args.web_cert, &args.web_key].into_iter().flatten() {
        if pipe::is_pipe(path) || pipe::is_of_this_process(path) {
            _ = small_text::read_bytes(path, CERTIFICATE_FILE_MAX);
        }
    }
    Ok(Launch { command: node, is_unread: is_unread(args) })
}

/// Returns a note about the typed options that a running node cannot take.
fn ignored_options(args: &NodeArgs) -> Option<String> {
    let typed = args.given.iter().filter(|option| option.is_typed).map(|option| format!("--{}", option.key));
    let ignored: Vec<_> = typed.filter(|name| !LATE_OPTIONS.contains(&name.as_str())).collect();
    let note = format!(
        "the node was running already, so {} has no effect; use decury stop first",
        ignored.join(" ")
    );
    (!ignored.is_empty()).then_some(note)
}
