//! A replica's directory, version, voters and further calls.

use std::cell::Cell;

use super::*;

/// A user's own state. It is not `Sync`, `Clone` or `Debug`, and a further required method would break it.
struct Sum {
    total: Cell<u64>,
    /// This part is not replicated.
    label: &'static str,
}

impl StateMachine for Sum {
    type Command = u64;
    type Output = u64;

    fn apply(&mut self, number: u64) -> u64 {
        self.total.set(self.total.get() + number);
        self.total.get()
    }

    fn save(&self, to: &mut dyn Write) -> io::Result<()> {
        to.write_all(&self.total.get().to_le_bytes())
    }

    fn load(from: &mut dyn Read) -> io::Result<Sum> {
        let mut bytes = [0; 8];
        from.read_exact(&mut bytes)?;
        Ok(Sum { total: Cell::new(u64::from_le_bytes(bytes)), label: "loaded" })
    }

    fn replace_with_saved(self, from: &mut dyn Read) -> io::Result<Sum> {
        Ok(Sum { label: self.label, ..Sum::load(from)? })
    }
}

fn replace<S: StateMachine>(state: S, from: &mut dyn Read) -> io::Result<S> {
    state.replace_with_saved(from)
}

fn calls<S>(replica: &Replica<S>, command: &S::Command, name: &str, number: u64)
where
    S: StateMachine<Output: Send> + Send + 'static,
{
    gives::<Option<S::Output>, ReplicaError>(replica.submit_once(name, number, command));
    gives::<u64, ReplicaError>(replica.changed(number));
    is::<Result<ReplicaInfo, ReplicaError>>(replica.info());
    gives::<(), ReplicaError>(replica.add_voter(name));
    gives::<(), ReplicaError>(replica.remove_voter(name));
}
fn calls_in_tasks(replica: &Replica<Sum>) {
    is_send(replica.submit_once("job", 1, &1));
    is_send(replica.changed(0));
    is_send(replica.add_voter("ann"));
    is_send(replica.remove_voter("ann"));
}
fn commands_and_changes_borrow_nothing(
    replica: Replica<Sum>,
    name: String,
    command: u64,
) -> impl Send + 'static {
    (replica.submit_once(&name, 1, &command), replica.add_voter(&name), replica.remove_voter(&name))
}

const _: fn(ReplicaOptions, u32) -> ReplicaOptions = ReplicaOptions::version;
fn directory(options: ReplicaOptions, path: impl AsRef<Path>) -> ReplicaOptions {
    options.directory(path)
}

implements!(ReplicaInfo: Clone + Debug + Eq);
fn info(it: ReplicaInfo) {
    is::<Vec<UserName>>(it.voters);
    is::<Vec<UserName>>(it.holders);
    is::<Vec<UserName>>(it.lagging);
    is::<Option<UserName>>(it.leader);
    is::<u64>(it.applied);
    is::<u64>(it.committed);
    is::<u32>(it.version);
}

const _: fn(BadChange) -> ReplicaError = ReplicaError::Change;
const _: fn(DirectoryError) -> ReplicaError = ReplicaError::Directory;
const _: [NoQuorum; 2] = [NoQuorum::OtherVersion, NoQuorum::OtherState];

implements!(BadChange: Copy + Eq + StdError);
const _: [BadChange; 5] =
    [BadChange::NoHolder, BadChange::NoVoter, BadChange::LastVoter, BadChange::Full, BadChange::NoMajority];

implements!(DirectoryError: Clone + Eq + StdError);
fn directory_error(it: DirectoryError) -> (PathBuf, DirectoryProblem) {
    (it.path, it.problem)
}

implements!(DirectoryProblem: Clone + Eq + From<io::Error> + StdError);
const _: [DirectoryProblem; 4] =
    [DirectoryProblem::Full, DirectoryProblem::Damaged, DirectoryProblem::Locked, DirectoryProblem::Newer];
const _: fn(String) -> DirectoryProblem = DirectoryProblem::System;
fn foreign(problem: DirectoryProblem) {
    if let DirectoryProblem::Foreign { member, group, .. } = problem {
        is::<(String, String)>((member, group));
    }
}

#[test]
fn the_state_moves_to_a_new_voter_and_outlasts_its_restart() -> Result<(), ReplicaError> {
    let world = TestWorld::new();
    let node = |name| Node::builder(name).bind("127.0.0.1:0").suspect_after(PATIENCE).start();
    let start = |node: &Node, directory: &str| {
        let options = ReplicaOptions::new(["ann"]).give_up_after(PATIENCE);
        let options = options.version(3).directory(world.data(directory));
        Replica::start(node, "sum", options, Sum { total: Cell::new(0), label: "own" })
    };
    let ann = node("ann")?;
    let at_ann = start(&ann, "ann")?;
    assert_eq!(at_ann.submit_once("job", 1, &5).wait()?, Some(5));
    assert!(at_ann.changed(0).within(PATIENCE)? > 0);
    assert!(matches!(at_ann.remove_voter("ann").wait(), Err(ReplicaError::Change(BadChange::LastVoter))));

    let bob = node("bob")?;
    bob.add_peer(&ann.address().to_string())?;
    let at_bob = start(&bob, "bob")?;
    at_bob.add_voter("bob").wait()?;
    at_bob.remove_voter("ann").wait()?;
    at_ann.shutdown().wait()?;
    at_bob.shutdown().wait()?;

    let bob = node("bob")?;
    let Err(ReplicaError::Directory(refusal)) = start(&bob, "ann") else { panic!("the directory is ann's") };
    assert!(matches!(refusal.problem, DirectoryProblem::Foreign { member, .. } if member == "ann"));
    let at_bob = start(&bob, "bob")?;
    assert_eq!(at_bob.submit_once("job", 1, &5).wait()?, None);
    assert_eq!(at_bob.read(|sum| (sum.total.get(), sum.label)).wait()?, (5, "own"));
    let info = at_bob.info()?;
    assert_eq!(info.voters, [bob.name()]);
    assert_eq!(info.leader, Some(bob.name()));
    assert_eq!(info.version, 3);
    at_bob.shutdown().wait()
}
