"""The calls of a replica that never wait, which blocking code and asyncio share."""

import contextlib
import copy
import json
import logging
import os
import pickle
import threading
import weakref
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Any, Generic, Protocol, TypeVar

from . import _lifetime, _native
from ._handles import BaseNode, _check, _texts
from .errors import Error, InvalidArgument


class StateMachine(Protocol):
    """A state that changes only through commands. The replica calls these methods on a thread of its own.

    If it also has a method `before_apply(index, time)`, that is called before each `apply`. The index rises with every
    command, with gaps. The time is in seconds since 1970, and never goes back. Both are the same at all members.
    `changed` and `info` count entries instead, and that of a command is `index >> 16`. Indices begin anew when
    terms do.
    """

    def apply(self, command: Any, /) -> object:
        """Changes the state, and returns a result. The member that has submitted the command gets a deep copy of it.

        The command has been through JSON, so tuples are lists and keys are texts. All members must come to the same
        state: use no clock, random numbers, files or order of a set. An exception stops the replica at every member,
        and again at each start from a directory until the program is corrected. So return failures as results.
        """

    def save(self) -> bytes:
        """Returns the whole state, in any format."""

    def load(self, saved: bytes, /) -> None:
        """Replaces the whole state with what `save` has returned."""


S = TypeVar("S", bound=StateMachine)
_T = TypeVar("_T")

_IMMUTABLE = frozenset({type(None), bool, int, float, str, bytes})

encode = json.JSONEncoder(ensure_ascii=False, separators=(",", ":")).encode
_decode = json.JSONDecoder().raw_decode


@dataclass(frozen=True, slots=True)
class ReplicaInfo:
    """A replica as one member sees it. What it knows of the others may be some seconds old."""

    voters: tuple[str, ...]
    holders: tuple[str, ...]
    """The members in reach that hold the state, whether they vote or not."""
    lagging: tuple[str, ...]
    """The voters out of reach, and the members that are over a second behind or answer much later than the rest."""
    leader: str | None
    applied: int
    """The index of the last entry that this member has applied. An entry has any number of commands and reads."""
    committed: int
    version: int
    """The highest version that has changed the state."""
    oldest_version: int = 0
    """The oldest version to which this member can still be rolled back."""
    term: int = 0
    """The leader's term. Each election has a higher one, so it serves as a fence against a former leader.

    That holds while most voters keep their state. Terms begin anew when all start empty, as after restoring a saved
    state or restarting all members in memory. They can also fall back with old directories or `recover`. Reset the
    fence then.
    """


@dataclass(frozen=True, slots=True)
class StateComparison:
    """Which members have the same state after the entry with this index."""

    index: int
    groups: tuple[tuple[str, ...], ...]
    """The members that have answered, grouped by their states, the largest group first. If all agree, there is one."""
    unanswered: tuple[str, ...]
    """The members that are out of reach, too slow or still loading, or cannot save their state."""


class _Adapter:
    """The program's state as the library calls it."""

    def __init__(self, state: StateMachine) -> None:
        if isinstance(state, type):
            raise TypeError(f"the state is an object, as in {state.__name__}()")
        for method in ("apply", "save", "load"):
            if not callable(getattr(state, method, None)):
                raise TypeError(f"the state needs a method {method}; see help(decury.StateMachine)")
        self._state = state
        before_apply = getattr(state, "before_apply", None)
        self._before_apply = before_apply if callable(before_apply) else None

    def _call(self, method: str, *arguments: object) -> object:
        _lifetime.in_state.add(thread := threading.get_ident())
        try:
            return getattr(self._state, method)(*arguments)
        finally:
            _lifetime.in_state.discard(thread)

    def apply(self, command: str, index: int, time: float) -> object:
        # This is `_call`, whose own cost would exceed that of most commands.
        _lifetime.in_state.add(thread := threading.get_ident())
        try:
            if self._before_apply:
                self._before_apply(index, time)
            return self._state.apply(_decode(command)[0])
        except Exception:
            logging.getLogger("decury").exception("apply has failed")
            raise
        finally:
            _lifetime.in_state.discard(thread)

    def copy_result(self, result: object) -> object:
        return _copy(result, "the command has taken effect, but its result")

    def save_result(self, result: object) -> str:
        try:
            return encode(result)
        except (TypeError, ValueError):
            logging.getLogger("decury").warning("a result is not kept, because it is no JSON")
            raise

    def load_result(self, saved: str) -> object:
        return json.loads(saved)

    def save(self) -> bytes:
        saved = self._call("save")
        if not isinstance(saved, bytes | bytearray | memoryview):
            raise TypeError(f"save returns bytes, not {type(saved).__name__}")
        return bytes(saved)

    def load(self, saved: bytes) -> None:
        if self._call("load", saved) is not None:
            raise TypeError("load changes its own object, and returns None")


