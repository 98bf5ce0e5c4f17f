// `troupe::connect` between two actor systems of this process.
#include "troupe/connect.hpp"

#include "actors/loop/stray_messages.hpp"
#include "messages/handle_protocol.hpp"
#include "tests/library/nodes.hpp"

#include <limits>

namespace troupe::library::connect_test {

/// Version 2 brings `double`.
struct shelf {
  using version = state_version<2>;
  using messages = tags<tag<"put", std::string>, tag<"get", caf::get_atom>, tag<"wait", int>,
                        tag<"watch", caf::put_atom>, tag<"echo", double, 2>>;
  using timers = tags<tag<"down", monitor_down>>;

  caf::expected<void> handle(const std::string& more) {
    if (more.empty())
      return compat::make_error(7, "shelf", "nothing to put");
    text += more;
    return {};
  }
  [[nodiscard]] std::string handle(caf::get_atom) const { return text; }
  int handle(int milliseconds) { return std::this_thread::sleep_for(milliseconds * 1ms), text += 'w', 0; }
  bool handle(caf::put_atom, handler_context<shelf>& with) { return !with.monitor(std::to_string(text.size()), 1h); }
  double handle(double number) { return text += 'e', number; }
  void handle(const monitor_down& m) { text += '<' + m.text + '>'; }
  friend auto inspect(auto& f, shelf& x) { return f(x.text); }

  std::string text;
};

using shelf_actor = replicated<shelf>::actor_type;

struct two_systems {
  void start(const std::function<void(node_config&)>& adjust = [](node_config&) {}) {
    auto config = config_of(0, free_addresses(1), disk);
    adjust(config);
    addresses = {publish(replica.emplace(host, config).actor())};
  }
  std::string publish(const auto& actor) {
    const auto port = host.middleman().publish(actor, 0, "127.0.0.1");
    REQUIRE(static_cast<bool>(port));
    return "localhost:" + std::to_string(*port);
  }
  template <class Reply>
  caf::expected<Reply> ask(const auto& to, const auto& request) {
    caf::expected<Reply> result{caf::make_error(caf::sec::invalid_argument)};
    self->request(to, patience, request)
        .receive([&](const Reply& reply) { result = reply; }, [&](const caf::error& why) { result = why; });
    return result;
  }
  std::string error_of(const auto& to, const auto& request, const auto& then) {
    caf::error failure;
    self->request(to, patience, request).receive(then, [&](const caf::error& why) { failure = why; });
    return failure ? (may_have_run(failure) ? "maybe: " : "not run: ") + compat::render(client, failure) : "";
  }

