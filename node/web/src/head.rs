//! The headers of a browser's request.
//!
//! The crate `headers` lacks `Accept-Encoding`, and refuses valid forms of `Range` and `Expect`.

use decury_model::Language;

const CONTINUE: &str = "100-continue";

/// A request up to the end of its headers.
pub(super) struct Head<'a> {
    pub(super) request: &'a httparse::Request<'a, 'a>,
    pub(super) method: &'a str,
    /// Its length in bytes.
    pub(super) len: usize,
}

impl Head<'_> {
    pub(super) fn values(&self, name: &str) -> Vec<&str> {
        let named = self.request.headers.iter().filter(|header| header.name.eq_ignore_ascii_case(name));
        named.map(|header| str::from_utf8(header.value).unwrap_or_default().trim()).collect()
    }

    /// Whether a header's list has this element.
    pub(super) fn lists(&self, name: &str, element: &str) -> bool {
        self.elements(name).any(|it| it.eq_ignore_ascii_case(element))
    }

    fn elements(&self, name: &str) -> impl Iterator<Item = &str> {
        let elements = self.values(name).into_iter().flat_map(|list| list.split(','));
        elements.map(str::trim).filter(|element| !element.is_empty())
    }

    /// Returns the language that the address names with `lang=`. An unknown one is English.
    pub(super) fn named_language(&self) -> Option<Language> {
        let (_, query) = self.request.path?.split_once('?')?;
        let tag =
            query.split('&').find_map(|pair| pair.strip_prefix("lang=")).filter(|tag| !tag.is_empty())?;
        Some(Language::of(tag).unwrap_or_default())
    }

    /// Returns that one, or else the browser's.
    pub(super) fn language(&self) -> Language {
        self.named_language().unwrap_or_else(|| Language::preferred(self.elements("accept-language")))
    }

    /// Whether the client has the version with this tag. Weak and strong tags count alike.
    pub(super) fn has_version(&self, tag: &str) -> bool {
        self.elements("if-none-match").any(|it| it == "*" || it.trim_start_matches("W/") == tag)
    }

    /// Whether the client sends its content only after an interim answer. HTTP/1.0 has none.
    pub(super) fn awaits_continue(&self) -> bool {
        self.request.version != Some(0) && self.lists("expect", CONTINUE)
    }

    /// Whether the client expects something that the standard does not define.
    pub(super) fn has_unknown_expectation(&self) -> bool {
        self.elements("expect").any(|it| !it.eq_ignore_ascii_case(CONTINUE))
    }

    /// Returns the length of the content, unless it is unknown or ambiguous.
    pub(super) fn content_len(&self) -> Option<usize> {
        match self.values("content-length")[..] {
            _ if !self.values("transfer-encoding").is_empty() => None,
            [] => Some(0),
            [len] => number(len).map(|len| usize::try_from(len).unwrap_or(usize::MAX)),
            _ => None,
        }
    }
}

/// Reads a number, which has only digits. One that is too large counts as the largest.
pub(super) fn number(digits: &str) -> Option<u64> {
    let is_number = !digits.is_empty() && digits.bytes().all(|byte| byte.is_ascii_digit());
    is_number.then(|| digits.parse().unwrap_or(u64::MAX))
}
