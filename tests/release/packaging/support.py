"""What the tests of this folder share."""

import json
import os
import re
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

TOP = Path(__file__).resolve().parents[3]
PROGRAM = str(Path(sys.argv[1]).resolve())


def main():
    unittest.main(argv=[sys.argv[0], "-v", *sys.argv[2:]])


def enter_namespaces(*kinds):
    """Runs this test again in new namespaces, which end with it. Skips the test where they cannot be made."""
    if os.environ.get("IS_IN_NAMESPACES"):
        return
    unshare = ["unshare", *kinds, "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"]
    if subprocess.run([*unshare, "true"]).returncode != 0:
        print("skipped: this test needs root and namespaces")
        sys.exit(0)
    os.environ.update(IS_IN_NAMESPACES="yes", PATH=os.environ["PATH"] + ":/usr/sbin:/sbin")
    os.execvp("unshare", [*unshare, sys.executable, "-B", *sys.argv])


def run(*words, **options):
    return subprocess.run(words, check=True, stdout=subprocess.PIPE, text=True, **options).stdout


def blocks(page, heading):
    """Returns the indented blocks under a heading of a page in docs/operate."""
    section = (TOP / "docs/operate" / page).read_text().split(f"## {heading}\n")[1].split("\n## ")[0]
    return re.findall(r"(?:^    .*\n)+", section, re.MULTILINE)


def json_lines(path):
    """Parses each complete line strictly, as UTF-8."""
    return [json.loads(line.decode()) for line in path.read_bytes().split(b"\n")[:-1]]


class Case(unittest.TestCase):
    def setUp(self):
        self.dir = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="troupe-")))
