"""Loads: each asks one kind of server something for about so long, and tells how fast that went."""
import abc
import csv
import re
import resource
import subprocess
from collections.abc import Callable
from typing import NamedTuple

from measuring.servers import Counters, Etcd, Impossible, Redis, Server, Troupe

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
        requests = max(self.first_requests, int(self.rates[server] * seconds))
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
        self.first_requests = 2000 * pipeline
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
    """Entries proposed within the leader's process."""

    def __init__(self, entries: int, proposals: int) -> None:
        self.entries, self.proposals = entries, proposals
        self.ready: set[Counters] = set()

    def __call__(self, nodes: Server, seconds: float) -> Speed:
        assert isinstance(nodes, Counters)
        if nodes not in self.ready:
            self.ready.add(nodes)
            nodes.run(self.entries, self.proposals, 0.3)
        before = nodes.cpu_seconds()
        found = nodes.run(self.entries, self.proposals, seconds)
        if found is None:
            raise Impossible("the nodes have lost their leader")
        count, took = found
        return Speed(count / took, (nodes.cpu_seconds() - before) / count * 1e6, 0)
