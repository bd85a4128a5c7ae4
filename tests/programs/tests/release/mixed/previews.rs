//! Files that a page offers, between the release and today.

use serde_json::json;

use super::BOTH_WAYS;
use crate::harness::TestWorld;
use crate::web::SocketPage;

/// The headers of a JPEG of 160 by 90 pixels, in base64url.
const JPEG: &str = "_9j_wAALCABaAKABAREA";

#[test]
#[ignore = "needs the release's programs: scripts/release-check"]
fn a_video_with_a_preview_and_a_voice_message_are_files_with_their_names_and_captions() {
    for (author, reader) in BOTH_WAYS {
        let world = TestWorld::new();
        let tracker = world.tracker();
        let options = ["--tracker", &tracker.address, "--join", "lobby", "--web", "127.0.0.1:0"];
        let ann = author.start(&world, "ann", &options);
        let bob = reader.start(&world, "bob", &options);
        ann.sees("lobby", &["ann", "bob"]);
        let mut page = SocketPage::open(&ann);
        let longest = format!("{JPEG:_<8000}");
        for (name, width, preview) in [("boat.mp4", 160, &*longest), ("voice-1a2b3c4d.webm", 0, "")] {
            let shape = json!({ "width": width, "height": width / 2, "millis": 5_000 });
            page.uploads(name, name.as_bytes());
            let offer = json!({ "offer": name, "in": "#lobby", "caption": "1/2 way", "shape": shape, "preview": preview });
            page.types(&offer.to_string());
            bob.event(name, |event| event["event"] == "file" && event["name"] == name);
            let message =
                bob.event(name, |event| event["event"] == "message" && event.to_string().contains(name));
            assert!(!message.to_string().contains(JPEG), "{reader:?} shows the preview as text");
            assert_eq!(message["caption"], "1/2 way", "{reader:?}");
        }
        for mut page in [page, SocketPage::open(&bob)] {
            page.types(r##"{"timeline":{"open":{"chat":"#lobby","around":null,"reach":9}}}"##);
            page.types(r#"{"timeline":"next"}"#);
            let timeline = page.event(|event| event["event"] == "timeline");
            assert!(timeline.to_string().contains(r#""has_preview":true"#), "{timeline}");
        }
    }
}
