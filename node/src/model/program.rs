//! The two names of one program.

/// The name under which the program runs. It decides the defaults.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Program {
    /// Does only what its options say, and looks for a tracker on this computer.
    #[default]
    Node,
    /// Finds others nearby, and remembers its settings.
    Decury,
}

impl std::fmt::Display for Program {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Program::Node => "node",
            Program::Decury => "decury",
        })
    }
}
