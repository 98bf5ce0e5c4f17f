"""Counts with callgrind what a request costs in user space.

script/bench --instructions [--rows NAME,...] [--requests N] [--profiles DIR]
  --rows NAME,...  these alone:
                   lone       SET and GET of one client, at the leader of three nodes
                   pipelined  SET, GET and a lock script of 16 clients with -P 32, at one node and at redis-server
                   library    a command of the library, summed over three hosts: of one node, and among 150 groups
  --requests N     how many lone requests are counted; 400 times as many pipelined ones are; default 500
  --profiles DIR   keeps callgrind's profiles in this directory
  TROUPE_BUILD and BENCH_PORT in the environment: see script/bench --help

The three nodes' clocks run 300 times slower, so the lone rows leave out nearly all work that timers cause.
Their instructions include about 80 for each read of such a clock.
"""
import collections
import functools
import os
import pathlib
import re
import shutil
import struct
import sys
import time
from collections.abc import Iterable
from typing import NamedTuple

from measuring.hosts import hosts_with_a_group
from measuring.loads import VALUE_BYTES, LockScript, run_client
from measuring.options import read_options
from measuring.preparing import build, build_benches, compile_tool, directory, run_step
from measuring.servers import NO_SNAPSHOTS, Impossible, Redis, Troupe, ask, running
from measuring.table import markdown, number

NODE_OPTIONS = ["--io", "epoll", *NO_SNAPSHOTS]


class Counts(NamedTuple):
    instructions: float
    messages: float
    allocations: float
    clock_reads: float
    system_calls: float  # Without clock reads, which need the kernel only under callgrind.


def read_profile(lines: Iterable[str], requests: int) -> Counts:
    """The counts for each request, from a profile whose names are not compressed."""
    calls: collections.Counter[str] = collections.Counter()
    called, instructions, system_calls = "", 0, 0
    for line in lines:
        if line.startswith("cfn="):
            called = re.split(r"[('@\n]", line[4:])[0]  # Without parameters, depth of recursion and version.
        elif line.startswith("calls="):
            calls[called] += int(line[6:].split()[0])
        elif line.startswith("totals:"):
            instructions, system_calls = map(int, line.split()[1:3])
    allocations = sum(calls[name] for name in ("malloc", "calloc", "realloc", "aligned_alloc", "posix_memalign"))
    totals = (instructions, calls["caf::scheduled_actor::reactivate"], allocations, calls["clock_gettime"],
              system_calls - calls["clock_gettime"])
    return Counts(*(total / requests for total in totals))


