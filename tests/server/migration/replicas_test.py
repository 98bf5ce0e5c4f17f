"""What release 0.6 left behind when one request ended a node, or made replicas differ."""
import json
import os
import pathlib
import subprocess
import unittest

from faulty_clusters import FLAGS, start_scanned, start_trimmed
from servers import PROGRAM, Case, Server, free_port, wait_for

ARCHIVE = pathlib.Path(__file__).resolve().parents[2] / "release/released/8919122e/faults.tar.gz"


def unpack(case, name):
    subprocess.run(["tar", "-xzf", ARCHIVE, "-C", case.folder, name], check=True)


class StuckOnATransaction(Case):
    def test_it_opens_with_the_same_memory(self):
        unpack(self, "trimmed")
        node = start_trimmed(self, is_limited="SANITIZED_NODES" not in os.environ)
        wait_for(lambda: node.child.poll() is not None or node("DEL", "up") == 0, "the replay")
        self.assertIsNone(node.child.poll(), node.output())
        count = node("DBSIZE")
        self.assertGreater(count, 200)
        self.assertEqual(node.ask_all(0, [("ZCARD", key) for key in range(count)]), [2000] * count)


class ReplicaThatDiffers(Case):
    def differing(self, node):
        asked = self.troupe("status", "--at", node.address, "--output", "json")
        asked.child.wait()
        status = json.loads(asked.output())
        return [each for each in status["problems"] if each["code"] == "replica_differs"]

    def test_it_is_named_and_a_new_disk_mends_it(self):
        unpack(self, "scanned")
        nodes = [start_scanned(self, number) for number in (1, 2, 3)]
        nodes[1].wait_for_line("event=script_guard_failed")
        wait_for(lambda: nodes[0]("DEL", "up") == 0, "a leader")
        wait_for(lambda: "node 2 has skipped the writes of 20 scripts" in str(self.differing(nodes[0])), "the problem")
        self.assertEqual(len(self.differing(nodes[0])), 1)
        self.assertNotIn("script_guard_failed", nodes[0].output() + nodes[2].output())

        at = "--at", nodes[0].address, "--timeout", "120s"
        while nodes[0].info("raft_leader_id") == "2":
            self.troupe("transfer", "--to", 1, *at).child.wait()
        nodes[1].kill()
        self.troupe("member", "replace", 2, "--ticket", "2.ticket", *at).require_end(0)
        port = free_port()
        nodes[1] = Server(self, port, [PROGRAM, "node", "--join", nodes[0].address, "--ticket", "2.ticket", "--client",
                                       f"127.0.0.1:{port}", "--data", "new", *FLAGS], {})
        self.assertIn(self.troupe("status", "--wait", *at).child.wait(), (0, 3))
        self.assertEqual(self.differing(nodes[0]), [])
        self.assertEqual([wait_for(lambda: each("GET", "paid"), "a read") for each in nodes], [b"20"] * 3)


if __name__ == "__main__":
    unittest.main()
