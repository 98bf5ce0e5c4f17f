"""A backup comes back: under its memory limit, with its settings, and at the feature level of a new cluster."""
import contextlib
import itertools
import re
import shutil
import time
import unittest

import redis.crc

from servers import NEWEST_LEVEL, Case, Process, Relay, free_port, wait_for

SETTINGS = {"maxmemory-policy": "allkeys-lfu", "notify-keyspace-events": "AKEn", "stream-node-max-entries": "7"}


def data_bytes(node):
    fields = dict(re.findall(r"(\w+):(\d+)\r", node("INFO", "memory").decode()))
    return int(fields["used_memory"]) - int(fields["mem_not_counted_for_evict"])


def fill(node, prefix, count, *options):
    node.ask_all(0, [("SET", f"{prefix}{number}", "v" * 1000, *options) for number in range(count)])


def back_up(case, node):
    (case.folder / "saved.rdb").unlink(missing_ok=True)
    case.troupe("backup", "--at", node.address, "saved.rdb").require_end(0)


def restore(case, node, *flags):
    return case.troupe("restore", "saved.rdb", "--at", node.address, *flags)


def cache(case, policy, *flags, size=1):
    return case.cluster(size, "--max-memory", "8MiB", "--max-memory-policy", policy, *flags, level=NEWEST_LEVEL)


def count_in(output, words):
    found = re.search(words + r" (\d+) key", output)
    return int(found[1]) if found else 0


def flag_of(node, name):
    return node.arguments.index(name) + 1


def found_anew(case, nodes, *flags):
    """Stops the nodes, and replaces their directories with restored ones. Returns the output."""
    directories = [each.arguments[flag_of(each, "--data")] for each in nodes]
    for node, directory in zip(nodes, directories):
        node.kill()
        shutil.rmtree(case.folder / directory)
    return case.troupe("restore", "saved.rdb", *(f"--data={each}" for each in directories), *flags).require_end(0)


def start(nodes, most_level, level):
    for each in nodes:
        each.kill()
        each.arguments[flag_of(each, "--max-feature-level")] = str(most_level)
        each.start()
    for each in nodes:
        wait_for(lambda: each("DEL", "none") == 0 and each.info("raft_feature_level") == str(level), f"level {level}")


