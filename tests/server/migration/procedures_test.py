"""The manual's procedures on real servers, and the warnings that an operator gets on the way."""
import pathlib
import re
import secrets
import shlex
import unittest

import redis
import redis.sentinel

from import_test import follow, start_import
from replay_test import unpack
from servers import NEWEST_LEVEL, PATIENCE, PROGRAM, SOURCE, Case, Process, Server, free_port, wait_for
from stored_clusters import listing
from writes import LIBRARY, Writer

MANUAL = pathlib.Path(__file__).resolve().parents[3] / "docs/operate"


def commands_in(page, heading):
    """Returns the command lines between a heading and the next one."""
    text = (MANUAL / page).read_text().split(f"# {heading}\n")[1].split("\n#")[0]
    return re.findall(r"^ {4,}(?:\$ )?((?:troupe|redis-cli|>>>|>) .*)", text, re.M)


def start_line(case, line, replacements):
    words = shlex.split(re.sub("|".join(replacements), lambda found: str(replacements[found[0]]), line), comments=True)
    return Process(case, [PROGRAM, *words[1:]] if words[0] == "troupe" else [words[0], "-e", *words[1:]])


def directory_of(node):
    return f"data-{node.port}"


class UnderSentinel(Case):
    DOWN_AFTER_MS = 5000

    def setUp(self):
        super().setUp()
        [self.node] = self.cluster(1, level=NEWEST_LEVEL)
        self.master = self.source()
        self.replica = self.source("--replicaof", "127.0.0.1", self.master.port)
        wait_for(lambda: self.replica.info("master_link_status") == "up", "the replica")
        self.sentinels = [self.start_sentinel() for _ in range(3)]
        wait_for(lambda: self.seen("num-other-sentinels") == ["2"] * 3, "the sentinels to meet")
        sentinels = redis.sentinel.Sentinel([("127.0.0.1", each.port) for each in self.sentinels])
        self.service = sentinels.master_for("mymaster", socket_timeout=PATIENCE)
        self.marker = secrets.token_hex(8)

    def start_sentinel(self):
        port = free_port()
        file = self.folder / f"{port}.conf"
        file.write_text(f"bind 127.0.0.1\nport {port}\nsentinel monitor mymaster 127.0.0.1 {self.master.port} 2\n"
                        f"sentinel down-after-milliseconds mymaster {self.DOWN_AFTER_MS}\n")
        return Server(self, port, [SOURCE, file, "--sentinel"], {})

    def seen(self, field):
        replies = [each("SENTINEL", "MASTER", "mymaster") for each in self.sentinels]
        return [each[each.index(field.encode()) + 1].decode() for each in replies]

    def run_step(self, line):
        names = {"26379": None, "6379": self.master.port, **dict.fromkeys(["7001", "7002", "7003"], self.node.port)}
        if line.startswith(">>>"):
            self.service.set(line.split('"')[1], self.marker)
        elif " get " in line:
            wait_for(lambda: self.marker in start_line(self, line, names).require_end(0), "the marker")
        elif line.startswith("troupe") and "--finish" not in line:
            start_line(self, line, names).wait_for_line("following the source's writes")
        else:
            for each in self.sentinels if "26379" in line else self.sentinels[:1]:
                start_line(self, line, {**names, "26379": each.port}).require_end(0)

    def require_no_failover(self):
        for each in self.sentinels:
            self.assertNotIn("+sdown master", each.output())
        self.assertEqual(self.replica.info("role"), "slave")

    def test_a_long_pause_causes_no_failover_and_can_be_called_off(self):
        *steps, finish = commands_in("import.md", "From a serving Redis")
        for line in steps:
            orders = self.service.incr("orders")
            self.run_step(line)

        def has_outlasted_the_old_limit():
            self.require_no_failover()
            return min(map(int, self.seen("last-ping-sent"))) > self.DOWN_AFTER_MS + 2000
        wait_for(has_outlasted_the_old_limit, "pings that the pause holds up")
        self.run_step(finish)
        self.assertEqual(self.node("MGET", "orders", "import-marker"), [b"%d" % orders, self.marker.encode()])
        unpause, restore_limit = commands_in("import.md", "Call the switch off")
        self.run_step(unpause)
        wait_for(lambda: max(map(int, self.seen("last-ok-ping-reply"))) < 2000, "replies to the pings")
        self.run_step(restore_limit)
        self.assertEqual(self.service.incr("orders"), orders + 1)
        self.assertEqual(self.seen("down-after-milliseconds"), [str(self.DOWN_AFTER_MS)] * 3)
        self.require_no_failover()

    def test_the_marker_does_not_arrive_after_a_failover(self):
        importer = follow(self, self.master, [self.node])
        wait_for(lambda: self.sentinels[0]("SENTINEL", "FAILOVER", "mymaster"), "a replica to promote")
        wait_for(lambda: self.seen("port") == [str(self.replica.port)] * 3, "the failover")
        self.service.set("import-marker", self.marker)
        importer.require_end(1)
        self.assertEqual([each("EXISTS", "import-marker") for each in (self.replica, self.node)], [1, 0])


