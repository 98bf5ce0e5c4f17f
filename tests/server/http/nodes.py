"""Real nodes with --http, and requests to them."""
import base64
import collections
import http.client
import os
import pathlib
import subprocess
import tempfile
import unittest

import redis

from ports import free_port
from processes import wait_for

TOP = pathlib.Path(__file__).resolve().parents[3]
PROGRAM = os.path.abspath(os.environ.pop("TROUPE_BIN", os.environ.pop("TROUPE_PROGRAM", "")))
PATIENCE = 60

Response = collections.namedtuple("Response", "status text headers")


def eventually(check):
    """Calls `check` until it raises nothing, and returns its result."""
    passing = AssertionError, OSError, http.client.HTTPException, redis.RedisError
    return wait_for(lambda: [check()], "a check to pass", ignoring=passing)[0]


def troupe(*words):
    done = subprocess.run([PROGRAM, *map(str, words)], capture_output=True, text=True, timeout=PATIENCE)
    assert done.returncode == 0, done.stderr
    return done.stdout


def connect(port, tls=None):
    if tls:
        return http.client.HTTPSConnection("127.0.0.1", port, timeout=PATIENCE, context=tls)
    return http.client.HTTPConnection("127.0.0.1", port, timeout=PATIENCE)


def ask(connection, path, login=None, method="GET", headers=None):
    headers = dict(headers or {})
    if login is not None:
        headers["Authorization"] = "Basic " + base64.b64encode(login.encode()).decode()
    connection.request(method, path, headers=headers)
    response = connection.getresponse()
    return Response(response.status, response.read().decode(), response.headers)


def get(port, path, tls=None, **details):
    connection = connect(port, tls)
    try:
        return ask(connection, path, **details)
    finally:
        connection.close()


class Node:
    def __init__(self, number, directory):
        self.id = number
        self.peer_port, self.client_port, self.http_port = free_port(), free_port(), free_port()
        self.data = directory / f"node-{number}"
        self.log = directory / f"node-{number}.log"
        self.faults = directory / f"faults-{number}"
        self.flags = []
        self.process = None

    def command(self):
        return [PROGRAM, "node", "--id", str(self.id), "--client", f"127.0.0.1:{self.client_port}",
                "--http", f"127.0.0.1:{self.http_port}", "--data", self.data, *self.flags]

    def launch(self, has_disk_faults=False):
        environment = dict(os.environ)
        if has_disk_faults:
            environment.update(LD_PRELOAD=os.environ["DISK_SHIM"], DISK_FAULTS=str(self.faults))
        with self.log.open("a") as log:
            self.process = subprocess.Popen(self.command(), stdout=subprocess.PIPE, stderr=log, text=True,
                                            env=environment)

    def start(self, has_disk_faults=False):
        self.launch(has_disk_faults)
        self.ready_line = self.process.stdout.readline()
        assert self.ready_line.startswith("ready "), self.log.read_text()

    def kill(self):
        if self.process:
            self.process.kill()
            self.process.communicate()
            self.process = None

    def get(self, path, **details):
        return get(self.http_port, path, **details)

    def expect(self, path, status, words="", **details):
        response = self.get(path, **details)
        assert response.status == status and words in response.text, (path, response[:2])
        return response

    def await_ready(self, **details):
        eventually(lambda: self.expect("/readyz", 200, **details))

    def call(self, *words, **login):
        with redis.Redis(port=self.client_port, host="127.0.0.1", decode_responses=True, socket_timeout=PATIENCE,
                         single_connection_client=True, **login) as client:
            client.response_callbacks.clear()
            try:
                return client.execute_command(*words)
            finally:
                client.connection.disconnect()

    def metrics(self):
        lines = self.expect("/metrics", 200).text.splitlines()
        return {line.split()[0]: float(line.split()[1]) for line in lines if not line.startswith("#")}


class NodesTest(unittest.TestCase):
    def setUp(self):
        scratch = tempfile.TemporaryDirectory(prefix="troupe-http-")
        self.addCleanup(scratch.cleanup)
        self.directory = pathlib.Path(scratch.name)

    def plan(self, count, *flags):
        """Returns the nodes of a cluster, not yet started."""
        nodes = [Node(number + 1, self.directory) for number in range(count)]
        peers = ",".join(f"{node.id}=127.0.0.1:{node.peer_port}" for node in nodes)
        for node in nodes:
            node.flags = ["--peers", peers, "--segment-size", "1MiB", "--election-timeout", "1500ms..3s", *flags]
            self.addCleanup(node.kill)
        return nodes

    def cluster(self, count, *flags, **details):
        """Returns the nodes of a cluster that serves. `details` are for the requests to /readyz."""
        nodes = self.plan(count, *flags)
        for node in nodes:
            node.start()
        for node in nodes:
            node.await_ready(**details)
        return nodes

    def password_flags(self, password):
        (self.directory / "password").write_text(password + "\n")
        return "--password-file", self.directory / "password"
