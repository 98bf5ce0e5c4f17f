"""Protected mode, users and TLS on the HTTP port."""
import http.client
import shutil
import signal
import ssl
import unittest

from nodes import NodesTest, ask, connect, eventually, troupe

PRIVATE = "/", "/status", "/metrics"
PROBES = "/livez", "/readyz"


class Users(NodesTest):
    def test_protected_mode_refuses_a_foreign_host_name(self):
        node, = self.cluster(1)
        for host in "localhost", "LOCALHOST:80", "127.0.0.1:1", "[::1]:8080", "[::1]":
            node.expect("/status", 200, headers={"Host": host})
        for host in "rebound.example", "rebound.example:80", "localhost.example", "127.0.0.1.example", "a b":
            for path in PRIVATE:
                node.expect(path, 403, "protected mode", headers={"Host": host})
                node.expect(path, 403, "protected mode", headers={"Host": host}, login="default:any")
            for path in PROBES:
                node.expect(path, 200, headers={"Host": host})

        node.call("ACL", "SETUSER", "watcher", "on", ">seen", "+info")
        foreign = {"Host": "db.example"}
        eventually(lambda: node.expect("/metrics", 200, headers=foreign, login="watcher:seen"))
        node.expect("/metrics", 401, "protected mode", headers=foreign)

    def test_insecure_turns_protected_mode_off(self):
        node, = self.cluster(1, "--insecure")
        node.expect("/status", 200, headers={"Host": "db.example"})

    def test_a_password_guards_all_but_the_probes(self):
        password = "pass:wörd"
        node, = self.cluster(1, *self.password_flags(password))
        for path in PROBES:
            node.expect(path, 200, login="nobody:wrong")
        for path in PRIVATE:
            self.assertIn("Basic", node.expect(path, 401).headers["WWW-Authenticate"])
            node.expect(path, 200, login="default:" + password)
            node.expect(path, 200, login=":" + password)
        self.assertEqual(node.call("ACL", "LOG", password=password), [])

        for login in "default:", "default:typo-of-password", "default:" + password + "\0":
            node.expect("/status", 401, "is wrong", login=login)
        for header in "Bearer abc", "Basic", "Basic =", "Basic ====", "Basic !!!!", "Basic bm8gY29sb24=":
            node.expect("/status", 401, "no Basic authentication", headers={"Authorization": header})
        self.assertIn("via=http", str(node.call("ACL", "LOG", password=password)))
        eventually(lambda: self.assertIn("event=login_failed addr=127.0.0.1:", node.log.read_text()))
        self.assertNotIn("typo-of-password", node.log.read_text())

    def test_each_page_needs_the_permission_of_its_command(self):
        first, second = self.cluster(2)
        first.call("ACL", "SETUSER", "prometheus", "on", ">one", "+info")
        first.call("ACL", "SETUSER", "viewer", "on", ">two", "+troupe|status")
        eventually(lambda: second.expect("/status", 200, login="viewer:two"))
        second.expect("/", 200, login="viewer:two")
        second.expect("/metrics", 403, "+info", login="viewer:two")
        second.expect("/status", 403, "+troupe|status", login="prometheus:one")
        second.expect("/", 403, login="prometheus:one")

        kept = connect(second.http_port)
        self.addCleanup(kept.close)
        self.assertEqual(ask(kept, "/metrics", "prometheus:one").status, 200)
        self.assertEqual(ask(kept, "/metrics", "prometheus:two").status, 401)
        first.call("ACL", "DELUSER", "prometheus")
        second.expect("/metrics", 401, login="prometheus:one")

    def test_a_node_that_restarts_alone_does_not_fall_back_to_an_open_default_user(self):
        first, second = self.cluster(2, "--snapshot-log-entries", "1", "--snapshot-ratio", "0")
        first.call("ACL", "SETUSER", "default", "resetpass", ">locked")
        locked_at = int(first.call("ROLE", password="locked")[1])

        def has_snapshot():
            first.call("INCR", "filler", password="locked")
            info = first.call("INFO", "raft", password="locked")
            self.assertGreater(int(info.split("raft_snapshot_index:")[1].split()[0]), locked_at)
        eventually(has_snapshot)
        first.kill()
        second.kill()
        first.start()
        eventually(lambda: first.expect("/status", 503, "no leader has confirmed the cluster's users"))
        second.start()
        eventually(lambda: first.expect("/status", 200, login="default:locked"))
        first.expect("/status", 401)