class AcrossSlots(Case):
    def write(self, source, node, *commands):
        marker = secrets.token_hex(8).encode()
        source.ask_all(0, [*commands, ("SET", "marker", marker)])
        wait_for(lambda: node("GET", "marker") == marker, "the writes")

    def test_each_run_warns_until_the_import_begins_anew(self):
        source, nodes = self.source(), self.cluster(3, "--sharded", level=NEWEST_LEVEL)
        first = follow(self, source, nodes)
        self.write(source, nodes[0], ["MULTI"], ["SET", "{u}a", 1], ["SET", "{u}b", 1], ["EXEC"],
                   ["MULTI"], ["INCR", "a"], ["INCR", "a"], ["EXEC"], ["SET", "b", 1], ["DEL", "b", "{u}b"])
        self.assertNotIn("warning", first.output())
        self.write(source, nodes[0], ["MULTI"], ["DEL", "a"], ["DEL", "{u}a"], ["EXEC"])
        self.assertIn('"a","{u}a" at once. Unless they expired', first.output())
        self.write(source, nodes[0], ["EVAL", "redis.call('incr', 'x') redis.call('incr', 'y')", 0])
        self.assertIn('across slots, with the keys "x","y"', first.output())

        second = follow(self, source, nodes, "--flush")
        job = ["MULTI"], ["SADD", "all queues\n", "q"], ["LPUSH", "queue:q", "job"], ["EXEC"]
        self.write(source, nodes[0], *job, *job)
        second.wait_for_line("switching is safe")  # So no later run reads the transactions again.
        self.assertEqual(second.output().count("warning"), 1)
        second.kill()
        warning, end = start_import(self, source, nodes, "--finish").require_end(0).splitlines()[-2:]
        self.assertIn(r'"all\x20queues\x0a","queue:q". It is imported, but your clients will get CROSSSLOT', warning)
        self.assertIn("Move the clients now", end)
        self.require_equal(source, nodes[0])

    def test_an_unsharded_cluster_needs_no_warning(self):
        source, nodes = self.source(), self.cluster(1, level=NEWEST_LEVEL)
        first = follow(self, source, nodes)
        self.write(source, nodes[0], ["MULTI"], ["INCR", "a"], ["INCR", "b"], ["EXEC"])
        self.assertNotIn("slot", start_import(self, source, nodes, "--finish").require_end(0) + first.output())


class LockedOut(Case):
    def walk_back(self, mistake, *flags, **access):
        old = self.cluster(3, *flags, level=NEWEST_LEVEL, **access)
        old[0].ask_all(0, [("SET", number, "paid", "EX", 9000) for number in range(300)])
        old[0]("FUNCTION", "LOAD", LIBRARY.format(1, 1))
        old[0]("ACL", "SETUSER", "app", "on", ">known", "~*", "+get")
        old[0]("ACL", "SETUSER", "ops", "on", ">forgotten", "~*", "+@all")
        contents = old[0].contents()
        old[0]("ACL", "SETUSER", "default", *mistake)
        self.assertRaises(redis.RedisError, redis.Redis("127.0.0.1", old[0].port, **access).get, 7)
        for each in old:
            each.kill()
        new = self.cluster(3, *flags, level=NEWEST_LEVEL, **access)
        (self.folder / "ops.password").write_text("PASSWORD\n")
        names = {"7001": new[0].port, **{f"/mnt/node-{i}": directory_of(each) for i, each in enumerate(old, 1)}}
        for line in commands_in("disaster.md", "Nobody can log in"):
            if line.startswith("> "):
                new[0](*line.split()[1:])
            elif line.startswith("troupe"):
                start_line(self, line, names).require_end(0)
        new[1].access, new[1].clients = {"username": "ops", "password": "PASSWORD"}, {}
        self.assertEqual(new[1].contents(), contents)
        self.assertEqual(redis.Redis("127.0.0.1", new[2].port, username="app", password="known").get(7), b"paid")
        new[1]("ACL", "SETUSER", "default", "on", "resetpass", ">new")
        self.assertEqual(redis.Redis("127.0.0.1", new[1].port, password="new").get(7), b"paid")

    def test_default_is_off(self):
        self.walk_back(["off"])

    def test_default_is_off_with_shards(self):
        self.walk_back(["off"], "--sharded")

    def test_all_passwords_are_forgotten(self):
        (self.folder / "password").write_text("first\n")
        self.walk_back(["resetpass", ">forgotten"], "--password-file", "password", password="first")


