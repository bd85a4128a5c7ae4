//! The directories that replicas of 0.8.0 have written.

use super::V0_8;
use super::v0_3_replicas::assert_any_two_have_the_map;

#[test]
fn any_two_directories_have_the_voters_and_all_acknowledged_commands() {
    assert_any_two_have_the_map(V0_8);
}
