"""What script/compare and script/growth make of their options and figures; nothing is measured."""
import contextlib
import importlib.machinery
import importlib.util
import io
import os
import socket
import subprocess
import sys
import tempfile
import unittest
from unittest import mock

sys.dont_write_bytecode = True
SCRIPTS = os.path.abspath(f"{os.path.dirname(__file__)}/../../script")
sys.path.insert(0, SCRIPTS)  # The imports below are found there.
from measuring import costs, quiet  # noqa: E402
from measuring.instructions import Counts, read_profile  # noqa: E402
from measuring.loads import Speed, figure  # noqa: E402
from measuring.servers import Counters, Etcd, Impossible, running  # noqa: E402
from measuring.table import markdown, number, ratio  # noqa: E402


def load(script):
    loader = importlib.machinery.SourceFileLoader(script, f"{SCRIPTS}/{script}")
    module = importlib.util.module_from_spec(importlib.util.spec_from_loader(script, loader))
    loader.exec_module(module)
    return module


def run(script, *words, **environment):
    return subprocess.run([f"{SCRIPTS}/{script}", *words], capture_output=True, text=True, timeout=60,
                          env={**os.environ, **environment})


class Options(unittest.TestCase):
    def test_what_makes_no_sense_is_refused_by_its_name(self):
        for script in ("compare", "growth"):
            for words, error in ((["--rounds", "0"], "--rounds wants a number from 1 on, not '0'"),
                                 (["--rounds", "two"], "--rounds wants a number from 1 on, not 'two'"),
                                 (["--seconds", "0.0"], "--seconds wants a number "),
                                 (["--seconds"], "--seconds needs a value"),
                                 (["--rows", "nothing"], "--rows: 'nothing' is none of "),
                                 (["--dir", "/nowhere"], "--dir: '/nowhere' is no directory that can be written to"),
                                 (["--rounds-", "1"], "there is no option '--rounds-'"),
                                 (["5"], "there is no option '5'")):
                with self.subTest(script=script, words=words):
                    done = run(script, *words)
                    self.assertEqual((done.returncode, done.stdout), (2, ""))
                    self.assertTrue(done.stderr.startswith(f"{script}: {error}"), done.stderr)

    def test_help_names_every_row(self):
        for script, names in (("compare", [row.name for row in load("compare").ROWS]), ("growth", load("growth").ROWS)):
            done = run(script, "--help")
            self.assertEqual((done.returncode, done.stderr), (0, ""))
            for name in names:
                self.assertIn(f" {name} ", done.stdout)


