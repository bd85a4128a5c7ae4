//! Writes a JSON object field by field, so that an event needs no type that mirrors it.

use std::fmt::Display;
use std::io::{self, Write};

use decury::base::id::{MessageId, UserName};
use serde::Serialize;

/// An object that is being written. After an error nothing more is written.
pub(super) struct Object<W> {
    out: W,
    is_empty: bool,
    result: io::Result<()>,
}

impl<W: Write> Object<W> {
    /// Writes one object on a line.
    pub(super) fn line(out: W, fill: impl FnOnce(&mut Self)) -> io::Result<()> {
        let mut object = Object { out, is_empty: true, result: Ok(()) };
        object.raw("{");
        fill(&mut object);
        object.raw("}\n");
        object.result
    }

    /// Inlined, a name has a known length, and is copied without a call.
    #[inline(always)]
    pub(super) fn field(&mut self, name: &'static str, value: impl Serialize) -> &mut Self {
        self.name(name);
        self.value(value);
        self
    }

    /// Adds a value as a string.
    #[inline(always)]
    pub(super) fn string(&mut self, name: &'static str, value: impl Display) -> &mut Self {
        self.field(name, format_args!("{value}"))
    }

    /// Adds the field `text`. Most texts need no escapes, which the compiler checks for many bytes at once.
    pub(super) fn text(&mut self, text: &str) -> &mut Self {
        let needs_escapes = text.bytes().fold(false, |any, byte| any | matches!(byte, ..b' ' | b'"' | b'\\'));
        if needs_escapes {
            return self.field("text", text);
        }
        self.name("text");
        self.raw("\"");
        self.raw(text);
        self.raw("\"");
        self
    }

    /// Adds the field `id`, whose value needs no escapes.
    pub(super) fn id(&mut self, id: &MessageId) -> &mut Self {
        self.name("id");
        if self.result.is_ok() {
            self.result = write!(self.out, "\"{id}\"");
        }
        self
    }

    /// Adds a field that is left out if it has no value.
    #[inline(always)]
    pub(super) fn optional(&mut self, name: &'static str, value: Option<impl Serialize>) -> &mut Self {
        match value {
            Some(value) => self.field(name, value),
            None => self,
        }
    }

    /// Adds a field that is left out if it is false.
    pub(super) fn flag(&mut self, name: &'static str, is_so: bool) -> &mut Self {
        self.optional(name, is_so.then_some(true))
    }

    /// Adds a list with an object for each item.
    pub(super) fn list<T>(&mut self, name: &'static str, items: &[T], fill: impl Fn(&mut Self, &T)) {
        self.name(name);
        self.raw("[");
        for (index, item) in items.iter().enumerate() {
            self.raw(if index == 0 { "{" } else { ",{" });
            self.is_empty = true;
            fill(self, item);
            self.raw("}");
        }
        self.is_empty = false;
        self.raw("]");
    }

    /// Adds an object with a number for each user. Their names need no escapes.
    pub(super) fn counts(&mut self, name: &'static str, counts: impl Iterator<Item = (UserName, u64)>) {
        self.name(name);
        self.raw("{");
        self.is_empty = true;
        for (user, count) in counts {
            self.name(user.as_str());
            self.value(count);
        }
        self.is_empty = false;
        self.raw("}");
    }

    /// Adds the fields of a struct. Both must have at least one.
    pub(super) fn flatten(&mut self, fields: impl Serialize) -> &mut Self {
        match serde_json::to_string(&fields) {
            Ok(text) => self.raw(&format!(",{}", &text[1..text.len() - 1])),
            Err(error) => self.result = Err(error.into()),
        }
        self
    }

    fn value(&mut self, value: impl Serialize) {
        if self.result.is_ok() {
            self.result = serde_json::to_writer(&mut self.out, &value).map_err(io::Error::from);
        }
    }

    /// The name must need no escapes.
    #[inline(always)]
    fn name(&mut self, name: &str) {
        if !self.is_empty {
            self.raw(",");
        }
        self.raw("\"");
        self.raw(name);
        self.raw("\":");
        self.is_empty = false;
    }

    #[inline(always)]
    fn raw(&mut self, text: &str) {
        if self.result.is_ok()
            && let Err(error) = self.out.write_all(text.as_bytes())
        {
            self.result = Err(error);
        }
    }
}
