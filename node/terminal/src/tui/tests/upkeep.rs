//! The menu's entries for notifications, computers and backups.

use decury_model::{DeviceCode, DeviceNotice, PairingSecret, PassPhrase, Upkeep};

use super::*;

/// Opens the menu, and chooses these entries in turn.
fn choose(stage: &mut Stage, labels: &[&str]) {
    stage.key(KeyCode::Function(3));
    for label in labels {
        let Some(Overlay::Menu(menu)) = &stage.app.overlay else { panic!("{}", stage.screen()) };
        let index = menu.items.iter().position(|(it, _)| it.starts_with(label)).expect(label);
        for _ in 0..index {
            stage.key(KeyCode::Down);
        }
        stage.key(KeyCode::Enter);
    }
}

fn parsed(line: &str) -> Command {
    decury_model::input::parse(decury_model::input::line_reader::InputText::Whole(line.as_bytes())).unwrap()
}

#[test]
fn notifications_are_chosen_for_the_open_conversation() {
    let mut stage = Stage::after(1);
    choose(&mut stage, &["Notifications", "Off"]);
    assert_eq!(*stage.last_command(), parsed("!notify off #camp"));
}

#[test]
fn a_backup_needs_the_same_pass_phrase_twice_and_never_shows_it() {
    let mut stage = Stage::after(1);
    choose(&mut stage, &["Computers and backups", "Make a backup"]);
    stage.types("sesame");
    stage.lacks("sesame");
    stage.types("\rsesam\r");
    stage.shows("differ");
    assert!(!stage.lines.iter().any(|line| matches!(line.command, Command::Upkeep(_))));

    choose(&mut stage, &["Computers and backups", "Make a backup"]);
    stage.types("sesame\rsesame\r");
    let file = PathBuf::from("Downloads").join("ann-2026-07-14-105400.decury");
    assert_eq!(*stage.last_command(), Command::Upkeep(Upkeep::Backup(file, PassPhrase("sesame".into()))));
    assert!(!stage.outputs.iter().any(|output| format!("{output:?}").contains("sesame")));
}

#[test]
fn a_backup_is_restored_from_a_typed_path() {
    let mut stage = Stage::after(1);
    choose(&mut stage, &["Computers and backups", "Restore a backup"]);
    stage.types("my backup.decury\r\r");
    let task = Upkeep::Restore("my backup.decury".into(), PassPhrase::default());
    assert_eq!(*stage.last_command(), Command::Upkeep(task));
}

#[test]
fn the_line_for_a_new_computer_stays_until_that_one_asks() {
    let mut stage = Stage::after(1);
    choose(&mut stage, &["Computers and backups", "Add a computer"]);
    assert_eq!(*stage.last_command(), parsed("!device"));
    let re = stage.lines.last().unwrap().re;
    let code = DeviceCode::new(Incarnation(1), user("ann"), &[], PairingSecret([1; 16]));
    stage.hears(SessionEvent::Notice { re, notice: DeviceNotice::Code(Box::new(code)).into() });
    stage.says("bob", "meanwhile");
    stage.shows("decury 'decury:");
    stage.is_told(DeviceNotice::Asking(None).into());
    stage.types("123456\r");
    assert_eq!(*stage.last_command(), parsed("!device 123456"));
}

#[test]
fn a_text_outside_of_a_group_leaves_the_line_free_for_a_command() {
    let mut stage = Stage::new(None);
    stage.types("hello\r");
    stage.shows("not sent");
    stage.types("!j camp\r");
    assert_eq!(*stage.last_command(), parsed("!j camp"));
}
