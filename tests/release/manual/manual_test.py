"""Runs the manual's first commands, and compares its references with the program."""
import contextlib
import os
import re
import shutil
import signal
import subprocess
import tempfile
import unittest
from http.client import HTTPConnection
from pathlib import Path

from servers import PATIENCE, PROGRAM, PROGRAMS, Case, clean_environment, free_port, wait_for

TOP = Path(__file__).resolve().parents[3]
PORT = re.compile(r"\b7[0-35-7]0\d\b")


def blocks(page: str, language: str) -> list[str]:
    return re.findall(rf"^```{language}\n(.*?)^```", (TOP / page).read_text(), re.MULTILINE | re.DOTALL)


class Shell(contextlib.AbstractContextManager):
    """One bash. All that it starts ends with it."""

    def __init__(self, parent: Path) -> None:
        self.folder = Path(tempfile.mkdtemp(dir=parent))
        self.log = self.folder / "output"
        environment = dict(clean_environment(), TMPDIR=str(self.folder),
                           PATH=f"{Path(PROGRAM).parent}:{PROGRAMS}:{os.environ['PATH']}")
        with self.log.open("ab") as log:
            self.bash = subprocess.Popen(["bash"], stdin=subprocess.PIPE, stdout=log, stderr=log, text=True,
                                         cwd=self.folder, env=environment, start_new_session=True)
        self.run('redis-cli() { command redis-cli --no-raw "$@"; }')  # It prints as at a terminal.

    def __exit__(self, *_: object) -> None:
        self.bash.communicate("kill $(jobs -p); kill -CONT $(jobs -p); wait\n", timeout=PATIENCE)
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self.bash.pid, signal.SIGKILL)

    def type(self, line: str, awaited: str) -> re.Match[str]:
        """Types a line, and waits until its output matches."""
        start = len(self.log.read_text())
        print(line, file=self.bash.stdin, flush=True)
        return wait_for(lambda: re.search(awaited, self.log.read_text()[start:], re.DOTALL), line)

    def run(self, command: str) -> str:
        line = f'{{ {command}\n}} </dev/null; echo "exit code $?"'
        output, code = self.type(line, r"^(.*)exit code (\d+)\n").groups()
        assert code == "0", f"{command}\n{output}"
        return output


class Pages(Case):
    def follow(self, page: str) -> None:
        """A busy machine may make a command miss its deadline. So a page has three tries."""
        for tries_left in (2, 1, 0):
            try:
                with Shell(self.folder) as shell:
                    return self.type_page(page, shell)
            except AssertionError as failure:
                if not tries_left:
                    raise
                print(f"trying {page} again: {failure}")

    def type_page(self, page: str, shell: Shell) -> None:
        text = "".join(blocks(page, "console"))
        self.assertTrue(text.startswith("$ "))
        ports = {each: str(free_port()) for each in set(PORT.findall(text))}
        if page == "README.md":  # What script/demo leaves.
            (shell.folder / "build").mkdir()
            started = shell.type("troupe demo --client-port 0 &", r"^.*Ctrl-C")[0]
            ports.update(zip(("7001", "7002", "7003"), re.findall(r"client \S+:(\d+)", started)))
            shell.run(f"troupe status --at 127.0.0.1:{ports['7001']} --wait")
        for scenario in blocks(page, "scenario"):
            (shell.folder / "my-run.scenario").write_text(scenario)
        for step in re.split(r"(?m)^\$ ", PORT.sub(lambda port: ports[port[0]], text))[1:]:
            command, *expected = step.splitlines()
            if command.startswith("troupe play") and "--export" not in command:
                address = shell.type(f"{command} --no-browser &", r"http://([\d.:]+)/")[1]
                with contextlib.closing(HTTPConnection(address, timeout=PATIENCE)) as browser:
                    browser.request("GET", "/")
                    self.assertEqual(browser.getresponse().status, 200)
                continue
            output = shell.run(command)
            for line in expected:
                self.assertRegex(output, "(?m)^" + ".*".join(map(re.escape, line.split("..."))) + "$", command)


class Embedded(Pages):
    def test_a_remote_client_survives_a_frozen_and_a_dead_host(self) -> None:
        self.follow("docs/develop/remote-clients.md")

    def test_the_page_on_production(self) -> None:
        self.follow("docs/develop/production.md")

    def test_the_remote_client_is_the_example(self) -> None:
        source = "".join((TOP / "examples/locks" / name).read_text() for name in ("protocol.hpp", "lock_client.cpp"))
        for quoted in blocks("docs/develop/remote-clients.md", "cpp"):
            self.assertIn(" ".join(quoted.split()), " ".join(source.split()))


class Commands(Pages):
    def test_the_readme(self) -> None:
        self.follow("README.md")

    def test_each_page_of_start_that_the_browser_does_not_follow(self) -> None:
        others = {"first-cluster.md", "first-shards.md"}  # tests/release/examples runs the commands of the second.
        for name in sorted({page.name for page in TOP.glob("docs/start/*.md")} - others):
            with self.subTest(name):
                self.follow(f"docs/start/{name}")


