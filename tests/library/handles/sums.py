"""Runs the hosts and clients of sums.cpp, and the proxies between them. It takes BIN from the command line."""
import contextlib
import itertools
import pathlib
import socket
import subprocess
import sys
import threading
import time

from ports import free_port
from processes import Process, ProcessCase, wait_for

BIN = pathlib.Path(sys.argv.pop(1)).resolve()
SUMS = BIN / "sums"


def start_sums(case, *arguments, launcher=()):
    return Process(case, [*launcher, SUMS, *arguments], replies=True)


class Proxy:
    """Passes each connection to the next of some ports on loopback. While `passes` is clear, all bytes wait."""

    def __init__(self, case, *targets, bytes_a_second=0, at=None):
        self.targets = itertools.cycle(targets)
        self.bytes_a_second = bytes_a_second
        self.passes = threading.Event()
        self.passes.set()
        self.connections = self.bytes_up = self.bytes_down = 0
        self.listener = case.enterContext(socket.create_server(at or ("127.0.0.1", free_port())))
        self.port = self.listener.getsockname()[1]
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        with contextlib.suppress(OSError):
            while True:
                caller = self.listener.accept()[0]
                self.connections += 1
                threading.Thread(target=self.serve, args=(caller, next(self.targets)), daemon=True).start()

    def serve(self, caller, port):
        with caller, contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", port)) as host:
            back = threading.Thread(target=self.copy, args=(host, caller, "bytes_down"), daemon=True)
            back.start()
            self.copy(caller, host, "bytes_up")
            back.join()

    def copy(self, source, to, counter):
        with contextlib.suppress(OSError):
            to.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while (data := source.recv(1 << 16)) and self.passes.wait():
                setattr(self, counter, getattr(self, counter) + len(data))
                to.sendall(data)
                if self.bytes_a_second:
                    time.sleep(len(data) / self.bytes_a_second)
        self.passes.wait()
        with contextlib.suppress(OSError):
            to.shutdown(socket.SHUT_RDWR)


class Cluster(ProcessCase):
    def setUp(self):
        super().setUp()
        self.links = [free_port() for _ in range(3)]
        self.ports = [free_port() for _ in range(3)]
        self.hosts, self.between = {}, {}

    def require_tls(self, client_days=100):
        if not (BIN / "troupe").exists():
            self.skipTest("this test needs the program troupe, which makes certificates")
        nodes = [f"node --id {i} --hosts nowhere.test" for i in (1, 2, 3)]
        for words in "init", f"client --name front --days {client_days}", *nodes:
            subprocess.run([BIN / "troupe", "cert", *words.split()], cwd=self.folder, check=True, capture_output=True)
        self.variables["SUMS_CERTS"] = "certs"

    def make_links_cuttable(self):
        self.between = {(i, j): Proxy(self, self.links[j]) for i, j in itertools.permutations(range(3), 2)}

    def links_of(self, host):
        return [proxy for ends, proxy in self.between.items() if host in ends]

    def start(self, *places, name="data", level=0):
        for i in places:
            if i in self.hosts:
                self.hosts[i].kill()
            links = (self.between[i, j].port if (i, j) in self.between else port for j, port in enumerate(self.links))
            self.hosts[i] = start_sums(self, "host", i + 1, f"{name}-{i}", f"127.0.0.1:{self.ports[i]}", level,
                                       *(f"127.0.0.1:{port}" for port in links))

    def start_alone(self, name, port, **options):
        """Returns the host of a cluster of one, once it leads."""
        host = start_sums(self, "host", 1, name, f"127.0.0.1:{port}", 0, f"127.0.0.1:{free_port()}", **options)
        wait_for(lambda: host.ask("leads") == "1", "a leader")
        return host

    def client(self, *ports, launcher=()):
        return start_sums(self, "client", *(f"127.0.0.1:{port}" for port in ports or self.ports), launcher=launcher)

    def leader(self):
        return wait_for(lambda: [i for i, each in self.hosts.items() if each.ask("leads") == "1"], "a leader")[0]
