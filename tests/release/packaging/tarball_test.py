"""Unpacks the tarball into a root without Troupe's libraries, and serves there."""

import platform
import re
import shutil
import subprocess

import redis

from processes import wait_for
from support import PROGRAM, TOP, Case, enter_namespaces, main, run


class Tarball(Case):
    def make_root(self):
        """Returns a system of only this machine's glibc."""
        root = self.dir / "root"
        for file in re.findall(r"/\S+/(?:ld-|lib(?:c|m|dl|pthread)\.so)\S*", run("ldd", PROGRAM)):
            (root / file[1:]).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(file, root / file[1:])
        return root

    def mount(self, kind, target):
        target.mkdir(exist_ok=True)
        run("mount", "-t", kind, kind, target)
        self.addCleanup(run, "umount", target)

    def test_it_serves_with_tls_and_scripts(self):
        root = self.make_root()
        self.mount("proc", root / "proc")
        self.mount("tmpfs", root / "opt")
        run("ip", "link", "set", "lo", "up")
        run("tar", "-xf", run(TOP / "packaging/tarball", PROGRAM, self.dir).strip(), "-C", root / "opt")
        [tree] = (root / "opt").iterdir()
        (root / "opt/troupe").symlink_to(f"{tree.name}/bin/troupe")
        troupe = ["chroot", root, "/opt/troupe"]

        run(*troupe, "cert", "init", "--dir", "/opt/certs")
        run(*troupe, "cert", "node", "--dir", "/opt/certs", "--id", "1", "--hosts", "127.0.0.1")
        trust = ["--tls-ca", "/opt/certs/ca.crt"]
        node = subprocess.Popen([*troupe, "node", "--id=1", "--peers=1=127.0.0.1:7100", "--client=127.0.0.1:6379",
                                 "--data=/opt/data", "--segment-size=1MiB", "--tls-cert=/opt/certs/node-1.crt",
                                 "--tls-key=/opt/certs/node-1.key", *trust])
        self.addCleanup(node.wait)
        self.addCleanup(node.kill)
        wait_for(lambda: subprocess.run([*troupe, "status", "--at=127.0.0.1:6379", *trust]).returncode == 0,
                 lambda: "the node does not lead")
        with redis.Redis("127.0.0.1", ssl=True, ssl_ca_certs=root / "opt/certs/ca.crt") as client:
            self.assertEqual(client.eval("redis.call('SET', 'k', 'v') return redis.call('GET', 'k')", 0), b"v")

        if platform.libc_ver()[1] == "2.36":  # A newer system's libraries need its own glibc.
            needs = run("readelf", "--version-info", tree / "bin/troupe", *(tree / "lib/troupe").iterdir())
            self.assertEqual(max(map(int, re.findall(r"GLIBC_2\.(\d+)", needs))), 34)

        licences = tree / "share/doc/troupe/licences"
        for library in (tree / "lib/troupe").iterdir():
            name = library.name.replace("libgcc_s.so.1", "libstdc++.so.6")  # One licence covers GCC's runtime.
            package = run("dpkg-query", "--search", f"*/{name}").split(":")[0]
            self.assertTrue((licences / f"{package}.copyright").is_file(), library)
        for file in ("doc/troupe/LICENSE", "doc/troupe/licences/Apache-2.0", "man/man1/troupe-node.1.gz",
                     "doc/troupe/licences/libcli11-dev.copyright", "doc/troupe/licences/liblua5.1-0-dev.copyright",
                     "bash-completion/completions/troupe"):
            self.assertTrue((tree / "share" / file).is_file(), file)


enter_namespaces("--net")
main()
