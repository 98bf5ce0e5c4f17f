"""The connections between handles and hosts: who is admitted, which cluster is meant, and when one is given up.

usage: connections_test.py BIN [TEST...]
"""
import contextlib
import os
import pathlib
import random
import resource
import signal
import socket
import ssl
import struct
import subprocess
import threading
import time
import unittest

from ports import free_port
from processes import PATIENCE, wait_for
from sums import Cluster, Proxy, start_sums

MIB = 1 << 20
HELLO, HELLO_ACK = 9, 2


def crc32c(data):
    value = 0xffffffff
    for each in data:
        value ^= each
        for _ in range(8):
            value = value >> 1 ^ (0x82f63b78 if value & 1 else 0)
    return value ^ 0xffffffff


def frame(kind, head):
    length, rest = struct.pack("<I", len(head)), struct.pack("<HHII", kind, 0, 0, len(head))
    return length + struct.pack("<I", crc32c(length + rest + head)) + rest + head


def resident_bytes(program):
    return int(pathlib.Path(f"/proc/{program.child.pid}/statm").read_text().split()[1]) * resource.getpagesize()


class Connections(Cluster):
    hello = frame(HELLO, b"\x01\x06troupe")

    def dial(self, port):
        return self.enterContext(socket.create_connection(("127.0.0.1", port), PATIENCE))

    def in_namespaces(self, *flags):
        launcher = ["unshare", "--map-root-user", *flags]
        if subprocess.run([*launcher, "true"]).returncode != 0:
            self.skipTest("this test needs namespaces")
        return launcher

    def name_hosts(self, *addresses):
        """Returns a launcher under which `sums.test` has these addresses. A later call changes them."""
        pathlib.Path(self.folder, "hosts").write_text("".join(f"{each} sums.test\n" for each in addresses))
        return [*self.in_namespaces("--mount"), "sh", "-c", 'mount --bind hosts /etc/hosts && exec "$@"', "-"]

    def allow_descriptors(self, count):
        hard = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        if hard < count:
            self.skipTest(f"this test needs {count} descriptors")
        resource.setrlimit(resource.RLIMIT_NOFILE, (count, hard))

    def test_two_clients_that_are_both_process_1_get_their_own_replies(self):
        host = self.start_alone("data", self.ports[0])
        container = self.in_namespaces("--pid", "--fork", "--kill-child")
        first, second = (self.client(self.ports[0], launcher=container) for _ in range(2))
        self.assertEqual([first.ask("upload 1"), second.ask("upload 1")], ["1", "2"])
        for one, other in (first, second), (second, first):
            host.child.send_signal(signal.SIGSTOP)
            one.send("get")
            other.send("downs")
            host.child.send_signal(signal.SIGCONT)
            self.assertEqual([one.reply(), other.reply()], ["2", "0"])
        self.assertEqual(host.ask("clients"), "2")

    def test_a_cluster_that_requires_tls_refuses_a_client_without_it(self):
        self.require_tls()
        self.start(0, 1, 2)
        secure = self.client()
        self.assertEqual(secure.ask("add 1 1"), "added")
        del self.variables["SUMS_CERTS"]
        self.assertRegex(self.client().ask("add 1 1"), "nothing was done.*requires TLS")
        self.assertEqual(secure.ask("get"), "1")

    def test_a_host_that_still_publishes_its_actor_logs_the_upgrade_step_for_an_older_client(self):
        host = self.start_alone("data", self.ports[0])
        client = start_sums(self, "plain", host.ask("publish"))
        self.assertIn("unexpected_message", client.ask("older"))
        self.assertEqual(client.ask("add 1 1"), "added")
        wait_for(lambda: "Replace that by config.clients" in host.output(), "the warning")

    def test_a_client_warns_before_its_certificate_expires(self):
        self.require_tls(client_days=3)
        self.client(free_port()).wait_for_line("event=certificate_expires")

    def test_a_handle_passes_over_a_host_of_another_cluster(self):
        self.start(0, 1, 2)
        taken = free_port()
        ports = self.ports[0], taken, self.ports[2]
        client = self.client(*ports)
        self.assertEqual(client.ask("add 5 1"), "added")
        trial = self.start_alone("trial", taken)
        wait_for(lambda: client.ask("get") == "5" and trial.ask("clients") == "1", "a connection to the other cluster")
        self.hosts[0].kill()
        self.assertEqual([client.ask("add 5 1"), client.ask("get")], ["added", "10"])
        self.assertEqual(self.client(taken).ask("get"), "0")
        self.hosts[2].kill()
        self.assertRegex(client.ask("get"), "in the cluster [0-9a-f]{16}, but this handle keeps to the cluster")

    def test_a_handle_dials_the_new_address_of_a_host_that_has_vanished(self):
        self.start_alone("data", self.ports[0])
        port = free_port()
        old = Proxy(self, self.ports[0], at=("127.0.0.2", port))
        client = start_sums(self, "client", f"sums.test:{port}", launcher=self.name_hosts("127.0.0.2"))
        self.assertEqual(client.ask("add 1 1"), "added")
        old.passes.clear()
        Proxy(self, self.ports[0], at=("127.0.0.3", port))
        self.name_hosts("127.0.0.3")
        self.assertEqual([client.ask("add 1 1"), client.ask("get")], ["added", "2"])

    def test_a_name_stands_for_all_its_addresses(self):
        self.start(0, 1, 2)
        port = free_port()
        addresses = [f"127.0.0.{2 + i}" for i in range(3)]
        for address, target in zip(addresses, self.ports):
            Proxy(self, target, at=(address, port))
        client = start_sums(self, "client", f"sums.test:{port}", launcher=self.name_hosts(*addresses))
        for i in range(3):
            wait_for(lambda: client.ask("add 1 1") == "added" and self.hosts[i].ask("clients") == "1", "a connection")

    def test_a_thin_link_carries_a_large_reply_and_a_large_request_once(self):
        self.require_tls()
        self.start_alone("data", self.ports[0])
        links = [Proxy(self, self.ports[0], bytes_a_second=MIB) for _ in range(2)]
        client = self.client(*(each.port for each in links))
        self.assertEqual([client.ask(f"upload {8 * MIB}"), client.ask("download")], [str(8 * MIB)] * 2)
        self.assertLess(sum(each.bytes_down for each in links), 9 * MIB)
        self.assertLess(sum(each.bytes_up for each in links), 9 * MIB)
        self.assertEqual([each.connections for each in links], [1, 1])

    def test_a_handler_that_takes_20_seconds_ends_no_connection(self):
        self.start_alone("data", self.ports[0])
        link = Proxy(self, self.ports[0])
        client = self.client(link.port)
        self.assertEqual([client.ask("slow 20"), client.ask("get"), link.connections], ["1", "1", 1])

    def test_a_stopped_client_loses_its_connections_and_goes_on_and_an_idle_one_keeps_them(self):
        self.start(0, 1, 2)
        link = Proxy(self, self.ports[0])
        stopped, idle = self.client(), self.client(link.port)
        self.leader()
        self.assertEqual([stopped.ask("add 1 1"), idle.ask("get")], ["added", "1"])
        connections = link.connections
        stopped.send("add 20000 8")
        wait_for(lambda: idle.ask("get") != "1", "the first additions")
        stopped.child.send_signal(signal.SIGSTOP)
        stopped_at = time.monotonic()
        wait_for(lambda: [each.ask("clients") for each in self.hosts.values()] == ["1", "0", "0"], "the hosts' closes")
        time.sleep(max(0, stopped_at + 60 - time.monotonic()))  # Twice a request's timeout.
        stopped.child.send_signal(signal.SIGCONT)
        self.assertEqual([link.connections, stopped.reply(), idle.ask("get")], [connections, "added", "20001"])

    def test_a_handle_behind_a_load_balancer_leaves_a_host_that_is_cut_off_or_frozen(self):
        self.make_links_cuttable()
        self.start(0, 1, 2)
        self.leader()
        client = self.client(Proxy(self, *self.ports).port)
        self.assertEqual(client.ask("add 1 1"), "added")

        def present_host():
            return wait_for(lambda: [i for i, each in self.hosts.items() if each.ask("clients") == "1"], "a host")[0]
        links = self.links_of(present_host())
        for each in links:
            each.passes.clear()
        self.assertEqual(client.ask("add 1 1"), "added")
        for each in links:
            each.passes.set()
        self.hosts[present_host()].child.send_signal(signal.SIGSTOP)
        self.assertEqual([client.ask("add 1 1"), client.ask("get")], ["added", "3"])

    def test_5000_idle_connections_cause_no_election(self):
        self.allow_descriptors(8192)
        self.variables["SUMS_PATIENT"] = "1"
        self.start(0, 1, 2)
        place = self.leader()
        leader, port = self.hosts[place], self.ports[place]
        term, before = leader.ask("term"), resident_bytes(leader)
        idle = []
        for _ in range(5000):
            idle.append(self.dial(port))
            idle[-1].sendall(self.hello)
        self.assertEqual({each.recv(100)[8] for each in idle}, {HELLO_ACK})
        self.assertEqual(leader.ask("clients"), "5000")
        self.assertLess(resident_bytes(leader) - before, 32 * MIB)
        self.assertEqual([self.client(port).ask("add 2000 8"), leader.ask("term")], ["added", term])

    def test_a_flood_of_bad_handshakes_causes_no_election_and_takes_little_memory(self):
        self.allow_descriptors(8192)
        self.require_tls()
        self.variables["SUMS_PATIENT"] = "1"
        self.start(0, 1, 2)
        place = self.leader()
        leader, port = self.hosts[place], self.ports[place]
        term, before = leader.ask("term"), resident_bytes(leader)
        output = ssl.MemoryBIO()
        with contextlib.suppress(ssl.SSLWantReadError):
            ssl.create_default_context().wrap_bio(ssl.MemoryBIO(), output, server_hostname="any").do_handshake()
        tls_hello, chance, is_over = output.read(), random.Random(1), threading.Event()

        def hang_up_at_once():
            while not is_over.is_set():
                batch = [socket.create_connection(("127.0.0.1", port), PATIENCE) for _ in range(200)]
                for each in batch:
                    noise = chance.randbytes(chance.choice([1, 20, 4000]))
                    with each, contextlib.suppress(OSError):
                        each.sendall(chance.choice([tls_hello, tls_hello + noise, noise, b"\xff" * 4 + noise]))

        def begin_handshakes():
            while not is_over.is_set():
                batch = [socket.create_connection(("127.0.0.1", port), PATIENCE) for _ in range(200)]
                for each in batch:
                    each.sendall(tls_hello)
                for each in batch:
                    with each, contextlib.suppress(OSError):
                        each.recv(1)
        for _ in range(1500):
            self.dial(port)  # These stay silent.
        for each in threading.Thread(target=hang_up_at_once), threading.Thread(target=begin_handshakes):
            each.start()
            self.addCleanup(each.join)
        self.addCleanup(is_over.set)
        wait_for(lambda: int(leader.ask("refused")) > 5000, "the refusals")
        self.assertEqual([self.client(port).ask("add 1000 8"), leader.ask("term")], ["added", term])
        self.assertLess(resident_bytes(leader) - before, 128 * MIB)

    def test_clients_leave_a_host_the_descriptors_for_its_log(self):
        host = self.start_alone("data", self.ports[0], launcher=["prlimit", "--nofile=256"])
        client = self.client(self.ports[0])
        self.assertEqual(client.ask("add 1 1"), "added")
        replies = []
        for _ in range(300):
            each = self.dial(self.ports[0])
            each.sendall(self.hello)
            replies.append(each.recv(1000))
        self.assertEqual(replies[100][8], HELLO_ACK)
        self.assertIn(b"Raise its ulimit -n", replies[-1])
        self.assertLess(len(os.listdir(f"/proc/{host.child.pid}/fd")), 200)
        self.assertEqual(client.ask("add 40000 64"), "added")
        self.assertNotEqual(host.ask("snapshots"), "0")


if __name__ == "__main__":
    unittest.main()
