"""Servers that are measured: each on 127.0.0.1, durable, in a directory of its own, and ended with what started it."""
import contextlib
import glob
import json
import os
import pathlib
import shutil
import socket
import struct
import subprocess
import time
import urllib.request
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import NotRequired, TypedDict, TypeVar

PATIENCE = 30  # Seconds for anything to start.
NO_SNAPSHOTS = ("--snapshot-log-size", "1024GiB", "--snapshot-log-entries", "1000000000000",
                "--snapshot-max-log", "1024GiB")

Found = TypeVar("Found")


class Impossible(Exception):
    """Something cannot be measured; says why."""


def name_of(process: subprocess.Popen[str]) -> str:
    """Its program, without the directory."""
    assert isinstance(process.args, list)
    return os.path.basename(os.fsdecode(process.args[0]))


class Processes:
    """Some processes that are measured together. They run once the object is there, and serve once `await_ready`
    returns."""

    def __init__(self, directory: str) -> None:
        self.directory = directory
        self.all: list[subprocess.Popen[str]] = []
        self.stopped: set[subprocess.Popen[str]] = set()  # Those of them that were meant to end.
        os.makedirs(directory, exist_ok=True)

    def start(self, command: list[str], name: str, piped: bool = False) -> subprocess.Popen[str]:
        """A process that is `piped` is asked on its stdin, and answers on its stdout."""
        with open(f"{self.directory}/{name}.log", "ab") as log:
            self.all.append(subprocess.Popen(command, stdin=subprocess.PIPE if piped else subprocess.DEVNULL,
                                             stdout=subprocess.PIPE if piped else log, stderr=log, text=True))
        return self.all[-1]

    def await_ready(self) -> object:
        raise NotImplementedError

    def log_end(self) -> str:
        """The last words of all their logs."""
        lines = []
        for name in sorted(os.listdir(self.directory)):
            if name.endswith(".log"):
                with open(f"{self.directory}/{name}", errors="replace") as log:
                    lines += log.read().splitlines()[-2:]
        return " ".join(lines[-2:]) or "it logged nothing"

    def check_running(self) -> None:
        """Raises `Impossible` if one of them has ended by itself."""
        for process in self.all:
            if process not in self.stopped and process.poll() is not None:
                raise Impossible(f"{name_of(process)} ended with {process.returncode}: {self.log_end()}")

    def until(self, what: str, condition: Callable[[], Found | None]) -> Found:
        """Waits for a value that counts as true."""
        end = time.monotonic() + PATIENCE
        while time.monotonic() < end:
            self.check_running()
            try:
                if found := condition():
                    return found
            except (OSError, ValueError, KeyError):
                pass
            time.sleep(0.05)
        raise Impossible(f"{what} took more than {PATIENCE} s: {self.log_end()}")

    def cpu_seconds(self) -> float:
        """What all of them have used, user and system."""
        ticks = 0
        for process in self.all:
            with open(f"/proc/{process.pid}/stat") as stat:
                fields = stat.read().rpartition(")")[2].split()
            ticks += int(fields[11]) + int(fields[12])
        return ticks / os.sysconf("SC_CLK_TCK")

    def schedules(self) -> list[tuple[float, int]]:
        """For each of them: the seconds that its threads have run, exactly, and how often they were woken."""
        found = []
        for process in self.all:
            threads = [pathlib.Path(path).read_text().split()
                       for path in glob.glob(f"/proc/{process.pid}/task/*/schedstat")]
            found.append((sum(int(each[0]) for each in threads) / 1e9, sum(int(each[2]) for each in threads)))
        return found

    def thread_seconds(self, index: int) -> dict[str, float]:
        """How long each thread of one of them has run, by the thread's id."""
        return {path.parent.name: int(path.read_text().split()[0]) / 1e9
                for path in pathlib.Path(f"/proc/{self.all[index].pid}/task").glob("*/schedstat")}

    def stop(self) -> None:
        for process in self.all:
            if process.stdin:
                process.stdin.close()
            process.terminate()
        for process in self.all:
            try:
                process.wait(PATIENCE)
            except subprocess.TimeoutExpired:
                process.kill()
                process.wait()
            if process.stdout:
                process.stdout.close()
        self.all = []


