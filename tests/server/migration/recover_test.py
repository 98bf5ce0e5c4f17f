"""`troupe recover --to` for each kind of program: who gets an id floor, and who keeps the way back.
Also rescues a database that is ahead of the recovered log, and copies one on a small volume."""
import shutil
import subprocess
import time
import unittest
from pathlib import Path

from replay_test import OF_0_7, unpack
from servers import NEWEST_LEVEL, PROGRAMS, Case, Process, free_port, wait_for
from stored_clusters import start_client

NOTE = "needs the library of release 0.9"


def recover(case, directory, new="new"):
    """Returns whether the new directory has an id floor. A dry run says so first, and older releases refuse it."""
    dry_run = case.troupe("recover", "--dry-run", directory)
    dry_run.child.wait()
    is_announced = NOTE in dry_run.output()
    output = case.troupe("recover", "--accept-loss", "--to", new, directory).require_end(0)
    identity = (case.folder / new / "identity").read_text()
    case.assertEqual([NOTE in output, identity.startswith("troupe data directory, format 5\n")], [is_announced] * 2)
    return is_announced


class RecoveredIds(Case):
    def take_lock(self, directory, name):
        """Starts a lone lock server, and returns the token of a new lock."""
        port = free_port()
        server = Process(self, [PROGRAMS / "lock_server", 1, directory, "127.0.0.1", port, f"127.0.0.1:{free_port()}"])
        server.wait_for_line("leads")
        reply = start_client(self, PROGRAMS / "lock_client", "ada", "127.0.0.1", str(port))(f"acquire {name} 600000")
        server.kill()
        return int(reply.removeprefix("token "))

    def test_tokens_rise_across_each_recovery(self):
        self.assertEqual([self.take_lock("old", name) for name in "ab"], [1, 2])
        began = time.time_ns() // 1000
        self.assertTrue(recover(self, "old", "first"))
        first = self.take_lock("first", "c")
        self.assertGreater(first, began)
        self.assertEqual(self.take_lock("first", "a"), 1)  # The log before the floor replays with its old tokens.
        self.assertEqual(self.take_lock("first", "d"), first + 1)
        self.assertTrue(recover(self, "old", "second"))
        self.assertGreater(self.take_lock("second", "c"), first + 1)

    def test_the_records_of_the_program_go_along(self):
        self.take_lock("old", "a")
        recover(self, "old")
        for name in "interface", "layout", "message-layout", "field-names":
            self.assertEqual((self.folder / "new" / name).read_bytes(), (self.folder / "old" / name).read_bytes())

    def test_a_program_without_a_record_or_a_snapshot_gets_a_floor(self):
        self.take_lock("old", "a")
        (self.folder / "old/interface").unlink()
        self.assertTrue(recover(self, "old"))

    def test_of_release_0_7_the_lock_service_gets_a_floor_and_a_durable_peer_none(self):
        self.assertTrue(recover(self, unpack(self, "locks-2", OF_0_7) / "1", "locks"))
        self.assertFalse(recover(self, unpack(self, "kv", OF_0_7) / "1", "peer"))

    def test_a_durable_peer_gets_none(self):
        port = free_port()
        server = Process(self, [PROGRAMS / "kv_server", 1, "old", port, f"127.0.0.1:{free_port()}"])
        self.assertEqual(start_client(self, PROGRAMS / "kv_client", str(port))("append k v"), "OK")
        server.kill()
        self.assertFalse(recover(self, "old"))

    def test_the_server_gets_none(self):
        [node] = self.cluster(1, level=NEWEST_LEVEL)
        node("SET", "k", "v")
        node.kill()
        self.assertFalse(recover(self, f"data-{node.port}", "without-snapshot"))
        self.assertFalse(recover(self, unpack(self, "refusing") / "1", "with-snapshot"))


class RecoveredStates(Case):
    def start_sql(self, directories):
        addresses = [f"127.0.0.1:{free_port()}" for _ in directories]
        return [start_client(self, PROGRAMS / "sql_node", str(number), self.folder / each, *addresses)
                for number, each in enumerate(directories, 1)]

    def run_sql(self, directories, line):
        nodes = self.start_sql(directories)
        reply = nodes[0](line)
        for each in nodes:
            each.process.stdin.close()
            self.assertEqual(each.process.wait(), 0)
        return reply

    def sql_node(self, *arguments):
        return Process(self, [PROGRAMS / "sql_node", *arguments])

    def test_a_database_that_is_ahead_of_the_log_is_refused_and_rescued(self):
        self.assertEqual(self.run_sql(["old"], "create table t(n); insert into t values(1)"), "ok")
        shutil.copytree(self.folder / "old/raft", self.folder / "left")
        self.assertEqual(self.run_sql(["old"], "insert into t values(2)"), "ok")
        shutil.copytree(self.folder / "old", self.folder / "new", ignore=shutil.ignore_patterns("raft"))
        self.assertTrue(recover(self, "left", "new/raft"))
        self.sql_node(1, "new", f"127.0.0.1:{free_port()}").require_end(1, "is ahead", "node::adopt_state")
        shutil.copytree(self.folder / "old", self.folder / "copy")
        self.sql_node("rescue", "copy", "backup").require_end(0, "backup at entry")
        self.sql_node("restore", "backup", *"abc").require_end(0, "restored up to entry")
        self.assertEqual(self.run_sql("abc", "insert into t values(3)"), "ok")
        self.assertEqual(self.run_sql("abc", "select n from t"), "ok 1 2 3")

    def test_a_database_without_room_for_its_copy_serves_on(self):
        if subprocess.run(["unshare", "-rm", "mount", "-t", "tmpfs", "none", self.folder], check=False).returncode:
            self.skipTest("needs a mount namespace")
        addresses = [f"127.0.0.1:{free_port()}" for _ in range(3)]
        log = self.folder / "sql.log"

        def start(number):
            directory = self.folder / str(number)
            directory.mkdir(exist_ok=True)
            mount = f"mount -t tmpfs -o size=128m none {directory} && " if number < 3 else ""
            return start_client(self, "unshare", "-rm", "sh", "-c", f'{mount}exec "$@" 2>>{log}', "sh",
                                PROGRAMS / "sql_node", str(number), directory, *addresses)

        def write(line):
            wait_for(lambda: nodes[0](line) == "ok", "a write")

        nodes = [start(number) for number in (1, 2, 3)]
        write("create table if not exists t(n)")
        nodes[2].process.stdin.close()
        self.assertEqual(nodes[2].process.wait(), 0)
        for _ in range(20):  # The leader keeps fewer bytes in memory for node 3.
            write(f"insert into t values('{'x' * 1_000_000}')")
        fillers = [Path(f"/proc/{nodes[at].process.pid}/root{self.folder}/{at + 1}/filler") for at in (0, 1)]
        for each in fillers:  # The copy needs 36 MB, and compaction frees 21 more.
            each.write_bytes(bytes(shutil.disk_usage(each.parent).free - 8_000_000))
        for _ in range(400):  # The log is compacted beyond what node 3 has.
            write("insert into t values(1)")
        start(3)
        wait_for(lambda: "a copy of the database needs" in log.read_text(), "the warning")
        write("insert into t values(2)")
        for each in fillers:
            each.unlink()
        wait_for(lambda: (self.folder / "3/data.sqlite").stat().st_size > 20_000_000, "the copy")
        self.assertEqual([each.process.poll() for each in nodes[:2]], [None, None])


if __name__ == "__main__":
    unittest.main()
