//! Sections and beacons.
//!
//! Sections tie frames to a group. By beacons a group's nodes find each other.

use arrayvec::ArrayVec;
use serde::{Deserialize, Serialize};

use super::Frame;
use crate::base::id::{GroupId, ViewId};

/// The size of the longest section frame.
const SECTION_MAX: usize = 40;

/// The group, and the view of it, that the following frames belong to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Section {
    /// The group.
    pub group: GroupId,
    /// The sender's view of the group; `None` for a joiner.
    pub view: Option<ViewId>,
}

/// A section, together with its frame's bytes. Most datagrams of a view begin with them, so they are copied and compared as a whole.
#[derive(Clone, Debug)]
pub(crate) struct EncodedSection {
    pub(crate) section: Section,
    pub(super) bytes: ArrayVec<u8, SECTION_MAX>,
}

impl EncodedSection {
    pub(crate) fn new(section: Section) -> EncodedSection {
        let mut bytes = ArrayVec::from([0; SECTION_MAX]);
        let len = postcard::to_slice(&Frame::Section(section), &mut bytes).map_or(0, |written| written.len());
        debug_assert!(len > 0, "every section fits");
        bytes.truncate(len);
        EncodedSection { section, bytes }
    }
}

/// A node's state in a group, sent with heartbeats.
///
/// Beacons show the members which nodes lag, are frozen, want to leave or are in another view. The section names the
/// view itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Beacon {
    /// The sender's member id in this group.
    pub member: crate::base::id::MemberId,
    /// The sender's rank in the section's view.
    pub rank: u8,
    /// Number of members in that view.
    pub members: u8,
    /// The highest attempt that the sender has promised.
    pub promised: Option<ViewId>,
    /// Whether the sender has promised a view change and has not installed a view since.
    pub frozen: bool,
    /// Whether the sender wants to leave.
    pub leaving: bool,
}
