"""The tool against a mock of an embedded node's HTTP port: what it sends, and what it makes of a bad backup."""
import json
import os
import pathlib
import socketserver
import subprocess
import tempfile
import threading
import unittest

from nodes import PATIENCE, PROGRAM

SECRET = "0123456789abcdef"
STATUS = json.dumps({
    "id": 1, "version": "0.10.0", "role": "leader", "term": 1, "leader": 1, "commit": 1, "applied": 1, "last": 1,
    "log_start": 0, "snapshot": {"index": 0, "bytes": 0}, "disk_full": False, "disk_full_cause": "none",
    "can_vote": True, "followers": [], "waits_for": None, "feature_level": 1, "promised_level": 1,
    "supported_level": 1, "time_ahead_ms": 0, "clocks_off": [], "embedded": True})
BEGIN = "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\nTroupe-Index: 7\r\n\r\n"
WHOLE = BEGIN + "4\r\n1234\r\n5\r\n56789\r\n0;crc32c=3808858755\r\n\r\n"


def response(code, body=""):
    return f"HTTP/1.1 {code} X\r\nContent-Length: {len(body)}\r\n\r\n{body}"


class Tool(unittest.TestCase):
    def setUp(self):
        self.file = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / "backup"
        self.requests, self.backups = [], []
        self.replies = {"GET /status": response(401), "POST /admin/STATUS": response(200, STATUS),
                        "POST /admin/BACKUP/DONE": response(200)}
        case = self

        class Port(socketserver.BaseRequestHandler):
            def handle(self):
                case.requests.append(request := self.request.recv(65536).decode())
                line = request.partition(" HTTP/")[0]
                reply = case.backups.pop(0) if line == "POST /admin/backup" else case.replies.get(line, response(400))
                self.request.sendall(reply.encode())
        server = self.enterContext(socketserver.TCPServer(("127.0.0.1", 0), Port))
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.shutdown)
        self.port = server.server_address[1]

    def tool(self, *words, host="127.0.0.1"):
        done = subprocess.run([PROGRAM, *words, "--at", f"{host}:{self.port}"], capture_output=True, text=True,
                              timeout=PATIENCE, env={"PATH": os.environ["PATH"], "TROUPE_REQUIREPASS": SECRET})
        return done.returncode, done.stdout + done.stderr

    def test_the_secret_never_crosses_a_plain_network(self):
        for code in 401, 405:
            self.replies = {"POST /admin/STATUS": response(code), "GET /status": response(401)}
            for words in ["member", "list"], ["transfer"], ["backup", self.file]:
                self.assertEqual(self.tool(*words, host="127.1")[0], 1)  # The tool takes that name for another host.
        self.assertTrue(any(each.startswith("POST") for each in self.requests))
        self.assertEqual([each for each in self.requests if SECRET in each or "Authorization" in each], [])

    def test_a_cut_backup_begins_anew(self):
        self.backups = [BEGIN + "c\r\nlonger piece\r\n", WHOLE]
        self.assertEqual(self.tool("backup", self.file), (0, f"backup as of entry 7: {self.file}, 9 bytes\n"))
        self.assertEqual(self.file.read_text(), "123456789")
        self.assertTrue(self.requests[-1].startswith("POST /admin/BACKUP/DONE "))

    def test_a_bad_backup_leaves_no_file_and_does_not_count(self):
        for backups, code, words in [([WHOLE.replace("1234", "1235")], 1, "its checksum is wrong"),
                                     ([BEGIN + "4\r\n1234\r\n0\r\n\r\n"], 1, "its checksum is wrong"),
                                     ([response(200, "a page")], 1, "sends no backup"),
                                     ([WHOLE[:-2]] * 3, 4, "the connection was closed"),
                                     ([BEGIN + "zz\r\n"] * 3, 4, "no valid HTTP")]:
            with self.subTest(backups[0]):
                self.backups = backups
                ended, output = self.tool("backup", self.file)
                self.assertEqual(ended, code, output)
                self.assertIn(words, output)
                self.assertFalse(self.file.exists())
        self.assertFalse(any("DONE" in each for each in self.requests))


if __name__ == "__main__":
    unittest.main()
