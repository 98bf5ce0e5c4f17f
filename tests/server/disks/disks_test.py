"""Deleted files, and the causes for which a disk counts as full."""
import concurrent.futures
import os
import resource
import shutil
import subprocess
import unittest

import redis

from servers import NEWEST_LEVEL, Case, free_port, wait_for

LARGE = "v" * 100_000
MANY_SNAPSHOTS = ("--snapshot-log-size", "256KiB")
ONE_HAS_LOST_FILES = "the disk of node 1 has lost files that a restart needs"


def directory(node):
    return node.folder / f"data-{node.port}"


def try_to_remove(path):
    """Returns whether `path` is gone. A running node may create a spare in a directory that was just emptied."""
    shutil.rmtree(path, ignore_errors=True) if path.is_dir() else path.unlink(missing_ok=True)
    return not path.exists()


def delete(node, pattern):
    paths = list(directory(node).glob(pattern))
    assert paths, f"no file matches {pattern}"
    for each in paths:
        wait_for(lambda: try_to_remove(each), f"the removal of {each}")


def busy(cause):
    return f"BUSY {cause}; nothing was done, try again later"


def refusal(node, key="probe", value="v"):
    """Writes, and returns the error BUSY if that is the reply."""
    assert node.child.poll() is None, node.output()
    try:
        node("SET", key, value)
    except redis.ResponseError as error:
        return str(error) if str(error).startswith("BUSY") else None
    return None


def first_refusal(*arguments):
    return wait_for(lambda: refusal(*arguments), "a refusal")


def compact(node, segment="log/0000000000000001.log"):
    wait_for(lambda: node("SET", "large", LARGE) and not (directory(node) / segment).exists(), "a compaction")


def restart_under(node, *command):
    node.kill()
    node.arguments[:0] = command
    node.start()


def await_writes(node):
    for key in range(30):
        wait_for(lambda: node("SET", key, "v"), "a write")


class DeletedFiles(Case):
    def test_writes_stop_while_reads_and_backups_go_on(self):
        for pattern in ("log/*.log", "identity", "log/snapshots", "*"):
            with self.subTest(pattern):
                node, = self.cluster(1, *MANY_SNAPSHOTS, level=NEWEST_LEVEL)
                node("SET", "key", "kept")
                compact(node)
                node.arguments[-1] = "1GiB"  # A further snapshot would replace the deleted ones.
                restart_under(node)
                await_writes(node)
                delete(node, pattern)
                self.assertEqual(first_refusal(node), busy(ONE_HAS_LOST_FILES))
                node.wait_for_line("event=files_missing")
                self.assertEqual(node("GET", "key"), b"kept")
                backup = self.folder / f"backup-{node.port}"
                self.troupe("backup", "--at", node.address, backup).require_end(0)
                self.assertIn(b"kept", backup.read_bytes())
                node.kill()

    def test_emptied_and_replaced_files_count_as_deleted(self):
        for is_replaced in False, True:
            with self.subTest(is_replaced=is_replaced):
                node, = self.cluster(1, level=NEWEST_LEVEL)
                await_writes(node)
                for each in directory(node).glob("log/*.log"):
                    if is_replaced:
                        each.rename(each.with_suffix(".1"))
                    each.write_bytes(b"")
                self.assertEqual(first_refusal(node), busy(ONE_HAS_LOST_FILES))
                self.assertEqual(node("GET", 29), b"v")
                node.kill()

    def test_a_directory_that_goes_under_load_ends_no_node(self):
        node, = self.cluster(1, *MANY_SNAPSHOTS, "--client-deadline", "3s", level=NEWEST_LEVEL)
        compact(node)
        directory(node).rename(self.folder / "moved")
        self.assertEqual(first_refusal(node, "large", LARGE * 8), busy(ONE_HAS_LOST_FILES))
        self.assertTrue(node("GET", "large").startswith(b"vvv"))

    def test_files_that_no_start_needs_may_go(self):
        node, = self.cluster(1, *MANY_SNAPSHOTS, level=NEWEST_LEVEL)
        delete(node, "log/snapshots")
        compact(node)
        wait_for(lambda: node("SET", "large", LARGE) and (directory(node) / "log/spare").exists(), "a spare")
        for name in ("log/spare", "log/reserve", "identity.room"):
            (directory(node) / name).unlink(missing_ok=True)
        compact(node, max(directory(node).glob("log/*.log")))
        self.assertNotIn("event=files_missing", node.output())

    def test_a_leader_hands_over_and_a_majority_stops_writes(self):
        nodes = self.cluster(3, "--client-deadline", "3s", level=NEWEST_LEVEL)
        leader = nodes[int(nodes[0].info("raft_leader_id")) - 1]
        delete(leader, "log/*.log")
        leader.wait_for_line("event=files_missing")
        await_writes(leader)
        for each in nodes:
            if each is not leader:
                delete(each, "log/*.log")
        for each in nodes:
            self.assertIn("lost files that a restart needs", first_refusal(each))
            self.assertEqual(wait_for(lambda: each("GET", 29), "a read"), b"v")

    def test_a_leader_that_must_read_a_deleted_segment_waits_for_it(self):
        little_in_memory = "--log-window", "1MiB", "--max-in-flight", "1MiB"  # A replicator holds entries, too.
        *others, late = self.cluster(3, *little_in_memory, "--client-deadline", "3s", level=NEWEST_LEVEL)
        late.kill()
        for _ in range(60):
            wait_for(lambda: others[0]("SET", "large", LARGE), "a write")
        commit = int(others[0].info("raft_commit_index"))
        segments = [directory(each) / "log/0000000000000004.log" for each in others]
        for each in segments:
            each.rename(each.with_suffix(".aside"))
        late.start()
        for each in others:
            each.wait_for_line("event=files_missing")
        wait_for(lambda: late("STRLEN", "large") == len(LARGE), "a read")
        self.assertLess(int(late.info("raft_commit_index")), commit)
        for each in segments:
            each.with_suffix(".aside").rename(each)
        wait_for(lambda: int(late.info("raft_commit_index")) >= commit, "the entries")
        self.assertIn("lost files", first_refusal(late))


