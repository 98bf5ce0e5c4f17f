"""Invalid, large and slow requests."""
import os
import re
import select
import socket
import time
import unittest

from nodes import PATIENCE, NodesTest, ask, connect, eventually


class Limits(NodesTest):
    def setUp(self):
        super().setUp()
        self.node, = self.cluster(1)

    def open(self, source="127.0.0.1"):
        line = socket.create_connection(("127.0.0.1", self.node.http_port), PATIENCE, (source, 0))
        self.addCleanup(line.close)
        return line

    def exchange(self, *pieces):
        """Sends the pieces, and returns all that comes until the node closes the connection."""
        with self.open() as line, line.makefile("rb") as incoming:
            line.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            for piece in pieces:
                line.sendall(piece)
            return incoming.read().decode()

    def test_a_bad_request_gets_its_reason_and_ends_the_connection(self):
        for request, status, words in [
            (b"POST /status HTTP/1.1\r\nContent-Length: 2\r\n\r\n{}", 405, "Allow: GET, HEAD"),
            (b"PUT / HTTP/1.1\r\nContent-Length: 99999999999\r\n\r\n", 405, "only reads"),
            (b"GET /livez HTTP/1.1\r\nContent-Length: 5\r\n\r\nhello", 413, "no body"),
            (b"GET /livez HTTP/1.1\r\nContent-Length: 99999999999\r\n\r\n", 413, "no body"),
            (b"GET /livez HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n", 413, "no body"),
            (b"GET /" + b"a" * 17_000, 431, "16 KiB"),
            (b"GET /livez HTTP/1.1\r\nCookie: " + b"a" * 50_000 + b"\r\n\r\n", 431, "16 KiB"),
            (b"GET /status HTTP/1.1\r\nHost: localhost\r\nHost: other\r\n\r\n", 400, "several Host"),
            (b"*1\r\n$4\r\nPING\r\n", 400, "Redis clients use another port"),
            (b"GET /\0 HTTP/1.1\r\n\r\n", 400, "no HTTP/1.1 request"),
            (b"GET /../../etc/passwd HTTP/1.0\r\n\r\n", 404, "/metrics"),
        ]:
            with self.subTest(request=request[:60]):
                response = self.exchange(request)
                self.assertTrue(response.startswith(f"HTTP/1.1 {status} "), response)
                self.assertIn(words, response)

    def test_requests_may_be_cut_anywhere_or_pipelined(self):
        requests = (b"GET /livez HTTP/1.1\r\nCookie: " + b"a" * 15_000 + b"\r\n\r\nHEAD /metrics HTTP/1.1\r\n\r\n"
                    b"GET /none HTTP/1.1\r\n\r\nGET /readyz HTTP/1.1\r\nConnection: close\r\n\r\n")
        for pieces in [requests], [requests[i:i + 1] for i in range(len(requests))]:
            response = self.exchange(*pieces)
            self.assertEqual(re.findall(r"HTTP/1.1 (\d+)", response), ["200", "200", "404", "200"])
            self.assertNotIn("troupe_", response)
            self.assertTrue(response.endswith("\r\n\r\nready\n"), response)

    def test_slow_strangers_hold_few_descriptors_and_keep_no_probe_out(self):
        def descriptors():
            return len(os.listdir(f"/proc/{self.node.process.pid}/fd"))
        before = descriptors()
        for _ in range(5):
            for _ in range(60):
                self.open().sendall(b"GET /livez HTTP/1.1\r\nSlow: ")
            self.node.expect("/livez", 200)
            self.node.expect("/readyz", 200)
            self.assertLessEqual(descriptors(), before + 34)

    def test_a_crowd_from_one_host_does_not_close_the_connection_of_another(self):
        kept = connect(self.node.http_port)
        self.addCleanup(kept.close)
        for _ in range(3):
            self.assertEqual(ask(kept, "/livez").status, 200)
            crowd = [self.open("127.0.0.2") for _ in range(50)]
            self.assertEqual(crowd[0].recv(1), b"")
        self.assertEqual(ask(kept, "/livez").status, 200)

    def test_a_request_that_never_ends_is_closed_although_bytes_keep_coming(self):
        silent, dripping = self.open(), self.open()
        dripping.sendall(b"GET /livez HTTP/1.1\r\nSlow: ")
        deadline = time.monotonic() + PATIENCE
        while not select.select([dripping], [], [], 0.3)[0]:
            self.assertLess(time.monotonic(), deadline)
            dripping.sendall(b"a")
        self.assertEqual(silent.recv(1), b"")

    def test_a_client_that_reads_no_response_is_closed(self):
        line = self.open()
        line.sendall(b"GET / HTTP/1.1\r\n\r\n" * 2000)
        self.node.expect("/livez", 200)

        def is_reset():
            self.assertNotEqual(line.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR), 0)
        eventually(is_reset)


if __name__ == "__main__":
    unittest.main()
