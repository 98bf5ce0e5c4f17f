"""Newer server commands, the sentinel port, and the cluster port of a cluster without shards."""
import pathlib
import re
import unittest

import redis

from servers import NEWEST_LEVEL, PATIENCE, PROGRAMS, Case, Process, wait_for
from writes import LIBRARY

CLUSTER, SENTINEL = "--cluster-client", "--sentinel-client"


def connect(node, flag):
    """Returns a function that sends a command on one connection, and returns the reply or the error as text."""
    line = redis.Connection("127.0.0.1", node.ports[flag], socket_timeout=PATIENCE, decode_responses=True)

    def ask(*words):
        line.send_command(*words)
        try:
            return line.read_response()
        except redis.ResponseError as error:
            return str(error)
    return ask


def leader_first(nodes):
    leader = wait_for(lambda: next((each for each in nodes if each.info("raft_role") == "leader"), None), "a leader")
    return [leader, *(each for each in nodes if each is not leader)]


class ClientPort(Case):
    def test_an_option_without_effect_logs_one_warning(self):
        [node] = self.cluster(1, level=3)
        for factor in 5, 6:
            node("CONFIG", "SET", "lfu-log-factor", factor, "hz", 50, "maxmemory-samples", 5, "slave-priority", 0)
        node("CLIENT", "NO-EVICT", "ON")
        node.wait_for_line('option="CLIENT')
        self.assertEqual(re.findall('option_ignored option="(.*?)"', node.output()),
                         ["CONFIG SET lfu-log-factor", "CONFIG SET replica-priority", "CLIENT NO-EVICT"])

    def test_a_default_that_troupe_does_not_follow_logs_a_warning_too(self):
        [node] = self.cluster(1)
        node("CONFIG", "SET", "cluster-require-full-coverage", "yes", "slave-read-only", "yes")
        node("CONFIG", "SET", "locale-collate", "de_DE")
        node.wait_for_line("SET locale-collate\" ")
        self.assertEqual(re.findall('option_ignored option="CONFIG SET (.*?)"', node.output()),
                         ["cluster-require-full-coverage", "replica-read-only", "locale-collate"])

    def test_a_node_that_restarts_without_a_quorum_blames_no_upgrade_and_no_founding(self):
        for shape in [], ["--sharded"]:
            node, *others = self.cluster(3, "--client-deadline", "1s", *shape, level=NEWEST_LEVEL)
            for each in node, *others:
                each.kill()
            node.start()
            wait_for(lambda: node("PING"), "the node")
            self.assertRaisesRegex(redis.ResponseError, "^CLUSTERDOWN", node, "SUBSCRIBE", "news")
            self.troupe("status", "--at", node.address).require_end(3, "or already there")
        self.troupe("shard", "status", "--at", node.address).require_end(3, "until it has caught up with a leader")

    def test_reads_reply_as_redis_7_2_before_the_first_write_of_level_4(self):
        for shape in [1], [3, "--sharded"]:
            nodes = self.cluster(*shape, level=3)
            nodes[0]("ZADD", "z", 0.1, "a")
            for each in nodes:
                each.kill()
                each.arguments[each.arguments.index("--max-feature-level") + 1] = "4"
                each.start()
            self.assertEqual(wait_for(lambda: nodes[0]("ZSCORE", "z", "a"), "the score"), b"0.10000000000000001")
            self.troupe("upgrade", "finish", "--at", nodes[0].address).require_end(0)
            self.assertEqual([each("ZSCORE", "z", "a") for each in nodes], [b"0.1"] * len(nodes))

    def test_it_has_the_server_commands_of_newer_releases(self):
        [node] = self.cluster(1, level=3)
        self.assertEqual(node.info("redis_version"), "7.2.4")
        node("XGROUP", "CREATE", "s", "g", 0, "MKSTREAM")
        node("XGROUP", "CREATECONSUMER", "s", "g", "c")
        self.assertEqual(node("XINFO", "CONSUMERS", "s", "g")[0][-2:], [b"inactive", -1])
        self.assertEqual(node("WAITAOF", 1, 0, 0), [1, 0])
        self.assertEqual(node("MODULE", "LIST"), [])
        self.assertEqual(node("CLIENT", "KILL", "MAXAGE", 9999, "SKIPME", "no"), 0)
        self.assertEqual(node("CONFIG", "GET", "set-max-listpack-entries")[1], b"128")
        self.assertRaises(redis.RedisError, node, "AUTH", "nobody", "wrong")
        self.assertIn(b"entry-id", node("ACL", "LOG")[0])