class Tls(NodesTest):
    def setUp(self):
        super().setUp()
        self.certs = self.directory / "certs"
        self.cert("init")
        self.cert("node", "--id", 1)
        self.flags = [word for flag, name in [("cert", "node-1.crt"), ("key", "node-1.key"), ("ca", "ca.crt"),
                                              ("crl", "ca.crl")] for word in (f"--tls-{flag}", self.certs / name)]

    def cert(self, *words):
        troupe("cert", *words, "--dir", self.certs)

    def client(self, name=None):
        context = ssl.create_default_context(cafile=self.certs / "ca.crt")
        if name:
            context.load_cert_chain(self.certs / f"{name}.crt", self.certs / f"{name}.key")
        return context

    def test_required_tls_refuses_plain_requests(self):
        node, = self.cluster(1, *self.flags, tls=self.client())
        for path in PRIVATE + PROBES:
            node.expect(path, 200, tls=self.client())
            node.expect(path, 400, "use https://")
        self.assertRegex(node.get("/metrics", tls=self.client()).text, r"\ntroupe_tls_certificate_expiry_\w+ \d+")

    def test_allowed_tls_serves_both(self):
        node, = self.cluster(1, *self.flags, "--tls-clients", "allow")
        node.expect("/status", 200)
        node.expect("/status", 200, tls=self.client())

    def test_a_tls_client_of_a_plain_node_fails_at_once(self):
        node, = self.cluster(1)
        with self.assertRaisesRegex(ssl.SSLError, "WRONG_VERSION_NUMBER"):
            node.get("/livez", tls=self.client())

    def test_only_probes_go_without_a_client_certificate(self):
        self.cert("client", "--name", "ops")
        node, = self.cluster(1, *self.flags, "--tls-auth-clients", tls=self.client())
        for path in PROBES:
            node.expect(path, 200, tls=self.client())
        for path in PRIVATE:
            node.expect(path, 403, "client certificate", tls=self.client())
            node.expect(path, 200, tls=self.client("ops"), headers={"Host": "db.example"})
        with self.assertRaises(OSError):
            node.get("/status", tls=self.client("node-1"))

    def test_a_reload_brings_the_new_certificate_and_ends_revoked_connections(self):
        self.cert("client", "--name", "ops")
        node, = self.cluster(1, *self.flags, "--tls-auth-clients", tls=self.client())
        self.cert("node", "--id", 1, "--name", "renewed")
        for suffix in "crt", "key":
            shutil.copy(self.certs / f"renewed.{suffix}", self.certs / f"node-1.{suffix}")
        renewed = ssl.PEM_cert_to_DER_cert((self.certs / "renewed.crt").read_text())
        kept = connect(node.http_port, self.client("ops"))
        self.addCleanup(kept.close)
        self.assertEqual(ask(kept, "/status").status, 200)
        self.cert("revoke", "--name", "ops")
        node.process.send_signal(signal.SIGHUP)

        def shows_renewed():
            shown = ssl.get_server_certificate(("127.0.0.1", node.http_port))
            self.assertEqual(ssl.PEM_cert_to_DER_cert(shown), renewed)
        eventually(shows_renewed)
        with self.assertRaises((OSError, http.client.HTTPException)):
            ask(kept, "/status")
        with self.assertRaises(OSError):
            node.get("/status", tls=self.client("ops"))
        eventually(lambda: self.assertRegex(node.log.read_text(), "event=http_tls_failed .*revoked"))


if __name__ == "__main__":
    unittest.main()
