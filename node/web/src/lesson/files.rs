//! The files of the lesson's page, which are part of the program.

use std::sync::LazyLock;

use decury_model::Language;

use crate::site::Site;

static FILES: &[(&str, &[u8])] = &[
    ("index.html", include_bytes!("page/index.html")),
    ("style.css", include_bytes!("page/style.css")),
    ("icon.svg", include_bytes!("page/icon.svg")),
    ("main.js", include_bytes!("page/main.js")),
    ("columns.js", include_bytes!("page/columns.js")),
    ("compare.js", include_bytes!("page/compare.js")),
    ("diagram.js", include_bytes!("page/diagram.js")),
    ("dom.js", include_bytes!("page/dom.js")),
    ("flight.js", include_bytes!("page/flight.js")),
    ("link.js", include_bytes!("page/link.js")),
    ("program.js", include_bytes!("page/program.js")),
    ("progress.js", include_bytes!("page/progress.js")),
    ("share.js", include_bytes!("page/share.js")),
    ("task.js", include_bytes!("page/task.js")),
    ("zoom.js", include_bytes!("page/zoom.js")),
    ("supported.js", include_bytes!("../page/supported.js")),
];

pub(super) static SITE: LazyLock<Site> = LazyLock::new(|| Site::new(FILES, [Language::ENGLISH].into_iter()));
