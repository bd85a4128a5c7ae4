//! The reasons why a replica refuses a request, or stops.

use thiserror::Error;

use crate::base::id::UserName;
use crate::base::limits::MEMBERS_MAX;

/// The reason why a replica cannot commit now.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum NoQuorum {
    /// The members are finding each other, or electing a leader.
    #[error("the group is still forming; check that every voter in it runs a replica")]
    Forming,
    /// No more than half of the voters are in reach.
    #[error(
        "only {present} of {voters} voters are in reach; start the others, even empty, or check their peers and keys"
    )]
    #[non_exhaustive]
    Minority {
        /// The number of voters in reach.
        present: usize,
        /// The number of all voters.
        voters: usize,
    },
    /// Some members were started with another list of voters.
    #[error("the members have different lists of voters; give all the same one")]
    OtherVoters,
    /// No voter in reach has applied a command. One that is missing may have.
    #[error(
        "the first start needs all voters, because a missing one may have the state; start or reconnect the others \
         (`recover` begins without them, and gives up what they have)"
    )]
    FirstStart,
    /// So many voters have restarted or are out of reach that the others may lack acknowledged commands.
    #[error(
        "too few voters in reach have kept the state; reconnect those that have (`recover` continues with the \
         newest copy in reach, and may lose acknowledged commands)"
    )]
    Forgotten,
    /// This member, or one that a majority needs, is loading the state.
    #[error("a member is still loading the state; try again")]
    CatchingUp,
    /// The group is whole, but does not move.
    #[error("the group is overloaded, or a member is stuck; try again")]
    Slow,
    /// Some members have another [version](crate::ReplicaOptions::version).
    #[error("some members run another version of this program; finish the upgrade")]
    OtherVersion,
    /// Other members hold a state from another first start, or have committed other commands than this one. Neither state
    /// replaces the other.
    #[error(
        "other members hold a different state, from another first start or an old directory; choose the right one, \
         and start the members that have the other one empty"
    )]
    OtherState,
    /// This member or a voter [may only join](crate::ReplicaOptions::join_only), and no member in reach has a state.
    #[error(
        "no member in reach has a state to join; start or reconnect one, or for a first start leave out `join_only` \
         at all voters"
    )]
    NothingToJoin,
}

/// The reason why the voters cannot change in this way.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum BadChange {
    /// The new voter is out of reach, or has not caught up.
    #[error(
        "the new voter is out of reach or has not caught up; start its replica first, and check its name"
    )]
    NoHolder,
    /// The member to remove is no voter. After an unknown outcome, that means success.
    #[error("that member is no voter; check its name, unless it was removed before")]
    NoVoter,
    /// The only voter cannot be removed.
    #[error("a replica needs a voter; add another one first")]
    LastVoter,
    /// There are ten voters.
    #[error("a replica has at most {MEMBERS_MAX} voters; remove one first")]
    Full,
    /// No majority of the new voters is in reach and holds the state.
    #[error("the voters would have no majority in reach; bring back the missing ones, or remove those first")]
    NoMajority,
}

/// The reason why a replica cannot continue.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum Broken {
    /// A command does not decode, or not all of it.
    #[error("a command does not decode ({0}); all members need the same type of commands")]
    Command(String),
    /// No member could save the state. This is the last one that has tried.
    #[error("{0} cannot save the state: {1}")]
    Save(UserName, String),
    /// [`StateMachine::load`](super::StateMachine::load) has failed.
    #[error("cannot load the state: {0}")]
    Load(String),
    /// The state has this version, which is higher than the member's.
    #[error("the state has version {0}; upgrade this member")]
    Version(u32),
    /// Most voters have committed other entries than this member.
    #[error(
        "most voters have committed other commands than this member; check that no two nodes have one name"
    )]
    Diverged,
}
