//! Who belongs to a group, who decides that, and how newcomers get in.

pub mod charter;
pub mod conversation;
pub mod group_facts;
pub mod handover;
pub mod invitation;
pub mod invitation_line;
pub mod presence;
pub mod roster;
pub mod stay;
pub mod subscription;
