"""`troupe import` against a real source."""
import os
import re
import signal
import socket
import threading
import time
import unittest

import redis
import redis.crc

from servers import Case, Relay, addresses, free_port, wait_for
from writes import LIBRARY, Writer

SEED = int(os.environ.get("TROUPE_SEED", "1"))


def start_import(case, source, nodes, *flags):
    if "--finish" in flags:
        case.stop_clients()
    return case.troupe("import", "--from", source.address, "--at", addresses(nodes), "--timeout", "120s", *flags)


def follow(case, source, nodes, *flags):
    importer = start_import(case, source, nodes, *flags)
    importer.wait_for_line("following the source's writes")
    return importer


def play_random_writes(case, diskless, seed):
    source = case.source("--repl-diskless-sync", diskless, "--stream-node-max-entries", 4)
    nodes = case.cluster(3)
    writer = Writer(source, seed)
    for _ in range(200):
        writer.play_round()
    source("RPUSH", "long", *(f"{number:0200}" for number in range(3000)), database=3)
    source("SET", "large", bytes(range(256)) * 6000, database=3)
    writer.start()
    importer = follow(case, source, nodes)

    def require_progress():
        goal = writer.rounds + 25
        wait_for(lambda: importer.child.poll() is not None or nodes[0]("LLEN", "rounds", database=2) >= goal, "writes")
        case.assertIsNone(importer.child.poll(), importer.output())

    for _ in range(2):
        require_progress()
        case.assertEqual(source("CLIENT", "KILL", "TYPE", "replica"), 1)
        require_progress()
        leader = wait_for(lambda: next((each for each in nodes if each.info("raft_role") == "leader"), None), "leader")
        leader.kill()
        leader.start()
        require_progress()
        importer.kill()
        importer.start()
    source("SET", "larger", bytes(range(256)) * 9000, database=3)
    require_progress()
    writer.stop()
    source("CLIENT", "PAUSE", 900_000, "WRITE")
    importer.wait_for_line("switching is safe")
    # A paused source hides keys past their deadline, and the cluster does so once the import has ended.
    start_import(case, source, nodes, "--finish").require_end(0, "resumed at offset", "finished")
    importer.require_end(1, "has taken over")
    case.assertEqual(source.info("sync_full"), "1")
    case.assertEqual(nodes[0]("LLEN", "rounds", database=2), writer.rounds)
    for each in nodes:
        found = case.require_equal(source, each)
    case.assertEqual(len({value[0] for key, value in found.items() if key != "functions"}), 6)


class DiskBased(Case):
    def test_all_keys_are_equal_after_random_writes_and_failures(self):
        play_random_writes(self, "no", SEED)


class Diskless(Case):
    def test_all_keys_are_equal_after_random_writes_and_failures(self):
        play_random_writes(self, "yes", SEED + 1000)


class Expiry(Case):
    def test_deadlines_take_effect_at_the_switch(self):
        source, [node] = self.source(), self.cluster(1)
        source("DEBUG", "SET-ACTIVE-EXPIRE", 0)
        source("SET", "in-file", "v", "PX", 1)
        importer = follow(self, source, [node])
        source("SET", "in-stream", "v", "PX", 1)
        wait_for(lambda: node("EXISTS", "in-stream"), "the stream")
        deadline = node("PEXPIRETIME", "in-stream")
        wait_for(lambda: int(node("TIME")[0]) > deadline / 1000 + 1, "the deadline")
        node("DEBUG", "RELOAD")
        node.kill()
        node.start()
        self.assertEqual(wait_for(lambda: node("MGET", "in-file", "in-stream"), "the node"), [b"v", b"v"])
        source("SET", "end", "v")
        wait_for(lambda: node("EXISTS", "end"), "the stream")
        importer.child.send_signal(signal.SIGINT)
        importer.require_end(1, "stays read-only")
        start_import(self, source, [node], "--finish").require_end(0)
        self.assertEqual(node("MGET", "in-file", "in-stream"), [None, None])
        wait_for(lambda: node("DBSIZE") == 1, "their removal")

    def test_a_deadline_that_the_source_has_lifted_in_time_does_not_count(self):
        source, [node] = self.source(), self.cluster(1)
        follow(self, source, [node]).kill()
        source("EVAL", "redis.call('SADD', 'k', 1) redis.call('PEXPIRE', 'k', 100) redis.call('PERSIST', 'k')", 0)
        written = float(source("TIME")[0])
        wait_for(lambda: int(node("TIME")[0]) > written + 2, "the deadline")
        start_import(self, source, [node], "--finish").require_end(0)
        self.assertEqual(node("SMEMBERS", "k"), [b"1"])


class Clients(Case):
    def test_swapped_addresses_are_named(self):
        source, nodes = self.source(), self.cluster(1)
        self.troupe("import", "--from", addresses(nodes), "--at", source.address).require_end(1, "no node of Troupe")

    def test_clients_read_but_neither_write_nor_pop(self):
        source, [node] = self.source(), self.cluster(1)
        popped = []
        blocked = threading.Thread(
            target=lambda: popped.extend(node.client().pipeline(False).blpop("jobs").execute(raise_on_error=False)))
        blocked.start()
        wait_for(lambda: node.info("blocked_clients") == "1", "the blocked client")
        source("RPUSH", "jobs", "a")
        follow(self, source, [node])
        blocked.join()
        self.assertIsInstance(popped[0], redis.ReadOnlyError)
        for write in [("SET", "k", "v"), ("LPOP", "jobs"), ("FLUSHALL",), ("EVAL", "redis.call('DEL', 'jobs')", 0),
                      ("FUNCTION", "FLUSH"), ("FUNCTION", "LOAD", LIBRARY.format(1, 1))]:
            self.assertRaisesRegex(redis.ResponseError, "an import is under way", node, *write)
        self.assertEqual(node("LRANGE", "jobs", 0, -1), [b"a"])
        self.troupe("status", "--at", node.address).require_end(0, "no key expires: an import is under way")
        source.kill()
        self.troupe("import", "--at", node.address, "--abort").require_end(0, "up to offset")
        self.assertEqual(node("LPOP", "jobs"), b"a")
        self.troupe("import", "--at", node.address, "--abort").require_end(1, "no import is under way")


