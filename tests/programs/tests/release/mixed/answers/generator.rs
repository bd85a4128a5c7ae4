//! Makes up what people and their scripts type. The commands and their arguments follow from the table of commands.
//!
//! No word is an absolute path or a usable address, since it may land in any place of any command. The stage puts its own
//! values in the place of the words in braces.

use decury::base::rng::Rng;
use decury_model::Command;
use decury_model::input::command_table::{self, ListedCommand};
use decury_model::input::{self, line_reader::InputText};

use super::stage::Step;

/// The commands that end the node, or whose consequences have no end that a script could wait for.
const FINAL: [&str; 6] = ["q", "delete", "newkey", "secret", "remove", "fault"];

/// The groups of the stage, by handle and by title, and some that are nearly those.
#[rustfmt::skip]
const GROUPS: &[&str] = &[
    "lobby", "lobby", "#lobby", "Lobby", "home", "#home", "vote", "camp", "#camp", "ops", "#ops", "school-uniform",
    "school uniform", "\"school uniform\"", "Miller family", "\"Miller family\"", "#Miller family", "loby", "nowhere",
];
#[rustfmt::skip]
const USERS: &[&str] = &[
    "bob", "bob", "bob", "@bob", "Bob", "bob:", "Bob Miller", "\"Bob Miller\"", "@Bob Miller", "Bob Miller (bob)", "ann", "bo",
    "zed", "José", "bob~{bob's mark}",
];
/// The first words of names, and some names of one word.
#[rustfmt::skip]
const WORDS: &[&str] = &[
    "school", "top", "summer", "vote", "lobby", "Miller", "family", "#room", "#a,#b", "Müller", "家族", "🎉", "Q&A", "2027", "it's",
];
/// The words that mean something to a command, here or in other programs.
#[rustfmt::skip]
const KEYWORDS: &[&str] = &[
    "fifo", "causal", "total", "safe", "totl", "sale", "isis", "uniform", "atomic", "vector", "secret", "private", "--secret",
    "--order", "--other", "--https", "on", "off", "all", "last", "after", "before", "clear", "help", "quit", "join", "-",
];
const NUMBERS: &[&str] =
    &["1", "1", "2", "3", "0", "20", "-1", "007", "1.5", "123456", "20260104", "99999999999"];
#[rustfmt::skip]
const PATHS: &[&str] = &[
    "notes.txt", "notes.txt", "./notes.txt", "~/notes.txt", "my photo.jpg", "\"my photo.jpg\"", "folder", "folder/new.txt",
    "new.txt", "missing/new.txt",
];
const EXPORTS: &[&str] =
    &["chat.txt", "~/chat.json", "my chat.txt", "folder/chat.txt", "missing/chat.txt", "notes.txt"];
const ADDRESSES: &[&str] =
    &["{bob's address}", "127.0.0.1", "127.0.0.1:0", "127.0.0.1:99999", "[::1]", "localhost"];
const IDS: &[&str] = &["{bob's message}", "{ann's message}", "0123456789abcdef.0-1"];
const PATTERNS: &[&str] =
    &["bob", "bo", "b*", "?nn", "b.b", "(x", "/ob/", "/(/", "/^b.* m/", "Bob Miller", "@bob"];
const EMOJI: &[&str] = &["+1", "<3", "-", "👍", "❤️", "👨‍👩‍👧", "x", "yes"];
const FAULTS: &[&str] = &["delay=1ms", "from=bob,delay=2ms,jitter=1ms", "loss=2", "delay"];
/// The pieces of a text.
#[rustfmt::skip]
const PIECES: &[&str] = &[
    "@bob", "@bob", "@bob", "bob,", "@Bob Miller", "@ann", "bobby", "bob@example.org", "please check", "order", "at 12:30", "é",
    "#20260104", "#20260104", "#deadbeef", "#42", "#lobby", "no.#20260104", "@Bob Miller#{bob's mark}", "@Bob#{ann's mark}",
    "https://example.org/@bob#20260104", "*bold*", "`code`", "[b]x[/b]", "👍", "❤️", "你好", "שלום", "1 < 2", "\"so\"", "!!!",
];
/// The beginnings of lines that are no commands, or not quite.
const OPENINGS: &[&str] =
    &["!!", "//", "/etc/hosts ", ">> bob: ", ">> ", " !w ", "!jion ", "!nonsense ", "decury:"];

pub(super) struct Generator(Rng);

impl Generator {
    pub(super) fn new(seed: u64) -> Generator {
        Generator(Rng::from_seed(seed))
    }

    /// Returns lines of input.
    pub(super) fn lines(&mut self, count: usize) -> Vec<Step> {
        let weight = |command: &ListedCommand| match command.name {
            // It has the most forms.
            "j" => 25,
            // Each use may cost a new stage.
            name if FINAL.contains(&name) => 1,
            _ if command.everyday => 6,
            _ => 3,
        };
        let commands = command_table::listed().into_iter();
        let commands = Vec::from_iter(commands.flat_map(|command| vec![command; weight(&command)]));
        let mut line = || match self.0.below(20) {
            0 => Step::Line(format!("{}{}", self.pick(OPENINGS), self.text())),
            1 | 2 => Step::Line(self.text()),
            // Many lines leave no group current, and the next ones would all get the same error.
            3 => Step::Line("!j lobby".to_owned()),
            _ => {
                let command = self.pick(&commands);
                self.command(command)
            }
        };
        (0..count).map(|_| line()).collect()
    }

