"""What the plain port of a sharded cluster offers beyond single slots."""
import itertools
import json
import signal
import socket
import unittest

import redis
import redis.crc

from servers import PATIENCE, Case, wait_for

KEYS = [b"key:%d" % number for number in range(60)]


def start(case, *flags, size=3):
    nodes = case.cluster(size, "--sharded", *flags, level=3)
    case.troupe("status", "--at", nodes[0].address, "--wait", "--timeout", "150s").require_end(0)
    return nodes


def leaders(node):
    return [each["leader"] for each in json.loads(node("TROUPE", "STATUS"))["shards"]["groups"]]


def move_around(case, node, key):
    for group in 1, 2, 3:
        case.troupe("shard", "move", redis.crc.key_slot(key) // 64, group, "--at", node.address).require_end(0)


def subscribe(node, channel):
    """Returns the connection and its id."""
    line = redis.Connection("127.0.0.1", node.port, socket_timeout=PATIENCE)
    line.send_command("CLIENT", "ID")
    number = line.read_response()
    line.send_command("SUBSCRIBE", channel)
    line.read_response()
    return line, number


class SeveralSlots(Case):
    def test_five_commands_take_them(self):
        node = start(self)[0]
        node.ask_all(0, [("SET", key, key) for key in KEYS])
        self.assertEqual(node("MGET", *KEYS, "none", KEYS[0]), [*KEYS, None, KEYS[0]])
        self.assertEqual(node.ask_all(0, [("SET", "a", 1), ("EXISTS", *KEYS, "a", "a"), ("DEL", *KEYS[:9], "a", "a"),
                                          ("TOUCH", *KEYS), ("UNLINK", *KEYS), ("GET", KEYS[9])]),
                         [b"OK", 62, 10, 51, 51, None])
        self.assertRaisesRegex(redis.ResponseError, "CROSSSLOT.*hash tag", node, "MSET", "a", 1, "b", 2)
        node("MULTI")
        self.assertRaisesRegex(redis.ResponseError, "CROSSSLOT.*hash tag", node, "DEL", "a", "b")

    def test_a_deletion_that_ran_in_part_is_uncertain(self):
        nodes = start(self, "--client-deadline", "5s", size=5)
        wait_for(lambda: nodes[0].ask_all(0, [("SET", key, 1) for key in KEYS]), "the writes")
        status = json.loads(nodes[0]("TROUPE", "STATUS"))
        members = next(each["members"] for each in status["shards"]["groups"] if 1 not in each["members"])
        for number in members[:2]:
            nodes[number - 1].kill()
        self.assertRaisesRegex(redis.ResponseError, "CLUSTERDOWN|TRYAGAIN", nodes[0], "MGET", *KEYS)
        self.assertRaisesRegex(redis.ResponseError, "^UNCERTAIN", nodes[0], "DEL", *KEYS)


class Tracking(Case):
    def test_no_key_stays_cached_through_writes_moves_and_failovers(self):
        nodes = start(self)
        listener, number = subscribe(nodes[0], "__redis__:invalidate")
        nodes[0]("CLIENT", "TRACKING", "ON", "REDIRECT", number)

        def is_exact(disturb=lambda: None):
            """Waits until all keys are invalidated. Returns whether each was named."""
            listener.send_command("PING")
            while listener.read_response()[0] != b"pong":
                pass
            nodes[0]("MGET", *KEYS)
            disturb()
            nodes[1].ask_all(0, [("INCR", key) for key in KEYS])
            cached = set(KEYS)
            while cached and (named := listener.read_response()[2]) is not None:
                cached -= set(named)
            return not cached

        for disturb in lambda: move_around(self, nodes[1], KEYS[0]), nodes[2].kill:
            is_exact(disturb)
            wait_for(is_exact, "a round without a gap")

    def test_an_invalidation_follows_the_reply_to_a_blocking_read(self):
        nodes = start(self)
        with socket.create_connection(("127.0.0.1", nodes[0].port), PATIENCE) as reader:
            reader.sendall(b"HELLO 3\r\nCLIENT TRACKING ON\r\nXREAD BLOCK 0 STREAMS s 0\r\nPING\r\n")
            wait_for(lambda: nodes[0].info("blocked_clients") == "1", "the reader")
            nodes[1]("XADD", "s", "*", "field", "first")
            lines = list(itertools.takewhile(lambda line: line != b"+PONG\r\n", reader.makefile("rb")))
        self.assertIn(b"invalidate\r\n", lines[lines.index(b"first\r\n"):])


class Events(Case):
    def test_a_subscriber_gets_all_or_is_closed(self):
        nodes = start(self)
        nodes[1]("CONFIG", "SET", "notify-keyspace-events", "Ex")

        def gets_all():
            listener, _ = subscribe(nodes[0], "__keyevent@0__:expired")
            nodes[1].ask_all(0, [("SET", key, 1, "PX", 1) for key in KEYS])
            return sorted(listener.read_response()[2] for _ in KEYS) == sorted(KEYS) and listener

        # Only a leader's death is a gap. A node with slow syncs may lead nothing for a while.
        listener = wait_for(lambda: (line := gets_all()) and 3 in leaders(nodes[0]) and line, "a round without a gap")
        nodes[2].kill()
        self.assertRaises((redis.ConnectionError, redis.ResponseError), listener.read_response)
        wait_for(gets_all, "a round behind the gap")


class StaleReads(Case):
    def test_they_need_no_other_node(self):
        nodes = start(self)
        nodes[1].ask_all(0, [("SET", key, key) for key in KEYS])
        nodes[0]("TROUPE", "READS", "STALE", 600_000)
        wait_for(lambda: nodes[0]("MGET", *KEYS) == KEYS, "the replicas")
        for each in nodes[1:]:
            each.child.send_signal(signal.SIGSTOP)
        self.assertEqual([nodes[0]("GET", key) for key in KEYS], KEYS)


class Fields(Case):
    def test_deadlines_survive_moves_and_failovers(self):
        nodes = start(self)
        nodes[0]("HSETEX", "h", "PXAT", 1 << 42, "FIELDS", 1, "late", 1)
        nodes[0]("HSETEX", "{h}soon", "PX", 3000, "FIELDS", 1, "f", 1)
        move_around(self, nodes[0], b"h")
        nodes[2].kill()
        wait_for(lambda: nodes[1]("DBSIZE") == 1, "the removal of a hash that nobody reads")
        self.assertEqual(nodes[1]("HPEXPIRETIME", "h", "FIELDS", 1, "late"), [1 << 42])


if __name__ == "__main__":
    unittest.main()
