//! Tests of a configuration file together with a command line.
#![allow(clippy::unwrap_used, clippy::expect_used, reason = "all of this is tests, the helpers too")]

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::builder::FalseyValueParser;

/// A program with options of every kind that the real programs have.
#[derive(Debug, PartialEq, clap::Parser)]
#[command(name = "probe", version)]
struct TestArgs {
    #[arg(long, env = "DECURY_CLI_TEST_NAME")]
    name: Option<String>,
    #[arg(long, value_delimiter = ',', default_value = "here:1")]
    tracker: Vec<String>,
    #[arg(long, value_delimiter = ',')]
    join: Vec<String>,
    #[arg(long, num_args = 0..=1, require_equals = true, default_missing_value = "home")]
    host: Option<String>,
    #[arg(long, default_value = "2s", value_parser = seconds)]
    suspect_after: Duration,
    #[arg(long, value_parser = FalseyValueParser::new())]
    stay: bool,
    #[arg(long, env = "DECURY_CLI_TEST_ALONE", conflicts_with_all = ["tracker", "host"],
        value_parser = FalseyValueParser::new())]
    alone: bool,
    #[arg(long)]
    port: Option<u16>,
    #[arg(long)]
    data: Option<PathBuf>,
    #[arg(long, requires = "port", env = "DECURY_CLI_TEST_USER", hide_env_values = true, value_parser = seconds)]
    password: Option<Duration>,
    #[arg(long)]
    config: Option<PathBuf>,
}

fn seconds(text: &str) -> Result<Duration, String> {
    let number = text.strip_suffix('s').and_then(|number| number.parse().ok());
    number.map(Duration::from_secs).ok_or_else(|| "expected a number and s".to_owned())
}

/// A directory that is deleted at the end of the test.
struct ConfigDir(tempfile::TempDir);

impl ConfigDir {
    fn new() -> ConfigDir {
        ConfigDir(tempfile::tempdir().unwrap())
    }

    fn file(&self, text: impl AsRef<[u8]>) -> PathBuf {
        let path = self.0.path().join("probe.toml");
        std::fs::write(&path, text).unwrap();
        path
    }
}

fn parse(arguments: &[&str], default: Option<&Path>) -> Result<TestArgs, String> {
    let arguments = std::iter::once(&"probe").chain(arguments).map(OsString::from).collect();
    decury_platform::options::parse_from(arguments, default.map(Path::to_owned)).map_err(|error| {
        assert_eq!(error.exit_code(), 2);
        error.to_string()
    })
}

/// Returns the error for a file with this text: one line that names the file.
fn refusal(text: impl AsRef<[u8]>) -> String {
    let scratch = ConfigDir::new();
    let path = scratch.file(text);
    let error = parse(&[], Some(&path)).unwrap_err();
    assert_eq!(error.lines().count(), 1, "{error}");
    assert!(error.contains(path.to_str().unwrap()), "{error}");
    error.replace(path.to_str().unwrap(), "FILE")
}

#[test]
fn a_file_sets_options_of_every_shape() {
    let scratch = ConfigDir::new();
    let path = scratch.file(
        "# mine\nname = 'ann'\ntracker = ['a:1', 'b:2,c:3']\njoin = 'x,y:total'\nhost = true\n\
         suspect-after = \"3s\"\nstay = true\nport = 7400\n",
    );
    let probe = parse(&[], Some(&path)).unwrap();
    assert_eq!(probe.name.as_deref(), Some("ann"));
    assert_eq!(probe.tracker, ["a:1", "b:2", "c:3"]);
    assert_eq!(probe.join, ["x", "y:total"]);
    assert_eq!(probe.host.as_deref(), Some("home"));
    assert_eq!((probe.suspect_after, probe.stay, probe.port), (Duration::from_secs(3), true, Some(7400)));
    let path = scratch.file("host = 'elsewhere'\nstay = false\njoin = []\n");
    let probe = parse(&[], Some(&path)).unwrap();
    assert_eq!((probe.host.as_deref(), probe.stay, probe.join), (Some("elsewhere"), false, vec![]));
}

#[test]
fn the_command_line_wins_over_the_file_and_the_file_over_defaults() {
    let scratch = ConfigDir::new();
    let path = scratch.file("tracker = ['a:1', 'b:2']\nsuspect-after = '3s'\nport = 1\n");
    let probe = parse(&["--tracker", "c:3", "--port", "2"], Some(&path)).unwrap();
    assert_eq!((probe.tracker, probe.port), (vec!["c:3".to_owned()], Some(2)));
    assert_eq!(probe.suspect_after, Duration::from_secs(3));
}

