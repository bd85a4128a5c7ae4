//! The start of the programs `node` and `decury`: options, the user's name, and the choice of the task.

use std::io::{self, IsTerminal as _, Write as _};
use std::process::ExitCode;

use decury::base::id::UserName;
use decury_engine::store::data_dir;
use decury_files::data_dir::is_memory;
use decury_files::pipe;
use decury_model::Program;
use decury_platform::status::{StatusLog, hide_secrets, print_status};
use env_logger::Target;
use log::LevelFilter;

use super::error::RunError;
use super::{client, lesson, start, welcome};
use crate::backup::{self, BackupCommand};
use crate::cli::{Background, NodeArgs, NodeCommand, OwnName, TaskCommand, ask_name, remembered};
use crate::identity::{self, pass_phrase};
use crate::local::launch;

/// Exit code for a usage error.
const USAGE: u8 = 2;

/// Runs a program with this process's arguments.
pub fn main(program: Program) -> ExitCode {
    let mut arguments = decury_platform::arguments::of_this_process();
    decury_desktop::program::note_path();
    if program == Program::Decury && arguments.get(1).is_some_and(|first| first == "tracker") {
        arguments.remove(0);
        return decury_tracker::program::main(arguments);
    }
    if program == Program::Decury && arguments.len() == 1 && decury_platform::terminal::is_started_by_click()
    {
        arguments.push("open".into());
    }
    // A client puts this option first.
    if arguments.get(1).is_some_and(|first| first == "--background") {
        launch::arrive();
    }
    let mut args = NodeArgs::read(program, arguments);
    // An error must not overwrite the full screen, and must reach the command that starts a node. A log that the user has
    // asked for stays on stderr.
    let is_status =
        (io::stderr().is_terminal() || args.background.is_some()) && std::env::var_os("RUST_LOG").is_none();
    env_logger::Builder::new()
        .target(if is_status { Target::Pipe(Box::new(StatusLog)) } else { Target::Stderr })
        .filter_level(LevelFilter::Error)
        .parse_default_env()
        // These libraries log what is typed and what the page gets.
        .filter_module("rustyline", LevelFilter::Off)
        .filter_module("tungstenite", LevelFilter::Off)
        .init();
    let failed = |why: &str, code: u8| {
        print_status(&format!("{program}: {why}"));
        ExitCode::from(code)
    };
    let identity_task = match args.command.clone() {
        Some(NodeCommand::Lesson { stay }) => {
            let done = lesson::run(stay || args.stay);
            return done.map_or_else(|error| failed(&error.to_string(), 1), |()| ExitCode::SUCCESS);
        }
        Some(NodeCommand::Identity { command }) => Some(command),
        Some(NodeCommand::Backup(BackupCommand::Restore(restore))) => {
            let given = args.name.as_ref().map(|name| name.login);
            let done = backup::restore(&restore, given, args.data.as_deref(), &pass_phrase::ask);
            let done = done.map(|(name, words)| {
                remembered::keep_name(&args, name);
                match remembered::name(&args) {
                    Some(usual) if usual != name => {
                        format!("{words}; start with --name {name}, or you are {usual}")
                    }
                    _ => words,
                }
            });
            return done.map_or_else(|error| failed(&error.to_string(), 1), report);
        }
        _ => None,
    };
    if args.background.is_some() {
        leave_working_directory(&mut args);
    }
    // Only with a data directory can `decury --web` find the page of a service.
    let is_page_found = program == Program::Decury && !args.data.as_deref().is_some_and(is_memory);
    if is_page_found && (decury_platform::is_stderr_journal() || args.background.is_some()) {
        hide_secrets();
    }
    if args.background == Some(Background::Welcome) {
        return begin_on_page(&args)
            .map_or_else(|error| failed(&error.to_string(), 1), |()| ExitCode::SUCCESS);
    }
    if let Some(code) = &args.device {
        if args.name.as_ref().is_some_and(|name| name.login != code.name) {
            return failed(
                &format!("this code adds a computer of {}; start without --name", code.name),
                USAGE,
            );
        }
        args.name = Some(code.name.into());
    }
    if args.name.is_none()
        && let Err(error) = remembered::check_name(&args)
    {
        return failed(&error.to_string(), 1);
    }
    args.name = name(&args);
    if args.name.is_none()
        && let Some(code) = client::run_without_user(&args)
    {
        return code;
    }
    let Some(name) = args.name.as_ref().map(|name| name.login) else {
        let or = if program == Program::Decury {
            ", or start decury once in a terminal or with decury open"
        } else {
            ""
        };
        return failed(&format!("no user name given; use --name USER{or}"), USAGE);
    };
    if let Some(warning) = args.warning() {
        print_status(&format!("{program}: {warning}"));
    }
    if let Err(error) = data_dir::check_access(args.data.as_deref(), name) {
        return failed(&error.to_string(), 1);
    }
    data_dir::repair(args.data.as_deref(), name);
    if let Some(NodeCommand::Backup(BackupCommand::Backup(backup))) = &args.command {
        let done = backup::write(backup, name, args.data.as_deref(), &pass_phrase::ask);
        return match done {
            Ok(words) if pipe::is_standard_output(&backup.file) => {
                print_status(&words);
                ExitCode::SUCCESS
            }
            Ok(words) => report(words),
            Err(error) => failed(&error.to_string(), 1),
        };
    }
    if let Some(code) = client::run(&args, name) {
        return code;
    }
    let done = match &identity_task {
        None => start::run(args, name).map_err(|error| error.to_string()),
        Some(command) => {
            identity::run(command, name, args.data.as_deref(), &pass_phrase::ask, &mut io::stdout())
                .map_err(|error| error.to_string())
        }
    };
    done.map_or_else(|error| failed(&error, 1), |()| ExitCode::SUCCESS)
}

