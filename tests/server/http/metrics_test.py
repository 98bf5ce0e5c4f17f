"""/metrics, and the alert rules and dashboard in packaging/."""
import json
import re
import subprocess
import unittest
import urllib.parse

import redis

from nodes import PATIENCE, TOP, NodesTest, eventually, free_port, get, troupe

RULES = TOP / "packaging/prometheus/alerts.yml"
DASHBOARD = TOP / "packaging/grafana/dashboard.json"
MANUAL = TOP / "docs/reference/metrics.md"


def promtool(*words, text=None):
    done = subprocess.run(["promtool", *words], input=text, capture_output=True, text=True, timeout=8 * PATIENCE)
    assert done.returncode == 0, done.stdout + done.stderr


def slow_histogram(name, labels='job="troupe"'):
    return {f'{name}_bucket{{{labels},le="{bound}"}}': values
            for bound, values in [("0.25", "0x200"), ("0.5", "0+9x200"), ("+Inf", "0+9x200")]}


# For each alert, series that fire it and no other. They have one value a minute.
FIRING = {
    "TroupeNodeIsDown": {'up{job="troupe-eu"}': "0x200"},
    "TroupeHasNoLeader": {"troupe_raft_has_leader": "0x200"},
    "TroupeGroupHasNoLeader": {'troupe_group_has_leader{group="2"}': "0x200",
                               'troupe_group_shards{group="2"}': "9x200"},
    "TroupeLinkIsDown": {"troupe_link_up": "0x200"},
    "TroupeLeaderChangesOften": {"troupe_raft_leader_changes_total": "0+1x200"},
    "TroupeFollowerLags": {"troupe_raft_follower_lag_entries": "200000x200"},
    "TroupeGroupLags": {'troupe_group_follower_lag_entries{group="2"}': "200000x200"},
    "TroupeNodeCannotVote": {"troupe_raft_can_vote": "0x200"},
    "TroupeFollowerIsRolledBack": {"troupe_raft_rolled_back_followers": "1x200"},
    "TroupeDiskIsFull": {"troupe_disk_full": "1x200"},
    "TroupeAtResourceLimit": {"troupe_disk_full": "1x200", 'troupe_disk_full_cause{cause="no_descriptors"}': "1x200"},
    "TroupeFilesAreMissing": {"troupe_disk_full": "1x200", 'troupe_disk_full_cause{cause="missing_files"}': "1x200"},
    "TroupeLinkKeepsBreaking": {"troupe_link_breaks_total": "0+9x200"},
    "TroupeDiskFillsUp": {"troupe_disk_free_bytes": "2500-10x200"},
    "TroupeDiskIsSlow": slow_histogram("troupe_disk_sync_duration_seconds"),
    "TroupeDiskHangs": {"troupe_disk_sync_pending_seconds": "0+60x200"},
    "TroupeCommitsAreSlow": slow_histogram("troupe_raft_commit_duration_seconds"),
    "TroupeClockIsOff": {"troupe_raft_clock_offset_seconds": "-3+0x200"},
    "TroupeMemoryIsFull": {"troupe_memory_full": "1x200"},
    "TroupeClientsNearLimit": {"troupe_connected_clients": "95x200", "troupe_max_clients": "100x200"},
    "TroupeCertificateExpires": {"troupe_tls_certificate_expiry_timestamp_seconds": "500000x200"},
    "TroupeImportLasts": {"troupe_importing": "1x200"},
    "TroupeBackupIsOld": {"troupe_last_backup_timestamp_seconds": "-100000+0x200"},
}

# One data group fires these by itself.
FIRING_IN_GROUP = {
    "TroupeLeaderChangesOften": {'troupe_group_leader_changes_total{group="2"}': "0+1x200"},
    "TroupeCommitsAreSlow": slow_histogram("troupe_group_commit_duration_seconds", 'job="troupe",group="2"'),
}