class Steps(Case):
    def test_repeated_late_and_malformed_steps_change_nothing(self):
        [node] = self.cluster(1)

        def step(*words):
            return node("TROUPE", "IMPORT", *words)

        def require_refusal(error, *words):
            self.assertRaisesRegex(redis.ResponseError, error, step, *words)

        count = (0, 2, "INCR", "n")
        step("BEGIN", 5, "FLUSH")
        for _ in range(2):
            step("APPLY", 5, 1, "here", *count)
            step("BEGIN", 5, "FLUSH")
        require_refusal("out of turn", "APPLY", 5, 3, "", *count)
        require_refusal("cannot have FROB", "APPLY", 5, 2, "", *count, 0, 1, "FROB")
        require_refusal("cannot have EVAL", "APPLY", 5, 2, "", *count, 0, 3, "EVAL", "return 1", 0)
        require_refusal("wrong number", "APPLY", 5, 2, "", *count, 0, 1, "SET")
        require_refusal("out of range", "APPLY", 5, 2, "", *count, 16, 2, "INCR", "n")
        require_refusal("out of range", "APPLY", 5, 2, "", *count, 0, 3, "INCR", "n")
        self.assertEqual(step("RESUME", 6)[2], b"here")
        require_refusal("SUPERSEDED", "APPLY", 5, 2, "", *count)
        require_refusal("SUPERSEDED", "END", 5)
        step("END", 6)
        require_refusal("SUPERSEDED", "APPLY", 6, 1, "", *count)
        require_refusal("SUPERSEDED", "BEGIN", 5, "FLUSH")
        require_refusal("has keys", "BEGIN", 7)
        self.assertEqual(node("INCR", "n"), 2)

    def test_only_the_next_step_of_the_newest_run_changes_functions(self):
        [node] = self.cluster(1)

        def load(run, step):
            transaction = node.client().pipeline()
            transaction.execute_command("TROUPE", "IMPORT", "FUNCTION", run, step)
            transaction.execute_command("FUNCTION", "LOAD", "REPLACE", LIBRARY.format(run, step))
            return not isinstance(transaction.execute(raise_on_error=False)[1], Exception)

        node("TROUPE", "IMPORT", "BEGIN", 5)
        self.assertEqual([load(5, 1), load(5, 2), load(4, 1)], [True, False, False])
        node("TROUPE", "IMPORT", "APPLY", 5, 1, "here")
        self.assertEqual([load(5, 1), load(5, 2)], [False, True])
        before = node("FUNCTION", "DUMP")
        node("TROUPE", "IMPORT", "END", 6)
        self.assertFalse(load(5, 2))
        self.assertEqual(node("FUNCTION", "DUMP"), before)


class Backlog(Case):
    def test_a_backlog_that_scans_over_4_gib_is_imported(self):
        source, [node] = self.source(), self.cluster(1)
        source("RPUSH", "queue", *["v" * 100_000] * 200)
        follow(self, source, [node]).kill()
        scans = [("RPUSH", "queue", "x"), ("LREM", "queue", 0, "x")] * 500
        source.ask_all(0, [*scans, ("MULTI",), *scans, ("EXEC",)])
        start_import(self, source, [node], "--finish").require_end(0)
        self.require_equal(source, node)

    def test_each_change_of_functions_has_a_step_of_its_own(self):
        source, [node] = self.source(), self.cluster(1)
        follow(self, source, [node]).kill()
        loads = [("FUNCTION", "LOAD", "REPLACE", LIBRARY.format(1, version)) for version in range(4)]
        source.ask_all(0, [*loads[:2], ("MULTI",), *loads[2:], ("EXEC",)])
        relay, steps = Relay(self, node), set()
        relay.drops = lambda sent: steps.update(re.findall(rb"IMPORT\s+\S+\s+FUNCTION((?:\s+\S+){4})\r", sent))
        start_import(self, source, [relay], "--finish").require_end(0)
        self.assertEqual(len(steps), 4)
        self.require_equal(source, node)


class LostReplies(Case):
    def test_switching_is_not_safe_while_the_stream_stalls(self):
        source, [node] = self.source(), self.cluster(1)
        relay = Relay(self, source)
        importer = follow(self, relay, [node])
        importer.wait_for_line("switching is safe")
        relay.drops = lambda sent: b"PSYNC" in sent
        source("SET", "k", "v")
        importer.wait_for_line("no longer safe")
        self.assertIn("no longer safe: the source is ahead", importer.output())

    def test_a_flush_without_a_reply_may_have_run(self):
        source, [node] = self.source(), self.cluster(1)
        node("SET", "ours", 1)
        relay = Relay(self, node)
        relay.drops = lambda sent: b"FLUSH" in sent
        importer = self.troupe("import", "--from", source.address, "--at", relay.address, "--flush", "--timeout", "10s")
        importer.require_end(4, "may be empty and read-only")
        self.assertEqual(node("DBSIZE"), 0)


class Refusals(Case):
    def test_a_target_with_keys_needs_flush(self):
        source, [node] = self.source(), self.cluster(1)
        source("SET", "theirs", 1)
        source("FUNCTION", "LOAD", LIBRARY.format(1, 1))
        node("SET", "ours", 1, database=9)
        start_import(self, source, [node]).require_end(1, "has keys", "--flush", "Nothing was written")
        self.assertEqual(node("INCR", "ours", database=9), 2)
        start_import(self, source, [node], "--flush", "--finish").require_end(0)
        self.require_equal(source, node)

    def test_bad_sources_and_targets_change_nothing(self):
        source, [node], [old] = self.source("--databases", 20), self.cluster(1), self.cluster(1, level=1)
        start_import(self, source, [old]).require_end(1, "troupe upgrade finish", "Nothing was written")
        start_import(self, old, [node]).require_end(1, "no Redis or Valkey")
        self.troupe("import", "--at", node.address).require_end(2, "from: not set")
        node("SET", "ours", 1)
        source("SET", "k", "v", database=17)
        start_import(self, source, [node], "--flush").require_end(1, "database 17", "Nothing was written")
        source.kill()
        start_import(self, source, [node], "--flush").require_end(4, "the source", "Nothing was written")
        self.assertEqual(node("INCR", "ours"), 2)


