"""Makes library.tar.gz in the current directory, with the examples of release 0.7.

    TROUPE_PROGRAM=BIN/troupe PYTHONPATH=tests/migration /usr/bin/python3 tests/released/0c384e42/make_library.py

BIN has that release's lock_server, lock_server_1, lock_client, kv_server and kv_client.
"""
import subprocess
import time
import unittest

from servers import PROGRAMS, Case, wait_for
from stored_clusters import start_kv, start_locks


class Make(Case):
    def kill_behind_snapshots(self, name, servers):
        wait_for(lambda: all(list((self.folder / name).glob(f"{n}/**/*.snap")) for n in (1, 2, 3)), "snapshots")
        for each in servers:
            each.kill()

    def store_locks(self, name, program):
        servers, ask = start_locks(self, name, PROGRAMS / program)
        for number in range(1, 701):
            self.assertEqual(ask(f"acquire {number} 3600000"), f"token {number}")
            if number % 3 == 0:
                self.assertEqual(ask(f"release {number} {number}"), "released")
        self.kill_behind_snapshots(name, servers)
        (self.folder / name / "time.txt").write_text(str(int(time.time())))

    def store_kv(self):
        servers, ask = start_kv(self, PROGRAMS)
        for number in range(1, 151):  # The service takes a snapshot after 1 MiB of commands.
            self.assertEqual(ask(f"append numbers {number},"), "OK")
            self.assertEqual(ask("put page " + str(number).ljust(10000, "x")), "OK")
        self.kill_behind_snapshots("kv", servers)

    def test_make(self):
        self.store_locks("locks-1", "lock_server_1")
        self.store_locks("locks-2", "lock_server")
        self.store_kv()
        subprocess.run(["tar", "--owner=0", "--group=0", "-czf", "library.tar.gz", "-C", self.folder,
                        "locks-1", "locks-2", "kv"], check=True)


if __name__ == "__main__":
    unittest.main()
