"""Tests .ci/run, script/test and script/build: the real scripts and ctest, on a project that compiles nothing."""
import json
import os
import pathlib
import re
import select
import shutil
import subprocess
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parent.parent.parent
PROJECT = """cmake_minimum_required(VERSION 4.4)
project(tiny NONE)
enable_testing()
foreach(label cores loop app process installed full)
  add_test(NAME ${label} COMMAND test ! -e ${PROJECT_SOURCE_DIR}/broken-${label})
  set_tests_properties(${label} PROPERTIES LABELS ${label})
  add_custom_target(suite_${label} ALL touch built-${label})
endforeach()
add_custom_target(raft_peer)
add_custom_target(suite_stories)
"""


class Scripts(unittest.TestCase):
    def setUp(self):
        self.tree = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for folder in "script", ".ci":
            shutil.copytree(ROOT / folder, self.tree / folder)
        for name in "setup", "lint", "check":
            self.write(f"script/{name}", f"#!/bin/sh\ntest ! -e broken-{name}\n")
        self.write("examples/raft_peer/demo.sh", '#!/bin/sh\necho "peers on $2"; test ! -e broken-demo\n')
        (self.tree / "examples/raft_peer/demo.sh").chmod(0o755)
        self.write("CMakeLists.txt", PROJECT)
        for suite in "unit/cores", "simulated/stories", "library/loop":
            self.write(f"tests/{suite}/README.md")
        uses = [{"name": "release", "configurePreset": "release"}]
        self.write("CMakePresets.json", json.dumps({
            "version": 6, "buildPresets": uses, "testPresets": uses,
            "configurePresets": [{"name": "release", "generator": "Ninja", "binaryDir": "build/release"}]}))

    def write(self, name, text=""):
        (self.tree / name).parent.mkdir(parents=True, exist_ok=True)
        (self.tree / name).write_text(text)

    def set_checks(self, **commands):
        commands = {"redis-7.2": ":", **commands}
        cases = "".join(f"{name}) {command} ;; " for name, command in commands.items())
        with open(self.tree / "script/testing/checks.sh", "a") as file:
            print(f"deeper_checks() {{ printf '%s about\\n' {' '.join(commands)}; }}", file=file)
            print(f"run_check() {{ case $1 in lint) as_test script/check ;; {cases} esac; }}", file=file)

    def call(self, *words, code=0, **variables):
        done = subprocess.run(words, cwd=self.tree, env={"PATH": os.environ["PATH"], **variables}, text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=300)
        self.assertIn(code, (None, done.returncode), done.stdout)
        return done.stdout

    def require_count(self, output, line):
        self.assertEqual(re.findall(r"\d+ passed, \d+ failed", output), [line], output)
        self.assertEqual(output.splitlines()[-1], line)

    def test_script_test_needs_no_linter_and_no_deeper_check(self):
        for name in "lint", "check", "installed", "full":
            self.write(f"broken-{name}")
        output = self.call("script/test")
        self.assertIn("minutes", output.splitlines()[0])
        self.require_count(output, "5 passed, 0 failed")

    def test_checks_run_by_name_or_all_together(self):
        self.set_checks(one="as_test true", two="as_test false")
        self.require_count(self.call("script/test", "one"), "1 passed, 0 failed")
        self.require_count(self.call("script/test", "--all", code=1), "7 passed, 1 failed")
        self.assertIn("no check 'three'", self.call("script/test", "one", "three", code=2))

    def test_a_suite_builds_only_what_it_needs(self):
        def built():
            return {path.name.removeprefix("built-") for path in self.tree.glob("build/release/built-*")}
        self.assertIn("no suite matches 'lop' (there are ", self.call("script/test", "-L", "lop", code=1))
        self.require_count(self.call("script/test", "-L", "loop"), "1 passed, 0 failed")
        self.assertEqual(built(), {"loop"})
        self.require_count(self.call("script/test", "--label-regex", "^(cores|full)$"), "2 passed, 0 failed")
        self.assertEqual(built(), {"loop", "cores", "full"})
        self.call("script/test", "-LE", "loop")
        self.assertEqual(len(built()), 6)

    def test_the_demo_installs_nothing_for_a_typo_or_for_help(self):
        self.write("broken-setup")
        self.assertIn("there is no demo 'rafft'", self.call("script/demo", "rafft", code=2))
        for words in ["raft", "--help"], ["--peers", "5", "-h"]:
            self.assertIn("script/demo raft [PORT]", self.call("script/demo", *words))

    def test_the_quick_commands_build_only_for_raft(self):
        self.assertRegex(self.call("script/demo", "raft"), "first-peer.md.*\npeers on 7301")
        self.assertIn("raft takes no further", self.call("script/test", "raft", "-R", "Figure", code=2))
        self.assertIn("peers on 9000", self.call("script/demo", "raft", "9000"))
        for words in ["--once"], ["0"], ["65534"], ["7301", "7302"]:
            self.assertIn("usage: script/demo raft", self.call("script/demo", "raft", *words, code=2))
        self.write("broken-process")
        self.require_count(self.call("script/test", "raft"), "2 passed, 0 failed")
        self.assertEqual({path.name for path in self.tree.glob("build/release/built-*")}, {"built-cores", "built-loop"})
        self.write("broken-cores")
        self.require_count(self.call("script/test", "raft", code=1), "1 passed, 1 failed")

    def test_ci_runs_the_quick_commands(self):
        self.set_checks(other=":")
        self.write("broken-demo")
        self.write("broken-cores")
        output = self.call(".ci/run", code=1)
        self.assertIn("== failed in demo of Raft: script/demo raft\n== failed in Raft in virtual time: cores", output)

    def test_ci_runs_a_suite_of_the_library_again_only_if_it_has_failed(self):
        self.set_checks(other=":")
        self.assertEqual(len(re.findall(r"Test +#\d+: cores ", self.call(".ci/run"))), 1)
        self.write("broken-cores")
        self.assertEqual(len(re.findall(r"Test +#\d+: cores ", self.call(".ci/run", code=1))), 2)

    def test_labs_refuses_a_typo_before_it_installs(self):
        self.write("broken-setup")
        self.write("tests/simulated/stories/course_2a.cpp", 'TEST_CASE("2A-1: one")')
        for typo in "2E", "2A-2", "2", "3", "--all":
            self.assertIn("no part or test", self.call("script/labs", typo, code=2))
        self.assertIn("the seed must", self.call("script/labs", "2A", code=2, TROUPE_SEED="0"))
        self.assertIn("minutes", self.call("script/labs", "2a", "2A-1", code=1))

    def test_labs_goes_on_after_a_failure_and_reports_it(self):
        self.write("tests/simulated/stories/course_2a.cpp", 'TEST_CASE("2A-1: one")')
        self.write("script/build", "#!/bin/sh\n")
        self.write("build/labs/bin/course_tests", "#!/bin/sh\ncase $1 in --list*) echo 2A-2: two; echo 2A-1: one ;;\n"
                   "*2A-1*) echo no leader; exit 1 ;; *) echo passed: 9 bytes ;; esac\n")
        (self.tree / "build/labs/bin/course_tests").chmod(0o755)
        self.assertIn("2A-1  FAILED: one\nno leader\n2A-2  passed: 9 bytes  two\nlabs: passed 1 of 2",
                      self.call("script/labs", "2A", code=1))

    def test_ci_counts_each_kind_of_failure_once(self):
        self.set_checks(fails="as_test false", crashes="kill -KILL $$", passes="as_test true")
        self.write("broken-process")
        self.write("broken-check")
        self.require_count(self.call(".ci/run", code=1), "6 passed, 4 failed")

    def test_ci_cuts_a_check_off_with_its_processes(self):
        os.mkfifo(self.tree / "held")
        held = os.open(self.tree / "held", os.O_RDONLY | os.O_NONBLOCK)
        self.addCleanup(os.close, held)
        self.set_checks(endless="as_test sleep 1000 >held", late="as_test false")
        for seconds in 4, 16, 64:  # On a busy machine, the time may be over before the check begins.
            output = self.call(".ci/run", CI_SECONDS=str(seconds))
            if "== endless" in output and select.select([held], [], [], 10)[0]:
                break
        self.assertIn("skipped: endless, which was cut off\n== skipped: late, for which no time was left", output)
        self.require_count(output, "7 passed, 0 failed")
        self.assertEqual(os.read(held, 1), b"")  # This raises while a writer is left.

    def test_a_failure_before_the_cut_counts(self):
        self.write("broken-full")
        self.write("CMakeLists.txt", PROJECT + "add_test(endless sleep 1000)\n"
                   "set_tests_properties(endless PROPERTIES LABELS full DEPENDS full)\n")
        self.set_checks(slow="run release 1 -L full")
        for seconds in 4, 16, 64:
            if ": endless" in (output := self.call(".ci/run", code=None, CI_SECONDS=str(seconds))):
                break
        self.assertIn("slow, which was cut off\n== failed in slow: full", output)
        self.require_count(output, "7 passed, 1 failed")

    def test_each_commit_begins_with_another_check(self):
        self.set_checks(a=":", b=":", c=":")
        self.call("git", "init")
        for order in "bca", "cab", "abc":
            self.call("git", "-c", "user.name=test", "-c", "user.email=test@localhost", "commit", "--allow-empty",
                      "-m", order)
            self.assertEqual("".join(re.findall(r"^== ([abc])$", self.call(".ci/run"), re.MULTILINE)), order)

    def test_ci_compares_with_redis_once_even_if_no_time_is_left(self):
        self.set_checks(**{"redis-7.2": "as_test false"}, other=":")
        for seconds in "0", "4200":
            output = self.call(".ci/run", code=1, CI_SECONDS=seconds)
            self.assertIn("== failed in redis-7.2", output)
            self.require_count(output, "7 passed, 1 failed")

    def test_the_comparison_is_skipped_only_without_micromamba(self):
        programs = self.tree / "bin"
        programs.mkdir()
        for name in "bash dirname mktemp touch wc nproc cut cat realpath sort awk rm".split():
            (programs / name).symlink_to(shutil.which(name))
        output = self.call("script/test", "redis-7.2", PATH=str(programs))
        self.assertIn("== skipped in redis-7.2: the comparison with Redis 7.2, which needs micromamba", output)
        (programs / "micromamba").symlink_to(shutil.which("false"))
        self.require_count(self.call("script/test", "redis-7.2", code=1, PATH=str(programs)), "0 passed, 1 failed")

    def test_compilers_fit_into_the_memory(self):
        def jobs():
            return int(self.call("script/build", "--jobs", SYSTEM_FILES=str(self.tree), OMP_NUM_THREADS="16"))
        self.write("proc/meminfo", f"MemAvailable: {64 << 20} kB\n")
        self.assertEqual(jobs(), 16)
        self.write("proc/meminfo", f"MemAvailable: {21 << 20} kB\n")
        self.write("proc/self/cgroup", "0::/outer/inner\n")
        self.write("sys/fs/cgroup/outer/inner/memory.max", "max\n")
        self.assertEqual(jobs(), 10)
        self.write("sys/fs/cgroup/outer/memory.max", f"{8 << 30}\n")
        self.write("sys/fs/cgroup/outer/memory.stat", f"anon {2 << 30}\nfile {5 << 30}\n")
        self.assertEqual(jobs(), 3)
        self.write("proc/self/cgroup", "5:cpu:/\n4:memory:/\n")
        self.write("sys/fs/cgroup/memory/memory.limit_in_bytes", f"{1 << 30}\n")
        self.assertEqual(jobs(), 1)


if __name__ == "__main__":
    unittest.main()
