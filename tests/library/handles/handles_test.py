"""Clients from troupe::connect, as real processes, while their hosts are killed, frozen and restored.

usage: handles_test.py BIN [--rates [--tls] | TEST...]
"""
import os
import random
import signal
import socket
import statistics
import subprocess
import sys
import time
import unittest

from ports import free_port
from processes import PATIENCE, wait_for
from sums import Cluster, Proxy, SUMS, start_sums

EXITED, SILENT, RESTARTED = "1", "2", "3"
OPTIONS = sys.argv[1:]


class Sums(Cluster):
    def test_8_clients_with_tls_add_100000_exactly_under_kills_freezes_and_partitions(self):
        seed = int(os.environ.get("TROUPE_SEED", 1))
        print("seed", seed)
        chance = random.Random(seed)
        self.require_tls()
        self.make_links_cuttable()
        doors = [Proxy(self, port) for port in self.ports]
        ports = [each.port for each in doors]
        self.start(0, 1, 2)
        clients = [self.client(*ports[i % 3:], *ports[:i % 3]) for i in range(8)]
        reader = self.client()
        self.assertEqual(clients[0].ask("watch"), "1")
        for part, fault in enumerate(["kill", "freeze", "cut from hosts", "cut from all", "cut from clients"] * 2):
            for each in clients:
                each.send(f"add 1250 {chance.choice([4, 16, 64])}")
            wait_for(lambda: int(reader.ask("get")) > part * 10000, "the first additions")
            victim = self.leader() if part < 5 else chance.randrange(3)
            cut = self.links_of(victim) if fault in ("cut from hosts", "cut from all") else []
            cut += [doors[victim]] if fault in ("cut from clients", "cut from all") else []
            for each in cut:
                each.passes.clear()
            if not cut:
                self.hosts[victim].child.send_signal(signal.SIGSTOP if fault == "freeze" else signal.SIGKILL)
            self.assertEqual([each.reply() for each in clients], ["added"] * 8)
            for each in cut:  # The host now gets, or passes on, copies that were sent long ago.
                each.passes.set()
            if fault == "kill":
                self.start(victim)
            self.hosts[victim].child.send_signal(signal.SIGCONT)
        self.start(0, 1, 2)
        self.assertEqual([reader.ask("get"), reader.ask("downs")], ["100000", "0"])
        self.assertNotIn("0", [each.ask("snapshots") for each in self.hosts.values()])

    def test_an_address_that_drops_all_packets_delays_no_other(self):
        hole = self.enterContext(socket.create_server(("127.0.0.1", 0), backlog=0))
        self.enterContext(socket.create_connection(hole.getsockname()))  # The backlog is full now.
        self.start(0, 1, 2)
        self.leader()
        self.hosts[0].child.send_signal(signal.SIGSTOP)
        client = self.client(hole.getsockname()[1], *self.ports)
        self.assertEqual([client.ask("add 10 1"), client.ask("visit 200")], ["added", "210"])
        wait_for(lambda: len(os.listdir(f"/proc/{client.child.pid}/fd")) < 30, "the descriptors of ended handles")
        client.child.stdin.close()
        self.assertEqual(client.child.wait(PATIENCE), 0)

    def test_a_client_exits_at_any_moment_of_its_dials(self):
        self.start(0, 1, 2)
        self.leader()
        dead = free_port()
        for count in range(150):
            client = self.client(*self.ports, dead)
            client.send(["", "get", "add 1 1"][count % 3])
            client.child.stdin.close()
            self.assertEqual(client.child.wait(PATIENCE), 0)
            client.kill()

    def test_monitors_end_at_an_exit_or_in_silence(self):
        self.start(0, 1, 2)
        leaving, frozen, idle = self.client(), self.client(), self.client()
        self.assertEqual([each.ask("watch") for each in (idle, leaving, frozen)], ["1", "2", "3"])
        leaving.child.stdin.close()
        wait_for(lambda: idle.ask("downs") == EXITED, "the exit")
        self.start(self.leader())
        frozen.child.send_signal(signal.SIGSTOP)
        reader = self.client()
        wait_for(lambda: reader.ask("downs") != EXITED, "the silence")
        frozen.child.send_signal(signal.SIGCONT)
        self.assertEqual([frozen.ask("add 1 1"), reader.ask("downs")], ["added", EXITED + SILENT])

    def test_a_client_whose_workers_are_all_busy_keeps_its_monitor(self):
        self.start(0, 1, 2)
        client = self.client()
        self.assertEqual([client.ask(line) for line in ("watch", "busy 12", "downs")], ["1", "rested", "0"])

    def test_a_client_runs_through_a_restore(self):
        self.start(0, 1, 2)
        client = self.client()
        self.assertEqual([client.ask("watch"), client.ask("add 5 1")], ["1", "added"])
        self.hosts[1].ask("backup sums.backup")
        late = self.client()
        self.assertEqual([client.ask("add 3 1"), late.ask("add 1 1")], ["added"] * 2)
        for each in self.hosts.values():
            each.kill()
        subprocess.run([SUMS, "restore", "sums.backup", "new-0", "new-1", "new-2"], cwd=self.folder, check=True)
        client.send("add 2 1")
        self.start(0, 1, 2, name="new")
        self.assertEqual([client.reply(), self.client().ask("add 1 1"), late.ask("add 1 1")], ["added"] * 3)
        self.assertEqual([client.ask("get"), client.ask("downs")], ["9", RESTARTED])

    def test_below_level_7_commands_are_refused_and_reads_work(self):
        self.start(0, 1, 2, level=6)
        client = self.client()
        self.assertRegex(client.ask("add 1 1"), "needs feature level 7.*supports only feature level 6")
        self.start(0, 1, 2)
        wait_for(lambda: "is at feature level 6; set max_feature_level" in client.ask("add 1 1"), "the advice")
        plain = start_sums(self, "plain", self.hosts[0].ask("publish"))
        self.assertEqual([plain.ask("add 1 1"), client.ask("get")], ["added", "1"])
        self.start(0, level=7)
        wait_for(lambda: client.ask("add 1 1") == "added", "level 7")
        for _ in range(3):  # A restarted host does not know its level at first.
            self.start(0, 1, 2)
            self.assertEqual(self.client().ask("add 1 1"), "added")
        self.assertEqual(client.ask("get"), "5")

    def test_many_clients_send_one_command_each(self):
        count = 12500 if os.environ.get("FULL_TESTS") else 100
        self.start(0, 1, 2)
        clients = [self.client() for _ in range(8)]
        for _ in range(count // 100):
            for each in clients:
                each.send("visit 100")
            for each in clients:
                self.assertRegex(each.reply(), "^[0-9]+$")
        self.assertEqual(clients[0].ask("get"), str(8 * count))

    def compare_rates(self):
        self.variables["SUMS_RATES"] = "1"
        if "--tls" in OPTIONS:
            self.require_tls()
        self.start(0, 1, 2)
        leader = self.leader()
        plain, handle = start_sums(self, "plain", self.hosts[leader].ask("publish")), self.client(self.ports[leader])
        print("under way, commands a second by remote_actor and by connect, and the ratio: medians of 7 rounds")
        for under_way, count in (1, 1500), (64, 30000), (1024, 80000):
            def rate(client):
                began = time.monotonic()
                self.assertEqual(client.ask(f"add {count} {under_way}"), "added")
                return count / (time.monotonic() - began)
            rounds = [(rate(plain), rate(handle)) for _ in range(7)]
            rates = (round(statistics.median(each)) for each in zip(*rounds))
            print(under_way, *rates, f"{statistics.median(new / old for old, new in rounds):.2f}")


if __name__ == "__main__":
    unittest.main(argv=[each.replace("--rates", "Sums.compare_rates") for each in sys.argv if each != "--tls"])
