//! The two names of one program.

/// The name under which the program runs. It decides the defaults.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, strum::Display)]
#[strum(serialize_all = "lowercase")]
pub enum Program {
    /// Does only what its options say, and looks for a tracker on this computer.
    #[default]
    Node,
    /// Finds others nearby, and remembers its settings.
    Decury,
}
