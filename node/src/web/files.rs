//! The files of the page, which are part of the program.

/// A file that browsers request.
#[derive(Debug)]
pub(super) struct PageFile {
    pub(super) path: &'static str,
    /// The file's media type.
    pub(super) kind: &'static str,
    pub(super) text: &'static str,
}

macro_rules! file {
    ($path:literal, $kind:literal, $name:literal) => {
        PageFile { path: $path, kind: $kind, text: include_str!(concat!("page/", $name)) }
    };
}

static FILES: [PageFile; 20] = [
    file!("/", "text/html; charset=utf-8", "index.html"),
    file!("/style.css", "text/css; charset=utf-8", "style.css"),
    file!("/icon.svg", "image/svg+xml", "icon.svg"),
    file!("/main.js", "text/javascript; charset=utf-8", "main.js"),
    file!("/keys.js", "text/javascript; charset=utf-8", "keys.js"),
    file!("/dom.js", "text/javascript; charset=utf-8", "dom.js"),
    file!("/markup.js", "text/javascript; charset=utf-8", "markup.js"),
    file!("/notices.js", "text/javascript; charset=utf-8", "notices.js"),
    file!("/link.js", "text/javascript; charset=utf-8", "link.js"),
    file!("/model.js", "text/javascript; charset=utf-8", "model.js"),
    file!("/log.js", "text/javascript; charset=utf-8", "log.js"),
    file!("/order.js", "text/javascript; charset=utf-8", "order.js"),
    file!("/sidebar.js", "text/javascript; charset=utf-8", "sidebar.js"),
    file!("/dialogs.js", "text/javascript; charset=utf-8", "dialogs.js"),
    file!("/files.js", "text/javascript; charset=utf-8", "files.js"),
    file!("/memory.js", "text/javascript; charset=utf-8", "memory.js"),
    file!("/reading.js", "text/javascript; charset=utf-8", "reading.js"),
    file!("/attention.js", "text/javascript; charset=utf-8", "attention.js"),
    file!("/writing.js", "text/javascript; charset=utf-8", "writing.js"),
    file!("/words.js", "text/javascript; charset=utf-8", "words.js"),
];

/// Returns the file at this path.
pub(super) fn find(path: &str) -> Option<&'static PageFile> {
    FILES.iter().find(|file| file.path == path)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_page_turns_no_text_into_html() {
        // The split words keep this test from finding itself.
        let risky = ["inner", "outer"].map(|start| start.to_owned() + "HTML");
        let others = ["insertAdjacent", "document.write", "eval(", "new Function", "style=", "onclick="];
        for file in &FILES {
            for word in risky.iter().map(String::as_str).chain(others) {
                assert!(!file.text.contains(word), "{}: {word}", file.path);
            }
        }
    }

    #[test]
    fn the_page_requests_nothing_from_anywhere_else() {
        for file in &FILES {
            let addresses = file.text.split("://").skip(1).map(|rest| rest.split('"').next().unwrap_or(rest));
            for address in addresses {
                assert!(
                    address.starts_with("www.w3.org/") || address.starts_with('$'),
                    "{}: {address}",
                    file.path
                );
            }
        }
    }
}