def _copy(value: _T, what: str) -> _T:
    """Copies what leaves the state. Otherwise a caller who changes it would change this member's state alone."""
    if type(value) in _IMMUTABLE:
        return value
    # This is ten times as fast as `deepcopy`, but fails at local classes and functions.
    with contextlib.suppress(Exception):
        copied: _T = pickle.loads(pickle.dumps(value, pickle.HIGHEST_PROTOCOL))
        return copied
    try:
        return copy.deepcopy(value)
    except Exception as error:
        raise TypeError(f"{what} cannot be copied ({error}); return plain data, such as a list") from error


def unsigned(argument: str, number: int, bits: int = 64) -> int:
    if not isinstance(number, int) or not 0 <= number < 2**bits:
        raise InvalidArgument(f"{argument} is a whole number from 0 to 2**{bits} - 1, not {number!r}")
    return number


_keepers: "weakref.WeakKeyDictionary[object, dict[str, weakref.finalize[..., Any]]]" = weakref.WeakKeyDictionary()
"""For each node and group, what keeps the replica running even if the program keeps it in no variable."""


def _is_running(replica: _lifetime.Owned[_native.Replica]) -> bool:
    with contextlib.suppress(Error):
        replica.get().info()
        return True
    return False


def _release(node: object, group: str) -> bool:
    """Lets a replica stop unless a variable keeps it. Returns whether it was running."""
    keeper = _keepers.get(node, {}).pop(group, None)
    kept = keeper.detach() if keeper else None
    return kept is not None and _is_running(kept[2][1])


def _warn_of_end(group: str, replica: _lifetime.Owned[_native.Replica]) -> None:
    if _is_running(replica):
        logging.getLogger("decury").warning("the replica of #%s stops, because no variable keeps it or its node", group)


class BaseReplica(Generic[S]):
    def __init__(
        self,
        node: BaseNode[Any],
        group: str,
        state: S,
        *,
        voters: Sequence[str],
        directory: str | os.PathLike[str] | None = None,
        version: int = 0,
        key: bytes | None = None,
        give_up_after: float = 10,
        join_only: bool = False,
        open_to_all: bool = False,
        keep_results: bool = False,
    ) -> None:
        """Starts this node's replica, and returns once its directory is read. The first start needs all voters.

        It runs until it is shut down, its `with` statement ends, or its node is closed. If no variable keeps it, a
        new replica for the same node and group replaces it, with a warning in the log.

        Args:
            node: This member's node.
            group: The name of a group that only the replicas use.
            state: The state for a first start. From now on, use it only through `read` and `peek`.
            voters: The nodes of which more than half must store each command. It matters only for the first start.
            directory: This member's own directory. Without one, the state lives in memory.
            version: Raise it when a build can submit or save something that the former one cannot read.
            key: 32 secret bytes that close the group. Without them, any node that reaches a member can join.
            give_up_after: The seconds after which a request raises `NoQuorum` or `Unknown`.
            join_only: Never found a new state, but wait for a member that has one. Use it for all but the first start.
            open_to_all: Start without a key beyond loopback. Any node that reaches a member can then change the state.
            keep_results: Keep the results of `submit_once` as JSON, so that a repeat gets them. Give it to all members.
        """
        _check("key", key, bytes, "secrets.token_bytes(32)")
        voters = _texts("voters", voters, "ann")
        version = unsigned("version", version, 32)
        adapter = _Adapter(state)
        replaces = _release(node, group)
        replica = _native.Replica(
            node._node,
            group,
            adapter,
            voters,
            directory,
            version,
            key,
            give_up_after,
            join_only,
            open_to_all,
            keep_results,
        )
        if replaces:
            logging.getLogger("decury").warning("a new replica of #%s replaces one that no variable keeps", group)
        self._node = node
        self._state = state
        self._owned = _lifetime.Owned(replica)
        self._keeper = weakref.finalize(node, _warn_of_end, group, self._owned)
        self._keeper.atexit = False
        _keepers.setdefault(node, {})[group] = self._keeper
        if directory is not None:
            _lifetime.note_files(directory)

    @property
    def _replica(self) -> _native.Replica:
        return self._owned.get()

    def _copying(self, reader: Callable[[S], _T]) -> Callable[[], _T]:
        return lambda: _copy(reader(self._state), "the reader's result")

    def _shutdown(self) -> "_native.Call[None]":
        self._keeper.detach()
        return self._replica.shutdown()

    def status(self) -> None:
        """Raises `NoQuorum`, or the reason why the replica has stopped, unless a request could succeed now."""
        self._replica.status()

    def info(self) -> ReplicaInfo:
        """Returns the voters, the holders, the applied index and who lags."""
        return self._replica.info()
