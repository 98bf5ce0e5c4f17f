"""The JSON log, the Unix socket, and TLS files that change, each on a real node."""

import datetime
import os
import shutil
import socket
import ssl
import subprocess

import redis

from processes import wait_for
from support import PROGRAM, Case, json_lines, main, run


class NodeCase(Case):
    def setUp(self):
        super().setUp()
        self.log = self.dir / "log"
        self.path = self.dir / "socket"

    def launch(self, *flags, data="data", **options):
        # A bound socket keeps the port from others. The node can still listen there, since both reuse addresses.
        held = self.enterContext(socket.socket())
        held.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        held.bind(("127.0.0.1", 0))
        words = ["--peers", f"1=127.0.0.1:{held.getsockname()[1]}", "--client", "127.0.0.1:0", "--segment-size", "1MiB"]
        words += ["--log-format", "json"]
        self.log.unlink(missing_ok=True)  # An earlier node keeps the old file.
        with self.log.open("ab") as log:
            node = subprocess.Popen([PROGRAM, "node", "--id", "1", *words, "--data", self.dir / data, *flags],
                                    stdout=log, stderr=log, **options)
        self.addCleanup(node.wait)
        self.addCleanup(node.kill)
        return node

    def start(self, *flags, **options):
        node = self.launch(*flags, **options)
        self.port = int(self.await_lines(message="ready")[0]["client"].split(":")[1])
        return node

    def await_lines(self, count=1, **fields):
        def found():
            lines = [each for each in json_lines(self.log) if fields.items() <= each.items()]
            return len(lines) >= count and lines

        return wait_for(found, lambda: f"no line with {fields} in:\n{self.log.read_text()}")

    def client(self, **options):
        client = self.enterContext(redis.Redis(**(options or {"port": self.port, "host": "127.0.0.1"})))

        def serves():
            try:
                return client.set("key", "value")
            except redis.ResponseError:
                return False

        wait_for(serves, self.log.read_text)
        return client


class JsonLog(NodeCase):
    def test_any_text_stays_one_value(self):
        self.start()
        client = self.client()
        texts = [b'a "quote" level=error \\', b"two\nlines\r\n{}", b"\\x41 {0} %v", "ü€😀".encode(), b"", b"12"]
        texts += [bytes(range(128)), b"\xff cut \xe2\x82"]
        for text in texts:
            client.eval("redis.log(redis.LOG_WARNING, ARGV[1])", 0, text)
        lines = self.await_lines(len(texts), event="script_log")
        self.assertEqual([each["text"] for each in lines], [each.decode(errors="replace") for each in texts])
        self.assertEqual({(each["level"], *each) for each in lines}, {("warning", "time", "level", "event", "text")})

    def test_fields_keep_their_names_and_values(self):
        self.start("--log-level", "trace", data='a "b" c')
        self.client()
        self.assertEqual(self.await_lines(event="recovered")[0]["dir"], str(self.dir / 'a "b" c'))
        self.await_lines(event="leader", leader="1", level="info")
        self.assertIn("level_", self.await_lines(event="feature_level", level="info")[0])
        for line in json_lines(self.log):
            time = datetime.datetime.strptime(line["time"], "%Y-%m-%dT%H:%M:%S.%f%z")
            self.assertLess(abs(datetime.datetime.now(datetime.timezone.utc) - time), datetime.timedelta(minutes=20))

    def test_first_warnings_and_the_last_line_are_json(self):
        (self.dir / "data").mkdir()
        (self.dir / "data/stranger").touch()
        self.assertEqual(self.launch(env={"TROUPE_ZEBRA_CROSSING": "1"}).wait(), 5)
        first, *_, last = json_lines(self.log)
        self.assertEqual((first["level"], last["level"]), ("warning", "critical"))
        self.assertIn("TROUPE_ZEBRA_CROSSING is no setting", first["message"])
        self.assertIn("holds files, but no identity", last["message"])


