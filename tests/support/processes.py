"""Real processes for the Python tests, and the way to wait for them."""
import os
import pathlib
import select
import subprocess
import tempfile
import time
import unittest

PATIENCE = 180


def wait_for(condition, about, pause=0.05, ignoring=()):
    """Returns the first true result. An exception of `ignoring` counts as false. `about` may be a function."""
    deadline = time.monotonic() + PATIENCE
    failure = None
    while True:
        try:
            if result := condition():
                return result
        except ignoring as error:
            failure = error
        if time.monotonic() > deadline:
            raise AssertionError(f"waited in vain for {about() if callable(about) else about}") from failure
        time.sleep(pause)


class ProcessCase(unittest.TestCase):
    """Its processes run in `folder` with `variables`, and end with the test."""

    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="troupe-test-")))
        self.variables = dict(os.environ)
        self.processes = []
        self.addCleanup(self.end_processes)

    def end_processes(self):
        for each in self.processes:
            with each.child:  # That closes its pipes.
                each.kill()
            if each.replies and each.output():
                print(f"{each.arguments} has logged:\n{each.output()[-2000:]}")


class Process:
    """Its output goes to `log`. One that `replies` to each line with one line logs only its errors there."""

    def __init__(self, case, arguments, replies=False, **variables):
        self.arguments = [str(each) for each in arguments]
        self.replies = replies
        self.variables = case.variables | variables
        self.folder = case.folder
        self.log = case.folder / f"{len(case.processes)}.log"
        self.start()
        case.processes.append(self)

    def start(self):
        self.unread = bytearray()
        with open(self.log, "ab") as log:
            source, sink = (subprocess.PIPE, subprocess.PIPE) if self.replies else (subprocess.DEVNULL, log)
            self.child = subprocess.Popen(self.arguments, stdin=source, stdout=sink, stderr=log, bufsize=0,
                                          cwd=self.folder, env=self.variables)

    def kill(self):
        self.child.kill()
        return self.child.wait()

    def output(self):
        return self.log.read_text(errors="replace")

    def wait_for_line(self, words, count=1):
        def is_there():
            has_ended = self.child.poll() is not None
            found = self.output().count(words) >= count
            assert found or not has_ended, f"it ended without {words!r}:\n{self.output()}"
            return found
        wait_for(is_there, words)

    def require_end(self, code, *words):
        ended = self.child.wait(PATIENCE)
        assert ended == code and all(each in self.output() for each in words), f"exit code {ended}:\n{self.output()}"
        return self.output()

    def send(self, line):
        self.child.stdin.write(line.encode() + b"\n")

    def has_reply(self, patience=0):
        poller = select.poll()
        poller.register(self.child.stdout)
        return bool(self.unread or poller.poll(1000 * patience))

    def read_line(self):
        """The line lacks its end if the process has ended."""
        assert self.has_reply(PATIENCE), "there is no reply"
        # The pipe has no buffer, so that `poll` sees all. Its `readline` would take a system call for each byte.
        while b"\n" not in self.unread and (more := self.child.stdout.read(1 << 16)):
            self.unread += more
        line, end, self.unread = self.unread.partition(b"\n")
        return (line + end).decode()

    def reply(self):
        line = self.read_line().strip()
        return self.reply() if line.startswith("***") else line  # CAF prints each exception of an actor.

    def ask(self, line):
        self.send(line)
        return self.reply()
