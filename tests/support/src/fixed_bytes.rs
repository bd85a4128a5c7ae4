//! Checks that the encodings in `tests/fixed-bytes/` keep their meaning. That folder's README describes the files.

use std::fmt::Debug;
use std::fs;
use std::path::{Path, PathBuf};

use data_encoding::HEXLOWER;
use serde::{Deserialize, Serialize};

/// Stands in place of the encoding of a variant that only keeps its number from being used again.
const RESERVED: &str = "reserved";

/// One file of encodings. A test names the codec of each type in it, and then calls [`FixedBytes::finish`].
#[derive(Debug)]
pub struct FixedBytes {
    path: PathBuf,
    samples: Vec<Sample>,
}

/// A line of a file.
#[derive(Debug)]
struct Sample {
    /// A type or a variant, such as `Header` or `Frame::Hello`.
    label: String,
    encoding: String,
    /// What today's code has decoded, as `Debug` prints it.
    value: Option<String>,
}

impl FixedBytes {
    /// Reads the file with this name.
    pub fn open(name: &str) -> FixedBytes {
        let path = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("../fixed-bytes/{name}.txt"));
        let samples = fs::read_to_string(&path).unwrap().lines().map(Sample::parse).collect();
        FixedBytes { path, samples }
    }

    /// Checks a type that postcard encodes.
    pub fn postcard<T: Debug + Serialize + Deserialize<'static>>(&mut self, name: &str) {
        self.binary(
            name,
            |bytes| postcard::from_bytes::<T>(bytes).ok(),
            |it| postcard::to_stdvec(it).unwrap(),
        );
    }

    /// Checks a type that has its own functions for bytes.
    pub fn binary<T: Debug, B: AsRef<[u8]>>(
        &mut self,
        name: &str,
        decode: impl Fn(&'static [u8]) -> Option<T>,
        encode: impl Fn(&T) -> B,
    ) {
        // The bytes are leaked, so that a value can borrow from them.
        let decode = |hex: &str| decode(HEXLOWER.decode(hex.as_bytes()).unwrap().leak());
        self.text(name, decode, |value| HEXLOWER.encode(encode(value).as_ref()));
    }

    /// Checks a type that has its own functions for text.
    pub fn text<T: Debug>(
        &mut self,
        name: &str,
        decode: impl Fn(&str) -> Option<T>,
        encode: impl Fn(&T) -> String,
    ) {
        let mut checked = 0;
        for Sample { label, encoding, value } in &mut self.samples {
            let mut parts = label.split("::");
            if parts.next() != Some(name) || encoding == RESERVED {
                continue;
            }
            let decoded = decode(encoding).unwrap_or_else(|| panic!("{label} does not decode"));
            let shown = format!("{decoded:?}");
            if let Some(variant) = parts.next() {
                assert_eq!(
                    shown.split(['(', ' ']).next(),
                    Some(variant),
                    "{label} decodes as another variant"
                );
            }
            assert_eq!(encode(&decoded), *encoding, "{label} is encoded differently");
            *value = Some(shown);
            checked += 1;
        }
        assert_ne!(checked, 0, "{} has no line for {name}", self.path.display());
    }

    /// Compares the decoded values with those in the file. `UPDATE_EXPECT` rewrites the values, and never an encoding.
    pub fn finish(self) {
        let lines: String = self.samples.iter().map(Sample::line).collect();
        expect_test::expect_file![self.path].assert_eq(&lines);
    }
}

impl Sample {
    fn parse(line: &str) -> Sample {
        let (label, rest) = line.split_once(' ').unwrap();
        let encoding = rest.split_once(" = ").map_or(rest, |(encoding, _)| encoding);
        Sample { label: label.to_owned(), encoding: encoding.to_owned(), value: None }
    }

    fn line(&self) -> String {
        let Sample { label, encoding, value } = self;
        match value {
            Some(value) => format!("{label} {encoding} = {value}\n"),
            None if encoding == RESERVED => format!("{label} {RESERVED}\n"),
            None => panic!("the test names no codec for {label}"),
        }
    }
}
