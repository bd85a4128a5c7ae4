//! Measures groups of real nodes over real sockets on this machine, and checks every delivery.
//!
//! `docs/performance.md` explains the figures.

mod blocking_client;
mod checks;
mod conductor;
mod count;
mod durable;
mod event;
mod figures;
mod file_transfer;
mod hosts;
mod library;
mod listener;
mod member;
mod membership;
mod mosquitto;
mod options;
mod process;
mod programs;
mod requests;
mod sync;
mod talk;
mod tracker_load;
mod wire;
mod witness;
mod workload;

use std::fs::File;
use std::io::Write as _;
use std::process::ExitCode;

use clap::Parser as _;
use figures::BenchFigures;
use options::{BenchArgs, Measure};
use process::Programs;

/// Exit code if nothing could be measured: wrong usage, or something is missing.
const UNABLE: u8 = 2;

fn main() -> ExitCode {
    let args = BenchArgs::parse();
    let failed = match &args.measure {
        Some(Measure::Membership(options)) => {
            Programs::find().and_then(|programs| membership::measure(&programs, options)).map(|()| 0)
        }
        Some(Measure::Tracker(options)) => {
            Programs::find().and_then(|programs| tracker_load::measure(&programs, options)).map(|()| 0)
        }
        Some(Measure::File(options)) => {
            Programs::find().and_then(|programs| file_transfer::measure(&programs, options)).map(|()| 0)
        }
        &Some(Measure::Sync { messages }) => {
            Programs::find().and_then(|programs| sync::measure(&programs, messages)).map(|()| 0)
        }
        Some(Measure::Wire(options)) => {
            Programs::find().and_then(|programs| wire::measure(&programs, options)).map(|()| 0)
        }
        Some(Measure::Requests { nats }) => {
            requests::measure(nats.as_deref()).map(|()| 0).map_err(|it| it.to_string())
        }
        Some(Measure::Count { check }) => count::measure(check.as_deref()).map_err(|it| it.to_string()),
        &Some(Measure::Counted { load }) => count::run_load(load).map(|()| 0).map_err(|it| it.to_string()),
        &Some(Measure::Durable(what)) => durable::measure(what).map(|()| 0),
        Some(Measure::Voter { me, directory }) => {
            durable::voter::run(*me, directory).map(|()| 0).map_err(|it| it.to_string())
        }
        Some(Measure::Member { me, run }) => serde_json::from_str(run)
            .map(|run| member::live(*me, &run))
            .map(|()| 0)
            .map_err(|it| it.to_string()),
        None => measure(&args),
    };
    match failed {
        Ok(0) => ExitCode::SUCCESS,
        Ok(failed) => {
            eprintln!("bench: {failed} runs failed");
            ExitCode::FAILURE
        }
        Err(why) => {
            eprintln!("bench: {why}");
            ExitCode::from(UNABLE)
        }
    }
}

/// Measures all runs, and returns how many failed. The error says why no run was possible.
fn measure(args: &BenchArgs) -> Result<u64, String> {
    let runs = args.runs();
    let find = || args.programs.clone().map_or_else(Programs::find, |directory| Ok(Programs { directory }));
    let programs = runs.iter().any(|run| run.via.has_pipes()).then(find).transpose()?;
    if runs.iter().any(|run| !run.via.has_pipes()) {
        hosts::enter()?;
    }
    let mut report = BenchReport::open(args)?;
    let mut failed = 0;
    println!("{}", figures::HEAD);
    for run in runs {
        let figures = match programs.as_ref().filter(|_| run.via.has_pipes()) {
            Some(programs) => programs::run(programs, &run),
            None => library::run(&run, args.other.as_deref()),
        };
        if let Err(why) = figures.and_then(|figures| report.add(&figures)) {
            failed += 1;
            println!("{} FAILED: {why}", figures::name(&run));
        }
    }
    Ok(failed)
}

/// Prints the figures, and also writes them to a file if one is given.
struct BenchReport(Option<File>);

impl BenchReport {
    fn open(args: &BenchArgs) -> Result<BenchReport, String> {
        let file = args.json.as_ref().map(|path| {
            File::create(path).map_err(|error| format!("{} cannot be written: {error}", path.display()))
        });
        Ok(BenchReport(file.transpose()?))
    }

    fn add(&mut self, figures: &BenchFigures) -> Result<(), String> {
        println!("{figures}");
        let Some(file) = &mut self.0 else { return Ok(()) };
        let line = serde_json::to_string(figures).map_err(|error| error.to_string())?;
        writeln!(file, "{line}").map_err(|error| format!("the figures cannot be written: {error}"))
    }
}
