"""What a container or a service changes for the program: its process id, user, network, log and cgroup."""

import os
import re
import resource
import signal
import socket
import subprocess
from pathlib import Path

import redis

from processes import wait_for
from support import PROGRAM, Case, enter_namespaces, main, run

NODE = ["node", "--id=1", "--peers=1=127.0.0.1:7100", "--client=0.0.0.0:6379", "--insecure", "--segment-size=1MiB"]
STATUS = [PROGRAM, "status", "--at=127.0.0.1:6379"]


def queued_bytes():
    """Returns the output that the kernel holds for each of the node's clients, closed ones included."""
    rows = [line.split() for line in Path("/proc/net/tcp").read_text().splitlines()]
    return [int(row[4].split(":")[0], 16) for row in rows if row[1].endswith(f":{6379:04X}")]


class Container(Case):
    def spawn(self, *words, **options):
        process = self.enterContext(subprocess.Popen(words, **options))
        self.addCleanup(process.kill)
        return process

    def start(self, *flags, journal="log"):
        self.log = self.dir / "log"
        (self.dir / journal).touch()
        file = (self.dir / journal).stat()
        with self.log.open("w") as log:
            self.node = self.spawn(PROGRAM, *NODE, "--data", self.dir / "data", *flags, stdout=log, stderr=log,
                                   env={"JOURNAL_STREAM": f"{file.st_dev}:{file.st_ino}"})
        run(*STATUS, "--wait", "--timeout=120s")
        return self.enterContext(redis.Redis("127.0.0.1"))

    def stall_subscribers(self, count):
        for _ in range(count):
            one = self.enterContext(socket.socket())
            one.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
            one.connect(("127.0.0.1", 6379))
            one.sendall(b"SUBSCRIBE news\r\n")
            one.recv(100)

    def test_a_verb_ends_on_a_signal_as_process_1(self):
        self.start()
        for number in signal.SIGTERM, signal.SIGINT:
            outer = self.spawn("unshare", "--pid", "--fork", "--kill-child", *STATUS, "--watch", stdout=subprocess.PIPE)
            outer.stdout.readline()
            os.kill(int(run("pgrep", "-P", str(outer.pid))), number)
            self.assertEqual(outer.wait(60), 128 + number)

    def test_a_directory_of_another_user_gets_a_remedy(self):
        self.dir.chmod(0o755)
        run("cp", PROGRAM, self.dir / "troupe")
        for name, mode in ("readable", 0o755), ("closed", 0o700):
            (self.dir / name).mkdir(mode)
            ended = subprocess.run([self.dir / "troupe", *NODE, "--data", self.dir / name], user=10001, group=10002,
                                   capture_output=True, text=True, timeout=120)
            self.assertEqual(ended.returncode, 1)
            self.assertIn("chown -R 10001:10002", ended.stderr)

    def test_only_lines_for_the_journal_have_a_priority(self):
        for journal, form, prefix in ("log", "text", "<4>time="), ("log", "json", "<4>{"), ("other", "text", "time="):
            client = self.start("--log-format", form, "--log-level=warning", journal=journal)
            client.eval("redis.log(redis.LOG_WARNING, 'attention')", 0)
            line = wait_for(lambda: re.search(".*attention", self.log.read_text()), self.log.read_text)[0]
            self.assertTrue(line.startswith(prefix), line)
            self.node.kill()
            self.node.wait()

    def test_default_sets_keyspace_events_from_any_host_and_nothing_else(self):
        local = self.start()
        run("ip", "address", "add", "192.0.2.1/32", "dev", "lo")  # In this test's own network.
        remote = self.enterContext(redis.Redis("192.0.2.1"))
        remote.config_set("Notify-Keyspace-Events", "Ex")
        self.assertEqual(local.config_get("notify-keyspace-events"), {"notify-keyspace-events": "xE"})
        for words in ("notify-keyspace-events", "Ex", "timeout", 1), ("requirepass", "notify-keyspace-events"):
            self.assertRaisesRegex(redis.ResponseError, "from loopback only", remote.config_set, *words)
        local.execute_command("ACL", "SETUSER", "default", "-config")
        self.assertRaisesRegex(redis.ResponseError, "no permissions", remote.config_set, "notify-keyspace-events", "")

    def test_a_backlog_stays_out_of_the_kernel(self):
        client = self.start()
        self.stall_subscribers(1)
        for _ in range(200):
            self.assertEqual(client.publish("news", "m" * 16000), 1)
        self.assertIn(max(queued_bytes()), range(1, 256 << 10))

    def test_quit_waits_for_a_slow_reader(self):
        client = self.start()
        value = b"v" * 2_000_000
        client.set("big", value)

        def stalled(name, commands):
            one = self.enterContext(socket.create_connection(("127.0.0.1", 6379), 120))
            one.sendall(f"CLIENT SETNAME {name}\r\n{commands}\r\n".encode())
            one.recv(1, socket.MSG_PEEK)
            return one

        def names():
            return {each["name"] for each in client.client_list()} - {""}

        slow = stalled("slow", "GET big\r\nQUIT")
        stalled("deaf", "GET big\r\nQUIT")
        stalled("dismissed", "GET big\r\n*x")
        stalled("served", "QUIT")
        wait_for(lambda: not names() & {"dismissed", "served"}, names)
        self.assertEqual(names(), {"slow", "deaf"})
        self.assertTrue(slow.makefile("rb").read() == b"+OK\r\n$2000000\r\n" + value + b"\r\n+OK\r\n")
        client.config_set("timeout", 3)
        wait_for(lambda: not names(), names)

    def test_full_sockets_are_closed_when_they_fill_the_cgroup(self):
        if "0::" not in Path("/proc/self/cgroup").read_text():
            self.skipTest("it needs cgroups of version 2")
        cgroup = Path("/sys/fs/cgroup")  # A stand-in, in this test's own mount namespace.
        run("mount", "-t", "tmpfs", "none", cgroup)
        self.addCleanup(run, "umount", "--lazy", cgroup)
        (cgroup / "memory.max").write_text(f"{160 << 20}\n")
        resource.setrlimit(resource.RLIMIT_NOFILE, (4096, 4096))
        client = self.start("--max-memory=16MiB", "--client-keepalive=1000s")
        identity = client.client_id()
        self.stall_subscribers(800)
        for _ in range(30):
            client.publish("news", "m" * 4000)
        wait_for(lambda: sum(queued_bytes()) > 80 << 20, self.log.read_text)

        def fits():
            total = sum(queued_bytes())
            (cgroup / "next").write_text(f"anon 0\nsock {total}\n")
            (cgroup / "next").replace(cgroup / "memory.stat")
            return total < 70 << 20

        wait_for(fits, self.log.read_text)
        wait_for(lambda: "its socket is full" in self.log.read_text(), self.log.read_text)
        self.assertEqual(client.client_id(), identity)


enter_namespaces("--net")
run("ip", "link", "set", "lo", "up")
main()
