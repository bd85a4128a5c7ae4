//! Pass phrases for exported keys: from a file, from the environment, or typed at the terminal.

use std::env;
use std::io::{self, IsTerminal as _};
use std::path::{Path, PathBuf};

use clap::Args;
use decury_files::pipe;
use decury_files::small_text::{self, BOM, TextError, trim};
use decury_platform::terminal::Settings;
use thiserror::Error;
use unicode_normalization::UnicodeNormalization as _;

/// The environment variable that may have the pass phrase.
pub(crate) const VARIABLE: &str = "DECURY_PASS_PHRASE";
/// Largest file with a pass phrase, in bytes.
const FILE_MAX: u64 = 1024 * 1024;

/// Asks for a pass phrase, after this text and without showing what is typed. Returns `None` without a terminal.
pub type Ask = dyn Fn(&str) -> io::Result<Option<String>>;

/// The options about pass phrases.
#[derive(Args, Clone, Debug, Default)]
pub struct PassPhraseArgs {
    /// File whose first line is the pass phrase, or - for the input. Without it, the variable DECURY_PASS_PHRASE counts, and otherwise the
    /// program asks at the terminal
    #[arg(long, value_name = "FILE")]
    pass_phrase_file: Option<PathBuf>,
}

/// The reason why there is no usable pass phrase.
#[derive(Debug, Error)]
pub enum PassPhraseError {
    #[error("cannot read the pass phrase from {0}: {1}")]
    File(PathBuf, TextError),
    /// The variable is in an old encoding such as Latin-1.
    #[error("{VARIABLE} is not valid UTF-8; set it in UTF-8, or use --pass-phrase-file FILE")]
    Encoding,
    /// The variable is set, but has no text. That is often a script's mistake, and must not leave a key unprotected.
    #[error("{VARIABLE} is empty or has only blanks; give it the pass phrase, or unset it")]
    Blank,
    #[error("the first line of {0} is empty; it must be the pass phrase")]
    Empty(PathBuf),
    /// Both inputs differ.
    #[error("the two pass phrases differ; nothing was written")]
    Different,
    /// A protected file needs a pass phrase, and there is no terminal to ask at.
    #[error("{0} needs a pass phrase; use --pass-phrase-file FILE or the variable {VARIABLE}")]
    Missing(PathBuf),
    /// The terminal cannot be used.
    #[error("cannot ask for the pass phrase: {0}")]
    Terminal(io::Error),
}

/// A pass phrase as its source has it.
struct GivenPhrase {
    /// The phrase without the invisible characters that an editor may have put around it.
    meant: String,
    /// The phrase with them, as release 0.1 has read it.
    verbatim: String,
}

/// The sources count in this order: the file, the variable, and the terminal.
impl PassPhraseArgs {
    /// Returns the pass phrase for a new file, or `None` if it stays open.
    pub fn for_export(&self, file: &Path, ask: &Ask) -> Result<Option<String>, PassPhraseError> {
        if let Some(phrase) = self.given()? {
            return self.not_empty(phrase.meant).map(Some);
        }
        let question = format!("pass phrase for {} (empty for none): ", file.display());
        let typed = ask(&question).map_err(PassPhraseError::Terminal)?;
        let Some(phrase) = typed.filter(|phrase| !phrase.is_empty()) else {
            return Ok(None);
        };
        match ask("the same again: ").map_err(PassPhraseError::Terminal)? {
            Some(again) if again == phrase => Ok(Some(phrase)),
            _ => Err(PassPhraseError::Different),
        }
    }

    /// Returns the spellings that the pass phrase of a sealed file may have, the most likely first.
    ///
    /// The user cannot see the differences: release 0.1 has sealed files with the byte order mark or the carriage return
    /// of the phrase's source, and systems compose accents in two ways.
    pub fn for_import(&self, file: &Path, ask: &Ask) -> Result<Vec<String>, PassPhraseError> {
        let given = match self.given()? {
            Some(GivenPhrase { meant, verbatim }) if verbatim.is_empty() => {
                GivenPhrase { meant: self.not_empty(meant)?, verbatim }
            }
            Some(phrase) => phrase,
            None => {
                let question = format!("pass phrase for {}: ", file.display());
                let typed = ask(&question).map_err(PassPhraseError::Terminal)?;
                let verbatim = typed.ok_or_else(|| PassPhraseError::Missing(file.to_owned()))?;
                GivenPhrase { meant: as_meant(&verbatim), verbatim }
            }
        };
        Ok(given.spellings())
    }

    fn given(&self) -> Result<Option<GivenPhrase>, PassPhraseError> {
        let Some(path) = &self.pass_phrase_file else {
            let Some(value) = env::var_os(VARIABLE) else {
                return Ok(None);
            };
            let verbatim = value.into_string().map_err(|_| PassPhraseError::Encoding)?;
            return Ok(Some(GivenPhrase { meant: as_meant(&verbatim), verbatim }));
        };
        let unreadable = |error| PassPhraseError::File(pipe::input_name(path), error);
        let bytes = small_text::read_bytes(path, FILE_MAX).map_err(unreadable)?;
        let first_line = |text: &str| text.lines().next().unwrap_or_default().to_owned();
        let meant = as_meant(&first_line(&small_text::decode(&bytes).map_err(unreadable)?));
        Ok(Some(GivenPhrase { meant, verbatim: first_line(str::from_utf8(&bytes).unwrap_or_default()) }))
    }

    fn not_empty(&self, phrase: String) -> Result<String, PassPhraseError> {
        match &self.pass_phrase_file {
            _ if !phrase.is_empty() => Ok(phrase),
            Some(path) => Err(PassPhraseError::Empty(pipe::input_name(path))),
            None => Err(PassPhraseError::Blank),
        }
    }
}

impl GivenPhrase {
    fn spellings(self) -> Vec<String> {
        let GivenPhrase { meant, verbatim } = self;
        let (composed, decomposed) = (meant.nfc().collect(), meant.nfd().collect());
        let (marked, with_return) = (format!("{BOM}{meant}"), format!("{meant}\r"));
        let mut spellings = Vec::new();
        for spelling in [meant, verbatim, composed, decomposed, marked, with_return] {
            if !spelling.is_empty() && !spellings.contains(&spelling) {
                spellings.push(spelling);
            }
        }
        spellings
    }
}

/// Returns the spellings that a pass phrase may have had, as [`PassPhraseArgs::for_import`] does for one from a screen.
pub(crate) fn spellings(typed: &str) -> Vec<String> {
    GivenPhrase { meant: as_meant(typed), verbatim: typed.to_owned() }.spellings()
}

/// Removes the blanks around a phrase, and makes a no-break space from a web page the one that the user would type.
fn as_meant(phrase: &str) -> String {
    trim(phrase).replace('\u{a0}', " ")
}

/// Asks at the terminal, if the input is one.
pub fn ask(question: &str) -> io::Result<Option<String>> {
    if !io::stdin().is_terminal() {
        return Ok(None);
    }
    // `rpassword` hides the input only after the question, but a quick user types before that.
    let visible = Settings::read()?;
    visible.without_echo().apply()?;
    let answer = rpassword::prompt_password(question);
    visible.apply()?;
    answer.map(Some)
}
