//! Numbers and options as postcard encodes them, for the frames that are read and written by hand.

use crate::base::list::List;

/// Appends values to a datagram.
pub(super) struct Writer<'a>(pub(super) &'a mut Vec<u8>);

impl Writer<'_> {
    #[inline(always)]
    pub(super) fn byte(&mut self, byte: impl Into<u8>) {
        self.0.push(byte.into());
    }

    /// Writes seven bits at a time, the lowest first.
    #[inline(always)]
    pub(super) fn number(&mut self, number: impl Into<u64>) {
        let mut number = number.into();
        while number >= 0x80 {
            self.0.push(number as u8 | 0x80);
            number >>= 7;
        }
        self.0.push(number as u8);
    }

    #[inline(always)]
    pub(super) fn option<T>(&mut self, value: Option<T>, write: impl FnOnce(&mut Self, T)) {
        self.byte(value.is_some());
        if let Some(value) = value {
            write(self, value);
        }
    }

    #[inline(always)]
    pub(super) fn list<T>(&mut self, items: &[T], mut write: impl FnMut(&mut Self, &T)) {
        self.number(items.len() as u64);
        for item in items {
            write(self, item);
        }
    }
}

/// Takes values from the front. Each method returns `None` for bytes that no [`Writer`] produces.
pub(super) struct Reader<'a>(pub(super) &'a [u8]);

impl<'a> Reader<'a> {
    #[inline(always)]
    pub(super) fn byte(&mut self) -> Option<u8> {
        self.0.split_off_first().copied()
    }

    #[inline(always)]
    pub(super) fn flag(&mut self) -> Option<bool> {
        self.byte().filter(|&byte| byte <= 1).map(|byte| byte == 1)
    }

    #[inline(always)]
    pub(super) fn number<T: TryFrom<u64>>(&mut self) -> Option<T> {
        let mut byte = self.byte()?;
        let (mut number, mut shift) = (u64::from(byte & 0x7f), 0);
        while byte >= 0x80 {
            byte = self.byte()?;
            shift += 7;
            if byte == 0 || (shift == 63 && byte > 1) {
                return None;
            }
            number |= u64::from(byte & 0x7f) << shift;
        }
        number.try_into().ok()
    }

    #[inline(always)]
    pub(super) fn bytes(&mut self, len: usize) -> Option<&'a [u8]> {
        self.0.split_off(..len)
    }

    #[inline(always)]
    pub(super) fn option<T>(&mut self, read: impl FnOnce(&mut Self) -> Option<T>) -> Option<Option<T>> {
        if self.flag()? { read(self).map(Some) } else { Some(None) }
    }

    /// Reads the length of a list, which is below 128 for all of these.
    #[inline(always)]
    pub(super) fn len(&mut self, max: usize) -> Option<usize> {
        debug_assert!(max < 0x80);
        self.byte().map(usize::from).filter(|&len| len <= max)
    }

    /// Each item takes a byte at least, so this allocates no more items than bytes have arrived.
    #[inline(always)]
    pub(super) fn list<T, const N: usize>(
        &mut self,
        mut read: impl FnMut(&mut Self) -> Option<T>,
    ) -> Option<List<T, N>> {
        let len = self.len(N)?;
        if len == 0 {
            return Some(List::new());
        }
        if len > self.0.len() {
            return None;
        }
        let mut items = Vec::with_capacity(len);
        for _ in 0..len {
            items.push(read(self)?);
        }
        Some(List::of(items))
    }
}