class References(Case):
    def script(self, name: str, *arguments: str | Path) -> tuple[int, str]:
        done = subprocess.run([TOP / "script" / name, *arguments], capture_output=True, text=True)
        return done.returncode, done.stdout + done.stderr

    def test_the_generated_pages_are_current(self) -> None:
        code, output = self.script("reference", PROGRAM, "--check")
        self.assertEqual(code, 0, output)

    def test_a_stale_page_is_found(self) -> None:
        page = shutil.copytree(TOP / "docs/reference", self.folder / "pages") / "settings.md"
        page.write_text(page.read_text().replace("--zone", "--rack"))
        code, output = self.script("reference", PROGRAM, "--check", "--dir", page.parent)
        self.assertEqual(code, 1)
        self.assertIn("+| `--zone`", output)

    def test_broken_links_and_anchors_are_found(self) -> None:
        subprocess.run(["git", "init", "--quiet", self.folder], check=True)
        (self.folder / "a.md").write_text("# It's `A`\n[good](#its-a) `[code](c.md)`\n[`b`](b.md) [c](a.md#c)\n"
                                          "```\n# c\n[code](c.md)\n```\n")
        self.assertEqual(self.script("links", self.folder),
                         (1, "a.md:3: no such file: b.md\na.md:3: no such heading: a.md#c\n"))

    def test_the_first_actor_is_the_example(self) -> None:
        quoted, = blocks("docs/start/first-actor.md", "cpp")
        self.assertEqual(quoted, (TOP / "examples/replicated_counter/counter.cpp").read_text())

    def test_the_first_test_is_the_example(self) -> None:
        self.assertEqual(blocks("docs/start/first-test.md", "cpp")[0],
                         (TOP / "examples/failover_test/failover_test.cpp").read_text())

    def test_the_first_service_is_the_example(self) -> None:
        source = "".join((TOP / "examples/kv_service" / name).read_text() for name in ("service.hpp", "server.cpp"))
        for quoted in blocks("docs/start/first-service.md", "cpp") + blocks("docs/develop/batches.md", "cpp")[:1]:
            self.assertIn(" ".join(quoted.split()), " ".join(source.split()))

    def test_the_first_shards_are_the_example(self) -> None:
        source = " ".join((TOP / "examples/sharded_kv/group.hpp").read_text().split())
        quoted, = blocks("docs/start/first-shards.md", "cpp")
        self.assertIn(" ".join(quoted.split()), source)

    def test_the_page_on_groups_quotes_the_example(self) -> None:
        source = " ".join((TOP / "examples/rooms/rooms.cpp").read_text().split())
        self.assertIn(" ".join(blocks("docs/develop/groups.md", "cpp")[1].split()), source)

    def test_the_request_of_many_commands_is_compiled(self) -> None:
        source = (TOP / "tests/simulated/scripted_cluster/batches_test.cpp").read_text()
        self.assertIn(" ".join(blocks("docs/develop/batches.md", "cpp")[1].split()), " ".join(source.split()))

    def test_the_readme_and_the_first_pages_show_the_whole_examples(self) -> None:
        examples = {"first-actor": "replicated_counter/counter.cpp", "first-peer": "raft_peer/peer.cpp"}
        for in_readme, (page, example) in zip(blocks("README.md", "cpp"), examples.items(), strict=True):
            source = (TOP / "examples" / example).read_text()
            self.assertLessEqual(len(source.splitlines()), 27)
            self.assertNotRegex(source, "cast|compat::|inspect|atoi|printf")
            self.assertEqual((in_readme, blocks(f"docs/start/{page}.md", "cpp")[0]), (source, source), page)

    def test_the_maps_of_the_code_name_members_that_exist(self) -> None:
        sources = [path.read_text() for folder in ("actors", "app", "include", "persistence")
                   for path in (TOP / folder).rglob("*.hpp")]
        for page in ("architecture.md", "raft-in-the-code.md"):
            for owner, member in set(re.findall(r"`(\w+)::(\w+)`", (TOP / "docs/internals" / page).read_text())):
                homes = (text for text in sources if member in text and re.search(rf"{owner}\b[^;()\n]*{{", text))
                self.assertTrue(any(re.search(rf"\b{member}\b", text) for text in homes), f"{page}: {owner}::{member}")

    def test_the_classic_mistakes_link_files_that_have_that_code_or_test(self) -> None:
        page = (TOP / "docs/internals/classic-mistakes.md").read_text()
        links = re.findall(r"\[`?([\w:]+)`?\]\(\.\./\.\./(\S+\.cpp)\)", page)
        self.assertEqual(len(links), page.count(".cpp)"))
        for name, path in links:
            wanted = rf"(TEST_CASE|SCENARIO)\(.*\b{name}\b" if path.startswith("tests/") else rf"\b{name}\("
            self.assertTrue(re.search(wanted, (TOP / path).read_text()), f"{path} lacks {name}")


if __name__ == "__main__":
    unittest.main()
