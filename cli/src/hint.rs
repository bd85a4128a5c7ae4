//! Explains common mistakes in a command line better than clap does.

use std::ffi::OsString;
use std::net::IpAddr;

use clap::Command;
use clap::error::{ContextKind, ContextValue, ErrorKind};

/// The options with which people try to choose an order.
const ORDER_OPTIONS: [&str; 6] = ["--order", "--ordering", "--fifo", "--causal", "--total", "--safe"];

/// Removes clap's tip to pass an unknown option as a value, as in `-- --order`. Whoever follows it gets a worse error.
pub(crate) fn without_escape_tip(mut error: clap::Error) -> clap::Error {
    if let Some(ContextValue::StyledStrs(mut tips)) = error.remove(ContextKind::Suggested) {
        tips.retain(|tip| !tip.to_string().contains("use '-- "));
        if !tips.is_empty() {
            error.insert(ContextKind::Suggested, ContextValue::StyledStrs(tips));
        }
    }
    error
}

/// Explains an option whose value follows a space instead of an equals sign.
///
/// Some options take a value only after an equals sign, as in `--host=0.0.0.0:7400`.
pub(crate) fn with_equals_sign(command: &Command, arguments: &[OsString]) -> Option<clap::Error> {
    let takes_no_word = |name: &str| {
        let option = command.get_arguments().find(|option| option.get_long() == Some(name));
        option.is_some_and(|option| option.is_require_equals_set())
    };
    let (option, value) = arguments.windows(2).find_map(|pair| {
        let (option, value) = (pair[0].to_str()?, pair[1].to_str()?);
        let name = option.strip_prefix("--")?;
        (takes_no_word(name) && !value.starts_with('-')).then_some((option, value))
    })?;
    Some(clap::Error::raw(ErrorKind::UnknownArgument, format!("use an equals sign: {option}={value}\n")))
}

/// Explains a switch whose value means neither on nor off.
pub(crate) fn switch_value(error: &clap::Error) -> Option<clap::Error> {
    let option = error.get(ContextKind::InvalidArg).filter(|_| error.kind() == ErrorKind::TooManyValues)?;
    let value = error.get(ContextKind::InvalidValue)?;
    let why = format!("unexpected value '{value}' for '{option}'; use true or false\n");
    Some(clap::Error::raw(ErrorKind::InvalidValue, why))
}

/// Names the option that an unknown one probably means. Clap would only suggest a similar word.
pub(crate) fn guessed_option(
    command: &Command,
    arguments: &[OsString],
    error: &clap::Error,
) -> Option<clap::Error> {
    // After a subcommand, the options are others.
    if arguments.iter().skip(1).any(|word| command.find_subcommand(word).is_some()) {
        return None;
    }
    if error.kind() != ErrorKind::UnknownArgument {
        return None;
    }
    let typed = error.get(ContextKind::InvalidArg)?.to_string();
    let guess = typed.split('=').next()?;
    let meant: &[&str] = match guess {
        "--port" | "-p" | "--address" | "--addr" | "--ip" | "--bind" | "--listen" => &["bind", "listen"],
        "--user" | "--username" | "--nick" | "--login" | "-u" | "-n" => &["name"],
        "--server" | "--connect" => &["tracker"],
        "--group" | "--room" | "--channel" => &["join"],
        option if ORDER_OPTIONS.contains(&option) => &["join"],
        _ => &[],
    };
    let option = meant.iter().find(|&&name| command.get_arguments().any(|it| it.get_long() == Some(name)));
    let advice = match *option? {
        name @ ("bind" | "listen") => format!("the own address and port go in --{name} IP:PORT"),
        _ if ORDER_OPTIONS.contains(&guess) => {
            "each group has its own order: use --join GROUP:ORDER".to_owned()
        }
        name => format!("you may mean --{name}"),
    };
    Some(clap::Error::raw(ErrorKind::UnknownArgument, format!("unexpected argument '{typed}'; {advice}\n")))
}

/// Whether a word that stands by itself looks like an address or a port.
pub fn is_address(word: &str) -> bool {
    let is_port = |text: &str| text.parse::<u16>().is_ok();
    let has_port = word.rsplit_once(':').is_some_and(|(_, port)| is_port(port));
    word == "localhost" || word.parse::<IpAddr>().is_ok() || is_port(word) || has_port
}

#[cfg(test)]
mod tests {
    use clap::Arg;

    use super::*;

    #[test]
    fn no_unknown_option_gets_the_tip_to_pass_it_as_a_value() {
        #[derive(clap::Parser, Debug)]
        struct Options {
            #[arg(long)]
            join: Option<String>,
            #[arg(long)]
            config: Option<std::path::PathBuf>,
            invitation: Option<String>,
        }
        for (option, advice) in [
            ("--order", "--join GROUP:ORDER"),
            ("--total", "GROUP:ORDER"),
            ("--jion", "'--join'"),
            ("-x", "'-x'"),
        ] {
            let arguments = ["node", option, "total"].map(OsString::from).to_vec();
            let text = crate::parse_from::<Options>(arguments, None).unwrap_err().to_string();
            assert!(text.contains(advice) && !text.contains("'-- "), "{text}");
        }
    }

    #[test]
    fn a_guessed_option_gets_the_one_that_this_program_has() {
        let command =
            Command::new("tracker").arg(Arg::new("listen").long("listen")).subcommand(Command::new("status"));
        let hint = |words: &[&str]| {
            let arguments = Vec::from_iter(["tracker"].iter().chain(words).map(OsString::from));
            let error = command.clone().try_get_matches_from(&arguments).unwrap_err();
            guessed_option(&command, &arguments, &error).map(|hint| hint.to_string())
        };
        for words in [&["--port", "5000"][..], &["--port=5000"], &["--bind", "::"]] {
            assert!(hint(words).unwrap().contains("--listen IP:PORT"), "{words:?}");
        }
        assert_eq!([hint(&["--user", "ann"]), hint(&["status", "--port", "5000"])], [None, None]);
    }
}
