"""Real processes for the tests of this folder."""
import contextlib
import functools
import os
import pathlib
import select
import socket
import threading

import redis
from redis.backoff import NoBackoff
from redis.retry import Retry

import processes
from ports import free_port
from processes import PATIENCE, Process, ProcessCase

PROGRAM = os.path.abspath(os.environ.get("TROUPE_BIN") or os.environ["TROUPE_PROGRAM"])
PROGRAMS = pathlib.Path(os.environ["TROUPE_PROGRAM"]).resolve().parent
SOURCE = os.environ.get("TROUPE_SOURCE", "redis-server")
NEWEST_LEVEL = 7
# redis-py 6 removes these codes from its errors' texts, where the tests look for them.
for error_code in "ASK", "TRYAGAIN", "MOVED", "CLUSTERDOWN", "CROSSSLOT", "MASTERDOWN":
    redis.connection.DefaultParser.EXCEPTION_CLASSES.pop(error_code, None)

# A server that is not ready counts as false.
wait_for = functools.partial(processes.wait_for, ignoring=redis.RedisError)


def clean_environment():
    return {name: value for name, value in os.environ.items() if not name.startswith("TROUPE_")}


class Server(Process):
    def __init__(self, case, port, arguments, access):
        super().__init__(case, arguments)
        self.port, self.address, self.access = port, f"127.0.0.1:{port}", access
        self.clients = {}

    def client(self, database=0):
        """Returns a client whose replies stay as the server sent them."""
        if database not in self.clients:
            self.clients[database] = redis.Redis("127.0.0.1", self.port, database, socket_timeout=PATIENCE,
                                                 retry=Retry(NoBackoff(), 0), **self.access)
            self.clients[database].response_callbacks.clear()
        return self.clients[database]

    def __call__(self, *words, database=0):
        return self.client(database).execute_command(*words)

    def name_newcomer(self):
        """Restarts a lone node with a node 2 in its --peers, so that it adds members. Returns that node's address."""
        address = f"127.0.0.1:{free_port()}"
        starts = self.output().count("ready ")
        self.kill()
        self.disconnect()
        self.arguments[self.arguments.index("--peers") + 1] += f",2={address}"
        self.start()
        self.wait_for_line("ready ", starts + 1)
        return address

    def disconnect(self):
        """Closes the idle connections of the test. The next command connects again."""
        for each in self.clients.values():
            each.connection_pool.disconnect(inuse_connections=False)

    def info(self, name):
        lines = self("INFO").decode().splitlines()
        return next(each.partition(":")[2] for each in lines if each.startswith(name + ":"))

    def contents(self):
        """Returns type, deadline and value of every key, and the libraries of functions."""
        found = {"functions": sorted(each[-1] for each in self("FUNCTION", "LIST", "WITHCODE"))}
        for database in range(16):
            keys = self("KEYS", "*", database=database)
            kinds = self.ask_all(database, [("TYPE", key) for key in keys])
            deadlines = self.ask_all(database, [("PEXPIRETIME", key) for key in keys])
            reads = [(READS[kind][0], key, *READS[kind][1:]) for key, kind in zip(keys, kinds)]
            for key, kind, deadline, value in zip(keys, kinds, deadlines, self.ask_all(database, reads)):
                found[database, key] = kind, deadline, self.comparable(database, key, kind, value)
        return found

    def ask_all(self, database, commands):
        pipeline = self.client(database).pipeline(transaction=False)
        for each in commands:
            pipeline.execute_command(*each)
        return pipeline.execute()

    def comparable(self, database, key, kind, value):
        if kind == b"set":
            return sorted(value)
        if kind == b"hash":
            return dict(zip(value[::2], value[1::2]))
        if kind == b"zset":
            return list(zip(value[::2], map(float, value[1::2])))
        if kind != b"stream":
            return value
        about = self("XINFO", "STREAM", key, database=database)
        groups = {}
        for group in self("XINFO", "GROUPS", key, database=database):
            pending = self("XPENDING", key, group[1], "-", "+", 100000, database=database)
            groups[group[1]] = group[group.index(b"last-delivered-id") + 1], [(e[0], e[1], e[3]) for e in pending]
        return value, about[about.index(b"last-generated-id") + 1], groups


