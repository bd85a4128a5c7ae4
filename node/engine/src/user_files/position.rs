//! Finds out whether a photo or a video says where it was taken. Only the page can remove that.

use std::fs::File;
use std::io::{self, BufReader, Read as _, Seek as _};
use std::sync::LazyLock;

use exif::{In, Tag, Value};
use regex::bytes::Regex;

use super::picture::exif;

/// The bytes that are searched at a time.
const CHUNK: u64 = 1 << 20;
/// More bytes than [`POSITION`] matches, or [`OTHER_MEDIA`] needs.
const OVERLAP: usize = 64;

/// How MP4, MOV, Matroska, AVI, JPEG XL, TIFF and raw photos begin, which `imagesize` does not know here.
static OTHER_MEDIA: LazyLock<Regex> = LazyLock::new(|| {
    pattern(
        r"^(.{4}(ftyp|moov|mdat|wide|free|skip|JXL )|\x1a\x45\xdf\xa3|RIFF.{4}AVI |II[*+UR]|MM\x00[*+]|FUJIFILM)",
    )
});

/// A position outside Exif, or packed metadata that may have one. Each form is too long to occur in pixels by chance.
static POSITION: LazyLock<Regex> = LazyLock::new(|| {
    // XMP, and the JSON or CBOR of Content Credentials.
    let named = r"GPSLatitude.{1,4}[0-9]";
    let packed_png =
        r"(tEX|zTX|iTX)tRaw profile type (exif|APP1|xmp)|zTXtXML:com\.adobe|iTXtXML:com\.adobe\.xmp\x00\x01";
    let packed_jxl = r"brob(Exif|xml |jumb)";
    let (android, iphone, third_generation) =
        (r"\xa9xyz.{4,16}[+-][0-9]{2}", r"location\.ISO6709", r"loci\x00{4}");
    let (matroska, key, tracks) = (r"LOCATION.{1,16}[+-][0-9]{2}\.", r"mdtalocation", r"(gpmd|camm)\x00{7}");
    pattern(
        &[named, packed_png, packed_jxl, android, iphone, third_generation, matroska, key, tracks].join("|"),
    )
});

#[expect(clippy::expect_used, reason = "the patterns are constant, and the tests use them")]
fn pattern(text: &str) -> Regex {
    Regex::new(&format!("(?s-u){text}")).expect("a valid pattern")
}

/// Whether a file is a photo or a video with a position, or with metadata that cannot be searched.
pub(super) fn has_position(file: &File) -> io::Result<bool> {
    let mut reader = BufReader::new(file);
    let mut bytes = Vec::new();
    reader.by_ref().take(OVERLAP as u64).read_to_end(&mut bytes)?;
    reader.rewind()?;
    if imagesize::reader_type(&mut reader).is_err() && !OTHER_MEDIA.is_match(&bytes) {
        return Ok(false);
    }
    // A phone that hides the position from an app leaves zeros.
    let is_place =
        |value: &Value| matches!(value, Value::Rational(parts) if parts.iter().any(|part| part.num != 0));
    let has_place = |exif: exif::Exif| {
        let fields = [Tag::GPSLatitude, Tag::GPSLongitude].map(|tag| exif.get_field(tag, In::PRIMARY));
        fields.into_iter().flatten().any(|field| is_place(&field.value))
    };
    if exif(&mut reader).is_some_and(has_place) {
        return Ok(true);
    }
    reader.rewind()?;
    bytes.clear();
    while reader.by_ref().take(CHUNK).read_to_end(&mut bytes)? > 0 {
        if POSITION.is_match(&bytes) {
            return Ok(true);
        }
        bytes.drain(..bytes.len().saturating_sub(OVERLAP));
    }
    Ok(false)
}

#[cfg(test)]
mod tests {
    use std::io::Write as _;

    use decury::base::rng::Rng;

    use super::*;

    const MOVIE: &[u8] = b"\0\0\0\x10ftypmp42\0\0\0\0";
    const ANDROID: &[u8] = b"\0\0\0\x1e\xa9xyz\0\x12\x15\xc7+48.1371+011.5754/";

    fn is_found(parts: &[&[u8]]) -> bool {
        let mut file = tempfile::tempfile().unwrap();
        file.write_all(&parts.concat()).unwrap();
        file.rewind().unwrap();
        has_position(&file).unwrap()
    }

    #[test]
    fn a_position_is_found_wherever_it_lies_in_a_video_and_not_in_other_files() {
        for before in (0..40).map(|less| CHUNK as usize - less).chain([0]) {
            assert!(is_found(&[MOVIE, &vec![0; before], ANDROID]), "{before}");
        }
        assert!(is_found(&[MOVIE, b"mdtacom.apple.quicktime.location.ISO6709"]));
        assert!(!is_found(&[b"a text about exif:GPSLatitude=\"48,8N\""]));
        assert!(!is_found(&[]));
    }

    #[test]
    fn random_frames_have_no_position() {
        let mut rng = Rng::from_seed(1);
        let frames = Vec::from_iter((0..100_000).flat_map(|_| rng.below(u64::MAX).to_le_bytes()));
        assert!(!is_found(&[MOVIE, &frames]));
    }
}
