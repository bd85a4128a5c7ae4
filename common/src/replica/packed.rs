//! Requests as they stand in an entry, one after the other.

use ring::digest::{SHA256, digest};
use serde::{Deserialize, Serialize};

/// A hash of a caller's name.
pub(super) type Caller = [u8; 16];

/// The name of a command that takes effect once, however often it is submitted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CommandId {
    pub(super) caller: Caller,
    pub(super) number: u64,
}

impl CommandId {
    /// Names a caller's command.
    pub fn new(caller: &str, number: u64) -> CommandId {
        let hash = digest(&SHA256, caller.as_bytes());
        CommandId { caller: hash.as_ref().first_chunk().copied().unwrap_or_default(), number }
    }
}

/// One request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
pub(super) enum Packed<'a> {
    Barrier,
    Command(&'a [u8]),
    Once(CommandId, &'a [u8]),
}

impl<'a> Packed<'a> {
    pub(super) fn append_to(self, packed: &mut Vec<u8>) {
        // Serde would write a slice byte by byte. Writing to a vector cannot fail.
        _ = match self {
            Packed::Barrier => postcard::to_io(&0_u8, &mut *packed),
            Packed::Command(command) => postcard::to_io(&(1_u8, command.len()), &mut *packed),
            Packed::Once(id, command) => postcard::to_io(&(2_u8, id, command.len()), &mut *packed),
        };
        packed.extend_from_slice(self.command().unwrap_or_default());
    }

    pub(super) fn command(self) -> Option<&'a [u8]> {
        match self {
            Packed::Barrier => None,
            Packed::Command(command) | Packed::Once(_, command) => Some(command),
        }
    }

    pub(super) fn id(self) -> Option<CommandId> {
        match self {
            Packed::Once(id, _) => Some(id),
            Packed::Barrier | Packed::Command(_) => None,
        }
    }

    fn take(packed: &mut &'a [u8]) -> Option<Packed<'a>> {
        let (request, rest) = postcard::take_from_bytes(packed).ok()?;
        *packed = rest;
        Some(request)
    }
}

pub(super) fn unpack(mut packed: &[u8]) -> impl Iterator<Item = Packed<'_>> {
    std::iter::from_fn(move || Packed::take(&mut packed))
}

/// Whether these bytes are requests and nothing else.
pub(super) fn is_whole(mut packed: &[u8]) -> bool {
    while Packed::take(&mut packed).is_some() {}
    packed.is_empty()
}
