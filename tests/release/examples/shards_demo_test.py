"""The steps of `script/demo shards`, with real processes in a network of their own. Its argument is the program."""

import os
import subprocess

from support import PROGRAM, TOP, Case, enter_namespaces, main, run


class Demo(Case):
    def play(self, program, code):
        scratch = self.dir / "a scratch"
        scratch.mkdir()
        demo = subprocess.run([TOP / "examples/sharded_kv/demo.sh", program, "7401"], text=True,
                              env={**os.environ, "TMPDIR": str(scratch)}, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT)
        self.assertEqual(demo.returncode, code, demo.stdout)
        left = subprocess.run(["pgrep", "-af", "7401,7402,7403"], capture_output=True, text=True).stdout
        self.assertEqual((left, list(scratch.iterdir())), ("", []))
        return demo.stdout

    def test_no_append_is_lost_or_doubled(self):
        output = self.play(PROGRAM, 0)
        self.assertEqual([line[:2] for line in output.splitlines()], [f"{step}." for step in range(1, 7)], output)
        self.assertRegex(output, r"owners are now: (2 ){5}(1 ){5}")

    def test_a_lost_append_is_found(self):
        liar = self.dir / "liar"
        liar.write_text(f'#!/bin/bash\n[ "$1" = client ] || exec "{PROGRAM}" "$@"\n'
                        f'"{PROGRAM}" "$@" | sed -u s/,7,/,/\n')
        liar.chmod(0o755)
        self.assertIn("lost or doubled an append", self.play(liar, 1))


enter_namespaces("--net")
run("ip", "link", "set", "lo", "up")
main()
