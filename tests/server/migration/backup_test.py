"""`troupe backup --keep` and `--verify`, and the files of packaging/ that run them."""
import os
import pathlib
import re
import shutil
import socket
import subprocess
import time
import unittest

from servers import PATIENCE, PROGRAM, Case, Process, wait_for
from writes import LIBRARY

PACKAGING = pathlib.Path(__file__).resolve().parents[3] / "packaging"


class RedisCli(Case):
    def test_rdb_fetches_a_file_with_all_keys_and_the_deadlines_of_fields(self):
        for flags in [], ["--sharded"]:
            nodes, [other] = self.cluster(3, *flags, level=3), self.cluster(1, level=3)
            nodes[0].ask_all(0, [("SET", number, "v" * 9000) for number in range(400)])
            nodes[0]("FUNCTION", "LOAD", LIBRARY.format(1, 1))
            fetch = ["redis-cli", "-p", nodes[1].port, "--rdb", "got.rdb"]
            Process(self, fetch).require_end(0, "success")
            Process(self, ["redis-check-rdb", "got.rdb"]).require_end(0, "400 keys read")
            nodes[0]("HSET", "h", "stays", 1)
            nodes[0]("HSETEX", "h", "PXAT", 1 << 42, "FIELDS", 1, "goes", 2)
            Process(self, fetch).require_end(0, "success")
            self.troupe("restore", "got.rdb", "--at", other.address).require_end(0)
            self.assertEqual(other("HPEXPIRETIME", "h", "FIELDS", 2, "stays", "goes"), [-1, 1 << 42])
            self.assertEqual(other("DBSIZE"), 401)

    def test_only_a_user_who_may_take_backups_gets_the_users(self):
        [node] = self.cluster(1, level=3)
        node("SET", "key", "the-value")
        for right, gets_users in ("+ping", False), ("+troupe|backup", True):
            node("ACL", "SETUSER", "copier", "on", ">secret", "+sync", "+replconf", right)
            login = ["--user", "copier", "--pass", "secret"]
            Process(self, ["redis-cli", "-p", node.port, *login, "--rdb", "got.rdb"]).require_end(0, "success")
            file = (self.folder / "got.rdb").read_bytes()
            self.assertEqual((b"the-value" in file, b"copier" in file), (True, gets_users))

    def test_interrupted_transfers_block_no_backup(self):
        [node] = self.cluster(1)
        node.ask_all(0, [("SET", number, "v" * 100_000) for number in range(200)])
        for _ in range(6):
            with socket.create_connection(("127.0.0.1", node.port), PATIENCE) as client:
                client.sendall(b"REPLCONF rdb-only 1\r\nSYNC\r\n")
                self.assertEqual(client.makefile("rb").read(10), b"+OK\r\n$EOF:")
            wait_for(lambda: node.info("connected_clients") == "1", "the end of the connection")


class Keeping(Case):
    def test_only_its_own_older_files_are_deleted(self):
        [node], source = self.cluster(1), self.source()
        node("SET", "k", "v")
        folder = self.folder / "backups"

        def back_up(keep, code=0):
            output = self.troupe("backup", "--at", node.address, "--keep", keep, folder).require_end(code)
            return re.search(r"troupe-\d\S+rdb", output)[0] if code == 0 else output

        self.assertIn("folder is not there", back_up(2, 1))
        folder.mkdir()
        first = back_up(2)
        source("SAVE")
        old = [f"troupe-2001010{day}T000000.000Z.rdb" for day in range(1, 5)]
        shutil.copy(self.folder / f"{source.port}.rdb", folder / old[0])
        (folder / old[1]).write_text("notes")
        (folder / old[2]).mkdir()
        shutil.copy(folder / first, folder / "monday.rdb")
        (folder / old[3]).symlink_to("monday.rdb")
        others = {*old, "monday.rdb"}

        def own():
            names = {each.name for each in folder.iterdir()}
            self.assertLessEqual(others, names)
            return names - others

        second = back_up(2)
        self.assertEqual(own(), {first, second})
        third = back_up(2)
        self.assertEqual(own(), {second, third})
        (folder / third).rename(folder / "troupe-29990101T000000.000Z.rdb")  # A clock was wrong.
        newest = back_up(1)
        self.assertEqual(own(), {newest})
        node.kill()
        back_up(1, 4)
        self.assertEqual(own(), {newest})

    def test_a_damaged_file_does_not_take_the_place_of_a_good_one(self):
        [node] = self.cluster(1)
        node("SET", "k", os.urandom(3_000_000))

        def back_up(*words):
            self.troupe("backup", "--at", node.address, "--keep", 2, ".").require_end(0, *words)
            return sorted(self.folder.glob("troupe-*.rdb"))

        back_up()
        good, damaged = back_up()
        os.truncate(damaged, 5000)
        *older, third = back_up(f"{damaged.name} is damaged")
        self.assertEqual(older, [good, damaged])
        self.assertEqual(back_up()[:-1], [third])

    def test_a_backup_during_an_import_is_marked_and_not_kept(self):
        [node] = self.cluster(1)
        node("TROUPE", "IMPORT", "BEGIN", 5)
        self.troupe("backup", "--at", node.address, "--keep", 1, ".").require_end(1, "an import is under way")
        self.assertEqual(list(self.folder.glob("*troupe-*")), [])
        self.troupe("backup", "--at", node.address, "part.rdb").require_end(0, "may lack keys")
        self.troupe("backup", "--verify", "part.rdb").require_end(0, "may lack keys")
        self.assertEqual(node.info("last_backup_time"), "0")

    def test_a_backup_is_recorded_at_every_node_and_outlasts_a_restart(self):
        nodes = self.cluster(3)
        self.assertEqual(nodes[0].info("last_backup_time"), "0")
        began = int(time.time())
        self.troupe("backup", "--at", nodes[0].address, "one.rdb").require_end(0)
        nodes[1]("DEBUG", "RELOAD")
        nodes[2].kill()
        nodes[2].start()
        for each in nodes:
            recorded = wait_for(lambda: int(each.info("last_backup_time")), "the record")
            self.assertTrue(began - 1 <= recorded <= time.time() + 1, recorded)

    def test_a_backup_leaves_the_feature_level_alone(self):
        [node] = self.cluster(1, level=1)
        self.troupe("backup", "--at", node.address, "--keep", 1, ".").require_end(0, "from feature level 2 on")


