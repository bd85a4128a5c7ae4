"""The text messages of the program `decury`, for bots. Open its groups with the order "causal", unless they have another."""

from typing import NamedTuple

from . import _native


class Line(NamedTuple):
    """A text that a member has written."""

    text: str
    reply_to: str | None
    """The id of the message that it answers."""


def text(text: str) -> bytes:
    """Returns the message that shows as this text."""
    return _native.chat_write(text, None)


def reply(to: str, text: str) -> bytes:
    """Returns the message that shows as this answer to the message with the id `to`."""
    return _native.chat_write(text, to)


def read(payload: bytes) -> Line | None:
    """Returns the text in a message, which may be plain UTF-8, or None for another kind, such as the offer of a file."""
    line = _native.chat_read(payload)
    return None if line is None else Line(*line)
