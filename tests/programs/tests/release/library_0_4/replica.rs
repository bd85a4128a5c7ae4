//! A replica's stamps, kept outputs, retries and comparisons, and members that may only join.

use std::cell::Cell;

use super::*;

/// A user's own state, which gives each command its index as a ticket. It is not `Sync`, `Clone` or `Debug`.
#[derive(Default)]
struct Tickets {
    last: Cell<u64>,
}

impl StateMachine for Tickets {
    type Command = ();
    type Output = u64;

    fn before_apply(&mut self, stamp: CommandStamp) {
        self.last.set(stamp.index);
    }

    fn apply(&mut self, (): ()) -> u64 {
        self.last.get()
    }

    fn save_output(&self, ticket: &u64) -> Option<Vec<u8>> {
        Some(ticket.to_le_bytes().to_vec())
    }

    fn load_output(&self, saved: &[u8]) -> Option<u64> {
        saved.try_into().ok().map(u64::from_le_bytes)
    }

    fn save(&self, to: &mut dyn Write) -> io::Result<()> {
        to.write_all(&self.last.get().to_le_bytes())
    }

    fn load(from: &mut dyn Read) -> io::Result<Tickets> {
        let mut bytes = [0; 8];
        from.read_exact(&mut bytes)?;
        Ok(Tickets { last: Cell::new(u64::from_le_bytes(bytes)) })
    }
}

fn methods<S: StateMachine>(state: &mut S, stamp: CommandStamp, output: &S::Output, saved: &[u8]) {
    let () = state.before_apply(stamp);
    is::<Option<Vec<u8>>>(state.save_output(output));
    is::<Option<S::Output>>(state.load_output(saved));
}

fn calls<S>(replica: &Replica<S>, command: &S::Command, caller: &str, number: u64)
where
    S: StateMachine<Output: Send> + Send + 'static,
{
    gives::<Option<S::Output>, ReplicaError>(replica.submit_retrying(caller, number, command));
    gives::<StateComparison, ReplicaError>(replica.compare_states());
}
fn calls_in_tasks(replica: &Replica<Tickets>) {
    is_send(replica.submit_retrying("job", 1, &()));
    is_send(replica.compare_states());
}
fn retrying_borrows_nothing(replica: Replica<Tickets>, caller: String, command: ()) -> impl Send + 'static {
    replica.submit_retrying(&caller, 1, &command)
}

const _: fn(ReplicaOptions) -> ReplicaOptions = ReplicaOptions::join_only;

implements!(CommandStamp: Copy + Debug + Default + Eq);
fn stamp(it: CommandStamp) {
    is::<u64>(it.index);
    is::<Duration>(it.time);
}

implements!(StateComparison: Clone + Debug + Eq);
fn comparison(it: StateComparison) {
    is::<u64>(it.index);
    is::<Vec<Vec<UserName>>>(it.groups);
    is::<Vec<UserName>>(it.unanswered);
}

fn info(it: ReplicaInfo) {
    is::<u32>(it.oldest_version);
}

const _: fn(String) -> ReplicaError = ReplicaError::CannotSave;
const _: NoQuorum = NoQuorum::NothingToJoin;
const _: DirectoryProblem = DirectoryProblem::Diverged;

#[test]
fn a_member_that_joins_has_the_first_output_and_a_changed_state_is_found() -> Result<(), ReplicaError> {
    let node = |name| Node::builder(name).bind("127.0.0.1:0").suspect_after(PATIENCE).start();
    let options = || ReplicaOptions::new(["ann"]).give_up_after(PATIENCE);
    let ann = node("ann")?;
    let at_ann = Replica::start(&ann, "tickets", options(), Tickets::default())?;
    let ticket = at_ann.submit_retrying("job", 1, &()).within(PATIENCE)?.expect("this is no repeat");
    let entry = ticket >> 16;
    assert!((1..=at_ann.changed(0).within(PATIENCE)?).contains(&entry));

    let bob = node("bob")?;
    bob.add_peer(&ann.address().to_string())?;
    let at_bob = Replica::start(&bob, "tickets", options().join_only(), Tickets::default())?;
    assert_eq!(at_bob.submit_retrying("job", 1, &()).within(PATIENCE)?, Some(ticket));
    assert_eq!(at_bob.info()?.oldest_version, 0);
    let comparison = at_bob.compare_states().wait()?;
    assert_eq!(comparison.groups, [[ann.name(), bob.name()]]);
    assert!(comparison.unanswered.is_empty());
    assert!(comparison.index > entry);

    at_bob.peek(|tickets| tickets.last.set(0))?;
    assert_eq!(at_bob.compare_states().wait()?.groups, [[ann.name()], [bob.name()]]);
    at_bob.shutdown().wait()?;
    at_ann.shutdown().wait()
}
