"""`troupe import --finish` waits for the source's pause, where the source can show it."""
import signal
import unittest

from import_test import follow, redis_cluster
from servers import NEWEST_LEVEL, Case, Relay, wait_for

UNPAUSED = "is not paused, and has clients"


def finish(case, source, node, *flags):
    """Unlike `start_import`, it leaves the test's connections to the source open."""
    return case.troupe("import", "--from", source.address, "--at", node.address, "--timeout", "120s", "--finish",
                       *flags)


def pause(source):
    source("CLIENT", "PAUSE", 900_000, "WRITE")


class SourcePause(Case):
    def setUp(self):
        super().setUp()
        [self.node] = self.cluster(1, level=NEWEST_LEVEL)

    def test_a_service_that_writes_rarely_loses_nothing(self):
        source = self.source()
        importer = finish(self, source, self.node)
        importer.wait_for_line(UNPAUSED)
        source("SET", "late", 1)
        pause(source)
        importer.require_end(0, "switching is safe while the source stays paused")
        self.assertEqual(self.node("GET", "late"), b"1")
        self.assertEqual(source("KEYS", "*"), [b"late"])

    def test_a_source_that_stalls_is_not_paused(self):
        source = self.source()
        importer = finish(self, source, self.node)
        importer.wait_for_line(UNPAUSED)
        for _ in range(3):
            source("DEBUG", "SLEEP", 1.6)
        source.child.send_signal(signal.SIGSTOP)
        importer.wait_for_line("the source does not reply")
        source.child.send_signal(signal.SIGCONT)
        importer.wait_for_line("waiting for the source's pause", importer.output().count("waiting for the s") + 1)
        pause(source)
        importer.require_end(0, "switching is safe")

    def test_each_master_of_a_redis_cluster_must_be_paused(self):
        masters, _ = redis_cluster(self)
        pause(masters[0])
        pause(masters[2])
        importer = finish(self, masters[0], self.node)
        importer.wait_for_line(f"{masters[1].address} {UNPAUSED}")
        pause(masters[1])
        importer.require_end(0, "switching is safe")

    def test_a_paused_source_behind_a_relay_finishes_beside_a_first_importer(self):
        source = self.source("--timeout", 1)
        relay = Relay(self, source)
        follow(self, relay, [self.node])
        wait_for(lambda: pause(source) or True, "a new connection")
        self.assertNotIn(UNPAUSED, finish(self, relay, self.node).require_end(0, "switching is safe"))

    def test_a_source_whose_clients_have_stopped_finishes_and_is_not_called_safe(self):
        source = self.source()
        follow(self, source, [self.node])
        source.disconnect()
        output = finish(self, source, self.node).require_end(0, "is not paused, but has no clients")
        self.assertNotIn("is safe", output)

    def test_a_replica_cannot_show_the_pause_of_its_master(self):
        master = self.source()
        replica = self.source("--replicaof", "127.0.0.1", master.port)
        wait_for(lambda: replica.info("master_link_status") == "up", "the replica")
        pause(master)
        self.assertNotIn("is safe", finish(self, replica, self.node).require_end(0, "cannot show"))

    def test_a_user_with_the_least_permissions_finishes(self):
        source = self.source()
        source("ACL", "SETUSER", "mover", "on", "nopass", "+info", "+psync", "+replconf")
        pause(source)
        words = "switching is safe" if b"paused_actions" in source("INFO") else "cannot show"
        finish(self, source, self.node, "--from-user", "mover").require_end(0, words)


if __name__ == "__main__":
    unittest.main()
