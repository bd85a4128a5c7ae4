//! The files of the lesson's page, which are part of the program.

use crate::web::files::PageFile;

const SCRIPT: &str = "text/javascript; charset=utf-8";

static FILES: [PageFile; 6] = [
    PageFile { path: "/", kind: "text/html; charset=utf-8", text: include_str!("page/index.html") },
    PageFile { path: "/style.css", kind: "text/css; charset=utf-8", text: include_str!("page/style.css") },
    PageFile { path: "/icon.svg", kind: "image/svg+xml", text: include_str!("page/icon.svg") },
    PageFile { path: "/main.js", kind: SCRIPT, text: include_str!("page/main.js") },
    PageFile { path: "/columns.js", kind: SCRIPT, text: include_str!("page/columns.js") },
    PageFile { path: "/diagram.js", kind: SCRIPT, text: include_str!("page/diagram.js") },
];

/// Returns the file at this path.
pub(super) fn find(path: &str) -> Option<&'static PageFile> {
    FILES.iter().find(|file| file.path == path)
}
