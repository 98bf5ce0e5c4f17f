"""What holds for all verbs: lost output is no success, and errors name their cause, but no password."""
import os
import pathlib
import re
import socket
import subprocess
import unittest

from servers import NEWEST_LEVEL, PATIENCE, PROGRAM, PROGRAMS, Case, clean_environment, free_port, wait_for

REFERENCE = pathlib.Path(__file__).resolve().parents[3] / "docs/reference/verbs.md"


def shell(case, line, stdout=subprocess.PIPE, **variables):
    """Runs `troupe LINE`. Returns the exit code, and all that it has printed."""
    done = subprocess.run(["sh", "-c", f'exec "$0" {line}', PROGRAM], cwd=case.folder, stdin=subprocess.DEVNULL,
                          stdout=stdout, stderr=subprocess.PIPE, timeout=PATIENCE, env=clean_environment() | variables)
    return done.returncode, (done.stderr + (done.stdout or b"")).decode(errors="replace")


def check(case, line, code, words, **more):
    with case.subTest(line):
        ended, output = shell(case, line, **more)
        case.assertEqual(ended, code, output)
        case.assertIn(words, output)


class LostOutput(Case):
    def setUp(self):
        super().setUp()
        [self.node] = self.cluster(1, level=NEWEST_LEVEL)
        self.node("SET", "note", "two\nlines")
        self.newcomer = self.node.name_newcomer()
        wait_for(lambda: self.node("GET", "note"), "the restart")
        self.at, self.disk = f"--at {self.node.address} --timeout 120s", f"data-{self.node.port}"

    def check_verbs(self, redirection):
        def lose(line, code=1):
            check(self, f"{line} {redirection}", code, "the output is incomplete")
        source = self.source()
        source.disconnect()
        for line in ["status", "status --output json", "status --watch", "member list", "upgrade finish",
                     "backup f.rdb", "restore f.rdb --replace", "bench --duration 100ms",
                     f"import --from {source.address} --flush --finish",
                     f"member add 2 {self.newcomer}"]:
            lose(f"{line} {self.at}")
        lose(f"member remove 2 {self.at}", 6)
        self.node.kill()
        for line in ["--help", "--version", "node --print-config", "backup --verify f.rdb", "restore f.rdb --data new",
                     "cert init", "sim --seed 4 --hours 1s", f"log dump {self.disk}", f"log verify {self.disk}",
                     f"recover --dry-run {self.disk}"]:
            lose(line)

    def test_stdout_is_full(self):
        self.check_verbs(">/dev/full")

    def test_stdout_is_closed(self):
        self.check_verbs(">&-")

    def check_damaging_outputs(self, line):
        outer, terminal = os.openpty()
        self.addCleanup(os.close, outer)
        self.addCleanup(os.close, terminal)
        check(self, line, 1, "stdout is a terminal", stdout=terminal)
        (self.folder / "old.rdb").write_text("earlier")
        for redirection, words in [(">/dev/full", "no room left"), (">&-", "stdout: Bad file descriptor"),
                                   ("2>&1", "stdout is also stderr"), (">>old.rdb", "stdout appends")]:
            check(self, f"{line} {redirection}", 1, words)

    def test_a_backup_to_stdout_is_whole_or_does_not_count(self):
        backup, recover = f"backup - {self.at}", f"recover --to-backup - {self.disk}"
        never = self.node.info("last_backup_time")
        self.check_damaging_outputs(backup)
        check(self, f"{backup} >/dev/null", 0, "does not count")
        self.assertEqual(self.node.info("last_backup_time"), never)
        check(self, f"{backup} >a.rdb", 0, "backup of 1 key")
        wait_for(lambda: self.node.info("last_backup_time") != never, "the record of the backup")
        self.node.kill()
        self.check_damaging_outputs(recover)
        check(self, f"{recover} | cat >b.rdb", 0, "backup of 1 key")
        for name in "a.rdb", "b.rdb":
            check(self, f"backup --verify {name}", 0, "keys: 1,")

    def test_a_secret_on_stdout_makes_only_a_regular_file_private(self):
        def mode_after(line, name):
            (self.folder / name).touch()
            (self.folder / name).chmod(0o664)
            check(self, f"{line} >{name}", 0, "")
            return (self.folder / name).stat().st_mode & 0o777
        os.mkfifo(self.folder / "pipe")
        self.addCleanup(os.close, os.open(self.folder / "pipe", os.O_RDWR))
        add = f"member add 2 {self.newcomer} {self.at}"
        for line in f"backup - {self.at}", add:
            self.assertEqual([mode_after(line, name) for name in ("file", "pipe")], [0o600, 0o664])
        for line in f"backup f.rdb {self.at}", f"{add} --ticket t", f"member list {self.at}":
            self.assertEqual(mode_after(line, "file"), 0o664)
        self.node.kill()
        self.assertEqual(mode_after(f"recover --to-backup - {self.disk}", "file"), 0o600)

    def test_each_failed_sync_of_a_file_or_its_folder_is_reported(self):
        faults = {"LD_PRELOAD": str(next(PROGRAMS.parent.rglob("*disk_shim.so"))), "DISK_FAULTS": "disk",
                  "ASAN_OPTIONS": "verify_asan_link_order=0"}
        check(self, "cert init", 0, "made")
        check(self, "cert client --name ada", 0, "made")
        for line, syncs in [(f"backup f.rdb {self.at}", 2), (f"backup - {self.at} >g.rdb", 1),
                            (f"member add 2 {self.newcomer} --ticket t {self.at}", 2),
                            ("cert node --id 1", 2), ("cert revoke --name ada", 3)]:
            for number in range(1, syncs + 1):
                (self.folder / "disk.fail-at").write_text(str(number))
                check(self, line, 1, "Input/output error" if number == 1 else "cannot be synced", **faults)

    def test_a_page_of_the_simulator_cannot_be_written(self):
        (self.folder / "troupe-sim-4.html").symlink_to("/dev/full")
        check(self, "sim --seed 4 --hours 1s --out .", 1, "No space left")


