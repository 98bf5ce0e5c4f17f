"""What a command costs in round trips and in processor time, and an item in bytes."""
import contextlib
import hashlib
import pathlib
import random
import re
import socket
import time
from collections.abc import Iterable, Iterator, Sequence
from typing import NamedTuple

from measuring.delays import DelayedLinks
from measuring.preparing import TOP, run_step, say
from measuring.servers import NO_SNAPSHOTS, PATIENCE, Impossible, Redis, Troupe, running
from measuring.shards import FIRST_SLOT_TAG, await_groups
from measuring.table import markdown, number


def connect(port: int) -> socket.socket:
    return socket.create_connection(("127.0.0.1", port), PATIENCE)


def send(connection: socket.socket, commands: Iterable[str]) -> float:
    """Sends a pipeline, and drops its replies. Returns the seconds that it took. Spaces separate a command's words."""
    pipeline = "".join(f"*{len(words)}\r\n" + "".join(f"${len(word)}\r\n{word}\r\n" for word in words)
                       for words in (command.split(" ") for command in (*commands, "ECHO the-end"))).encode()
    began, tail = time.monotonic(), b"\r\n"
    connection.sendall(pipeline)
    while not tail.endswith(b"the-end\r\n"):
        if not (more := connection.recv(1 << 20)):
            raise Impossible("the server has closed the connection")
        tail = tail[-16:] + more
        if error := re.search(rb"\r\n-([A-Z]{3}[ -~]*)", tail):
            raise Impossible(error[1].decode())
    return time.monotonic() - began


def many(text: str, count: int, first: int = 0) -> list[str]:
    """Returns copies of the text, with a rising number for {0}."""
    return [text.format(i) for i in range(first, first + count)]


def with_items(head: str, item: str, count: int, first: int = 0) -> str:
    return " ".join([head, *many(item, count, first)])


RATE_LIMIT = "redis.call('INCR',KEYS[1])redis.call('PEXPIRE',KEYS[1],600000)"
LOAD_SCRIPT, CALL_SCRIPT = f"SCRIPT LOAD {RATE_LIMIT}", f"EVALSHA {hashlib.sha1(RATE_LIMIT.encode()).hexdigest()} 1"

ROUND_TRIP = 0.1  # In seconds. Beside it, all other work is small.
SET, GET = f"SET {FIRST_SLOT_TAG} 1", f"GET {FIRST_SLOT_TAG}"
PIPELINES = {
    "`SET`": [SET],
    "`GET`": [GET],
    "50 times `SET`, `GET`": [SET, GET] * 50,
    "a transaction": ["MULTI", SET, GET, "EXEC"],
    "a script": [f"{CALL_SCRIPT} {FIRST_SLOT_TAG}"],
    "`MGET` of 100 keys": [with_items("MGET", "key:{0}", 100)],
    "`KEYS`": ["KEYS nothing:*"],
    "10 times `HSET`, `HGETALL`": [f"HSET {FIRST_SLOT_TAG}h f v", f"HGETALL {FIRST_SLOT_TAG}h"] * 10,
    "10 times `SET`, `PUBLISH`": [SET, "PUBLISH news x"] * 10,
}


def round_trips_at(port: int) -> list[float]:
    with connect(port) as connection:
        return [min(send(connection, commands) for _ in range(3)) / ROUND_TRIP for commands in PIPELINES.values()]


def round_trips(program: str, place: str, port: int) -> str:
    rows = [[name] for name in PIPELINES]
    for mode in ((), ("--sharded",)):
        with DelayedLinks({node: port + 20 + node for node in (1, 2, 3)}) as links, running(Troupe(
                program, place, port, options=["--election-timeout", "2s..3s", *mode], proxies=links.ports)) as nodes:
            if mode:
                await_groups(nodes)
            with connect(nodes.port()) as connection:
                send(connection, [LOAD_SCRIPT, *many("SET key:{0} v", 1000)])
            links.set_round_trip(ROUND_TRIP)
            leader, follower, _ = sorted(round_trips_at(port + node) for node in (1, 2, 3))  # By the time of SET.
            for row, near, far in zip(rows, leader, follower):
                row += [f"{near:.1f}", f"{far:.1f}"]
    heads = ["round trips", "at the leader", "at a follower", "sharded: at the key's leader", "sharded: elsewhere"]
    return markdown(heads, rows)


@contextlib.contextmanager
def node_and_redis_8(program: str, place: str, port: int) -> Iterator[dict[Troupe | Redis, socket.socket]]:
    """Starts one fresh server of each kind, and connects to it."""
    redis = f"{TOP}/build/redis-8/bin/redis-server"
    run_step([f"{TOP}/script/testing/fetch", redis, "redis-server=8"], TOP)
    with (running(Troupe(program, f"{place}/troupe", port, 1, [*NO_SNAPSHOTS, "--segment-size", "4MiB"])) as ours,
          running(Redis(f"{place}/other", port + 40, program=redis)) as theirs,
          connect(ours.port()) as one, connect(theirs.port()) as other):
        yield {ours: one, theirs: other}


