// The command that `troupe member add` prints for the new node, and its warning about a lone founder.
#include "app/cli/members/next_steps.hpp"

#include "actors/support/shell_word.hpp"

#include <doctest/doctest.h>

namespace troupe {

namespace {

/// Node 1 has founded the cluster alone, and node 2 is invited.
membership founder_and_invited(const std::string& host) {
  return {7,
          2,
          {{peer_id{1}, {.address = host + ":1", .votes = true}}, {peer_id{2}, {.address = host + ":2", .since = 2}}}};
}

} // namespace

TEST_CASE("The command for a new node has the flags without which it would not start or join") {
  member_settings add;
  add.id = 2;
  endpoint at{"127.0.0.1", 7001};
  const auto start_command = [&](const member_settings& settings, member_setup asked, const membership& members) {
    asked.client = at;
    return troupe::start_command(settings, asked, members);
  };
  const auto local = founder_and_invited("127.0.0.1");
  const auto remote = founder_and_invited("10.0.0.1");
  const std::string usual = "--ticket FILE --client HOST:PORT --data DIR";
  const std::string certificates = " --tls-cert CERT --tls-key KEY";
  const peer_id one{1};
  CHECK(start_command(add, {one}, local) == "troupe node --join 127.0.0.1:7001 " + usual);
  CHECK(start_command(add, {one}, remote) == "troupe node " + usual + " --insecure");
  CHECK(start_command(add, {one, "require", "require", true}, local)
        == "troupe node " + usual + certificates + " --tls-ca CA --tls-auth-clients");
  CHECK(start_command(add, {one, "allow", "allow"}, remote)
        == "troupe node " + usual + certificates + " --tls-ca CA --tls allow --insecure");
  CHECK(start_command(add, {one, "off", "require"}, remote)
        == "troupe node " + usual + certificates + " --tls off --tls-clients require --insecure");
  at = {"10.0.0.1", 7001};
  add.ticket_file = "my ticket";
  add.access.password = "hush";
  CHECK(start_command(add, {one, "require", "off"}, remote)
        == "troupe node --join 10.0.0.1:7001 --ticket 'my ticket' --client HOST:PORT --data DIR" + certificates
            + " --tls-ca CA --tls-clients off --password-file PASSWORD_FILE");
}

TEST_CASE("A lone founder gets a warning if it lists only itself, and a note if that is unknown") {
  auto members = founder_and_invited("a");
  const peer_id one{1};
  const peer_id two{2};
  const auto warning = lone_founder_warning({.id = one, .peers = std::set{one}}, members);
  CHECK(warning.starts_with("warning: node 1 was started with only itself in --peers"));
  CHECK(warning.ends_with("--peers 1=a:1,2=a:2\n"));
  CHECK(lone_founder_warning({.id = one, .peers = std::set{one, two}}, members).empty());
  CHECK(lone_founder_warning({one}, members).starts_with("note: node 1 may still"));
  CHECK(lone_founder_warning({.id = two, .peers = std::set<peer_id>{}}, members).starts_with("note: node 1 may still"));
  members.members.at(two).since = 0;
  CHECK(lone_founder_warning({two}, members).empty());
}

TEST_CASE("A path in a printed command is one word for the shell, and has no control characters") {
  CHECK(shell_word("/etc/troupe/node-1.crt") == "/etc/troupe/node-1.crt");
  CHECK(shell_word("") == "''");
  CHECK(shell_word("[::1]:7001") == "'[::1]:7001'");
  CHECK(shell_word("Ann's $HOME") == R"('Ann'\''s $HOME')");
  CHECK(shell_word("a\nb") == R"('a'$'\x0a''b')");
}

} // namespace troupe