class Tables(unittest.TestCase):
    def test_numbers_keep_the_figures_that_mean_something(self):
        self.assertEqual([number(value) for value in (0.1234, 2.0, 31.44, 167898.4)], ["0.123", "2", "31.4", "167,898"])

    def test_a_bar_in_a_cell_stays_in_it(self):
        self.assertEqual(markdown(["a", "b", "c"], [["1|2", 3]]), "| a | b | c |\n|---|---|---|\n| 1\\|2 | 3 |  |")

    def test_rows_have_means_and_their_ratio_and_say_why_they_have_none(self):
        compare = load("compare")
        asked = []

        class Server:
            def __init__(self, rates):
                self.rates = rates

        def ask(server, seconds):
            asked.append(server)
            return Speed(server.rates.pop(0), 7, 1)

        def fail(server, seconds):
            raise Impossible("nobody answers")
        rows = [compare.Row("good", "SET", "redis", lambda _: (ask, ask)),
                compare.Row("bad", "GET", "redis", lambda _: (ask, fail))]
        one, other = Server([100, 400, 200, 1]), Server([300, 1200, 600])
        with contextlib.redirect_stderr(io.StringIO()):
            found = compare.measure(rows, {compare.TROUPE: one, compare.OTHER: other}, "", rounds=3, seconds=1)
        self.assertEqual(asked, [one, other, other, one, one, other, one])  # By turns, and the failed row once.
        self.assertEqual(compare.cells(rows[0], found[rows[0]]),
                         ["SET", "redis", "200", "600", "0.33 (0.33 to 0.33)", "7", "7"])
        self.assertEqual(compare.cells(rows[1], found[rows[1]]), ["GET", "redis", "not measured: nobody answers"])

    def test_each_side_is_held_against_the_same_other_in_its_own_columns(self):
        compare = load("compare")
        row, releases = compare.ROWS[0], ["first", "previous"]
        found = {compare.TROUPE: [Speed(300, 3, 0)], compare.OTHER: [Speed(400, 2, 0)], "previous": [Speed(100, 9, 0)],
                 compare.FLOOR: [Speed(800, 1, 0)], compare.WAITING: [Speed(200, 1, 0)]}
        self.assertEqual(compare.cells(row, found, releases)[2:],
                         ["300", "400", "0.75", "3", "2", "", "", "", "", "100", "0.25", "9", "3.00"])
        table, = compare.yardsticks({row: found}, releases)
        self.assertIn("| SET, 1 client | 0.75 |  | 0.25 | 2.00 | 0.50 |", table)

    def test_batches_stand_beside_batches_and_single_commands_beside_single_ones(self) -> None:
        compare = load("compare")
        one, many, failed, *_ = (row for row in compare.ROWS if row.name.startswith("ways-"))
        speeds = {compare.OTHER: 100, compare.TROUPE: 900, "replicated": 500, "make": 400, compare.OTHER_BATCHES: 200,
                  "batches": 1800}
        found = {one: {side: [Speed(10, 1, 0)] for side in speeds}, failed: "failed: busy",
                 many: {side: [Speed(rate, 3600 / rate, 0)] for side, rate in speeds.items()}}
        rates, times, ratios = (table.splitlines() for table in compare.ways(found))
        self.assertEqual([rates[0], *rates[-2:], times[-1]],
                         ["| commands a second | 1 under way | 64 under way |",
                          "| canonical raft in batches | 10 | 200 |", "| `make` in batches | 10 | 1,800 |",
                          "| `make` in batches | 1 | 2 |"])
        self.assertEqual(ratios[2:], ["| `node` | canonical raft | 1.00 | 9.00 |",
                                      "| `replicated` | canonical raft | 1.00 | 5.00 |",
                                      "| `make` | canonical raft | 1.00 | 4.00 |",
                                      "| `make` in batches | canonical raft in batches | 1.00 | 9.00 |",
                                      "| `make` in batches | `make` | 1.00 | 4.50 |",
                                      "| `make` in batches | `node` | 1.00 | 2.00 |"])
        self.assertEqual(list(compare.ways({failed: "failed: busy"})), [])

    def test_all_ways_keep_as_many_commands_under_way(self) -> None:
        compare = load("compare")
        row, = (row for row in compare.ROWS if row.name == "ways-64")
        servers = {side: mock.Mock(Counters, run=mock.Mock(return_value=(1, 1)), cpu_seconds=lambda: 0)
                   for side in compare.WAY_NAMES}
        with contextlib.redirect_stderr(io.StringIO()):
            compare.measure([row], servers, "", rounds=1, seconds=1)
        for side, server in servers.items():
            server.run.assert_called_with(*((64, 1) if "batches" in side else (1, 64)), 1, 128, "run")

    def test_only_ways_that_forward_are_asked_at_a_follower(self) -> None:
        compare = load("compare")
        row, = (row for row in compare.ROWS if row.name == "ways-follower")
        verbs = {side: asked.verb for side in (*compare.WAY_NAMES, "previous") if (asked := row.ways.load_of(side))}
        self.assertEqual(verbs, {compare.OTHER: "run", compare.TROUPE: "forward", "replicated": "forward"})

    def test_a_ratio_is_that_of_the_printed_figures(self):
        compare = load("compare")
        found = {side: [Speed(rate, 1, 0) for rate in rates]
                 for side, rates in ((compare.TROUPE, (200, 400, 800)), (compare.OTHER, (800, 200, 400)))}
        self.assertEqual(compare.cells(compare.ROWS[0], found)[2:5], ["400", "400", "1.00 (0.05 to 19.70)"])

    def test_many_rounds_show_a_small_gain(self):
        self.assertEqual(ratio([105 * 1.15, 105 / 1.15] * 2, [100] * 4), "1.05 (0.81 to 1.36)")
        self.assertEqual(ratio([105 * 1.15, 105 / 1.15] * 25, [100] * 50), "1.05 (1.01 to 1.09)")

    def test_a_release_has_columns_only_on_request(self):
        for words, columns in (([], 7), (["--first-release"], 11), (["--previous-release", "--first-release"], 15)):
            done = run("compare", "--rows", "set-1", *words, TROUPE_BUILD="/nowhere")
            self.assertEqual(done.stdout.splitlines()[1].count("---"), columns)

    def test_servers_that_do_not_start_leave_a_table_that_says_so(self):
        done = run("compare", "--rows", "set-1,items", TROUPE_BUILD="/nowhere")
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertIn("| SET, 1 client | redis | not measured: "
                      "TROUPE_BUILD=/nowhere: there is no program bin/troupe |", done.stdout)
        self.assertIn("items: not measured: TROUPE_BUILD=/nowhere", done.stdout)


