"""What sets a password or ends a login holds at every node, and `troupe status` names the nodes that differ."""
import json
import signal
import unittest

import redis

from ports import free_port
from servers import NEWEST_LEVEL, PATIENCE, PROGRAM, Case, Server, wait_for


def connect(node, *login):
    """Returns a function that sends a command on one connection. An error comes as text, and so does its end."""
    line = redis.Connection("127.0.0.1", node.port, socket_timeout=PATIENCE, decode_responses=True)
    line.connect()

    def ask(*words):
        try:
            line.send_command(*words, check_health=False)
            return line.read_response()
        except redis.AuthenticationError:
            return "no login"
        except redis.ResponseError as error:
            return str(error)
        except redis.ConnectionError:
            return "closed"
    if login and ask("AUTH", *login) != "OK":
        return lambda *words: "no login"
    return ask


def reads(nodes, *login):
    return [connect(each, *login)("GET", "k") for each in nodes]


def serving(case, size, *settings, level=NEWEST_LEVEL, **access):
    nodes = case.cluster(size, *settings, level=level, **access)
    wait_for(lambda: nodes[0]("SET", "k", "v"), "a write")
    return nodes


def password_file(case, password, name="password"):
    (case.folder / name).write_text(password + "\n")
    (case.folder / name).chmod(0o600)
    return "--password-file", name


def restart(node, *login, add=(), without=()):
    node.kill()
    node.arguments = [each for each in node.arguments if each not in without] + list(add)
    node.start()
    wait_for(lambda: reads([node], *login) == ["v"], "the node")


def problems(case, node, *flags):
    """Returns the texts and remedies by code."""
    output = case.troupe("status", "--at", node.address, "--output", "json", *flags).require_end(0)
    return {each["code"]: f"{each['text']}; {each['remedy']}" for each in json.loads(output)["problems"]}


def join(case, member, number, *flags, access=(), add="add"):
    """Starts a new member."""
    port = free_port()
    address = member.name_newcomer() if number == 2 else f"127.0.0.1:{free_port()}"
    case.troupe("member", add, number, address, "--at", member.address, "--ticket", f"ticket-{port}",
                *access).require_end(0)
    return Server(case, port, [PROGRAM, "node", "--ticket", f"ticket-{port}", "--client", f"127.0.0.1:{port}", "--data",
                               f"data-{port}", "--segment-size", "1MiB", "--election-timeout", "1500ms..3000ms",
                               "--client-deadline", "60s", *flags], {})


class NewPassword(Case):
    def check_all_nodes(self, nodes):
        admin = connect(nodes[0])
        self.assertIn("failed", admin("CONFIG", "SET", "requirepass", "first-word", "timeout", "x"))
        self.assertEqual(reads(nodes), ["v"] * 3)
        self.assertEqual(admin("CONFIG", "SET", "timeout", 500, "REQUIREPASS", "first-word"), "OK")
        self.assertEqual(reads(nodes) + reads(nodes, "first-word"), ["no login"] * 3 + ["v"] * 3)
        self.assertEqual(admin("CONFIG", "GET", "requirepass", "timeout")[1::2], ["first-word", "500"])

        other = connect(nodes[1], "first-word")
        for words in ["MULTI"], ["INCR", "n"], ["CONFIG", "SET", "requirepass", "second-word"], ["INCR", "n"]:
            other(*words)
        self.assertEqual(other("EXEC"), [1, "OK", 2])
        self.assertEqual(reads(nodes, "first-word") + reads(nodes, "second-word"), ["no login"] * 3 + ["v"] * 3)
        self.assertEqual(admin("CONFIG", "GET", "requirepass"), ["requirepass", ""])
        restart(nodes[1], "second-word")
        self.assertEqual(reads(nodes), ["no login"] * 3)

        last = connect(nodes[2], "second-word")
        self.assertIn("cannot show", last("CONFIG", "SET", *last("CONFIG", "GET", "requirepass")))
        self.assertEqual(reads(nodes), ["no login"] * 3)
        self.assertEqual([last("CONFIG", "SET", "requirepass", each) for each in ("second-word", "")], ["OK", "OK"])
        self.assertEqual(reads(nodes), ["v"] * 3)
        self.assertNotRegex("".join(each.output() for each in nodes), "first-word|second-word")

    def test_config_set_changes_all_nodes(self):
        self.check_all_nodes(serving(self, 3))

    def test_with_shards(self):
        self.check_all_nodes(serving(self, 3, "--sharded"))

    def test_at_feature_level_6(self):
        self.check_all_nodes(serving(self, 3, level=6))

    def test_a_member_that_is_down_gets_it_and_no_quorum_changes_nothing(self):
        first, second, third = serving(self, 3, "--client-deadline", "3s")
        third.kill()
        wait_for(lambda: first("SET", "k", "v"), "a leader")
        admin = connect(first)
        self.assertEqual(admin("CONFIG", "SET", "requirepass", "word"), "OK")
        restart(third, "word")
        self.assertEqual(reads([third]), ["no login"])
        second.kill()
        third.kill()
        self.assertRegex(admin("CONFIG", "SET", "timeout", 500, "requirepass", "other"), "^(CLUSTERDOWN|UNCERTAIN)")
        self.assertEqual(admin("CONFIG", "GET", "timeout"), ["timeout", "0"])

    def test_an_empty_value_opens_only_a_lone_node_that_has_its_own_password(self):
        flags = password_file(self, "own")
        nodes = serving(self, 2, *flags, password="own")
        self.assertIn("started with a password", connect(nodes[0], "own")("CONFIG", "SET", "requirepass", ""))
        self.assertEqual(reads(nodes), ["no login"] * 2)
        nodes = serving(self, 1, *flags, password="own")
        self.assertEqual(connect(nodes[0], "own")("CONFIG", "SET", "requirepass", ""), "OK")
        self.assertEqual(reads(nodes), ["v"])


