//! The small picture that stands for a video or a large photo until the file is here.
//!
//! It travels inside the offer. So it is stored, synced and deleted with its message.

use std::sync::Arc;

use data_encoding::BASE64URL_NOPAD;
use imagesize::ImageType;
use serde::{Serialize, Serializer};

/// The largest picture, in bytes.
const BYTES_MAX: usize = 6_000;
/// The longest side in pixels. A few bytes can claim a picture that takes gigabytes to show.
const SIDE_MAX: usize = 320;

/// A small JPEG in base64url without padding. Plain base64 has slashes, which would end the caption.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Preview(#[serde(serialize_with = "as_text")] Arc<str>);

impl Preview {
    /// Returns the preview in this text, unless that is too long, or no small JPEG.
    pub fn parse(text: &str) -> Option<Preview> {
        if text.len() > BASE64URL_NOPAD.encode_len(BYTES_MAX) {
            return None;
        }
        let bytes = BASE64URL_NOPAD.decode(text.as_bytes()).ok()?;
        if imagesize::image_type(&bytes).ok()? != ImageType::Jpeg {
            return None;
        }
        let size = imagesize::blob_size(&bytes).ok()?;
        let is_small = [size.width, size.height].iter().all(|side| (1..=SIDE_MAX).contains(side));
        is_small.then(|| Preview(text.into()))
    }

    /// Returns it in base64url.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

fn as_text<S: Serializer>(text: &str, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_str(text)
}

/// Says only that there is a preview. A scene sends a changed item whole, so a screen asks for the picture itself.
pub(crate) fn as_flag<S: Serializer>(preview: &Option<Preview>, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_bool(preview.is_some())
}

#[cfg(test)]
pub(crate) mod tests {
    use decury::base::rng::Rng;

    use super::*;

    /// Returns the headers of a JPEG, filled up to so many bytes.
    pub(crate) fn jpeg(width: u16, height: u16, bytes: usize) -> String {
        let (start, end) = (b"\xff\xd8\xff\xc0\0\x0b\x08", b"\x01\x01\x11\0");
        let mut content = [&start[..], &height.to_be_bytes(), &width.to_be_bytes(), end].concat();
        content.resize(bytes, 0xfb);
        BASE64URL_NOPAD.encode(&content)
    }

    #[test]
    fn only_a_small_jpeg_is_a_preview() {
        assert!(Preview::parse(&jpeg(320, 90, BYTES_MAX)).is_some());
        let gif = BASE64URL_NOPAD.encode(b"GIF89a\x03\0\x02\0\0\0\0");
        let refused =
            [jpeg(160, 90, BYTES_MAX + 1), jpeg(321, 90, 99), jpeg(9, 65_535, 99), jpeg(0, 9, 99), gif];
        for text in refused.iter().map(String::as_str).chain(["", "a/b", "\u{1b}[2J"]) {
            assert_eq!(Preview::parse(text), None, "{text}");
        }
    }

    #[test]
    fn a_damaged_preview_is_dropped_or_stays_a_harmless_word() {
        let mut rng = Rng::from_seed(1);
        for _ in 0..5_000 {
            let mut bytes = jpeg(160, 90, 15 + rng.below(40) as usize).into_bytes();
            for _ in 0..=rng.below(3) {
                let place = rng.below(bytes.len() as u64) as usize;
                bytes[place] = rng.bits() as u8 & 0x7f;
            }
            bytes.truncate(bytes.len() - rng.below(3) as usize);
            let text = String::from_utf8(bytes).unwrap();
            if let Some(preview) = Preview::parse(&text) {
                assert_eq!(preview.as_str(), text);
                assert!(text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte)));
            }
        }
    }
}
