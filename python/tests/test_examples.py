import contextlib
import queue
import re
import socket
import sys
import threading
from pathlib import Path

import pytest
from conftest import sees, until
from test_processes import run

import decury
from decury import chat

PACKAGE = Path(__file__).parents[1]


@pytest.fixture
def three(tmp_path):
    """Runs an example as ann, bob and cid. Returns them by name, and a function that awaits a line of any."""

    def address():
        with socket.socket(type=socket.SOCK_DGRAM) as probe:
            probe.bind(("127.0.0.1", 0))
            return f"127.0.0.1:{probe.getsockname()[1]}"

    def start(example):
        addresses, lines, members = [address() for _ in range(3)], queue.SimpleQueue(), {}
        for name, own in zip(["ann", "bob", "cid"], addresses, strict=True):
            command = [sys.executable, PACKAGE / "examples" / example, name, own, *set(addresses) - {own}]
            members[name] = processes.enter_context(run(*command, cwd=tmp_path))
            threading.Thread(target=lambda it: [*map(lines.put, it.stdout)], args=[members[name]], daemon=True).start()
        return members, lambda pattern: next(it for line in iter(lines.get, None) if (it := re.match(pattern, line)))

    with contextlib.ExitStack() as processes:
        yield start


def test_the_lock_passes_on_with_a_larger_token_when_its_holder_is_killed(three):
    members, printed = three("lock.py")
    holder, token = printed(r"(\w+) works with token (\d+)").groups()
    members[holder].kill()
    assert int(printed(rf"(?!{holder})\w+ works with token (\d+)")[1]) > int(token)


def test_another_worker_finishes_the_job_of_one_that_is_killed(three):
    members, printed = three("work_queue.py")
    members["ann"].stdin.write("laundry\n")
    worker, token = printed(r"(\w+) begins laundry with token (\d+)").groups()
    members[worker].kill()
    successor, next_token = printed(r"(\w+) begins laundry with token (\d+)").groups()
    assert successor != worker and int(next_token) > int(token)
    assert printed(r"(\w+) has finished laundry")[1] != worker


def test_the_bot_of_the_readme_keeps_its_key_through_a_restart(start, tmp_path):
    ann = start("ann")
    lobby = ann.open("lobby")
    example = re.findall("```python\n(.*?)```", (PACKAGE / "README.md").read_text(), re.DOTALL)[1]
    example = example.replace("discover=True", f'bind="127.0.0.1:0", peers=[{ann.address!r}]')
    keys = []
    for _ in range(2):
        with run(sys.executable, "-c", example, cwd=tmp_path):
            sees(lobby, 2)
            ping = lobby.send("ping")
            pong = until(lobby, decury.Message, lambda it: it.sender == "bot")
            assert chat.read(pong.payload) == chat.Line("pong, ann", ping)
            lobby.send_to("bot", "ping")
            assert chat.read(until(lobby, decury.Direct).payload) == chat.Line("pong", None)
            with pytest.raises(decury.Declined):
                lobby.ask("bot", "anything", timeout=None)
            keys.append((tmp_path / "bot.key").read_bytes())
        sees(lobby, 1)
    assert keys[0] == keys[1]
    with pytest.raises(decury.InvalidArgument, match="one key"):
        start("bot", key_file=tmp_path / "bot.key", user_key=keys[0])
