"""Plays the manifest's own command line and probes, and the commands of docs/operate/kubernetes.md."""

import contextlib
import http.client
import itertools
import json
import os
import re
import ssl
import subprocess
import sys
from pathlib import Path

import redis
import yaml

from pods import Pod, shell, write_secret
from processes import wait_for
from support import PROGRAM, TOP, Case, blocks, enter_namespaces, json_lines, main, run

MANIFEST = list(yaml.safe_load_all((TOP / "packaging/kubernetes/troupe.yaml").read_text()))
SHARDED = list(yaml.safe_load_all((TOP / "packaging/kubernetes/troupe-sharded.yaml").read_text()))
DOCKERFILE = (TOP / "packaging/Dockerfile").read_text().rpartition("\nFROM ")[2]  # The last stage.
IMAGE = {
    "program": Path(PROGRAM),
    "entrypoint": json.loads(re.search(r"^ENTRYPOINT (.*)", DOCKERFILE, re.MULTILINE)[1]),
    "path": re.search(r"^ENV PATH=(.*)", DOCKERFILE, re.MULTILINE)[1],
}
NUMBERS = itertools.count(2)


def documented(heading, block=0):
    return blocks("kubernetes.md", heading)[block]


class StatefulSet(Case):
    def setUp(self):
        super().setUp()
        self.choose(MANIFEST)
        self.pods = {}
        for each in ("names", "root", "work"):
            (self.dir / each).mkdir()
        self.publish_names()
        self.addCleanup(lambda: [each.delete("KILL") for each in self.pods.values()])
        self.assertTrue(self.execute(documented("Secrets")))

    def choose(self, manifest):
        [stateful_set] = (each["spec"] for each in manifest if each["kind"] == "StatefulSet")
        self.set = json.loads(json.dumps(stateful_set))
        self.container = self.set["template"]["spec"]["containers"][0]
        # The only change: a busy machine must cause no elections, and needs no large files.
        self.container["env"] += [{"name": "TROUPE_ELECTION_TIMEOUT", "value": "3s..6s"},
                                  {"name": "TROUPE_SEGMENT_SIZE", "value": "1MiB"}]

    def execute(self, commands):
        kubectl = f'kubectl() {{ {sys.executable} -B {TOP}/tests/release/packaging/pods.py "$@"; }}\n'
        variables = {"CLUSTER": str(self.dir), "PATH": f"{Path(PROGRAM).parent}:{os.environ['PATH']}"}
        return subprocess.run(["bash", "-euo", "pipefail", "-c", kubectl + commands], cwd=self.dir / "work",
                              env=variables, stdin=subprocess.DEVNULL).returncode == 0

    def create(self, ordinal):
        pod = self.pods[ordinal] = Pod(self.dir, self.set["template"], f"troupe-{ordinal}", next(NUMBERS))
        pod.start(IMAGE)
        return pod

    def publish_names(self):
        lines = [f"{each.address} {each.name}.{self.set['serviceName']}\n" for each in self.pods.values()]
        (self.dir / "names/next").write_text("".join(lines))
        (self.dir / "names/next").rename(self.dir / "names/hosts")

    def until(self, condition):
        def checked():
            for pod in self.pods.values():
                pod.restart_if_ended(IMAGE)
            return condition()

        return wait_for(checked, lambda: "".join(f"\n{each.name}:\n{each.log.read_text()[-3000:]}"
                                                 for each in self.pods.values()))

    def await_event(self, pod, event, words=""):
        return self.until(lambda: [each for each in json_lines(pod.log)
                                   if each.get("event") == event and words in each.get("why", "")])[-1]

    def await_ready(self):
        self.until(lambda: all(pod.probe(kind) == 200 for pod in self.pods.values()
                               for kind in ("startup", "liveness", "readiness")))

    def start_all(self):
        for ordinal in range(self.set["replicas"]):
            self.create(ordinal)
        self.publish_names()
        self.await_ready()
        self.client(0).set("greeting", "hello")

    def client(self, ordinal, uses_tls=True):
        [service] = (each for each in MANIFEST if (each["kind"], each["metadata"]["name"]) == ("Service", "troupe"))
        return self.enterContext(redis.Redis(
            self.pods[ordinal].address, service["spec"]["ports"][0]["port"], ssl=uses_tls, ssl_check_hostname=False,
            ssl_ca_certs=self.dir / "work/certs/ca.crt", password=(self.dir / "work/password").read_text().strip()))

    def require_tls_of_clients(self):
        self.assertRaises(redis.RedisError, self.client(0, uses_tls=False).get, "greeting")
        with contextlib.closing(http.client.HTTPConnection(self.pods[0].address, 8080)) as plain:
            plain.request("GET", "/metrics")
            self.assertIn(b"TLS only", plain.getresponse().read())

    def await_voters(self, count):
        self.await_ready()
        self.until(lambda: [each["role"] for each in json.loads(self.client(0).execute_command("TROUPE", "STATUS"))[
            "members"]] == ["voter"] * count)
        for ordinal in self.pods:
            self.assertEqual(self.client(ordinal).get("greeting"), b"hello")
            self.assertEqual(self.client(ordinal).info()["raft_node_id"], ordinal + 1)

    def recreate(self, ordinal, loses_volume=False):
        self.assertEqual(self.pods[ordinal].delete("TERM"), 0)
        if loses_volume:
            self.pods[ordinal].delete_volume()
        return self.create(ordinal)

    def test_first_start_new_addresses_and_new_certificates(self):
        self.await_event(self.create(0), "waiting_for_name", "cannot resolve troupe-0.troupe-nodes")
        first = self.recreate(0)
        self.publish_names()
        self.until(lambda: (first.probe("liveness"), first.probe("readiness")) == (200, 503))
        self.create(1)
        self.create(2)
        self.publish_names()
        self.await_ready()
        self.client(0).set("greeting", "hello")
        self.assertTrue(self.execute("kubectl exec troupe-0 -- troupe status --wait"))

        for ordinal in (2, 1, 0):  # A rolling update. At first each name leads to the old address.
            self.await_event(self.recreate(ordinal), "waiting_for_name", "cannot listen")
            self.publish_names()
            self.await_voters(3)

        before = (self.dir / "work/secret/troupe-0.crt").read_text()
        self.assertTrue(self.execute(documented("Renew certificates")))
        self.assertNotEqual((self.dir / "work/secret/troupe-0.crt").read_text(), before)
        for pod in self.pods.values():
            renewed = (self.dir / f"work/secret/{pod.name}.crt").read_text()
            self.until(lambda: ssl.get_server_certificate((pod.address, 6379)) == renewed)
            self.assertEqual(pod.exit_codes, [])
        self.await_voters(3)

    def test_clients_need_tls_and_the_manual_makes_a_user(self):
        self.start_all()
        self.require_tls_of_clients()
        [command] = re.findall("kubectl exec -it .* --askpass", (TOP / "docs/operate/kubernetes.md").read_text())
        self.assertIn(command, (TOP / "packaging/kubernetes/backup.yaml").read_text())
        self.assertTrue(self.execute(f"{command} acl setuser ops on '>secret' <password"))
        self.assertTrue(self.client(1).execute_command("AUTH", "ops", "secret"))
        self.assertNotIn("overrides", self.pods[0].log.read_text())

    def test_a_pod_serves_ipv6_too(self):
        if not Path("/proc/net/if_inet6").exists():
            self.skipTest("it needs IPv6")
        self.assertNotIn("0.0.0.0", json.dumps([MANIFEST, SHARDED]))
        services = [each["spec"] for each in (*MANIFEST, *SHARDED) if each["kind"] == "Service"]
        self.assertEqual([each.get("ipFamilyPolicy") for each in services], ["PreferDualStack"] * 4)
        self.start_all()
        for port in 6379, 8080:
            run("ip", "netns", "exec", self.pods[0].network, "bash", "-c", f": </dev/tcp/::1/{port}")

    def test_a_pod_that_lost_its_volume_comes_back(self):
        self.start_all()
        for _ in range(2):
            pod = self.recreate(1, loses_volume=True)
            self.publish_names()
            self.assertIn("troupe member replace 2", self.await_event(pod, "waiting_for_ticket")["remedy"])
            self.assertTrue(self.execute("echo oops |" + documented("A lost volume").split("|")[1]))
            self.await_event(pod, "waiting_for_ticket", "holds no ticket")
            self.until(lambda: self.execute(documented("A lost volume")))
            self.await_voters(3)
            self.assertEqual(pod.exit_codes, [5])
            self.assertEqual((pod.volume / "ticket").stat().st_mode & 0o777, 0o600)
        self.recreate(1)
        self.publish_names()
        self.await_voters(3)

    def test_one_of_two_pods_is_not_advised_to_be_replaced(self):
        self.set["replicas"] = 2
        self.container["args"] = [each.split(",3=")[0] for each in self.container["args"]]
        self.start_all()
        pod = self.recreate(1, loses_volume=True)
        self.publish_names()
        remedy = self.await_event(pod, "waiting_for_ticket")["remedy"]
        self.assertIn("troupe recover", remedy)
        self.assertNotIn("member replace", remedy)

    def test_a_pod_comes_back_that_was_replaced_while_it_was_away(self):
        self.start_all()
        self.pods[1].delete("KILL")
        self.pods.pop(1).delete_volume()
        self.until(lambda: self.execute("kubectl exec troupe-0 -- troupe member replace 2 >/dev/null"))
        pod = self.create(1)
        self.publish_names()
        self.until(lambda: {"not_founded", "waiting_for_ticket"} & {each.get("event") for each in json_lines(pod.log)})
        self.until(lambda: self.execute(documented("A lost volume")))
        self.await_voters(3)

    def test_a_fourth_pod_joins(self):
        self.start_all()
        self.assertTrue(self.execute(documented("Add a pod")))
        pod = self.create(3)
        self.assertEqual(pod.process.wait(120), 2)
        self.assertIn('"troupe-3" makes this node 4', pod.log.read_text())
        pod.log.write_text("")
        self.container["args"] = [each + ",4=troupe-3.troupe-nodes:7100" * each.startswith("--peers=")
                                  for each in self.container["args"]]
        self.publish_names()
        self.await_event(pod, "not_founded")
        self.until(lambda: self.execute(documented("Add a pod", 1)))
        self.await_voters(4)
        self.assertEqual((pod.volume / "ticket").stat().st_mode & 0o777, 0o600)
        for ordinal in (3, 0):
            self.recreate(ordinal)
            self.publish_names()
            self.await_voters(4)

    def test_the_sharded_variant_spreads_each_shard_over_three_zones(self):
        self.assertEqual(*([each for each in whole if each["kind"] != "StatefulSet"] for whole in (MANIFEST, SHARDED)))
        self.choose(SHARDED)
        self.container["env"].append({"name": "TROUPE_CLIENT_DEADLINE", "value": "20s"})  # It outlasts an election.
        self.assertTrue(self.execute(documented("Shards")))
        for ordinal in range(self.set["replicas"]):
            self.create(ordinal)
        self.publish_names()
        self.await_ready()
        self.until(lambda: self.execute("kubectl exec troupe-0 -- troupe status --wait"))
        self.client(0).set("greeting", "hello")
        self.assertEqual(self.client(5).get("greeting"), b"hello")
        self.require_tls_of_clients()

        def zones():
            shards = json.loads(self.client(0).execute_command("TROUPE", "STATUS"))["shards"]
            return [(each["nodes"], each["loss_stops"]) for each in shards["zones"]]
        self.until(lambda: zones() == [([1, 4], 0), ([2, 5], 0), ([3, 6], 0)])

    def test_root_may_use_the_secret_unless_all_can_read_it(self):
        self.set["template"]["spec"]["securityContext"].update(runAsUser=0, runAsGroup=0)
        pod = self.create(0)
        self.publish_names()
        self.until(lambda: pod.probe("liveness") == 200 and "ready" in pod.log.read_text())
        files = {each.name: each.read_text() for each in (self.dir / "work/secret").iterdir()}
        self.assertNotIn("ca.key", files)
        write_secret(self.dir / "secrets/troupe-certificates", files, 0o644)
        self.await_event(pod, "certificates_refused", "set defaultMode: 0440")


enter_namespaces("--net")
run("mount", "-t", "tmpfs", "run", "/run")
shell("ip link set lo up; ip link add pods up type bridge; ip address add 10.77.0.1/24 dev pods")
main()
