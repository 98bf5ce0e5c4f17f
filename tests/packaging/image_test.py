"""The image's default command with variables and files. A temporary directory stands in for /var/lib/troupe."""

import json
import re
import shutil
import subprocess

import redis

from support import PROGRAM, TOP, Case, enter_namespaces, main, run, until

COMMAND = json.loads(re.findall(r"^CMD (.*)", (TOP / "packaging/Dockerfile").read_text(), re.MULTILINE)[0])


class Image(Case):
    def setUp(self):
        super().setUp()
        self.default, self.volume, self.log = self.dir / "default", self.dir / "volume", self.dir / "log"
        self.default.mkdir()
        self.volume.mkdir()

    def start(self, command=COMMAND, **variables):
        words = [word.replace("/var/lib/troupe", str(self.default)) for word in command]
        variables = {"REQUIREPASS": "secret", "SEGMENT_SIZE": "1MiB", **variables}
        with self.log.open("w") as log:
            node = self.enterContext(subprocess.Popen(
                [PROGRAM, *words], cwd=self.default, stdout=log, stderr=log,
                env={f"TROUPE_{name}": str(value) for name, value in variables.items()}))
        self.addCleanup(node.kill)
        return node

    def serve(self, command=COMMAND, port=6379, **variables):
        self.node = self.start(command, **variables)
        until(lambda: "ready id=" in self.log.read_text() or self.node.poll() is not None, self.log.read_text)
        self.assertIsNone(self.node.poll(), self.log.read_text())
        self.tool("status", "--wait", "--timeout=120s", port=port)
        return self.enterContext(redis.Redis("127.0.0.1", port, password="secret"))

    def tool(self, *words, port=6379):
        return run(PROGRAM, *words, f"--at=127.0.0.1:{port}", env={"TROUPE_REQUIREPASS": "secret"})

    def kill(self):
        self.node.kill()
        self.node.wait()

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

    def test_a_ticket_overrides_the_default_id_and_peers(self):
        self.serve(DATA=self.volume).set("order", "paid")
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
        run("tar", "-xzf", TOP / "tests/released/8919122e/container.tar.gz", "-C", self.default)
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
