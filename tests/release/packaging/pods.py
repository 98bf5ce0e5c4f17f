"""Stands in for Kubernetes: runs the pods of a StatefulSet in namespaces. Use it only after `enter_namespaces`.

As a program it is `kubectl`, with only `exec`, `create secret generic` and `replace -f -`, for the Secrets.
The cluster is a directory, which CLUSTER names. Names come from a hosts file, and no route leads elsewhere.
"""

import functools
import http.client
import json
import os
import re
import shutil
import ssl
import subprocess
import sys
import tempfile
from pathlib import Path

GROUP = 10001  # The owner of Secrets. `Pod` checks that it is the manifest's fsGroup.


def shell(script):
    subprocess.run(["sh", "-ec", script], check=True)


def write_secret(directory, files, mode=0o440):
    """Writes a Secret's volume as the kubelet does: a new directory, and then one symbolic link that is swapped."""
    directory.mkdir(parents=True, exist_ok=True)
    version = Path(tempfile.mkdtemp(prefix="..", dir=directory))
    version.chmod(0o755)
    for name, text in files.items():
        (version / name).write_text(text)
        (version / name).chmod(mode)
        os.chown(version / name, 0, GROUP)
    (directory / "..next").symlink_to(version.name)
    (directory / "..next").rename(directory / "..data")
    for name in files:
        if not (directory / name).is_symlink():
            (directory / name).symlink_to(f"..data/{name}")


class Pod:
    """One pod of `template`, with a new address. Its volume outlives it."""

    def __init__(self, cluster, template, name, number):
        self.cluster, self.spec, self.name = cluster, template["spec"], name
        [self.container] = self.spec["containers"]
        self.network, self.address = f"pod{number}", f"10.77.0.{number}"
        self.volume, self.log = cluster / "volumes" / name, cluster / f"{self.network}.log"
        self.process, self.exit_codes = None, []
        assert self.spec["securityContext"]["fsGroup"] == GROUP
        assert all(each["secret"]["defaultMode"] == 0o440 for each in self.spec["volumes"])
        shell(f"""ip netns add {self.network}
                  ip link add {self.network} master pods up type veth peer name eth0 netns {self.network}
                  ip -n {self.network} address add {self.address}/24 dev eth0
                  ip -n {self.network} link set eth0 up; ip -n {self.network} link set lo up
                  install -d -g {GROUP} -m 2775 {self.volume}; mkdir -p {self.volume}/lost+found; touch {self.log}""")

    def start(self, image):
        """Starts the container as process 1 in a read-only root. `image` has `program`, `entrypoint` and `path`."""
        fields = {"metadata.name": self.name,
                  "metadata.labels['topology.kubernetes.io/zone']": f"zone-{int(self.name.split('-')[-1]) % 3}"}
        variables = {each["name"]: each.get("value") or fields[each["valueFrom"]["fieldRef"]["fieldPath"]]
                     for each in self.container["env"]}
        arguments = [re.sub(r"\$\((\w+)\)", lambda name: variables[name[1]], each) for each in self.container["args"]]
        secrets = self.cluster / "secrets"
        sources = {each["name"]: secrets / each["secret"]["secretName"] for each in self.spec["volumes"]}
        mounts = [("/usr", "/usr", True), (self.cluster / "names", "/names", True),
                  (image["program"].parent, image["path"].split(":")[0], True)]
        mounts += [(sources.get(each["name"], self.volume), each["mountPath"], each.get("readOnly"))
                   for each in self.container["volumeMounts"]]
        script = f"""mount -t tmpfs -o mode=755 root {self.cluster}/root; cd {self.cluster}/root; mkdir etc proc
                     for each in bin lib lib64; do ln -s usr/$each $each; done; mount -t proc proc proc
                     ln -s /names/hosts etc/hosts; echo 'hosts: files' >etc/nsswitch.conf; hostname {self.name}\n"""
        for source, target, is_read_only in mounts:
            script += f"mkdir -p .{target}; mount --bind -o {'ro' if is_read_only else 'rw'} {source} .{target}\n"
        user = "{runAsUser}:{runAsGroup}".format(**self.spec["securityContext"])
        script += f'mount -o remount,bind,ro {self.cluster}/root; exec chroot --userspec={user} --groups={GROUP} . "$@"'
        environment = ["env", "-i", f"PATH={image['path']}", *(f"{name}={value}" for name, value in variables.items())]
        with self.log.open("ab") as log:
            self.process = subprocess.Popen(
                ["nsenter", f"--net=/run/netns/{self.network}", "unshare", "--mount", "--uts", "--pid", "--fork",
                 "--kill-child", "sh", "-ec", script, "sh", *environment, *image["entrypoint"], *arguments],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log, umask=0o022)
        entry = {"parent": self.process.pid, "user": user.split(":"), "environment": environment}
        (self.cluster / f"{self.name}.json").write_text(json.dumps(entry))

    def restart_if_ended(self, image):
        if self.process.poll() is not None:
            self.exit_codes.append(self.process.returncode)
            self.start(image)

    def probe(self, kind):
        """Returns the HTTP status of the manifest's probe, or None."""
        probe = self.container[kind + "Probe"]
        [port] = (each["containerPort"] for each in self.container["ports"] if each["name"] == probe["httpGet"]["port"])
        connect = http.client.HTTPConnection
        if probe["httpGet"].get("scheme") == "HTTPS":  # The kubelet checks no certificate.
            connect = functools.partial(http.client.HTTPSConnection, context=ssl._create_unverified_context())
        connection = connect(self.address, port, timeout=probe["timeoutSeconds"])
        try:
            connection.request("GET", probe["httpGet"]["path"])
            return connection.getresponse().status
        except OSError:
            return None
        finally:
            connection.close()

    def delete(self, signal):
        """Returns the container's exit code."""
        if self.process.poll() is None:
            subprocess.run(["pkill", "--signal", signal, "--parent", str(self.process.pid)])
        code = self.process.wait(120)
        shell(f"ip link delete {self.network}; ip netns delete {self.network}")
        return code

    def delete_volume(self):
        shutil.rmtree(self.volume)


def kubectl(cluster, words):
    match words:
        case ["exec", "-i" | "-it", pod, "--", *command] | ["exec", pod, "--", *command]:
            entry = json.loads((cluster / f"{pod}.json").read_text())
            first = subprocess.check_output(["pgrep", "--parent", str(entry["parent"])], text=True).strip()
            os.umask(0o022)
            if words[1] == pod:
                os.dup2(os.open(os.devnull, os.O_RDONLY), 0)
            os.execvp("nsenter", ["nsenter", "--target", first, "--net", "--uts", "--mount", "--pid", "--root", "--wd",
                                  "--setuid", entry["user"][0], "--setgid", entry["user"][1],
                                  *entry["environment"], *command])
        case ["create", "secret", "generic", name, source, *flags] if source.startswith("--from-file="):
            path = Path(source.split("=")[1])
            files = {each.name: each.read_text() for each in (path.iterdir() if path.is_dir() else [path])}
            if flags == ["--dry-run=client", "-o", "yaml"]:
                print(json.dumps([name, files]))
            else:
                assert not flags and not (cluster / "secrets" / name).exists()
                write_secret(cluster / "secrets" / name, files)
        case ["replace", "-f", "-"]:
            name, files = json.load(sys.stdin)
            write_secret(cluster / "secrets" / name, files)
        case _:
            sys.exit(f"this stand-in lacks: kubectl {words}")


if __name__ == "__main__":
    kubectl(Path(os.environ["CLUSTER"]), sys.argv[1:])