class BeginningAgain(Case):
    def test_a_missing_command_is_named(self):
        source, [node] = self.source("--rename-command", "SADD", "FROB"), self.cluster(1)
        importer = follow(self, source, [node])
        source.ask_all(0, [("SET", "before", 1), ("FROB", "k", "v"), ("SET", "behind", 1)])
        importer.require_end(1, 'FROB "k", a command that Troupe lacks', "must begin again")
        self.assertEqual(node("KEYS", "*"), [b"before"])
        start_import(self, source, [node], "--flush", "--finish").require_end(0)
        self.require_equal(source, node)

    def test_a_failed_command_is_named_by_every_later_run(self):
        source, [node] = self.source(), self.cluster(1)
        importer = follow(self, source, [node])
        source("SETRANGE", "wide", 20 << 20, "v")
        importer.require_end(1, "SETRANGE wide: ERR Troupe changes only the first", "must begin again")
        start_import(self, source, [node], "--finish").require_end(1, "SETRANGE wide", "must begin again")

    def test_a_value_over_the_limit_is_named(self):
        source, [node] = self.source(), self.cluster(1, "--max-argument-size", "1MiB")
        importer = follow(self, source, [node])
        source("SET", "wide", "v" * 2_000_000)
        importer.require_end(1, 'SET "wide" with an argument of over 1.0 MiB', "must begin again")

    def test_a_second_run_that_cannot_resume_leaves_the_first_its_writes(self):
        source, [node] = self.source("--repl-backlog-size", "16kb"), self.cluster(1)
        importer = follow(self, source, [node])
        source("SET", "first", 1)
        wait_for(lambda: node("EXISTS", "first"), "the stream")
        importer.child.send_signal(signal.SIGSTOP)
        for number in range(10):
            source("SET", number, "v" * 10_000)
        wait_for(lambda: source("PING") and int(source.info("repl_backlog_histlen")) < 60_000, "a short backlog")
        start_import(self, source, [node], "--finish").require_end(1, "repl-backlog-size", "Nothing was changed")
        importer.child.send_signal(signal.SIGCONT)
        importer.wait_for_line("switching is safe")
        start_import(self, source, [node], "--finish").require_end(0)
        self.require_equal(source, node)

    def test_a_lost_backlog_or_another_source_cannot_be_resumed(self):
        source, [node] = self.source("--repl-backlog-size", "16kb"), self.cluster(1)
        importer = follow(self, source, [node])
        start_import(self, self.source(), [node]).require_end(1, "check --from", "Nothing was changed")
        source("SET", "still", "followed")
        wait_for(lambda: node("EXISTS", "still"), "the first run")
        importer.kill()
        wait_for(lambda: source.info("connected_slaves") == "0", "the source to notice")
        for _ in range(100):
            source("SET", "k", "v" * 10_000)
        start_import(self, source, [node]).require_end(1, "repl-backlog-size", "must begin again")


class Remedies(Case):
    def test_no_run_behind_the_switch_points_to_flush(self):
        source, [node] = self.source(), self.cluster(1)
        source("SET", "old", 1)
        start_import(self, source, [node], "--finish").require_end(0)
        node("SET", "new", 1)
        for flags in ["--finish"], []:
            self.assertNotIn("--flush", start_import(self, source, [node], *flags).require_end(1, "the import is over"))
        self.assertEqual(node("INCR", "new"), 2)

    def test_a_run_that_fails_behind_the_switch_does_not_point_to_flush(self):
        source, [node] = self.source(), self.cluster(1)
        importer = follow(self, source, [node])
        source("CONFIG", "SET", "repl-diskless-sync-delay", 600)  # It holds back its refusal to continue.
        source("DEBUG", "CHANGE-REPL-ID")
        source("CLIENT", "KILL", "TYPE", "replica")
        wait_for(lambda: source.info("sync_full") == "2", "the importer")
        self.troupe("import", "--at", node.address, "--abort").require_end(0)
        source("CONFIG", "SET", "repl-diskless-sync-delay", 0)
        self.assertNotIn("--flush", importer.require_end(1, "has ended meanwhile"))

    def test_beginning_again_deletes_nothing_once_an_earlier_run_has_finished(self):
        source, [node] = self.source(), self.cluster(1)
        source("SET", "old", 1)
        node("TROUPE", "IMPORT", "BEGIN", 5)
        source("CONFIG", "SET", "repl-diskless-sync-delay", 600)
        importer = start_import(self, source, [node], "--flush")
        wait_for(lambda: source.info("connected_slaves") == "1", "the importer")
        node("TROUPE", "IMPORT", "END", 5)
        node("SET", "new", 1)
        source("CONFIG", "SET", "repl-diskless-sync-delay", 0)
        importer.require_end(1, "has taken over")
        self.assertEqual(node("INCR", "new"), 2)


class RedisCluster(Case):
    def test_a_source_needs_all_slots_from_the_start_to_the_switch(self):
        source, other = cluster_node(self), cluster_node(self)
        [node] = self.cluster(1)
        source("CLUSTER", "ADDSLOTSRANGE", 0, 5460, 5462, 16383)
        start_import(self, source, [node], "--finish").require_end(1, "16383 of 16384 slots", "Nothing was written")
        source("CLUSTER", "ADDSLOTS", 5461)
        source("CLUSTER", "MEET", "127.0.0.1", other.port, other.bus)
        wait_for(lambda: source("SET", "k", "v"), "the Redis Cluster")
        importer = follow(self, source, [node])
        source("RESTORE-ASKING", "moved", 0, source("DUMP", "k"))
        wait_for(lambda: source("CLUSTER", "SETSLOT", 7, "MIGRATING", other("CLUSTER", "MYID")), "the other node")
        importer.require_end(1, "migrating slots", "to resume")
        start_import(self, source, [node], "--finish").require_end(1, "migrating slots")
        source("CLUSTER", "SETSLOT", 7, "STABLE")
        start_import(self, source, [node], "--finish").require_end(0, "resumed at offset")
        self.assertEqual(node("MGET", "k", "moved"), [b"v", b"v"])


def cluster_node(case, *settings):
    bus = free_port()
    node = case.source("--cluster-enabled", "yes", "--cluster-port", bus, "--cluster-config-file", f"{bus}.conf",
                       *settings)
    node.bus = bus
    return node


def require_command(case, source, *names):
    """Returns the first of these commands that the source has."""
    found = [each for each in names if source("COMMAND", "INFO", each) != [None]]
    if not found:
        case.skipTest(f"the source lacks {names[0]}; see script/soak newer")
    return found[0]


