//! The files of the page, which are part of the program.

use std::sync::LazyLock;

use decury_model::Language;

use super::site::Site;

macro_rules! files {
    ($($name:literal,)*) => {
        &[$(($name, include_bytes!(concat!("page/", $name))),)*]
    };
}

static FILES: &[(&str, &[u8])] = files![
    "advice.js",
    "answers.js",
    "app.json",
    "attachments.js",
    "attention.js",
    "backups.js",
    "changes.js",
    "clipboard.js",
    "computers.js",
    "copies.js",
    "details.js",
    "dialogs.css",
    "dom.js",
    "door.js",
    "download.js",
    "drafts.js",
    "emoji.js",
    "entries.js",
    "erasing.js",
    "fetch-socket.js",
    "file-store.js",
    "files.js",
    "forgetting.js",
    "forwarding.js",
    "groups.js",
    "header.js",
    "icon.png",
    "icon.svg",
    "icons.js",
    "index.html",
    "installation.js",
    "invite.js",
    "keys.js",
    "language.js",
    "layers.js",
    "link.js",
    "log.js",
    "main.js",
    "manifest.json",
    "markup.js",
    "media.js",
    "memory.js",
    "mentions.js",
    "message.js",
    "messages.css",
    "names.js",
    "news.js",
    "notices.js",
    "order.js",
    "outbox-store.js",
    "outbox.js",
    "owner.js",
    "pasting.js",
    "photo-boxes.js",
    "photo-bytes.js",
    "photo-exif.js",
    "photo-gif.js",
    "photo-heif.js",
    "photo-jpeg.js",
    "photo-jxl.js",
    "photo-png.js",
    "photo-webp.js",
    "photo-xmp.js",
    "photo.js",
    "player.js",
    "previews.js",
    "privacy.js",
    "rarer-formats.js",
    "reading.js",
    "responses.js",
    "scene.js",
    "search.js",
    "secrets.js",
    "sending.js",
    "settings.js",
    "sheet.js",
    "sidebar.js",
    "storage.js",
    "style.css",
    "supported.js",
    "sw.js",
    "times.js",
    "transfer.js",
    "video-box.js",
    "video-edits.js",
    "video-index.js",
    "video-samples.js",
    "video-tracks.js",
    "video.js",
    "view.js",
    "viewer.js",
    "voice.js",
    "waiting.js",
    "welcome.js",
    "words.js",
    "writing.js",
    "zoom.js",
];

pub(super) static SITE: LazyLock<Site> =
    LazyLock::new(|| Site::new(FILES, Language::all().chain(Language::of(Language::PSEUDO))));

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_page_turns_no_text_into_html() {
        // The split words keep this test from finding itself.
        let risky = ["inner", "outer"].map(|start| start.to_owned() + "HTML");
        let others = ["insertAdjacent", "document.write", "eval(", "new Function", "style=", "onclick="];
        for (name, content) in FILES {
            let text = String::from_utf8_lossy(content);
            for word in risky.iter().map(String::as_str).chain(others) {
                assert!(!text.contains(word), "{name}: {word}");
            }
        }
    }

    #[test]
    fn no_language_makes_the_compressed_page_much_larger() {
        let later = [
            "rarer-formats",
            "photo-boxes",
            "photo-gif",
            "photo-heif",
            "photo-jxl",
            "photo-webp",
            "video",
            "video-box",
            "video-edits",
            "video-index",
            "video-samples",
            "video-tracks",
            "welcome",
            "backups",
        ];
        let is_loaded_first =
            |name: &&str| crate::site::is_code(name) && !later.contains(&name.trim_end_matches(".js"));
        for language in Language::all() {
            let code = FILES.iter().map(|(name, _)| *name).filter(is_loaded_first);
            let size = |name| SITE.find(&format!("/{name}"), language).unwrap().1.compressed().len();
            let bytes: usize = code.chain([""]).map(size).sum();
            // With headers and packets, the first load on a thin link is half as much again, and must stay under 180 kB.
            assert!(bytes < 120_000, "{language:?} has {bytes} bytes");
        }
    }

    #[test]
    fn the_page_requests_nothing_from_anywhere_else() {
        for (name, content) in FILES {
            let text = String::from_utf8_lossy(content);
            let addresses = text.split("://").skip(1).map(|rest| rest.split('"').next().unwrap_or(rest));
            for address in addresses {
                assert!(address.starts_with("www.w3.org/") || address.starts_with('$'), "{name}: {address}");
            }
        }
    }
}
