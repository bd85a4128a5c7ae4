//! The wheel, with which `pipx` and `uvx` install the program.

use std::path::{Path, PathBuf};
use std::{fs, io};

use super::tool::{python, run, works};
use super::{DESCRIPTION, LICENCES, SUMMARY, Target, VERSION, copy};

/// Returns what this machine lacks to pack a wheel.
pub(super) fn obstacle() -> Option<&'static str> {
    (!works(python().args(["-m", "wheel", "version"]))).then_some("wheel is missing (pip install wheel)")
}

/// Arranges an archive's `files` below `root`, and packs them into `out`.
pub(super) fn pack(target: Target, files: &Path, root: &Path, out: &Path) -> io::Result<PathBuf> {
    let [data, info] = ["data", "dist-info"].map(|part| root.join(format!("decury-{VERSION}.{part}")));
    copy(&files.join(target.program()), &data.join("scripts").join(target.program()))?;
    for page in fs::read_dir(files.join("man"))? {
        let page = page?;
        copy(&page.path(), &data.join("data/share/man/man1").join(page.file_name()))?;
    }
    for licence in LICENCES {
        copy(&files.join(licence), &info.join("licenses").join(licence))?;
    }
    let licences = LICENCES.map(|licence| format!("License-File: {licence}\n")).concat();
    let metadata = format!(
        "Metadata-Version: 2.4\nName: decury\nVersion: {VERSION}\nSummary: {SUMMARY}\nLicense-Expression: {}\n\
         {licences}\n{DESCRIPTION}\n",
        env!("CARGO_PKG_LICENSE")
    );
    fs::write(info.join("METADATA"), metadata)?;
    let tag = format!("py3-none-{}", target.wheel_tag);
    fs::write(
        info.join("WHEEL"),
        format!("Wheel-Version: 1.0\nGenerator: xtask\nRoot-Is-Purelib: false\nTag: {tag}\n"),
    )?;
    run(python().args(["-m", "wheel", "pack", "--dest-dir"]).arg(out).arg(root))?;
    Ok(out.join(format!("decury-{VERSION}-{tag}.whl")))
}
