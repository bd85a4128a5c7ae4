//! The reader of paths as people type, paste or drop them, for options, variables, configuration and commands.
//!
//! It understands `~`, a variable at the beginning as in `$HOME/a`, a shell's quotes and backslashes, and `file://`
//! URLs. Any of these may also be part of a real name, so a file that exists under the text as typed is always meant.

use std::ffi::{OsStr, OsString};
use std::io;
use std::path::{Path, PathBuf};

use percent_encoding::percent_decode_str;
use thiserror::Error;

use crate::platform::path_of_url;
use crate::small_text::{in_quotes, trim};

/// The reason why a text names no path.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum BadPath {
    /// There are only blanks or quotes.
    #[error("the path is empty")]
    Empty,
    /// The path begins with a variable that is not set, or with `~` while there is no home directory.
    #[error("the variable {0} is not set; write the whole path")]
    Unset(String),
    /// The path begins with `~USER`.
    #[error("{0} is not expanded, only ~ is; write the whole path")]
    OtherHome(String),
    /// The text is the URL of something that is not on this computer.
    #[error("this URL names no file on this computer")]
    Remote,
    /// Several files were dropped at once.
    #[error("these are {0} paths; name one at a time")]
    Several(usize),
}

/// Returns the path that a text means, from the root directory on.
pub fn absolute(typed: impl AsRef<OsStr>) -> io::Result<PathBuf> {
    crate::lasting_path(&read(typed).map_err(|bad| io::Error::new(io::ErrorKind::InvalidInput, bad))?)
}

/// Returns the path that a text means. The file need not exist.
pub fn read(typed: impl AsRef<OsStr>) -> Result<PathBuf, BadPath> {
    read_with(typed.as_ref(), &exists)
}

/// Returns the path that a text means to a program with another working directory.
pub fn read_in(directory: &Path, typed: impl AsRef<OsStr>) -> Result<PathBuf, BadPath> {
    Ok(directory.join(read_with(typed.as_ref(), &|path| exists(&directory.join(path)))?))
}

fn read_with(typed: &OsStr, exists: &dyn Fn(&Path) -> bool) -> Result<PathBuf, BadPath> {
    let variable = |name: &str| match name {
        "HOME" => std::env::home_dir(),
        name => std::env::var_os(name).filter(|value| !value.is_empty()).map(PathBuf::from),
    };
    match typed.to_str() {
        Some(text) => Surroundings { variable: &variable, exists }.read(text),
        None => match (Path::new(typed).strip_prefix("~"), variable("HOME")) {
            (Ok(rest), Some(home)) => Ok(home.join(rest)),
            _ => Ok(typed.into()),
        },
    }
}

/// Like [`read`], for the value of an option.
///
/// Release 0.1 took `~/chat` for a directory named `~`. Data that it has stored there stays in use.
pub fn of_option(typed: OsString) -> Result<PathBuf, BadPath> {
    if Path::new(&typed).starts_with("~") && exists(Path::new(&typed)) {
        Ok(typed.into())
    } else {
        read(typed)
    }
}

fn exists(path: &Path) -> bool {
    path.symlink_metadata().is_ok()
}

/// The parts of the system that decide what a text means.
struct Surroundings<'a> {
    variable: &'a dyn Fn(&str) -> Option<PathBuf>,
    exists: &'a dyn Fn(&Path) -> bool,
}

