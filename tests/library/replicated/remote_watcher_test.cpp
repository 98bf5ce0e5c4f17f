// Watchers and receivers of effects that lose their connection, or end.
#include "tests/library/replicated/nodes.hpp"
#include "troupe/replicated.hpp"

#include <caf/io/middleman.hpp>
#include <netinet/in.h>
#include <sys/socket.h>

namespace troupe::library::remote_watcher_test {

struct bell {
  using messages = tags<tag<"ring", int>>;
  using effects = tags<tag<"rung", int>>;
  int handle(int tone, handler_context<bell>& with) { return with.emit(tone), ++rings; }
  friend auto inspect(auto& f, bell& x) { return f(x.rings); }
  int rings = 0;
};

struct networked_config : quiet_config {
  networked_config() { compat::load<caf::io::middleman>(*this); }
};

/// Breaks this process's connection to its own `port`.
void break_connection_to(std::uint16_t port) {
  for (int socket = 0; socket < 1024; ++socket) {
    sockaddr_in other{};
    socklen_t size = sizeof other;
    if (::getpeername(socket, reinterpret_cast<sockaddr*>(&other), &size) == 0 && other.sin_family == AF_INET
        && ntohs(other.sin_port) == port)
      ::shutdown(socket, SHUT_RDWR);
  }
}

TEST_CASE("A remote watcher that monitors its sender learns of a broken connection, and a new watch names the gap") {
  networked_config host_config;
  networked_config client_config;
  caf::actor_system host{host_config};
  caf::actor_system client{client_config};
  const scratch_directory disk;
  replicated<bell> replica{host, config_of(0, free_addresses(1), disk)};
  replica.deliver_effects(
      host.spawn([]() -> effect_receiver_of<bell>::behavior_type { return {[](std::uint64_t, int) {}}; }));
  auto call = caf::make_function_view(replica.actor());

  const caf::scoped_actor watcher{client};
  const auto port = client.middleman().publish(caf::actor{watcher}, 0, "127.0.0.1");
  REQUIRE(static_cast<bool>(port));
  const auto watch = [&] {
    const auto proxy = host.middleman().remote_actor("127.0.0.1", *port);
    REQUIRE(static_cast<bool>(proxy));
    replica.watch_effects(caf::actor_cast<effect_watcher_of<bell>>(*proxy));
  };
  const auto next = [&] {
    std::string text = "nothing";
    watcher->receive([&](std::uint64_t id, int) { text = "effect " + std::to_string(id); },
                     [&](std::uint64_t id, effects_missed) {
                       watcher->monitor(watcher->current_sender());
                       text = "missed " + std::to_string(id);
                     },
                     [&](const caf::down_msg&) { text = "down"; }, caf::after(patience) >> [] {});
    return text;
  };
  watch();
  CHECK(next() == "missed 0");
  REQUIRE(static_cast<bool>(call(1)));
  CHECK(next() == "effect 1");

  const caf::scoped_actor at_host{host};
  at_host->monitor(*host.middleman().remote_actor("127.0.0.1", *port));
  break_connection_to(*port);
  CHECK(next() == "down");
  at_host->receive([](const caf::down_msg&) {});
  REQUIRE(static_cast<bool>(call(2)));
  watch();
  auto first = next();
  if (first == "missed 1") // The relay had not fetched the second effect yet.
    first = next();
  CHECK((first == "missed 2" || first == "effect 2"));
  REQUIRE(static_cast<bool>(call(3)));
  CHECK(next() == "effect 3");
}

TEST_CASE("The end of a client that is linked to a node's port, courier or relay ends none of them") {
  auto reason = caf::exit_reason::unknown;
  SUBCASE("an error") {}
  SUBCASE("a kill") {
    reason = caf::exit_reason::kill;
  }
  nodes_of<replicated<bell>> one{1};
  auto& replica = one.start(0);
  const auto link_to_sender = [reason, port = replica.actor()](caf::event_based_actor* self) -> caf::behavior {
    return {[](std::uint64_t, effects_missed) {},
            [=](std::uint64_t, int) {
              self->link_to(self->current_sender());
              self->link_to(port);
              self->quit(reason);
            }};
  };
  const std::vector linked{one.system.spawn(link_to_sender), one.system.spawn(link_to_sender)};
  replica.deliver_effects(caf::actor_cast<effect_receiver_of<bell>>(linked[0]));
  replica.watch_effects(caf::actor_cast<effect_watcher_of<bell>>(linked[1]));
  auto call = caf::make_function_view(replica.actor());
  for (const auto& each : linked)
    CHECK(eventually([&] { return call(1) && each->getf(caf::abstract_actor::is_terminated_flag); }));
  const caf::scoped_actor receiver{one.system};
  replica.deliver_effects(caf::actor_cast<effect_receiver_of<bell>>(receiver));
  replica.watch_effects(caf::actor_cast<effect_watcher_of<bell>>(one.test));
  REQUIRE(static_cast<bool>(call(2)));
  receiver->receive([](std::uint64_t, int) {}, caf::after(patience) >> [] { FAIL("the courier has ended"); });
  one.test->receive([](std::uint64_t, effects_missed) {}, caf::after(patience) >> [] { FAIL("the relay has ended"); });

  nodes_of plain{1};
  auto& node = plain.start(0, std::make_shared<counter>());
  caf::anon_send_exit(port_of(node), reason);
  CHECK(node.submit("1").get().is_answered());
}

TEST_CASE("A linked client ends with the replicated actor, and a stray message ends neither") {
  nodes_of<replicated<bell>> one{1};
  const auto port = caf::actor_cast<caf::actor>(one.start(0).actor());
  one.test->send(port, "stray");
  one.test->request(port, patience, "stray")
      .receive([] { FAIL("it has taken a stray request"); },
               [](const caf::error& why) { CHECK(why == caf::sec::unexpected_message); });
  CHECK(one.test->mailbox().empty());
  CHECK(static_cast<bool>(caf::make_function_view(one[0].actor())(1)));

  one.test->link_to(port);
  one[0].stop();
  CHECK(next_message<caf::exit_msg>(one.test).source == port.address());
}

} // namespace troupe::library::remote_watcher_test
