"""The calls that never wait, which blocking code and asyncio share."""

import os
import traceback
from collections.abc import Sequence
from typing import Generic, TypeAlias, TypeVar

from . import _lifetime, _native, _news
from .events import GivenUp, Order, Request
from .figures import PeerLink, Stats, Traffic

Payload: TypeAlias = bytes | bytearray | memoryview | str


def to_bytes(message: Payload) -> bytes:
    if isinstance(message, str):
        return message.encode()
    if isinstance(message, bytes | bytearray | memoryview):
        return bytes(message)
    raise TypeError(f"a message is bytes or str, not {type(message).__name__}; encode it, as with json.dumps")


def all_to_bytes(messages: Sequence[Payload]) -> list[bytes]:
    if isinstance(messages, str | bytes | bytearray | memoryview):
        raise TypeError("send_all takes a list of messages; use send for one")
    return [to_bytes(message) for message in messages]


def origin_of(request: Request) -> _native.Origin:
    if not isinstance(request, Request) or not isinstance(request._origin, _native.Origin):
        raise TypeError("only a Request from the group's events has an answer; use send_to for other messages")
    return request._origin


def to_reason(reason: object) -> str:
    text = "".join(traceback.format_exception_only(reason)).strip() if isinstance(reason, Exception) else str(reason)
    # A handler must be able to pass on any exception, even one about a file name that is not UTF-8.
    return text.encode(errors="replace").decode()


def _texts(argument: str, texts: Sequence[str], example: str) -> list[str]:
    if isinstance(texts, str) or not all(isinstance(text, str) for text in texts):
        raise TypeError(f"{argument} is a list of texts, as in {argument}=[{example!r}]")
    return list(texts)


def _check(argument: str, value: object, kind: type, example: str) -> None:
    if value is not None and not isinstance(value, kind):
        raise TypeError(f"{argument} is {kind.__name__}, as in {argument}={example}")


class BaseGroup:
    def __init__(self, node: object, group: _native.Group) -> None:
        self._node = node
        self._owned = _lifetime.Owned(group)
        # These two serve most messages, and check the process themselves.
        self._try_send = group.try_send
        self._try_next = group.try_next

    @property
    def _group(self) -> _native.Group:
        return self._owned.get()

    @property
    def name(self) -> str:
        """The group's name, in lower case."""
        return self._group.name()

    @property
    def members(self) -> tuple[str, ...]:
        """The current members. There are none while joining and after the end. Unread events may precede them."""
        return self._group.members()

    def try_send(self, message: Payload) -> str | None:
        """Sends a message like `send` and returns its id, or returns None if that would have to wait."""
        return self._try_send(to_bytes(message))

    def __repr__(self) -> str:
        return f"<decury group {self.name!r} with {list(self.members)}>"


G = TypeVar("G", bound=BaseGroup)


class BaseNode(Generic[G]):
    _group_class: type[G]

    def __init__(
        self,
        name: str,
        *,
        bind: str | None = None,
        peers: Sequence[str] = (),
        discover: bool = False,
        tracker: str | None = None,
        user_key: bytes | None = None,
        suspect_after: float | None = None,
        rest_when_idle: bool = False,
        multicast: bool = False,
        tracker_token: str | None = None,
        advertise: Sequence[str] = (),
        key_file: str | os.PathLike[str] | None = None,
    ) -> None:
        """Opens the node's socket, and starts its thread.

        Args:
            name: This member's name: 1 to 50 letters (a to z), digits, `.`, `_` and `-`.
            bind: The UDP address, as in "0.0.0.0:7401". By default, any free port on all interfaces.
            peers: Other nodes, each as "HOST:PORT". One is enough to find all others.
            discover: Whether to look for other nodes in the local network.
            tracker: A tracker to meet others at, as "HOST:PORT".
            user_key: 32 secret bytes by which others recognise the user. By default, each node has new ones.
            suspect_after: The seconds after which a silent member is removed. By default, 2.
            rest_when_idle: Whether silence is free. A crash in a silent group then shows only within a minute.
            multicast: Whether to send by IP multicast to the members that have this option too, and receive it.
            tracker_token: The token of a closed tracker.
            advertise: Where others reach the node, each as "HOST" or "HOST:PORT", in place of the machine's own addresses.
            key_file: A private file that keeps the user's key, in place of `user_key`. The first start creates it.
        """
        _news.start()
        _check("bind", bind, str, '"0.0.0.0:7401"')
        _check("tracker", tracker, str, '"tracker.example:7400"')
        _check("tracker_token", tracker_token, str, 'os.environ["TOKEN"]')
        _check("user_key", user_key, bytes, "secrets.token_bytes(32)")
        peers = _texts("peers", peers, "192.0.2.2:7401")
        node = _native.Node(
            name,
            bind,
            peers,
            discover,
            tracker,
            user_key,
            suspect_after,
            rest_when_idle,
            multicast,
            tracker_token,
            _texts("advertise", advertise, "192.0.2.1"),
            None if key_file is None else os.fspath(key_file),
        )
        self._owned = _lifetime.Owned(node)
        _lifetime.watch(self, node)

    @property
    def _node(self) -> _native.Node:
        return self._owned.get()

    def _close(self) -> "_native.Call[list[GivenUp]]":
        return _lifetime.close(self._node)

    @property
    def name(self) -> str:
        """The node's name, in lower case."""
        return self._node.name()

    @property
    def address(self) -> str:
        """The address that other nodes on this machine can use as a peer."""
        return self._node.address()

    @property
    def addresses(self) -> list[str]:
        """The addresses at which other machines can reach the node, the most useful first."""
        return self._node.addresses()

    def links(self) -> list[PeerLink]:
        """Returns the route, the round trip and the loss to each peer that shares a group, sorted by name."""
        return self._node.links()

    def stats(self) -> Stats:
        """Returns the counters since the start."""
        return self._node.stats()

    def traffic(self) -> Traffic:
        """Returns the bytes sent and received since the start."""
        return self._node.traffic()

    def add_peer(self, address: str) -> None:
        """Looks for another node at "HOST:PORT". Groups that meet in this way merge."""
        self._node.add_peer(address)

    def open(
        self,
        group: str,
        *,
        order: Order = "causal",
        key: bytes | None = None,
        history: int = 100,
        never_found: bool = False,
        leave_if_stuck: float | None = None,
        voters: Sequence[str] = (),
    ) -> G:
        """Joins a group, and returns at once. If no peer is in the group, the node founds it within 1.5 s.

        Keep the result: the node leaves a group to which nothing refers.

        Args:
            group: The group's name. With another order or key, it is another group.
            order: "fifo" keeps each sender's order, and "causal" puts answers after their questions. With "total",
                all members get one sequence, and with "safe", all also have a message before any gets it.
            key: 32 secret bytes that close the group. Without them, any node that reaches a member can join.
            history: The number of last messages that new members get, 100 at most. With 0, merges get none either.
            never_found: Whether to wait for members for ever.
            leave_if_stuck: The seconds without reading after which this member leaves, so that others need not wait.
                By default it is 10 while a person is in the group.
            voters: The members of which a primary view has more than half.
        """
        _check("key", key, bytes, "secrets.token_bytes(32)")
        voters = _texts("voters", voters, "ann")
        opened = self._node.open(group, order, key, history, never_found, leave_if_stuck, voters)
        return self._group_class(self, opened)

    def __repr__(self) -> str:
        return f"<decury node {self.name!r} at {self.address}>"