class DeletedFilesOfShards(Case):
    def test_one_file_stops_all_groups_of_its_node(self):
        for pattern in ("groups/1/*.log", "groups/list"):
            with self.subTest(pattern):
                nodes = self.cluster(3, "--sharded", "--client-deadline", "3s", level=NEWEST_LEVEL)
                await_writes(nodes[2])
                for each in nodes[:2]:
                    delete(each, pattern)
                for key in range(30):
                    self.assertIn("lost files that a restart needs", first_refusal(nodes[2], key))
                    self.assertEqual(wait_for(lambda: nodes[2]("GET", key), "a read"), b"v")
                self.troupe("backup", "--at", nodes[2].address, f"backup-{nodes[2].port}").require_end(0)
                self.assertNotIn("event=files_missing", nodes[2].output())
                for each in nodes:
                    each.kill()

    def test_the_member_is_replaced_and_the_moves_raise_no_alarm(self):
        hit, *others = self.cluster(3, "--sharded", *MANY_SNAPSHOTS, level=NEWEST_LEVEL)
        await_writes(hit)
        directory(hit).rename(self.folder / "moved")
        hit.wait_for_line("event=files_missing")
        access = ("--at", others[0].address, "--timeout", "120s")
        replace = ("member", "replace", 1, f"127.0.0.1:{free_port()}", "--ticket", "ticket", *access)
        wait_for(lambda: self.troupe(*replace).child.wait() == 0, "a ticket")
        new = self.troupe("node", "--join", others[0].address, "--ticket", "ticket", "--data", "new", "--client",
                          f"127.0.0.1:{free_port()}", "--segment-size", "1MiB", "--election-timeout", "1500ms..3000ms")
        wait_for(lambda: sum(each.output().count("event=shard_moved") for each in others) >= 128, "the moves")
        for each in others:
            status = self.troupe("status", "--at", each.address, "--timeout", "120s")
            status.child.wait()
            self.assertIn("group  nodes", status.output())
            self.assertNotRegex(status.output(), "disk of node 1 (is full|has lost)")
        self.assertEqual([others[0]("GET", key) for key in range(30)], [b"v"] * 30)
        for each in (new, *others):
            self.assertNotIn("event=files_missing", each.output())