  scratch_directory disk;
  node_system<caf::io::middleman> host;
  std::optional<replicated<shelf>> replica;
  node_system<caf::io::middleman> client;
  caf::scoped_actor self{client};
  std::vector<std::string> addresses;
};

TEST_CASE_FIXTURE(two_systems,
                  "A handle from connect replies as the replicated actor does, and keeps a sender's order") {
  start();
  const auto handle = connect<shelf_actor>(client, addresses);
  std::string expected;
  for (int i = 0; i < 5000; ++i) {
    expected += std::to_string(i);
    self->send(handle, std::to_string(i));
  }
  CHECK(ask<std::string>(handle, caf::get_atom_v) == expected);
  CHECK(error_of(handle, std::string{"x"}, [] {}) == "");
  caf::error failure;
  self->request(handle, patience, std::string{}).receive([] {}, [&](const caf::error& why) { failure = why; });
  CHECK(compat::category_of(failure) == "shelf");
  CHECK(failure.context().get_as<std::string>(0) == "nothing to put");
  CHECK(ask<double>(handle, std::numeric_limits<double>::infinity()) == std::numeric_limits<double>::infinity());
  CHECK(error_of(caf::actor_cast<caf::actor>(handle), 1.5F, [] {}).contains("unexpected_message"));
}

TEST_CASE_FIXTURE(two_systems, "A handle finishes what was sent before its end, and its monitors watch single actors") {
  start();
  const auto direct = [&] { return *caf::make_function_view(replica->actor())(caf::get_atom_v); };
  std::string expected = "a";
  {
    const auto handle = connect<shelf_actor>(client, addresses);
    CHECK(ask<bool>(handle, caf::put_atom_v) == true);
    self->send(handle, std::string{"a"});
    for (int round = 0; round < 20; ++round) { // An exit follows the actor's last command.
      {
        const caf::scoped_actor brief{client};
        CHECK(ask<std::string>(handle, caf::get_atom_v) == expected);
        brief->request(handle, patience, caf::put_atom_v).receive([](bool) {}, [](const caf::error&) {});
        brief->send(handle, std::string{"done"});
      }
      expected += "done<normal>";
      REQUIRE(eventually([&] { return direct().size() == expected.size(); }));
    }
    caf::anon_send(handle, std::string{"b"});
  }
  CHECK(eventually([&] { return direct() == expected + "b<its handle has ended>"; }));
}

TEST_CASE_FIXTURE(two_systems, "A handle waits for slow commands while they finish, and each runs once") {
  start();
  const auto handle = connect<shelf_actor>(client, addresses);
  for (const auto milliseconds : {3000, 1500, 1500})
    caf::anon_send(handle, milliseconds);
  CHECK(ask<int>(handle, 0) == 0);
  CHECK(ask<std::string>(handle, caf::get_atom_v) == "wwww");
}

TEST_CASE_FIXTURE(two_systems, "The version gate refuses a handle's command, and blocks no later one") {
  start([](node_config& config) { config.max_program_version = 1; });
  const auto handle = connect<shelf_actor>(client, addresses);
  for (const auto* letter : {"a", "b", "c"}) {
    self->send(handle, std::string{letter});
    caf::anon_send(handle, 1.0);
  }
  const auto words = error_of(handle, 1.0, [](double) {});
  CHECK(words.starts_with("not run"));
  CHECK(words.contains("needs program version 2"));
  CHECK(ask<std::string>(handle, caf::get_atom_v) == "abc");
}

TEST_CASE_FIXTURE(two_systems, "A host keeps a handle's bytes out of the log unless they are a client's command") {
  start();
  REQUIRE(error_of(connect<shelf_actor>(client, addresses), std::string{"x"}, [] {}) == "");
  const auto put = replicated_machine<shelf>::encode(std::string{"text"});
  const caf::scoped_actor other{host};
  for (const auto& content : {put.substr(0, put.size() - 1), replicated_machine<shelf>{}.encode_down({}),
                              replicated_machine<shelf>::encode(caf::get_atom_v), std::string{}}) {
    std::string bytes;
    add_request(bytes, 1, {session_step::command, 1, 1, 1, 1, content});
    other->send(caf::actor_cast<caf::actor>(replica->actor()), handle_protocol, bytes);
    other->receive([&](std::uint64_t, const std::string& reply) { bytes = reply; }, caf::after(patience) >> [] {});
    CHECK(std::get<std::vector<host_answer>>(decode_handle_message(bytes)).at(0).refused == refusal::not_ready);
  }
}

TEST_CASE_FIXTURE(two_systems, "A handle names why no host takes a request, and that it has not run") {
  start();
  const auto put = [&](const std::vector<std::string>& at, duration timeout = 1h) {
    return error_of(connect<shelf_actor>(client, at, {timeout}), std::string{"x"}, [] {});
  };
  const auto dead = free_addresses(1);
  const auto unreached = put(dead, 300ms);
  CHECK(unreached.starts_with("not run"));
  CHECK(unreached.contains(dead[0]));

  const auto old_host = host.spawn([](caf::event_based_actor* actor) -> caf::behavior { // As a port of release 0.8.
    actor->set_default_handler(drop_stray_message);
    return {[](const std::string&) {}};
  });
  const auto old_address = publish(old_host);
  const auto refused = put({old_address, dead[0]});
  CHECK(refused.starts_with("not run"));
  CHECK(refused.contains("feature level 7"));
  CHECK(put({old_address, addresses[0]}) == "");
  caf::anon_send_exit(old_host, caf::exit_reason::user_shutdown);

  using other = caf::typed_actor<reacts_to<float>>;
  CHECK(error_of(connect<other>(client, addresses), 1.0F, [] {}).contains("none of this handle's requests"));
  const auto newer = connect<other::extend<reacts_to<std::string>>>(client, addresses);
  CHECK(error_of(newer, 1.0F, [] {}).contains("no host's program has"));
  CHECK(error_of(newer, std::string{"x"}, [] {}) == "");

  for (const auto& bad : std::vector<std::vector<std::string>>{{}, {"localhost"}, {"localhost:0"}, {"::1:7601"}})
    CHECK_THROWS_AS(put(bad), std::invalid_argument);
  CHECK_THROWS_AS(put(addresses, 0s), std::invalid_argument);
  node_system<> without_middleman;
  CHECK_THROWS_AS(static_cast<void>(connect<shelf_actor>(without_middleman, addresses)), std::invalid_argument);
}

} // namespace troupe::library::connect_test
