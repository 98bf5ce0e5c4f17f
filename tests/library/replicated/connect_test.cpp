// `troupe::connect` between two actor systems of this process.
#include "tests/library/replicated/two_systems.hpp"

#include "actors/connect/host_connection.hpp"
#include "actors/link/socket.hpp"

#include <caf/io/middleman.hpp>

#include <poll.h>
#include <unistd.h>

#include <limits>

namespace troupe::library::connect_test {

namespace {

/// A client that sends any bytes as a handle's message.
class raw_client {
public:
  explicit raw_client(const std::string& address)
      : socket_{begin_connect(numeric_addresses(parse_endpoint(address).value_or(endpoint{})).at(0), {}).value()} {}
  ~raw_client() { ::close(socket_); }
  raw_client(const raw_client&) = delete;
  raw_client& operator=(const raw_client&) = delete;

  std::string ask(const std::string& message) {
    std::vector<char> bytes;
    protocol_.channel().send(link_frame::client_message, message);
    protocol_.channel().fill(bytes, 0);
    await(POLLOUT);
    REQUIRE(::write(socket_, bytes.data(), bytes.size()) == std::ssize(bytes));
    for (std::array<char, 4096> input{};;) {
      await(POLLIN);
      const auto count = ::read(socket_, input.data(), input.size());
      REQUIRE(count > 0);
      if (const auto out = protocol_.step({input.data(), static_cast<std::size_t>(count)}); !out.messages.empty())
        return out.messages.front();
    }
  }

private:
  void await(short event) const {
    pollfd wanted{socket_, event, 0};
    REQUIRE(::poll(&wanted, 1, static_cast<int>(patience / 1ms)) == 1);
  }

  int socket_;
  host_connection protocol_{node_config{}.cluster};
};

} // namespace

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
  const auto whole = replicated_machine<shelf>::encode(std::string{"text"});
  raw_client other{addresses[0]};
  for (const auto& content : {whole.substr(0, whole.size() - 1), replicated_machine<shelf>{}.encode_down({}),
                              replicated_machine<shelf>::encode(caf::get_atom_v), std::string{}}) {
    std::string bytes;
    add_request(bytes, 1, {session_step::command, 1, 1, 1, 1, content});
    bytes = other.ask(bytes);
    CHECK(std::get<std::vector<host_answer>>(decode_handle_message(bytes)).at(0).refused == refusal::not_ready);
  }
}

TEST_CASE_FIXTURE(two_systems, "A handle names why no host takes a request, and that it has not run") {
  start();
  const auto dead = free_addresses(1);
  const auto unreached = put(dead, {}, 300ms);
  CHECK(unreached.starts_with("not run"));
  CHECK(unreached.contains(dead[0]));
  CHECK(put({dead[0], addresses[0]}) == "");

  const auto misnamed = put({addresses[0], dead[0]}, {.cluster = "other"});
  CHECK(misnamed.starts_with("not run"));
  CHECK(misnamed.contains("Correct the address, or connect_options::cluster"));
  CHECK(counts().last_refusal.contains(R"(in the cluster "troupe", and the client wants "other")"));
  CHECK(put({replica->listening_at()}).contains("dial that of config.clients"));

  using other = caf::typed_actor<reacts_to<float>>;
  CHECK(error_of(connect<other>(client, addresses), 1.0F, [] {}).contains("none of this handle's requests"));
  const auto newer = connect<other::extend<reacts_to<std::string>>>(client, addresses);
  CHECK(error_of(newer, 1.0F, [] {}).contains("no host's program has"));
  CHECK(error_of(newer, std::string{"x"}, [] {}) == "");

  for (const auto& bad : std::vector<std::vector<std::string>>{{}, {"localhost"}, {"localhost:0"}, {"::1:7601"}})
    CHECK_THROWS_AS(put(bad), std::invalid_argument);
  CHECK_THROWS_AS(put(addresses, {}, 0s), std::invalid_argument);
  CHECK_THROWS_AS(put(addresses, {.cluster = ""}), std::invalid_argument);
  CHECK_THROWS_AS(put(addresses, {.certificates = {.ca = "ca.crt"}}), std::invalid_argument);
  CHECK_THROWS_AS(put(addresses, {.certificates = {"none.crt", "none.key", "none.ca"}}), tls_error);
  CHECK_THROWS_AS(reload_certificates(replica->actor()), std::invalid_argument);
}

