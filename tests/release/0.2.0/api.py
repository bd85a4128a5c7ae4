"""A program written against the Python package 0.2.0. It must run and type-check unchanged with every later version.

It names every documented call, argument, event, field and exception. If it fails, change the package, never this file.
"""

import asyncio
import contextlib
import dataclasses
import faulthandler
from collections.abc import Iterator
from typing import TypeVar, get_args

import decury
import decury.errors
import decury.events
from decury import aio, chat

E = TypeVar("E")
LOOPBACK = "127.0.0.1:0"
KEY = bytes(range(32))
TIMEOUT = 60.0


@contextlib.contextmanager
def raises(kind: type[Exception]) -> Iterator[None]:
    try:
        yield
    except kind:
        return
    raise AssertionError(f"no {kind.__name__}")


def next_of(group: decury.Group, kind: type[E]) -> E:
    return next(event for event in group if isinstance(event, kind))


def exceptions() -> None:
    bases: dict[type[decury.Error], type[Exception]] = {
        decury.Error: Exception,
        decury.BindError: OSError,
        decury.Closed: Exception,
        decury.Failed: Exception,
        decury.InvalidArgument: ValueError,
        decury.NoSuchMember: LookupError,
        decury.Refused: Exception,
        decury.Stuck: Exception,
        decury.Timeout: TimeoutError,
    }
    for kind, base in bases.items():
        assert issubclass(kind, decury.Error) and issubclass(kind, base)
        assert getattr(decury.errors, kind.__name__) is kind and kind.__name__ in decury.__all__


def events() -> None:
    fields: dict[decury.Event | decury.GivenUp, str] = {
        decury.Back("ann"): "member",
        decury.Direct("ann", b"hi"): "sender payload",
        decury.GivenUp("lobby", (b"hi",), 1): "group unsent unconfirmed",
        decury.History("ann", b"hi", "id", None, None): "sender payload id position uniform",
        decury.HistoryGap(): "",
        decury.MergeRefused(): "",
        decury.Message("ann", b"hi", "id", 1, True): "sender payload id position uniform",
        decury.OrderConflict("fifo"): "order",
        decury.Suspected("ann"): "member",
        decury.Transitional(("ann",)): "members",
        decury.Undelivered("ann", 1): "to messages",
        decury.View("id", ("ann",), (), (), "merge", (("ann",),), True): "id members joined left cause sides is_primary",
        decury.WaitingFor("ann"): "member",
    }
    for event, names in fields.items():
        kind = type(event)
        assert list(kind.__match_args__)[: len(names.split())] == names.split(), kind
        assert dataclasses.replace(event) == event
        assert getattr(decury.events, kind.__name__) is kind and kind.__name__ in decury.__all__
        assert kind is decury.GivenUp or kind in get_args(decury.Event)
    assert decury.GivenUp("lobby", (), 1) and not decury.GivenUp("lobby", (), 0)
    assert decury.Direct("ann", b"\xff").text == "\ufffd"
    assert {"fifo", "causal", "total", "safe"} <= set(get_args(decury.Order))
    assert isinstance(decury.__version__, str)


def conversation(ann: decury.Node, bob: decury.Node) -> None:
    hers: decury.Group = ann.open(
        group="Lobby", order="safe", key=KEY, history=10, never_found=False, leave_if_stuck=TIMEOUT, voters=["ann"]
    )
    view = hers.next(timeout=TIMEOUT)
    assert isinstance(view, decury.View) and view.members == ("ann",) and view.is_primary
    first: str = hers.send(message=chat.text(text="ping"), timeout=TIMEOUT)
    own = next_of(hers, decury.Message)
    assert (own.sender, own.id, own.position, own.uniform) == ("ann", first, 1, True)

    bob.add_peer(address=ann.address)
    his = bob.open("lobby", order="safe", key=KEY, never_found=True)
    assert chat.read(payload=next_of(his, decury.History).payload) == chat.Line(text="ping", reply_to=None)
    assert next_of(hers, decury.View).joined == ("bob",)
    assert (hers.name, sorted(hers.members)) == ("lobby", ["ann", "bob"])
    his.send(chat.reply(to=first, text="pong"), TIMEOUT)
    assert chat.read(next_of(hers, decury.Message).payload) == ("pong", first)
    assert chat.read(b"\xff") is None

    last: str = his.send_all(messages=[b"a", bytearray(b"b"), memoryview(b"c"), "d"], timeout=TIMEOUT)
    tried: str | None = his.try_send(message="e")
    his.flush(timeout=TIMEOUT)
    messages = [next_of(hers, decury.Message) for _ in range(5)]
    assert [message.text for message in messages] == list("abcde")
    assert [message.id for message in messages[3:]] == [last, tried]
    his.send_to(member="ann", message="psst", timeout=TIMEOUT)
    assert next_of(hers, decury.Direct) == decury.Direct(sender="bob", payload=b"psst")

    with raises(decury.NoSuchMember):
        his.send_to("cid", "psst")
    with raises(decury.InvalidArgument):
        his.send(b"")
    given_up: decury.GivenUp = his.shutdown()
    assert not given_up and given_up.group == "lobby"
    assert all(isinstance(event, get_args(decury.Event)) for event in his)
    with raises(decury.Closed):
        his.next()
    assert next_of(hers, decury.View).cause == "leave"


def blocking() -> None:
    with decury.Node(
        name="Ann", bind=LOOPBACK, peers=[], discover=False, tracker=None, user_key=KEY, suspect_after=TIMEOUT
    ) as ann:
        assert (ann.name, ann.addresses) == ("ann", [ann.address])
        with raises(decury.BindError):
            decury.Node("bob", bind=ann.address)
        bob = decury.Node("bob", bind=LOOPBACK, suspect_after=TIMEOUT)
        conversation(ann, bob)
        empty = bob.open("empty", never_found=True)
        with raises(decury.Timeout):
            empty.next(0.01)
        assert bob.close() == []


async def awaited() -> None:
    async with aio.Node(
        name="ann", bind=LOOPBACK, peers=[], discover=False, tracker=None, user_key=KEY, suspect_after=TIMEOUT
    ) as ann:
        assert (ann.name, ann.addresses) == ("ann", [ann.address])
        hers: aio.Group = ann.open(
            group="lobby", order="causal", key=None, history=0, never_found=False, leave_if_stuck=None, voters=()
        )
        assert isinstance(await hers.next(), decury.View)
        bob = decury.aio.Node("bob", bind=LOOPBACK, peers=[ann.address], suspect_after=TIMEOUT)
        ann.add_peer(address=bob.address)
        his = bob.open("lobby", never_found=True)
        while not isinstance(await anext(his), decury.View):
            pass
        assert (his.name, sorted(his.members)) == ("lobby", ["ann", "bob"])
        ids = [await his.send(message="a"), await his.send_all(messages=["b"]), his.try_send(message="c")]
        await his.flush()
        await his.send_to(member="ann", message="psst")
        whispers = ["psst"]
        async for event in hers:
            if isinstance(event, decury.Message):
                assert event.id == ids.pop(0)
            elif isinstance(event, decury.Direct):
                whispers.remove(event.text)
            if not ids and not whispers:
                break
        assert not ids and not whispers
        assert not await his.shutdown()
        assert await bob.close() == []


if __name__ == "__main__":
    faulthandler.dump_traceback_later(3 * TIMEOUT, exit=True)
    exceptions()
    events()
    blocking()
    asyncio.run(awaited())
