//! Tests `scripts/orders`, which compares the four orders with real programs.

use std::process::{Command, Output};

use crate::process::path_of;

fn orders(arguments: &[&str]) -> Output {
    let mut script = Command::new(concat!(env!("CARGO_MANIFEST_DIR"), "/../../scripts/orders"));
    script.arg("--programs").arg(path_of("node").parent().unwrap()).args(arguments).output().unwrap()
}

#[test]
fn the_experiment_tells_the_orders_apart_although_datagrams_are_lost() {
    let output = orders(&["--fault", "loss=0.05"]);
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let table = String::from_utf8(output.stdout).unwrap();
    let rows = table.lines().skip(2).take(4).map(|row| row.split_whitespace().collect::<Vec<_>>());
    let verdicts: Vec<_> = rows.map(|cells| (cells[0], cells[5] != "0.0", cells[10], cells[11])).collect();
    // The order, and whether it has proposals, an answer before its question, and one sequence.
    let expected = [
        ("fifo", false, "yes", "no"),
        ("causal", false, "no", "no"),
        ("total", true, "no", "yes"),
        ("safe", true, "no", "yes"),
    ];
    assert_eq!(verdicts, expected, "{table}");
}

#[test]
fn a_bad_option_or_a_missing_program_gets_one_line() {
    for (arguments, cause) in [
        (["--members", "11"], "from 3 to 10"),
        (["--fault", "lossy"], "lossy"),
        (["--programs", "/dev/null"], "no program tracker"),
    ] {
        let output = orders(&arguments);
        let errors = String::from_utf8(output.stderr).unwrap();
        assert!(!output.status.success() && output.stdout.is_empty(), "{arguments:?}");
        assert!(errors.lines().count() == 1 && errors.contains(cause), "{errors}");
    }
}
