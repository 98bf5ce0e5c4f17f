"""What sharding costs and gains, beside an unsharded cluster and beside Redis Cluster with as many copies."""
import binascii
import contextlib
import itertools
import json
import socket
import subprocess
import time
from typing import NamedTuple

from measuring.loads import ClosedLoop, Speed, run_client
from measuring.preparing import say
from measuring.servers import Impossible, Processes, Troupe, ask, running
from measuring.table import markdown, middle, number

COPIES = 3
CLIENTS_PER_NODE = 32
MOVED_KEYS = 100_000  # Of 1,000 bytes each.
FIRST_SLOT_TAG = next(f"{{{i}}}" for i in itertools.count() if binascii.crc_hqx(str(i).encode(), 0) % 16384 == 0)


def await_groups(nodes: Troupe) -> None:
    def has_settled() -> bool:
        shards = json.loads(ask(nodes.base + 1, "TROUPE", "STATUS"))["shards"]
        return shards["to_move"] == 0 and len(shards["groups"]) == nodes.voters and all(
            group["leader"] == group["members"][0] for group in shards["groups"])

    nodes.until("the founding of groups", has_settled)


class ShardedSets(ClosedLoop):
    """Plain clients write to all shards through one node."""

    def __init__(self, pipeline: int) -> None:
        super().__init__("set", 64, pipeline)

    def send(self, server: Processes, requests: int) -> float:
        if isinstance(server, Troupe) and server not in self.rates:
            await_groups(server)
        return super().send(server, requests)


class Sharded(Troupe):
    """Clients of Redis Cluster reach node N at `base` + 10 + N."""

    def __init__(self, program: str, directory: str, base: int, nodes: int) -> None:
        assert base % 10 == 0, "the cluster port is written as a prefix and the node's id"
        super().__init__(program, directory, base, nodes,
                         ["--sharded", "--cluster-client", f"127.0.0.1:{base // 10 + 1}{{id}}"])
        self.ports = [base + i for i in range(1, nodes + 1)]
        self.entry = base + 11
        self.program = program

    def await_ready(self) -> None:
        await_groups(self)

    def move_first_slot(self) -> list[str]:
        return [self.program, "shard", "move", "0", "2", "--at", self.address(1)]


class RedisCluster(Processes):
    """Each of `nodes` machines has a master, and replicas of two others. All sync before they reply."""

    def __init__(self, directory: str, base: int, nodes: int) -> None:
        super().__init__(directory)
        self.nodes = nodes
        self.ports = [base + i for i in range(1, COPIES * nodes + 1)]
        self.entry = self.ports[0]
        for port in self.ports:
            self.start(["redis-server", "--port", str(port), "--bind", "127.0.0.1", "--dir", directory, "--save", "",
                        "--cluster-enabled", "yes", "--cluster-config-file", f"{port}.conf", "--cluster-port",
                        str(port + 20), "--dbfilename", f"{port}.rdb", "--appenddirname", str(port), "--appendonly",
                        "yes", "--appendfsync", "always", "--auto-aof-rewrite-percentage", "0",
                        "--repl-diskless-sync-delay", "0"], f"redis-{port}")

    def await_ready(self) -> None:
        self.until("the start of redis-server", lambda: all(ask(port, "PING") == "+PONG" for port in self.ports))
        run_client(["redis-cli", "--cluster", "create", *(f"127.0.0.1:{port}" for port in self.ports),
                    "--cluster-replicas", str(COPIES - 1), "--cluster-yes"])
        self.until("the start of its replicas", lambda: all(
            ask(port, "INFO", "replication").count("state=online") == COPIES - 1
            and "cluster_state:ok" in ask(port, "CLUSTER", "INFO") for port in self.ports[:self.nodes]))

    def move_first_slot(self) -> list[str]:
        source, target = (ask(port, "CLUSTER", "MYID") for port in self.ports[:2])
        return ["redis-cli", "--cluster", "reshard", f"127.0.0.1:{self.entry}", "--cluster-from", source,
                "--cluster-to", target, "--cluster-slots", "1", "--cluster-yes"]


def by_node(values: list[float], nodes: int) -> list[float]:
    """Adds up the processes of each node."""
    return [sum(values[node::nodes]) for node in range(nodes)]


class Written(NamedTuple):
    per_second: float
    busiest_us: float  # The CPU time of the busiest node, for each write.


def write(cluster: Processes, nodes: int, writes: int, *options: str) -> Written:
    before = cluster.schedules()
    output = run_client(["redis-benchmark", "-t", "set", "-r", "100000", "-d", "128",
                         "-c", str(CLIENTS_PER_NODE * nodes), "-n", str(writes), "--csv", *options])
    used = [new[0] - old[0] for old, new in zip(before, cluster.schedules())]
    return Written(float(output.splitlines()[-1].split('"')[3]), max(by_node(used, nodes)) / writes * 1e6)


