//! `Replica`, its options and its errors.

use std::cell::Cell;

use super::*;

/// A user's own state. It is not `Sync`, `Clone` or `Debug`, and a further required method would break it.
struct Sum(Cell<u64>);

impl StateMachine for Sum {
    type Command = u64;
    type Output = u64;

    fn apply(&mut self, number: u64) -> u64 {
        self.0.replace(self.0.get() + number)
    }

    fn save(&self, to: &mut dyn Write) -> io::Result<()> {
        to.write_all(&self.0.get().to_le_bytes())
    }

    fn load(from: &mut dyn Read) -> io::Result<Sum> {
        let mut bytes = [0; 8];
        from.read_exact(&mut bytes)?;
        Ok(Sum(Cell::new(u64::from_le_bytes(bytes))))
    }
}

/// A state whose commands and outputs have only the required traits.
struct Generic<C, O>(fn(C) -> O);

impl<C: Serialize + DeserializeOwned, O> StateMachine for Generic<C, O> {
    type Command = C;
    type Output = O;

    fn apply(&mut self, command: C) -> O {
        self.0(command)
    }

    fn save(&self, _: &mut dyn Write) -> io::Result<()> {
        Err(io::ErrorKind::Unsupported.into())
    }

    fn load(_: &mut dyn Read) -> io::Result<Self> {
        Err(io::ErrorKind::Unsupported.into())
    }
}

implements!(Replica<Sum>: Clone + Debug);
fn calls<S, T, R>(replica: &Replica<S>, command: &S::Command, read: fn() -> R)
where
    S: StateMachine<Output: Send> + Send + 'static,
    R: FnOnce(&S) -> T,
{
    is::<fn(&Node, &str, ReplicaOptions, S) -> Result<Replica<S>, ReplicaError>>(Replica::start);
    gives::<S::Output, ReplicaError>(replica.submit(command));
    gives::<T, ReplicaError>(replica.read::<T>(read()));
    is::<Result<T, ReplicaError>>(replica.peek::<T>(read()));
    is::<Result<(), ReplicaError>>(replica.status());
    gives::<(), ReplicaError>(replica.recover());
    gives::<(), ReplicaError>(replica.shutdown());
}
fn calls_in_tasks(replica: &Replica<Sum>) {
    is_send(replica.read(|sum| sum.0.get()));
    is_send(replica.recover());
    is_send(replica.shutdown());
}
fn a_submission_borrows_nothing(replica: Replica<Sum>, command: u64) -> impl Future + Send + 'static {
    replica.submit(&command)
}

implements!(ReplicaOptions: Clone + Debug);
fn options(voters: impl IntoIterator<Item: AsRef<str>>, key: GroupKey) -> ReplicaOptions {
    ReplicaOptions::new(voters).key(key).give_up_after(Duration::ZERO)
}

implements!(ReplicaError: From<Error> + From<TimedOut> + StdError);
fn errors(reason: NoQuorum, late: TimedOut, error: Error) -> [ReplicaError; 10] {
    [
        ReplicaError::NoQuorum(reason),
        ReplicaError::Unknown,
        ReplicaError::TimedOut(late),
        ReplicaError::Busy,
        ReplicaError::Size(0_usize),
        ReplicaError::Encoding(String::new()),
        ReplicaError::Voters(0_usize),
        ReplicaError::Reentered,
        ReplicaError::Stopped(String::new()),
        ReplicaError::Node(error),
    ]
}

implements!(NoQuorum: Copy + Eq + StdError);
fn reasons(reason: NoQuorum) {
    match reason {
        NoQuorum::Minority { present, voters, .. } => is::<(usize, usize)>((present, voters)),
        NoQuorum::Forming | NoQuorum::OtherVoters | NoQuorum::FirstStart => {}
        NoQuorum::Forgotten | NoQuorum::CatchingUp | NoQuorum::Slow => {}
        _ => {}
    }
}

#[test]
fn a_second_replica_loads_the_state_of_the_first() -> Result<(), ReplicaError> {
    let options = ReplicaOptions::new(["ann"]).give_up_after(PATIENCE);
    let ann = Node::builder("ann").bind("127.0.0.1:0").suspect_after(PATIENCE).start()?;
    let first = Replica::start(&ann, "sum", options.clone(), Sum(Cell::new(0)))?;
    assert_eq!(first.submit(&3).wait()?, 0);
    let bob = Node::builder("bob").bind("127.0.0.1:0").suspect_after(PATIENCE).start()?;
    bob.add_peer(&ann.address().to_string())?;
    let second = Replica::start(&bob, "sum", options, Sum(Cell::new(0)))?;
    assert_eq!(second.submit(&4).wait()?, 3);
    assert_eq!(first.read(|sum| sum.0.get()).wait()?, 7);
    second.shutdown().wait()
}
