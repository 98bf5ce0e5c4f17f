"""The manual's page on regions, over delayed links."""
import os
import pathlib
import re
import sys
import unittest

from procedures_test import commands_in, start_line
from servers import PROGRAM, Case, Server, free_port, wait_for

sys.path.append(str(pathlib.Path(__file__).resolve().parents[3] / "script"))
from measuring.delays import DelayedLinks  # noqa: E402

SETTINGS = ["--election-timeout", "2s..4s", "--client-deadline", "60s", "--segment-size", "1MiB"]


def local(port):
    return f"127.0.0.1:{port}"


def start_founders(case, links, ids, settings_of):
    peers = ",".join(f"{each}={local(links.ports[each])}" for each in ids)
    return [Server(case, port, [PROGRAM, "node", "--id", each, "--peers", peers, "--client", local(port), "--data",
                                f"old-{each}", "--listen", local(links.listening[each]), *settings_of(each)], {})
            for each, port in zip(ids, iter(free_port, None))]


class StandbyRegion(Case):
    def start_node(self, line, names, *more):
        port = free_port()
        names = {**names, "10.1.0.1:7001": local(port)}
        words = re.sub("|".join(names), lambda found: names[found[0]], line).split()
        return Server(self, port, [PROGRAM, *words[1:], *SETTINGS, *more], {})

    def test_a_far_learner_joins_by_a_snapshot_and_becomes_a_new_cluster(self):
        links = self.enterContext(DelayedLinks({each: free_port() for each in (1, 2, 3, 4)}))
        links.set_round_trip(0.25, 4)
        compacts = ["--snapshot-log-size", "1MiB", "--snapshots-kept", 1, "--trailing-entries", 0]
        voters = start_founders(self, links, (1, 2, 3), lambda _: SETTINGS + compacts)
        wait_for(lambda: voters[0]("DBSIZE") == 0, "the cluster")
        voters[0].ask_all(0, [("SET", number, os.urandom(16384)) for number in range(100)])
        wait_for(lambda: all(int(each.info("raft_log_start")) > 0 for each in voters), "compacted logs")

        add, join, wait = commands_in("regions.md", "Add the standby")
        names = {"10.0.0.1:7001": voters[0].address, "10.1.0.1:7101": local(links.ports[4])}
        start_line(self, add, names).require_end(0)
        standby = self.start_node(join, names, "--listen", local(links.listening[4]))
        standby.wait_for_line("event=snapshot_installed")
        start_line(self, wait, names).require_end(0, "learner")
        voters[0]("SET", "after", "the snapshot")
        self.assertEqual(standby("GET", "after"), b"the snapshot")
        saved = voters[0].contents()
        start_line(self, wait, names).require_end(0)

        links.set_round_trip(3600, 4)
        voters[0]("SET", "lost", "the voters do not wait for the standby")
        for each in voters:
            each.kill()
        standby.child.terminate()
        standby.require_end(0)

        look, recover, start = commands_in("regions.md", "Switch to the standby")
        start_line(self, look, names).require_end(4)
        start_line(self, recover, names).require_end(0)
        names = {f"10.1.0.{each}:7101": local(free_port()) for each in (1, 2, 3)}
        nodes = [self.start_node(start, {**names, "--id 1": f"--id {each}", "new-1": f"new-{each}"})
                 for each in (1, 2, 3)]
        self.assertTrue(wait_for(nodes[0].contents, "the new cluster") == saved)
        wait_for(lambda: nodes[1]("SET", "new", "write"), "a write")
        self.assertEqual(wait_for(lambda: nodes[2]("GET", "new"), "a read"), b"write")


class LongHandshakes(Case):
    def test_tls_links_open_at_a_round_trip_near_the_election_timeout(self):
        links = self.enterContext(DelayedLinks({each: free_port() for each in (1, 2)}))
        links.set_round_trip(0.7)
        self.troupe("cert", "init").require_end(0)
        for each in (1, 2):
            self.troupe("cert", "node", "--id", each, "--hosts", "127.0.0.1").require_end(0)
        nodes = start_founders(self, links, (1, 2), lambda each: [
            "--election-timeout", "1s..2s", "--segment-size", "1MiB", "--tls-ca", "certs/ca.crt",
            "--tls-cert", f"certs/node-{each}.crt", "--tls-key", f"certs/node-{each}.key"])
        for each in nodes:
            each.wait_for_line("event=link_up")
            self.assertIn("tls=true", each.output())


if __name__ == "__main__":
    unittest.main()
