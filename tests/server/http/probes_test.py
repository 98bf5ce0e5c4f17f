"""/livez, /readyz, /status and the page."""
import base64
import hashlib
import json
import re
import signal
import socket
import subprocess
import unittest

from nodes import PATIENCE, PROGRAM, NodesTest, eventually, get
from ports import reserve_demo_ports


class Probes(NodesTest):
    def test_readiness_follows_the_quorum_without_any_client(self):
        first, second, third = nodes = self.plan(3)
        first.start()
        self.assertTrue(first.ready_line.endswith(f" http=127.0.0.1:{first.http_port}\n"), first.ready_line)
        eventually(lambda: first.expect("/livez", 200, "alive"))
        unfounded = eventually(lambda: first.expect("/readyz", 503, "not founded"))
        self.assertNotIn("127.0.0.1", unfounded.text)
        eventually(lambda: first.expect("/startupz", 503, "knows no leader"))

        second.start()
        third.start()
        for node in nodes:
            node.await_ready()
            eventually(lambda: node.expect("/startupz", 200, "started"))
            counted = node.metrics()
            self.assertEqual(counted["troupe_connections_received_total"], 0)
            self.assertEqual(counted["troupe_commands_processed_total"], 0)

        second.kill()
        third.kill()
        eventually(lambda: first.expect("/readyz", 503, "knows no leader"))
        eventually(lambda: first.expect("/livez", 200))
        third.start()
        first.await_ready()
        third.await_ready()

    def test_a_follower_whose_disk_hangs_stays_ready_since_the_leader_answers_its_reads(self):
        nodes = self.plan(3)
        for node in nodes:
            node.start(has_disk_faults=True)
        for node in nodes:
            node.await_ready()
        victim = next(node for node in nodes if not node.metrics()["troupe_raft_is_leader"])
        writer = next(node for node in nodes if node is not victim)
        stall = victim.faults.with_suffix(".stall")
        stall.touch()
        for _ in range(20):
            writer.call("SET", "key", "x" * 1_000_000)
        writer.call("SET", "key", "last")
        self.assertLess(victim.metrics()["troupe_raft_applied_index"], writer.metrics()["troupe_raft_applied_index"])
        victim.await_ready()
        self.assertEqual(victim.call("GET", "key"), "last")
        stall.unlink()

    def test_a_node_that_is_starting_is_alive_and_not_ready(self):
        node, = self.plan(1)
        stall = node.faults.with_suffix(".stall")
        stall.touch()
        node.launch(has_disk_faults=True)
        eventually(lambda: node.expect("/livez", 200, "starting"))
        node.expect("/readyz", 503, "starting")
        node.expect("/metrics", 503, "starting")
        stall.unlink()
        node.await_ready()

    def test_status_is_that_of_troupe_status_with_traffic(self):
        node, = self.cluster(1)
        for _ in range(5):  # A newer redis-py sends commands of its own.
            subprocess.run(["redis-cli", "-p", str(node.client_port), "INCR", "secret-key"], check=True)
        response = node.expect("/status?ignored=1", 200)
        self.assertEqual(response.headers["Content-Type"], "application/json")
        self.assertNotIn("secret-key", response.text)
        status = json.loads(response.text)
        traffic = status.pop("traffic")
        self.assertEqual(traffic["commands"], 5)
        self.assertGreaterEqual(traffic["commit_count"], 5)
        self.assertGreater(traffic["commit_sum_us"], 0)
        self.assertEqual(status["role"], "leader")
        self.assertIn("leader", [each["kind"] for each in status.pop("events")])
        self.assertEqual(status.keys(), json.loads(node.call("TROUPE", "STATUS")).keys())

    def test_only_the_scripts_of_the_page_may_run(self):
        node, = self.cluster(1)
        page = node.expect("/", 200, "<script")
        self.assertEqual(page.headers["Content-Type"], "text/html; charset=utf-8")
        policy = dict(part.split(" ", 1) for part in page.headers["Content-Security-Policy"].split("; "))
        hashes = [base64.b64encode(hashlib.sha256(script.encode()).digest()).decode()
                  for script in re.findall(r"<script[^>]*>(.*?)</script>", page.text, re.S)]
        self.assertEqual(policy["script-src"].split(), [f"'sha256-{each}'" for each in hashes])
        self.assertEqual([policy[name] for name in ("default-src", "connect-src", "frame-ancestors")],
                         ["'none'", "'self'", "'none'"])

    def test_a_taken_port_ends_the_start_before_any_data_is_made(self):
        node, = self.plan(1)
        with socket.create_server(("127.0.0.1", node.http_port)):
            done = subprocess.run(node.command(), capture_output=True, text=True, timeout=PATIENCE)
        self.assertEqual(done.returncode, 1)
        self.assertIn(f"--http: cannot listen on 127.0.0.1:{node.http_port}", done.stderr)
        self.assertFalse(node.data.exists())

    def test_a_node_stops_cleanly_with_a_connection_open(self):
        node, = self.cluster(1)
        with socket.create_connection(("127.0.0.1", node.http_port)):
            node.process.terminate()
            self.assertEqual(node.process.wait(PATIENCE), 0)

    def test_the_demo_prints_urls_that_serve(self):
        reserve_demo_ports()
        ports = []
        with subprocess.Popen([PROGRAM, "demo", "--client-port", "0", "--dir", self.directory], text=True,
                              stdout=subprocess.PIPE) as demo:
            try:
                for line in demo.stdout:
                    ports += re.findall(r"node \d .* http://127\.0\.0\.1:(\d+)/", line)
                    if line.startswith("Ctrl-C"):
                        break
                self.assertEqual(len(ports), 3)
                for number, port in enumerate(ports, 1):
                    eventually(lambda: self.assertEqual(get(int(port), "/readyz").status, 200))
                    self.assertEqual(json.loads(get(int(port), "/status").text)["id"], number)
            finally:
                demo.send_signal(signal.SIGINT)
                demo.communicate()


if __name__ == "__main__":
    unittest.main()