class RestoredLimit(Case):
    def fill_with_all_types(self, node):
        fill(node, "session:", 4000, "EX", 9000)
        for number in range(0, 4000, 500):
            node.ask_all(0, [command for i in range(number, number + 500) for key in (i // 4, "large") for command in [
                ("RPUSH", f"l{key}", "e" * 90), ("SADD", f"s{key}", f"{i:90}"), ("HSET", f"h{key}", i, "e" * 90),
                ("ZADD", f"z{key}", i, f"{i:90}"), ("XADD", f"x{key}", "*", "f", "e" * 90)]])

    def test_what_fitted_under_a_limit_restores_under_it(self):
        [source] = self.cluster(1, level=NEWEST_LEVEL)
        self.fill_with_all_types(source)
        back_up(self, source)
        time.sleep(1)
        limit = data_bytes(source) + 1
        for size, flags in (1, []), (3, ["--sharded"]):
            node = self.cluster(size, "--max-memory", f"{limit}B", *flags, level=NEWEST_LEVEL)[0]
            restore(self, node).require_end(0)
            self.assertEqual(node("DBSIZE"), source("DBSIZE"))
        [node] = self.cluster(1, "--max-memory", f"{limit * 99 // 100}B", level=NEWEST_LEVEL)
        restore(self, node).require_end(1, "maxmemory", "Nothing was written")
        source("CONFIG", "SET", "maxmemory", limit * 110 // 100)
        restore(self, source, "--replace").require_end(0)

    def test_a_store_that_was_filled_until_it_refused(self):
        [node] = self.cluster(1, "--max-memory", "8MiB", level=NEWEST_LEVEL)
        with self.assertRaisesRegex(Exception, "maxmemory"):
            node.ask_all(0, [("SET", f"{number:4}", "v" * 1000) for number in range(9000)])
        keys = node("DBSIZE")
        back_up(self, node)
        node("FLUSHALL")
        restore(self, node).require_end(0, f"restored {keys} keys")

    def test_an_import_needs_only_the_live_bytes(self):
        source, [node] = self.source(), self.cluster(1, "--max-memory", "8MiB", level=NEWEST_LEVEL)
        words = ["import", "--from", source.address, "--at", node.address, "--finish"]
        fill(source, "a", 7600)
        source("SET", "more", "v" * 300_000)
        self.troupe(*words).require_end(1, "maxmemory", "Nothing was written")
        source("DEL", "more")
        self.stop_clients()
        self.troupe(*words).require_end(0)
        self.assertEqual(node("DBSIZE"), 7600)


class RestoredShards(Case):
    def test_the_keys_of_a_shard_travel_together(self):
        source, nodes = self.source("--dbfilename", "saved.rdb"), self.cluster(3, "--sharded", level=NEWEST_LEVEL)
        source("DEBUG", "POPULATE", 9000)
        source("SET", "key:1", "other", database=3)
        source("SAVE")
        relay, longest = Relay(self, nodes[0]), [b""]
        relay.drops = lambda sent: longest.append(max(longest.pop(), sent, key=len))
        restore(self, relay).require_end(0, "restored 9001 keys")
        shards = [redis.crc.key_slot(key) // 64 for key in re.findall(rb"key:\d+", longest[0])[-9000:]]
        self.assertEqual(len(list(itertools.groupby(shards))), len(set(shards)))
        self.assertEqual({each // 64 for each in shards[:1000]}, {0, 1, 2, 3})
        self.require_equal(source, nodes[1])


class RestoredCache(Case):
    def test_an_empty_cache_takes_what_it_can_hold(self):
        [source] = self.cluster(1, level=NEWEST_LEVEL)
        fill(source, "lasting", 4000)
        fill(source, "page", 8000, "EX", 9000)
        source("SET", "huge", "v" * (8 << 20), "EX", 9000)
        back_up(self, source)
        for policy, size, flags in ("allkeys-lru", 1, []), ("volatile-lru", 1, []), ("allkeys-lru", 3, ["--sharded"]):
            node = cache(self, policy, *flags, size=size)[0]
            output = restore(self, node).require_end(0, "raise maxmemory")
            self.assertEqual(count_in(output, "restored") + count_in(output, "left out"), 12001)
            self.assertGreater(node("DBSIZE"), 6500)
            if size == 1:  # A data group may evict just below 95 %.
                self.assertEqual(node("DBSIZE"), count_in(output, "restored"), output)
            self.assertEqual(len(node("KEYS", "lasting*")) == 4000, policy == "volatile-lru")
            restore(self, node, "--replace").require_end(1, "An empty cache", "Nothing was written")
        fill(source, "lasting", 8000)
        back_up(self, source)
        restore(self, cache(self, "volatile-lru")[0]).require_end(1, "without a time to live", "Nothing was written")

    def test_a_sharded_cache_takes_its_own_backup_whole(self):
        source = self.cluster(3, "--sharded", level=NEWEST_LEVEL)[0]
        fill(source, "page", 7100)  # That is 92 % of the limit. The file has one shard after the other.
        back_up(self, source)
        node = cache(self, "allkeys-lru", "--sharded", size=3)[0]
        output = restore(self, node).require_end(0)
        self.assertEqual(node("DBSIZE"), 7100, output)

    def test_eviction_leaves_no_key_in_part(self):
        [source], (node, _) = self.cluster(1, level=NEWEST_LEVEL), cache(self, "allkeys-random", size=2)
        source.ask_all(0, [("RPUSH", "list", "e" * 10_000)] * 4000)
        back_up(self, source)
        node("CONFIG", "SET", "maxmemory", "1gb")  # The restore does not see the other node's limit.
        restore(self, node).require_end(0, "has evicted")
        self.assertEqual(node("LLEN", "list"), 0)


class RestoredSettings(Case):
    def test_a_running_cluster_keeps_its_own_and_differences_are_named(self):
        for size, flags in (1, []), (3, ["--sharded"]):
            source = self.cluster(size, *flags, level=NEWEST_LEVEL)[0]
            [node] = self.cluster(1, level=NEWEST_LEVEL)
            changed = list(SETTINGS.items())[:2]
            source.ask_all(0, [("CONFIG", "SET", *each) for each in changed])
            back_up(self, source)
            Process(self, ["redis-check-rdb", "saved.rdb"]).require_end(0)
            output = restore(self, node).require_end(0)
            self.assertEqual(re.findall(r'CONFIG SET (\S+) "(.*)"', output), changed)
            self.assertEqual(node.info("maxmemory_policy"), "noeviction")
            self.assertNotIn("CONFIG SET", restore(self, node, "--keys-only").require_end(0))
            self.assertNotIn("CONFIG SET", restore(self, source).require_end(0))

    def test_a_new_cluster_gets_them_at_the_lowest_level(self):
        [node] = self.cluster(1, level=NEWEST_LEVEL)
        for (name, value), level in zip(SETTINGS.items(), (3, 2, 2)):
            default = node("CONFIG", "GET", name)
            node("CONFIG", "SET", name, value)
            changed = node("CONFIG", "GET", name)
            back_up(self, node)
            self.assertIn(f"need feature level {level}", found_anew(self, [node]))
            start([node], level, level)
            self.assertEqual(node("CONFIG", "GET", name), changed)
            self.assertIn("need feature level 1", found_anew(self, [node], "--keys-only"))
            start([node], 4, 4)
            self.assertEqual(node("CONFIG", "GET", name), default)

    def test_an_unknown_one_is_left_out(self):
        name = b"troupe-setting:later"
        (self.folder / "saved.rdb").write_bytes(b"REDIS0010\xfa%c%s\x03yes\xff" % (len(name), name) + bytes(8))
        self.troupe("restore", "saved.rdb", "--data", "new").require_end(0, 'later "yes"', "left out")


class RestoredUsers(Case):
    LOGINS = ("gone", "leaked"), ("app", "leaked"), ("app", "fresh")

    def save(self, node):
        for name in "gone", "app":
            node("ACL", "SETUSER", name, "on", ">leaked", "~*", "+@all")
        node("SET", "key", "saved")
        back_up(self, node)

    def working(self, node):
        def works(name, password):
            with contextlib.suppress(redis.RedisError), redis.Redis("127.0.0.1", node.port, username=name,
                                                                    password=password) as client:
                return client.ping()
        return [" ".join(each) for each in self.LOGINS if works(*each)]

    def test_revoked_logins_come_back_only_by_their_flag(self):
        [node] = self.cluster(1, level=6)
        self.save(node)
        for flags, logins in [([], ["app fresh"]), (["--replace"], ["app fresh"]), (["--keys-only"], ["app fresh"]),
                              (["--users"], ["gone leaked", "app fresh"]),
                              (["--users-only"], ["gone leaked", "app fresh"]),
                              (["--users", "--replace"], ["gone leaked", "app leaked"])]:
            node.ask_all(0, [("ACL", "DELUSER", "gone"), ("ACL", "SETUSER", "app", "resetpass", ">fresh")])
            node("FLUSHALL")
            output = restore(self, node, *flags).require_end(0)
            self.assertEqual((self.working(node), node("EXISTS", "key")), (logins, "--users-only" not in flags))
            self.assertEqual('"app", "default", "gone"\nto add ' in output, flags in ([], ["--replace"]), output)
        restore(self, node, "--users").require_end(1, "--users-only", "Nothing was written")
        restore(self, node, "--users-only").require_end(0, "kept as the cluster had them")
        restore(self, node, "--users", "--keys-only").require_end(2, "give one of the two")

    def test_only_a_cluster_that_never_changed_a_user_needs_no_flag(self):
        self.save(self.cluster(1, level=NEWEST_LEVEL)[0])
        for shape, level in ((1,), 1), ((3, "--sharded"), 6):
            node = self.cluster(*shape, level=level)[0]
            for run in range(6):  # No run may keep one of the few places for backups.
                restore(self, node, "--replace").require_end(0)
                self.assertEqual(self.working(node), ["gone leaked", "app leaked"] if run == 0 else [])
                node("ACL", "DELUSER", "gone", "app")
            restore(self, node, "--replace").require_end(0, "left out the backup's users")

    def test_a_user_without_administration_restores_the_keys(self):
        [node] = self.cluster(1, level=NEWEST_LEVEL)
        self.save(node)
        node("ACL", "SETUSER", "filler", "on", "nopass", "~*", "+@all", "-@admin")
        restore(self, node, "--user", "filler", "--replace").require_end(0, "left out the backup's users")
        restore(self, node, "--user", "filler", "--replace", "--users").require_end(1, "Nothing was written")

    def test_a_change_during_the_restore_counts(self):
        self.save(self.cluster(1, level=NEWEST_LEVEL)[0])
        [node] = self.cluster(1, level=NEWEST_LEVEL)
        relay = Relay(self, node)
        relay.drops = lambda sent: b"saved" in sent and not node("ACL", "SETUSER", "new")
        restore(self, relay).require_end(0, "left out the backup's users")
        self.assertEqual(self.working(node), [])


class RestoredLevel(Case):
    def test_only_the_first_start_raises_it(self):
        nodes = self.cluster(3, level=NEWEST_LEVEL)
        back_up(self, nodes[0])
        self.assertIn("need feature level 1", found_anew(self, nodes))
        for each in nodes:  # A refused start is not the first.
            wrong = list(each.arguments)
            wrong[flag_of(each, "--peers")] += f",4=127.0.0.1:{free_port()}"
            Process(self, wrong).require_end(5, "no member")
        start(nodes, 3, 3)
        for each in nodes:  # Release 0.2 leaves the mark behind.
            (self.folder / each.arguments[flag_of(each, "--data")] / "restored").touch()
        start(nodes, 4, 3)
        time.sleep(1)
        self.assertEqual(nodes[0].info("raft_feature_level"), "3")


if __name__ == "__main__":
    unittest.main()