class PasswordsInUrls(Case):
    def require_hidden(self, line, words="***", **variables):
        code, output = shell(self, line, **variables)
        self.assertEqual(code, 2, line)
        self.assertNotIn("hunter", output, line)
        self.assertIn(words, output, line)

    def test_no_flag_of_any_verb_repeats_one(self):
        verbs = re.findall(r"^## troupe (\w+)", REFERENCE.read_text(), re.M)
        self.assertGreater(len(verbs), 12)
        for verb in verbs:
            flags = set(re.findall(r"--[a-z][a-z-]+", shell(self, f"{verb} --help-all")[1])) - {"--help", "--help-all"}
            for flag in ["", *(each + "=" for each in flags)]:
                self.require_hidden(f"{verb} {flag}redis://ada:hunter@127.0.0.1:0", "troupe")

    def test_no_form_or_source_repeats_one(self):
        for url, shown in [("rediss://:hunter@h:1/0", "rediss://***@h:1/0"), ("ada:hunter@h:1", "***@h:1"),
                           ("redis://:hunter,hunter=/$hunter@hunter#@h", "redis://***@h"),
                           ("redis://:" + "hunter" * 40 + "@h", "redis://***@h"),
                           ("unix:///s?password=hunter", "unix:///s?password=***"),
                           ("redis://h?password=hunter@hunter", "redis://***"),
                           ("h:1,Password=hunter", "h:1,Password=***")]:
            (self.folder / "file.toml").write_text(f'at = "{url}"\n')
            for line in ["'{0}'", "status '{0}'", "status --at '{0}'", "status --at '{0}' --at '{0}'",
                         "import --from '{0}'", "member add 4 '{0}'", "backup --config file.toml"]:
                self.require_hidden(line.format(url), f'"{shown}"')
            self.require_hidden("status", f'"{shown}"', TROUPE_AT=url)
            self.require_hidden(f"status '-u{url}'")
            self.require_hidden(f"node --peers '1={url},2={url}'")

    def test_a_path_or_a_user_may_hold_an_at_sign(self):
        check(self, "backup ada@home:1.rdb --user ada@home --print-config", 0, "ada@home:1.rdb")


class StrayFiles(Case):
    def test_a_refused_directory_names_them(self):
        (self.folder / "data/lost+found").mkdir(parents=True)
        (self.folder / "data/.keep").touch()
        (self.folder / "f.rdb").write_bytes(b"REDIS0010\xff" + bytes(8))
        check(self, "restore f.rdb --data data", 2, 'it holds ".keep"')
        start = f"node --id 1 --peers 1=127.0.0.1:{free_port()} --client 127.0.0.1:{free_port()} --data data"
        check(self, start, 5, ': ".keep". Use an empty directory')
        for name in "a\nb", "c", "d", "e":
            (self.folder / "data" / name).touch()
        check(self, start, 5, ': ".keep", "a?b", "c" and 2 more. ')


class ForgottenCa(Case):
    def test_no_password_goes_to_another_host_that_takes_only_tls(self):
        listener = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        listener.settimeout(60)
        (self.folder / "password").write_text("secret-word\n")
        (self.folder / "password").chmod(0o600)
        # The address 0.0.0.0 reaches this machine, and does not count as loopback.
        tool = self.troupe("member", "list", "--at", f"0.0.0.0:{listener.getsockname()[1]}", "--password-file",
                           "password")
        connection = self.enterContext(listener.accept()[0])
        first_bytes = connection.recv(4096)
        connection.sendall(b"-DENIED this node takes TLS only; give redis-cli --tls --cacert FILE, "
                           b"or troupe --tls-ca FILE\r\n")
        self.assertNotIn(b"secret-word", first_bytes)
        tool.require_end(1, "--tls-ca")


if __name__ == "__main__":
    unittest.main()
