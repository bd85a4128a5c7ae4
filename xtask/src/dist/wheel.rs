//! The wheel: the Python package, and the program, which `pipx` and `uvx` install from it.

use std::path::{Path, PathBuf};
use std::{fs, io};

use super::tool::{python, run, works};
use super::{LICENCES, Target, VERSION, copy};

/// Returns what this machine lacks to pack a wheel.
pub(super) fn obstacle() -> Option<&'static str> {
    (!works(python().args(["-m", "wheel", "version"]))).then_some("wheel is missing (pip install wheel)")
}

/// Packs an archive's `files`, the Python package and its module from `compiled` into `out`.
pub(super) fn pack(target: Target, compiled: &Path, files: &Path, out: &Path) -> io::Result<PathBuf> {
    let (root, (built, module)) = (files.with_file_name("wheel"), target.module());
    copy(&compiled.join(built), &root.join("decury").join(module))?;
    for source in fs::read_dir("python/decury")? {
        let source = source?;
        if source.file_type()?.is_file() {
            copy(&source.path(), &root.join("decury").join(source.file_name()))?;
        }
    }
    let [data, info] = ["data", "dist-info"].map(|part| root.join(format!("decury-{VERSION}.{part}")));
    copy(&files.join(target.program()), &data.join("scripts").join(target.program()))?;
    for page in fs::read_dir(files.join("man"))? {
        let page = page?;
        copy(&page.path(), &data.join("data/share/man/man1").join(page.file_name()))?;
    }
    for licence in LICENCES {
        copy(&files.join(licence), &info.join("licenses").join(licence))?;
    }
    // The build backend fills in the same template, to answer pip without compiling.
    let fields = fs::read_to_string("python/METADATA.in")?.replace("{version}", VERSION);
    let licences = LICENCES.map(|licence| format!("License-File: {licence}\n")).concat();
    let metadata = format!("{fields}{licences}\n{}", fs::read_to_string("python/README.md")?);
    fs::write(info.join("METADATA"), metadata)?;
    let tag = format!("cp310-abi3-{}", target.wheel_tag);
    fs::write(
        info.join("WHEEL"),
        format!("Wheel-Version: 1.0\nGenerator: xtask\nRoot-Is-Purelib: false\nTag: {tag}\n"),
    )?;
    run(python().args(["-m", "wheel", "pack", "--dest-dir"]).arg(out).arg(root))?;
    Ok(out.join(format!("decury-{VERSION}-{tag}.whl")))
}
