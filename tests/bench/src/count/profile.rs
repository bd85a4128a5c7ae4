//! Reads the totals from callgrind's output.

/// Parts of the names of the functions that encrypt, hash and sign.
const CRYPTOGRAPHY: [&str; 7] = ["ring_core", "ring::", "aesni", "gcm", "sha2::", "25519", "subtle::"];
const ALLOCATING: [&str; 4] = ["malloc", "calloc", "realloc", "posix_memalign"];
const SIGNING: &str = "UserSecret::sign";
/// The function that asks all layers what is due for a peer. A message in a steady view should not need it.
const PACKING: &str = "Endpoint>::pack";

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Profile {
    pub(super) instructions: u64,
    pub(super) in_cryptography: u64,
    pub(super) allocations: u64,
    pub(super) calls: u64,
    pub(super) packs: u64,
    signatures: u64,
}

impl Profile {
    /// Reads a file that was written without compressed names.
    pub(super) fn read(text: &str) -> Profile {
        let mut profile = Profile::default();
        let (mut function, mut callee, mut lines) = ("", "", text.lines());
        let number = |word: Option<&str>| word.and_then(|word| word.parse::<u64>().ok()).unwrap_or(0);
        while let Some(line) = lines.next() {
            if let Some(name) = line.strip_prefix("fn=") {
                function = name;
            } else if let Some(name) = line.strip_prefix("cfn=") {
                callee = name;
            } else if let Some(calls) = line.strip_prefix("calls=") {
                let calls = number(calls.split(' ').next());
                profile.calls += calls;
                if ALLOCATING.contains(&callee) && !ALLOCATING.contains(&function) {
                    profile.allocations += calls;
                }
                if callee.ends_with(SIGNING) {
                    profile.signatures += calls;
                }
                if callee.ends_with(PACKING) {
                    profile.packs += calls;
                }
                // The next line has the cost of the callees, which is counted where it arises.
                lines.next();
            } else if line.starts_with(|first: char| first.is_ascii_digit() || "+-*".contains(first)) {
                let cost = number(line.split(' ').nth(1));
                profile.instructions += cost;
                if CRYPTOGRAPHY.iter().any(|part| function.contains(part)) && !function.contains("decury") {
                    profile.in_cryptography += cost;
                }
            }
        }
        profile
    }

    /// Extrapolates to another number of signatures. `slower` must be the same work with more of them.
    pub(super) fn with_signatures(&self, signatures: u64, slower: &Profile) -> Option<Profile> {
        let added = slower.signatures.checked_sub(self.signatures).filter(|added| *added > 0)?;
        let share = (signatures as f64 - self.signatures as f64) / added as f64;
        let extrapolate =
            |own: u64, other: u64| (own as f64 + share * (other as f64 - own as f64)).round() as u64;
        Some(Profile {
            instructions: extrapolate(self.instructions, slower.instructions),
            in_cryptography: extrapolate(self.in_cryptography, slower.in_cryptography),
            allocations: extrapolate(self.allocations, slower.allocations),
            calls: extrapolate(self.calls, slower.calls),
            packs: self.packs,
            signatures,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_instruction_counts_once() {
        let text = "events: Ir\nfn=decury::multicast::ring::Ring::grow\n0 10\ncfn=malloc\ncalls=2 0\n* 40\n+1 5\n\
                    fn=malloc\n7 40\nfn=sha2::compress\n0 100\ntotals: 155\n";
        let expected = Profile {
            instructions: 155,
            in_cryptography: 100,
            allocations: 2,
            calls: 2,
            ..Profile::default()
        };
        assert_eq!(Profile::read(text), expected);
    }

    #[test]
    fn machines_that_sign_more_often_get_the_same_counts() {
        let run = |signatures: u64| {
            let (allocations, in_cryptography) = (50 + 8 * signatures, 700 * signatures);
            Profile::read(&format!(
                "fn=pass\n0 900\ncfn=malloc\ncalls={allocations} 0\n* 0\n\
                 cfn=decury::UserSecret::sign\ncalls={signatures} 0\n* 0\nfn=sha2::compress\n0 {in_cryptography}\n"
            ))
        };
        assert_eq!(run(3).with_signatures(4, &run(23)), Some(run(4)));
        assert_eq!(run(9).with_signatures(4, &run(31)), Some(run(4)));
        assert_eq!(run(9).with_signatures(4, &run(9)), None);
    }
}
