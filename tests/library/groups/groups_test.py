"""Hosts of groups as real processes, which are killed, upgraded and damaged.

usage: groups_test.py BIN [--bench COUNT... | TEST...]
"""
import json
import os
import pathlib
import re
import select
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
import unittest
import urllib.request

from ports import free_port, free_ports_in_a_row

BIN = pathlib.Path(sys.argv.pop(1)).resolve()
TOP = pathlib.Path(__file__).resolve().parents[3]
PATIENCE = 180


def wait_for(condition, about, pause=0.05):
    deadline = time.monotonic() + PATIENCE
    while not (result := condition()):
        assert time.monotonic() < deadline, f"waited in vain for {about}"
        time.sleep(pause)
    return result


class Host:
    def __init__(self, case, number, **environment):
        self.child = subprocess.Popen([BIN / "group_hosts", str(number), f"data-{number}", *case.addresses[:3]],
                                      stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0, cwd=case.folder,
                                      env={**os.environ, **case.environment, **environment})
        case.addCleanup(self.kill)

    def kill(self):
        with self.child:
            self.child.kill()

    def send(self, line):
        self.child.stdin.write(line.encode() + b"\n")

    def reply(self):
        assert select.select([self.child.stdout], [], [], PATIENCE)[0], "there is no reply"
        line = self.child.stdout.readline().decode().strip()
        return self.reply() if line.startswith("***") else line  # CAF prints each exception of an actor.

    def __call__(self, line):
        self.send(line)
        return self.reply()

    def until(self, line, part):
        """Repeats a line that is harmless to repeat, until a word of its reply begins with that part."""
        last = []
        try:
            wait_for(lambda: last.append(self(line)) or re.search(rf"\b{part}", last[-1]), f"{part!r} from {line!r}")
        except AssertionError as failure:
            raise AssertionError(f"{failure}; the last reply was {last[-1:]}") from None
        return last[-1]

    def counts(self):
        return dict(zip(("replicas", "running", "led", "leaderless"), map(int, self("state").split())))

    def runs(self, count):
        counts = self.counts()
        return counts["running"] == count and counts["leaderless"] == 0

    def figure(self, name):
        lines = pathlib.Path(f"/proc/{self.child.pid}/status").read_text().splitlines()
        return int(next(line for line in lines if line.startswith(name)).split()[1])

    def descriptors(self):
        return len(os.listdir(f"/proc/{self.child.pid}/fd"))

    def seconds_of_processor(self):
        tasks = pathlib.Path(f"/proc/{self.child.pid}/task").glob("*/schedstat")
        return sum(int(each.read_text().split()[0]) for each in tasks) / 1e9


