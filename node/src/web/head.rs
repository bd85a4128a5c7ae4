//! The headers of a browser's request.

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
        let mut elements = self.values(name).into_iter().flat_map(|list| list.split(','));
        elements.any(|it| it.trim().eq_ignore_ascii_case(element))
    }

    /// Returns the length of the content, unless it is unknown or ambiguous.
    pub(super) fn content_len(&self) -> Option<usize> {
        match self.values("content-length")[..] {
            _ if !self.values("transfer-encoding").is_empty() => None,
            [] => Some(0),
            [len] => len.parse().ok(),
            _ => None,
        }
    }
}
