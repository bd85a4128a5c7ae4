//! The application's part of a replica.

use std::io::{self, Read, Write};
use std::time::Duration;

use serde::Serialize;
use serde::de::DeserializeOwned;

/// A command's place and time. It is the same at every member, and when a restart applies the command again.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct CommandStamp {
    /// A number that rises with every command, with gaps. It can serve as an id or a fencing token, until it begins anew as
    /// [terms](crate::ReplicaInfo::term) do.
    ///
    /// Its lowest 16 bits are the command's place in its entry, and the others are the index of that entry,
    /// which [`Replica::changed`](crate::Replica::changed) and [`ReplicaInfo`](crate::ReplicaInfo) use.
    pub index: u64,
    /// The time since 1970 at which the command was sent, by the median of the members' clocks. It never goes back.
    pub time: Duration,
}

/// A state that changes only through commands. A [`Replica`](crate::Replica) keeps a copy of it at each member.
pub trait StateMachine: Sized {
    /// A change, of at most 65,000 bytes. It travels in the format of `postcard`, which does not describe itself: add
    /// new variants at the end, and raise the [version](crate::ReplicaOptions::version). Every member applies
    /// what it decodes, so a field that serde skips has its default.
    type Command: Serialize + DeserializeOwned;
    /// The answer to a command. Only the member that submitted it gets it.
    type Output;

    /// Changes the state.
    ///
    /// Every member runs this for the same commands in the same order, and must come to the same state. So it must not
    /// depend on clocks, random numbers, files or the order of a hash map. [`StateMachine::before_apply`] has a time
    /// that all agree on. A panic stops the replica at every member, and again at each start from a directory until the
    /// program is corrected. So return failures as outputs.
    fn apply(&mut self, command: Self::Command) -> Self::Output;

    /// Tells the state the index and the time of the command that it is about to apply.
    ///
    /// Raise the [version](crate::ReplicaOptions::version) when a program that has run before begins to use them.
    fn before_apply(&mut self, stamp: CommandStamp) {
        _ = stamp;
    }

    /// Encodes the output of a command of [`submit_once`](crate::Replica::submit_once), so that a repeat gets it too.
    ///
    /// Every member keeps the bytes, also in its directory. By default, nothing is kept.
    fn save_output(&self, output: &Self::Output) -> Option<Vec<u8>> {
        _ = output;
        None
    }

    /// Decodes what [`StateMachine::save_output`] has returned.
    fn load_output(&self, saved: &[u8]) -> Option<Self::Output> {
        _ = saved;
        None
    }

    /// Writes the whole state, in any format and of any size, for the directory or a member that lacks it.
    ///
    /// # Errors
    ///
    /// After an error or a panic this replica continues, unless its directory is still empty. A member that has asked
    /// for the state asks another one, and stops if all fail.
    fn save(&self, to: &mut dyn Write) -> io::Result<()>;

    /// Reads what [`StateMachine::save`] has written.
    ///
    /// # Errors
    ///
    /// An error stops this replica.
    fn load(from: &mut dyn Read) -> io::Result<Self>;

    /// Replaces this state with a saved one. Override it to keep what is not replicated, such as a channel.
    ///
    /// # Errors
    ///
    /// As for [`StateMachine::load`].
    fn replace_with_saved(self, from: &mut dyn Read) -> io::Result<Self> {
        drop(self);
        Self::load(from)
    }

    /// Surrounds the commands of one entry. A binding takes its interpreter's lock here, once for all of them.
    #[doc(hidden)]
    fn around_entry<T>(apply_all: impl FnOnce() -> T) -> T {
        apply_all()
    }

    /// Prepares the output of this member's own command for its caller, before the next command is applied.
    ///
    /// A binding copies it here if its language lets an output refer to the state.
    #[doc(hidden)]
    fn hand_over(&self, output: Self::Output) -> Self::Output {
        output
    }
}
