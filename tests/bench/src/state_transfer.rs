//! A member that gets a large state from two replicas that go on writing.

use std::io::{self, Read, Write};
use std::thread;
use std::time::{Duration, Instant};

use decury::{Replica, ReplicaOptions, StateMachine};

use super::hosts::{self, Host};
use super::member::{Outcome, start_node};

const PATIENCE: Duration = Duration::from_secs(300);
const BLOCK: usize = 100_000;

/// Blocks of bytes. A command adds one to a byte.
struct Blocks(Vec<Vec<u8>>);

impl StateMachine for Blocks {
    type Command = usize;
    type Output = ();

    fn apply(&mut self, at: usize) {
        let blocks = self.0.len();
        let byte = &mut self.0[at % blocks][at % BLOCK];
        *byte = byte.wrapping_add(1);
    }

    fn save(&self, to: &mut dyn Write) -> io::Result<()> {
        self.0.iter().try_for_each(|block| to.write_all(block))
    }

    fn load(from: &mut dyn Read) -> io::Result<Blocks> {
        let mut blocks = Vec::new();
        loop {
            let mut block = Vec::with_capacity(BLOCK);
            if from.take(BLOCK as u64).read_to_end(&mut block)? == 0 {
                return Ok(Blocks(blocks));
            }
            blocks.push(block);
        }
    }
}

/// Starts two voters, lets them write, starts a third member, and prints what each has seen.
pub(crate) fn measure(bytes: u64) -> Result<(), String> {
    hosts::enter()?;
    let start = |me: usize| {
        Host::start(
            me,
            &[hosts::this_program()?, "holder".to_owned(), me.to_string(), bytes.to_string()],
            hosts::Link::default(),
        )
    };
    let mut members = vec![start(0)?, start(1)?];
    members.iter().try_for_each(|member| member.line(PATIENCE).map(drop))?;
    members.iter_mut().try_for_each(|member| member.say("write"))?;
    let began = Instant::now();
    members.push(start(2)?);
    members[2].line(PATIENCE)?;
    println!("m2 has {bytes} bytes after {:.2?}", began.elapsed());
    for (me, member) in members.iter_mut().enumerate() {
        member.say("stop")?;
        let (said, peak) = (member.line(PATIENCE)?, member.process.peak_kib() as f64 * 1024.0);
        println!(
            "m{me}: {said}; peak memory {:.0} MB, {:.2} times the state",
            peak / 1e6,
            peak / bytes as f64
        );
    }
    let sum = |member: &mut Host| member.say("sum").and_then(|()| member.line(PATIENCE));
    let sums = members.iter_mut().map(sum).collect::<Result<Vec<_>, _>>()?;
    sums.iter().all(|sum| *sum == sums[0]).then_some(()).ok_or(format!("the states differ: {sums:?}"))
}

/// Runs one member.
pub(crate) fn hold(me: usize, bytes: u64) -> Outcome<()> {
    let blocks = if me == 0 { (bytes as usize).div_ceil(BLOCK) } else { 0 };
    let initial = Blocks((0..blocks).map(|block| vec![block as u8 | 1; BLOCK]).collect());
    let options = ReplicaOptions::new(["m0", "m1"]).give_up_after(PATIENCE);
    let (replica, next_line) =
        (Replica::start(&start_node(me, false)?, "bench", options, initial)?, || io::stdin().lines().next());
    replica.read(|_| ()).wait()?;
    println!("ready");
    if me < 2 {
        next_line();
    }
    let (stop, mut commits, mut longest) = (thread::spawn(next_line), 0, Duration::ZERO);
    while !stop.is_finished() {
        let began = Instant::now();
        replica.submit(&(commits * 7_919)).wait()?;
        (commits, longest) = (commits + 1, longest.max(began.elapsed()));
    }
    println!("{commits} commands, one at a time, of which the slowest took {longest:.0?}");
    next_line();
    let mix = |sum: u64, &byte: &u8| sum.wrapping_mul(31).wrapping_add(byte.into());
    println!("{}", replica.read(|blocks| blocks.0.iter().flatten().fold(0, mix)).wait()?);
    next_line();
    Ok(())
}