class Counting(NamedTuple):
    place: str
    port: int
    requests: int
    profiles: str

    @staticmethod
    @functools.cache
    def program() -> str:
        return os.path.abspath(build("troupe")[0])

    def callgrind(self) -> list[str]:
        return ["valgrind", "--quiet", "--tool=callgrind", "--instr-atstart=no", "--collect-systime=yes",
                "--compress-strings=no", f"--vgdb-prefix={self.place}/vgdb", f"--callgrind-out-file={self.place}/%p"]

    def vgdb(self, pid: int, *words: str) -> None:
        run_step(["vgdb", f"--vgdb-prefix={self.place}/vgdb", f"--pid={pid}", *words], self.place)

    def slow_clocks(self) -> list[str]:
        """Returns the start of a command whose clocks obey `slow_down`."""
        pathlib.Path(f"{self.place}/slow-from").write_bytes(bytes(8))
        return ["env", f"LD_PRELOAD={compile_tool('slow_clocks', '-shared', '-fPIC')}",
                f"SLOW_CLOCKS_FROM={self.place}/slow-from"]

    def slow_down(self) -> None:
        with open(f"{self.place}/slow-from", "r+b") as file:  # The time is ahead, so that no clock goes back.
            file.write(struct.pack("q", time.monotonic_ns() + 200_000_000))
        time.sleep(0.2)

    def profile(self, name: str, server: Troupe | Redis, requests: dict[str, int], *options: str) -> dict[str, Counts]:
        """So many of "set", "get" and "lock" at the server's first process, which runs under callgrind."""
        port, pid = server.port(), server.all[0].pid

        def send(command: str) -> None:
            words = LockScript.load(port) if command == "lock" else ["-t", command]
            run_client(["redis-benchmark", "-p", str(port), "-d", str(VALUE_BYTES), "-n", str(requests[command]),
                        "-r", str(max(requests[command] // 10, 1)), "--csv", *options, *words])

        send("set")  # The keys exist from here on.
        self.vgdb(pid, "instrumentation", "on")
        found = {}
        for dump, command in enumerate(requests, 1):
            self.vgdb(pid, "zero")
            send(command)
            self.vgdb(pid, "dump")
            with open(shutil.move(f"{self.place}/{pid}.{dump}", f"{self.profiles}/{name}-{command}.callgrind")) as file:
                found["lock script" if command == "lock" else command.upper()] = read_profile(file, requests[command])
        return found

    def lone(self) -> str:
        slowed = self.slow_clocks()
        with running(Troupe(self.program(), f"{self.place}/lone", self.port,
                            options=[*NODE_OPTIONS, "--election-timeout", "2s..3s"],
                            under={1: slowed + self.callgrind(), 2: slowed, 3: slowed})) as nodes:
            if nodes.leader() != 1:
                run_step([self.program(), "transfer", "--to", "1", "--at", nodes.address(nodes.leader())], self.place)
            nodes.until("the first write", lambda: ask(self.port + 1, "SET", "ready", "1") == "+OK")
            time.sleep(2)  # The nodes prepare their segments.
            self.slow_down()
            try:
                found = self.profile("lone", nodes, {"set": self.requests, "get": self.requests}, "-c", "1")
                if nodes.leader() != 1:
                    raise Impossible("the node under callgrind has lost the lead")
            finally:
                for process in nodes.all:
                    process.kill()  # An orderly end would wait for timers.
        return markdown(["per request, at the leader of 3 nodes", "instructions", "actor messages", "allocations",
                         "clock reads", "system calls"],
                        [[f"{command}, 1 client", *map(number, counts)] for command, counts in found.items()])

    def pipelined(self) -> str:
        def count(name: str, server: Troupe | Redis) -> dict[str, Counts]:
            with running(server):
                ask(server.port(), "CONFIG", "SET", "slowlog-log-slower-than", "-1")
                requests = {"set": 400 * self.requests, "get": 400 * self.requests, "lock": 40 * self.requests}
                return self.profile(name, server, requests, "-c", "16", "-P", "32")

        place = f"{self.place}/pipelined"
        sides = (count("pipelined", Troupe(self.program(), place, self.port, 1, NODE_OPTIONS, {1: self.callgrind()})),
                 count("redis", Redis(place, self.port + 9, under=self.callgrind())))
        return markdown(["instructions per request, at 1 node", "Troupe", "Redis"],
                        [[f"{command}, 16 clients, `-P 32`", *(number(side[command].instructions) for side in sides)]
                         for command in sides[0]])

    def count_commands(self, program: str, way: str, groups: int) -> Counts:
        """One command is under way in each group. A lone node gets slow clocks, and a host gets long timeouts."""
        under = ["env", "TROUPE_IO=epoll", *(self.slow_clocks() if groups == 1 else []), *self.callgrind()]
        with hosts_with_a_group(f"{self.place}/hosts", lambda host, data: [
                *under, "--fair-sched=yes", program, way, str(host), data, str(self.port), "slow"]) as hosts:
            def ask_all(*words: str) -> None:
                for host in hosts.all:
                    self.vgdb(host.pid, *words)

            hosts.create(1, groups)
            if groups == 1:
                self.slow_down()
            second = 1 / 300 if groups == 1 else 1
            ask_all("instrumentation", "on")
            hosts.run(1, 2 * second)
            ask_all("zero")
            commands = hosts.run(1, 8 * second).commands
            ask_all("dump")
            found = []
            for place, host in enumerate(hosts.all, 1):
                kept = shutil.move(f"{self.place}/{host.pid}.1", f"{self.profiles}/{way}-{place}.callgrind")
                with open(kept) as file:
                    found.append(read_profile(file, commands))
        return Counts(*map(sum, zip(*found)))

    def library(self) -> str:
        program = os.path.abspath(build_benches("groups_load")[0])
        rows = (("a lone `node`", "plain", 1), ("`node`, 150 groups", "node", 150),
                ("`replicated`, 150 groups", "replicated", 150))
        return markdown(["per command, at 3 hosts", "instructions", "actor messages", "allocations", "clock reads",
                         "system calls"],
                        [[name, *map(number, self.count_commands(program, way, groups))] for name, way, groups in rows])


def main(words: list[str]) -> None:
    rows = {"lone": Counting.lone, "pipelined": Counting.pipelined, "library": Counting.library}
    options = read_options("bench", __doc__, words, {"--requests": 500}, {"--rows": list(rows)}, {"--profiles": ""})
    if not shutil.which("valgrind"):
        raise Impossible("--instructions needs callgrind: apt-get install valgrind")
    with directory("bench", "/var/tmp") as place:
        counting = Counting(place, int(os.environ.get("BENCH_PORT", "27001")),
                            options.numbers["--requests"], options.directories["--profiles"] or place)
        for name in options.names["--rows"]:
            print(rows[name](counting) + "\n", flush=True)


if __name__ == "__main__":
    try:
        main(sys.argv[1:])
    except (Impossible, OSError) as why:
        sys.exit(f"bench: {why}")