class DamagedLogs(Case):
    def test_two_of_three_get_a_remedy_that_needs_no_leader(self):
        for shape, log, remedy in ([], "log", "troupe recover"), (["--sharded"], "groups/1", "troupe shard repair 1"):
            nodes = self.cluster(3, *shape, level=NEWEST_LEVEL)
            folders = [self.folder / f"data-{each.port}" for each in nodes[1:]]
            segments = [each / log / "0000000000000001.log" for each in folders]
            wait_for(lambda: all(each.exists() and any(each.read_bytes()[512:1024]) for each in segments), "records")
            for each in nodes:
                each.kill()
            for segment in segments:
                with open(segment, "r+b") as file:
                    file.write(bytes(4096))
            self.troupe("log", "verify", folders[0]).require_end(5, "they repair bad records")
            for each in nodes:
                each.start()
            wait_for(lambda: re.search(f"too many logs[^\"]*{remedy}", nodes[0]("TROUPE", "STATUS").decode()), remedy)


class SentinelPort(Case):
    def test_it_names_the_leader_and_the_other_sentinels_and_has_no_data(self):
        leader, node, other = leader_first(self.cluster(3, level=3, more_ports=[SENTINEL]))
        ask = connect(node, SENTINEL)
        self.assertIn("redis_mode:sentinel", ask("INFO", "server"))
        self.assertEqual(ask("ROLE"), ["sentinel", ["mymaster"]])
        self.assertIn("sentinel", ask("HELLO", 2))
        self.assertIn("unknown command", ask("SET", "k", "v"))
        address = ["127.0.0.1", str(leader.port)]
        wait_for(lambda: ask("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster") == address, "the master")
        ports = {leader.ports[SENTINEL], other.ports[SENTINEL]}
        wait_for(lambda: {int(each[5]) for each in ask("SENTINEL", "SENTINELS", "mymaster")} == ports, "the others")
        self.assertEqual(node.info("redis_mode"), "standalone")


