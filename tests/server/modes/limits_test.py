"""A request at a limit does its whole job or nothing, and a loop that asks again gets everything."""
import time
import unittest

import redis

from servers import NEWEST_LEVEL, PATIENCE, Case, wait_for

LARGE = b"x" * 1_000_000
COUNT = 55
IDS = [b"1-%d" % number for number in range(1, COUNT + 1)]


class Line:
    """A connection that returns errors as text."""

    def __init__(self, node):
        self.connection = redis.Connection("127.0.0.1", node.port, socket_timeout=PATIENCE)

    def __call__(self, *words):
        self.connection.send_command(*words)
        try:
            return self.connection.read_response()
        except redis.exceptions.ExecAbortError as error:
            return f"EXECABORT {error}"
        except redis.ResponseError as error:
            return str(error)

    def transaction(self, *commands, once=()):
        self("MULTI")
        for each in commands:
            assert self(*each) == b"QUEUED"
        return self(*once, "EXEC")


def check_error(case, reply, pattern):
    case.assertRegex(reply if isinstance(reply, str) else repr(reply)[:200], pattern)


def check_transactions(case, node, call):
    for _ in range(COUNT):
        call("RPUSH", "{a}jobs", LARGE)
    drain = ("LRANGE", "{a}jobs", 0, -1), ("DEL", "{a}jobs")
    script = "EVAL", "return redis.call('incr', KEYS[1])", 1, "{a}n"
    for commands in drain, (script, *drain):
        call("WATCH", "{a}other")
        wait_for(lambda: node.info("total_watched_keys") == "1", "the watch")
        check_error(case, call.transaction(*commands), "^EXECABORT .* 48 MiB at LRANGE.* lower count")
        wait_for(lambda: node.info("total_watched_keys") == "0", "the end of the watch")
    session = "TROUPE.ONCE", "s" * 16, int(time.time() + 1800) * 1000, 1
    for commands in drain, (script, *drain):
        check_error(case, call.transaction(*commands, once=session), "^EXECABORT .* 48 MiB")
    case.assertEqual(call.transaction(script, ("LLEN", "{a}jobs"), once=session), [1, COUNT])
    check_error(case, call("LPOP", "{a}jobs", COUNT), "^the reply .* nothing was done; ask for fewer")
    check_error(case, call("BLMPOP", 0, 1, "{a}jobs", "LEFT", "COUNT", COUNT), "nothing was done")
    check_error(case, call("LRANGE", "{a}jobs", 0, -1), "48 MiB")
    part = call.transaction(("LRANGE", "{a}jobs", 0, 1), ("LTRIM", "{a}jobs", 2, -1), ("LLEN", "{a}jobs"))
    case.assertTrue(part == [[LARGE] * 2, b"OK", COUNT - 2])


def check_scripts(case, _, call):
    script = "EVAL", "redis.call('incr', KEYS[1]) return redis.pcall('setrange', KEYS[1], 6e7, 'x')", 1, "{b}n"
    check_error(case, call(*script), "^Troupe changes only .* no command has had an effect")
    check_error(case, call.transaction(("INCR", "{b}n"), script), "^EXECABORT .* several keys")
    case.assertIsNone(call("GET", "{b}n"))


def check_node_commands(case, _, call):
    count, error = call.transaction(("INCR", "{c}n"), ("COMMAND", "INFO", *["get"] * 17000))
    case.assertEqual(count, 1)
    case.assertIn("writes have run", str(error))


def check_scans(case, _, call):
    names = {b"%d" % number + LARGE for number in range(COUNT)}
    for scan, step, add in ((("SSCAN", "k"), 1, lambda name: ("SADD", "k", name)),
                            (("HSCAN", "k"), 2, lambda name: ("HSET", "k", name, 1)),
                            (("ZSCAN", "k"), 2, lambda name: ("ZADD", "k", 1, name)),
                            (("SCAN",), 1, lambda name: ("SET", name, 1))):
        call("FLUSHALL")
        for name in names:
            call(*add(name))
        if "k" in scan:
            check_error(case, call.transaction((*scan, 0, "COUNT", 1000), ("DEL", "k")), "^EXECABORT")
        cursor, first = call(*scan, 0, "COUNT", 1000)
        cursor, second = call(*scan, cursor, "COUNT", 1000)
        case.assertEqual((cursor, len(first + second)), (b"0", step * COUNT), scan)
        case.assertTrue(set((first + second)[::step]) == names, scan)
    check_error(case, call("KEYS", "*"), "48 MiB")


def check_streams(case, _, call):
    def ids(entries):
        return [each[0] for each in entries]

    def read(*words):
        return [ids(entries) for _, entries in call(*words)]

    for key, its_ids in ("{s}long", IDS), ("{s}short", IDS[:1]):
        call("XGROUP", "CREATE", key, "g", 0, "MKSTREAM")
        for each in its_ids:
            call("XADD", key, each, "f", LARGE)
    both = "STREAMS", "{s}long", "{s}short"
    group = "XREADGROUP", "GROUP", "g", "c", *both
    for command in ("XREAD", *both, 0, 0), (*group, ">", ">"):
        check_error(case, call.transaction(command, ("DEL", "{s}long")), "^EXECABORT .* lower COUNT")
    for command in ("XREAD", *both, 0, 0), ("XREAD", "COUNT", 0, *both, 0, 0), (*group, ">", ">"):
        check_error(case, call(*command), "limit of 48 MiB .* COUNT")
    case.assertEqual(call("XPENDING", "{s}long", "g")[0], 0)
    case.assertEqual(read("XREAD", "COUNT", 99, *both, 0, 0), [IDS[:50]])
    case.assertEqual(read("XREAD", "BLOCK", 0, *both, 0, 0), [IDS[:50]])
    case.assertEqual(read("XREAD", *both, IDS[49], 0), [IDS[50:], IDS[:1]])
    counted = "XREADGROUP", "GROUP", "g", "c", "COUNT", 99, *both
    case.assertEqual(read(*counted, ">", ">"), [IDS[:50]])
    case.assertEqual(call("XPENDING", "{s}long", "g")[0], 50)
    case.assertEqual(read(*group, ">", ">"), [IDS[50:], IDS[:1]])
    check_error(case, call(*group, 0, 0), "limit of 48 MiB .* COUNT")
    case.assertEqual(read(*counted, 0, 0), [IDS[:49], IDS[:1]])
    cursor, claimed, _ = call("XAUTOCLAIM", "{s}long", "g", "d", 0, 0)
    case.assertEqual((cursor, ids(claimed)), (IDS[50], IDS[:50]))
    check_error(case, call("XCLAIM", "{s}long", "g", "e", 0, *IDS), "nothing was done")
    case.assertEqual(call("XPENDING", "{s}long", "g")[3], [[b"c", b"5"], [b"d", b"50"]])
    check_error(case, call("XRANGE", "{s}long", "-", "+"), "48 MiB")


def check_all(case, size, *flags):
    node = case.cluster(size, *flags, level=NEWEST_LEVEL)[0]
    for check in check_transactions, check_scripts, check_node_commands, check_scans, check_streams:
        with case.subTest(check.__name__):
            call = Line(node)
            call("FLUSHALL")
            check(case, node, call)


class Limits(Case):
    def test_no_half_job(self):
        check_all(self, 1)


class LimitsOfShards(Case):
    def test_no_half_job(self):
        check_all(self, 3, "--sharded")


if __name__ == "__main__":
    unittest.main()