def used_mebibytes(ports: list[int], nodes: int) -> float:
    """Returns the resident memory of the fullest node."""
    used = [float(ask(port, "INFO", "memory").split("used_memory_rss:")[1].split()[0]) for port in ports]
    return max(by_node(used, nodes)) / 2 ** 20


def fill_and_weigh(cluster: Sharded | RedisCluster, nodes: int, keys: int) -> float:
    """Adds values of 1,000 bytes. Returns the MiB of the fullest node."""
    write(cluster, nodes, keys, "--cluster", "-p", str(cluster.entry), "-P", "32", "-r", "2000000000", "-d", "1000")
    time.sleep(2)  # Replicas catch up.
    return used_mebibytes(cluster.ports, nodes)


def node_memory(cluster: Processes, _seconds: float) -> Speed:
    """A load for three fresh nodes. Its rate is the fullest one's MiB."""
    assert isinstance(cluster, (Sharded, RedisCluster))
    return Speed(fill_and_weigh(cluster, 3, 200_000), 0, 0)


class Probe:
    """A cluster client that writes one key of the first slot."""

    def __init__(self, port: int, sockets: contextlib.ExitStack) -> None:
        self.port, self.sockets = port, sockets
        self.connections: dict[int, socket.socket] = {}

    def call(self, port: int, line: str) -> str:
        if port not in self.connections:
            self.connections[port] = self.sockets.enter_context(socket.create_connection(("127.0.0.1", port), 30))
        self.connections[port].sendall(f"{line}\r\n".encode())
        return self.connections[port].recv(1000).decode().strip()

    def write(self) -> float:
        """Returns the seconds that it took."""
        began, command = time.monotonic(), f"SET {FIRST_SLOT_TAG}probe 1"
        reply = self.call(self.port, command)
        while reply.startswith(("-MOVED", "-ASK")):
            port = int(reply.rpartition(":")[2])
            if reply.startswith("-MOVED"):
                self.port = port
            else:
                self.call(port, "ASKING")
            reply = self.call(port, command)
        if reply != "+OK":
            raise Impossible(f"a write during the move got {reply}")
        return time.monotonic() - began


def move(cluster: Sharded | RedisCluster) -> tuple[float, float]:
    """Moves 100 MB. Returns the longest write meanwhile in milliseconds, and the move's seconds."""
    run_client(["redis-benchmark", "-p", str(cluster.entry), "-c", "8", "-P", "32", "-r", "2000000000", "-n",
                str(MOVED_KEYS), "--csv", "set", f"{FIRST_SLOT_TAG}:__rand_int__", "x" * 1000])
    time.sleep(10)  # The snapshots that this makes due are no part of the move.
    with contextlib.ExitStack() as sockets:
        probe = Probe(cluster.entry, sockets)
        began, longest = time.monotonic(), 0.0
        with subprocess.Popen(cluster.move_first_slot(), stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as mover:
            while mover.poll() is None:
                longest = max(longest, probe.write())
                time.sleep(0.002)
        if mover.returncode != 0:
            raise Impossible(f"the move ended with {mover.returncode}")
    return longest * 1000, time.monotonic() - began


def measure(program: str, top: str, port: int, rounds: int, seconds: int, keys: int) -> str:
    base, place = port + 9 - (port + 9) % 10, f"{top}/shards"
    loads = {"`-P 32`": (100_000 * seconds, "32"), "no pipeline": (10_000 * seconds, "1")}

    def cells(cluster: Processes, nodes: int, *options: str) -> list[str]:
        found = [[write(cluster, nodes, writes, "-P", depth, *options) for _ in range(rounds + 1)][1:]
                 for writes, depth in loads.values()]
        return [number(middle(values)) for each in found for values in zip(*each)]

    with running(Troupe(program, place, base)) as plain:
        rows = [["unsharded, 3 nodes", *cells(plain, 3, "-p", str(plain.port()))]]
    remarks = []

    def start(name: str, nodes: int) -> Sharded | RedisCluster:
        return Sharded(program, place, base, nodes) if name == "sharded" else RedisCluster(place, base, nodes)

    for name in ("sharded", "Redis Cluster"):
        for nodes in (3, 6):
            with running(start(name, nodes)) as cluster:
                row = cells(cluster, nodes, "--cluster", "-p", str(cluster.entry))
                rows.append([f"{name}, {nodes} nodes", *row, number(fill_and_weigh(cluster, nodes, keys))])
            say(f"shards: {rows[-1]}")
        moves = []
        for _ in range(rounds):
            with running(start(name, 3)) as cluster:
                moves.append(move(cluster))
        longest, took = (middle(each) for each in zip(*moves))
        remarks.append(f"{name}: 100 MB move in {number(took)} s, and their slowest write takes {number(longest)} ms.")
        say(f"shards: {moves}")
    heads = [f"{CLIENTS_PER_NODE} clients per node",
             *(head for load in loads for head in (f"SET/s, {load}", "CPU µs each, busiest node")),
             f"MiB per node, {keys:,} values of 1,000 B"]
    return "\n".join([markdown(heads, rows), "", *remarks, ""])
