"""Real nodes get into trouble, and `troupe status` names it. ../health/states_test.cpp has all such states."""
import contextlib
import json
import select
import socket
import socketserver
import threading
import unittest

import redis

from nodes import PATIENCE, NodesTest, eventually, free_port, troupe


def problems(node):
    """Returns the texts and remedies by code."""
    found = {}
    for each in json.loads(troupe("status", "--at", f"127.0.0.1:{node.client_port}", "--output", "json"))["problems"]:
        found[each["code"]] = found.get(each["code"], "") + f"{each['text']}; {each['remedy']}\n"
    return found


class NarrowPath(socketserver.BaseRequestHandler):
    """Passes bytes on, until a large piece comes. A path with too small an MTU behaves so."""

    def handle(self):
        with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", self.server.target)) as inner:
            is_stuck = False
            while True:
                for source in select.select([self.request, inner], [], [])[0]:
                    if not (data := source.recv(65536)):
                        return
                    is_stuck = is_stuck or b"x" * 1500 in data
                    if not is_stuck:
                        (self.request if source is inner else inner).sendall(data)


class ProblemsTest(NodesTest):
    shape = ()

    def serving(self, count, *flags):
        nodes = self.cluster(count, *self.shape, *flags)
        eventually(lambda: nodes[0].call("EVAL", "return redis.call('SET', KEYS[1], 1)", 1, "k"))
        return nodes

    def send(self, node, command):
        """Sends a command, and does not wait for its reply."""
        link = socket.create_connection(("127.0.0.1", node.client_port), PATIENCE)
        self.addCleanup(link.close)
        link.sendall(command.encode() + b"\r\n")

    def names(self, node, code, words, meanwhile=lambda: None):
        def check():
            with contextlib.suppress(redis.RedisError):
                meanwhile()
            found = problems(node)
            self.assertIn(words, found.get(code, ""), found)
        eventually(check)


class Problems(ProblemsTest):
    def test_each_node_names_what_commands_have_caused_at_another(self):
        first, _, third = self.serving(3, "--script-timeout", "300s")
        rows = [("script_running", "SCRIPT KILL", 'EVAL "while true do end" 1 k', "SCRIPT KILL"),
                ("memory_limit_too_high", "node 1", "CONFIG SET maxmemory 100000gb", "CONFIG SET maxmemory 0"),
                ("clients_paused", "node 1 has held up writes", "CLIENT PAUSE 600000 WRITE", "CLIENT UNPAUSE"),
                ("clients_paused", "node 1 has held up all", "CLIENT PAUSE 600000", None)]
        for code, words, begin, end in rows:
            with self.subTest(begin):
                self.send(first, begin)
                for node in third, first:
                    self.names(node, code, words)
            if end:
                first.call(*end.split())
                eventually(lambda: self.assertNotIn(code, problems(third)))

    def test_deleted_files_are_named_with_the_way_out(self):
        first, second, third = self.serving(3)
        for node, words in (first, "troupe member replace 1"), (second, "troupe restore"):
            for file in node.data.rglob("*.log"):
                file.unlink()
            self.names(third, "files_missing", words)
        self.assertNotIn("disk_full", problems(third))
        self.assertEqual(first.metrics()['troupe_disk_full_cause{cause="missing_files"}'], 1)
        eventually(lambda: first.expect("/readyz", 200, "has lost files"))
        self.assertIn("disk      missing_files", troupe("status", "--at", f"127.0.0.1:{first.client_port}"))


class ShardedProblems(Problems):
    shape = ("--sharded",)


class NodeProblems(ProblemsTest):
    def test_writes_that_keep_lacking_memory_are_named_although_memory_is_not_full(self):
        node, = self.serving(1, "--max-memory", "8MiB")
        self.names(node, "memory_short", "node 1", lambda: node.call("SETRANGE", "large", 12_000_000, "x"))

    def test_a_limit_that_clients_keep_hitting_is_named(self):
        node, = self.serving(1, "--max-input-all", "64KiB")
        unfinished = "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$60000\r\n" + "x" * 50000
        self.names(node, "overloaded", "--max-input-all", lambda: self.send(node, unfinished))

    def test_the_certificate_of_another_node_is_named_before_it_expires(self):
        nodes = self.plan(2)
        folder = self.directory / "certs"
        troupe("cert", "init", "--dir", folder)
        for node, days in zip(nodes, (3, 300)):
            troupe("cert", "node", "--dir", folder, "--id", node.id, "--hosts", "127.0.0.1", "--days", days)
            node.flags += ["--tls-ca", folder / "ca.crt", "--tls-cert", folder / f"node-{node.id}.crt",
                           "--tls-key", folder / f"node-{node.id}.key", "--tls-clients", "off"]
            node.start()
        self.names(nodes[1], "certificate_expires", "node 1, or its CA, expires on")
        self.assertNotIn("node 2", problems(nodes[1])["certificate_expires"])

    def test_a_link_that_keeps_breaking_is_named(self):
        nodes = self.plan(3)
        socketserver.TCPServer.allow_reuse_address = True  # Closed connections of earlier tests may hold the port.
        path = socketserver.ThreadingTCPServer(("127.0.0.1", nodes[2].peer_port), NarrowPath)
        path.target, path.daemon_threads = free_port(), True
        threading.Thread(target=path.serve_forever, daemon=True).start()
        self.addCleanup(path.server_close)
        self.addCleanup(path.shutdown)
        nodes[2].flags += ["--listen", f"127.0.0.1:{path.target}"]
        for node in nodes:
            node.start()
        self.names(nodes[1], "link_unstable", "to node 3 keeps breaking", lambda: nodes[0].call("SET", "k", "x" * 4000))

    def test_restarts_are_no_breaks(self):
        first, _, third = self.serving(3)
        for count in range(2, 6):
            third.kill()
            third.start()
            eventually(lambda: self.assertGreaterEqual(first.metrics()['troupe_link_connects_total{peer="3"}'], count))
        self.assertNotIn("link_unstable", problems(first))


if __name__ == "__main__":
    unittest.main()