class Cluster(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.addresses = [f"127.0.0.1:{free_port()}" for _ in range(4)]
        self.environment = {"FAST": "1"}
        self.hosts = {}

    def start(self, *numbers, **environment):
        for number in numbers:
            if number in self.hosts:
                self.hosts[number].kill()
            self.hosts[number] = Host(self, number, **environment)
        return [self.hosts[number] for number in numbers]

    def await_all(self, count):
        wait_for(lambda: all(each.runs(count) for each in self.hosts.values()), f"{count} groups with leaders", 0.01)


class Hosts(Cluster):
    def create(self, host, kind, name, members="123"):
        return host.until(f"create {kind} {name} {members}", "done ").split()[1]

    def start_at_leader(self, name, text):
        wait_for(lambda: any(each.child.poll() is None and each(f"at {name} start {text}") == "started"
                             for each in self.hosts.values()), "a leader")

    def tool(self, *words, code=0):
        done = subprocess.run([BIN / "troupe", *words], cwd=self.folder, capture_output=True, text=True)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done.stdout + done.stderr

    def test_groups_of_each_interface_outlive_a_host_and_a_restart(self):
        one, two, three = self.start(1, 2, 3)
        for kind in "sum", "log", "plain":
            self.create(one, kind, kind)
        self.await_all(3)
        self.assertEqual((two("at sum add 5"), three("at plain submit")), ("5", "1"))
        self.start_at_leader("log", "a")
        three.until("at log get", "a")
        one.kill()
        self.create(two, "sum", "late")
        self.assertEqual((two("at late add 1"), three("at sum add 2")), ("1", "7"))

        # The groups need no majority of the catalog to start.
        self.create(two, "sum", "lonely", "2")
        self.assertEqual(two("at lonely add 3"), "3")
        three.kill()
        two, = self.start(2)
        self.assertEqual(two.until("at lonely get", "3"), "3")
        one, three = self.start(1, 3)
        for line, reply in ("at late get", "1"), ("at sum get", "7"), ("at log get", "a"):
            self.assertEqual(one.until(line, reply), reply)
        self.assertEqual(one("at plain submit"), "2")

        # A group that is made again keeps its data, and runs its next command.
        number = one("at sum drop")
        self.assertEqual(one(f"make {number} sum sum"), "made")
        self.assertIn("is made already", one(f"make {number} sum sum"))
        self.assertEqual(one("at sum add 1"), "8")
        self.assertEqual(one("stop"), "0 0 0 0")
        self.assertIn("has stopped", one("create sum other 123") + one(f"make {number} sum sum"))
        for each in one, two, three:
            each.child.stdin.close()
            self.assertEqual(each.child.wait(PATIENCE), 0)

    def test_a_stop_ends_the_calls_that_wait(self):
        one, two, three = self.start(1, 2, 3)
        self.create(one, "sum", "a", "12")
        self.assertEqual(one("at a add 1"), "1")
        two.kill()
        three.kill()
        self.assertRegex(one("stop-among-calls"), "^((unknown|not_done) [^;]+(; ask another member)?; ?){4}$")
        one.child.stdin.close()
        self.assertEqual(one.child.wait(PATIENCE), 0)

    def test_bad_input_is_refused_and_changes_nothing(self):
        one, two, three = self.start(1, 2, 3)
        first = self.create(one, "sum", "a")
        self.assertEqual(two("create sum a 12"), f"done {first} 1 2 3")
        for line, words in (("create log a 123", 'is of the kind "sum"'), ("create sum b 129", "host 9 is unknown"),
                            ("create sum b 11", "host 1 twice"), ("create sum b", "at least one member"),
                            ("create ../x b 1", "kind has 1 to 64"), (f"create sum {'n' * 256} 1", "1 to 255 bytes"),
                            ("find b", "no group of that name"), ("remove 99", "never been a group 99"),
                            ("remove 0", "never been"), ("at a change move 2", "need no address"),
                            ("at a change add 9", "host 9 is unknown")):
            self.assertRegex(one(line), f"^not_done .*{words}")
        self.assertIn("no replica of group 99", one("make 99 sum b"))
        self.assertIn("has no backup", one("at a backup file"))
        self.assertIn("state on disk", one("at a on-disk"))
        self.assertEqual(one("at a drop"), first)
        self.assertIn('of the kind "sum" is a replicated actor', one(f"make {first} log a"))
        self.assertEqual(one.counts()["replicas"], 1)

        # Nobody makes groups of this kind, so they cost only their place in the catalog.
        self.assertEqual(two("create-many idle 1 4096"), "done")
        self.assertRegex(three("create sum more 123"), "^not_done the cluster has 4096 groups")
        self.assertEqual(three(f"remove {first}"), f"done {first}")
        self.assertEqual(three(f"remove {first}"), f"done {first}")
        self.assertEqual(self.create(three, "sum", "a"), "4097")
        self.assertEqual(three("at a add 1"), "1")
        self.assertIn("a: deleted", two.until("events", "deleted"))

    def test_a_group_moves_to_a_new_host_and_to_a_new_disk(self):
        one, two, three = self.start(1, 2, 3)
        self.create(one, "sum", "a")
        self.create(one, "log", "b")
        small = self.create(one, "sum", "small", "13")
        self.assertEqual((one("at a add 5"), one("at a snapshot").isdigit()), ("5", True))
        self.start_at_leader("b", "x")
        four, = self.start(4, TICKET=one.until(f"change add 4 {self.addresses[3]}", "done ").split()[1])
        for name in "ab":
            two.until(f"at {name} change add 4", "done")
            two.until(f"at {name} state", "voters 1 2 3 4")
            two.until(f"at {name} change remove 1", "done")
        self.assertEqual((four.until("at a get", "5"), four.until("at b get", "x")), ("5", "x"))
        one.until("events", "b: moved")
        self.assertRegex(two("at a change add 1"), "^not_done .*cannot return")

        three.kill()
        shutil.rmtree(self.folder / "data-3")
        self.assertRegex(one("change replace 3"), '^not_done the group "small" would lose the majority')
        self.assertRegex(two("change remove 1"), '^not_done the group "small" would keep host 1')
        one.until(f"remove {small}", "done")
        three, = self.start(3, TICKET=one.until("change replace 3", "done ").split()[1])
        for name in "ab":
            three.until(f"at {name} state", "voters 2 3 4")
        two.until("change remove 1", "done")
        self.assertRegex(two("create sum a 123"), "^done 1 2 3 4$")
        two.kill()
        self.assertEqual((three("at a add 1"), three.until("at b get", "x")), ("6", "x"))

    def test_groups_take_one_new_disk_after_the_other_and_a_host_leaves_them_itself(self):
        self.start(1, 2, 3)[0].until("create-many sum 0 30", "done")
        self.await_all(30)
        self.assertEqual(self.hosts[1]("at g0 add 5"), "5")
        for number in 2, 1, 1:
            self.hosts[number].kill()
            shutil.rmtree(self.folder / f"data-{number}")
            new, = self.start(number, TICKET=self.hosts[3].until(f"change replace {number}", "done ").split()[1])
            new.until("at g0 get", "5")
            for i in range(30):
                new.until(f"at g{i} state", "voters 1 2 3")
        self.assertEqual({new(f"at g{i} leave 1") for i in range(30)}, {"done done"})

    def test_one_groups_end_never_ends_the_others(self):
        one, two, three = self.start(1, 2, 3)
        for kind, name in ("log", "throws"), ("plain", "damaged"), ("sum", "changed"), ("plain", "sound"):
            self.create(one, kind, name)
        self.await_all(4)
        self.start_at_leader("throws", "throw-1")
        self.assertRegex(one.until("events", "throws: failed"), "service")
        self.assertEqual([one(f"at {name} submit") for name in ("sound", "damaged")], ["1", "1"])
        self.assertEqual(one("at changed add 1"), "1")
        self.start_at_leader("throws", "goes-on")
        two.until("at throws get", "throw-1goes-on")

        # Only a snapshot has the commands before the log's start.
        number = one("find damaged").split()[1]
        for _ in range(3):
            one("load 100 1")
            for _ in range(3):
                one("at damaged submit")
                two("at damaged submit")
            one("at damaged snapshot")
        one.until("transfer", "done")
        one.kill()
        snapshots = [each for each in (self.folder / "data-1/log/snapshots").iterdir()
                     if int(each.name.split("-")[0], 16) == int(number)]
        self.assertTrue(snapshots)
        for each in snapshots:
            each.write_bytes(each.read_bytes()[:-9] + b"damaged!!")
        one, = self.start(1, SUM="changed")
        events = one.until("events", "changed: failed")
        self.assertRegex(events, "changed: failed: [^;]*(layout|field)")
        self.assertRegex(one.until("events", "damaged: failed"), "damaged: failed: [^;]*snap")
        self.assertTrue(one("at sound submit").isdigit())
        self.assertTrue(two("at damaged submit").isdigit())
        self.assertEqual(one.counts()["replicas"], 4)
        one, = self.start(1)
        self.assertEqual(one.until("at changed get", "1"), "1")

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

    def test_each_group_switches_its_version_once_its_members_have(self):
        one, two, three = self.start(1, 2, 3)
        for kind, name, members in ("sum", "all", "123"), ("sum", "pair", "12"), ("plain", "other", "123"):
            self.create(one, kind, name, members)
        self.assertEqual((one("at all add 1"), one("at pair add 2")), ("1", "2"))
        three, = self.start(3, SUM="2")
        three.until("at all get", "1")
        three, = self.start(3)
        self.assertEqual(three.until("at all get", "1"), "1")
        one, two = self.start(1, 2, SUM="2")
        one.until("at pair state", "version 2")
        self.assertEqual(one.until("at all get", "1"), "1")
        self.assertIn("version 1", one("at all state"))
        self.assertRegex(one("at pair change add 3"), "^not_done .*older program")
        three, = self.start(3, SUM="2")
        three.until("at all state", "version 2")

        three, = self.start(3)
        self.assertIn('all: failed: the kind "sum" needs program version 2', three.until("events", "failed"))
        self.assertEqual(three("at other submit"), "1")
        self.assertEqual((one("at all add 1"), one("at pair add 1")), ("2", "3"))

    def test_operators_see_a_host_as_one(self):
        self.tool("cert", "init", "--dir", "certs")
        for number in "123":
            self.tool("cert", "node", "--id", number, "--dir", "certs")
        self.environment["CERTIFICATES"] = "certs"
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
        self.environment = {}  # With a node's quick heartbeats, 200 groups overload a busy machine.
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

    def test_a_thousand_groups_elect_after_a_start_and_after_a_death(self):
        self.environment = {}
        one, two, three = self.start(1, 2, 3)
        self.create(one, "sum", "g0")
        self.await_all(1)
        threads = one.figure("Threads")
        one.until("create-many sum 1 1000", "done")
        self.await_all(1000)
        self.assertLessEqual(one.figure("Threads"), threads + 2)  # Spare threads begin when they are needed.
        self.assertLessEqual(one.descriptors(), 32)
        one, two, three = self.start(1, 2, 3)
        self.await_all(1000)
        self.hosts.pop(1).kill()
        wait_for(lambda: two.counts()["led"] + three.counts()["led"] == 1000, "new leaders")
        self.assertEqual({two(f"at g{i} add 1") for i in range(0, 1000, 10)}, {"1"})

    def test_the_example_shows_rooms_that_outlive_a_host(self):
        port = free_ports_in_a_row(3)
        count = "1000" if os.environ.get("FULL_TESTS") else "100"
        demo = subprocess.run([TOP / "examples/rooms/demo.sh", BIN / "rooms", str(port), count], text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        self.assertEqual((demo.returncode, len(demo.stdout.splitlines())), (0, 5), demo.stdout)


class Benchmark(Cluster):
    def runTest(self):
        pass

    def timed(self, act):
        began = time.monotonic()
        act()
        return time.monotonic() - began

    def rate(self, under_way, seconds=3):
        for each in self.hosts.values():
            each.send(f"load {under_way} {seconds}")
        return sum(int(each.reply()) for each in self.hosts.values()) / seconds

    def cost_of_one_more(self, kind):
        """Returns the median seconds from `create` to the first reply of a new group. Those groups are then removed."""
        one, times, numbers = self.hosts[1], [], []
        for i in range(21):
            began = time.monotonic()
            numbers.append(one(f"create {kind} extra-{i} 123").split()[1])
            one(f"at extra-{i} submit" if kind == "plain" else f"at extra-{i} add 1")
            times.append(time.monotonic() - began)
        for number in numbers:
            one(f"remove {number}")
        return statistics.median(times)

    def measure(self, count, kind):
        self.environment = {}
        one, two, three = self.start(1, 2, 3)
        one.until(f"create-many {kind} 0 1", "done")
        self.await_all(1)
        memory = two.figure("VmRSS")
        one.until(f"create-many {kind} 1 {count}", "done")
        self.await_all(count)
        time.sleep(7)  # A group is idle after its longest election timeout.
        row = {"groups": count, "threads": two.figure("Threads") - 1, "descriptors": two.descriptors(),
               "KiB/group": (two.figure("VmRSS") - memory) / (count - 1)}
        busy = sum(each.seconds_of_processor() for each in self.hosts.values())
        time.sleep(5)
        row["idle %"] = (sum(each.seconds_of_processor() for each in self.hosts.values()) - busy) / 3 / 5 * 100
        row["one more ms"] = 1000 * self.cost_of_one_more(kind)
        row["restart s"] = self.timed(lambda: (self.start(1, 2, 3), self.await_all(count)))
        if kind == "plain":
            row["commands/s"] = statistics.median(self.rate(1) for _ in range(3))
        self.await_all(count)
        survivors = self.hosts[2], self.hosts[3]
        row["led by the killed"] = self.hosts[1].counts()["led"]
        row["failover s"] = self.timed(lambda: (self.hosts.pop(1).kill(), wait_for(
            lambda: sum(each.counts()["led"] for each in survivors) == count, "new leaders", 0.01)))
        return row

    def rate_of_one_group(self, under_way):
        self.environment = {}
        self.start(1, 2, 3)[0].until("create plain only 123", "done")
        self.await_all(1)
        return statistics.median(self.rate(under_way) for _ in range(3))


def in_new_cluster(act):
    case = Benchmark()
    case.setUp()
    try:
        return act(case)
    finally:
        case.doCleanups()


def print_benchmark(counts):
    """KIND=sum measures replicated actors in the place of nodes, without their rate."""
    for count in counts:
        row = in_new_cluster(lambda case: case.measure(count, os.environ.get("KIND", "plain")))
        if "commands/s" in row:
            row["times one group's"] = row["commands/s"] / in_new_cluster(lambda case: case.rate_of_one_group(count))
        print(", ".join(f"{name} {value:.3g}" if value < 100 else f"{name} {value:.0f}" for name, value in row.items()))


if sys.argv[1:2] == ["--bench"]:
    print_benchmark([int(each) for each in sys.argv[2:]])
else:
    unittest.main()
