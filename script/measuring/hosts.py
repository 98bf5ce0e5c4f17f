"""Three hosts of many groups that load themselves: bench/groups_load.cpp or bench/ra_load.erl.

Both programs reply to each line with one line of numbers:
  ready                  1 once the hosts have met
  create FIRST END       creates this host's third of those groups; how many have failed
  state                  how many groups run here, and how many this host leads
  aim                    chooses the groups that this host leads now for the next runs; how many
  run UNDER-WAY SECONDS  commands done, commands failed, and seconds
"""
import contextlib
import os
import select
import shutil
import subprocess
import time
from collections.abc import Callable, Iterator
from typing import NamedTuple

from measuring.servers import Impossible

PATIENCE = 240  # Seconds for any one step.


class Run(NamedTuple):
    commands: int
    seconds: float
    cpu_seconds: float  # Of all three processes.


def until(what: str, holds: Callable[[], bool]) -> None:
    deadline = time.monotonic() + PATIENCE
    while not holds():
        if time.monotonic() > deadline:
            raise Impossible(f"waited in vain for {what}")
        time.sleep(0.05)


class Hosts:
    def __init__(self) -> None:
        self.all: list[subprocess.Popen[str]] = []

    def ask(self, line: str) -> list[tuple[float, ...]]:
        """Returns the three hosts' first numbers, their second ones, and so on."""
        for host in self.all:
            print(line, file=host.stdin, flush=True)
        replies = []
        for host in self.all:
            assert host.stdout
            words = host.stdout.readline().split() if select.select([host.stdout], [], [], PATIENCE)[0] else []
            if not words:
                raise Impossible(f"a host has not replied to '{line}'")
            replies.append([float(word) for word in words])
        return list(zip(*replies))

    def create(self, first: int, end: int) -> None:
        def are_led() -> bool:
            running, led = self.ask("state")
            return min(running) == sum(led) == end

        if any(self.ask(f"create {first} {end}")[0]):
            raise Impossible("a group was not created")
        until("leaders", are_led)
        self.ask("aim")

    def cpu_seconds(self) -> float:
        return sum(time.clock_gettime(~host.pid << 3 | 2) for host in self.all)  # As `clock_getcpuclockid`.

    def total(self, file: str, field: str) -> int:
        """Returns the sum of a field of the hosts' files in /proc."""
        total = 0
        for host in self.all:
            with open(f"/proc/{host.pid}/{file}") as lines:
                total += next(int(line.split()[1]) for line in lines if line.startswith(f"{field}:"))
        return total

    def rest(self) -> None:
        """A new host of Troupe fills its first segments with zeros. That is no cost of a command."""
        def is_still() -> bool:
            before = self.total("io", "write_bytes")
            time.sleep(0.2)
            return self.total("io", "write_bytes") == before

        until("the disk to rest", is_still)

    def run(self, under_way: int, seconds: float) -> Run:
        before = self.cpu_seconds()
        done, failed, lasted = self.ask(f"run {under_way} {seconds:f}")
        if any(failed) or not any(done):
            raise Impossible(f"{sum(failed):.0f} commands have failed, and {sum(done):.0f} are done")
        return Run(int(sum(done)), max(lasted), self.cpu_seconds() - before)


@contextlib.contextmanager
def hosts_with_a_group(place: str, command_of: Callable[[int, str], list[str]]) -> Iterator[Hosts]:
    """`command_of` gets a host's id and its data directory. All that is in `place` is deleted in the end."""
    hosts = Hosts()
    os.makedirs(place)
    try:
        for host in 1, 2, 3:
            with open(f"{place}/{host}.log", "w") as log:
                hosts.all.append(subprocess.Popen(command_of(host, f"{place}/{host}"), cwd=place, text=True,
                                                  stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log))
        until("the hosts to meet", lambda: all(hosts.ask("ready")[0]))
        hosts.create(0, 1)
        hosts.run(1, 0.05)
        hosts.rest()
        yield hosts
    except Impossible as why:
        ended = [host for host, process in enumerate(hosts.all, 1) if process.poll() is not None]
        if not ended:
            raise
        with open(f"{place}/{ended[0]}.log") as log:
            raise Impossible(f"{why}; its last words: {log.read()[-300:].strip()}") from None
    finally:
        for process in hosts.all:
            process.kill()
            process.wait()
        shutil.rmtree(place)
        os.sync()  # The next side shall not wait for these deletions.
