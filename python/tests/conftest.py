import contextlib

import pytest

import decury


@pytest.fixture
def start():
    """Starts nodes on loopback, and closes them after the test."""
    with contextlib.ExitStack() as nodes:
        yield lambda name, *peers, **options: nodes.enter_context(
            decury.Node(name, bind="127.0.0.1:0", peers=[peer.address for peer in peers], **options)
        )


def until(group, kind, is_it=lambda event: True):
    return next(event for event in group if isinstance(event, kind) and is_it(event))


def sees(group, members):
    return until(group, decury.View, lambda view: len(view.members) == members)