class EndedLogins(Case):
    def check_all_nodes(self, nodes):
        admin = connect(nodes[0])
        self.assertEqual(admin("ACL", "SETUSER", "app", "on", ">word", "~*", "+@all"), "OK")
        apps, others = [connect(each, "app", "word") for each in nodes], [connect(each) for each in nodes]
        self.assertEqual([each("GET", "k") for each in apps + others], ["v"] * 6)
        self.assertEqual(admin("CLIENT", "KILL", "USER", "app"), 1)
        self.assertEqual([each("GET", "k") for each in apps + others], ["closed"] * 3 + ["v"] * 3)
        self.assertEqual(reads(nodes, "app", "word"), ["v"] * 3)

        for words in ["MULTI"], ["INCR", "n"], ["CLIENT", "KILL", "USER", "default"], ["INCR", "n"]:
            admin(*words)
        self.assertEqual(admin("EXEC")[::2], [1, 2])
        self.assertEqual([each("GET", "k") for each in [admin, *others]], ["v"] + ["closed"] * 3)
        self.assertIsInstance(connect(nodes[1])("CLIENT", "KILL", "USER", "default"), int)
        self.assertEqual(admin("GET", "k"), "closed")
        admin = connect(nodes[0])
        self.assertIsInstance(admin("CLIENT", "KILL", "USER", "default", "SKIPME", "no"), int)
        self.assertEqual(admin("GET", "k"), "closed")

    def test_client_kill_user_reaches_all_nodes(self):
        self.check_all_nodes(serving(self, 3))

    def test_with_shards(self):
        self.check_all_nodes(serving(self, 3, "--sharded"))

    def test_a_frozen_node_ends_them_before_their_next_command(self):
        nodes = serving(self, 3)
        frozen = next(each for each in nodes if each.info("raft_role") != "leader")
        victim = connect(frozen)
        self.assertEqual(victim("GET", "k"), "v")
        frozen.child.send_signal(signal.SIGSTOP)
        admin = connect(next(each for each in nodes if each is not frozen))
        self.assertIsInstance(admin("CLIENT", "KILL", "USER", "default"), int)
        frozen.child.send_signal(signal.SIGCONT)
        self.assertEqual(victim("GET", "k"), "closed")

    def test_an_old_kill_spares_the_first_clients_of_a_restarted_node(self):
        flags = password_file(self, "own")
        nodes = serving(self, 2, *flags, password="own")
        self.assertIsInstance(connect(nodes[0], "own")("CLIENT", "KILL", "USER", "default"), int)
        for each in nodes:
            each.kill()
        nodes[0].start()
        early = wait_for(lambda: (ask := connect(nodes[0], "own"))("PING") == "PONG" and ask, "the node")
        nodes[1].start()
        self.assertEqual(early("GET", "k"), "v")

    def test_below_level_7_it_ends_those_of_one_node_and_replies_with_an_error(self):
        nodes = serving(self, 2, level=6)
        near, far = map(connect, nodes)
        self.assertEqual([near("GET", "k"), far("GET", "k")], ["v", "v"])
        self.assertIn("from feature level 7", connect(nodes[0])("CLIENT", "KILL", "USER", "default"))
        self.assertEqual([near("GET", "k"), far("GET", "k")], ["closed", "v"])
        [lone] = serving(self, 1, level=6)
        self.assertEqual(connect(lone)("CLIENT", "KILL", "USER", "default"), 1)