Started = TypeVar("Started", bound=Processes)


@contextlib.contextmanager
def running(server: Started) -> Iterator[Started]:
    """Waits until it serves; stops it in the end, and removes its directory."""
    try:
        server.await_ready()
        yield server
    finally:
        server.stop()
        shutil.rmtree(server.directory, ignore_errors=True)


def ask(port: int, *words: str, timeout: float = 5) -> str:
    """One command in RESP, whose answer is a line or a bulk string."""
    with socket.create_connection(("127.0.0.1", port), timeout) as connection:
        connection.sendall(b"*%d\r\n" % len(words)
                           + b"".join(b"$%d\r\n%s\r\n" % (len(word), word.encode()) for word in words))
        with connection.makefile("rb") as answer:
            line = answer.readline().decode().rstrip()
            return answer.read(int(line[1:])).decode() if line.startswith("$") else line


class TroupeStatus(TypedDict):
    """What is used of the answer to TROUPE STATUS."""

    leader: int | None
    commit: int
    applied: int


class Troupe(Processes):
    """Nodes of one cluster. Clients reach node N at `base` + N, other nodes at `base` + 20 + N.
    In `options`, {id} is N. `under[N]` is a command that runs node N. The others dial `proxies[N]`, if given."""

    def __init__(self, program: str, directory: str, base: int, voters: int = 3, options: Sequence[str] = (),
                 under: Mapping[int, Sequence[str]] = {}, proxies: Mapping[int, int] = {}) -> None:
        super().__init__(directory)
        self.base, self.voters = base, voters
        peers = ",".join(f"{i}=127.0.0.1:{proxies.get(i, base + 20 + i)}" for i in range(1, voters + 1))
        self.commands = [[*under.get(i, ()), program, "node", "--id", str(i), "--peers", peers,
                          "--client", self.address(i), "--data", f"{directory}/{i}", "--log-level", "warn",
                          *(["--listen", self.address(20 + i)] if i in proxies else []),
                          *(word.replace("{id}", str(i)) for word in options)]
                         for i in range(1, voters + 1)]
        for number, command in enumerate(self.commands, 1):
            self.start(command, f"node-{number}")

    def address(self, number: int) -> str:
        return f"127.0.0.1:{self.base + number}"

    def status(self, number: int) -> TroupeStatus:
        status: TroupeStatus = json.loads(ask(self.base + number, "TROUPE", "STATUS"))
        return status

    def leader(self) -> int:
        """Its number, once all nodes agree."""
        def agreed() -> int | None:
            leaders = {self.status(i)["leader"] for i in range(1, self.voters + 1)}
            return leaders.pop() if len(leaders) == 1 else None
        return self.until("an election", agreed)

    def await_ready(self) -> None:
        self.leader()

    def port(self) -> int:
        return self.base + self.leader()

    def stop_one(self, number: int) -> None:
        process = self.all[number - 1]
        self.stopped.add(process)
        process.terminate()
        process.wait()

    def start_again(self, number: int) -> None:
        self.start(self.commands[number - 1], f"node-{number}")
        self.all[number - 1] = self.all.pop()


class Redis(Processes):
    """One master, which syncs its log before it answers. Its replicas sync theirs, and listen on the next ports."""

    def __init__(self, directory: str, port: int, replicas: int = 0, under: Sequence[str] = (),
                 program: str = "redis-server") -> None:
        super().__init__(directory)
        self.at, self.replicas = port, replicas
        for number in range(replicas + 1):
            os.makedirs(place := f"{directory}/{number}", exist_ok=True)
            role = ["--replicaof", "127.0.0.1", str(port)] if number > 0 else ["--repl-diskless-sync-delay", "0"]
            self.start([*under, program, "--port", str(port + number), "--bind", "127.0.0.1", "--dir", place,
                        "--save", "", "--appendonly", "yes", "--appendfsync", "always",
                        "--auto-aof-rewrite-percentage", "0", *role], f"redis-{number}")

    def await_ready(self) -> None:
        self.until("the start of redis-server", lambda: ask(self.at, "PING") == "+PONG")
        self.until("the start of its replicas",
                   lambda: ask(self.at, "INFO", "replication").count("state=online") == self.replicas)

    def port(self) -> int:
        return self.at