impl Surroundings<'_> {
    fn read(&self, typed: &str) -> Result<PathBuf, BadPath> {
        if !Path::new(typed).starts_with("~") && (self.exists)(Path::new(typed)) {
            return Ok(typed.into());
        }
        let text = trim(typed);
        // The empty quotes keep a `#` at the beginning from starting a comment.
        let words = shlex::split(&format!("''{text}")).unwrap_or_default();
        let word = match &words[..] {
            [word] => Some(word.as_str()),
            _ => None,
        };
        let readings = [Some(text), word, in_quotes(text)];
        let paths = || readings.into_iter().flatten().filter_map(|reading| self.expand(reading).ok());
        if let Some(path) = paths().find(|path| (self.exists)(path)) {
            return Ok(path);
        }
        if words.len() > 1
            && words.iter().all(|word| self.expand(word).is_ok_and(|path| (self.exists)(&path)))
        {
            return Err(BadPath::Several(words.len()));
        }
        // It is a new file. Its directory may still tell which reading is right.
        let likely = self.expand(word.filter(|_| is_quoted(text)).or(in_quotes(text)).unwrap_or(text))?;
        let has_directory = |path: &PathBuf| path.parent().is_some_and(self.exists);
        Ok(std::iter::once(likely.clone()).chain(paths()).find(has_directory).unwrap_or(likely))
    }

    /// Converts a URL, or replaces `~` or a variable at the beginning.
    fn expand(&self, text: &str) -> Result<PathBuf, BadPath> {
        if let Some(path) = of_url(text) {
            return path;
        }
        let (first, rest) = text.split_once(std::path::is_separator).unwrap_or((text, ""));
        let is_name = |name: &&str| {
            name.starts_with(|c: char| c.is_ascii_alphabetic())
                && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_')
        };
        let braced = first.strip_prefix("${").and_then(|name| name.strip_suffix('}'));
        let name = match braced.or(first.strip_prefix('$')).filter(is_name) {
            Some(name) => name,
            None if first == "~" => "HOME",
            None if text.is_empty() => return Err(BadPath::Empty),
            None if first != text && first.strip_prefix('~').filter(is_name).is_some() => {
                return self.literal(first, text).ok_or_else(|| BadPath::OtherHome(first.to_owned()));
            }
            None => return Ok(text.into()),
        };
        match (self.variable)(name) {
            Some(directory) if rest.is_empty() => Ok(directory),
            Some(directory) => Ok(directory.join(rest.trim_start_matches(std::path::is_separator))),
            None => self.literal(first, text).ok_or_else(|| BadPath::Unset(name.to_owned())),
        }
    }

    /// Returns a path as it is, if its `first` part exists under that odd name.
    fn literal(&self, first: &str, path: &str) -> Option<PathBuf> {
        (self.exists)(Path::new(first)).then(|| path.into())
    }
}

/// Whether a text that a shell reads as one word was written for a shell, unlike `rock'n'roll` or `dir\file`.
fn is_quoted(text: &str) -> bool {
    let has_quotes = ['\'', '"'].into_iter().any(|quote| {
        text.starts_with(quote) || (text.ends_with(quote) && text.contains(&format!("/{quote}")))
    });
    let mut escaped = text.split('\\').skip(1).peekable();
    has_quotes || (escaped.peek().is_some() && escaped.all(|rest| !rest.starts_with(char::is_alphanumeric)))
}

/// Returns the path of a URL (RFC 8089), or `None` if the text is no URL.
fn of_url(text: &str) -> Option<Result<PathBuf, BadPath>> {
    let (scheme, rest) = text.split_once(':')?;
    if !scheme.eq_ignore_ascii_case("file") {
        let is_url = rest.starts_with("//") && scheme.chars().all(|c| c.is_ascii_alphabetic());
        return is_url.then_some(Err(BadPath::Remote));
    }
    let path = match rest.strip_prefix("//") {
        Some(rest) => match rest.split_at(rest.find('/')?) {
            (host, path) if host.is_empty() || is_this_computer(host) => path,
            _ => return Some(Err(BadPath::Remote)),
        },
        None => Some(rest).filter(|path| path.starts_with('/'))?,
    };
    Some(Ok(path_of_url(percent_decode_str(path).collect())))
}

/// `ls --hyperlink` and some terminals put the computer's name into a URL.
fn is_this_computer(host: &str) -> bool {
    let own = || crate::small_text::read(Path::new("/proc/sys/kernel/hostname"), 256);
    host.eq_ignore_ascii_case("localhost") || own().is_ok_and(|own| trim(&own).eq_ignore_ascii_case(host))
}

#[cfg(test)]
mod tests {
    use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;

    /// Reads a text on a computer with these files and their directories, where the home directory is `/home/ann`.
    fn read_among(files: &[&str], typed: &str) -> Result<PathBuf, BadPath> {
        let variable = |name: &str| (name == "HOME").then(|| "/home/ann".into());
        let exists =
            |path: &Path| path != Path::new("") && files.iter().any(|file| Path::new(file).starts_with(path));
        Surroundings { variable: &variable, exists: &exists }.read(typed)
    }