class Sparing(Case):
    def back_up(self, node, *words):
        """Returns the new file. It must warn if and only if `words` are given."""
        output = self.troupe("backup", "--at", node.address, "--keep", 2, ".").require_end(0, *words)
        self.assertEqual("warning" in output, bool(words), output)
        return re.search(r"backup of .*(troupe-\d\S+rdb)", output)[1]

    def files(self):
        return {each.name for each in self.folder.glob("troupe-*.rdb")}

    def check_emptied(self, node):
        keys = [f"{{k}}{number}" for number in range(50)]
        wait_for(lambda: node("MSET", *(word for key in keys for word in (key, 1))), "the shards")
        good = {self.back_up(node) for _ in range(2)}
        node("DEL", *keys[1:])
        small = [self.back_up(node, "lost most of its data", *good) for _ in range(3)]
        self.assertEqual(self.files(), {*good, *small[1:]})
        for each in good:
            (self.folder / each).unlink()
        newest = self.back_up(node)
        self.assertEqual(self.files(), {small[-1], newest})

    def test_an_emptied_cluster_leaves_its_last_good_backups(self):
        self.check_emptied(*self.cluster(1))

    def test_an_emptied_sharded_cluster_leaves_its_last_good_backups(self):
        node = self.cluster(3, "--sharded")[0]
        self.troupe("status", "--at", node.address, "--wait").require_end(0)
        self.check_emptied(node)

    def test_a_cluster_whose_keys_have_lost_their_contents_leaves_them_too(self):
        [node] = self.cluster(1)
        node("SET", "k", os.urandom(10_000))
        good = self.back_up(node)
        node("SET", "k", "")
        self.back_up(node)
        self.back_up(node, "lost most of its data", good)

    def test_files_of_other_clusters_and_of_older_releases_stay(self):
        [ours], [theirs] = self.cluster(1), self.cluster(1)
        foreign = {self.back_up(theirs) for _ in range(2)}
        unnamed = "troupe-20010101T000000.000Z.rdb"
        begun = theirs("TROUPE", "BACKUP", "BEGIN")  # Older releases save these bytes unchanged.
        (self.folder / unnamed).write_bytes(theirs("TROUPE", "BACKUP", "READ", begun[0], 1))
        own = [self.back_up(ours, "another cluster", "name no cluster", unnamed, *foreign) for _ in range(3)]
        self.assertEqual(self.files(), {unnamed, *foreign, *own[1:]})

    def test_dates_do_not_decide(self):
        [node] = self.cluster(1)
        names = ["troupe-29990101T000000.000Z.rdb", "troupe-20010101T000000.000Z.rdb"]
        for each in names:
            (self.folder / self.back_up(node)).rename(self.folder / each)
        newest = self.back_up(node)
        self.assertEqual(self.files(), {names[1], newest})

    def test_a_cluster_that_was_set_back_leaves_the_later_backups(self):
        [node] = self.cluster(1)
        data = self.folder / f"data-{node.port}"

        def restart(change):
            node.kill()
            change()
            node.start()
            wait_for(lambda: node("DBSIZE") >= 0, "the node")

        restart(lambda: shutil.copytree(data, self.folder / "copy"))
        for number in range(30):
            node("SET", "k", number)
        later = {self.back_up(node) for _ in range(2)}
        restart(lambda: (shutil.rmtree(data), (self.folder / "copy").rename(data)))
        own = [self.back_up(node, "set back", *later) for _ in range(3)]
        self.assertEqual(self.files(), {*later, *own[1:]})

    def test_runs_beside_each_other_leave_the_newest_file(self):
        [node] = self.cluster(1)
        for _ in range(5):
            runs = [self.troupe("backup", "--at", node.address, "--keep", 1, ".") for _ in range(3)]
            self.assertIn(0, [each.child.wait() for each in runs])  # Two may draw the same name.
            self.assertTrue(self.files())
        newest = self.troupe("backup", "--at", node.address, "--keep", 1, ".").require_end(0)
        [left] = self.files()
        self.assertIn(left, newest)


