//! Replays the corpora of the fuzz targets, which include the inputs that once broke something.

use std::fs;
use std::path::Path;

use decury_tests::hostile_input::TARGETS;

#[test]
fn every_corpus_is_harmless() {
    let fuzz = Path::new(env!("CARGO_MANIFEST_DIR")).join("../fuzz");
    let manifest = fs::read_to_string(fuzz.join("Cargo.toml")).unwrap();
    for (name, run) in TARGETS {
        assert!(manifest.contains(&format!("name = \"{name}\"")), "fuzz/Cargo.toml lacks {name}");
        let inputs = fs::read_dir(fuzz.join("corpus").join(name)).unwrap();
        let inputs: Vec<_> = inputs.map(|input| fs::read(input.unwrap().path()).unwrap()).collect();
        assert!(!inputs.is_empty(), "{name} has no corpus");
        inputs.iter().for_each(|bytes| run(bytes));
    }
}