class BackupOfDisks(Case):
    def test_it_holds_snapshot_and_log_and_a_possible_loss_needs_consent(self):
        old = self.cluster(3, "--snapshot-log-entries", 100, level=NEWEST_LEVEL)
        [new] = self.cluster(1, level=NEWEST_LEVEL)
        writer = Writer(old[0], 1)
        for _ in range(30):
            writer.play_round()
        for database in range(16):  # Some keys would expire before the comparison.
            old[0].ask_all(database, [("PERSIST", key) for key in old[0]("KEYS", "*", database=database)])
        wait_for(lambda: old[0]("INCR", "n") and list(self.folder.glob(directory_of(old[0]) + "/**/snapshots/*")),
                 "a snapshot")
        old[0]("EVAL", "redis.call('setrange', 'large', 2000000, 'end')", 0)
        contents = old[0].contents()
        disks = [directory_of(each) for each in old[:2]]
        self.troupe("recover", "--to-backup", "f.rdb", *disks).require_end(5, "stop that node first")
        for each in old:
            each.kill()
        self.troupe("recover", "--to-backup", "f.rdb", disks[0]).require_end(4, "--accept-loss")
        self.troupe("recover", "--to-backup", "f.rdb", *disks).require_end(0)
        self.troupe("recover", "--to-backup", "f.rdb", *disks).require_end(1, "is not overwritten")
        self.troupe("restore", "f.rdb", "--at", new.address).require_end(0)
        self.assertEqual(new.contents(), contents)
        self.troupe("recover", "--to", "new", *disks).require_end(0)
        self.troupe("recover", "--to-backup", "g.rdb", *disks).require_end(4, "a new cluster was made")
        self.troupe("recover", "--to-backup", "g.rdb", *disks, "--accept-loss").require_end(0)

    def test_an_older_cache_keeps_its_evictions(self):
        stored, [new] = unpack(self, "evicting"), self.cluster(1, level=NEWEST_LEVEL)
        self.troupe("recover", "--to-backup", "f.rdb", stored / "1", stored / "2").require_end(0)
        self.troupe("restore", "f.rdb", "--at", new.address).require_end(0)
        self.assertEqual(listing(new), (stored / "contents.txt").read_text().splitlines())

    def test_the_disks_of_another_program_give_no_empty_backup(self):
        for name in "locks-1", "locks-2":
            stored = unpack(self, name)
            self.troupe("recover", "--to-backup", "f.rdb", stored / "1", stored / "2").require_end(5, "use --to NEW")
            self.assertFalse((self.folder / "f.rdb").exists())


class OverriddenLimit(Case):
    def check_new_disks(self, flags, recovery):
        nodes = self.cluster(3, "--max-memory", "32MiB", *flags, level=NEWEST_LEVEL)
        at = "--at", nodes[0].address, "--timeout", "120s"
        add = "member", "add", 4, f"127.0.0.1:{free_port()}", *at
        self.assertNotIn("memory", self.troupe(*add).require_end(0))
        nodes[1]("CONFIG", "SET", "maxmemory", "64mb")
        note = "CONFIG SET maxmemory (64 MiB) overrides --max-memory (32 MiB) at node 2"
        wait_for(lambda: note in self.troupe("status", *at).require_end(0), "the report of node 2")
        for command in add, ("member", "replace", 3, *at):
            self.troupe(*command).require_end(0, "a new disk lacks the limit", note)
        for each in nodes:
            each.kill()
        output = self.troupe("recover", *recovery, *map(directory_of, nodes[:2])).require_end(0)
        self.assertEqual(re.findall(r"overrides the flag in (\S+),.* (\S+)", output),
                         [(directory_of(nodes[1]), "64MiB")])

    def test_add_replace_and_recover_name_it(self):
        self.check_new_disks([], ["--to", "new"])

    def test_they_name_it_with_shards(self):
        self.check_new_disks(["--sharded"], ["--to-backup", "f.rdb", "--accept-loss"])


if __name__ == "__main__":
    unittest.main()