class Profiles(unittest.TestCase):
    def test_calls_of_all_callers_add_up_and_clock_reads_are_no_system_calls(self):
        calls = [("caf::scheduled_actor::reactivate(caf::mailbox_element&)", 4), ("malloc", 6), ("malloc'2", 2),
                 ("_int_malloc", 5), ("realloc", 2), ("clock_gettime", 12)]
        profile = "".join(f"cfn={name}\ncalls={count} 0\n0 9\n" for name, count in calls) + "totals: 200 18 7\n"
        self.assertEqual(read_profile(io.StringIO(profile), requests=2), Counts(100, 2, 5, 6, 3))


class QuietRounds(unittest.TestCase):
    def test_a_round_counts_by_the_stolen_time_whatever_its_result(self):
        rounds = [quiet.Round(1, 9, 0), quiet.Round(1, 2, 0.2), quiet.Round(1, 1, 0.01), quiet.Round(8, 7, 0.002)]
        self.assertEqual([one.beside for one in quiet.quietest(rounds, 2)], [9, 7])
        self.assertTrue(quiet.has_enough(rounds, 2))
        self.assertFalse(quiet.has_enough(rounds, 3))

    def test_a_machine_that_stays_busy_ends_the_attempts(self):
        rounds = [quiet.Round(1, 5, 0.1)] * (2 * quiet.MOST_ATTEMPTS)
        self.assertFalse(quiet.has_enough([], 2))
        self.assertFalse(quiet.has_enough(rounds[1:], 2))
        self.assertTrue(quiet.has_enough(rounds, 2))
        self.assertEqual(quiet.count(rounds), 0)


class Requests(unittest.TestCase):
    def test_a_pipeline_with_an_error_is_no_measurement(self):
        client, server = socket.socketpair()
        with client, server, self.assertRaisesRegex(Impossible, "^OOM full$"):
            server.sendall(b"-OOM full\r\n$7\r\nthe-end\r\n")
            costs.send(client, ["SET k v"])

    def test_a_cluster_that_has_lost_a_process_is_no_measurement(self) -> None:
        leader = ["sh", "-c", "while read -r line; do echo 7 0.5; done"]
        with tempfile.TemporaryDirectory() as place, running(Counters(leader, place, 0)) as nodes:
            self.assertEqual(nodes.run(1, 1, 0), (7, 0.5))
            nodes.all[2].kill()
            nodes.all[2].wait()
            with self.assertRaisesRegex(Impossible, "^sh ended with -9"):
                nodes.run(1, 1, 0)

    def test_etcd_is_asked_in_its_own_format(self):
        self.assertEqual(Etcd.framed(b"key", b"x" * 200),
                         b"\0\0\0\0\xd0" + b"\x0a\x03key" + b"\x12\xc8\x01" + b"x" * 200)

    def test_a_report_of_h2load_without_a_figure_is_no_measurement(self):
        self.assertEqual(figure(r"(\d+) 2xx", "status codes: 7 2xx"), "7")
        with self.assertRaisesRegex(Impossible, "lacks a figure: other words"):
            figure(r"(\d+) 2xx", "other\nwords")


if __name__ == "__main__":
    unittest.main()
