"""Loads: each asks one kind of server something for about so long, and tells how fast that went."""
import abc
import contextlib
import csv
import os
import re
import resource
import selectors
import socket
import subprocess
import time
from collections.abc import Callable
from typing import NamedTuple

from measuring.preparing import TOP, compile_tool, run_step
from measuring.servers import Counters, Etcd, Floor, Impossible, Redis, Server, Troupe, WaitingRedis, ask

VALUE_BYTES = 128


class Speed(NamedTuple):
    rate: float       # Requests a second.
    server_us: float  # CPU microseconds of the servers for each request.
    client_us: float  # CPU microseconds of the client for each request.


# Is given a server and the seconds. Each load asserts that the server is of its kind.
Load = Callable[[Server, float], Speed]


def client_seconds() -> float:
    used = resource.getrusage(resource.RUSAGE_CHILDREN)
    return used.ru_utime + used.ru_stime


def run_client(command: list[str]) -> str:
    done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
    if done.returncode != 0 or not done.stdout:
        raise Impossible(f"{command[0]}: {(done.stderr or done.stdout).strip().splitlines()[-1:]}")
    return done.stdout


def figure(pattern: str, output: str) -> str:
    """The pattern's first group in what h2load printed."""
    if not (found := re.search(pattern, output)):
        raise Impossible("h2load's report lacks a figure: " + " ".join(output.split())[-300:])
    return found[1]


def fill(port: int, keys: int, value_bytes: int) -> None:
    """Writes each key that `redis-benchmark -r` with that number uses."""
    value = "x" * value_bytes
    for first in range(0, keys, 1000):
        pairs = (word for key in range(first, min(first + 1000, keys)) for word in (f"key:{key:012}", value))
        if (reply := ask(port, "MSET", *pairs, timeout=30)) != "+OK":
            raise Impossible(f"MSET: {reply}")


