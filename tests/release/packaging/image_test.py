"""The image's default command with variables and files. A temporary directory stands in for /var/lib/troupe."""

import json
import os
import re
import shutil
import socket
import subprocess
from pathlib import Path

import redis

from processes import wait_for
from support import PROGRAM, TOP, Case, blocks, enter_namespaces, main, run

COMMAND = json.loads(re.findall(r"^CMD (.*)", (TOP / "packaging/Dockerfile").read_text(), re.MULTILINE)[0])
# Stands in for a kernel without IPv6.
NO_IPV6 = """#include <errno.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>
int socket(int family, int type, int protocol) {
  return family == AF_INET6 ? (errno = EAFNOSUPPORT, -1) : syscall(SYS_socket, family, type, protocol);
}
"""
# Stands in for `docker exec [OPTION...] troupe COMMAND...`, and notes its arguments.
DOCKER_EXEC = """docker() { echo "$@" >>arguments; until [ "$1" = troupe ]; do shift; done; "${@:2}"; }
"""


class Image(Case):
    def setUp(self):
        super().setUp()
        self.default, self.volume, self.log = self.dir / "default", self.dir / "volume", self.dir / "log"
        self.default.mkdir()
        self.volume.mkdir()
        self.system = {}  # Variables that are not Troupe's.

    def start(self, command=COMMAND, **variables):
        words = [word.replace("/var/lib/troupe", str(self.default)) for word in command]
        variables = {"REQUIREPASS": "secret", "SEGMENT_SIZE": "1MiB", **variables}
        with self.log.open("w") as log:
            node = self.enterContext(subprocess.Popen(
                [PROGRAM, *words], cwd=self.default, stdout=log, stderr=log,
                env={f"TROUPE_{name}": str(value) for name, value in variables.items()} | self.system))
        self.addCleanup(node.kill)
        return node

    def serve(self, command=COMMAND, port=6379, **variables):
        self.node = self.start(command, **variables)
        wait_for(lambda: "ready id=" in self.log.read_text() or self.node.poll() is not None, self.log.read_text)
        self.assertIsNone(self.node.poll(), self.log.read_text())
        self.tool("status", "--wait", "--timeout=120s", port=port)
        return self.enterContext(redis.Redis("127.0.0.1", port, password="secret"))

    def tool(self, *words, port=6379):
        return run(PROGRAM, *words, f"--at=127.0.0.1:{port}", env={"TROUPE_REQUIREPASS": "secret"})

    def follow(self, commands, **variables):
        """Runs commands of the manual. `variables` are those of the container."""
        variables = {f"TROUPE_{name}": str(value) for name, value in {"REQUIREPASS": "secret", **variables}.items()}
        return run("bash", "-eo", "pipefail", "-c", DOCKER_EXEC + commands, cwd=self.dir, umask=0o022,
                   env={"PATH": f"{Path(PROGRAM).parent}:{os.environ['PATH']}", **variables})

    def kill(self):
        self.node.kill()
        self.node.wait()

    def test_clients_of_both_families_are_served_and_keep_their_addresses(self):
        if not Path("/proc/net/if_inet6").exists():
            self.skipTest("it needs IPv6")
        self.serve()
        for host, shown in ("127.0.0.1", "127.0.0.1:"), ("::1", "[::1]:"):
            client = self.enterContext(redis.Redis(host, password="secret"))
            self.assertEqual(client.client_info()["addr"][:len(shown)], shown)
            client.acl_setuser("ops")  # Only loopback may.

    def test_it_starts_on_a_kernel_without_ipv6(self):
        run("gcc", "-shared", "-fPIC", "-o", self.dir / "no_ipv6.so", "-x", "c", "-", input=NO_IPV6)
        self.system = {"LD_PRELOAD": str(self.dir / "no_ipv6.so")}
        self.assertTrue(self.serve(HTTP="[::]:8080").set("order", "paid"))
        self.assertRaises(OSError, socket.create_connection, ("::1", 6379))
        (self.dir / "node.toml").write_text('client = "[::]:6379"\n')
        run(PROGRAM, "status", "--config", self.dir / "node.toml", env={"TROUPE_REQUIREPASS": "secret", **self.system})

    def test_the_data_are_where_the_variable_says(self):
        self.serve(DATA=self.volume).set("order", "paid")
        self.kill()
        self.assertEqual(list(self.default.iterdir()), [])
        self.assertEqual(self.serve(DATA=self.volume).get("order"), b"paid")
        self.assertNotIn("overrides", self.log.read_text())

    def test_a_file_overrides_every_default(self):
        config = self.dir / "node.toml"
        config.write_text(f'id = 7\npeers = "7=127.0.0.1:7107"\nclient = "127.0.0.1:7007"\ndata = "{self.volume}"\n')
        self.serve(port=7007, CONFIG=config)
        self.assertIn("ready id=7 client=127.0.0.1:7007 peer=127.0.0.1:7107", self.log.read_text())
        self.assertTrue((self.volume / "identity").exists())

    def test_the_manual_administers_it_without_showing_a_secret(self):
        self.serve()
        self.follow(blocks("containers.md", "Administer it")[0])
        self.assertNotIn("secret", (self.dir / "arguments").read_text())
        self.assertTrue(self.enterContext(redis.Redis("127.0.0.1", username="ops", password="secret")).set("a", 1))
        self.assertEqual((self.dir / "troupe.rdb").stat().st_mode & 0o777, 0o600)

    def test_the_manual_grows_it_to_three_nodes(self):
        self.serve(DATA=self.volume).set("order", "paid")
        self.kill()
        hosts = self.dir / "hosts"  # Docker publishes a name only when its container starts.
        hosts.write_text("127.0.0.1 localhost\n")
        run("mount", "--bind", hosts, "/etc/hosts")  # In this test's own namespaces.
        self.addCleanup(run, "umount", "--lazy", "/etc/hosts")
        run(PROGRAM, "cert", "init", "--dir", self.dir)

        def start(number, name, **variables):
            run("ip", "address", "add", f"10.0.0.{number}/32", "dev", "lo")
            with hosts.open("a") as names:
                print(f"10.0.0.{number} {name}", file=names)
            run(PROGRAM, "cert", "node", "--id", str(number), "--dir", self.dir)
            files = {"CERT": f"node-{number}.crt", "KEY": f"node-{number}.key", "CA": "ca.crt", "CRL": "ca.crl"}
            secured = {f"TLS_{kind}": self.dir / file for kind, file in files.items()}
            self.log = self.dir / f"{name}.log"
            self.start(**secured, **variables)
            return secured

        longer_list, invitation = blocks("containers.md", "Grow to three nodes")
        first = start(1, "troupe", DATA=self.volume, PEERS=longer_list.split("TROUPE_PEERS=")[1].strip())
        wait = "troupe status --wait --timeout=120s --at=127.0.0.1:6379"
        for number in 2, 3:
            self.follow(f"{wait}\n{invitation.replace('2 troupe-2', f'{number} troupe-{number}')}", **first)
            ticket = (self.dir / "2.ticket").rename(self.dir / f"ticket-{number}")
            self.assertEqual(ticket.stat().st_mode & 0o777, 0o600)
            start(number, f"troupe-{number}", TICKET=ticket, DATA=self.dir / str(number), CLIENT=f"[::]:700{number}")
        wait_for(lambda: self.follow("troupe member list --at=127.0.0.1:6379", **first).count("voter") == 3,
                 self.log.read_text)
        third = redis.Redis("127.0.0.1", 7003, password="secret", ssl=True, ssl_ca_certs=first["TLS_CA"])
        self.assertEqual(self.enterContext(third).get("order"), b"paid")

    def test_a_ticket_overrides_the_default_id_and_peers(self):
        self.serve(DATA=self.volume).set("order", "paid")
        self.kill()
        self.serve(DATA=self.volume, PEERS="1=127.0.0.1:7100,2=127.0.0.1:7102")
        ticket = self.dir / "ticket"
        self.tool("member", "add", "2", "--address=127.0.0.1:7102", "--learner", "--ticket", ticket)
        self.assertEqual(self.serve(port=7002, TICKET=ticket, CLIENT="127.0.0.1:7002").get("order"), b"paid")
        self.assertIn("ready id=2 client=127.0.0.1:7002 peer=127.0.0.1:7102", self.log.read_text())

    def test_an_own_command_overrides_a_variable_with_a_warning(self):
        self.serve([word for word in COMMAND if word != "--as-defaults"], DATA=self.volume, ID=1)
        self.assertEqual(re.findall(r"flag (\S+) overrides environment variable (\w+)", self.log.read_text()),
                         [("--data", "TROUPE_DATA")])
        self.assertEqual(list(self.volume.iterdir()), [])

    def test_a_container_of_0_6_does_not_start_without_its_data(self):
        run("tar", "-xzf", TOP / "tests/release/released/8919122e/container.tar.gz", "-C", self.default)
        self.assertEqual(self.start(DATA=self.volume).wait(120), 2)
        self.assertIn(f"TROUPE_DATA names {self.volume}, but the default directory {self.default} holds a node",
                      self.log.read_text())
        self.assertEqual(list(self.volume.iterdir()), [])

        run("mount", "--bind", self.default, self.volume)  # In this test's own mount namespace.
        try:
            for variables in {}, {"DATA": "."}, {"DATA": f"{self.default}/"}, {"DATA": self.volume}:
                self.assertEqual(self.serve(**variables).get("order"), b"paid")
                self.kill()
        finally:
            run("umount", "--lazy", self.volume)

        for each in list(self.default.iterdir()):
            shutil.move(each, self.volume)
        self.assertEqual(self.serve(DATA=self.volume).get("order"), b"paid")


enter_namespaces("--net")
run("ip", "link", "set", "lo", "up")
main()
