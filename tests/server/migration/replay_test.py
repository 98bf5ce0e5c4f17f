"""Logs and snapshots of releases 0.4 and 0.7 to 0.9 replay to the state that they had.

The logs hold the release's state hashes, and a node stops if its own differ. That also covers what no command shows.
"""
import itertools
import pathlib
import re
import subprocess
import time
import unittest

from servers import PROGRAMS, Case, Process, free_port, wait_for
from stored_clusters import listing, start_client, start_kv, start_locks, start_servers

RELEASED = pathlib.Path(__file__).resolve().parents[2] / "release/released"
OF_0_4, OF_0_7 = RELEASED / "b1b3121b/replays.tar.gz", RELEASED / "0c384e42/library.tar.gz"
OF_0_8, OF_0_9 = RELEASED / "4875fbbd/library.tar.gz", RELEASED / "c001f402/library.tar.gz"


def unpack(case, name, archive=OF_0_4):
    subprocess.run(["tar", "-xzf", archive, "-C", case.folder, name], check=True)
    return case.folder / name


def replay_servers(case, name):
    """The nodes get no limit, so all refusals and evictions come from the log."""
    stored = (unpack(case, name) / "contents.txt").read_text().splitlines()
    nodes = start_servers(case, name)
    for each in nodes:
        case.assertEqual(listing(each), stored)
        if name.startswith("evicting"):
            wait_for(lambda: int(each.info("evicted_keys")) > 0, "replayed evictions")
    wait_for(lambda: nodes[0]("SET", "written", "today"), "room")
    code = case.troupe("status", "--wait", "--timeout", "100s", "--at", nodes[0].address).child.wait()
    case.assertIn(code, (0, 3))  # Code 3 only means that an election has begun since.
    case.assertEqual([each("GET", "written") for each in nodes], [b"today"] * 3)


def replay_locks(case, name, program, archive=OF_0_4):
    """The servers' clocks go back to the day of the data, when its leases still held."""
    offset = int((unpack(case, name, archive) / "time.txt").read_text()) + 60 - int(time.time())
    servers, ask = start_locks(case, name, PROGRAMS / program, f"FAKETIME={offset:+d}",
                               "FAKETIME_DONT_FAKE_MONOTONIC=1", "LD_PRELOAD=/usr/$LIB/faketime/libfaketimeMT.so.1")
    for number in range(1, 701):
        case.assertEqual(ask(f"holder {number}"), "ada" if number % 3 else "nobody", number)
    case.assertEqual([ask(f"acquire {lock} 60000") for lock in (1, 700, "new")], ["token 1", "token 700", "token 701"])
    case.assertEqual([each.child.poll() for each in servers], [None] * 3)


class ReplayOfRefusals(Case):
    def test_plain(self):
        replay_servers(self, "refusing")

    def test_sharded(self):
        replay_servers(self, "refusing-sharded")


class ReplayOfEvictions(Case):
    def test_plain(self):
        replay_servers(self, "evicting")

    def test_sharded(self):
        replay_servers(self, "evicting-sharded")


class ReplayOfLocks(Case):
    def test_version_1(self):
        replay_locks(self, "locks-1", "lock_server_1")

    def test_version_1_in_the_program_of_version_2(self):
        replay_locks(self, "locks-1", "lock_server")

    def test_version_2(self):
        replay_locks(self, "locks-2", "lock_server")


class ReplayOfTheLibrary(Case):
    def test_locks_of_version_1(self):
        replay_locks(self, "locks-1", "lock_server_1", OF_0_7)

    def test_locks_of_version_1_in_the_program_of_version_2(self):
        replay_locks(self, "locks-1", "lock_server", OF_0_7)

    def test_locks_of_version_2(self):
        replay_locks(self, "locks-2", "lock_server", OF_0_7)

    def test_durable_peers(self):
        unpack(self, "kv", OF_0_7)
        stored = "".join(f"{number}," for number in range(1, 151))
        for added in "today,", "again,":  # The second start reads what the first one has recorded.
            servers, ask = start_kv(self, PROGRAMS)
            self.assertEqual(ask("get numbers"), stored)
            self.assertEqual(ask("get page"), "150".ljust(10000, "x"))
            self.assertEqual(ask(f"append numbers {added}"), "OK")
            stored += added
            self.assertEqual([each.child.poll() for each in servers], [None] * 3)
            for each in servers:
                each.kill()