class WaitingRedis(Redis):
    """A master with two replicas, whose clients send WAIT 1 0 behind their writes."""

    def __init__(self, directory: str, port: int) -> None:
        super().__init__(directory, port, replicas=2)


class Floor(Processes):
    """The least that three durable replicas can do; see bench/floor.cpp."""

    def __init__(self, program: str, directory: str, port: int) -> None:
        super().__init__(directory)
        self.at = port
        for number in range(3):
            self.start([program, str(number), str(port), f"{directory}/{number}"], f"floor-{number}")

    def await_ready(self) -> None:
        self.until("the start of the floor", lambda: ask(self.at, "SET", "ready", "1") == "+OK")

    def port(self) -> int:
        return self.at


class EtcdHeader(TypedDict):
    member_id: str
    revision: str


class EtcdStatus(TypedDict):
    """What is used of an etcd node's status. etcd writes its numbers as texts."""

    header: EtcdHeader
    leader: NotRequired[str]


class Etcd(Processes):
    """Three nodes with etcd's own settings."""

    def __init__(self, directory: str, base: int) -> None:
        super().__init__(directory)
        self.ports = [base + i for i in (1, 2, 3)]
        cluster = ",".join(f"node{port}=http://127.0.0.1:{port + 20}" for port in self.ports)
        for port in self.ports:
            clients, peers = f"http://127.0.0.1:{port}", f"http://127.0.0.1:{port + 20}"
            self.start(["etcd", "--name", f"node{port}", "--data-dir", f"{directory}/{port}",
                        "--initial-cluster", cluster,
                        "--listen-client-urls", clients, "--advertise-client-urls", clients,
                        "--listen-peer-urls", peers, "--initial-advertise-peer-urls", peers,
                        "--logger", "zap", "--log-level", "error"], f"etcd-{port}")

    def status(self, port: int) -> EtcdStatus:
        request = urllib.request.Request(f"http://127.0.0.1:{port}/v3/maintenance/status", b"{}")
        with urllib.request.urlopen(request, timeout=5) as answer:
            status: EtcdStatus = json.load(answer)
        return status

    def port(self) -> int:
        def leads() -> int | None:
            for port in self.ports:
                status = self.status(port)
                if status["header"]["member_id"] == status.get("leader"):
                    return port
            return None
        return self.until("an election of etcd", leads)

    await_ready = port

    def writes(self) -> int:
        """How many were committed."""
        return int(self.status(self.port())["header"]["revision"])

    @staticmethod
    def framed(*fields: bytes) -> bytes:
        """A request of etcd's gRPC interface: fields of bytes, counted from 1, shorter than 16 KiB."""
        message = b""
        for number, field in enumerate(fields, 1):
            size = bytes([len(field)]) if len(field) < 128 else bytes([128 | len(field) & 127, len(field) >> 7])
            message += bytes([number << 3 | 2]) + size + field
        return struct.pack(">BI", 0, len(message)) + message


class Counters(Processes):
    """Three nodes of a program that embeds a Raft library; see bench/library_bench.hpp."""

    def __init__(self, command: Sequence[str], directory: str, base: int) -> None:
        super().__init__(directory)
        for number in (1, 2, 3):
            os.makedirs(f"{directory}/{number}", exist_ok=True)
            self.start([*command, str(number), f"{directory}/{number}", str(base + 1)], f"node-{number}", piped=True)

    def await_ready(self) -> None:
        self.until("an election", lambda: self.run(1, 1, 0))

    def run(self, entries: int, proposals: int, seconds: float, size: int = 128,
            verb: str = "run") -> tuple[int, float] | None:
        """How many entries were answered, and in how many seconds; nothing if nobody leads."""
        self.check_running()
        for process in self.all:
            assert process.stdin and process.stdout
            process.stdin.write(f"{verb} {entries} {proposals} {seconds} {size}\n")
            process.stdin.flush()
            answer = process.stdout.readline().strip()
            if answer.startswith("failed"):
                raise Impossible(answer)
            if answer not in ("", "follower", "leader"):
                self.check_running()  # Two nodes would go on, with less work.
                count, took = answer.split()
                return int(count), float(took)
        return None


Server = Processes
