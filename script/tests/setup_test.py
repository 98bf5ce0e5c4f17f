"""Tests a newcomer's first steps: the clone, script/setup, and the build without the program. Nothing is installed."""
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parent.parent.parent

# Stands in for apt. It runs what debhelper writes into a server's package, with Debian's helpers and a root of its own.
APT = """#!/bin/sh -e
echo "$*" >>"$DPKG_ROOT/calls"
[ "$1" = install ] || exit 0
cp "$DPKG_ROOT/sample.service" "$DPKG_ROOT/lib/systemd/system/"
PATH=/usr/sbin:/usr/bin
for word; do case $word in DPkg::Path=*) PATH=${word#*=} ;; esac; done
export DPKG_MAINTSCRIPT_PACKAGE=sample
update-rc.d sample defaults
if deb-systemd-helper --quiet was-enabled sample.service; then deb-systemd-helper enable sample.service; fi
command -v invoke-rc.d >"$DPKG_ROOT/starters"
command -v deb-systemd-invoke >>"$DPKG_ROOT/starters"
[ ! -e "$DPKG_ROOT/apt-fails" ]
"""


class Case(unittest.TestCase):
    def setUp(self):
        self.dir = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def write(self, name, text):
        (self.dir / name).parent.mkdir(parents=True, exist_ok=True)
        (self.dir / name).write_text(text)
        (self.dir / name).chmod(0o755)

    def call(self, *words, code=0, **variables):
        done = subprocess.run(words, cwd=self.dir, env={"PATH": f"{self.dir}/bin:{os.environ['PATH']}", **variables},
                              text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=600)
        self.assertEqual(done.returncode, code, done.stdout)
        return done.stdout


@unittest.skipUnless(shutil.which("deb-systemd-helper") and not os.path.exists("/etc/insserv.conf"),
                     "it needs Debian, without insserv")
class Setup(Case):
    def setUp(self):
        super().setUp()
        shutil.copytree(ROOT / "script", self.dir / "script")
        self.write("bin/apt-get", APT)
        self.write("bin/dpkg-query", "#!/bin/sh\nexit 1\n")
        self.write("bin/id", "#!/bin/sh\necho 1000\n")
        self.write("bin/sudo", '#!/bin/sh\nexec "$@"\n')
        self.write("sample.service", "[Install]\nWantedBy=multi-user.target\n")
        (self.dir / "lib/systemd/system").mkdir(parents=True)
        self.write("etc/init.d/sample",
                   "### BEGIN INIT INFO\n# Default-Start: 2\n# Default-Stop: 0\n### END INIT INFO\n")

    def install(self, *words, **options):
        return self.call(*words, DPKG_ROOT=str(self.dir), **options)

    def enabled(self):
        return sorted(path.name for each in ("etc/rc2.d/S*", "etc/systemd/*/*.wants/*") for path in self.dir.glob(each))

    def require_no_start(self):
        for starter in (self.dir / "starters").read_text().splitlines():
            self.assertEqual(pathlib.Path(starter).parent, self.dir / "script/without-services")
            self.assertEqual(self.install(starter, "sample", "start"), "")

    def test_a_new_service_stays_off_also_after_an_upgrade(self):
        self.install("script/setup", "--test")
        self.require_no_start()
        self.assertEqual(self.enabled(), [])
        self.install("apt-get", "install", "sample")
        self.assertEqual(self.enabled(), [])

    def test_an_enabled_service_stays_enabled(self):
        self.install("apt-get", "install", "sample")
        self.install("script/setup", "--only", "sample")
        self.assertEqual(self.enabled(), ["S01sample", "sample.service"])

    def test_a_service_that_was_removed_but_not_purged_stays_off(self):
        link = self.dir / "etc/systemd/system/multi-user.target.wants/sample.service"
        other = link.with_name("other.service")
        link.parent.mkdir(parents=True)
        other.symlink_to("/lib/systemd/system/other.service")
        unit = self.dir / "lib/systemd/system/sample.service"
        for code in 0, 1:
            link.symlink_to(unit)
            self.install("script/setup", "--only", "sample", code=code)
            self.assertEqual(self.enabled(), [other.name])
            unit.unlink()
            self.write("apt-fails", "")

    def test_a_package_that_links_its_own_unit_stays_off(self):
        self.write("lib/systemd/system/users.service", "")
        self.write("bin/apt-get", APT + """mkdir -p etc/systemd/system/getty.target.wants
ln -s "$DPKG_ROOT"/lib/systemd/system/*.service etc/systemd/system/getty.target.wants
""")
        self.install("script/setup", "--test")
        self.assertEqual(self.enabled(), ["users.service"])

    def test_the_users_own_unit_of_the_same_name_stays_enabled(self):
        unit = "usr/local/lib/systemd/system/sample.service"
        self.write(unit, "[Install]\nWantedBy=multi-user.target\n")
        link = self.dir / "etc/systemd/system/multi-user.target.wants/sample.service"
        link.parent.mkdir(parents=True)
        link.symlink_to(self.dir / unit)
        self.install("script/setup", "--only", "sample")
        self.assertTrue(link.exists() and link.samefile(self.dir / unit))

    def test_a_new_service_stays_off_even_if_setup_is_killed(self):
        self.write("bin/apt-get", APT + "kill -9 $PPID\n")
        self.install("script/setup", "--test", code=-9)
        self.assertEqual(self.enabled(), [])

    def test_chromium_gets_a_session_bus_without_systemd_unless_one_is_there(self):
        self.assertIn("dbus-x11", self.install("script/setup", "--test"))
        self.write("usr/lib/systemd/user/dbus.socket", "")
        self.assertNotIn("dbus-x11", self.install("script/setup", "--test"))

    def test_apt_may_remove_no_package(self):
        self.install("script/setup", "--test")
        self.assertRegex((self.dir / "calls").read_text(), "install .*--no-remove")

    def test_dpkg_keeps_the_users_settings_without_a_question(self):
        self.install("script/setup", "--test")
        self.assertRegex((self.dir / "calls").read_text(), "install .*-o DPkg::Options::=--force-confold")

    def test_a_user_whom_sudo_refuses_learns_what_root_must_run(self):
        self.write("bin/sudo", "#!/bin/sh\nexit 1\n")
        self.assertIn("as root, run: script/setup --only libc6-dev", self.install("script/setup", "--raft", code=1))

    def test_measurements_install_in_the_same_way(self):
        self.install(sys.executable, "-Bc", "from measuring import preparing; preparing.install(['sample'])",
                     PYTHONPATH="script")
        self.require_no_start()
        self.assertEqual(self.enabled(), [])

    def test_nothing_is_installed_if_the_stand_ins_cannot_run(self):
        (self.dir / "script/without-services/invoke-rc.d").chmod(0o644)
        self.assertIn("would start their services", self.install("script/setup", code=1))
        self.assertFalse((self.dir / "calls").exists())

    def test_raft_gets_no_package_of_the_server(self):
        for choice in "--raft", "--raft-test":
            self.install("script/setup", choice)
        self.assertNotRegex((self.dir / "calls").read_text(), "redis|lua|cli11|toml|chromium|npm|python3-")