    #[test]
    fn a_new_path_is_read_as_it_was_meant() {
        for (typed, meant) in [
            ("~", "/home/ann"),
            ("~/chat", "/home/ann/chat"),
            ("~//chat\r", "/home/ann/chat"),
            ("$HOME/chat", "/home/ann/chat"),
            ("\"${HOME}/my chat\"", "/home/ann/my chat"),
            ("'~/my chat' ", "/home/ann/my chat"),
            ("~/'my chat'", "/home/ann/my chat"),
            ("~/'my files'/new", "/home/ann/my files/new"),
            ("“my chat”", "my chat"),
            ("#1\\ \\(new\\)", "#1 (new)"),
            ("'it'\\''s'", "it's"),
            ("file:///a%20b/%C3%A9", "/a b/é"),
            ("FILE://localhost/a", "/a"),
            ("file:/a", "/a"),
        ] {
            assert_eq!(read_among(&["/home/ann/my files"], typed), Ok(meant.into()), "{typed}");
        }
        for plain in
            [":memory:", "my notes", "rock'n'roll", "it's", "a\\b", "~$a.docx", "a~", "$5", "file:a", "a%20b"]
        {
            assert_eq!(read_among(&[], plain), Ok(plain.into()));
        }
    }

    #[test]
    fn a_text_that_names_no_path_is_refused_with_its_cause() {
        for (typed, bad) in [
            (" ", BadPath::Empty),
            ("''", BadPath::Empty),
            ("$DATA/chat", BadPath::Unset("DATA".to_owned())),
            ("~bob/chat", BadPath::OtherHome("~bob".to_owned())),
            ("file://elsewhere.example/a", BadPath::Remote),
            ("smb://server/a", BadPath::Remote),
            ("'/a b' /c ", BadPath::Several(2)),
        ] {
            assert_eq!(read_among(&["/a b", "/c"], typed), Err(bad), "{typed}");
        }
    }

    /// Returns the ways in which terminals and file managers insert the file `name` in the root directory.
    fn notations(name: &str) -> [String; 4] {
        let escape = |special: fn(char) -> bool| -> String {
            name.chars().flat_map(|c| special(c).then_some('\\').into_iter().chain([c])).collect()
        };
        [
            format!("'/{}' ", name.replace('\'', "'\\''")),
            format!("\"/{}\"", escape(|c| "\"\\$`".contains(c))),
            format!("/{}", escape(|c| c.is_ascii() && !c.is_alphanumeric())),
            format!("file:///{}\r\n", utf8_percent_encode(name, NON_ALPHANUMERIC)),
        ]
    }

    const NAME: &str = "[a-c '\"\\\\$~#%()&;*é日“”]{0,10}[a-c'\")é]";

    proptest! {
        #![proptest_config(ProptestConfig {
            rng_seed: RngSeed::Fixed(1),
            failure_persistence: None,
            ..ProptestConfig::default()
        })]

        #[test]
        fn a_dropped_file_is_found_in_every_notation(name in NAME) {
            let path = format!("/{name}");
            for typed in notations(&name) {
                prop_assert_eq!(read_among(&[&path], &typed), Ok(path.clone().into()), "{}", typed);
            }
        }

        #[test]
        fn a_new_file_in_quotes_or_as_a_url_gets_its_name(name in NAME) {
            let [single, double, _, url] = notations(&name);
            for typed in [single, double, url] {
                prop_assert_eq!(read_among(&["/other"], &typed), Ok(format!("/{name}").into()), "{}", typed);
            }
        }

        #[test]
        fn a_file_that_exists_as_typed_is_meant(name in NAME, other in NAME) {
            prop_assert_eq!(read_among(&[&other, &name], &name), Ok(name.into()));
        }

        #[test]
        fn no_text_makes_a_directory_named_tilde(quote in "['\"]?", rest in "(/[a-c ]{0,4}){0,3}") {
            let path = read_among(&[], &format!("{quote}~{rest}{quote}"));
            prop_assert!(path.as_ref().is_ok_and(|path| path.starts_with("/home/ann")), "{:?}", path);
        }

        #[test]
        fn any_text_gives_a_path_or_a_cause(typed in "(file:|~|\\$|/|'|\\\\|%|\\PC){0,12}") {
            prop_assert_ne!(read_among(&["/a"], &typed), Ok(PathBuf::new()));
        }
    }
}
