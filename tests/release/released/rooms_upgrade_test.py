"""Three hosts of examples/rooms upgrade one by one under load, and go back.

usage: rooms_upgrade_test.py OLD_ROOMS NEW_ROOMS [TEST...]
"""
import collections
import concurrent.futures
import contextlib
import itertools
import math
import pathlib
import sys
import threading
import time
import unittest

from ports import free_port
from processes import PATIENCE, Process, ProcessCase, wait_for

OLD, NEW = (pathlib.Path(sys.argv.pop(1)).absolute() for _ in range(2))
HOSTS = 1, 2, 3
# A group takes a snapshot after 1 MiB.
LARGE_TEXTS, LARGE_TEXT_BYTES = 24, 64 * 1024

# `reply` is None if the host was killed first.
Call = collections.namedtuple("Call", "room text began ended reply")


class Host(Process):
    """Threads take turns to ask it."""

    def __init__(self, case, program, number):
        self.turn = threading.Lock()
        self.is_serving = True
        super().__init__(case, [program, number, f"data-{number}", *case.addresses], replies=True)

    def ask(self, line):
        """Returns the reply, or None if the test has stopped this host."""
        with self.turn:
            if not self.is_serving:
                return None
            with contextlib.suppress(BrokenPipeError):  # The reply is then missing.
                self.send(line)
            reply = self.read_line()
            assert reply.endswith("\n") or not self.is_serving, f"a host has ended with {self.child.wait()}"
            return reply[:-1] if reply.endswith("\n") else None

    def stop(self):
        """Ends its input between two lines. Returns its exit code."""
        self.is_serving = False
        with self.turn:
            self.child.stdin.close()
            return self.child.wait(PATIENCE)

    def kill(self):
        """Does not wait for the reply that is under way. Returns its exit code."""
        self.is_serving = False
        return super().kill()


def is_answer(reply):
    return reply is not None and not reply.startswith("failed: ")


def texts_in(history):
    return history.split(" | ") if history else []