/// Asks the page who the user is, and runs the node. If that cannot start, the page says why, and asks again.
fn begin_on_page(options: &NodeArgs) -> Result<(), RunError> {
    let mut page = welcome::FirstPage::new(options)?;
    loop {
        let mut args = options.clone();
        let Some(name) = page.ask(&mut args)? else { return Ok(()) };
        leave_working_directory(&mut args);
        data_dir::repair(args.data.as_deref(), name.login);
        match start::prepare(args, name.login) {
            Ok(node) => return node.run(),
            Err(error) => page.note_failure(&name, &error),
        }
    }
}

/// Lets go of the caller's working directory, which may be on a disk that must be unmounted.
fn leave_working_directory(args: &mut NodeArgs) {
    for path in
        [&mut args.data, &mut args.config, &mut args.web_cert, &mut args.web_key].into_iter().flatten()
    {
        *path = pipe::absolute(path);
    }
    if let Some(root) = args.data.as_deref().and_then(|data| data.ancestors().last())
        && let Err(error) = std::env::set_current_dir(root)
    {
        log::warn!("cannot leave the working directory: {error}");
    }
}

fn report(words: String) -> ExitCode {
    _ = writeln!(io::stdout(), "{words}");
    ExitCode::SUCCESS
}

/// Returns the user's name: that of the options, the remembered one, or the answer to a question.
fn name(args: &NodeArgs) -> Option<OwnName> {
    let may_ask = matches!(
        args.command,
        None | Some(NodeCommand::Identity { .. } | NodeCommand::Task(TaskCommand::Start))
    );
    let ask = || {
        let login = decury_platform::login_name().filter(|_| args.program == Program::Decury);
        let proposal = login.and_then(|login| UserName::unmarked_from(&login).ok());
        ask_name(&mut io::stdin().lock(), &mut io::stderr(), proposal).ok().flatten()
    };
    args.name
        .clone()
        .or_else(|| remembered::name(args).map(OwnName::from))
        .or_else(|| (io::stdin().is_terminal() && may_ask).then(ask)?)
}
