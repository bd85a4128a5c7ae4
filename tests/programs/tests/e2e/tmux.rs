//! A test's own tmux server. Its terminals join and split rows when their width changes, as most terminals do.

use std::path::PathBuf;
use std::process::Command;
use std::thread;
use std::time::{Duration, Instant};

use crate::harness::TestWorld;
use crate::process::{PATIENCE, program};

/// The server with one session. It ends with the test.
pub(crate) struct Tmux {
    directory: PathBuf,
    pub(crate) session: String,
}

impl Tmux {
    pub(crate) fn new(world: &TestWorld) -> Tmux {
        let directory = world.data("tmux");
        std::fs::create_dir_all(&directory).unwrap();
        Tmux { directory, session: String::new() }
    }

    /// Returns a command that uses this server, without Decury's environment variables.
    pub(crate) fn command(&self, program_name: &str) -> Command {
        let mut command = Command::new(program_name);
        program("node").get_envs().for_each(|(variable, _)| _ = command.env_remove(variable));
        command.env("XDG_CONFIG_HOME", "/dev/null");
        command.env("TMUX_TMPDIR", &self.directory).env("TMPDIR", &self.directory).env_remove("TMUX");
        command
    }

    /// Runs a command of tmux, and returns its output.
    pub(crate) fn says(&self, arguments: &[&str]) -> String {
        let output = self.command("tmux").args(arguments).output().unwrap();
        String::from_utf8_lossy(&output.stdout).into_owned()
    }

    /// Presses keys in a pane. A name such as `Home` is a key, and anything else is text.
    pub(crate) fn press(&self, pane: u32, keys: &[&str]) {
        let pane = format!("{}.{pane}", self.session);
        self.says(&[&["send-keys", "-t", &pane], keys].concat());
    }

    /// Waits until this program is in the foreground of a pane. Earlier keys may be lost.
    pub(crate) fn runs(&self, pane: u32, program: &str) {
        let pane = format!("{}.{pane}", self.session);
        let deadline = Instant::now() + PATIENCE;
        let running = || self.says(&["display-message", "-p", "-t", &pane, "#{pane_current_command}"]);
        while running().trim() != program {
            assert!(Instant::now() < deadline, "{program} is not in the foreground, but {}", running());
            thread::sleep(Duration::from_millis(20));
        }
    }

    /// Waits until a pane shows this text, on the screen or scrolled out of it. Returns everything there.
    pub(crate) fn shows(&self, pane: u32, words: &str) -> String {
        let pane = format!("{}.{pane}", self.session);
        let deadline = Instant::now() + PATIENCE;
        loop {
            let screen = self.says(&["capture-pane", "-p", "-J", "-S", "-", "-t", &pane]);
            if screen.contains(words) {
                return screen;
            }
            assert!(Instant::now() < deadline, "pane {pane} does not show {words:?}:\n{screen}");
            thread::sleep(Duration::from_millis(20));
        }
    }
}

impl Drop for Tmux {
    fn drop(&mut self) {
        self.says(&["kill-server"]);
    }
}