class ClusterPort(Case):
    def test_the_masters_of_shards_together_send_each_event_once(self):
        nodes = self.cluster(3, "--sharded", level=NEWEST_LEVEL, more_ports=[CLUSTER])
        nodes[0]("CONFIG", "SET", "notify-keyspace-events", "KE$")
        keys = [f"key:{number}" for number in range(40)]
        events = sorted([["__keyevent@0__:set", key] for key in keys]
                        + [["__keyspace@0__:" + key, "set"] for key in keys])

        def subscribe(port):
            line = redis.Connection("127.0.0.1", port, socket_timeout=PATIENCE, decode_responses=True)
            line.send_command("PSUBSCRIBE", "__key*")
            line.read_response()
            return line

        def play_round():
            plain = [subscribe(each.port) for each in nodes]
            masters = [subscribe(each.ports[CLUSTER]) for each in nodes]
            nodes[1].ask_all(0, [("SET", key, 1) for key in keys])
            if any(sorted(line.read_response()[2:] for _ in events) != events for line in plain):
                return None  # Some are of an earlier round.
            nodes[1]("PUBLISH", "__keys-end", "end")
            return [each for line in masters for each in iter(lambda: line.read_response()[2:], ["__keys-end", "end"])]

        self.troupe("status", "--at", nodes[0].address, "--wait", "--timeout", "150s").require_end(0)
        self.assertEqual(sorted(wait_for(play_round, "a round without a gap")), events)

    def test_its_state_is_fail_without_a_quorum(self):
        for flags in [], ["--sharded"]:
            nodes = self.cluster(3, "--client-deadline", "2s", *flags, level=3, more_ports=[CLUSTER])
            ask = connect(nodes[0], CLUSTER)

            def shows(*figures):
                return re.findall(r"(?:state|slots_ok|slots_fail):(\w+)", ask("CLUSTER", "INFO")) == list(figures)

            wait_for(lambda: shows("ok", "16384", "0"), "service")
            nodes[1].kill()
            nodes[2].kill()
            wait_for(lambda: shows("fail", "0", "16384"), "the failure")
            nodes[1].start()
            wait_for(lambda: shows("ok", "16384", "0"), "new service")

    def test_the_leader_has_all_slots_and_a_dead_one_stays_listed(self):
        leader, node, other = leader_first(self.cluster(3, level=3, more_ports=[CLUSTER]))
        master, replica = connect(leader, CLUSTER), connect(node, CLUSTER)

        def epoch():
            return int(re.search(r"cluster_current_epoch:(\d+)", replica("CLUSTER", "INFO"))[1])

        wait_for(lambda: [len(each) for each in replica("CLUSTER", "SLOTS")] == [5], "a master and two replicas")
        [[first, last, owner, *_]] = replica("CLUSTER", "SLOTS")
        self.assertEqual((first, last, owner[1]), (0, 16383, leader.ports[CLUSTER]))
        self.assertEqual(master("MSET", "a", 1, "b", 2), "OK")
        self.assertEqual(master("WAIT", 2, 0), 2)
        self.assertIn("connected_slaves:2", master("INFO", "replication"))
        self.assertEqual((len(master("ROLE")[2]), replica("ROLE")[0]), (2, "slave"))
        self.assertEqual(master("CLUSTER", "MYSHARDID"), replica("CLUSTER", "MYSHARDID"))
        self.assertEqual(replica("GET", "a"), f"MOVED 15495 127.0.0.1:{owner[1]}")
        self.assertEqual((replica("READONLY"), replica("MGET", "a", "b")), ("OK", ["1", "2"]))
        self.assertIn("MOVED", replica("DEL", "a"))
        self.assertIn("request_policy:all_shards", master("COMMAND", "INFO", "dbsize")[0][7])
        Process(self, ["redis-cli", "--cluster", "check", f"127.0.0.1:{owner[1]}"]).require_end(0, "All 16384 slots")

        name = master("FUNCTION", "LOAD", LIBRARY.format(1, 1))
        self.assertEqual(master("FUNCTION", "LOAD", LIBRARY.format(1, 1)), name)
        self.assertIn("already exists", master("FUNCTION", "LOAD", LIBRARY.format(1, 2)))
        self.assertRaisesRegex(redis.ResponseError, "already exists", leader, "FUNCTION", "LOAD", LIBRARY.format(1, 1))
        self.assertEqual([master("FUNCTION", "DELETE", name) for _ in range(2)], ["OK", "OK"])

        before = epoch()
        leader.kill()
        heir = leader_first([node, other])[0]
        wait_for(lambda: [each[2][1] for each in replica("CLUSTER", "SLOTS")] == [heir.ports[CLUSTER]], "the heir")
        self.assertGreater(epoch(), before)
        wait_for(lambda: re.search(f":{owner[1]}@.*fail", replica("CLUSTER", "NODES")), "the dead node's line")
        node.kill()
        node.start()
        wait_for(lambda: re.search(f":{owner[1]}@.*fail", connect(node, CLUSTER)("CLUSTER", "NODES")), "it again")

    def test_a_sharded_node_lists_as_many_replicas_as_wait_counts(self):
        ask = connect(self.cluster(3, "--sharded", level=3, more_ports=[CLUSTER])[0], CLUSTER)
        wait_for(lambda: "connected_slaves:1" in ask("INFO", "replication"), "a listed replica")
        self.assertEqual((len(ask("ROLE")[2]), ask("WAIT", 1, 0)), (1, 1))

    def test_its_address_can_be_announced(self):
        [node] = self.cluster(1, "--announce-cluster-client", "db.example:6379", level=3, more_ports=[CLUSTER])
        self.assertEqual(connect(node, CLUSTER)("CLUSTER", "SLOTS")[0][2][:2], ["db.example", 6379])


class Libraries(Case):
    def test_they_find_the_next_leader(self):
        packages = PROGRAMS / "programs/node_modules"
        if not (packages / "installed.json").exists():
            self.skipTest("it needs packages from npm")
        nodes = leader_first(self.cluster(3, level=3, more_ports=[CLUSTER, SENTINEL]))
        script = pathlib.Path(__file__).resolve().with_name("failover.js")
        programs = {name: Process(self, ["env", f"NODE_PATH={packages}", "node", script, name,
                                         *(each.ports[flag] for each in nodes)])
                    for name, flag in {"glide": CLUSTER, "ioredis": CLUSTER, "ioredis-sentinel": SENTINEL}.items()}

        def require_progress():
            for name, each in programs.items():
                goal = nodes[1]("INCRBY", name, 0) + 20
                wait_for(lambda: each.child.poll() is not None or int(nodes[1]("GET", name)) > goal, name)
                self.assertIsNone(each.child.poll(), each.output())

        require_progress()
        nodes[0].kill()
        require_progress()


if __name__ == "__main__":
    unittest.main()
