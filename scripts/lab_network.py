"""Drives `scripts/lab --no-tmux` for the benchmarks."""

import contextlib
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path


class Lab:
    """A network with a host for each member."""

    def __init__(self, process: "subprocess.Popen[str]") -> None:
        assert process.stdin and process.stdout
        self.commands, self.answers = process.stdin, process.stdout
        hosts = []
        while (line := self.answers.readline()) != "ready\n":
            if not line:
                sys.exit("scripts/lab has ended")
            hosts.append(line.split())
        self.addresses = {name: address for _, name, address, _ in hosts}
        self.pids = {name: pid for _, name, _, pid in hosts}

    def at(self, name: str, *command: str) -> list[str]:
        return ["nsenter", "-U", "--preserve-credentials", "-n", "-t", self.pids[name], *command]

    def ask(self, command: str) -> str:
        print(command, file=self.commands, flush=True)
        return self.answers.readline().strip()

    def say(self, command: str) -> None:
        answer = self.ask(command)
        assert answer == "ok", answer

    def fix_neighbours(self) -> None:
        """Keeps the kernel from repeating ARP over the bad links, which would add outages of its own."""
        script = (
            'ip -4 neigh | while read -r ip _ dev _ mac _; do ip neigh replace "$ip" dev "$dev" lladdr "$mac"; done'
        )
        for name in self.pids:
            subprocess.run(self.at(name, "sh", "-c", script), check=False, capture_output=True)


@contextlib.contextmanager
def network(hosts: int, programs: Path) -> Iterator[Lab]:
    script = Path(__file__).resolve().parent / "lab"
    command = [str(script), "--no-tmux", "--hosts", str(hosts), "--programs", str(programs)]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:
        yield Lab(process)
