//! The options with which a running node starts again: after a restore, and at the next login.

use std::ffi::OsString;
use std::path::Path;

use decury::base::id::UserName;
use decury_cli::pipe;

use super::NodeArgs;

/// The options with a value that are not repeated as they were typed: they count once, or name a relative path.
const REPLACED: [&str; 7] =
    ["--background", "--join", "--name", "--data", "--config", "--web-cert", "--web-key"];

/// Returns the options for another start of this user with this data directory, which serves the page.
pub(crate) fn options(args: &NodeArgs, name: UserName, directory: &Path) -> Vec<OsString> {
    let mut options = Vec::new();
    let mut typed = args.options.iter();
    while let Some(word) = typed.next() {
        let text = word.to_string_lossy();
        let option = text.split('=').next().unwrap_or_default();
        if REPLACED.contains(&option) {
            if option == text {
                typed.next();
            }
        } else if option != "--web-renew" && !text.contains("decury:") {
            options.push(word.clone());
        }
    }
    options.extend(["--name", name.as_str()].map(OsString::from));
    let paths = [
        ("--data", Some(directory)),
        ("--config", args.config.as_deref()),
        ("--web-cert", args.web_cert.as_deref()),
        ("--web-key", args.web_key.as_deref()),
    ];
    for (option, path) in paths {
        if let Some(path) = path {
            options.extend([option.into(), pipe::absolute(path).into_os_string()]);
        }
    }
    let has_web = options.iter().any(|word| word.to_string_lossy().split('=').next() == Some("--web"));
    if !has_web {
        options.push(args.web.map_or("--web=127.0.0.1:0".into(), |at| format!("--web={at}").into()));
    }
    options
}

#[cfg(all(test, unix))]
mod tests {
    use clap::Parser as _;

    use super::*;

    #[test]
    fn only_what_lasts_is_repeated() {
        let typed = "--background lasting --no-discover --join=camp --name Ann --web-renew decury:abc --bind 127.0.0.1";
        let args = NodeArgs {
            options: typed.split(' ').map(OsString::from).collect(),
            ..NodeArgs::parse_from(["node"])
        };
        let repeated = options(&args, "ann".parse().unwrap(), Path::new("/data")).join(" ".as_ref());
        assert_eq!(repeated, "--no-discover --bind 127.0.0.1 --name ann --data /data --web=127.0.0.1:0");
    }
}
