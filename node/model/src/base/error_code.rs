//! Error codes, as programs read them.

use serde::Serialize;

/// The reason why a line or a task of the node failed. Programs read the names of the variants.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum ErrorCode {
    /// Unknown command, or a wrong argument.
    BadCommand,
    /// The name is not valid.
    BadName,
    /// The text is not valid UTF-8.
    BadText,
    /// The message is too long.
    TooLong,
    /// The line would be a command without its stray characters.
    LooksLikeCommand,
    /// The text is an invitation, or has a secret one in it.
    LooksLikeInvitation,
    /// There is no current group.
    NoCurrentGroup,
    /// The group is unknown.
    NoSuchGroup,
    /// The user is unknown.
    NoSuchUser,
    /// The file is unknown or cannot be read.
    NoSuchFile,
    /// Too many messages wait for a user who is away.
    MailboxFull,
    /// The user is known, but not online.
    NotHere,
    /// This node is not in the group.
    NotAMember,
    /// The group is secret, and this node has no invitation.
    NotInvited,
    /// The message is not stored here, or is withdrawn.
    NoSuchMessage,
    /// The user is not entitled to this.
    NotAllowed,
    /// Users can only be removed from a secret group whose founder is known.
    NotSecret,
    /// The page cannot be served.
    WebUnavailable,
    /// This node is in the group already, or is still leaving it.
    AlreadyJoined,
    /// The group has ten members.
    GroupFull,
    /// This node is in as many groups as possible.
    TooManyGroups,
    /// This node is trying as many peer addresses as possible.
    TooManyPeers,
    /// The group's members did not answer.
    Unreachable,
    /// Another user is signed in with this name.
    NameTaken,
    /// A tracker has changed its key.
    KeyMismatch,
    /// The tracker is closed, and this node has no token.
    TokenNeeded,
    /// The tracker is closed, and has another token.
    WrongToken,
    /// The tracker's operator has banned the user.
    Banned,
    /// Too many messages are waiting to be sent.
    Busy,
    TrackerUnavailable,
    /// The store cannot be read.
    StoreUnavailable,
    /// The node ended before this was done.
    Abandoned,
}
