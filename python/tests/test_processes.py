import contextlib
import json
import re
import signal
import subprocess
import sys
import time
from collections.abc import Callable
from pathlib import Path

import pytest
from conftest import sees, until

import decury
from decury import chat

PROGRAM = Path(sys.executable).with_name("decury")


@contextlib.contextmanager
def run(*command, **options):
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True, "bufsize": 1}
    with subprocess.Popen(command, **pipes, **options) as process:
        try:
            yield process
        finally:
            process.kill()


def python(code):
    # A test that runs in the background would pass on that it ignores Ctrl-C.
    listen = "import signal; signal.signal(signal.SIGINT, signal.default_int_handler)\n"
    return run(sys.executable, "-u", "-c", listen + code, stderr=subprocess.PIPE)


def test_the_first_example_of_the_readme_prints_its_greeting_and_ends_at_ctrl_c():
    readme = Path(__file__).parents[1].joinpath("README.md").read_text()
    example = re.search("```python\n(.*?)```", readme, re.DOTALL)[1]
    with python(example.replace(":7401", ":0").replace(":7402", ":9")) as process:
        assert process.stdout.readline() == "ann b'hello'\n"
        process.send_signal(signal.SIGINT)
        assert process.stderr.read().endswith("KeyboardInterrupt\n")


@pytest.mark.parametrize("ending", ["", "import asyncio; asyncio.run(decury.aio.Node('cid', bind=bind).close())"])
def test_a_program_that_ends_without_closing_delivers_its_messages(start, ending):
    ann = start("ann")
    group = ann.open("lobby")
    code = f"""
import decury
bind = "127.0.0.1:0"
group = decury.Node("bob", bind=bind, peers=[{ann.address!r}]).open("lobby", never_found=True)
group.send("goodbye")
{ending}
"""
    with python(code) as process:
        assert until(group, decury.Message).text == "goodbye"
        assert (sees(group, 1).cause, process.wait(), process.stderr.read()) == ("leave", 0, "")


def test_a_bot_meets_the_program_of_the_same_wheel_at_its_tracker(start, tmp_path):
    environment = {"XDG_STATE_HOME": tmp_path, "XDG_CONFIG_HOME": tmp_path}
    with run(PROGRAM, "tracker", "--listen", "127.0.0.1:0", env=environment) as tracker:
        address = tracker.stdout.readline().split()[-1]
        lobby = start("bot", tracker=address).open("lobby")
        options = f"--name ann --ui json --bind 127.0.0.1:0 --no-discover --join lobby --tracker {address}"
        with run(PROGRAM, *options.split(), env=environment) as ann:
            events = map(json.loads, ann.stdout)
            next(event for event in events if len(event.get("members", ())) == 2)
            ann.stdin.write("ping\n")
            ping = until(lobby, decury.Message)
            assert chat.read(ping.payload) == ("ping", None)
            lobby.send(chat.reply(ping.id, "pong ✓"))
            pong = next(event for event in events if event.get("from") == "bot")
            assert (pong["text"], pong["reply_to"]) == ("pong ✓", ping.id)


def test_the_log_says_that_a_group_is_full_and_that_a_refusal_is_final(start, tmp_path, caplog):
    environment = {"XDG_STATE_HOME": tmp_path, "XDG_CONFIG_HOME": tmp_path}
    with run(PROGRAM, "tracker", "--listen", "127.0.0.1:0", env=environment) as tracker:
        address = tracker.stdout.readline().split()[-1]
        groups = []
        for number in range(11):
            groups.append(start(f"bot{number}", tracker=address).open("lobby"))
            until(groups[-1], decury.View)
        start("bot0", tracker=address)
        deadline = time.monotonic() + 30
        while "#lobby is full" not in caplog.text or "waiting will not change that" not in caplog.text:
            assert time.monotonic() < deadline, caplog.text
            time.sleep(0.02)


@pytest.mark.parametrize("fork", ["os.fork", "ctypes.PyDLL(None).fork"])
@pytest.mark.parametrize("call", ["group.send('x')", "next(group)"])
def test_a_forked_child_is_told_that_the_node_is_not_its_own(fork, call):
    code = f"""
import ctypes, decury, os, sys
# No other thread may ask for Python's lock during a fork of which Python knows nothing.
sys.setswitchinterval(1000)
group, fork = decury.Node("ann", bind="127.0.0.1:0").open("lobby"), {fork}
group.send("x")
if fork():
    os.wait()
else:
    try:
        {call}
    except decury.Failed as error:
        os.write(1, str(error).encode())
    os._exit(0)
"""
    with python(code) as process:
        assert "does not survive fork" in process.stdout.read(), process.stderr.read()


