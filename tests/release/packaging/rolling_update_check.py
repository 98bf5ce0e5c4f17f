"""Gives troupe.yaml to Kubernetes's own API server and controller: rolling_update_check.py FOLDER_OF_PROGRAMS.

No container runs, so this script reports the pods' readiness. `script/soak kubernetes` runs it.
"""
import json
import pathlib
import secrets
import ssl
import subprocess
import sys
import tempfile
import time
import unittest
import urllib.request

from ports import free_port
from processes import wait_for

TOP = pathlib.Path(__file__).resolve().parents[3]
MANIFEST = (TOP / "packaging/kubernetes/troupe.yaml").read_text()
LAST_RELEASE = "c001f402"
PROGRAMS = pathlib.Path(sys.argv.pop(1)).resolve()


class RollingUpdate(unittest.TestCase):
    def setUp(self):
        scratch = tempfile.TemporaryDirectory(prefix="troupe-kubernetes-")
        self.addCleanup(scratch.cleanup)
        self.folder = pathlib.Path(scratch.name)
        self.token = secrets.token_hex(16)
        store, peers, port = f"http://127.0.0.1:{free_port()}", f"http://127.0.0.1:{free_port()}", free_port()
        self.server = f"https://127.0.0.1:{port}"
        subprocess.run(["openssl", "genrsa", "-out", self.folder / "key", "2048"], check=True, capture_output=True)
        self.add_user("admin", "admin", self.token)
        self.add_user("controller", "system:serviceaccount:kube-system:statefulset-controller", secrets.token_hex(16))
        self.start("etcd", "--data-dir=etcd", "--unsafe-no-fsync", f"--listen-client-urls={store}",
                   f"--advertise-client-urls={store}", f"--listen-peer-urls={peers}",
                   f"--initial-advertise-peer-urls={peers}", f"--initial-cluster=default={peers}")
        self.start("kube-apiserver", f"--etcd-servers={store}", "--bind-address=127.0.0.1", f"--secure-port={port}",
                   "--advertise-address=127.0.0.1", "--endpoint-reconciler-type=none", "--cert-dir=certs",
                   "--token-auth-file=tokens", "--service-account-key-file=key",
                   "--service-account-signing-key-file=key", "--service-account-issuer=https://localhost",
                   "--service-cluster-ip-range=127.200.0.0/24", "--disable-admission-plugins=ServiceAccount")
        wait_for(lambda: self.api(""), "the API server", 0.2)
        self.start("kube-controller-manager", "--kubeconfig=controller", "--controllers=statefulset",
                   "--secure-port=0", "--leader-elect=false")
        self.kubectl("label", "namespace", "default", "pod-security.kubernetes.io/enforce=restricted")

    def add_user(self, config, name, token):
        with open(self.folder / "tokens", "a") as tokens:
            tokens.write(f"{token},{name},{config},system:masters\n")
        (self.folder / config).write_text(json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "test",
            "clusters": [{"name": "test", "cluster": {"server": self.server,
                                                      "certificate-authority": "certs/apiserver.crt"}}],
            "users": [{"name": "test", "user": {"token": token}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}]}))

    def start(self, program, *flags):
        with open(self.folder / f"{program}.log", "wb") as log:
            child = subprocess.Popen([PROGRAMS / program, *flags], stdout=log, stderr=log, cwd=self.folder)
        self.addCleanup(child.wait)
        self.addCleanup(child.kill)

    def api(self, path, method="GET", body=None):
        """Returns the reply about the namespace `default`, or None at any failure."""
        request = urllib.request.Request(
            f"{self.server}/api/v1/namespaces/default{path}", body and json.dumps(body).encode(), method=method,
            headers={"Authorization": f"Bearer {self.token}", "Content-Type": "application/merge-patch+json"})
        try:
            trust = ssl.create_default_context(cafile=self.folder / "certs/apiserver.crt")
            opener = urllib.request.build_opener(urllib.request.ProxyHandler({}),
                                                 urllib.request.HTTPSHandler(context=trust))
            return json.load(opener.open(request, timeout=30))
        except OSError:
            return None

    def kubectl(self, *words, manifest=None):
        done = subprocess.run([PROGRAMS / "kubectl", "--kubeconfig=admin", "--cache-dir=cache", *words], input=manifest,
                              cwd=self.folder, capture_output=True, text=True)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def uids(self):
        pods = {each["metadata"]["name"]: each["metadata"]["uid"] for each in self.api("/pods")["items"]}
        return [pods.get(f"troupe-{number}") for number in range(3)]

    def await_new(self, numbers, before):
        """Waits until those pods are replaced, and checks that no other is. Returns the uids."""
        wait_for(lambda: all(self.uids()[each] not in (None, before[each]) for each in numbers),
                 f"new pods {numbers}", 0.2)
        now = self.uids()
        self.assertEqual([each for each in range(3) if now[each] != before[each]], numbers)
        return now

    def set_ready(self, numbers, is_ready=True):
        ready = {"type": "Ready", "status": str(is_ready), "lastTransitionTime": "2020-01-01T00:00:00Z"}
        for each in numbers:
            self.assertTrue(self.api(f"/pods/troupe-{each}/status", "PATCH",
                                     {"status": {"phase": "Running", "conditions": [ready]}}))

    def set_partition(self, first):
        change = {"spec": {"updateStrategy": {"rollingUpdate": {"partition": first}}}}
        self.kubectl("patch", "statefulset/troupe", "-p", json.dumps(change))

    def await_ready_count(self, count):
        get = "get", "statefulset/troupe", "-o", "jsonpath={.status.readyReplicas}"
        wait_for(lambda: int(self.kubectl(*get) or 0) == count, f"{count} ready pods", 0.2)

    def is_refused(self, number):
        """Asks whether the controller would be refused the pod's deletion."""
        return "the update waits" in subprocess.run(
            [PROGRAMS / "kubectl", "--kubeconfig=controller", "--cache-dir=cache", "delete", "--dry-run=server", "pod",
             f"troupe-{number}"], cwd=self.folder, capture_output=True, text=True).stderr

    def require_refusal(self, number, uids):
        """Waits until the controller was refused the pod's deletion once more, and checks that all pods are there."""
        def refusals():
            lines = (self.folder / "kube-controller-manager.log").read_text().splitlines()
            return sum("the update waits" in each and f'troupe-{number}\\" is forbidden' in each for each in lines)

        before = refusals()
        self.kubectl("annotate", "--overwrite", "statefulset/troupe", f"poke={time.time()}")
        wait_for(lambda: refusals() > before or self.uids() != uids, "a refusal", 0.2)
        self.assertEqual(self.uids(), uids)

    def test_an_update_stops_no_second_pod(self):
        # Release 0.9 founds the cluster. Today's manifest applies over it, and changes at least the image.
        released = subprocess.check_output(["git", "show", f"{LAST_RELEASE}:packaging/kubernetes/troupe.yaml"], cwd=TOP)
        self.kubectl("apply", "-f", "-", manifest=released.decode().replace("troupe:latest", "troupe:released"))
        uids = self.await_new([0, 1, 2], [None] * 3)
        self.set_ready([0, 1, 2])
        self.kubectl("apply", "-f", "-", manifest=MANIFEST)
        uids = self.await_new([2], uids)
        wait_for(lambda: self.is_refused(1), "the policy", 0.2)
        for number in 1, 0:
            self.set_ready([number + 1])
            uids = self.await_new([number], uids)
        self.await_ready_count(2)

        # With this partition the controller deletes nothing, so the check can wait until the policy is in force.
        self.set_partition(3)
        self.kubectl("set", "image", "statefulset/troupe", "troupe=troupe:next")
        wait_for(lambda: self.is_refused(2), "the policy", 0.2)
        self.set_partition(0)
        self.require_refusal(2, uids)

        # The update goes on when the pod is back, and waits again when it fails midway.
        self.set_ready([0])
        uids = self.await_new([2], uids)
        self.set_ready([0], False)
        self.await_ready_count(1)
        self.set_ready([2])
        self.require_refusal(1, uids)

        # The operator replaces the broken pod.
        self.kubectl("delete", "pod", "troupe-0", "--wait=false")
        uids = self.await_new([0], uids)
        self.require_refusal(1, uids)
        self.set_ready([0])
        uids = self.await_new([1], uids)
        self.set_ready([1])

        # A bad image is taken back without help, even if another failure has taken the quorum meanwhile.
        self.kubectl("set", "image", "statefulset/troupe", "troupe=troupe:bad")
        uids = self.await_new([2], uids)
        self.set_ready([0, 1], False)
        self.await_ready_count(0)
        self.kubectl("set", "image", "statefulset/troupe", "troupe=troupe:next")
        uids = self.await_new([2], uids)
        self.set_ready([1, 2])

        # A failed pod is replaced, and all pods restart together, also while an update waits.
        self.await_ready_count(2)
        self.kubectl("rollout", "restart", "statefulset/troupe")
        self.require_refusal(2, uids)
        self.assertTrue(self.api("/pods/troupe-1/status", "PATCH", {"status": {"phase": "Failed", "conditions": None}}))
        uids = self.await_new([1], uids)
        self.kubectl("delete", "pods", "--all", "--wait=false")
        uids = self.await_new([0, 1, 2], uids)

        # The set shrinks to nothing, and everything is deleted.
        self.set_ready([0, 1, 2])
        self.kubectl("scale", "statefulset/troupe", "--replicas=0")
        wait_for(lambda: self.uids() == [None] * 3, "no pods", 0.2)
        self.kubectl("scale", "statefulset/troupe", "--replicas=3")
        uids = self.await_new([0, 1, 2], uids)
        self.set_ready([1, 2])
        wait_for(lambda: self.is_refused(2), "the policy", 0.2)
        self.kubectl("delete", "-f", "-", manifest=MANIFEST)
        wait_for(lambda: not self.is_refused(2), "no policy", 0.2)
        self.kubectl("delete", "pods", "--all")  # No garbage collector runs.

        # It founds anew: all pods start before any is ready. Its updates are guarded again.
        self.kubectl("apply", "-f", "-", manifest=MANIFEST)
        uids = self.await_new([0, 1, 2], uids)
        self.set_ready([1, 2])
        wait_for(lambda: self.is_refused(2), "the policy", 0.2)
        self.kubectl("set", "image", "statefulset/troupe", "troupe=troupe:next")
        self.require_refusal(2, uids)
        self.set_ready([0])
        self.await_new([2], uids)


if __name__ == "__main__":
    unittest.main()
