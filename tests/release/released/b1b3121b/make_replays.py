"""Makes replays.tar.gz in the current directory, with the programs of release 0.4.

    TROUPE_PROGRAM=BIN/troupe PYTHONPATH=tests/migration /usr/bin/python3 tests/released/b1b3121b/make_replays.py

BIN also has that release's lock_server, lock_server_1 and lock_client.
"""
import collections
import pathlib
import subprocess
import time
import unittest

from servers import PROGRAM, Case, wait_for
from stored_clusters import NAMES, listing, start_locks, start_servers

FAR = 4102444800000
SCRIPT = "redis.call('INCR', KEYS[1]) return redis.call('SETRANGE', KEYS[2], ARGV[1], 'x')"


def burst(node, commands, replies):
    """Sends a pipeline, so that commands reach the log before the node knows that it is full."""
    pipeline = node.client().pipeline(transaction=False)
    for each in commands:
        pipeline.execute_command(*each)
    for command, reply in zip(commands, pipeline.execute(raise_on_error=False)):
        replies[command[0], str(reply)[:24] if isinstance(reply, Exception) else "ok"] += 1


def fill(node, turn, replies):
    end = int(time.time() * 1000) + 600000
    for step in range(8):
        commands = []
        for number in range(step * 25, step * 25 + 25):
            tag = f"{{{number % 7}}}"
            key = f"{tag}{turn}:{number}"
            commands += [
                ("SETRANGE", key, 200000, number), ("PEXPIREAT", key, FAR + number), ("SADD", tag + "set", key, number),
                ("SMOVE", tag + "set", tag + "moved", key), ("RENAME", key, key + ":renamed"),
                ("TROUPE.ONCE", f"{turn:016x}{number:016x}", end, 0, "APPEND", tag + "once", number),
                ("RPUSH", tag + "list", key), ("ZADD", tag + "zset", number, key)]
        tag = f"{{{step}}}"
        commands += [
            ("MULTI",), ("INCR", tag + "n"), ("SETRANGE", tag + "exec", 300000, turn), ("EXEC",),
            ("EVAL", SCRIPT, 2, tag + "n", tag + "script", 300000),
            ("TROUPE.ONCE", f"{turn + 9:016x}{step:016x}", end, 0, "EVAL", SCRIPT, 2, tag + "n", tag + "script", 400000),
            ("DEL", *(f"{{{number % 7}}}{turn - 1}:{number}:renamed" for number in range(step, 200, 28)))]
        if step == 6:  # Past room and margin, and past the quarter of the margin at which an entry evicts by itself.
            commands += [("MULTI",), *(("SETRANGE", f"{tag}huge{n}", 15 << 20, "x") for n in range(8)), ("EXEC",),
                         ("SETRANGE", tag + "huge", 47 << 20, "x"), ("SETRANGE", f"{tag}large{turn}", 21 << 20, "x")]
        burst(node, commands, replies)
        time.sleep(0.3)  # The leader renews the room, and evicts by use.


class Make(Case):
    def store_servers(self, name):
        policy = "allkeys-lru" if name.startswith("evicting") else "noeviction"
        for turn, entries in (1, 300), (2, 1000000):  # The first turn ends up in snapshots, the second in the log.
            nodes = start_servers(self, name, "--max-memory", "40MiB", "--max-memory-policy", policy,
                                  "--snapshot-log-entries", entries, "--snapshot-ratio", 0 if turn == 1 else 1000,
                                  "--snapshots-kept", 1)
            replies = collections.Counter()
            fill(nodes[0], turn, replies)
            time.sleep(3)
            print(name, turn, nodes[0].info("evicted_keys"), "evicted;", sorted(replies.items()))
            if turn == 2:
                (self.folder / name / "contents.txt").write_text("\n".join(listing(nodes[0])))
            for each in nodes:
                each.kill()

    def store_locks(self, name, program):
        servers, ask = start_locks(self, name, pathlib.Path(PROGRAM).parent / program)
        for number in range(1, 701):
            self.assertEqual(ask(f"acquire {number} 3600000"), f"token {number}")
            if number % 3 == 0:
                self.assertEqual(ask(f"release {number} {number}"), "released")
        wait_for(lambda: list((self.folder / name).glob("3/**/*.snap")), "a snapshot")
        for each in servers:
            each.kill()
        (self.folder / name / "time.txt").write_text(str(int(time.time())))

    def test_make(self):
        for name in NAMES[:4]:
            self.store_servers(name)
        self.store_locks("locks-1", "lock_server_1")
        self.store_locks("locks-2", "lock_server")
        subprocess.run(["tar", "--owner=0", "--group=0", "-czf", "replays.tar.gz", "-C", self.folder, *NAMES], check=True)


if __name__ == "__main__":
    unittest.main()