#[test]
fn the_default_file_may_be_missing_but_a_named_one_must_exist() {
    let scratch = ConfigDir::new();
    let missing = scratch.0.path().join("none.toml");
    let nothing = parse(&[], None).unwrap();
    assert_eq!(parse(&[], Some(&missing)).unwrap(), nothing);
    assert_eq!(parse(&[], Some(&missing.join("deeper"))).unwrap(), nothing);
    let error = parse(&["--config", missing.to_str().unwrap()], None).unwrap_err();
    assert!(error.contains("none.toml: No such file"), "{error}");
    let path = scratch.file("port = 9");
    let arguments = ["--config", path.to_str().unwrap()];
    assert_eq!(parse(&arguments, Some(&missing)).unwrap().port, Some(9));
}

#[test]
fn an_error_names_the_line_and_what_was_expected() {
    for (text, words) in [
        ("\nnmae = 'ann'", "FILE:2: unknown option nmae; write it as --help does"),
        ("suspect_after = '2s'", "FILE:1: unknown option suspect_after"),
        ("[node]\nname = 'ann'", "FILE:1: expected key = value"),
        ("'\\u001b' = 1", "FILE:1: unknown option"),
        ("\"\\u001b[2J\" = 1", "FILE:1: unknown option \u{fffd}[2J;"),
        ("port = 1\n\nsuspect-after = 'soon'", "FILE:3: invalid value 'soon' for '--suspect-after"),
        ("suspect-after = 'soon'", "expected a number and s"),
        ("port = [1, 2]", "FILE:1: the argument '--port <PORT>' cannot be used multiple times"),
        ("port = 70000", "70000 is not in 0..=65535"),
        ("port = true", "FILE:1: a value is required"),
        ("stay = 'maybe'", "FILE:1: unexpected value 'maybe' for '--stay'"),
        ("join = [[1]]", "FILE:1: expected text in quotes"),
        ("name = 1979-05-27", "FILE:1: expected text in quotes"),
        ("name = ann", "FILE:1: "),
        ("port = 1\nport = 2", "FILE:2: duplicate key"),
        ("config = 'x'", "FILE:1: config works only on the command line"),
        ("help = true", "FILE:1: unknown option help"),
    ] {
        let error = refusal(text);
        assert!(error.contains(words), "{text:?}: {error}");
    }
}

#[test]
fn a_file_that_is_no_configuration_gives_a_one_line_error() {
    assert!(refusal(b"name = '\xff'").contains("is not valid UTF-8"));
    assert!(refusal(vec![b'#'; 70_000]).contains("limit: 65536 bytes"));
    assert!(refusal(["[".repeat(60_000), "a".to_owned()].concat()).starts_with("error: FILE:1: "));
    let scratch = ConfigDir::new();
    let error = parse(&["--config", scratch.0.path().to_str().unwrap()], None).unwrap_err();
    assert!(error.contains("is not a regular file"), "{error}");
    let sparse = scratch.0.path().join("sparse");
    std::fs::File::create(&sparse).unwrap().set_len(1 << 30).unwrap();
    let error = parse(&["--config", sparse.to_str().unwrap()], None).unwrap_err();
    assert!(error.contains("limit: 65536 bytes"), "{error}");
}

#[test]
fn the_command_line_wins_over_a_conflicting_option_in_the_file() {
    let scratch = ConfigDir::new();
    let here = vec!["here:1".to_owned()];
    let path = scratch.file("alone = true");
    let probe = parse(&["--tracker", "a:1"], Some(&path)).unwrap();
    assert_eq!((probe.alone, probe.tracker), (false, vec!["a:1".to_owned()]));
    let probe = parse(&["--host"], Some(&path)).unwrap();
    assert_eq!((probe.alone, probe.host.as_deref()), (false, Some("home")));
    assert!(parse(&[], Some(&path)).unwrap().alone);
    let path = scratch.file("tracker = ['a:1']\nhost = true");
    let probe = parse(&["--alone"], Some(&path)).unwrap();
    assert_eq!((probe.alone, probe.tracker, probe.host), (true, here.clone(), None));
    let path = scratch.file("tracker = ['a:1']\nalone = false");
    assert_eq!(parse(&[], Some(&path)).unwrap().tracker, ["a:1"]);
    let path = scratch.file("tracker = 7");
    assert!(parse(&["--alone"], Some(&path)).is_ok(), "the value of an ignored setting does not matter");
    assert!(
        refusal("alone = true\nport = 1\ntracker = ['a:1']")
            .contains("FILE:3: tracker cannot be used with alone")
    );
    let error = parse(&["--alone", "--tracker", "a:1"], None).unwrap_err();
    assert_eq!(error, "error: --alone cannot be used with --tracker\n");
}

