"""The exceptions of this package. A message whose call raises one is not sent, but a request may have been."""


class Error(Exception):
    """The base of all these exceptions."""


class InvalidArgument(Error, ValueError):
    """A name, address, key, time or message is invalid, or the group is open already."""


class BindError(Error, OSError):
    """The node's UDP socket cannot be opened."""


class Timeout(Error, TimeoutError):
    """The call's timeout has passed."""


class NoSuchMember(Error, LookupError):
    """The receiver is not in the current view, or is gone before it has answered a request."""


class Declined(Error):
    """The member has said no to a request, as a person's messenger always does. `reason` has its words."""

    reason: str


class Stuck(Error):
    """The group does not move, because a member does not read its events. That may be this one."""


class Refused(Error):
    """The group is full or has a member of this name, or this node has left it because of `leave_if_stuck`.

    From a replica: the voters cannot change in this way.
    """


class Closed(Error):
    """The group was shut down, or its node was closed."""


class Failed(Error):
    """The node's thread or the system has failed. Any message may be lost.

    From a replica's `status`: its `save` fails, so its directory keeps growing.
    """


class NoQuorum(Error):
    """No majority of a replica could take the request in time. It has no effect, and `reason` says why."""

    reason: str
    """One of forming, minority, other_voters, first_start, forgotten, catching_up, slow, other_version, other_state,
    nothing_to_join."""


class Unknown(Error):
    """A replica's command may or may not take effect. One of `submit_once` can be repeated."""


class Busy(Error):
    """Too many requests are under way at a replica. This one has no effect."""


class Stopped(Error):
    """The replica was shut down, or has failed."""


class DirectoryError(Stopped, OSError):
    """The replica cannot use its directory, which stays as it is. `reason` says why."""

    reason: str
    """One of full, damaged, locked, foreign, newer, system, diverged."""
