"""A large key appears whole or not at all, by `troupe restore` and by `troupe import`."""
import concurrent.futures
import signal
import threading
import time
import unittest

from import_test import follow, start_import
from restore_test import back_up, cache, data_bytes, fill, restore
from servers import NEWEST_LEVEL, PATIENCE, Case, Relay, wait_for

JOBS = [b"job-%06d" % number + b"." * 190 for number in range(10_000)]
LATER = 1 << 42
SHAPES = [((1,), 1), ((1,), 6), ((3, "--sharded"), 6), ((3, "--sharded"), NEWEST_LEVEL)]


def is_midway(sent):
    return JOBS[6000] in sent


def is_at_rename(sent):
    return JOBS[-1] in sent and sent.endswith(b"EXEC\r\n")


class Gate(Relay):
    """Holds back the first reply for which `condition(all that the client has sent)` holds."""

    def __init__(self, case, server, condition=is_midway):
        super().__init__(case, server)
        self.reached, self.verdict = threading.Event(), concurrent.futures.Future()
        case.addCleanup(self.verdict.cancel)

        def hold(sent):
            if not self.reached.is_set() and condition(sent):
                self.reached.set()
                concurrent.futures.wait([self.verdict], PATIENCE)
                if self.verdict.cancelled() or not self.verdict.result():
                    raise ConnectionError
        self.drops = hold

    def wait(self, tool):
        wait_for(lambda: self.reached.is_set() or tool.child.poll() is not None, "the gate")
        assert self.reached.is_set(), tool.output()
        return tool

    def release(self):
        self.verdict.set_result(True)

    def cut(self):
        self.verdict.set_result(False)


def save_jobs(case, *more):
    source = case.source("--dbfilename", "saved.rdb")
    source.ask_all(0, [("RPUSH", "jobs", *JOBS), *more, ("SAVE",)])
    return source


def scratch_keys(node):
    return node("KEYS", "*troupe-restore:*")


def stop_midway(case, node, *flags):
    gate = Gate(case, node)
    return gate, gate.wait(restore(case, gate, *flags))


def in_background(case, call):
    pool = concurrent.futures.ThreadPoolExecutor(1)
    case.addCleanup(pool.shutdown, wait=False)
    return pool.submit(call)


class BesideAWorker(Case):
    def test_a_waiting_worker_wakes_for_the_whole_queue_although_a_part_got_no_reply(self):
        save_jobs(self)
        for shape, level in SHAPES:
            node = self.cluster(*shape, level=level)[0]
            first = in_background(self, lambda: node("BLPOP", "jobs", 0))
            wait_for(lambda: node.info("blocked_clients") == "1", "the worker")
            gate, tool = stop_midway(self, node)
            self.assertEqual((node("EXISTS", "jobs"), first.done()), (0, False))
            gate.cut()
            tool.require_end(0, "restored 1 key")
            self.assertTrue([first.result(PATIENCE)[1], *node("LRANGE", "jobs", 0, -1)] == JOBS)
            self.assertEqual((node("KEYS", "*"), node("TTL", "jobs")), ([b"jobs"], -1))
            self.assertEqual(node.info("raft_feature_level"), str(level))

    def test_a_queue_that_is_emptied_before_the_last_reply_is_not_written_again(self):
        save_jobs(self, ("PEXPIREAT", "jobs", LATER))
        for shape, level in SHAPES[1:3]:
            node = self.cluster(*shape, level=level)[0]
            gate = Gate(self, node, is_at_rename)
            tool = gate.wait(restore(self, gate))
            self.assertTrue(wait_for(lambda: node("LPOP", "jobs", len(JOBS)), "the queue") == JOBS)
            node("RPUSH", "jobs", "new")
            gate.cut()
            tool.require_end(0, "restored 1 key")
            self.assertEqual((node("LRANGE", "jobs", 0, -1), node("TTL", "jobs"), node("DBSIZE")), ([b"new"], -1, 1))

    def test_the_old_value_stays_until_the_new_one_is_whole(self):
        save_jobs(self)
        [node] = self.cluster(1, "--max-memory", "8MiB", level=NEWEST_LEVEL)
        node("SET", "jobs", "old", "EX", 9000)
        gate, tool = stop_midway(self, node, "--replace")
        self.assertEqual(node("GET", "jobs"), b"old")
        gate.release()
        tool.require_end(0)
        self.assertEqual((node("LLEN", "jobs"), node("TTL", "jobs")), (len(JOBS), -1))

    def test_parts_that_are_lost_or_too_many_are_written_anew(self):
        save_jobs(self)
        for harm, *words in ["DEL"], ["RPUSH", "late"]:
            [node] = self.cluster(1, level=NEWEST_LEVEL)
            gate, tool = stop_midway(self, node)
            node(harm, *scratch_keys(node), *words)
            gate.release()
            tool.require_end(0)
            self.assertTrue(node("LRANGE", "jobs", 0, -1) == JOBS and node("DBSIZE") == 1)