READS = {b"string": ("GET",), b"list": ("LRANGE", 0, -1), b"set": ("SMEMBERS",), b"hash": ("HGETALL",),
         b"zset": ("ZRANGE", 0, -1, "WITHSCORES"), b"stream": ("XRANGE", "-", "+"), b"none": ("EXISTS",)}


class Relay:
    """Passes connections on to a server. While `drops(all that a client has sent)` holds, its replies are lost."""

    def __init__(self, case, server):
        self.drops = lambda sent: False
        listener = socket.create_server(("127.0.0.1", free_port()))
        self.address = f"127.0.0.1:{listener.getsockname()[1]}"
        case.addCleanup(listener.shutdown, socket.SHUT_RDWR)
        threading.Thread(target=self.accept, args=(listener, server.port), daemon=True).start()

    def accept(self, listener, port):
        with listener, contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self.serve, args=(listener.accept()[0], port), daemon=True).start()

    def serve(self, client, port):
        sent = b""
        with contextlib.suppress(OSError), client, socket.create_connection(("127.0.0.1", port)) as server:
            while data := (ready := select.select([client, server], [], [])[0][0]).recv(65536):
                if ready is client:
                    sent += data
                    server.sendall(data)
                elif not self.drops(sent):
                    client.sendall(data)


class Case(ProcessCase):
    def setUp(self):
        super().setUp()
        self.variables = dict(clean_environment(), TMPDIR=str(self.folder))

    def troupe(self, *arguments):
        return Process(self, [PROGRAM, *arguments])

    def stop_clients(self):
        """`troupe import --finish` needs that of a source that is not paused."""
        for each in self.processes:
            if isinstance(each, Server):
                each.disconnect()

    def source(self, *settings, port_flag="--port", **access):
        port = free_port()
        server = Server(self, port, [SOURCE, "--bind", "127.0.0.1", "--port", 0, port_flag, port, "--save", "",
                                     "--dbfilename", f"{port}.rdb", "--enable-debug-command", "yes",
                                     "--repl-diskless-sync-delay", 0, "--repl-backlog-size", "64mb", *settings], access)
        wait_for(lambda: server("PING"), "the source")
        return server

    def cluster(self, size, *settings, level=2, more_ports=(), **access):
        """Each node gets a port of its own for each flag of `more_ports`, and has it in `ports`."""
        peers = ",".join(f"{number + 1}=127.0.0.1:{free_port()}" for number in range(size))
        deadline = () if "--client-deadline" in settings else ("--client-deadline", "60s")
        nodes = []
        for number in range(size):
            port = free_port()
            ports = {flag: free_port() for flag in more_ports}
            nodes.append(Server(self, port, [
                PROGRAM, "node", "--id", number + 1, "--peers", peers, "--client", f"127.0.0.1:{port}", "--data",
                f"data-{port}", "--election-timeout", "1500ms..3000ms", *deadline, "--segment-size",
                "1MiB", "--enable-debug-command", "yes", "--max-feature-level", level, *settings,
                *(f"{flag}=127.0.0.1:{its}" for flag, its in ports.items())], access))
            nodes[-1].ports = ports
        for each in nodes:
            wait_for(lambda: each("DBSIZE") == 0 and each.info("raft_feature_level") == str(level), "the cluster")
        return nodes

    def require_equal(self, source, node):
        theirs, ours = source.contents(), node.contents()
        self.assertEqual(sorted(map(str, theirs)), sorted(map(str, ours)))
        for key, value in theirs.items():
            self.assertTrue(value == ours[key], f"{key}:\n{str(value)[:2000]}\n{str(ours[key])[:2000]}")
        return theirs


def addresses(nodes):
    return ",".join(each.address for each in nodes)
