//! State that the threads of a process share, and that a forked child does not inherit.

use once_cell::race::OnceBox;

/// A value for a `static`, of which each process has its own.
///
/// A fork copies the memory, but only one thread. The child would wait for ever for the locks of the others, and for work
/// that it believes them to do. So it starts with the default, and never touches its parent's value.
#[derive(Debug, Default)]
pub struct PerProcess<T> {
    /// Unlike a `OnceLock`, it has no lock that a fork could leave closed.
    first: OnceBox<Generation<T>>,
}

/// The value of one process in the line from the first one to this one.
struct Generation<T> {
    process: u32,
    value: T,
    child: OnceBox<Generation<T>>,
}

impl<T: Default> PerProcess<T> {
    /// Creates it without a value.
    pub const fn new() -> PerProcess<T> {
        PerProcess { first: OnceBox::new() }
    }

    /// Returns the value of this process.
    pub fn get(&self) -> &T {
        self.of(std::process::id())
    }

    fn of(&self, process: u32) -> &T {
        let fresh = || Box::new(Generation { process, value: T::default(), child: OnceBox::new() });
        let mut generation = self.first.get_or_init(fresh);
        // Only the last one counts, since a process can get the number of an ancestor that has ended.
        while generation.process != process || generation.child.get().is_some() {
            generation = generation.child.get_or_init(fresh);
        }
        &generation.value
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Mutex;

    use super::*;

    #[test]
    fn a_child_meets_neither_the_values_nor_the_locks_of_its_ancestors() {
        let state = PerProcess::<Mutex<u32>>::new();
        *state.of(1).lock().unwrap() = 7;
        let held = state.of(1).lock().unwrap();
        for descendant in [2, 1] {
            let mut own = state.of(descendant).try_lock().unwrap();
            assert_eq!(std::mem::replace(&mut *own, 8), 0);
        }
        assert_eq!((*held, *state.of(1).lock().unwrap()), (7, 8));
    }
}
