"""Hosts of groups as real processes, which are killed, upgraded and damaged.

usage: groups_test.py BIN [--bench COUNT... | TEST...]
"""
import os
import pathlib
import shutil
import signal
import statistics
import subprocess
import sys
import time
import unittest

from group_hosts import BIN, Cluster
from ports import free_ports_in_a_row
from processes import PATIENCE, wait_for

TOP = pathlib.Path(__file__).resolve().parents[3]


class Hosts(Cluster):
    def start_at_leader(self, name, text):
        wait_for(lambda: any(each.child.poll() is None and each(f"at {name} start {text}") == "started"
                             for each in self.hosts.values()), "a leader")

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
        self.assertEqual(one("stop"), "0 0 0 0 0 0")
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

    def test_one_host_holds_back_groups_that_it_is_no_member_of(self):
        one, two, three = self.start(1, 2, 3)
        self.create(one, "sum", "pair", "12")
        self.assertEqual(one("at pair add 2"), "2")
        three, = self.start(3, HOLD="1")
        self.create(three, "plain", "other", "3")  # The catalog has the setting now.
        three.kill()
        one, two = self.start(1, 2, SUM="2")
        self.create(one, "sum", "alone", "1")
        for name in ("pair", "alone") * 10:
            one.until(f"at {name} get", r"\d")
            self.create(two, "plain", "other", "3")
            self.assertIn("version 1", one(f"at {name} state"))
        self.start(3)
        one.until("at pair state", "version 2")
        one.until("at alone state", "version 2")

    def test_a_hung_group_is_removed_and_its_name_serves_again(self):
        one, two, three = self.start(1, 2, 3)
        number = self.create(one, "plain", "a", "1")
        self.assertEqual((one("at a submit"), one("at a hang")), ("1", "submitted"))
        wait_for(lambda: one.counts()["hanging"] == 1, "a replica that hangs")
        one.until(f"remove {number}", "done")
        self.create(one, "plain", "b")
        self.assertEqual(one.until("at b submit", r"\d"), "1")
        self.create(two, "plain", "a", "123")
        self.assertEqual(two.until("at a submit", r"\d"), "1")
        self.assertEqual((one.counts()["hanging"], one("events")), (1, ""))

    def test_groups_that_come_and_go_leave_no_memory_behind(self):
        del self.addresses[1:]
        one, = self.start(1)
        count = 20_000 if os.environ.get("FULL_TESTS") else 200
        for kind in "sum", "log", "plain":
            self.assertEqual(one(f"cycle {kind} 20"), "done")
            before = int(one("heap"))
            for _ in range(count // 200):
                self.assertEqual(one(f"cycle {kind} 200"), "done")
            wait_for(lambda: int(one("heap")) < before + 1_500_000, f"level memory after groups of the kind {kind}")

    def test_a_pause_of_all_hosts_deposes_no_leader(self):
        del self.variables["FAST"]
        hosts = self.start(1, 2, 3)
        hosts[0].until("create-many plain 0 30", "done")
        self.await_all(30)
        before = [each.counts()["leader_changes"] for each in hosts]
        for each in hosts:
            each.child.send_signal(signal.SIGSTOP)
        time.sleep(6)
        for each in hosts:
            each.child.send_signal(signal.SIGCONT)
        self.assertEqual({hosts[0](f"at g{i} submit") for i in range(30)}, {"1"})
        self.assertEqual([each.counts()["leader_changes"] for each in hosts], before)
        for each in hosts:
            each.wait_for_line("event=paused")
            self.assertLess(each.output().count("event=paused"), 3)  # A busy machine may add a pause of its own.
            self.assertNotIn("event=link_down", each.output())

    def test_a_thousand_groups_elect_after_a_start_and_after_a_death(self):
        del self.variables["FAST"]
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
        del self.variables["FAST"]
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
        del self.variables["FAST"]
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
