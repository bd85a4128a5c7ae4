//! The files that follow from the definitions of the programs' options: man pages and completions.

use std::path::Path;
use std::{fs, io};

use clap::builder::PossibleValuesParser;
use clap::{Arg, Command};
use clap_complete::Shell;

use crate::manual;
use crate::programs::DocumentedProgram;

/// The shells that get completions.
const SHELLS: [Shell; 3] = [Shell::Bash, Shell::Zsh, Shell::Fish];

/// Returns the man pages by file name.
pub(crate) fn man(programs: &[DocumentedProgram]) -> io::Result<Vec<(String, Vec<u8>)>> {
    let pages = programs.iter().map(manual::pages).collect::<io::Result<Vec<_>>>();
    Ok(pages?.into_iter().flatten().collect())
}

/// Returns the completion scripts, under the file names that the shells look for.
pub(crate) fn completions(programs: &[DocumentedProgram]) -> Vec<(String, Vec<u8>)> {
    let mut files = Vec::new();
    for program in programs {
        for shell in SHELLS {
            files.push(completion(program, shell));
        }
    }
    files
}

fn completion(program: &DocumentedProgram, shell: Shell) -> (String, Vec<u8>) {
    let mut script = Vec::new();
    let name = program.command.get_name().to_owned();
    clap_complete::generate(shell, &mut completable(program.command.clone()), &name, &mut script);
    let file = match shell {
        Shell::Zsh => format!("_{name}"),
        Shell::Fish => format!("{name}.fish"),
        _ => name,
    };
    (format!("{shell}/{file}"), script)
}

/// Adds what the programs parse by themselves: the choices in a value's name, and the options of `start` and `open`.
fn completable(command: Command) -> Command {
    let mut command = command.mut_args(with_choices);
    let options: Vec<Arg> =
        command.get_arguments().filter(|option| !option.is_positional()).cloned().collect();
    for name in ["start", "open"] {
        if command.find_subcommand(name).is_some() {
            command = command.mut_subcommand(name, |old| {
                let about = old.get_about().cloned().unwrap_or_default();
                Command::new(name).about(about).args(options.clone())
            });
        }
    }
    command
}

/// Lets an option with a value like `off|mentions|all` offer these words.
fn with_choices(option: Arg) -> Arg {
    let Some([name]) = option.get_value_names() else { return option };
    if !name.contains('|') || name.contains(char::is_uppercase) {
        return option;
    }
    let choices: Vec<String> = name.split('|').map(str::to_owned).collect();
    option.value_parser(PossibleValuesParser::new(choices))
}

