//! Whether the user belongs to a group, whatever the network does and whether the program runs or not.

use std::collections::BTreeMap;

use decury::base::id::GroupName;

use crate::Restored;

/// The stay in each group that the store knows. A new or older store may lack a group that the user has never left.
pub type Stays = BTreeMap<GroupName, Stay>;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Stay {
    /// The session returns to the group. Within a run, another number means that the user has left in between.
    Lasting(u64),
    /// The user has left, or was removed.
    Over,
}

/// Returns the stays with which a run begins.
pub fn restore(restored: &Restored) -> Stays {
    let stay = |is_joined| if is_joined { Stay::Lasting(0) } else { Stay::Over };
    restored.former.iter().map(|(&group, former)| (group, stay(former.is_complete))).collect()
}
