"""The examples as built with CAF 1.1, alone and in clusters with those of CAF 0.17.

usage: caf_1_test.py FOLDER-OF-1.1 FOLDER-OF-0.17 [UNITTEST-OPTION...]
"""
import contextlib
import json
import pathlib
import subprocess
import sys
import time
import unittest
from http.client import HTTPConnection

from ports import free_port
from processes import PATIENCE, Process, ProcessCase, wait_for

NEW, OLD = (pathlib.Path(each) for each in sys.argv[1:3])
SECRET = "the tests' admin secret"
TRAILING_ENTRIES = 10_000  # A follower that lacks more than these needs a snapshot.


def start(case, *words, **variables):
    return Process(case, words, replies=True, **variables)


class Builds(ProcessCase):
    def setUp(self):
        super().setUp()
        self.links = [f"127.0.0.1:{free_port()}" for _ in range(3)]
        self.ports, self.admins = ([free_port() for _ in range(3)] for _ in range(2))
        self.servers, self.builds = {}, {}

    def require(self, *names):
        if not all((build / name).exists() for name in names for build in (OLD, NEW)):
            self.skipTest(f"this test needs both builds of {' and '.join(names)}")
        for name in names:
            self.assertIn("libcaf_core.so.0.17", subprocess.check_output(["ldd", OLD / name], text=True))

    def keep(self, i, build, server):
        self.servers[i], self.builds[i] = server, build

    def stop(self, i):
        if server := self.servers.pop(i, None):
            self.assertIsNone(server.child.poll(), server.output())
            server.kill()
            self.assertNotIn("[error]", server.output())

    def await_snapshot(self, i):
        wait_for(lambda: "event=snapshot_installed" in self.servers[i].output(), "a snapshot from the other build")

    def start_locks(self, i, build, name="data"):
        self.stop(i)
        self.keep(i, build, start(self, build / "lock_server", i + 1, self.folder / f"{name}-{i}", "127.0.0.1",
                                  self.ports[i], *self.links, LOCKS_HTTP=f"127.0.0.1:{self.admins[i]}",
                                  LOCKS_ADMIN_SECRET=SECRET, LOCKS_LOG="1"))

    def lock_client(self, i, owner):
        """A remote client needs its host's version of CAF."""
        return start(self, self.builds[i] / "lock_client", owner, "127.0.0.1", self.ports[i])

    def admin(self, i, call):
        """Makes a call of `troupe`, which these builds may lack. Returns the body, or nothing after a failure."""
        with contextlib.closing(HTTPConnection("127.0.0.1", self.admins[i], timeout=PATIENCE)) as node:
            with contextlib.suppress(OSError):
                node.request("POST", f"/admin/{call}", headers={"Troupe-Admin": 1, "Authorization": f"Bearer {SECRET}"})
                if (response := node.getresponse()).status == 200:
                    return response.read()
        return b""

    def status(self, i):
        return json.loads(self.admin(i, "status") or "{}")

    def leader_of_locks(self, i):
        return self.status(i).get("leader")

    def make_leader(self, i):
        def leads():
            leader = self.leader_of_locks(i)
            if leader not in (None, i + 1):
                self.admin(leader - 1, f"transfer/{i + 1}")
            return leader == i + 1
        wait_for(leads, "a transfer")

    def move_locks(self, first, second):
        self.require("lock_server", "lock_client")
        for i in range(3):
            self.start_locks(i, first)
        ada = self.lock_client(0, "ada")
        self.assertEqual(ada.ask("acquire printer 3600000"), "token 1")
        self.make_leader(0)  # A new leader would keep its entries for a node that has not answered it yet.
        self.stop(2)
        missed = self.status(0)["last"] + 1
        while min(self.status(i)["log_start"] for i in (0, 1)) < missed:
            self.assertLess(self.status(0)["last"], 10 * TRAILING_ENTRIES)
            for _ in range(500):
                self.assertEqual(ada.ask("acquire scanner 3600000"), "token 2")
        self.start_locks(2, second)
        self.await_snapshot(2)
        bob = self.lock_client(2, "bob")
        self.assertEqual((bob.ask("holder scanner"), bob.ask("acquire printer 1")), ("ada", "held by ada"))

        # The node of the second build must vote or lead.
        leader = wait_for(lambda: self.leader_of_locks(2), "a leader") - 1
        self.assertNotEqual(leader, 2)
        self.stop(leader)
        self.assertEqual(bob.ask("acquire door 3600000"), "token 3")
        self.start_locks(leader, second)
        self.make_leader(2)
        carol = self.lock_client(1 - leader, "carol")
        for _ in range(300):  # Replicas compare their hashes meanwhile.
            self.assertEqual(carol.ask("acquire door 1"), "held by bob")

        backup = self.folder / "backup"
        backup.write_bytes(self.admin(1 - leader, "backup"))
        for i in range(3):
            self.stop(i)
        restored_at = time.time_ns() // 1000
        subprocess.run([second / "lock_server", "restore", backup, *(self.folder / f"copy-{i}" for i in range(3))],
                       check=True, capture_output=True, timeout=PATIENCE)
        for name, builds in ("copy", [second] * 3), ("data", [first] * 3):
            for i, build in enumerate(builds):
                self.start_locks(i, build, name)
            dora = self.lock_client(2, "dora")
            self.assertEqual([dora.ask(line) for line in ("holder printer", "holder door")], ["ada", "bob"])
            token = int(dora.ask("acquire lamp 1").removeprefix("token "))
            if name == "copy":  # A restored cluster counts on from its id floor.
                self.assertGreater(token, restored_at)
            else:
                self.assertEqual(token, 4)
            for i in range(3):
                self.stop(i)

    def start_store(self, i, build):
        self.stop(i)
        self.keep(i, build, start(self, build / "kv_server", i + 1, self.folder / str(i), self.ports[i], *self.links,
                                  KV_LOG="1"))

    def store_client(self, *nodes):
        return start(self, self.builds[nodes[0]] / "kv_client", *(self.ports[i] for i in nodes))

    def move_store(self, first, second):
        self.require("kv_server", "kv_client")
        for i in range(3):
            self.start_store(i, first)
        self.assertEqual(self.store_client(0, 1, 2).ask("put name Ada"), "OK")
        leader = int(self.servers[0].ask("leader")) - 1
        late, other = (i for i in range(3) if i != leader)
        self.assertEqual(self.store_client(late).ask("get name"), "Ada")
        self.stop(late)
        writer, large = self.store_client(leader, other), "x" * 400_000
        for number in range(12):
            self.assertEqual(writer.ask(f"put {number} {large}"), "OK")
        for i in leader, other:
            self.servers[i].wait_for_line("event=snapshot index=")
        self.start_store(late, second)
        self.await_snapshot(late)
        self.assertEqual(writer.ask("append name Lovelace"), "OK")
        reader = self.store_client(late)
        self.assertEqual((reader.ask("get name"), reader.ask("get 0") == large), ("AdaLovelace", True))

        self.stop(leader)
        self.assertEqual(reader.ask("get name"), "AdaLovelace")
        for i in leader, other:
            self.start_store(i, second)
        writer = self.store_client(0, 1, 2)
        self.assertEqual((writer.ask("append name !"), writer.ask("get name")), ("OK", "AdaLovelace!"))
        self.start_store(late, first)
        self.assertEqual(self.store_client(late).ask("get name"), "AdaLovelace!")

    def test_a_replicated_actor_moves_to_it_node_by_node(self):
        self.move_locks(OLD, NEW)

    def test_a_replicated_actor_moves_back(self):
        self.move_locks(NEW, OLD)

    def test_a_service_moves_to_it_node_by_node(self):
        self.move_store(OLD, NEW)

    def test_a_service_moves_back(self):
        self.move_store(NEW, OLD)

    def test_its_own_example_keeps_a_balance_and_an_error_code(self):
        for amounts, replies in ([5, -7, 0], ["5", "overdrawn", "5"]), ([-2], ["3"]):
            account = start(self, NEW / "caf_1_account", 1, self.folder / "account", self.links[0])
            self.assertEqual([account.ask(each) for each in amounts], replies)
            account.kill()


if __name__ == "__main__":
    unittest.main(argv=[sys.argv[0], *sys.argv[3:]])
