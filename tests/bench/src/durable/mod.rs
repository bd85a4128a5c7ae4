//! Three durable replicas: their speed, their pace beside a sick one, and what they need when they are old.

pub(crate) mod voter;

use std::os::unix::fs::MetadataExt as _;
use std::path::PathBuf;
use std::thread;
use std::time::{Duration, Instant};

use super::hosts::{self, Host};
use super::options::DurableMeasure;
use super::process::BenchDir;

const PATIENCE: Duration = Duration::from_secs(600);
const SECOND: Duration = Duration::from_secs(1);

struct Voters {
    hosts: Vec<Host>,
    directory: BenchDir,
}

impl Voters {
    fn start() -> Result<Voters, String> {
        let mut voters = Voters { hosts: Vec::new(), directory: BenchDir::new()? };
        voters.restart_all()?;
        Ok(voters)
    }

    fn path(&self, member: usize) -> PathBuf {
        self.directory.path().join(member.to_string())
    }

    fn start_one(&mut self, member: usize) -> Result<(), String> {
        let path = self.path(member).display().to_string();
        let program = [hosts::this_program()?, "voter".to_owned(), member.to_string(), path];
        self.hosts.insert(member, Host::start(member, &program, hosts::Link::default())?);
        Ok(())
    }

    /// Kills those that run, starts all, and waits until each can read.
    fn restart_all(&mut self) -> Result<(), String> {
        self.hosts.clear();
        (0..3).try_for_each(|member| self.start_one(member))?;
        (0..3).try_for_each(|member| self.ask::<1>(member, "leader").map(drop))
    }

    fn answer<const N: usize>(&self, member: usize) -> Result<[f64; N], String> {
        let line = self.hosts[member].line(PATIENCE)?;
        let numbers: Vec<f64> = line.split(' ').filter_map(|word| word.parse().ok()).collect();
        numbers.try_into().map_err(|_| format!("m{member} answers {line:?}"))
    }

    fn ask<const N: usize>(&mut self, member: usize, order: &str) -> Result<[f64; N], String> {
        self.hosts[member].say(order)?;
        self.answer(member)
    }

    /// Returns the leader, or a follower.
    fn find(&mut self, is_follower: bool) -> Result<usize, String> {
        let [leader] = self.ask(0, "leader")?;
        Ok((leader as usize + usize::from(is_follower)) % 3)
    }
}

pub(crate) fn measure(what: DurableMeasure) -> Result<(), String> {
    hosts::enter()?;
    match what {
        DurableMeasure::Writes { count, window, follower } => {
            let mut voters = Voters::start()?;
            let member = voters.find(follower)?;
            let [rate, median] = voters.ask(member, &format!("burst {count} {window}"))?;
            println!("{}", serde_json::json!({ "writes_per_s": rate.round(), "p50_us": median }));
            Ok(())
        }
        DurableMeasure::Sick => {
            use Sickness::{CrashLoop, HungApply, Loss, Stopped, Stutter};
            println!("sickness   member    longest pause  pace after 5 s");
            for sickness in [HungApply, Stopped, Stutter, CrashLoop, Loss] {
                beside_sick(sickness, false)?;
                beside_sick(sickness, true)?;
            }
            Ok(())
        }
        DurableMeasure::Age => {
            println!("  commands  disk MB  peak MB  restored after  all read after");
            [1_000_000, 10_000_000].into_iter().try_for_each(at_age)
        }
    }
}

#[derive(Clone, Copy, Debug)]
enum Sickness {
    HungApply,
    Stopped,
    /// The process is stopped for 1.5 s in every 2 s.
    Stutter,
    /// It is killed and started every 3 s.
    CrashLoop,
    /// It loses 70 % of the datagrams in each direction.
    Loss,
}

fn sicken(voters: &mut Voters, member: usize, sickness: Sickness, until: Instant) -> Result<(), String> {
    let process = voters.hosts[member].process.id();
    while Instant::now() < until {
        match sickness {
            Sickness::HungApply => return voters.ask::<0>(member, "hang").map(drop),
            Sickness::Stopped => return hosts::shell(&format!("kill -STOP {process}")),
            Sickness::Stutter => {
                hosts::shell(&format!("kill -STOP {process}; sleep 1.5; kill -CONT {process}; sleep 0.5"))?
            }
            Sickness::CrashLoop => {
                voters.hosts.remove(member);
                voters.start_one(member)?;
                thread::sleep(3 * SECOND);
            }
            Sickness::Loss => {
                let chains = ["input", "output"].map(|hook| {
                    format!("chain {hook} {{ type filter hook {hook} priority 0; numgen random mod 100 < 70 drop; }};")
                });
                return hosts::shell(&format!(
                    "nsenter -t {process} -n nft 'table ip t {{ {} }}'",
                    chains.concat()
                ));
            }
        }
    }
    Ok(())
}

fn beside_sick(sickness: Sickness, is_follower: bool) -> Result<(), String> {
    let mut voters = Voters::start()?;
    let sick = voters.find(is_follower)?;
    let writer = (sick + 1) % 3;
    let [before, _] = voters.ask(writer, "paced 2")?;
    voters.hosts[writer].say("paced 5\npaced 10")?;
    sicken(&mut voters, sick, sickness, Instant::now() + 15 * SECOND)?;
    let [_, first_pause] = voters.answer(writer)?;
    let [after, later_pause] = voters.answer(writer)?;
    let role = if is_follower { "follower" } else { "leader" };
    let sickness = format!("{sickness:?}");
    println!(
        "{sickness:10} {role:8} {:12.2} s {:13.0} %",
        first_pause.max(later_pause),
        100.0 * after / before
    );
    Ok(())
}

/// Prints the largest figures of the three voters.
fn at_age(commands: u64) -> Result<(), String> {
    let mut voters = Voters::start()?;
    voters.ask::<2>(0, &format!("burst {commands} 256"))?;
    let memory = voters.hosts.iter().map(|host| host.process.peak_kib() * 1_024).max().unwrap_or(0);
    let files = (0..3).filter_map(|member| voters.path(member).join("replica.redb").metadata().ok());
    let disk = files.map(|file| file.blocks() * 512).max().unwrap_or(0);
    let began = Instant::now();
    voters.restart_all()?;
    let ready = began.elapsed().as_secs_f64();
    let mut restored = 0.0_f64;
    for member in 0..3 {
        restored = restored.max(voters.ask::<1>(member, "restored")?[0]);
    }
    println!(
        "{commands:10} {:8.1} {:8.1} {restored:13.3} s {ready:13.1} s",
        disk as f64 / 1e6,
        memory as f64 / 1e6
    );
    Ok(())
}
