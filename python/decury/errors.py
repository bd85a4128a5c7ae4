"""The exceptions of this package. A message whose call raises one is not sent."""


class Error(Exception):
    """The base of all these exceptions."""


class InvalidArgument(Error, ValueError):
    """A name, address, key, time or message is invalid, or the group is open already."""


class BindError(Error, OSError):
    """The node's UDP socket cannot be opened."""


class Timeout(Error, TimeoutError):
    """The call's timeout has passed."""


class NoSuchMember(Error, LookupError):
    """The receiver is not in the current view."""


class Stuck(Error):
    """The group does not move, because a member does not read its events. That may be this one."""


class Refused(Error):
    """The group is full or has a member of this name, or this node has left it because of `leave_if_stuck`."""


class Closed(Error):
    """The group was shut down, or its node was closed."""


class Failed(Error):
    """The node's thread or the system has failed. Any message may be lost."""
