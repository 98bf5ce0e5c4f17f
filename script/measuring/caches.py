"""Loads for servers that evict."""
import itertools
import random
import re
import socket
from typing import BinaryIO

from measuring.loads import RedisBenchmark, Speed, client_seconds
from measuring.preparing import say
from measuring.servers import Impossible, Redis, Server, Troupe, ask

LIMIT_BYTES = 64 << 20


def evicting(policy: str) -> tuple[str, ...]:
    """Returns the options of Troupe's nodes."""
    return "--max-memory", f"{LIMIT_BYTES >> 20}MiB", "--max-memory-policy", policy


def info_number(server: Troupe | Redis, field: str) -> int:
    found = re.search(rf"^{field}(\d+)", ask(server.port(), "INFO"), re.MULTILINE)
    return int(found[1]) if found else 0


def limit_redis(server: Redis, policy: str, limit: int) -> None:
    if (reply := ask(server.port(), "CONFIG", "SET", "maxmemory-policy", policy, "maxmemory", str(limit))) != "+OK":
        raise Impossible(f"CONFIG SET: {reply}")


class EvictingSets(RedisBenchmark):
    """Nearly every SET adds a key to a full cache. Both servers have the same limit."""

    def __init__(self, pipeline: int) -> None:
        super().__init__("set", 64, pipeline, keys=100_000_000)

    def send(self, server: Server, requests: int) -> float:
        if isinstance(server, Redis):
            limit_redis(server, "allkeys-lru", LIMIT_BYTES)
        assert isinstance(server, (Troupe, Redis))
        while info_number(server, "evicted_keys:") == 0:
            super().send(server, 100_000)
        return super().send(server, requests)


class ZipfReads:
    """Reads keys by Zipf's law, and sets each one that it misses. Its rate is the hit ratio in percent.

    The servers need different memory for a key. So Redis's limit is set to hold as many keys as Troupe has on average.
    Troupe must have the first turn."""

    keys, batch, value = 400_000, 200, b"x" * 1024

    def __init__(self, policy: str) -> None:
        self.policy = policy
        self.weights = list(itertools.accumulate(rank ** -0.99 for rank in range(1, self.keys + 1)))
        self.dice: dict[Server, random.Random] = {}
        self.key_counts: list[int] = []  # Troupe's.

    def __call__(self, server: Server, _seconds: float) -> Speed:
        assert isinstance(server, (Troupe, Redis))
        return self.measure(server)

    def measure(self, server: Troupe | Redis) -> Speed:
        if server not in self.dice:
            self.dice[server] = random.Random(1)
            self.warm_up(server)
        requests, hits = 400_000, 0
        servers_before, client_before = server.cpu_seconds(), client_seconds()
        for _ in range(40):
            hits += self.read(server, requests // 40)
            if isinstance(server, Troupe):
                self.key_counts.append(info_number(server, "db0:keys="))
        servers, client = server.cpu_seconds() - servers_before, client_seconds() - client_before
        return Speed(100 * hits / requests, servers / requests * 1e6, client / requests * 1e6)

    def warm_up(self, server: Troupe | Redis) -> None:
        if isinstance(server, Redis):
            while info_number(server, "db0:keys=") < sum(self.key_counts) / len(self.key_counts):
                self.read(server, self.batch)
            limit_redis(server, self.policy, info_number(server, "used_memory:"))
        for step in range(200):
            evicted, keys = info_number(server, "evicted_keys:"), info_number(server, "db0:keys=")
            if evicted > keys:
                return
            if step % 10 == 0:
                say(f"{self.policy}: warming up until as many keys are evicted as held: {evicted} of {keys}")
            self.read(server, 10_000)
        raise Impossible(f"the cache evicts too little under {self.policy}")

    def read(self, server: Troupe | Redis, requests: int) -> int:
        """Returns how many of the requests hit."""
        hits = 0
        with socket.create_connection(("127.0.0.1", server.port()), 30) as line, line.makefile("rb") as replies:
            for _ in range(requests // self.batch):
                ranks = self.dice[server].choices(range(self.keys), cum_weights=self.weights, k=self.batch)
                line.sendall(b"".join(b"GET k%d\r\n" % rank for rank in ranks))
                missed = [rank for rank in ranks if not self.has_value(replies)]
                line.sendall(b"".join(b"SET k%d %s\r\n" % (rank, self.value) for rank in missed))
                for _ in missed:
                    self.has_value(replies)
                hits += self.batch - len(missed)
        return hits

    @staticmethod
    def has_value(replies: BinaryIO) -> bool:
        head = replies.readline()
        if not head.startswith((b"$", b"+")):
            raise Impossible(f"the cache replies {head!r}")
        return head.startswith(b"$") and head != b"$-1\r\n" and bool(replies.readline())