class NewMember(Case):
    def test_with_join_it_refuses_before_it_uses_its_ticket(self):
        flags = password_file(self, "own")
        [first] = serving(self, 1, *flags, password="own")
        new = join(self, first, 2, "--join", first.address, access=flags)
        new.require_end(1, "without a login", "--password-file")
        self.assertIn("not_joined", problems(self, first, *flags))
        restart(new, "own", add=flags)

    def test_it_refuses_at_each_start_until_it_has_served(self):
        flags = password_file(self, "own")
        nodes = serving(self, 3, *flags, password="own")
        new = join(self, nodes[0], 4, access=flags)
        for start in 1, 2:
            def has_ended():
                is_over = new.child.poll() is not None
                self.assertTrue(is_over or reads([new]) != ["v"])
                return is_over
            wait_for(has_ended, "its end")
            self.assertEqual(new.require_end(1).count("troupe node: this new member"), start)
            new.start()
        restart(new, "own", add=flags)
        wait_for(lambda: not (self.folder / f"data-{new.port}" / "joining").exists(), "its first service")
        restart(new, without=flags)

    def test_it_keeps_voting_if_the_quorum_needs_it(self):
        flags = password_file(self, "own")
        [first] = serving(self, 1, *flags, password="own")
        new = join(self, first, 2, access=flags)
        new.wait_for_line("event=login_missing")
        for words in ["GET", "k"], ["INFO"], ["SUBSCRIBE", "news"]:
            self.assertRegex(connect(new)(*words), "^DENIED .*--password-file")
        self.troupe("status", "--wait", "--at", first.address, *flags).require_end(0)
        self.assertIn("node 2", wait_for(lambda: problems(self, first, *flags).get("login_missing"), "the problem"))
        self.assertEqual(first("INCR", "n"), 1)

    def test_it_serves_if_default_has_a_password_for_all(self):
        [first] = serving(self, 1)
        first("ACL", "SETUSER", "default", ">word")
        new = join(self, first, 2, "--join", first.address, access=password_file(self, "word"))
        wait_for(lambda: reads([new], "word") == ["v"], "the new member")
        self.assertEqual(reads([new]), ["no login"])

    def test_it_serves_beside_an_open_member_although_one_is_down_and_one_has_a_password(self):
        nodes = serving(self, 3)
        flags = password_file(self, "own")
        restart(nodes[1], "own", add=flags)
        nodes[2].kill()
        wait_for(lambda: nodes[0]("SET", "k", "v"), "a leader")
        new = join(self, nodes[1], 3, "--join", nodes[1].address, access=flags, add="replace")
        new.wait_for_line("ready ")
        self.assertEqual(reads([new]), ["v"])


class PasswordProblems(Case):
    def test_a_rolling_restart_adds_and_removes_a_password_and_status_names_the_open_nodes(self):
        nodes = serving(self, 3)
        flags = password_file(self, "own")

        def await_open(words):
            wait_for(lambda: words in problems(self, nodes[0], *flags).get("open_node", "none"), words)
            self.troupe("status", "--wait", "--at", nodes[0].address, *flags).require_end(0)
        for node, words in zip(nodes, ["at nodes 2 and 3,", "at node 3,", "none"]):
            restart(node, "own", add=flags)
            await_open(words)
        for node, words in (nodes[2], "at node 3,"), (nodes[1], "at nodes 2 and 3,"):
            restart(node, without=flags)
            await_open(words)
        restart(nodes[0], without=flags)
        wait_for(lambda: not problems(self, nodes[0]), "no problems")

    def test_node_and_status_name_a_password_file_without_effect(self):
        command = "CONFIG SET requirepass PASSWORD"
        flags, former = password_file(self, "old-word"), password_file(self, "old-word", "former")
        nodes = serving(self, 3, *flags, password="old-word")
        nodes[0]("ACL", "SETUSER", "default", ">old-word")
        password_file(self, "new-word")
        restart(nodes[1], "old-word")
        nodes[1].wait_for_line("event=password_ignored")
        found = wait_for(lambda: problems(self, nodes[0], *former).get("password_ignored"), "the problem")
        refused = self.troupe("status", "--at", nodes[1].address, *flags).require_end(1, "WRONGPASS")
        self.assertIn("of node 2 ", found)
        for text in found, refused, nodes[1].output():
            self.assertIn(command, text)
            self.assertNotRegex(text, "nopass|old-word|new-word")

        nodes[0](*command.replace("PASSWORD", "new-word").split())
        for each in nodes[0], nodes[2]:
            restart(each, "new-word")
        wait_for(lambda: not problems(self, nodes[0], *flags), "no problems")


if __name__ == "__main__":
    unittest.main()