@unittest.skipUnless(OLD.exists(), "skipped: this test needs the rooms of the last release")
class Upgrade(ProcessCase):
    def setUp(self):
        super().setUp()
        self.addresses = [f"127.0.0.1:{free_port()}" for _ in HOSTS]
        self.hosts = {}  # The latest process of each number.
        self.clients = {}  # The future of `load`, for each process so far.
        self.rooms, self.large_rooms, self.writes, self.reads = [], [], [], []
        self.numbers = itertools.count(1)
        self.is_loaded = True
        self.threads = self.enterContext(concurrent.futures.ThreadPoolExecutor(2 * len(HOSTS)))
        self.addCleanup(lambda: [each.kill() for each in self.clients])  # The threads end only then.

    def wait_for(self, condition, about):
        """Also raises what has ended a client."""
        def holds():
            for each in self.clients.values():
                if each.done():
                    each.result()
            return condition()
        return wait_for(holds, about, 0.02)

    def call(self, host, verb, room, text=""):
        began = time.monotonic()
        reply = host.ask(f"{verb} {room} {text}")
        call = Call(room, text, began, time.monotonic(), reply)
        (self.writes if verb == "say" else self.reads).append(call)
        return call

    def say(self, host, room, size=0):
        """Says a text that no other call has. Returns whether it was acknowledged."""
        return self.call(host, "say", room, f"text-{next(self.numbers)}".ljust(size, ".")).reply == "OK"

    def read(self, host, room):
        return self.wait_for(lambda: is_answer((call := self.call(host, "read", room)).reply) and call, room).reply

    def load(self, host):
        """The client of one process. It writes to all rooms in turn, and reads after every fourth write."""
        for turn in itertools.count():
            if not self.is_loaded or not host.is_serving:
                return
            if rooms := self.rooms:
                self.say(host, room := rooms[turn % len(rooms)])
                if turn // len(rooms) % 4 == turn % len(rooms) % 4:
                    self.call(host, "read", room)
            time.sleep(0.002)  # A lock is not fair, and the test's own calls need turns, too.

    def start(self, number, program):
        host = self.hosts[number] = Host(self, program, number)
        self.clients[host] = self.threads.submit(self.load, host)

    def serving(self):
        return [each for each in self.hosts.values() if each.is_serving]

    def make_rooms(self):
        """Each host that serves makes three rooms. Their first leaders take turns among the hosts."""
        for host, _ in itertools.product(self.serving(), HOSTS):
            room = f"room-{len(self.rooms) + 1}"
            self.wait_for(lambda: self.say(host, room), f"the new {room}")
            self.rooms = [*self.rooms, room]

    def fill_large_room(self):
        self.large_rooms.append(room := f"large-{len(self.large_rooms) + 1}")
        for host in itertools.islice(itertools.cycle(self.serving()), LARGE_TEXTS):
            self.wait_for(lambda: self.say(host, room, LARGE_TEXT_BYTES), f"a text in {room}")

    def await_service(self):
        """Waits until the load has had a write acknowledged in each room, and each host reads all rooms."""
        since = time.monotonic()
        self.wait_for(lambda: {each.room for each in self.writes[:] if each.began > since and each.reply == "OK"}
                      >= {*self.rooms}, "a write to each room")
        for host, room in itertools.product(self.serving(), self.rooms + self.large_rooms):
            self.read(host, room)

    def await_snapshots(self, number):
        """Waits until that host has one of each large room. Its next program must load them."""
        snapshots = self.folder / f"data-{number}/log/snapshots"
        self.wait_for(lambda: len({each.name.partition("-")[0] for each in snapshots.glob("*.snap")} - {"00000000"})
                      >= len(self.large_rooms), f"the snapshots of host {number}")

    def exchange(self, number, program, is_killed):
        """The two others make rooms meanwhile, so the host returns to a changed catalog, and is behind."""
        self.await_snapshots(number)
        host = self.hosts[number]
        self.assertEqual(host.kill() if is_killed else host.stop(), -9 if is_killed else 0)
        self.await_service()
        self.make_rooms()
        self.fill_large_room()
        self.start(number, program)
        self.await_service()
        self.make_rooms()

    def check_room(self, room, history):
        """Checks that the calls of one room are linearizable, given its texts in the end."""
        writes = {each.text: each for each in self.writes if each.room == room}
        places = {text: place for place, text in enumerate(history)}
        self.assertEqual([text[:20] for text, count in collections.Counter(history).items() if count > 1], [], "twice")
        self.assertEqual([text[:20] for text in history if text not in writes], [], "never said here")
        self.assertEqual([text[:20] for text, each in writes.items() if each.reply == "OK" and text not in places], [],
                         "lost")

        # A write comes before the reads that end with its text. One without `OK` may take effect at any later time.
        order = [((places[text] + 1, 0), each.began, each.ended if each.reply == "OK" else math.inf)
                 for text, each in writes.items() if text in places]
        for each in self.reads:
            if each.room == room and is_answer(each.reply):
                seen = texts_in(each.reply)
                self.assertTrue(seen == history[:len(seen)], "a read has returned another history")
                order.append(((len(seen), 1), each.began, each.ended))
        latest_start = -math.inf
        for (length, is_read), began, ended in sorted(order):
            self.assertLess(latest_start, ended, f"the {'read' if is_read else 'write'} at {length} is out of order")
            latest_start = max(latest_start, began)

    def test_there_and_back(self):
        for number in HOSTS:
            self.start(number, OLD)
        self.make_rooms()
        self.fill_large_room()
        # Each direction has orderly stops and a kill.
        for program, killed in (NEW, 2), (OLD, 3):
            for number in HOSTS:
                self.exchange(number, program, number == killed)
        self.await_service()

        self.is_loaded = False
        for each in self.clients.values():
            each.result()
        # A failed write may still be under way, so only the last read of a room is known to have all texts.
        for room in self.rooms + self.large_rooms:
            with self.subTest(room):
                self.check_room(room, texts_in([self.read(host, room) for host in self.serving()][-1]))
        self.assertEqual([each.stop() for each in self.serving()], [0] * len(HOSTS))
        print(f"{len(self.rooms + self.large_rooms)} rooms, {len(self.reads)} reads, and these replies to writes:",
              dict(collections.Counter(each.reply for each in self.writes)))


if __name__ == "__main__":
    unittest.main()