    /// Returns texts that may mention the second member.
    pub(super) fn notifications(&mut self, count: usize) -> Vec<Step> {
        (0..count).map(|_| Step::Notifying(self.text())).collect()
    }

    /// Returns calls of the program that name a conversation.
    pub(super) fn calls(&mut self, count: usize) -> Vec<Step> {
        let mut call = || {
            let name = if self.0.chance(1, 3) { self.pick(USERS).to_owned() } else { self.group() };
            match self.0.below(3) {
                0 => Step::Send(name),
                1 => Step::Tail(name),
                _ => Step::Start(name),
            }
        };
        (0..count).map(|_| call()).collect()
    }

    /// Returns a use of a command, under any of its names. Some have a wrong argument, or one too many or too few.
    fn command(&mut self, command: ListedCommand) -> Step {
        let name = if self.0.chance(2, 3) { command.name.to_owned() } else { self.pick(&names(command)) };
        let mut words = vec![format!("{}{name}", self.pick(&["!", "!", "/"]))];
        for argument in arguments(command.usage) {
            let is_optional = argument.starts_with('[');
            match self.0.below(20) {
                0 => {}
                1 | 2 => words.push(self.anything()),
                3..10 if is_optional => {}
                _ => words.push(self.argument(argument.trim_matches(['[', ']']))),
            }
        }
        if self.0.chance(1, 12) {
            words.push(self.anything());
        }
        if FINAL.contains(&command.name) { Step::Final(words.join(" ")) } else { Step::Line(words.join(" ")) }
    }

    /// Returns a value for an argument as the usage describes it, such as `GROUP|@USER` or `after NAME`.
    fn argument(&mut self, described: &str) -> String {
        match described {
            "text" => return self.text(),
            "\"JSON string\"" => return serde_json::json!(self.text() + "\n" + &self.text()).to_string(),
            _ => {}
        }
        let form = self.pick(&Vec::from_iter(described.split('|')));
        Vec::from_iter(form.split(' ').map(|word| self.value(word))).join(" ")
    }

    fn value(&mut self, described: &str) -> String {
        if let Some((sign @ ("#" | "@"), rest)) = described.split_at_checked(1) {
            return format!("{sign}{}", self.value(rest).trim_start_matches(sign));
        }
        let words = match described.trim_end_matches('.') {
            "GROUP" => return self.group(),
            "TEXT" if self.0.chance(1, 2) => return self.group(),
            "TEXT" | "WORDS" => return self.text(),
            "COMMAND" => return self.pick(&Vec::from_iter(command_table::names())).to_owned(),
            "USER" | "WHO" | "NAME" => USERS,
            "N" | "CODE" | "DIGITS" => NUMBERS,
            "PATH" => PATHS,
            "FILE" => EXPORTS,
            "ADDR" => ADDRESSES,
            "ID" => IDS,
            "PATTERN" => PATTERNS,
            "EMOJI" => EMOJI,
            "SPEC" => FAULTS,
            unknown if unknown.starts_with(char::is_uppercase) => return self.anything(),
            keyword => return keyword.to_owned(),
        };
        self.pick(words).to_owned()
    }

    fn group(&mut self) -> String {
        let first = self.pick(WORDS);
        match self.0.below(10) {
            0 => first.to_owned(),
            1 => format!("{first} {}", self.pick(WORDS)),
            2 | 3 => format!("{first} {}", self.pick(KEYWORDS)),
            4 => format!("{first}:{}", self.pick(KEYWORDS)),
            _ => self.pick(GROUPS).to_owned(),
        }
    }

    fn text(&mut self) -> String {
        let count = 1 + self.0.below(5);
        Vec::from_iter((0..count).map(|_| self.pick(PIECES))).join(" ")
    }

    /// Returns a word of any kind. It has no value of the stage, of which `!j` would make a different handle on each.
    fn anything(&mut self) -> String {
        let words = self.pick(&[GROUPS, USERS, WORDS, KEYWORDS, KEYWORDS, NUMBERS, PATHS, ADDRESSES, IDS]);
        self.pick(&Vec::from_iter(words.iter().filter(|word| !word.contains('{')))).to_string()
    }

    fn pick<T: Clone>(&mut self, items: &[T]) -> T {
        items[self.0.below(items.len() as u64) as usize].clone()
    }
}

/// Returns all names of a command, as its help lists them.
fn names(command: ListedCommand) -> Vec<String> {
    let help = input::parse(InputText::Whole(format!("!help {}", command.name).as_bytes()));
    let Some(Command::Help { text, .. }) = help else { panic!("!{} has no help", command.name) };
    let others = text.split_once("\nalso: !").into_iter().flat_map(|(_, names)| names.split(", !"));
    others.chain([command.name]).map(str::to_owned).collect()
}

/// Splits the arguments of a usage. One in brackets or in quotation marks may have spaces.
fn arguments(usage: &str) -> impl Iterator<Item = &str> {
    let mut is_enclosed = false;
    let ends_argument = move |c: char| {
        is_enclosed ^= matches!(c, '[' | ']' | '"');
        c == ' ' && !is_enclosed
    };
    usage.split(ends_argument).skip(1)
}
