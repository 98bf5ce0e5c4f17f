"""The program `troupe` at hosts of groups, and on their directories.

usage: hosts_test.py BIN [TEST...]
"""
import json
import shutil
import subprocess
import unittest
import urllib.request

from group_hosts import BIN, Cluster
from ports import free_port
from processes import PATIENCE, wait_for


class Hosts(Cluster):
    def tool(self, *words, code=0):
        done = subprocess.run([BIN / "troupe", *words], cwd=self.folder, capture_output=True, text=True)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done.stdout + done.stderr

    def test_a_host_without_a_sound_list_forgets_nothing(self):
        one, two, three = self.start(1, 2, 3)
        self.create(one, "sum", "a", "1")
        self.assertEqual(one("at a add 5"), "5")
        one.kill()
        self.tool("log", "verify", "data-1")
        listed = self.folder / "data-1/groups/list"
        sound = listed.read_bytes()
        for damaged in sound.replace(b"sum", b"sun"), sound[:8200], None:
            listed.write_bytes(damaged) if damaged else listed.unlink()
            one, = self.start(1)
            self.assertRegex(one.reply(), "^threw .*groups/list")
        listed.write_bytes(bytes(100) + sound[100:])
        one, = self.start(1)
        self.assertEqual(one.until("at a get", "5"), "5")
        one.kill()
        self.assertIn("group_host", self.tool("recover", "--dry-run", "data-1", code=2))
        server = "node", "--id", "1", "--data", "data-1", "--client", self.addresses[3]
        server += "--peers", f"1={self.addresses[0]}"
        self.assertIn("belongs to a group_host", self.tool(*server, code=5))

    def test_operators_see_a_host_as_one(self):
        self.tool("cert", "init", "--dir", "certs")
        for number in "123":
            self.tool("cert", "node", "--id", number, "--dir", "certs")
        self.variables["CERTIFICATES"] = "certs"
        http = f"127.0.0.1:{free_port()}"
        one, = self.start(1, HTTP=http)
        two, three = self.start(2, 3)

        def fetch(path):
            with urllib.request.urlopen(f"http://{http}/{path}", timeout=PATIENCE) as page:
                return page.read().decode()

        self.create(one, "sum", "first")
        self.await_all(1)
        names = {line.split()[0] for line in fetch("metrics").splitlines() if "group" in line and line[0] != "#"}
        self.assertEqual(one("create-many plain 0 90"), "done")
        self.await_all(91)
        metrics = dict(line.split() for line in fetch("metrics").splitlines() if "group" in line and line[0] != "#")
        self.assertEqual((set(metrics), metrics["troupe_host_groups"]), (names, "91"))
        self.assertGreater(one.counts()["led"], 0)

        (self.folder / "secret").write_text("a long secret of the operators")
        at = "--at", http, "--password-file", "secret"
        self.assertIn("has handed over", self.tool("transfer", *at))
        self.assertEqual(one.counts()["led"], 0)
        self.assertIn("all its groups", self.tool("transfer", *at, "--to", "2", code=2))
        self.assertIn("has no backup", self.tool("backup", *at, "file", code=1))
        two.kill()
        three.kill()
        wait_for(lambda: one.counts()["leaderless"] == 91, "groups without leaders")
        status = json.loads(fetch("status"))
        self.assertEqual(status["hosted_groups"]["without_leader"]["count"], 91)
        problem, = (each["text"] for each in status["problems"] if each["code"] == "group_down")
        self.assertRegex(problem, r'^91 of 91 groups know no leader at node 1: "first"(, "g\d+"){4} and others$')

    def test_a_wait_covers_a_new_disk_and_a_stopped_replica(self):
        del self.variables["FAST"]  # With a node's quick heartbeats, 200 groups overload a busy machine.
        https = {number: f"127.0.0.1:{free_port()}" for number in (1, 2, 3)}
        http = https[1]
        one, two, three = (self.start(number, HTTP=address)[0] for number, address in https.items())
        one.until("create-many sum 0 200", "done")
        self.await_all(200)
        wait = "status", "--at", http, "--wait", "--timeout"
        self.tool(*wait, f"{PATIENCE}s")

        # All hosts crash while the groups take the new disk.
        three.kill()
        shutil.rmtree(self.folder / "data-3")
        ticket = one.until("change replace 3", "done ").split()[1]
        wait_for(lambda: "200 of the cluster's groups wait" in self.tool("status", "--at", http), "degraded groups")
        three, = self.start(3, TICKET=ticket, HTTP=https[3])
        wait_for(lambda: three.counts()["replicas"], "a first repair", 0.01)
        for each in one, two, three:
            each.child.kill()
        one, two, three = (self.start(number, HTTP=address)[0] for number, address in https.items())
        self.tool(*wait, f"{PATIENCE}s")
        self.assertEqual({one(f"at g{i} state").split("voters ")[1] for i in range(200)}, {"1 2 3"})

        number = one("at g7 drop")
        wait_for(lambda: '1 of 200 replicas do not run at node 1: "g7"' in self.tool("status", "--at", http), "g7")
        all_hosts = "status", "--at", ",".join([self.addresses[3], *reversed(https.values())]), "--wait", "--timeout"
        self.tool(*all_hosts, "5s", code=1)
        self.assertEqual(one(f"make {number} sum g7"), "made")
        self.tool(*all_hosts, f"{PATIENCE}s")


if __name__ == "__main__":
    unittest.main()