def redis_cluster(case, *settings):
    """Returns three masters, and a function that sends a command to the master of its first key."""
    masters = [cluster_node(case, *settings) for _ in range(3)]
    for number, each in enumerate(masters):
        each("CLUSTER", "ADDSLOTSRANGE", 5500 * number, min(5500 * number + 5499, 16383))
        each("CLUSTER", "MEET", "127.0.0.1", masters[0].port, masters[0].bus)
    wait_for(lambda: all(b"cluster_state:ok" in each("CLUSTER", "INFO") for each in masters), "the Redis Cluster")
    return masters, lambda *words: masters[redis.crc.key_slot(words[1].encode()) // 5500](*words)


class WholeCluster(Case):
    def play(self, *flags):
        (masters, write), nodes = redis_cluster(self), self.cluster(3, *flags, level=3)

        def count():
            for number in range(300):
                write("INCR", f"counter:{number}")
                write("RPUSH", f"list:{number % 7}", number)

        for each in masters:
            each("FUNCTION", "LOAD", LIBRARY.format(1, 1))
        write("RPUSH", "long", *(f"{number:0200}" for number in range(9000)))
        count()
        importer = follow(self, masters[1], nodes)
        for victim in importer, nodes[0], importer:
            count()
            victim.kill()
            count()
            victim.start()
            rounds = write("GET", "counter:299")
            wait_for(lambda: importer.child.poll() is not None or nodes[1]("GET", "counter:299") == rounds, "writes")
            self.assertIsNone(importer.child.poll(), importer.output())
        masters[1]("FLUSHALL")
        count()
        start_import(self, masters[2], nodes, "--finish").require_end(0, "3 masters", "finished")
        keys = [key.decode() for each in masters for key in each("KEYS", "*")]
        self.assertEqual(sorted(keys), sorted(key.decode() for key in nodes[1]("KEYS", "*")))
        for key in keys:
            read = ("GET", key) if key.startswith("counter") else ("LRANGE", key, 0, -1)
            self.assertEqual(write(*read), nodes[1](*read), key)
        self.assertEqual(len(nodes[1]("FUNCTION", "LIST")), 1)
        self.assertEqual(nodes[1]("INCR", "new"), 1)

    def test_each_write_arrives_once(self):
        self.play()

    def test_each_write_arrives_once_in_shards(self):
        self.play("--sharded")


class AnnouncedNames(Case):
    def play(self, bind):
        """The masters announce the name 127.0.0.2. Returns what the importer has printed, and the addresses it uses."""
        masters, write = redis_cluster(self, "--cluster-announce-hostname", "127.0.0.2", "--bind", *bind)
        [node] = self.cluster(1, level=3)
        wait_for(lambda: masters[0]("CLUSTER", "NODES").count(b",127.0.0.2") == 3, "the names")
        for key, master in zip("abc", masters):
            write("SET", key, key)
            master("ACL", "SETUSER", "mover", "on", ">secret", "+info", "+psync", "+replconf", "+cluster|nodes")
        (self.folder / "password").touch(0o600)
        (self.folder / "password").write_text("secret")
        importer = follow(self, masters[0], [node], "--from-user", "mover", "--from-password-file", "password")
        importer.wait_for_line("switching is safe")
        self.assertEqual(node("MGET", *"abc"), [b"a", b"b", b"c"])
        links = b"".join(each("CLIENT", "LIST", "TYPE", "replica") for each in masters)
        return importer.output(), re.findall(r"laddr=([\d.]+)", links.decode())

    def test_masters_are_reached_by_name(self):
        self.assertEqual(self.play(["127.0.0.1", "127.0.0.2"])[1], ["127.0.0.1", "127.0.0.2", "127.0.0.2"])

    def test_a_name_that_leads_nowhere_gives_way_to_the_address(self):
        output, used = self.play(["127.0.0.1"])
        self.assertEqual((output.count("does not lead to its master"), used), (2, ["127.0.0.1"] * 3))


class SourceFailover(Case):
    def pair(self):
        old = self.source("--repl-ping-replica-period", 3600)  # After a promotion, even a PING parts the streams.
        new = self.source("--replicaof", "127.0.0.1", old.port)
        old("INCR", "n")
        wait_for(lambda: new("EXISTS", "n") and "state=online" in old.info("slave0"), "the replica")
        return old, new

    def test_no_run_finishes_at_a_demoted_master(self):
        for shape in [1], [3, "--sharded"]:
            (old, new), node = self.pair(), self.cluster(*shape, level=3)[0]
            importer = follow(self, old, [node])
            old("FAILOVER", "TO", "127.0.0.1", new.port)
            importer.require_end(1, "a replica now", f"--from {new.address}", "to resume")
            wait_for(lambda: new("INCR", "n"), "the new master")
            start_import(self, old, [node], "--finish").require_end(1, "a replica now", f"--from {new.address}")
            start_import(self, new, [node], "--finish").require_end(0, "resumed at offset")
            self.assertEqual(node("GET", "n"), b"2")

    def test_writes_that_a_failover_holds_back_have_not_stopped(self):
        (old, new), [node] = self.pair(), self.cluster(1)
        importer = follow(self, old, [node])
        new.child.send_signal(signal.SIGSTOP)
        old("INCR", "n")
        old("FAILOVER", "TO", "127.0.0.1", new.port)
        importer.wait_for_line("the source is in a failover")
        verdicts = importer.output().count("switching is safe")
        old("FAILOVER", "ABORT")
        importer.wait_for_line("switching is safe", verdicts + 1)

    def test_a_master_that_sentinel_has_replaced_is_not_safe(self):
        (old, new), [node] = self.pair(), self.cluster(1)

        def hello(host, port, epoch):
            old("PUBLISH", "__sentinel__:hello", f"127.0.0.1,26379,{'a' * 40},{epoch},shop,{host},{port},{epoch}")
        importer = follow(self, old, [node])
        hello("localhost", old.port, 0)
        importer.wait_for_line("switching is safe")
        hello("127.0.0.1", new.port, 1)
        hello("127.0.0.1", old.port, 0)
        new("REPLICAOF", "NO", "ONE")
        importer.wait_for_line(f"is not the master that Sentinel names; go on with --from {new.address}")
        start_import(self, new, [node], "--finish").require_end(0)

    def test_no_run_finishes_at_a_paused_master_whose_replica_was_promoted(self):
        for shape in [1], [3, "--sharded"]:
            (old, new), node = self.pair(), self.cluster(*shape, level=3)[0]
            staying = self.source("--replicaof", "127.0.0.1", old.port)
            wait_for(lambda: staying("EXISTS", "n"), "the second replica")
            importer = follow(self, old, [node])
            old("CLIENT", "PAUSE", 900_000, "WRITE")
            wait_for(lambda: new.info("master_repl_offset") == old.info("master_repl_offset"), "the replica")
            importer.wait_for_line("switching is safe")
            new("REPLICAOF", "NO", "ONE")
            new("INCR", "n")
            advice = f"has a replica that was promoted; go on with --from {new.address}"
            importer.wait_for_line(advice)
            start_import(self, old, [node], "--finish").wait_for_line(advice)
            start_import(self, new, [node], "--finish").require_end(0, "resumed at offset")
            self.assertEqual(node("GET", "n"), b"2")

    def test_a_restart_of_either_side_hides_no_promotion(self):
        for side in 0, 1:
            (old, new), [node] = self.pair(), self.cluster(1, level=3)
            follow(self, old, [node]).kill()
            new("REPLICAOF", "NO", "ONE")
            new("INCR", "n")
            new.arguments += ["--replicaof", "no", "one"]
            restarted = (old, new)[side]
            wait_for(lambda: restarted("SAVE"), "the end of the save for the importer")
            restarted.kill()
            restarted.start()
            wait_for(lambda: restarted("DBSIZE"), "the restart")
            start_import(self, old, [node], "--finish").wait_for_line(f"promoted, go on with --from {new.address}")

    def test_a_promoted_replica_of_a_replica_counts(self):
        (master, replica), [node] = self.pair(), self.cluster(1, level=3)
        far = self.source("--replicaof", "127.0.0.1", replica.port)
        wait_for(lambda: far("EXISTS", "n"), "the second replica")
        follow(self, master, [node]).kill()
        far("REPLICAOF", "NO", "ONE")
        start_import(self, master, [node], "--finish").wait_for_line(f"promoted; go on with --from {far.address}")

    def test_a_dead_replica_and_another_name_of_the_master_do_not_prevent_the_switch(self):
        (master, replica), [node] = self.pair(), self.cluster(1, level=3)
        follow(self, master, [node]).kill()
        replica.kill()
        master("PUBLISH", "__sentinel__:hello", f"127.0.0.1,26379,{'a' * 40},0,shop,localhost,{master.port},0")
        start_import(self, master, [node], "--finish").require_end(0, "cannot ask", replica.address)

    def test_a_promoted_replica_counts_while_its_old_master_still_lists_it(self):
        (old, new), [node] = self.pair(), self.cluster(1)
        with socket.create_connection(("127.0.0.1", old.port)) as dead_link:
            dead_link.sendall(f"REPLCONF listening-port {new.port}\r\n".encode())
            dead_link.recv(5)
            offset = int(old.info("master_repl_offset"))
            dead_link.sendall(f"PSYNC {old.info('master_replid')} {offset + 1}\r\n".encode())
            wait_for(lambda: old.info("connected_slaves") == "2", "the link")
            new("REPLICAOF", "NO", "ONE")
            start_import(self, old, [node], "--finish").wait_for_line("has a replica that was promoted")

    def test_an_import_that_began_at_a_replica_finishes_there(self):
        (master, replica), [node] = self.pair(), self.cluster(1)
        follow(self, replica, [node]).kill()
        start_import(self, replica, [node], "--finish").require_end(0, f"pause its master {master.address}")
        self.assertEqual(node("GET", "n"), b"1")

    def test_the_other_masters_tell_that_one_was_replaced(self):
        (masters, _), [node] = redis_cluster(self, "--cluster-node-timeout", 600_000), self.cluster(1, level=3)
        old, new = masters[0], cluster_node(self)
        if not old.info("redis_version").startswith("7.0."):
            self.skipTest("a newer Redis spreads CLUSTER FORGET to all nodes, so that cuts no single link")
        for each in masters:
            new("CLUSTER", "MEET", "127.0.0.1", each.port, each.bus)
        wait_for(lambda: new("CLUSTER", "REPLICATE", old("CLUSTER", "MYID")), "the new node")
        wait_for(lambda: all(each("CLUSTER", "REPLICAS", old("CLUSTER", "MYID")) for each in masters), "the gossip")
        wait_for(lambda: len({each("CLUSTER", "INFO").split(b"my_epoch:")[1][:2] for each in masters}) == 3, "epochs")
        old("CONFIG", "SET", "repl-ping-replica-period", 3600)
        old("INCR", "b")
        wait_for(lambda: new("DBSIZE") == 1, "the replica")
        importer = follow(self, masters[1], [node])
        importer.wait_for_line("switching is safe")
        old("CLUSTER", "FORGET", new("CLUSTER", "MYID"))
        new("CLUSTER", "FAILOVER", "TAKEOVER")
        importer.wait_for_line("disagree on who owns the slots")
        old("CLUSTER", "MEET", "127.0.0.1", new.port, new.bus)
        importer.require_end(1, "a replica now", "to resume")
        wait_for(lambda: new("INCR", "b"), "the new master")
        start_import(self, new, [node], "--finish").require_end(0, "resumed at offset")
        self.assertEqual(node("GET", "b"), b"2")


class TwoMasters(Case):
    pair = SourceFailover.pair

    def test_flush_keeps_the_copy_if_a_replaced_master_has_restarted_empty(self):
        (old, new), [node] = self.pair(), self.cluster(1, level=3)
        follow(self, old, [node]).kill()
        new("REPLICAOF", "NO", "ONE")
        new("INCR", "n")
        old.kill()
        old.arguments += ["--dbfilename", "none.rdb"]
        old.start()
        wait_for(lambda: old("DBSIZE") == 0, "the restart")
        flags = "--flush", "--finish"
        start_import(self, old, [node], *flags).require_end(1, f"--from {new.address}", "Nothing was written")
        start_import(self, Relay(self, old), [node], *flags).require_end(1, f"--from {new.address}", "--abort")
        self.assertEqual(node("GET", "n"), b"1")
        old("REPLICAOF", "127.0.0.1", new.port)
        start_import(self, old, [node], *flags).require_end(1, "a replica now")
        start_import(self, new, [node], *flags).require_end(0)
        self.assertEqual(node("GET", "n"), b"2")

    def test_flush_does_not_go_back_to_the_replaced_side(self):
        (old, new), [node] = self.pair(), self.cluster(1, level=3)
        staying = self.source("--replicaof", "127.0.0.1", old.port)
        wait_for(lambda: staying("EXISTS", "n"), "the second replica")
        follow(self, old, [node]).kill()
        new("REPLICAOF", "NO", "ONE")
        new("INCR", "n")
        importer = start_import(self, new, [node])
        wait_for(lambda: node("GET", "n") == b"2", "the write")
        importer.kill()
        for source in staying, Relay(self, old):
            start_import(self, source, [node], "--flush", "--finish").require_end(1, f"--from {new.address}")
        self.assertEqual(node("GET", "n"), b"2")

    def test_an_unfinished_load_forgets_no_replica(self):
        (old, new), [node] = self.pair(), self.cluster(1, level=3)
        old("SET", "loaded", 1)
        relay = Relay(self, node)
        relay.drops = lambda sent: b"loaded" in sent
        importer = start_import(self, old, [relay])
        wait_for(lambda: node("EXISTS", "loaded"), "the load")
        importer.kill()
        new("REPLICAOF", "NO", "ONE")
        start_import(self, old, [node]).require_end(1, "has not finished loading")
        start_import(self, old, [node], "--flush", "--finish").require_end(1, f"--from {new.address}")
        start_import(self, old, [node], "--abort").require_end(0, "incomplete")

    def test_a_replica_that_refuses_info_may_move_to_a_later_one(self):
        (master, first), [node] = self.pair(), self.cluster(1, level=3)
        later = self.source("--replicaof", "127.0.0.1", master.port)
        wait_for(lambda: later("EXISTS", "n"), "the second replica")
        first("ACL", "SETUSER", "default", "-info")
        follow(self, master, [node]).kill()
        first("REPLICAOF", "127.0.0.1", later.port)
        start_import(self, master, [node], "--finish").require_end(0)

    def test_flush_may_name_a_replica_or_another_source(self):
        (master, replica), [node] = self.pair(), self.cluster(1, level=3)
        for source in replica, self.source():
            follow(self, master, [node], "--flush").kill()
            start_import(self, source, [node], "--flush", "--finish").require_end(0)
            self.require_equal(source, node)

    def test_a_promoted_replica_counts_while_it_is_silent(self):
        (old, new), [node] = self.pair(), self.cluster(1, level=3)
        follow(self, old, [node]).kill()
        new("REPLICAOF", "NO", "ONE")
        wait_for(lambda: old.info("connected_slaves") == "0", "the end of the link")
        new.child.send_signal(signal.SIGSTOP)
        importer = start_import(self, old, [node], "--finish")
        importer.wait_for_line(f"let {new.address} reply to INFO")
        new.kill()
        importer.require_end(0)

    def test_a_promoted_replica_whose_host_is_off_leaves_a_way_on(self):
        (old, new), [node] = self.pair(), self.cluster(1, level=3)
        importer = follow(self, old, [node])
        new("REPLICAOF", "NO", "ONE")
        importer.wait_for_line(f"go on with --from {new.address}")
        new.child.send_signal(signal.SIGSTOP)
        with self.assertRaises(TimeoutError):  # With its backlog full, it accepts nothing, like a host that is off.
            for _ in range(1000):
                socket.create_connection(("127.0.0.1", new.port), timeout=1).close()
        importer.wait_for_line(f"if the host of {new.address} is off for good, writes that only it took are lost")
        importer.kill()
        start_import(self, old, [node], "--finish").require_end(0, "check that it takes no writes")

    def test_a_replica_that_refuses_info_counts_once_it_has_left(self):
        (old, new), [node] = self.pair(), self.cluster(1, level=3)
        new("ACL", "SETUSER", "default", "-info")
        importer = follow(self, old, [node])
        importer.wait_for_line("switching is safe")
        new("REPLICAOF", "NO", "ONE")
        importer.wait_for_line(f"let {new.address} reply to INFO")

    def test_no_run_finishes_at_a_detached_replica_whose_master_has_taken_writes(self):
        (old, new), [node] = self.pair(), self.cluster(1, level=3)
        follow(self, old, [node]).kill()
        wait_for(lambda: new.info("master_repl_offset") == old.info("master_repl_offset"), "the replica")
        new("REPLICAOF", "NO", "ONE")
        old("INCR", "n")
        importer = start_import(self, new, [node], "--finish")
        importer.wait_for_line(f"make {old.address} a replica")
        old("REPLICAOF", "127.0.0.1", new.port)
        importer.require_end(0)


class ClusterPartition(Case):
    def test_a_takeover_counts_that_no_master_has_learned_of(self):
        (masters, _), [node] = redis_cluster(self, "--cluster-node-timeout", 600_000), self.cluster(1, level=3)
        new = cluster_node(self)
        for each in masters:
            new("CLUSTER", "MEET", "127.0.0.1", each.port, each.bus)

        def replicate(master):
            name = master("CLUSTER", "MYID")
            wait_for(lambda: new("CLUSTER", "REPLICATE", name), "the new node")
            wait_for(lambda: all(each("CLUSTER", "REPLICAS", name) for each in masters), "the gossip")
            wait_for(lambda: new.info("master_replid") == master.info("master_replid"), "the replica")
        replicate(masters[0])
        importer = follow(self, masters[0], [node])
        replicate(masters[1])  # A replica that migrates is not promoted.
        verdicts = importer.output().count("switching is safe")
        masters[0]("INCR", "b")
        importer.wait_for_line("switching is safe", verdicts + 1)
        for each in masters:
            each("CLUSTER", "FORGET", new("CLUSTER", "MYID"))
        new("CLUSTER", "FAILOVER", "TAKEOVER")
        importer.wait_for_line(f"promoted; go on with --from {new.address}")


class SlotCommands(Case):
    def test_a_flushed_slot_is_imported_and_a_migration_is_named(self):
        # Renamed commands let any Redis send what newer ones send.
        source = self.source("--rename-command", "CLUSTER", "", "--rename-command", "SADD", "CLUSTER")
        [node] = self.cluster(1, level=3)
        source("MSET", "a", 1, "b", 2)
        importer = follow(self, source, [node])
        source("CLUSTER", "FLUSHSLOT", redis.crc.key_slot(b"b"))
        source("CLUSTER", "SYNCSLOTS", "ACK")
        importer.require_end(1, f"{source.address} is migrating slots", "must begin again")
        self.assertEqual(node("KEYS", "*"), [b"a"])

    def test_a_stream_option_that_troupe_lacks_is_named(self):
        source = self.source("--rename-command", "XADD", "", "--rename-command", "SADD", "XADD")
        importer = follow(self, source, self.cluster(1))
        source("XADD", "s", "MAXLEN", 5, "idmp", "producer", "first", "1-1", "f", "v")
        importer.require_end(1, "with IDMP, an option that Troupe lacks")


class NewerSource(Case):
    def test_a_migration_of_whole_slots_is_named(self):
        name = require_command(self, self.source(), "cluster|migration", "cluster|migrateslots")
        masters, write = redis_cluster(self)
        write("SET", "b", 1)
        importer = follow(self, masters[0], self.cluster(1, level=3))
        if name == "cluster|migration":
            masters[1]("CLUSTER", "MIGRATION", "IMPORT", 0, 5000)
        else:
            masters[0]("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", 0, 5000, "NODE", masters[1]("CLUSTER", "MYID"))
        importer.require_end(1, "import while no slot moves")

    def test_keepref_is_dropped(self):
        source = self.source()
        require_command(self, source, "xdelex")
        [node] = self.cluster(1)
        follow(self, source, [node]).kill()
        for options in "KEEPREF MAXLEN ~ 9 LIMIT 10", "KEEPREF", "NOMKSTREAM MAXLEN 5 KEEPREF":
            source("XADD", "s", *options.split(), "*", "keepref", "limit")
        source("XTRIM", "s", "MAXLEN", 2, "KEEPREF")
        start_import(self, source, [node], "--finish").require_end(0)
        self.require_equal(source, node)

    def test_only_redis_tells_what_a_copy_with_due_fields_holds(self):
        source = self.source()
        require_command(self, source, "hexpire")
        [node], [old] = self.cluster(1, level=4), self.cluster(1, level=3)
        source("DEBUG", "SET-ACTIVE-EXPIRE", 0)
        importer, old_importer = follow(self, source, [node]), follow(self, source, [old])
        for key, value in ("small", "v"), ("large", "v" * 100):
            source("HSET", key, "due", value, "stays", value)
            source("HPEXPIRE", key, 50, "FIELDS", 1, "due")
            due_at = time.time() + 0.06
            wait_for(lambda: time.time() > due_at, "the deadline")
            source("COPY", key, f"{key}-copy")
        old_importer.require_end(1, "troupe upgrade finish")
        if b"valkey_version" in source("INFO"):
            importer.require_end(1, "Have clients of Valkey do without it")
            return
        wait_for(lambda: node("EXISTS", "large-copy"), "the copy")
        for key in "small-copy", "large-copy":
            self.assertEqual([source("HLEN", key), node("HLEN", key)], [2, 2])
        start_import(self, source, [node], "--finish").require_end(0)
        self.assertEqual(node("HKEYS", "small-copy"), [b"stays"])


class Users(Case):
    def test_rules_of_newer_servers_are_stored_as_the_level_allows(self):
        every = "db=" + ",".join(map(str, range(16)))
        line = f"on nopass ~a* alldbs +@all -xdelex -@json -JSON.SET -del (~b* +get ALLDBS) ({every} +client|capa)"
        for level, first, last in (3, "", ""), (4, " -xdelex -@json -json.set", " +client|capa"):
            [node] = self.cluster(1, level=level)
            node("ACL", "SETUSER", "app", "sanitize-payload", *line.split(), "(~alldbs alldbs)")
            for rule in "db=0", "resetdbs", "(+get db=1,2)", every.replace(",1,", ","):
                self.assertRaisesRegex(redis.ResponseError, "cannot limit", node, "ACL", "SETUSER", "app", "off", rule)
            for rule in "-xdele", "-", "+client|frob", "-frob.set":
                self.assertRaisesRegex(redis.ResponseError, "Unknown command", node, "ACL", "SETUSER", "app", rule)
            self.assertEqual(node("ACL", "LIST")[0].decode(),
                             f"user app on nopass sanitize-payload ~a* resetchannels +@all{first} -del "
                             f"(~b* resetchannels -@all +get) (resetchannels -@all{last}) "
                             "(~alldbs resetchannels -@all)")
            commands = "INCR a", "GET b", "DEL a", "INCR b"
            self.assertEqual([node("ACL", "DRYRUN", "app", *each.split()) == b"OK" for each in commands],
                             [True, True, False, False])

    def test_a_rule_may_name_any_command_or_category_of_the_source(self):
        source, [node] = self.source(), self.cluster(1, level=4)
        for name in source("COMMAND", "LIST") + [b"@" + each for each in source("ACL", "CAT")]:
            source("ACL", "SETUSER", "app", "reset", "+@all", b"-" + name, b"(+" + name + b")")
            self.assertEqual(node("ACL", "SETUSER", "app", "reset", *source("ACL", "LIST")[0].split()[2:]), b"OK")


class IntoShards(Case):
    def test_one_redis_is_followed_until_a_command_crosses_slots(self):
        source, nodes = self.source(), self.cluster(3, "--sharded", level=3)
        source("MSET", "a", 1, "b", 2)
        importer = follow(self, source, nodes)
        source("MSET", "{u}a", 3, "{u}b", 4)
        wait_for(lambda: nodes[0]("MGET", "a", "b", "{u}b") == [b"1", b"2", b"4"], "the keys")
        source.ask_all(0, [*(("SET", key, 1) for key in "cdef"), ("DEL", "c", "{u}a", "d"), ("UNLINK", "e", "{u}b")])
        wait_for(lambda: sorted(nodes[0]("KEYS", "*")) == [b"a", b"b", b"f"], "the deletions")
        self.assertRaises(redis.ResponseError, nodes[0], "SET", "c", 1)
        source("RENAME", "a", "b")
        importer.require_end(1, "RENAME", "slots")
        start_import(self, source, nodes, "--abort").require_end(0)
        self.assertEqual(nodes[0]("INCR", "b"), 3)


class DueFields(Case):
    def copy(self, level, *options):
        [node] = self.cluster(1, level=level)
        node("TROUPE", "IMPORT", "BEGIN", 1)
        node("TROUPE", "IMPORT", "APPLY", 1, 1, "", 0, 6, "HSET", "h", "f", 5, "g", 1, 0, 3, "COPY", "h", "whole",
             0, 6, "HPEXPIREAT", "h", 1000, "FIELDS", 1, "f")
        node("TROUPE", "IMPORT", "APPLY", 1, 2, "", 0, 3 + len(options), "COPY", "h", "copy", *options)
        return node("HPEXPIRETIME", "copy", "FIELDS", 2, "f", "g")

    def test_only_a_marked_copy_at_level_4_takes_them(self):
        self.assertEqual(self.copy(4, "WITHDUEFIELDS"), [1000, -1])
        self.assertRaisesRegex(redis.ResponseError, "IMPORTFAILED COPY h.*due", self.copy, 4, "REPLACE", "REPLACE")
        self.assertRaisesRegex(redis.ResponseError, "IMPORTFAILED COPY h.*syntax", self.copy, 3, "WITHDUEFIELDS")


class ExpiringFields(Case):
    def test_deadlines_arrive_by_file_stream_and_restore(self):
        source = self.source()
        require_command(self, source, "hexpire")
        [node], [old] = self.cluster(1, level=3), self.cluster(1)

        def fill(key, size):
            source("HSET", key, *(word for number in range(size) for word in (number, "v" * 40)))
            source("HEXPIRE", key, 5000, "FIELDS", size // 2, *range(0, size, 2))
            source("HSETEX", key, "EX", 7000, "FIELDS", 1, 1, "5")
            if not source.info("redis_version").startswith("8.0."):  # It drops the deadline at its replicas.
                source("HINCRBYFLOAT", key, 1, 0.5)
            source("HGETEX", key, "PERSIST", "FIELDS", 1, 2)
            source("HPEXPIRE", key, 1, "FIELDS", 1, 3)
            return key, size

        hashes = [fill("small", 6), fill("large", 60_000)]
        start_import(self, source, [old]).require_end(1, "troupe upgrade finish", "Nothing was written")
        follow(self, source, [node]).kill()
        hashes += [fill("later", 6), fill("larger", 2000)]
        start_import(self, source, [node], "--finish").require_end(0)
        for key, size in hashes:
            node("RESTORE", "copy", 0, source("DUMP", key), "REPLACE")
            for ours in key, "copy":
                for read, *words in ("HPEXPIRETIME", "FIELDS", size, *range(size)), ("HMGET", *range(size)):
                    self.assertTrue(source(read, key, *words) == node(read, ours, *words), (read, key, ours))


class Limits(Case):
    def test_a_large_bitmap_can_be_changed_or_is_refused_at_once(self):
        source, [node], [old] = self.source(), self.cluster(1, level=3), self.cluster(1)
        bit = 17 * 8 << 20
        source("SETBIT", "seen", bit, 1)
        start_import(self, source, [old]).require_end(1, '"seen"', "troupe upgrade finish", "Nothing was written")
        follow(self, source, [node]).kill()
        source.ask_all(0, [("SETBIT", "seen", bit - 1, 1), ("BITFIELD", "seen", "SET", "u8", bit + 8, 7),
                           ("SETRANGE", "seen", 18 << 20, "x"), ("APPEND", "seen", "y")])
        start_import(self, source, [node], "--finish").require_end(0)
        self.require_equal(source, node)

    def test_commands_beyond_the_limits_of_a_node_arrive_in_pieces(self):
        source = self.source()
        [node] = self.cluster(1, "--max-argument-size", "1MiB", "--max-command-size", "1MiB", level=3)
        follow(self, source, [node]).kill()
        large, half = os.urandom(1_200_000), os.urandom(600_000)
        source.ask_all(3, [("MULTI",), ("SET", "a", half), ("SET", "b", half), ("RPUSH", "list", large, "x"),
                           ("INCR", "n"), ("EXEC",), ("MSET", "c", half, "d", half), ("XADD", "s", "*", "f", large)])
        source("RESTORE", "copy", 3_600_000, source("DUMP", "list", database=3))
        source("RPUSH", "zeros", *[bytes(100)] * 20_000)
        source("RESTORE", "packed", 0, source("DUMP", "zeros"))
        relay = Relay(self, node)
        relay.drops = lambda sent: b"RPUSH" in sent
        interrupted = start_import(self, source, [relay])
        wait_for(lambda: node("KEYS", "troupe-import:*", database=3), "the first piece")
        interrupted.kill()
        start_import(self, source, [node], "--finish").require_end(0)
        self.require_equal(source, node)

    def test_a_staged_command_is_checked_like_any_other(self):
        [node] = self.cluster(1, level=3)
        node("TROUPE", "IMPORT", "BEGIN", 5)
        lists = {"good": [b"\4INC", b"R\1n"], "cut": [b"\4INC"], "script": [b"\4EVAL\1x\0010"]}
        words = [word for key, pieces in lists.items() for word in (0, 2 + len(pieces), "RPUSH", key, *pieces)]
        node("TROUPE", "IMPORT", "APPLY", 5, 1, "", *words)

        def apply(*keys):
            words = (word for key in keys for word in (0, 2, "STAGED", key))
            return node("TROUPE", "IMPORT", "APPLY", 5, 2, "", *words)

        for keys in ["none"], ["cut"], ["script"], ["good", "good"]:
            self.assertRaisesRegex(redis.ResponseError, "nothing was done", apply, *keys)
        apply("good")
        self.assertEqual(node("GET", "n"), b"1")


class PromotedReplica(Case):
    def test_the_stream_of_a_replica_goes_on_in_its_database_and_after_its_promotion(self):
        master, [node] = self.source(), self.cluster(1)
        replica = self.source("--replicaof", "127.0.0.1", master.port)
        wait_for(lambda: replica.info("master_link_status") == "up", "the replica")
        master("INCR", "n", database=5)
        wait_for(lambda: replica("EXISTS", "n", database=5), "the write")
        importer = follow(self, replica, [node])
        master("INCR", "n", database=5)
        wait_for(lambda: node("GET", "n", database=5) == b"2", "the write")
        master.kill()
        wait_for(lambda: replica.info("master_link_status") == "down", "the replica")
        importer.wait_for_line("has lost its master")
        replica("REPLICAOF", "NO", "ONE")
        replica("INCR", "n", database=5)
        wait_for(lambda: node("GET", "n", database=5) == b"3", "the write")
        importer.kill()
        start_import(self, replica, [node], "--finish").require_end(0)
        self.require_equal(replica, node)

    def test_writes_that_the_promoted_replica_lacks_end_the_import(self):
        master, [node] = self.source(), self.cluster(1)
        replica = self.source("--replicaof", "127.0.0.1", master.port)
        wait_for(lambda: replica.info("master_link_status") == "up", "the replica")
        follow(self, master, [node])
        replica("REPLICAOF", "NO", "ONE")
        master("SET", "late", 1)
        wait_for(lambda: node("EXISTS", "late"), "the write")
        start_import(self, replica, [node]).require_end(
            1, "lacks writes that the cluster has", "troupe backup", "must begin again")


class Secured(Case):
    def test_each_side_has_its_own_authority_and_password(self):
        for side in "theirs", "ours":
            self.troupe("cert", "init", "--dir", side).require_end(0)
            self.troupe("cert", "node", "--dir", side, "--id", 1, "--hosts", "127.0.0.1").require_end(0)
            self.troupe("cert", "client", "--dir", side, "--name", "ops").require_end(0)
            (self.folder / side / "password").write_text(f"{side}-secret\n")
            (self.folder / side / "password").chmod(0o600)

        def access(side):
            files = self.folder / side
            return dict(password=f"{side}-secret", ssl=True, ssl_ca_certs=str(files / "ca.crt"),
                        ssl_certfile=str(files / "ops.crt"), ssl_keyfile=str(files / "ops.key"))

        source = self.source("--tls-cert-file", "theirs/node-1.crt", "--tls-key-file", "theirs/node-1.key",
                             "--tls-ca-cert-file", "theirs/ca.crt", "--requirepass", "theirs-secret",
                             port_flag="--tls-port", **access("theirs"))
        nodes = self.cluster(1, "--tls-cert", "ours/node-1.crt", "--tls-key", "ours/node-1.key", "--tls-ca",
                             "ours/ca.crt", "--password-file", "ours/password", **access("ours"))
        source("ACL", "SETUSER", "mover", "on", ">theirs-secret", "+info", "+psync", "+replconf")
        source("SET", "k", os.urandom(300_000))
        ours = ["--tls-ca", "ours/ca.crt", "--password-file", "ours/password"]
        start_import(self, source, nodes, *ours).require_end(4, "--from-tls-ca")
        start_import(self, source, nodes, *ours, "--from-tls-ca", "ours/ca.crt").require_end(4, "TLS")
        tls = ["--from-tls-ca", "theirs/ca.crt", "--from-tls-cert", "theirs/ops.crt", "--from-tls-key",
               "theirs/ops.key"]
        start_import(self, source, nodes, *ours, *tls).require_end(1, "NOAUTH", "--from-password-file")
        flags = [*ours, *tls, "--from-user", "mover", "--from-password-file", "theirs/password"]
        importer = follow(self, source, nodes, *flags)
        source("CLIENT", "KILL", "TYPE", "replica")
        source("APPEND", "k", os.urandom(300_000))
        importer.wait_for_line("resumed at offset")
        start_import(self, source, nodes, *flags, "--finish").require_end(0)
        self.require_equal(source, nodes[0])


if __name__ == "__main__":
    unittest.main()
