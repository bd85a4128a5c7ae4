//! The lesson as one HTML file: the page of `decury lesson`, with its engine as WebAssembly.
//!
//! Each file becomes a `data:` address in the place of its name. So the modules stay as they are, and no bundler is needed.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::{fs, io};

use data_encoding::BASE64;

use super::compile::{PROFILE, has_std};
use super::licences;
use super::tool::{run, works};

/// `ring` compiles for WASI as it is. For `wasm32-unknown-unknown` it needs generated bindings, although nothing here is random.
const TRIPLE: &str = "wasm32-wasip1";
const PACKAGE: &str = "decury-playground-wasm";
const PAGE: &str = "node/web/src/lesson/page";
/// The page can reach nothing but itself. Safari 15 takes WebAssembly for `eval`.
const POLICY: &str = "default-src data:; script-src data: 'unsafe-eval'";

/// Returns what this machine lacks to compile the engine.
pub(super) fn obstacle() -> Option<String> {
    if !works(Command::new("clang").arg("--version")) {
        return Some("clang is missing (on Debian: apt install clang llvm)".to_owned());
    }
    (!has_std(TRIPLE)).then(|| format!("its standard library is missing (rustup target add {TRIPLE})"))
}

/// Compiles the engine below the directory `built`, and writes the file to `out`.
pub(super) fn pack(built: &Path, out: &Path) -> io::Result<PathBuf> {
    let options = ["--locked", "--profile", PROFILE, "--package", PACKAGE, "--target", TRIPLE];
    run(Command::new("cargo").arg("build").args(options))?;
    let engine = fs::read(built.join(TRIPLE).join(PROFILE).join("decury_playground_wasm.wasm"))?;
    let own = fs::read_to_string("LICENSE-MIT")?;
    let others = licences::of_dependencies(&[PACKAGE], TRIPLE)?;
    let path = out.join("decury-playground.html");
    fs::write(&path, page(Path::new(PAGE), &engine, &format!("{own}\n{others}"))?)?;
    Ok(path)
}

fn page(directory: &Path, engine: &[u8], licences: &str) -> io::Result<String> {
    let file = |name: &str, kind| Ok::<_, io::Error>(address(kind, &fs::read(directory.join(name))?));
    let mut page = fs::read_to_string(directory.join("index.html"))?;
    for (name, address) in [
        ("icon.svg", file("icon.svg", "image/svg+xml")?),
        ("style.css", file("style.css", "text/css")?),
        ("supported.js", file("../../page/supported.js", "text/javascript")?),
        ("main.js", module(directory, "main.js")?),
    ] {
        page = page.replace(&format!("\"{name}\""), &format!("\"{address}\""));
    }
    let policy = format!("<meta http-equiv=\"Content-Security-Policy\" content=\"{POLICY}\">");
    let engine = format!("<link id=\"engine\" href=\"{}\">", address("application/wasm", engine));
    let licences = licences.replace('&', "&amp;").replace('<', "&lt;");
    Ok(page
        .replace("<title>", &format!("{policy}\n<title>"))
        .replace("</body>", &format!("{engine}\n<pre id=\"licences\" hidden>{licences}</pre>\n</body>")))
}

/// Returns the address of a module with all that it imports. A module that two others import has one address, and so runs once.
fn module(directory: &Path, name: &str) -> io::Result<String> {
    // This is the only difference between the two forms of the page.
    let name = if name == "program.js" { "embedded.js" } else { name };
    let mut source = String::new();
    for line in fs::read_to_string(directory.join(name))?.lines() {
        match line.strip_suffix("';").and_then(|line| line.split_once(" from './")) {
            Some((names, imported)) => source += &format!("{names} from '{}';", module(directory, imported)?),
            None => source += line,
        }
        source.push('\n');
    }
    Ok(address("text/javascript", source.as_bytes()))
}

fn address(kind: &str, content: &[u8]) -> String {
    format!("data:{kind};base64,{}", BASE64.encode(content))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_page_names_no_other_file() {
        let directory = Path::new(env!("CARGO_MANIFEST_DIR")).join("..").join(PAGE);
        let page = page(&directory, b"engine", "<licence>").unwrap();
        for attribute in [" href=\"", " src=\""] {
            for rest in page.split(attribute).skip(1) {
                assert!(rest.starts_with("data:") || rest.starts_with('#'), "{:?}", rest.lines().next());
            }
        }
        assert!(page.contains(POLICY) && page.contains("id=\"engine\"") && page.contains("&lt;licence>"));
    }
}
