"""The steps of `script/demo raft`, with real peers in a network of their own. Its argument is raft_peer's path."""

import os
import re
import signal
import socket
import subprocess

from support import PROGRAM, TOP, Case, enter_namespaces, main, run


def processes():
    """Returns the command lines of this namespace's peers."""
    return subprocess.run(["pgrep", "-af", "/peer-[123] "], capture_output=True, text=True).stdout


class Demo(Case):
    def start(self, program=PROGRAM):
        self.scratch = self.dir / "a scratch"
        self.scratch.mkdir(exist_ok=True)
        self.demo = self.enterContext(subprocess.Popen(
            [TOP / "examples/raft_peer/demo.sh", program, "7301"], env={**os.environ, "TMPDIR": str(self.scratch)},
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, start_new_session=True,
            preexec_fn=lambda: [signal.signal(each, signal.SIG_DFL) for each in (signal.SIGINT, signal.SIGHUP)]))

    def await_step(self, number):
        self.assertTrue(any(line.startswith(f"{number}. ") for line in self.demo.stdout))

    def finish(self, code):
        output = self.demo.stdout.read()
        self.assertEqual(self.demo.wait(), code, output)
        self.assertEqual((processes(), list(self.scratch.iterdir())), ("", []))
        return output

    def test_each_step_is_one_line(self):
        self.start()
        output = self.finish(0)
        self.assertEqual([line[:2] for line in output.splitlines()], [f"{step}." for step in range(1, 8)], output)
        self.assertEqual(re.search(r"peer (\d), dies", output)[1], re.search(r"Peer (\d) returns", output)[1])

    def test_a_signal_ends_it(self):
        for send, number in (os.killpg, signal.SIGINT), (os.kill, signal.SIGTERM), (os.kill, signal.SIGHUP):
            self.start()
            self.await_step(2)
            self.assertEqual(len(processes().splitlines()), 3)
            send(self.demo.pid, number)
            self.finish(128 + number)

    def test_a_busy_port_is_named(self):
        with socket.create_server(("127.0.0.1", 7302)):
            self.start()
            self.assertIn("another program uses port 7302", self.finish(1))

    def test_a_dead_peer_is_named(self):
        self.start()
        self.await_step(2)
        os.kill(int(re.search(r"^(\d+) .*/peer-3 ", processes(), re.MULTILINE)[1]), signal.SIGKILL)
        self.assertIn("peer 3 has ended unexpectedly, with code 137", self.finish(1))

    def test_a_different_sum_fails(self):
        liar = self.dir / "liar"  # After its return, the old leader logs other sums.
        liar.write_text(f'#!/bin/bash\n[ ! -d "$2" ] || exec > >(exec sed -u s/sum=/sum=1/)\nexec "{PROGRAM}" "$@"\n')
        liar.chmod(0o755)
        self.start(liar)
        output = self.finish(1)
        self.assertIn("have applied different commands", output)
        self.assertNotIn("\n7. ", output)


enter_namespaces("--net")
run("ip", "link", "set", "lo", "up")
main()