/// Writes files below a directory.
pub(crate) fn write(out: &Path, files: &[(String, Vec<u8>)]) -> io::Result<()> {
    for (name, contents) in files {
        let path = out.join(name);
        if let Some(directory) = path.parent() {
            fs::create_dir_all(directory)?;
        }
        fs::write(&path, contents)?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::io::Write as _;
    use std::process::{Command, Stdio};

    use super::*;
    use crate::programs;

    /// Checks that the files of each program have all options that users can see.
    fn assert_complete(files: &[(String, Vec<u8>)], spelled: impl Fn(&str, &str) -> String) {
        for program in programs::all() {
            let name = program.command.get_name();
            let of_it = |file: &&(String, Vec<u8>)| {
                let file = file.0.rsplit('/').next().unwrap();
                matches!(file.trim_start_matches('_').split('.').next(), Some(stem) if stem == name)
            };
            let mut found = 0;
            for (file, contents) in files.iter().filter(of_it) {
                let text = String::from_utf8(contents.clone()).unwrap();
                for option in program.command.get_arguments().filter_map(|option| option.get_long()) {
                    let spelled = spelled(file, option);
                    assert!(text.contains(&spelled), "{file} lacks {spelled}");
                }
                found += 1;
            }
            assert!(found > 0, "no files for {name}");
        }
    }

    #[test]
    fn every_shell_completes_every_option() {
        let files = completions(&programs::all());
        assert!(files.len() >= 6);
        assert_complete(&files, |file, option| match file.starts_with("fish") {
            true => format!("-l {option}"),
            false => format!("--{option}"),
        });
    }

    #[test]
    fn the_pages_have_every_option_and_all_standard_sections() {
        let files = man(&programs::all()).unwrap();
        assert_complete(&files, |_, option| format!("\\-\\-{}", option.replace('-', "\\-")));
        for (name, page) in
            files.iter().filter(|(name, _)| ["decury.1", "node.1", "tracker.1"].contains(&name.as_str()))
        {
            let page = String::from_utf8(page.clone()).unwrap();
            for section in ["NAME", "SYNOPSIS", "DESCRIPTION", "OPTIONS"].into_iter().chain([
                "\"EXIT STATUS\"",
                "ENVIRONMENT",
                "FILES",
                "EXAMPLES",
                "\"SEE ALSO\"",
            ]) {
                assert!(page.contains(&format!("\n.SH {section}\n")), "{name} lacks {section}");
            }
        }
    }

    #[test]
    fn bash_completes_choices_and_the_options_of_open() {
        let (_, script) = completion(&programs::decury(), Shell::Bash);
        for (line, wanted) in [("--notify m", "mentions"), ("open --no-d", "--no-discover")] {
            let ask = format!(
                "COMP_WORDS=(decury {line}) COMP_CWORD=2; _decury decury ${{COMP_WORDS[2]}} ${{COMP_WORDS[1]}}; \
                 echo $COMPREPLY >&2"
            );
            assert_eq!(complaints("bash", &[], &[&script, ask.as_bytes()].concat()).trim(), wanted);
        }
    }

    #[test]
    fn the_pages_name_no_page_that_is_missing() {
        for (name, page) in man(&programs::all()).unwrap() {
            assert!(!String::from_utf8(page).unwrap().contains("\\-help(1)"), "{name}");
        }
    }

    #[test]
    fn every_page_has_a_date() {
        for (_, page) in man(&programs::all()).unwrap() {
            let page = String::from_utf8(page).unwrap();
            let title = page.lines().find(|line| line.starts_with(".TH ")).unwrap();
            assert!(title.split(' ').nth(3).unwrap().parse::<jiff::civil::Date>().is_ok(), "{title}");
        }
    }

    #[test]
    fn every_option_has_a_help_text_a_value_name_and_a_variable() {
        for program in programs::all() {
            for option in program.command.get_arguments() {
                assert!(option.get_help().is_some(), "{option} has no help");
                // An invitation is for one start, so only the command line has it.
                assert!(option.is_positional() || option.get_env().is_some(), "{option} has no variable");
                let takes = option.get_action().takes_values();
                assert!(!takes || option.get_value_names().is_some(), "{option} has no name for its value");
            }
        }
    }

    /// Gives a file to a program that checks it. Returns its complaints, or none if it is not installed.
    fn complaints(program: &str, arguments: &[&str], file: &[u8]) -> String {
        let piped = Command::new(program)
            .args(arguments)
            .stdin(Stdio::piped())
            .stdout(Stdio::null())
            .stderr(Stdio::piped())
            .spawn();
        let mut checker = match piped {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return String::new(),
            checker => checker.unwrap(),
        };
        checker.stdin.take().unwrap().write_all(file).unwrap();
        String::from_utf8(checker.wait_with_output().unwrap().stderr).unwrap()
    }

    #[test]
    fn bash_and_groff_have_no_complaints() {
        for (name, script) in
            completions(&programs::all()).iter().filter(|(name, _)| name.starts_with("bash/"))
        {
            assert_eq!(complaints("bash", &["-n"], script), "", "{name}");
        }
        for (name, page) in man(&programs::all()).unwrap() {
            assert_eq!(complaints("groff", &["-man", "-ww", "-z"], &page), "", "{name}");
        }
    }
}