class LargeValues(Case):
    def test_every_type_and_any_braces_keep_value_and_deadline(self):
        source = self.source("--dbfilename", "saved.rdb")
        items = JOBS[:2000]
        for key in "app:{a}b", "app:{}{a}", "app:{", "app:}{", "app:" + "k" * 300 + "{a}", "app:" + "k" * 250 + "{abc}":
            source("RPUSH", key, *items)
        source("SADD", "app:set", *items)
        source("HSET", "app:hash", *items)
        source("ZADD", "app:sorted", *(word for pair in enumerate(items) for word in pair))
        source.ask_all(0, [("XADD", "app:stream", "*", "job", each) for each in items])
        source("XGROUP", "CREATE", "app:stream", "workers", 0)
        source("XREADGROUP", "GROUP", "workers", "one", "COUNT", 7, "STREAMS", "app:stream", ">")
        source("SET", "app:text", b"".join(JOBS))
        source.ask_all(0, [("PEXPIREAT", key, LATER) for key in ("app:{", "app:hash", "app:text")])
        source("RPUSH", "app:other", *items, database=3)
        source("SAVE")
        node = self.cluster(3, "--sharded", "--max-argument-size", "1MiB", level=6)[0]
        node("ACL", "SETUSER", "app", "on", "nopass", "~app:*", "+@all")
        for login in [], ["--user", "app"]:
            restore(self, node, *login).require_end(0, "restored 12 keys")
            self.require_equal(source, node)
            node("FLUSHALL")
        start_import(self, source, [node], "--finish").require_end(0)
        self.require_equal(source, node)

    def test_a_user_who_cannot_gather_a_key_is_refused_before_the_first_write(self):
        save_jobs(self, ("SET", "small", 1))
        [node] = self.cluster(1, level=NEWEST_LEVEL)
        for rules, words in ([], "~troupe-restore:*"), (["~*", "-rename"], "rename"), (["~*", "-multi"], "MULTI"):
            node("ACL", "SETUSER", "app", "reset", "on", "nopass", "~jobs", "~small", "+@all", *rules)
            restore(self, node, "--user", "app").require_end(1, words, '"jobs"', "Nothing was written")
        node("ACL", "SETUSER", "app", "reset", "on", "nopass", "~jobs", "~small", "~troupe-restore:*", "+@all", "-scan")
        for flags in [], ["--replace"]:
            restore(self, node, "--user", "app", *flags).require_end(0, "restored 2 keys")

    def test_a_key_or_its_fields_may_expire_meanwhile(self):
        [source], [node] = self.cluster(1, level=NEWEST_LEVEL), self.cluster(1, level=NEWEST_LEVEL)
        pairs = [word for each in JOBS for word in (each, 1)]
        for due in None, JOBS[::2], JOBS:
            source("HSET", "jobs", *pairs)
            deadline = int(time.time()) + 6
            source("EXPIREAT", "jobs", LATER if due else deadline)
            if due:
                source("HEXPIREAT", "jobs", deadline, "FIELDS", len(due), *due)
            back_up(self, source)
            gate, tool = stop_midway(self, node)
            wait_for(lambda: int(node("TIME")[0]) > deadline, "the deadline")
            gate.release()
            tool.require_end(0)
            self.assertEqual((node("HLEN", "jobs"), scratch_keys(node)), (len(JOBS) - len(due or JOBS), []))
            node("FLUSHALL")


class RoomForParts(Case):
    def test_a_key_replaces_itself_where_it_fits_only_once(self):
        source = self.source("--dbfilename", "saved.rdb")
        source.ask_all(0, [("RPUSH", "jobs", *JOBS)] * 3 + [("SAVE",)])
        for policy in "noeviction", "allkeys-lru", "volatile-ttl":
            [node] = cache(self, policy)
            for flags in [], ["--replace"]:
                restore(self, node, *flags).require_end(0, "restored 1 key")
                wait_for(lambda: data_bytes(node) > 5 << 20, "the report of the memory")
            self.assertEqual((node("LLEN", "jobs"), node.info("evicted_keys")), (3 * len(JOBS), "0"))

    def test_the_old_value_goes_if_another_node_lacks_memory(self):
        source = self.source("--dbfilename", "saved.rdb")
        source.ask_all(0, [("RPUSH", "jobs", *JOBS)] * 3 + [("SAVE",)])
        for policy in "noeviction", "allkeys-lru":
            node, _ = cache(self, policy, size=2)
            node("CONFIG", "SET", "maxmemory", "1gb")
            for flags in [], ["--replace"]:
                restore(self, node, *flags).require_end(0, "restored 1 key")
            self.assertEqual(node.info("evicted_keys"), "0")

    def test_a_volatile_policy_evicts_no_part_of_a_lasting_key(self):
        source = self.source("--dbfilename", "saved.rdb")
        source.ask_all(0, [("RPUSH", "jobs", "e" * 10_000)] * 810 + [("SAVE",)])  # That is 97 % of the limit.
        [node] = cache(self, "volatile-random")
        restore(self, node).require_end(0, "restored 1 key")
        self.assertEqual((node("LLEN", "jobs"), node.info("evicted_keys")), (810, "0"))