TEST_CASE_FIXTURE(two_systems, "A handle and a host name the upgrade step when they meet CAF's middleman") {
  start();
  node_system<caf::io::middleman> older;
  const caf::scoped_actor service{older};
  const auto published = older.middleman().publish(caf::actor{service}, 0, "127.0.0.1");
  REQUIRE(static_cast<bool>(published));
  const auto older_host = "127.0.0.1:" + std::to_string(*published);
  const auto refused = put({older_host});
  CHECK(refused.starts_with("not run"));
  CHECK(refused.contains(client_upgrade_step));
  CHECK(put({older_host, addresses[0]}) == "");

  CHECK_FALSE(older.middleman().remote_actor("127.0.0.1", parse_endpoint(addresses[0]).value_or(endpoint{}).port));
  CHECK(counts().last_refusal.contains(client_upgrade_step));
}

TEST_CASE_FIXTURE(two_systems, "A host serves remote clients only where its settings are safe") {
  const auto serve = [this](client_access access, bool is_insecure = false) {
    start([&](node_config& config) { config.clients = access, config.insecure = is_insecure; });
  };
  CHECK_THROWS_WITH_AS(serve({"0.0.0.0:0"}), doctest::Contains("require TLS, or set config.insecure"), listen_error);
  CHECK_THROWS_WITH(serve({"7601"}), doctest::Contains("is no address"));
  CHECK_THROWS_WITH(serve({"127.0.0.1:0", {"front"}}), doctest::Contains("need node_config::tls"));
  CHECK_THROWS_WITH(serve({"", {"front"}}), doctest::Contains("clients.listen is empty"));
  serve({});
  CHECK(replica->serving_clients_at().empty());
  CHECK_FALSE(replica->state().clients.has_value());
  serve({"0.0.0.0:0"}, true);
  CHECK(put({"localhost" + addresses[0].substr(addresses[0].find(':'))}) == "");

  auto second = config_of(0, free_addresses(1), disk);
  second.data_directory = disk / "second";
  second.clients = {"127.0.0.1" + addresses[0].substr(addresses[0].find(':'))};
  CHECK_THROWS_WITH_AS(replicated<shelf>(host, second), doctest::Contains("Address already in use"), listen_error);
  CHECK_THROWS_WITH(node(host, second, std::make_shared<replicated_machine<shelf>>()),
                    doctest::Contains("only for a replicated actor"));
  replica.reset();
  CHECK_NOTHROW(replicated<shelf>(host, second)); // Neither the port nor the directory is still held.
}

TEST_CASE_FIXTURE(two_systems, "A full host refuses a further handle at once, and takes it when another has gone") {
  start([](node_config& config) { config.clients.max_connections = 2; });
  std::vector handles{connect<shelf_actor>(client, addresses), connect<shelf_actor>(client, addresses)};
  REQUIRE(eventually([&] { return counts().connected == 2; }));
  const auto third = connect<shelf_actor>(client, addresses, {1h});
  CHECK(put(third).contains("raise config.clients.max_connections"));
  CHECK(put(handles[0]) == "");
  CHECK(counts().refused > 0);
  const auto sole = std::move(handles[0]);
  handles.clear();
  CHECK(eventually([&] { return put(third).empty(); }));
}

TEST_CASE_FIXTURE(two_systems, "A handle carries a reply that no frame of a link could hold, and many large ones") {
  start();
  const auto handle = connect<shelf_actor>(client, addresses, {patience});
  const auto size_of_reply = [&] { return ask<std::string>(handle, caf::get_atom_v).value().size(); };
  const std::string part(std::size_t{14} << 20, 'p');
  CHECK(error_of(handle, part, [] {}) == "");
  std::vector<caf::actor> readers;
  std::array<std::size_t, 12> sizes{};
  readers.reserve(sizes.size());
  for (auto& each : sizes)
    readers.push_back(client.spawn([&handle, &each](caf::event_based_actor* reader) {
      reader->request(handle, caf::infinite, caf::get_atom_v).then([&each](const std::string& all) {
        each = all.size();
      });
    }));
  self->wait_for(readers);
  CHECK(std::ranges::count(sizes, part.size()) == std::ssize(sizes));
  for (int i = 0; i < 4; ++i)
    CHECK(error_of(handle, part, [] {}) == "");
  CHECK(size_of_reply() == 5 * part.size());
  CHECK(error_of(handle, std::string(most_request_bytes + 1, 'x'), [] {}).contains("at most 32 MiB"));
}

} // namespace troupe::library::connect_test
