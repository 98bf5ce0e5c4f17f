"""The lock service in its two versions, as real processes: the upgrade, its monitors, and its HTTP port."""
import itertools
import json
import socket
import subprocess
import threading
import unittest
import urllib.error
import urllib.request

from servers import PATIENCE, PROGRAM, PROGRAMS, Case, Process, free_port, wait_for


class Locks(Case):
    def setUp(self):
        super().setUp()
        self.links, self.ports, self.pages = ([free_port() for _ in range(3)] for _ in range(3))
        self.servers = {}

    def start(self, i, program, *variables):
        if i in self.servers:
            self.servers[i].kill()
        self.servers[i] = Process(self, [
            "env", f"LOCKS_HTTP=127.0.0.1:{self.pages[i]}", *variables, PROGRAMS / program, i + 1,
            self.folder / str(i), "127.0.0.1", self.ports[i], *(f"127.0.0.1:{port}" for port in self.links)])
        return self.servers[i]

    def get(self, i, path, **headers):
        request = urllib.request.Request(f"http://127.0.0.1:{self.pages[i]}{path}", headers=headers)
        try:
            with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=PATIENCE) as reply:
                return reply.status, reply.read().decode()
        except urllib.error.HTTPError as refusal:
            return refusal.code, ""
        except OSError:
            return 0, ""

    def status(self, i):
        code, text = self.get(i, "/status")
        return json.loads(text) if code == 200 else {"snapshot": {"index": 0}}

    def client(self, owner):
        words = [str(word) for port in self.ports for word in ("127.0.0.1", port)]
        child = self.enterContext(subprocess.Popen([PROGRAMS / "lock_client", owner, *words], text=True,
                                                   stdin=subprocess.PIPE, stdout=subprocess.PIPE))
        self.addCleanup(child.kill)

        def ask(line):
            print(line, file=child.stdin, flush=True)
            return child.stdout.readline().strip()
        return child, ask

    def test_three_hosts_upgrade_under_load_with_a_step_back(self):
        for i in range(3):
            self.start(i, "lock_server_1")
        (ada_process, ada), (_, bob) = self.client("ada"), self.client("bob")
        self.assertEqual(ada("acquire printer 3600000"), "token 1")
        tokens, done = [], threading.Event()

        def load():
            while not done.is_set():
                tokens.append(bob(f"acquire {len(tokens)} 3600000"))
        loader = threading.Thread(target=load, daemon=True)
        loader.start()
        self.addCleanup(done.set)

        def replace(i, program, version, *variables):
            """Also waits for a snapshot by that program. Replicas compare their hashes several times meanwhile."""
            self.start(i, program, *variables)
            self.troupe("status", "--at", f"127.0.0.1:{self.pages[i]}", "--wait").require_end(0)
            applied = wait_for(lambda: self.status(i).get("applied"), "the status")
            wait_for(lambda: self.status(i)["snapshot"]["index"] > applied, "a snapshot")
            wait_for(lambda: all(f"troupe_program_version {version}\n" in self.get(each, "/metrics")[1]
                                 for each in range(3)), f"version {version}")

        replace(0, "lock_server", 1)
        replace(1, "lock_server", 1)
        replace(0, "lock_server_1", 1)
        self.troupe("status", "--at", f"127.0.0.1:{self.pages[1]}").require_end(0, "supports 2: node 1 is not upgraded")
        replace(0, "lock_server", 1)
        replace(2, "lock_server", 1, "LOCKS_HOLD_BACK=1")
        replace(2, "lock_server", 2)
        done.set()
        loader.join()
        self.assertEqual(tokens, [f"token {number}" for number, _ in zip(itertools.count(2), tokens)])
        self.assertEqual([each.child.poll() for each in self.servers.values()], [None] * 3)

        def files():
            return {path: path.read_bytes() for path in (self.folder / "2").rglob("*") if path.is_file()}
        self.servers[2].kill()
        before = files()
        self.start(2, "lock_server_1").require_end(1, "needs program version 2")
        self.assertTrue(files() == before)

        self.assertEqual((ada("acquire printer 3600000"), bob("holder printer")), ("token 1", "ada"))
        ada_process.stdin.close()
        wait_for(lambda: bob("holder printer") == "nobody", "the lock of the holder that has exited")
        self.assertEqual(bob("holder 0"), "bob")

    def test_an_embedded_node_serves_probes_and_the_page_to_loopback(self):
        self.start(0, "lock_server")
        wait_for(lambda: self.get(0, "/livez") == (200, "alive\n"), "the port")
        self.assertEqual(self.get(0, "/readyz")[0], 503)
        for i in 1, 2:
            self.start(i, "lock_server")
        wait_for(lambda: self.get(0, "/readyz")[0] == self.get(0, "/startupz")[0] == 200, "readiness")
        self.assertIn("<script", self.get(0, "/")[1])
        self.assertEqual([self.get(0, path, Host="other.example")[0] for path in ("/status", "/livez")], [403, 200])
        self.servers[2].kill()
        wait_for(lambda: "unreachable" in [each["code"] for each in self.status(0).get("problems", [])], "a diagnosis")
        self.assertIn("if its disk is lost, call change_members to replace it", self.get(0, "/status")[1])

    def test_the_status_and_the_metrics_count_clients_and_refusals(self):
        for i in range(3):
            self.start(i, "lock_server")
        wait_for(lambda: self.get(0, "/readyz")[0] == 200, "readiness")
        self.assertEqual(self.client("ada")[1]("holder printer"), "nobody")
        with socket.create_connection(("127.0.0.1", self.ports[0]), PATIENCE) as stranger:
            stranger.sendall(b"GET /status HTTP/1.1\r\n\r\n")
            self.assertEqual(stranger.recv(1), b"")
        wait_for(lambda: "troupe_remote_clients 1\n" in self.get(0, "/metrics")[1], "the client")
        self.assertIn("troupe_remote_clients_refused_total 1\n", self.get(0, "/metrics")[1])
        self.troupe("status", "--at", f"127.0.0.1:{self.pages[0]}").require_end(
            0, "clients   1 connected, 1 refused; the last at 127.0.0.1: it sends no hello")

    def test_tools_advise_only_what_works_at_an_embedded_node(self):
        self.start(0, "lock_server")
        wait_for(lambda: self.status(0).get("problems"), "the status")
        self.assertEqual([each["remedy"] for each in self.status(0)["problems"] if each["code"] == "not_founded"],
                         ["start all nodes, with the same config.peers, config.cluster and number of shards"])
        for words in (["member", "list"], ["member", "remove", 2], ["transfer"], ["upgrade", "finish"],
                      ["shard", "rebalance"], ["backup", self.folder / "copy.rdb"]):
            tool = self.troupe(*words, "--at", f"127.0.0.1:{self.pages[0]}", "--timeout", "600s")
            tool.require_end(1, "this node is embedded in a program",
                             "that program does the rest" if words[0] in ("upgrade", "shard") else "set admin_secret")

    def test_an_operator_backs_up_through_a_pipe_and_without_a_first_host(self):
        secret = self.folder / "secret"
        secret.write_text("a secret for operators\n")
        for i in range(3):
            self.start(i, "lock_server", f"LOCKS_ADMIN_SECRET={secret.read_text().strip()}")
            if i == 0:
                wait_for(lambda: self.status(0).get("problems"), "the status")
                self.troupe("backup", "early", "--at", f"127.0.0.1:{self.pages[0]}", "--password-file", secret,
                            "--timeout", "1s").require_end(3, "no leader is known")
        self.assertEqual(self.client("ada")[1]("acquire printer 3600000"), "token 1")
        self.servers[0].kill()
        flags = ["--at", ",".join(f"127.0.0.1:{port}" for port in self.pages), "--password-file", secret]
        wait_for(lambda: self.status(1).get("leader") in (2, 3) and self.status(2).get("leader") in (2, 3), "a leader")
        piped = subprocess.run([PROGRAM, "backup", "-", *flags], capture_output=True, check=True, timeout=PATIENCE)
        (self.folder / "piped").write_bytes(piped.stdout)
        Process(self, [PROGRAMS / "lock_server", "restore", "piped", "new"]).require_end(0, "restored up to entry")
        self.troupe("member", "remove", 1, *flags[:2]).require_end(1, "only an operator may do that")
        (self.folder / "wrong").write_text("another secret of enough bytes")
        self.troupe("member", "remove", 1, *flags[:3], "wrong").require_end(1, "this secret is not the node's")
        self.troupe("member", "remove", 1, *flags).require_end(0, "node 1 is removed")


if __name__ == "__main__":
    unittest.main()
