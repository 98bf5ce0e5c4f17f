"""The settings and commands of docs/operate/install.md, without systemd. A directory stands in for /etc/troupe."""

import os
import re
import subprocess
from pathlib import Path

from support import PROGRAM, TOP, Case, blocks, enter_namespaces, main, run


class Install(Case):
    def localized(self, text):
        return re.sub("/etc/troupe|/var/lib", str(self.dir), text)

    def follow(self, commands):
        return run("bash", "-ec", self.localized(commands), cwd=self.dir,
                   env={"PATH": f"{Path(PROGRAM).parent}:{os.environ['PATH']}"})

    def test_the_first_cluster_asks_for_tls_and_a_password(self):
        self.follow(blocks("secure.md", "A new cluster")[0] + """
                    for id in 2 3; do troupe cert node --id $id; done; cp certs/* .""")
        settings = self.localized(blocks("install.md", "Install the package")[1])
        for number in 1, 2, 3:
            run("ip", "address", "add", f"10.0.0.{number}/32", "dev", "lo")
            own = re.sub("(id = |node-|:700)1", rf"\g<1>{number}", settings).replace('/troupe"', f'/data-{number}"')
            (self.dir / f"{number}.toml").write_text(own + 'segment-size = "1MiB"\n')
            node = self.enterContext(subprocess.Popen([PROGRAM, "node", "--config", self.dir / f"{number}.toml"]))
            self.addCleanup(node.kill)
        self.assertTrue(self.follow(blocks("install.md", "First start")[1]).endswith("\nOK\n"))
        self.assertNotIn("hello", self.follow("REDISCLI_AUTH=$(cat password) redis-cli -p 7001 get greeting || true"))
        self.assertIn("NOAUTH", self.follow("redis-cli --tls --cacert ca.crt -p 7001 get greeting"))

        backup = re.sub("^#(password|tls)", r"\1", (TOP / "packaging/backup.toml").read_text(), flags=re.MULTILINE)
        (self.dir / "backup.toml").write_text(self.localized(backup))
        self.assertIn("backup of 1 key", self.follow("mkdir troupe-backup; troupe backup --config backup.toml"))


enter_namespaces("--net")
run("ip", "link", "set", "lo", "up")
main()
