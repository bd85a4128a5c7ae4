//! Compares the simulator's check of linearizability with `porcupine-rs`. `judge` panics if they disagree.

use decury::base::rng::Rng;
use decury_tests::linearizable::{Called, Seen, judge};

#[test]
fn porcupine_agrees_on_random_histories() {
    let mut rng = Rng::from_seed(1);
    let mut accepted = 0;
    for _ in 0..20_000 {
        let draw = |value| {
            let at = rng.below(8) as i64;
            let seen = Seen::Value(at + 1 + rng.below(6) as i64, rng.below(value));
            Called { register: 0, written: rng.chance(1, 2).then_some(value), at, seen }
        };
        let calls: Vec<Called> = (1..=4).map(draw).collect();
        let writes: Vec<(u8, u64)> = calls.iter().filter_map(|call| Some((0, call.written?))).collect();
        accepted += u32::from(judge(&calls, &writes).is_ok());
    }
    assert!((500..19_500).contains(&accepted), "{accepted} histories are linearizable");
}
