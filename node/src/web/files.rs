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
    ($path:expr, $kind:literal, $name:literal) => {
        PageFile { path: $path, kind: $kind, text: include_str!(concat!("page/", $name)) }
    };
}

macro_rules! script {
    ($name:literal) => {
        file!(concat!("/", $name), "text/javascript; charset=utf-8", $name)
    };
}

static FILES: &[PageFile] = &[
    file!("/", "text/html; charset=utf-8", "index.html"),
    file!("/style.css", "text/css; charset=utf-8", "style.css"),
    file!("/messages.css", "text/css; charset=utf-8", "messages.css"),
    file!("/dialogs.css", "text/css; charset=utf-8", "dialogs.css"),
    file!("/icon.svg", "image/svg+xml", "icon.svg"),
    script!("answers.js"),
    script!("attention.js"),
    script!("clipboard.js"),
    script!("delivery.js"),
    script!("details.js"),
    script!("dialogs.js"),
    script!("dom.js"),
    script!("door.js"),
    script!("download.js"),
    script!("files.js"),
    script!("geotag.js"),
    script!("icons.js"),
    script!("invite.js"),
    script!("keys.js"),
    script!("link.js"),
    script!("log.js"),
    script!("main.js"),
    script!("markup.js"),
    script!("memory.js"),
    script!("mentions.js"),
    script!("model.js"),
    script!("names.js"),
    script!("notices.js"),
    script!("order.js"),
    script!("preview.js"),
    script!("privacy.js"),
    script!("reading.js"),
    script!("responses.js"),
    script!("secrets.js"),
    script!("settings.js"),
    script!("sheet.js"),
    script!("sidebar.js"),
    script!("words.js"),
    script!("writing.js"),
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
        for file in FILES {
            for word in risky.iter().map(String::as_str).chain(others) {
                assert!(!file.text.contains(word), "{}: {word}", file.path);
            }
        }
    }

    #[test]
    fn the_page_requests_nothing_from_anywhere_else() {
        for file in FILES {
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