class Verifying(Case):
    def test_a_backup_of_an_embedded_cluster_is_named_as_such(self):
        for magic, call in (b"TROUPSNP", "node::restore"), (b"TROUPLOG", "durable_peer::restore"):
            (self.folder / "locks.backup").write_bytes(magic + bytes(100))
            self.troupe("backup", "--verify", "locks.backup").require_end(1, call)
            self.troupe("restore", "locks.backup", "--data", "new").require_end(1, call)

    def test_a_good_file_passes_and_a_damaged_one_fails(self):
        [node] = self.cluster(1)
        node("RPUSH", "list", *range(1000))
        node("SET", "k", "v", database=3)
        node("FUNCTION", "LOAD", LIBRARY.format(1, 1))
        self.troupe("backup", "--at", node.address, "good.rdb").require_end(0)
        node.kill()
        self.troupe("backup", "--verify", "good.rdb").require_end(0, "restores; keys: 2", "functions: 1")
        good = (self.folder / "good.rdb").read_bytes()
        for damaged in good[:-1], good[:1000], good[:1000] + bytes([good[1000] ^ 1]) + good[1001:]:
            (self.folder / "bad.rdb").write_bytes(damaged)
            self.troupe("backup", "--verify", "bad.rdb").require_end(1, "cut short or damaged")
        (self.folder / "bad.rdb").write_bytes(b"")
        self.troupe("backup", "--verify", "bad.rdb").require_end(1, "is empty")
        self.troupe("backup", "--verify", "none.rdb").require_end(2, "no such file")
        self.troupe("backup", "--verify", "--keep", 1, "good.rdb").require_end(2, "verify: stands beside keep")
        self.troupe("backup", "other.rdb").require_end(2, "at: not set")


class Shipped(Case):
    def test_the_units_are_valid_and_their_command_makes_a_backup(self):
        [node] = self.cluster(1)
        service = (PACKAGING / "troupe-backup.service").read_text()
        (self.folder / "troupe-backup.service").write_text(service.replace("/usr/bin/troupe", PROGRAM))
        shutil.copy(PACKAGING / "troupe-backup.timer", self.folder)
        checked = subprocess.run(["systemd-analyze", "verify", "--man=no", self.folder / "troupe-backup.timer",
                                  self.folder / "troupe-backup.service"], capture_output=True, text=True)
        self.assertTrue(checked.returncode == 0 and "troupe-backup" not in checked.stderr, checked.stderr)
        settings = (PACKAGING / "backup.toml").read_text()
        settings = settings.replace("127.0.0.1:7001", node.address).replace("/var/lib/troupe-backup", str(self.folder))
        (self.folder / "backup.toml").write_text(settings)
        command = re.search(r"^ExecStart=\S+ (.*)", service, re.M)[1].replace("/etc/troupe/", "")
        self.troupe(*command.split()).require_end(0)
        self.assertEqual(len(list(self.folder.glob("troupe-*.rdb"))), 1)

    def test_the_command_of_the_cron_job_makes_a_backup_as_the_user_that_it_names(self):
        self.troupe("cert", "init").require_end(0)
        self.troupe("cert", "node", "--id", 1).require_end(0)
        [node] = self.cluster(1, "--tls-cert", "certs/node-1.crt", "--tls-key", "certs/node-1.key", "--tls-ca",
                              "certs/ca.crt", ssl=True, ssl_ca_certs=str(self.folder / "certs/ca.crt"))
        manifest = (PACKAGING / "kubernetes/backup.yaml").read_text()
        node(*re.search(r"ACL SETUSER .*", manifest)[0].replace("'>PASSWORD'", ">secret").split())
        (self.folder / "password").write_text("secret")
        arguments = re.findall(r"- (\S+)", re.search(r"args:\n((?: +- \S+\n)+)", manifest)[1])
        here = {"--at": node.address, "--password-file": "password", "--file": self.folder,
                "--tls-ca": "certs/ca.crt", "--tls-crl": "certs/ca.crl"}
        for at, each in enumerate(arguments):
            flag = each.partition("=")[0]
            arguments[at] = f"{flag}={here.pop(flag)}" if flag in here else each
        self.assertEqual(here, {})
        self.assertNotIn("not recorded", self.troupe(*arguments).require_end(0))
        self.assertEqual(len(list(self.folder.glob("troupe-*.rdb"))), 1)


if __name__ == "__main__":
    unittest.main()