class UnixSocket(NodeCase):
    def unix_client(self, **options):
        return self.client(unix_socket_path=str(self.path), **options)

    def refusal(self, *flags):
        return self.launch(*flags, data="other").wait(), self.log.read_text()

    def test_clients_are_shown_as_redis_shows_them(self):
        def shown():
            with redis.Redis(unix_socket_path=str(self.path)) as client, client.monitor() as monitor:
                client.echo("hello")
                origin = monitor.connection.read_response().split(b" ", 1)[1]
                clients = [(each["addr"], each["laddr"], each["flags"]) for each in client.client_list()]
                return origin, clients, client.config_get("unixsocket*"), self.path.stat().st_mode

        with subprocess.Popen(["redis-server", "--port", "0", "--unixsocket", self.path, "--unixsocketperm", "660",
                               "--save", ""], cwd=self.dir, stdout=subprocess.PIPE) as server:
            try:
                next(line for line in server.stdout if b"ready to accept" in line.lower())
                expected = shown()
            finally:
                server.terminate()
        self.start("--unix-socket", self.path, "--unix-socket-mode", "0660", umask=0o077)
        self.client().connection_pool.disconnect()
        wait_for(lambda: len(shown()[1]) == 2, lambda: "the TCP client is still listed")
        wait_for(lambda: shown() == expected, lambda: f"{shown()} is not {expected}")

    def test_large_values_pass_with_each_kind_of_io(self):
        value = os.urandom(3 << 20)
        for io in ("io_uring", "epoll"):
            node = self.start("--unix-socket", self.path, "--io", io, data=io, umask=0)
            self.assertEqual(self.path.stat().st_mode & 0o777, 0o600)
            self.unix_client().set("large", value)
            self.assertEqual((self.client().get("large"), self.unix_client().get("large")), (value, value))
            node.terminate()
            self.assertEqual(node.wait(), 0)
            self.assertFalse(self.path.exists())

    def test_a_client_administers_without_tls_and_needs_the_password(self):
        run(PROGRAM, "cert", "init", "--dir", self.dir)
        run(PROGRAM, "cert", "node", "--id", "1", "--dir", self.dir)
        self.start("--unix-socket", self.path, "--tls-cert", "node-1.crt", "--tls-key", "node-1.key", "--tls-ca",
                   "ca.crt", cwd=self.dir, env={"TROUPE_REQUIREPASS": "secret"})
        with redis.Redis(unix_socket_path=str(self.path)) as stranger, self.assertRaises(redis.AuthenticationError):
            stranger.get("key")
        client = self.unix_client(password="secret")
        self.assertTrue(client.config_set("timeout", 100))
        self.assertEqual(client.info()["tls_plain_clients"], 0)

    def test_only_a_stale_socket_is_replaced(self):
        first = self.start("--unix-socket", self.path)
        code, log = self.refusal("--unix-socket", self.path)
        self.assertEqual(code, 1)
        self.assertIn("another process listens there", log)
        self.unix_client()
        first.kill()
        first.wait()
        self.assertTrue(self.path.is_socket())
        self.start("--unix-socket", self.path)
        self.unix_client()

    def test_bad_paths_and_modes_are_named(self):
        self.path.write_text("precious")
        for flags, expected_code, words in [
            (["--unix-socket", self.path], 1, "a file that is no socket"),
            (["--unix-socket", self.dir / "missing/socket"], 1, "make its directory first"),
            (["--unix-socket", self.dir / ("x" * 100)], 2, "107 bytes"),
            (["--unix-socket", self.dir / "a b"], 2, "has a blank"),
            (["--unix-socket-mode", "432"], 2, "accepted: 600, 660, 666"),
        ]:
            shutil.rmtree(self.dir / "other", ignore_errors=True)
            code, log = self.refusal(*flags)
            self.assertEqual(code, expected_code, log)
            self.assertIn(words, log)
        self.assertEqual(self.path.read_text(), "precious")


class Certificates(NodeCase):
    def test_changed_files_are_used_without_a_signal_and_wrong_ones_are_not(self):
        def served():
            return ssl.get_server_certificate(("127.0.0.1", self.port))

        run(PROGRAM, "cert", "init", "--dir", self.dir)
        for name in ("used", "new"):
            run(PROGRAM, "cert", "node", "--id", "1", "--name", name, "--dir", self.dir)
        old, new = ((self.dir / name).read_text() for name in ("used.crt", "new.crt"))
        self.start("--tls-cert", "used.crt", "--tls-key", "used.key", "--tls-ca", "ca.crt", cwd=self.dir)
        shutil.copyfile(self.dir / "new.crt", self.dir / "used.crt")
        self.assertIn("is not the key of", self.await_lines(event="certificates_refused")[0]["why"])
        self.assertEqual(served(), old)
        shutil.copyfile(self.dir / "new.key", self.dir / "used.key")
        self.await_lines(event="certificates_reloaded")
        wait_for(lambda: served() == new, self.log.read_text)


main()