class ReplayOfTheTutorials(Case):
    """These directories record no addresses. Each second start reads what the first one has recorded."""

    def setUp(self):
        super().setUp()
        self.links = [f"127.0.0.1:{free_port()}" for _ in range(3)]

    def promised_levels(self, name):
        return [re.findall("^level=.*", (self.folder / name / host / "identity").read_text(), re.MULTILINE)
                for host in "123"]

    def replay_counter(self, archive, level):
        stored = unpack(self, "counter", archive)
        for value in 5050, 5051:
            hosts = [start_client(self, PROGRAMS / "replicated_counter", host, stored / host, *self.links)
                     for host in "123"]
            for ask in hosts:
                self.assertEqual(wait_for(lambda: re.fullmatch("[0-9]+", ask(0)), "a leader")[0], str(value))
            self.assertEqual(hosts[0](1), str(value + 1))
            for ask in hosts:
                ask.process.kill()
                ask.process.wait()
        self.assertEqual(self.promised_levels("counter"), [[f"level={level}"]] * 3)

    def replay_peer(self, archive):
        def deliveries(text):
            return {(int(index), int(total)) for index, total in re.findall(r"applied index=(\d+) sum=(\d+)\n", text)}

        [stored] = seen = deliveries((unpack(self, "peer", archive) / "last.txt").read_text())
        for is_first_start in True, False:
            newest = max(seen)
            peers = [Process(self, [PROGRAMS / "raft_peer", host, f"peer/{host}", *self.links]) for host in "123"]
            for each in peers:
                wait_for(lambda: max(deliveries(each.output()), default=stored) > newest, "a new command")
                self.assertTrue(stored in deliveries(each.output()) or not is_first_start, each.output())
            for each in peers:
                each.kill()
                seen |= deliveries(each.output())
        for (index, total), (next_index, next_total) in itertools.pairwise(sorted(seen)):
            self.assertTrue(index < next_index and total < next_total, sorted(seen))
        self.assertEqual(self.promised_levels("peer"), [[]] * 3)

    def test_replicated_counter_of_0_8(self):
        self.replay_counter(OF_0_8, 6)

    def test_replicated_counter_of_0_9(self):
        self.replay_counter(OF_0_9, 7)

    def test_raft_peer_of_0_8(self):
        self.replay_peer(OF_0_8)

    def test_raft_peer_of_0_9(self):
        self.replay_peer(OF_0_9)

    def test_rooms_of_0_9(self):
        def answer(ask, line):
            return wait_for(lambda: not (reply := ask(line)).startswith("failed: ") and [reply], line)[0]

        stored = unpack(self, "rooms", OF_0_9)
        lines = (stored / "history.txt").read_text().splitlines()
        histories = {f"room-{number}": line for number, line in enumerate(lines, 1)}
        self.assertEqual(len(histories), 40)
        for text in "today", "again":
            hosts = [start_client(self, PROGRAMS / "rooms", host, stored / host, *self.links) for host in "123"]
            for ask in hosts:
                self.assertEqual({room: answer(ask, f"read {room}") for room in histories}, histories)
            for room, ask in zip(histories, itertools.cycle(hosts)):
                self.assertEqual(ask(f"say {room} {text}"), "OK")
                histories[room] += f" | {text}"
            self.assertEqual(hosts[0](f"say {text} first"), "OK")  # The catalog takes a new room, too.
            histories[text] = "first"
            for ask in hosts:
                ask.process.kill()
                ask.process.wait()
        self.assertEqual(self.promised_levels("rooms"), [["level=7"]] * 3)


if __name__ == "__main__":
    unittest.main()