#[test]
fn a_file_means_the_same_however_an_editor_saves_it() {
    let scratch = ConfigDir::new();
    let clean = "name = 'ann'\njoin = 'a,b'\nstay = true\n";
    let expected = parse(&[], Some(&scratch.file(clean))).unwrap();
    let windows = format!("\u{feff}{}", clean.replace('\n', " \r\n"));
    let utf_16 = windows.encode_utf16().flat_map(u16::to_le_bytes).collect();
    let loose = "Name = ' ann '\rJOIN = 'a, b,'\rstay = true";
    for bytes in [windows.into_bytes(), utf_16, loose.into()] {
        assert_eq!(parse(&[], Some(&scratch.file(bytes))).unwrap(), expected);
    }
    assert!(refusal("```toml\nname = 'ann'\n```").contains("FILE:1: this line is a fence"));
    assert!(refusal("name = “ann”").contains("FILE:1: these are typographic quotes"));
    assert!(refusal("name\u{a0}= 'ann'").contains("FILE:1: this line has a no-break"));
    assert!(refusal("name = 'ann'\nName = 'bob'").contains("FILE:2: name cannot be used multiple times"));
}

#[test]
fn a_tilde_means_the_home_directory_in_every_source() {
    let scratch = ConfigDir::new();
    let chat = std::env::home_dir().map(|home| home.join("chat"));
    assert_eq!(parse(&[], Some(&scratch.file("data = \"~/chat\""))).unwrap().data, chat);
    assert_eq!(parse(&["--data=~/chat"], None).unwrap().data, chat);
    assert!(refusal("data = '~bob/chat'").contains("~bob is not expanded"));
}

#[test]
fn an_option_that_needs_another_one_finds_it_in_any_source() {
    let scratch = ConfigDir::new();
    assert!(parse(&[], Some(&scratch.file("password = '1s'\nport = 1"))).is_ok());
    assert!(parse(&["--password", "1s"], Some(&scratch.file("port = 1"))).is_ok());
    assert!(parse(&["--port", "1"], Some(&scratch.file("password = '1s'"))).is_ok());
    assert!(parse(&[], Some(&scratch.file("password = '1s'"))).unwrap_err().contains("--port"));
    assert!(!refusal("password = 'horse'\nport = 1").contains("horse"));
}

#[test]
fn a_switch_takes_a_word_on_the_command_line_but_only_once() {
    let scratch = ConfigDir::new();
    let path = scratch.file("stay = 'yes'\nhost = 0");
    let probe = parse(&["--stay=off", "--host=on", "--name=off"], Some(&path)).unwrap();
    assert_eq!(
        (probe.stay, probe.host.as_deref(), probe.name.as_deref()),
        (false, Some("home"), Some("off"))
    );
    for (arguments, words) in [
        (&["--stay=off", "--stay"][..], "--stay cannot be used multiple times"),
        (&["--alone=on", "--host"], "--host cannot be used with --alone"),
        (&["--stay=maybe"], "unexpected value 'maybe' for '--stay'"),
        (&["--", "--stay=off"], "unexpected argument"),
    ] {
        let error = parse(arguments, None).unwrap_err();
        assert!(error.contains(words), "{error}");
    }
}

#[test]
fn a_switch_that_is_off_excludes_nothing() {
    assert_eq!(parse(&["--tracker", "a:1", "--alone=off"], None).unwrap().tracker, ["a:1"]);
}

#[test]
fn a_broken_file_does_not_hide_the_help() {
    let scratch = ConfigDir::new();
    let arguments = ["probe", "--help"].map(OsString::from).to_vec();
    let help = decury_platform::options::parse_from::<TestArgs>(arguments, Some(scratch.file("port =")))
        .unwrap_err();
    assert_eq!(help.exit_code(), 0);
    assert!(help.to_string().contains("DECURY_CLI_TEST_NAME"), "{help}");
}
