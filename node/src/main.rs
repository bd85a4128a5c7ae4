//! The program of one user, who talks in groups from a terminal, a pipe or another program.

use std::io::{self, IsTerminal as _};
use std::process::ExitCode;

use decury_node::cli::{NodeArgs, NodeCommand, ask_name};
use decury_node::{data_dir, identity, pass_phrase, runtime};

/// Exit code for wrong usage.
const USAGE: u8 = 2;

fn main() -> ExitCode {
    let args = NodeArgs::read();
    env_logger::init();
    let name = match args.name {
        Some(name) => Some(name),
        None if io::stdin().is_terminal() => {
            ask_name(&mut io::stdin().lock(), &mut io::stderr()).ok().flatten()
        }
        None => None,
    };
    let Some(name) = name else {
        return failed("no user name given; use --name USER", USAGE);
    };
    if let Some(warning) = args.warning() {
        say(&warning);
    }
    data_dir::repair(args.data.as_deref(), name);
    let done = match &args.command {
        None => runtime::run(&args, name).map_err(|error| error.to_string()),
        Some(NodeCommand::Identity { command }) => {
            identity::run(command, name, args.data.as_deref(), &pass_phrase::ask, &mut io::stdout())
                .map_err(|error| error.to_string())
        }
    };
    match done {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => failed(&error, 1),
    }
}

/// Says why the program has failed, and returns the exit code.
fn failed(why: &str, code: u8) -> ExitCode {
    say(why);
    ExitCode::from(code)
}

/// Writes one line to the user. If stderr is closed, the line is lost.
fn say(line: &str) {
    use io::Write as _;
    _ = io::stderr().write_all(format!("node: {line}\n").as_bytes());
}
