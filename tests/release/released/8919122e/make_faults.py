"""Makes faults.tar.gz in the current directory, with the program of release 0.6.

    TROUPE_PROGRAM=BIN/troupe PYTHONPATH=tests/migration /usr/bin/python3 tests/released/8919122e/make_faults.py
"""
import subprocess
import time
import unittest

import redis
from faulty_clusters import start_scanned, start_trimmed
from servers import PATIENCE, Case, wait_for


class Make(Case):
    def make_trimmed(self):
        """The log ends with a transaction that trims each sorted set of a full node."""
        node = start_trimmed(self)
        wait_for(lambda: node("DEL", "up") == 0, "the node")
        node("ZADD", 0, *[word for number in range(3000) for word in (number, f"{number:0150}")])
        count, refusals = 1, 0
        while refusals < 6:
            try:
                node("COPY", 0, count)
                count, refusals = count + 1, 0
            except redis.ResponseError:
                refusals += 1
                time.sleep(1)
        transaction = node.client().pipeline()
        for key in range(count):
            transaction.zremrangebyscore(key, "-inf", 999).zrange(key, 0, 0)
        self.assertRaises(redis.ConnectionError, transaction.execute)
        self.assertEqual(node.child.wait(PATIENCE), 1)
        node.start()
        self.assertEqual(node.child.wait(PATIENCE), 1)

    def make_scanned(self):
        """Only node 2 has a snapshot of a set that has shrunk. A stored ZSCAN and 20 scripts follow it."""
        nodes = [start_scanned(self, 1), start_scanned(self, 2, "--snapshot-log-entries", 100), start_scanned(self, 3)]
        wait_for(lambda: nodes[0]("DEL", "up") == 0 and nodes[0].info("raft_feature_level") == "5", "the cluster")
        nodes[0]("ZADD", "board", *[word for number in range(200) for word in (number, f"player{number}")])
        nodes[0]("ZREMRANGEBYRANK", "board", 0, 99)
        wait_for(lambda: nodes[0]("INCR", "filler") and nodes[1].info("raft_snapshot_index") != "0", "a snapshot")
        nodes[1].kill()
        wait_for(lambda: nodes[0]("DEL", "up") == 0, "a leader")
        nodes[0]("TROUPE.ONCE", "ab" * 16, int(time.time() + 600) * 1000, 1, "ZSCAN", "board", 0)
        for _ in range(20):
            nodes[0]("EVAL", "return redis.call('incr', KEYS[1])", 1, "paid")
        for each in nodes:
            each.kill()

    def test(self):
        self.make_trimmed()
        self.make_scanned()
        subprocess.run(["tar", "-czf", "faults.tar.gz", "--owner=0", "--group=0", "-C", self.folder, "trimmed",
                        "scanned"], check=True)


unittest.main()