class Build(Case):
    def compiles(self, *options, targets):
        self.call("cmake", "-S", ROOT, "-B", "build", "--preset", "release", *options)
        return {line for line in self.call("ninja", "-C", "build", "-t", "commands", *targets).splitlines()
                if " -c " in line}

    def test_raft_builds_without_the_program_and_shares_its_objects(self):
        suites = [each.name for part in ("unit", "simulated", "library") for each in ROOT.glob(f"tests/{part}/*/")]
        targets = ["raft_peer", *(f"suite_{each}" for each in suites)]

        def units():
            return {path: path.read_text() for path in self.dir.glob("build/**/Unity/*")}

        def hidden(value):
            return [f"-DCMAKE_DISABLE_FIND_PACKAGE_{each}={value}"
                    for each in ("CLI11", "tomlplusplus", "LUA51", "SQLite3")]

        raft = self.compiles("-DTROUPE_PROGRAM=OFF", "-DTROUPE_TESTS=raft", *hidden("ON"), targets=targets)
        raft_units = units()
        of_app = {name for each in (*raft, *raft_units.values()) for name in re.findall(f"{ROOT}/app/(\\w+)", each)}
        self.assertEqual(of_app, {"health", "http"})  # These are troupe::http.
        whole = self.compiles(*hidden("OFF"), targets=["troupe", *targets])
        self.assertEqual(raft - whole, set())
        self.assertEqual(dict(raft_units.items() - units().items()), {})

    def test_the_demo_of_raft_builds_no_shards_groups_or_remote_clients(self):
        lines = self.compiles("-DTROUPE_PROGRAM=OFF", targets=["raft_peer"])
        units = [self.dir / "build" / each.split()[-1] for each in lines]
        folders = set(re.findall(f"{ROOT}/actors/(\\w+)/", "".join(each.read_text() for each in units)))
        self.assertIn("replicator", folders)
        self.assertEqual(folders & {"shards", "groups", "connect"}, set())

    def test_without_the_program_no_package_for_tests_is_needed(self):
        hidden = [f"-DCMAKE_DISABLE_FIND_PACKAGE_{each}=ON" for each in ("doctest", "nlohmann_json")]
        self.assertTrue(self.compiles("-DTROUPE_PROGRAM=OFF", *hidden, targets=["raft_peer"]))

    def test_the_image_builds_with_as_many_compilers_as_fit(self):
        self.assertRegex((ROOT / "packaging/Dockerfile").read_text(), r"\nRUN script/build package ")


class Clone(Case):
    def test_git_converts_no_line_ends(self):
        files = {"script": b"#!/bin/sh\n", "recording": b"+OK\r\n"}
        self.call("git", "init", "origin")
        shutil.copy(ROOT / ".gitattributes", self.dir / "origin")
        for name, content in files.items():
            (self.dir / "origin" / name).write_bytes(content)
        git = ["git", "-c", "core.autocrlf=true", "-c", "user.name=test", "-c", "user.email=test@localhost"]
        self.call(*git, "-C", "origin", "add", ".")
        self.call(*git, "-C", "origin", "commit", "-m", "All")
        self.call(*git, "clone", "origin", "clone")
        self.assertEqual({name: (self.dir / "clone" / name).read_bytes() for name in files}, files)


if __name__ == "__main__":
    unittest.main()