class StoppedRestore(Case):
    def test_an_error_or_a_signal_deletes_the_parts(self):
        [source] = self.cluster(1, level=NEWEST_LEVEL)
        source.ask_all(0, [("RPUSH", "jobs", *JOBS), ("ACL", "SETUSER", "app")])
        back_up(self, source)
        for cause in "OOM", "stopped by a signal":
            [node] = self.cluster(1, level=NEWEST_LEVEL)
            gate, tool = stop_midway(self, node, "--timeout", "5s", "--users")
            if cause == "OOM":
                node("CONFIG", "SET", "maxmemory", 1)
                self.assertRaisesRegex(Exception, "maxmemory", node.ask_all, 0, [("APPEND", "x", "x")] * 50_000)
                node("DEL", "x")
            else:
                tool.child.send_signal(signal.SIGINT)
            gate.release()
            tool.require_end(1, cause, 'The parts of key "jobs" of database 0 were deleted', "--users-only")
            self.assertEqual(node("DBSIZE"), 0)

    def test_the_parts_of_a_killed_run_expire(self):
        save_jobs(self)
        node = self.cluster(3, "--sharded", level=6)[0]
        stop_midway(self, node, "--timeout", "5s")[1].kill()
        self.assertEqual((len(scratch_keys(node)), node("EXISTS", "jobs")), (1, 0))
        wait_for(lambda: node("DBSIZE") == 0, "their end")

    def test_the_next_run_gets_their_memory(self):
        save_jobs(self)
        for policy in "noeviction", "volatile-lru":
            [node] = cache(self, policy)
            fill(node, "other", 5000)
            node("SET", "troupe-restore:mine", 1)
            stop_midway(self, node, "--replace", "--timeout", "5s")[1].kill()
            wait_for(lambda: data_bytes(node) > 6_300_000, "the report of the memory")
            restore(self, node, "--replace", "--timeout", "5s").require_end(0, "restored 1 key")
            self.assertEqual((scratch_keys(node), node("TTL", "troupe-restore:mine")), ([b"troupe-restore:mine"], -1))

    def test_the_parts_of_a_slow_run_outlast_their_lease_and_another_run(self):
        save_jobs(self)
        self.source("--dbfilename", "other.rdb").ask_all(0, [("SET", "other", 1), ("SAVE",)])
        for policy in "noeviction", "volatile-lru":
            [node] = cache(self, policy)
            relay, parts, longest = Relay(self, node), set(), [b""]

            def slow_down(sent):
                longest[0] = max(longest[0], sent, key=len)
                if (count := sent.count(b"job-")) and count not in parts:
                    parts.add(count)
                    time.sleep(1.5)
            relay.drops = slow_down
            slow = restore(self, relay, "--timeout", "5s")
            wait_for(lambda: len(parts) > 1, "the first parts")
            self.troupe("restore", "other.rdb", "--at", node.address, "--replace", "--timeout", "5s").require_end(0)
            slow.require_end(0)
            self.assertEqual((longest[0].count(JOBS[0]), node("LLEN", "jobs"), node("TTL", "jobs")), (1, len(JOBS), -1))

    def test_a_backup_from_meanwhile_restores_without_the_parts(self):
        save_jobs(self)
        [node], [other] = cache(self, "volatile-lru"), self.cluster(1, level=NEWEST_LEVEL)
        stop_midway(self, node)[1].kill()
        back_up(self, node)
        restore(self, other).require_end(0, "restored 0 keys")
        self.troupe("restore", "saved.rdb", "--data", "new").require_end(0, "keys: 0")


class StoppedImport(Case):
    def kill_midway(self, source, node):
        gate = Gate(self, node)
        importer = gate.wait(start_import(self, source, [gate]))
        self.assertEqual((len(scratch_keys(node)), node("EXISTS", "jobs")), (1, 0))
        importer.kill()

    def test_an_aborted_load_leaves_no_part(self):
        source = save_jobs(self)
        for shape, level in SHAPES[1:3]:
            node = self.cluster(*shape, level=level)[0]
            self.kill_midway(source, node)
            start_import(self, source, [node], "--abort").require_end(0, "incomplete")
            wait_for(lambda: node("DBSIZE") == 0, "the end of the parts")

    def test_a_large_restore_of_the_stream_is_resumed(self):
        other = self.source("--rdbcompression", "no")
        payload = other("RPUSH", "jobs", *JOBS) and other("DUMP", "jobs")
        for shape, level in SHAPES[1:3]:
            source = self.source()
            node = self.cluster(*shape, "--max-argument-size", "1MiB", level=level)[0]
            follow(self, source, [node]).kill()
            source("RESTORE", "jobs", 0, payload)
            source("RESTORE", "later", LATER, payload, "ABSTTL")
            self.kill_midway(source, node)
            start_import(self, source, [node], "--finish").require_end(0)
            self.require_equal(source, node)


if __name__ == "__main__":
    unittest.main()
