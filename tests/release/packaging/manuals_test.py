"""The man pages as man renders them, and the completions in the real shells."""

import os
import pty
import re
import select
import subprocess
import sys

from processes import wait_for
from support import PROGRAM, TOP, Case, main, run

# A command line, and the one word that completes it. The directory has only `a-file` and `a-folder`.
COMPLETED = {
    "troupe mem": "member",
    "troupe member prom": "promote",
    "troupe log ver": "verify",
    "troupe log verify a-fi": "a-file",
    "troupe node --election-t": "--election-timeout",
    "troupe node --snapshot-ra": "--snapshot-ratio",
    "troupe node --id 1 --log-level de": "debug",
    "troupe node --data a-f": "a-folder",
    "troupe node --config a-fi": "a-file",
    "troupe recover --dry-run a-fo": "a-folder",
    "troupe recover --accept": "--accept-loss",
    "troupe sim --no-sh": "--no-shrink",
}


class Manuals(Case):
    def setUp(self):
        super().setUp()
        self.share = self.dir / "share"
        run(sys.executable, TOP / "packaging/manuals.py", PROGRAM, self.share)
        self.work = self.dir / "work"
        (self.work / "a-folder").mkdir(parents=True)
        (self.work / "a-file").touch()
        self.environment = {"PATH": os.path.dirname(PROGRAM) + ":/usr/bin:/bin", "HOME": str(self.dir), "TERM": "dumb"}
        refusal = subprocess.run([PROGRAM, "nonsense"], capture_output=True, text=True).stderr
        self.commands = re.search(r"accepted: (.*), --help", refusal)[1].split(", ")

    def bash(self, line):
        script = 'source "$1"; shift; COMP_WORDS=("$@") COMP_CWORD=$(($# - 1)); _troupe; echo "${COMPREPLY[@]}"'
        return run("bash", "-c", script, "bash", self.share / "bash-completion/completions/troupe", *line.split(" "),
                   cwd=self.work).split()

    def fish(self, line):
        found = run("fish", "--no-config", "-c", "source $argv[1]; complete -C $argv[2]",
                    self.share / "fish/vendor_completions.d/troupe.fish", line, cwd=self.work, env=self.environment)
        return [each.split("\t")[0].rstrip("/") for each in found.splitlines()]

    def test_each_page_has_every_word_of_the_help(self):
        for command in [[], *([each] for each in self.commands)]:
            page = self.share / f"man/man1/{'-'.join(['troupe', *command])}.1.gz"
            shown = subprocess.run(["man", "--warnings", "-l", page], capture_output=True, text=True, check=True,
                                   env={**self.environment, "MANWIDTH": "200", "LC_ALL": "C.UTF-8"})
            self.assertEqual(shown.stderr, "")
            text = run(PROGRAM, *command, "--help-all" if command else "--help")
            words = set(text.lower().split()) - {"usage:", "--help,", "-h"}
            self.assertEqual(words - set(shown.stdout.lower().split()), set(), page)

    def test_bash_and_fish_offer_every_command_and_flag(self):
        for complete in (self.bash, self.fish):
            self.assertCountEqual(complete("troupe "), self.commands)
            for command in self.commands:
                listed = set(re.findall(r"^  (--[a-z-]+)", run(PROGRAM, command, "--help-all"), re.MULTILINE))
                self.assertEqual(listed - set(complete(f"troupe {command} --")), set())
            for line, word in COMPLETED.items():
                self.assertEqual(complete(line), [word], line)

    def test_zsh_completes_at_a_terminal(self):
        terminal, inner = pty.openpty()
        self.addCleanup(os.close, terminal)
        zsh = subprocess.Popen(["zsh", "-fi"], stdin=inner, stdout=inner, stderr=inner, cwd=self.work,
                               env=self.environment, start_new_session=True)
        os.close(inner)
        self.addCleanup(zsh.wait)
        self.addCleanup(zsh.kill)
        typed = self.dir / "typed"
        screen = bytearray()

        def type_and_await(keys):
            def lines():
                while select.select([terminal], [], [], 0)[0]:
                    screen.extend(os.read(terminal, 4096))
                return typed.exists() and typed.read_text().split()

            typed.unlink(missing_ok=True)
            os.write(terminal, keys.encode())
            return wait_for(lines, screen.decode)

        type_and_await(f"fpath+={self.share}/zsh/vendor-completions; autoload compinit; compinit -uD; "
                       f"troupe() {{ echo $@ >{typed} }}; troupe ready\n")
        for line, word in COMPLETED.items():
            self.assertEqual(type_and_await(line + "\t\n")[-1].rstrip("=/"), word, screen.decode())


main()