class Work(NamedTuple):
    name: str
    data: Sequence[str]
    commands: Sequence[str]  # {0} is a random number below 100,000.
    in_pipeline: int = 200


def works() -> list[Work]:
    value = "v" * 32
    keys = [with_items("MSET", "key:{0} " + value, 1000, first) for first in range(0, 100_000, 1000)]
    bitmaps = many("SET {0} " + "U" * 100_000, 2)
    return [
        Work("`GET`", keys, ["GET key:{0}"]),
        Work("`SET`", keys, ["SET key:{0} " + value]),
        Work("`SET`, 10 kB", [], ["SET k " + "x" * 10_000], 100),
        Work("`BITCOUNT`, 100 kB", bitmaps, ["BITCOUNT 0"]),
        Work("`BITOP AND`, 100 kB", bitmaps, ["BITOP AND d 0 1"]),
        Work("`PFADD`", [with_items("PFADD k", "{0}", 10_000)], ["PFADD k new:{0}"]),
        Work("`ZUNIONSTORE`, twice 500 members", [with_items(f"ZADD {at}", "{0} m:{0}", 500, at) for at in (0, 250)],
             ["ZUNIONSTORE d 2 0 250"], 20),
        Work("`DUMP`, 100 equal values", [with_items("HSET k", "f:{0} " + value, 100)], ["DUMP k"]),
        Work("`MEMORY USAGE`, 50,000 fields", [with_items("HSET k", "f:{0} " + value, 50_000)], ["MEMORY USAGE k"]),
        Work("`INFO`", keys, ["INFO"], 50),
        Work("`PUBLISH`, 1 kB", [], ["PUBLISH news " + "x" * 1000]),
        Work("a script of two writes", keys, [CALL_SCRIPT + " n:{0}"]),
        Work("that script, and `SETBIT` on 20 MB", ["SET k " + "U" * 20_000_000],
             ["SETBIT k {0} 1", "SETBIT k {0} 0", f"{CALL_SCRIPT} n"], 10),
    ]


def processor_seconds(server: Troupe | Redis, connection: socket.socket, commands: Sequence[str]) -> float:
    before = server.schedules()[0][0]
    send(connection, commands)
    time.sleep(0.005)  # The kernel counts a thread's time when it rests.
    return server.schedules()[0][0] - before


def command_times(program: str, place: str, port: int) -> str:
    rows, dice = [], random.Random(1)
    with node_and_redis_8(program, place, port) as servers:
        for work in works():
            for connection in servers.values():
                send(connection, ["FLUSHALL", LOAD_SCRIPT, *work.data])
            rounds = []
            for _ in range(12):
                commands = [each.format(drawn) for drawn in dice.sample(range(100_000), work.in_pipeline)
                            for each in work.commands]
                rounds.append([processor_seconds(*each, commands) for each in servers.items()])
            ours, theirs = (min(each) / work.in_pipeline * 1e6 for each in zip(*rounds))
            rows.append([work.name, number(ours), number(theirs), f"{ours / theirs:.1f}"])
            say(f"commands: {rows[-1]}")
    return markdown(["CPU µs each", "Troupe", "Redis 8", "ratio"], rows)


# The command that adds an item, and how many make a few MB.
ITEMS = {
    "counter": ("SET count:{0:08} 12345", 50_000),
    "string of 100 bytes": ("SET cache:{0:08} " + "v" * 100, 20_000),
    "string of 2,000 bytes": ("SET page:{0:08} " + "v" * 2000, 2000),
    "hash of three fields": ("HSET user:{0:08} name someone visits 17 seen 1700000000", 25_000),
    "set of 100 integers": (with_items("SADD friends:{0:08}", "{0}", 100, 100_000), 5000),
    "field of a large hash": ("HSET hash f{0:09} value{0:015}", 50_000),
    "member of a large sorted set": ("ZADD board {0} m{0:09}", 50_000),
    "stream entry of four numbers": ("XADD s * sensor_id 1234 temperature 21 humidity 40 timestamp 17{0:08}", 50_000),
}


def resident_bytes(server: Troupe | Redis) -> int:
    return 1024 * int(pathlib.Path(f"/proc/{server.all[0].pid}/status").read_text().split("RssAnon:")[1].split()[0])


def item_sizes(program: str, place: str, port: int) -> str:
    """Measures the growth to four times the items: buffers are filled before it, and tables equally full after it."""
    rows = []
    for name, (command, count) in ITEMS.items():
        sizes, step = [], count // 100
        with node_and_redis_8(program, place, port) as servers:
            for first in range(0, 4 * count, step):
                for connection in servers.values():
                    send(connection, many(command, step, first))
                if first + step in (count, 4 * count):
                    time.sleep(0.3)  # Redis finishes resizing its tables.
                    sizes.append([resident_bytes(server) for server in servers])
        rows.append([name, *(f"{(after - before) / (3 * count):,.0f}" for before, after in zip(*sizes))])
        say(f"items: {rows[-1]}")
    return markdown(["bytes each", "Troupe", "Redis 8"], rows)