class Counted(abc.ABC):
    """A client that sends so many requests. How many last so long is known from the time before."""

    first_requests = 2000

    def __init__(self) -> None:
        self.rates: dict[Server, float] = {}

    @abc.abstractmethod
    def send(self, server: Server, requests: int) -> float:
        """How many requests a second were answered."""

    def __call__(self, server: Server, seconds: float) -> Speed:
        if server not in self.rates:
            self.rates[server] = self.send(server, self.first_requests)
        requests = max(self.first_requests // 2, int(self.rates[server] * seconds))
        servers_before, client_before = server.cpu_seconds(), client_seconds()
        rate = self.rates[server] = self.send(server, requests)
        servers, client = server.cpu_seconds() - servers_before, client_seconds() - client_before
        return Speed(rate, servers / requests * 1e6, client / requests * 1e6)


class RedisBenchmark(Counted):
    def __init__(self, command: str, clients: int, pipeline: int = 1, keys: int = 100000) -> None:
        super().__init__()
        self.command, self.pipeline = command, pipeline
        self.options = ["-t", command, "-c", str(clients), "-P", str(pipeline), "-d", str(VALUE_BYTES)]
        if keys > 1:
            self.options += ["-r", str(keys)]
        self.first_requests = min(2000, 200 * clients) * pipeline
        self.filled: set[Troupe | Redis] = set()

    def fill(self, server: Troupe | Redis) -> None:
        """What is read is to be there."""
        if self.command == "get" and server not in self.filled:
            self.filled.add(server)
            fill = [word if word != "get" else "set" for word in self.options]
            run_client(["redis-benchmark", "-p", str(server.port()), *fill, "-P", "32", "-n", "500000", "--csv"])

    def send(self, server: Server, requests: int) -> float:
        assert isinstance(server, (Troupe, Redis))
        self.fill(server)
        lines = run_client(["redis-benchmark", "-p", str(server.port()), *self.options, "-n", str(requests), "--csv"])
        return float(next(csv.DictReader(lines.splitlines()))["rps"])


class ClosedLoop(Counted):
    """SET, GET or transactions from bench/closed_loop.cpp, the one client that can drive all yardsticks."""

    keys = 100000

    def __init__(self, command: str, clients: int, pipeline: int = 1) -> None:
        super().__init__()
        self.program = compile_tool("closed_loop")
        self.command, self.clients, self.pipeline = command, clients, pipeline
        self.first_requests = min(2000, 200 * clients) * pipeline

    def send(self, server: Server, requests: int) -> float:
        assert isinstance(server, (Troupe, Redis, Floor))

        def run(command: str, *numbers: int) -> float:
            kind = "set-wait" if command == "set" and isinstance(server, WaitingRedis) else command
            return float(run_client([self.program, kind, *map(str, (port, *numbers, self.keys, VALUE_BYTES))]))

        port = server.port()
        if self.command == "get" and server not in self.rates:
            run("set", 64, 32, 5 * self.keys)  # What is read is to be there.
        return run(self.command, self.clients, self.pipeline, requests)


class LockScript(Counted):
    """Each request takes a lock that is free, or releases one that it holds, among a million other keys."""

    script = ("if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) end "
              "return redis.call('set', KEYS[1], ARGV[1], 'NX', 'PX', ARGV[2])")

    @classmethod
    def load(cls, port: int) -> list[str]:
        """Loads the script, and returns its call for redis-benchmark."""
        digest = run_client(["redis-cli", "-e", "-p", str(port), "script", "load", cls.script]).strip()
        return ["evalsha", digest, "1", "lock:__rand_int__", "owner", "30000"]

    def send(self, server: Server, requests: int) -> float:
        assert isinstance(server, (Troupe, Redis))
        if server not in self.rates:
            fill(server.port(), 1_000_000, 16)
        port = server.port()
        lines = run_client(["redis-benchmark", "-p", str(port), "-c", "64", "-r", "1000", "-n", str(requests), "--csv",
                            *self.load(port)])
        return float(next(csv.DictReader(lines.splitlines()))["rps"])


class FunctionCalls(Counted):
    """Pipelines call a function that does nothing."""

    first_requests = 20000

    def send(self, server: Server, requests: int) -> float:
        assert isinstance(server, (Troupe, Redis))
        port = server.port()
        if server not in self.rates:
            ask(port, "FUNCTION", "LOAD", "#!lua name=bench\nredis.register_function('one', function() return 1 end)")
        lines = run_client(["redis-benchmark", "-p", str(port), "-c", "64", "-P", "32", "-n", str(requests), "--csv",
                            "fcall", "one", "0"])
        return float(next(csv.DictReader(lines.splitlines()))["rps"])


class BullJobs(Counted):
    """One Node.js process adds empty jobs to a BullMQ queue and does them, 64 at a time."""

    packages = f"{TOP}/build/compare-packages"

    def send(self, server: Server, requests: int) -> float:
        assert isinstance(server, (Troupe, Redis))
        run_step([f"{TOP}/tests/server/programs/install_packages.sh", self.packages], TOP)
        return float(run_client(["env", f"NODE_PATH={self.packages}/node_modules", "node",
                                 f"{TOP}/script/measuring/bullmq_jobs.js", str(server.port()), str(requests)]))


class Deliveries(Counted):
    """redis-benchmark publishes from 64 clients, and this process reads for 100 subscribers. A request is one message
    to one subscriber."""

    subscribers, first_requests = 100, 100000
    payload = "x" * VALUE_BYTES
    message_bytes = len(f"*3\r\n$7\r\nmessage\r\n$4\r\nnews\r\n${VALUE_BYTES}\r\n{payload}\r\n")

    def send(self, server: Server, requests: int) -> float:
        assert isinstance(server, (Troupe, Redis))
        port, messages = server.port(), requests // self.subscribers
        with contextlib.ExitStack() as stack:
            readable = stack.enter_context(selectors.DefaultSelector())
            for _ in range(self.subscribers):
                subscriber = stack.enter_context(socket.create_connection(("127.0.0.1", port), timeout=10))
                subscriber.sendall(b"SUBSCRIBE news\r\n")
                if not (reply := subscriber.recv(1024)).endswith(b":1\r\n"):
                    raise Impossible(f"SUBSCRIBE: {reply!r}")
                readable.register(subscriber, selectors.EVENT_READ)
            stack.enter_context(subprocess.Popen(["redis-benchmark", "-p", str(port), "-c", "64", "-n", str(messages),
                                                  "publish", "news", self.payload], stdout=subprocess.DEVNULL))
            seconds = self.read(readable, messages * self.subscribers * self.message_bytes)
        return messages * self.subscribers / seconds

    @staticmethod
    def read(readable: selectors.BaseSelector, left: int) -> float:
        """Returns the seconds from the first byte to the last."""
        began, buffer = 0.0, bytearray(1 << 20)
        while left > 0:
            counts = [os.readv(key.fd, [buffer]) for key, _ in readable.select(10)]
            if not counts or 0 in counts:
                raise Impossible("the subscribers did not get all messages")
            began = began or time.monotonic()
            left -= sum(counts)
        return time.monotonic() - began


class EtcdCalls(Counted):
    """etcd's own interface, gRPC, spoken by h2load: a client in C as redis-benchmark is. It sends one request over
    and over, so there is one key. 64 requests are under way on 8 connections, for etcd's clients share theirs."""

    under_way, connections = 64, 8

    def __init__(self, call: str, directory: str) -> None:
        super().__init__()
        key, value = b"key:000000000000", b"x" * VALUE_BYTES
        self.writes = call == "Put"
        self.url, self.file = f"etcdserverpb.KV/{call}", f"{directory}/{call}"
        with open(self.file, "wb") as file:
            file.write(Etcd.framed(key, value) if self.writes else Etcd.framed(key))

    def send(self, server: Server, requests: int) -> float:
        assert isinstance(server, Etcd)
        before = server.writes()
        output = run_client(["h2load", "-t", "1", "-c", str(self.connections),
                             "-m", str(self.under_way // self.connections), "-n", str(requests), "-d", self.file,
                             "-H", "content-type: application/grpc", "-H", "te: trailers",
                             f"http://127.0.0.1:{server.port()}/{self.url}"])
        # gRPC's errors are good answers to HTTP: look at what came of the requests.
        answered = int(figure(r"(\d+) 2xx", output))
        value_bytes = int(figure(r"headers \(.*?\((\d+)\) data", output))
        if answered != requests or (server.writes() - before < requests if self.writes
                                    else value_bytes < requests * VALUE_BYTES):
            raise Impossible("etcd did not do what it was asked: " + " ".join(output.split())[-300:])
        return float(figure(r"([\d.]+) req/s", output))


class Proposals:
    """Entries proposed within a node's process. bench/library_bench.hpp explains the verbs."""

    def __init__(self, entries: int, proposals: int, size: int = 128, verb: str = "run") -> None:
        self.entries, self.proposals, self.size, self.verb = entries, proposals, size, verb
        self.ready: set[Counters] = set()

    def __call__(self, nodes: Server, seconds: float) -> Speed:
        assert isinstance(nodes, Counters)
        if nodes not in self.ready:
            self.ready.add(nodes)
            nodes.run(self.entries, self.proposals, 0.3, self.size, self.verb)
        before = nodes.cpu_seconds()
        found = nodes.run(self.entries, self.proposals, seconds, self.size, self.verb)
        if found is None:
            raise Impossible("the nodes have lost their leader")
        count, took = found
        return Speed(count / took, (nodes.cpu_seconds() - before) / count * 1e6, 0)