class Causes(Case):
    def cluster_with_shim(self, size, *settings):
        nodes = self.cluster(size, "--client-deadline", "3s", *settings, level=NEWEST_LEVEL)
        for each in nodes:
            restart_under(each, "env", "LD_PRELOAD=" + os.environ["TROUPE_DISK_SHIM"], f"DISK_FAULTS={directory(each)}")
        await_writes(nodes[-1])
        return nodes

    def test_no_write_is_acknowledged_without_fdatasync(self):
        node, = self.cluster_with_shim(1)
        directory(node).with_suffix(".stall").touch()
        with self.assertRaisesRegex(redis.ResponseError, "UNCERTAIN|CLUSTERDOWN"):
            node("SET", "key", "v")

    def test_the_cause_follows_the_disk(self):
        node, = self.cluster_with_shim(1)
        fault = directory(node).with_suffix(".quota")
        fault.touch()
        self.assertEqual(first_refusal(node), busy("the disk of node 1 has reached its quota"))
        node.wait_for_line("event=disk_full commands=refused cause=quota")
        fault = fault.rename(fault.with_suffix(".full"))
        wait_for(lambda: refusal(node) == busy("the disk of node 1 is full"), "the new cause")
        fault.unlink()
        await_writes(node)

    def test_missing_inodes_are_named(self):
        if subprocess.run(["unshare", "-rm", "mount", "-t", "tmpfs", "none", self.folder], check=False).returncode:
            self.skipTest("needs a mount namespace")
        node, = self.cluster(1, "--client-deadline", "3s", level=NEWEST_LEVEL)
        restart_under(node, "unshare", "-rm", "sh", "-c", 'mount -t tmpfs -o nr_inodes=16 none "$0" && exec "$@"',
                      str(directory(node)))
        await_writes(node)
        self.assertEqual(first_refusal(node, "large", LARGE * 3), busy("the disk of node 1 has no free inodes"))
        node.wait_for_line("cause=no_inodes")

    def check_resource_limit(self, nodes, which, most, cause, words):
        await_writes(nodes[0])
        before = resource.prlimit(nodes[0].child.pid, which)
        for each in nodes:
            resource.prlimit(each.child.pid, which, (most, before[1]))
        wait_for(lambda: words in (refusal(nodes[0], "large", LARGE) or ""), "the cause")
        line = "event=resource_limit commands=refused cause=" + cause
        wait_for(lambda: any(line in each.output() for each in nodes), line)
        for each in nodes:
            resource.prlimit(each.child.pid, which, before)
        for each in nodes:
            await_writes(each)
            self.assertNotIn("=disk_full", each.output())

    def test_resource_limits_of_all_nodes_are_named_and_pass(self):
        for shape in (), ("--sharded",):
            with self.subTest(shape):
                nodes = self.cluster(3, "--client-deadline", "3s", *MANY_SNAPSHOTS, *shape, level=NEWEST_LEVEL)
                self.check_resource_limit(nodes, resource.RLIMIT_NOFILE, 3, "no_descriptors", "file descriptors")
                self.check_resource_limit(nodes, resource.RLIMIT_FSIZE, 500_000, "file_too_large", "size limit")

    def test_shards_name_the_disk_with_or_without_a_leader(self):
        nodes = self.cluster_with_shim(3, "--sharded")
        for each in nodes[:2]:
            directory(each).with_suffix(".quota").touch()

        def names_quota(node, key):
            with self.assertRaises(redis.ResponseError) as refused:
                node("SET", key, "v")
            self.assertNotIn("too many", str(refused.exception))
            return "quota" in str(refused.exception)

        with concurrent.futures.ThreadPoolExecutor(12) as pool:
            list(pool.map(lambda key: wait_for(lambda: names_quota(nodes[key % 3], key), "the cause"), range(12)))


if __name__ == "__main__":
    unittest.main()
