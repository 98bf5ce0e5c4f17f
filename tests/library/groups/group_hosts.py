"""Runs the hosts of group_hosts.cpp. It takes BIN from the command line."""
import os
import pathlib
import re
import sys

from ports import free_port
from processes import Process, ProcessCase, wait_for

BIN = pathlib.Path(sys.argv.pop(1)).resolve()


class Host(Process):
    def __init__(self, case, number, **variables):
        super().__init__(case, [BIN / "group_hosts", number, f"data-{number}", *case.addresses[:3]], replies=True,
                         **variables)

    def __call__(self, line):
        return self.ask(line)

    def until(self, line, part):
        """Repeats a line that is harmless to repeat, until a word of its reply begins with that part."""
        last = []
        wait_for(lambda: last.append(self(line)) or re.search(rf"\b{part}", last[-1]),
                 lambda: f"{part!r} from {line!r}; the last reply was {last[-1]!r}")
        return last[-1]

    def counts(self):
        names = "replicas", "running", "led", "leaderless", "hanging", "leader_changes"
        return dict(zip(names, map(int, self("state").split())))

    def runs(self, count):
        counts = self.counts()
        return counts["running"] == count and counts["leaderless"] == 0

    def figure(self, name):
        lines = pathlib.Path(f"/proc/{self.child.pid}/status").read_text().splitlines()
        return int(next(line for line in lines if line.startswith(name)).split()[1])

    def descriptors(self):
        return len(os.listdir(f"/proc/{self.child.pid}/fd"))

    def seconds_of_processor(self):
        tasks = pathlib.Path(f"/proc/{self.child.pid}/task").glob("*/schedstat")
        return sum(int(each.read_text().split()[0]) for each in tasks) / 1e9


class Cluster(ProcessCase):
    def setUp(self):
        super().setUp()
        self.addresses = [f"127.0.0.1:{free_port()}" for _ in range(4)]
        self.variables["FAST"] = "1"
        self.hosts = {}

    def start(self, *numbers, **variables):
        for number in numbers:
            if number in self.hosts:
                self.hosts[number].kill()
            self.hosts[number] = Host(self, number, **variables)
        return [self.hosts[number] for number in numbers]

    def await_all(self, count):
        wait_for(lambda: all(each.runs(count) for each in self.hosts.values()), f"{count} groups with leaders", 0.01)

    def create(self, host, kind, name, members="123"):
        return host.until(f"create {kind} {name} {members}", "done ").split()[1]