def test_ctrl_c_ends_a_task_that_never_has_to_wait():
    code = """
import asyncio, decury
async def main():
    async with decury.aio.Node("ann", bind="127.0.0.1:0") as node:
        group = node.open("lobby")
        print(await group.send("x"))
        async for _ in group:
            await group.send("x")
asyncio.run(main())
"""
    with python(code) as process:
        process.stdout.readline()
        process.send_signal(signal.SIGINT)
        assert process.wait(60) == -signal.SIGINT


def test_children_of_a_program_that_logs_heavily_get_their_own_log_and_only_that() -> None:
    code = """
import decury, logging, os, queue, signal, threading, warnings
warnings.simplefilter("ignore", DeprecationWarning)
lines = queue.SimpleQueue()
logger = logging.getLogger("decury")
logger.addFilter(lambda record: lines.put(record.getMessage()))
ann = decury.Node("ann", bind="127.0.0.1:0")
is_done = threading.Event()
def warn():
    # A node with IPv4 warns of each such peer, and sends nothing there.
    while not is_done.is_set():
        ann.add_peer("[::1]:1")
thread = threading.Thread(target=warn)
thread.start()
lines.get()
status = 0
for _ in range(30):
    if (child := os.fork()) == 0:
        signal.alarm(20)
        lines = queue.SimpleQueue()
        with decury.Node("bob", bind="127.0.0.1:0", peers=["[::1]:2"]):
            while "cannot reach" not in (line := lines.get()):
                pass
        os._exit("[::1]:2" not in line)
    if status := os.waitpid(child, 0)[1]:
        break
is_done.set()
thread.join()
print(status)
"""
    with python(code) as process:
        assert process.stdout.read() == "0\n", process.stderr.read()


def test_after_ctrl_c_a_node_does_not_wait_until_it_gives_its_messages_up():
    code = """
import decury
with decury.Node("ann", bind="127.0.0.1:0", suspect_after=60) as node:
    group = node.open("lobby", never_found=True)
    print(group.send("to nobody"))
    group.next()
"""
    with python(code) as process:
        process.stdout.readline()
        process.send_signal(signal.SIGINT)
        assert process.wait(30) == -signal.SIGINT


@pytest.mark.parametrize(
    "call",
    [
        "main()",
        "forks.Process(target=main).start()",
        "forks.Process(target=keep).start()",
        "forks.Process(target=in_thread).start()",
        "with forks.Pool(1) as pool: pool.apply(main)",
        "os.wait() if os.fork() else (main(), os._exit(0))",
    ],
)
def test_an_unclosed_node_delivers_from_a_function_and_a_worker(start: Callable[..., decury.Node], call: str) -> None:
    ann = start("ann")
    group = ann.open("lobby")
    code = f"""
import decury, multiprocessing, os, threading
forks = multiprocessing.get_context("fork")
def enter():
    return decury.Node("bob", bind="127.0.0.1:0", peers=[{ann.address!r}]).open("lobby", never_found=True)
def talk(group):
    for number in range(200):
        group.send(str(number).ljust(1000))
def main():
    talk(enter())
def keep():
    global group
    talk(group := enter())
def in_thread():
    global group
    group = enter()
    threading.Thread(target=lambda: (threading.main_thread().join(), talk(group))).start()
{call}
"""
    with python(code) as process:
        assert [int(until(group, decury.Message).text) for _ in range(200)] == list(range(200))
        assert (sees(group, 1).cause, process.wait(), process.stderr.read()) == ("leave", 0, "")


def test_an_idle_pool_keeps_neither_the_port_nor_the_node_from_working() -> None:
    code = """
import decury, multiprocessing
ann = decury.Node("ann", bind="127.0.35.3:0")
with multiprocessing.get_context("fork").Pool(1) as pool:
    pool.apply(int)
    with ann, decury.Node("bob", bind="127.0.0.1:0", peers=[ann.address]) as bob:
        group = ann.open("lobby")
        print(*sorted(bob.open("lobby", never_found=True).next().members))
    print(decury.Node("cid", bind=ann.address).name)
"""
    with python(code) as process:
        assert process.stdout.read() == "ann bob\ncid\n", process.stderr.read()


@pytest.mark.parametrize("first", ["", "import decury"])
def test_under_gevent_a_node_is_refused(first: str) -> None:
    code = f"""
{first}
import gevent.monkey; gevent.monkey.patch_all()
import decury
decury.Node("ann", bind="127.0.0.1:0")
"""
    with python(code) as process:
        assert "Failed: gevent has replaced Python's threads" in process.stderr.read()