class Metrics(NodesTest):
    def test_promtool_accepts_the_metrics_of_every_role_and_they_show_no_data(self):
        nodes = self.plan(3)
        nodes[0].start()
        promtool("check", "metrics", text=eventually(lambda: nodes[0].expect("/metrics", 200)).text)
        for node in nodes[1:]:
            node.start()
        for node in nodes:
            node.await_ready()
            node.call("SET", "SECRETKEY", "SECRETVALUE")
            for words in ["SECRETCOMMAND"], ["EVAL", "return redis.error_reply(redis.call('GET', KEYS[1]) .. ' x')", 1,
                                             "SECRETKEY"]:
                self.assertRaises(redis.ResponseError, node.call, *words)
            response = node.expect("/metrics", 200, 'troupe_error_replies_total{code="other"} 1\n')
            self.assertIn("version=0.0.4", response.headers["Content-Type"])
            self.assertNotIn("SECRET", response.text.upper())
            promtool("check", "metrics", text=response.text)

    def test_metrics_count_what_happened_and_agree_with_info(self):
        node, = self.cluster(1, "--max-memory", "1GiB", "--script-timeout", "20ms")
        before = node.metrics()
        self.assertNotIn("troupe_last_backup_age_seconds", before)
        for number in range(20):
            node.call("SET", f"key{number}", "value", *(["EX", 1000] if number < 5 else []))
        self.assertRaises(redis.ResponseError, node.call, "EVAL", "while true do end", 0)
        eventually(lambda: self.assertEqual(node.metrics()["troupe_script_limits_total"], 1))
        troupe("backup", "--at", f"127.0.0.1:{node.client_port}", self.directory / "dump.rdb")
        info = dict(line.split(":", 1) for line in node.call("INFO").splitlines() if ":" in line)
        after = node.metrics()

        self.assertEqual(after['troupe_command_calls_total{command="set"}'], 20)
        self.assertEqual((after["troupe_keys"], after["troupe_expiring_keys"]), (20, 5))
        self.assertLess(after["troupe_last_backup_age_seconds"], 10 * PATIENCE)
        for name in "troupe_disk_sync_duration_seconds", "troupe_raft_commit_duration_seconds":
            self.assertGreaterEqual(after[name + "_count"] - before[name + "_count"], 20)
            self.assertGreater(after[name + "_sum"], before[name + "_sum"])
            buckets = [value for key, value in after.items() if key.startswith(name + "_bucket")]
            self.assertEqual(buckets, sorted(buckets))
            self.assertEqual(buckets[-1], after[name + "_count"])
        for name, field in [("raft_term", "raft_current_term"), ("memory_max_bytes", "maxmemory"),
                            ("connections_received_total", "total_connections_received"),
                            ("last_backup_timestamp_seconds", "last_backup_time")]:
            self.assertGreater(float(info[field]), 0, field)
            self.assertEqual(after["troupe_" + name], float(info[field]), name)

    def test_a_sharded_cluster_shows_its_groups_and_their_moves(self):
        nodes = self.cluster(3, "--sharded")
        troupe("shard", "move", "0", "2", "--at", f"127.0.0.1:{nodes[0].client_port}")
        promtool("check", "metrics", text=nodes[0].expect("/metrics", 200).text)
        metrics = nodes[0].metrics()
        self.assertEqual([metrics[f'troupe_group_shards{{group="{group}"}}'] for group in (1, 2, 3)], [85, 86, 85])
        self.assertEqual((metrics["troupe_shards_held"], metrics["troupe_shards_to_move"]), (256, 0))

        for number in range(60):
            eventually(lambda: nodes[0].call("SET", f"key{number}", "x" * 1000))
            eventually(lambda: nodes[0].call("GET", f"key{number}"))

        def total(name, of=nodes):
            return sum(value for node in of for key, value in node.metrics().items()
                       if key.split("{")[0] == "troupe_" + name)
        for name in ("raft_commit_duration_seconds_count", "group_commit_duration_seconds_count",
                     "group_commands_total", "group_queries_total"):
            eventually(lambda: self.assertGreaterEqual(total(name), 60, name))
        eventually(lambda: self.assertEqual(total("group_keys", nodes[:1]), 60))
        eventually(lambda: self.assertGreater(total("group_bytes", nodes[:1]), 60_000))
        eventually(lambda: self.assertEqual(total("shards_down"), 0))
        nodes[1].kill()
        nodes[2].kill()
        eventually(lambda: self.assertEqual(nodes[0].metrics()['troupe_group_has_leader{group="1"}'], 0))
        eventually(lambda: self.assertEqual(nodes[0].metrics()["troupe_shards_down"], 256))

    def test_the_manual_lists_every_metric_and_alert_and_the_rules_use_no_other_metric(self):
        node, = self.cluster(1)
        served = set(re.findall(r"^# TYPE troupe_(\w+)", node.expect("/metrics", 200).text, re.M))
        tables = MANUAL.read_text().split("## Metrics")[1].split("\n## ")[0]
        listed = {name for cell in re.findall(r"^\| (`[^|]*)\|", tables, re.M) for name in re.findall(r"`(\w+)", cell)}
        self.assertEqual(listed, served)
        queries = RULES.read_text() + DASHBOARD.read_text()
        used = {name.removesuffix("_bucket") for name in re.findall(r"troupe_(\w+)", queries)}
        self.assertEqual(used - served, set())
        self.assertEqual(set(re.findall(r"`(Troupe[A-Z]\w+)`", MANUAL.read_text())), FIRING.keys())

    def test_each_alert_fires_for_its_cause(self):
        promtool("check", "rules", "--lint-fatal", RULES)
        self.assertEqual(set(re.findall(r"alert: (\w+)", RULES.read_text())), FIRING.keys())
        cases = [{"interval": "1m",
                  "input_series": [{"series": name, "values": values} for name, values in series.items()],
                  "promql_expr_test": [{"expr": 'count by (alertname) (ALERTS{alertstate="firing"})', "eval_time": "2h",
                                        "exp_samples": [{"labels": f'{{alertname="{alert}"}}', "value": 1}]}]}
                 for alert, series in [*FIRING.items(), *FIRING_IN_GROUP.items()]]
        file = self.directory / "cases.yml"
        file.write_text(json.dumps({"rule_files": [str(RULES)], "tests": cases}))
        promtool("test", "rules", file)

    def start_prometheus(self, nodes):
        """Returns a function that runs a query."""
        config = self.directory / "prometheus.yml"
        config.write_text(json.dumps({
            "global": {"scrape_interval": "1s", "evaluation_interval": "1s"}, "rule_files": [str(RULES)],
            "scrape_configs": [{"job_name": "troupe", "basic_auth": {"username": "prometheus", "password": "scrape"},
                                "static_configs": [{"targets": [f"127.0.0.1:{node.http_port}" for node in nodes]}]}]}))
        port = free_port()
        server = subprocess.Popen(["prometheus", f"--config.file={config}", f"--web.listen-address=127.0.0.1:{port}",
                                   f"--storage.tsdb.path={self.directory / 'tsdb'}", "--log.level=warn"])
        self.addCleanup(server.wait)
        self.addCleanup(server.kill)

        def query(expression):
            response = get(port, "/api/v1/query?query=" + urllib.parse.quote(expression))
            self.assertEqual(response.status, 200, (expression, response.text))
            return json.loads(response.text)["data"]["result"]
        return query

    def test_every_query_of_the_dashboard_has_data_and_a_lost_quorum_alerts(self):
        nodes = self.cluster(3)
        nodes[0].call("ACL", "SETUSER", "prometheus", "on", ">scrape", "+info")
        troupe("backup", "--at", f"127.0.0.1:{nodes[0].client_port}", self.directory / "dump.rdb")
        query = self.start_prometheus(nodes)

        def has_data(expression):
            nodes[1].call("INCR", "visits")
            nodes[1].call("GET", "visits")
            self.assertRaises(redis.ResponseError, nodes[1].call, "LPOP", "visits")
            values = [series["value"][1] for series in query(expression)]
            self.assertTrue(values and "NaN" not in values, (expression, values))
        panels = json.loads(DASHBOARD.read_text())["panels"]
        self.assertGreater(len(panels), 10)
        for target in [target for panel in panels for target in panel["targets"]]:
            expression = target["expr"].replace("$job", "troupe").replace("$__rate_interval", "1m")
            eventually(lambda: has_data(expression))
            for label in re.findall(r"{{(\w+)}}", target.get("legendFormat", "")):
                self.assertIn(label, query(expression)[0]["metric"], expression)

        def alerts():
            return {series["metric"]["alertname"] for series in query("ALERTS")}
        outage = {"TroupeNodeIsDown", "TroupeHasNoLeader", "TroupeLinkIsDown"}
        eventually(lambda: self.assertFalse(alerts() & (outage | {"TroupeBackupIsOld", "TroupeDiskIsFull"})))
        nodes[1].kill()
        nodes[2].kill()
        eventually(lambda: self.assertLessEqual(outage, alerts()))


if __name__ == "__main__":
    unittest.main()
