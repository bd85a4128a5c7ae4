//! The menu about the user's computers, key and backups, and the questions that it leads to.

use decury_files::typed_path;
use decury_model::{Command, PassPhrase, Sentence, Upkeep};

use super::App;
use super::overlay::{Action, Kind, Menu, Question};

pub(super) fn menu() -> Menu {
    let new_key = "Replace your key? Do that if a computer was lost or stolen. Your other computers get nothing more until you \
                   add them again, and your friends must accept the new key.";
    let items = [
        ("Add a computer", Action::Run("!device".to_owned())),
        ("Confirm a new computer", Action::Ask(Question::Digits)),
        ("Make a backup", Action::Ask(Question::NewPassPhrase)),
        ("Restore a backup", Action::Ask(Question::BackupFile)),
        ("Replace my key", Action::Confirm(new_key.to_owned(), "!newkey".to_owned())),
    ];
    Menu::new(
        Kind::Plain,
        "Computers and backups",
        "",
        items.map(|(label, action)| (label.to_owned(), action)).into(),
    )
}

impl App {
    pub(super) fn ask(&mut self, question: Question) {
        let (title, intro) = match question {
            Question::Digits => (
                "A new computer",
                "Type the six digits that it shows. It then gets your key and your messages.",
            ),
            Question::NewPassPhrase => (
                "Make a backup",
                "Choose a pass phrase. Without one, anyone who has the file can act as you.",
            ),
            Question::SameAgain(_) => ("Make a backup", "Repeat the pass phrase."),
            Question::BackupFile => ("Restore a backup", "Type the path of the file."),
            Question::PassPhraseOf(_) => (
                "Restore a backup",
                "Type its pass phrase, if it has one. Decury then restarts with the backup, and keeps your present data aside.",
            ),
        };
        let is_secret = !matches!(question, Question::Digits | Question::BackupFile);
        self.question = Some(question);
        self.show(Menu::new(Kind::Question { is_secret }, title, intro, Vec::new()));
    }

    pub(super) fn take_typed_answer(&mut self, text: String) {
        match self.question.take() {
            Some(Question::Digits) if text.trim().is_empty() => self.ask(Question::Digits),
            Some(Question::Digits) => self.run(&format!("!device {text}")),
            Some(Question::NewPassPhrase) if text.is_empty() => self.back_up(PassPhrase::default()),
            Some(Question::NewPassPhrase) => self.ask(Question::SameAgain(PassPhrase(text))),
            Some(Question::SameAgain(phrase)) if phrase.0 == text => self.back_up(phrase),
            Some(Question::SameAgain(_)) => {
                self.complain(Sentence::words("the two pass phrases differ, so no backup was made"))
            }
            Some(Question::BackupFile) => match typed_path::read_in(&self.directory, text.trim()) {
                Ok(path) => self.ask(Question::PassPhraseOf(path)),
                Err(error) => self.complain(Sentence::words(error.to_string())),
            },
            Some(Question::PassPhraseOf(path)) => {
                self.submit(Command::Upkeep(Upkeep::Restore(path, PassPhrase(text))));
                self.say(Sentence::words("checking the backup"));
            }
            None => {}
        }
    }

    fn back_up(&mut self, phrase: PassPhrase) {
        let folder = match (self.downloads)() {
            Ok(folder) => folder,
            Err(error) => {
                return self.complain(Sentence::words(format!("cannot use the download folder: {error}")));
            }
        };
        let user = self.state.model.me().map(|user| user.to_string()).unwrap_or_default();
        let time = self.state.local(self.state.now).strftime("%Y-%m-%d-%H%M%S");
        self.submit(Command::Upkeep(Upkeep::Backup(folder.join(format!("{user}-{time}.decury")), phrase)));
        self.say(Sentence::words("writing the backup"));
    }
}
