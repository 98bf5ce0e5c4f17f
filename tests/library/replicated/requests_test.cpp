// A mistake in one request of a replicated actor harms no other: exceptions, bad bytes, and fields that CAF drops.
#include "messages/monitor_commands.hpp"
#include "tests/library/replicated/log_lines.hpp"
#include "tests/library/replicated/nodes.hpp"
#include "tests/support/caf_versions.hpp"
#include "troupe/replicated.hpp"

#include <caf/io/middleman.hpp>

#include <limits>
#include <list>
#include <unordered_map>

namespace troupe::library::requests_test {

struct unsafe_add {
  friend auto inspect(auto& f, unsafe_add& x) { return f(x.amount); }
  int amount = 0;
};
struct wrapped_add {
  friend auto inspect(auto& f, wrapped_add& x) { return compat::fields(f, x, x.inner); }
  std::optional<unsafe_add> inner;
};
struct positive_add {
  friend auto inspect(auto& f, positive_add& x) {
    return checked_field(f, x, x.amount, [&] { return x.amount > 0 ? caf::error{} : caf::sec::invalid_argument; });
  }
  int amount = 0;
};
using no_choice = std::conditional_t<is_caf_1, bool, std::monostate>; // CAF 1.1 has no id for `std::monostate`.
struct all_fields {
  friend auto inspect(auto& f, all_fields& x) {
    return compat::fields(f, x, x.plain, x.why, x.times, x.lists, x.maps, x.choices);
  }
  bool operator==(const all_fields&) const = default;

  std::tuple<bool, char, double, std::string> plain;
  refusal why{};
  std::pair<std::chrono::duration<float>, std::chrono::sys_seconds> times;
  std::tuple<std::vector<bool>, std::array<std::optional<int>, 2>, std::list<std::set<int>>> lists;
  std::map<int, std::unordered_map<std::string, std::optional<std::string>>> maps;
  std::deque<std::variant<no_choice, int, std::optional<std::string>>> choices;
};

} // namespace troupe::library::requests_test

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::library::requests_test::unsafe_add)
CAF_BEGIN_TYPE_ID_BLOCK(requests_test, first_custom_type_id)
CAF_ADD_TYPE_ID(requests_test, (troupe::library::requests_test::unsafe_add))
CAF_ADD_TYPE_ID(requests_test, (troupe::library::requests_test::wrapped_add))
CAF_ADD_TYPE_ID(requests_test, (troupe::library::requests_test::positive_add))
CAF_ADD_TYPE_ID(requests_test, (troupe::library::requests_test::all_fields))
CAF_ADD_TYPE_ID(requests_test, (std::optional<troupe::library::requests_test::all_fields>))
CAF_ADD_TYPE_ID(requests_test, (std::optional<std::string>))
CAF_END_TYPE_ID_BLOCK(requests_test)

namespace troupe::library::requests_test {

struct adder {
  using messages =
      tags<tag<"unsafe", unsafe_add>, tag<"wrapped", wrapped_add>, tag<"add", positive_add>, tag<"echo", all_fields>,
           tag<"bump", caf::put_atom>, tag<"get", caf::get_atom>, tag<"scale", double>>;
  using timers = tags<tag<"reset", caf::tick_atom>>;
  using effects = tags<tag<"added", unsafe_add>>;

  int handle(unsafe_add m) { return ++commands, sum += m.amount; }
  int handle(wrapped_add m) { return handle(m.inner.value_or(unsafe_add{})); }
  int handle(positive_add m) { return handle(unsafe_add{m.amount}); }
  std::optional<all_fields> handle(all_fields m) { return ++commands, m; }
  unsafe_add handle(caf::put_atom) { return {++commands}; }
  void handle(caf::tick_atom) { sum = 0; }
  [[nodiscard]] int handle(caf::get_atom) const { return sum > 9 ? sum : throw std::out_of_range{"too little"}; }
  [[nodiscard]] double handle(double factor) const { return sum * factor; }

  friend auto inspect(auto& f, adder& x) { return f(x.sum, x.commands); }
  int sum = 0;
  int commands = 0;
};

struct networked : quiet_config {
  networked() { compat::add_types<caf::id_block::requests_test>(*this), compat::load<caf::io::middleman>(*this); }
};

struct published_adder {
  using handle = replicated<adder>::actor_type;

  template <class Handle>
  static Handle connect(caf::actor_system& from, caf::actor_system& to, const Handle& actor) {
    const auto port = to.middleman().publish(actor, 0, "127.0.0.1");
    REQUIRE(static_cast<bool>(port));
    const auto found = from.middleman().remote_actor<Handle>("127.0.0.1", *port);
    REQUIRE(static_cast<bool>(found));
    return *found;
  }
  auto local(auto message) { return caf::make_function_view(replica.actor())(std::move(message)); }
  auto remote(auto message) { return caf::make_function_view(proxy)(std::move(message)); }
  std::string error_in(const auto& reply) { return reply ? "no error" : compat::render(host, reply.error()); }

  scratch_directory disk;
  networked host_settings;
  networked client_settings;
  caf::actor_system host{host_settings};
  caf::actor_system client{client_settings};
  replicated<adder> replica{host, config_of(0, free_addresses(1), disk)};
  handle proxy = connect(client, host, replica.actor());
};

using doctest::Contains;

TEST_CASE_FIXTURE(published_adder, "A typed read that throws gives an error, also from the log") {
  using machine = replicated_machine<adder>;
  CHECK(error_in(local(caf::get_atom_v)).c_str() == Contains("has thrown at a read: too little"));
  const auto logged = replica.submit_all({machine::encode(caf::get_atom_v)}).get().front();
  CHECK(error_in(machine::decode_reply<caf::get_atom>(logged.answer)).c_str() == Contains("too little"));
  CHECK(local(positive_add{10}) == 10);
  CHECK(local(caf::get_atom_v) == 10);
}

TEST_CASE_FIXTURE(published_adder, "Commands that are no message are refused on every path") {
  const auto good = replicated_machine<adder>::encode(positive_add{1});
  const std::vector<std::string> bad{
      "", "hello", good + 'x', good.substr(0, 5), "\5reset", "\3get", with_sender({}, good), encode(down_notice{})};
  node& raw = replica;
  auto port = caf::make_function_view(port_of(replica));
  for (const auto& each : bad) {
    const auto both = replica.submit_all({each, good}).get();
    CHECK(both.back().is_answered());
    CHECK(raw.read(each).get().is_answered()); // A read harms nothing. Its answer may hold an error.
    for (const auto& how : {both.front(), raw.submit(each).get(), *port(carry_out{shared_bytes{each}})}) {
      CHECK(how.refused == refusal::not_ready);
      CHECK(how.answer.c_str() == Contains("nothing was done"));
    }
  }
  CHECK(error_in(local(positive_add{-1})).c_str() == Contains("do not load"));
  CHECK(local(positive_add{1}) == static_cast<int>(bad.size()) + 1);
}

TEST_CASE_FIXTURE(published_adder, "A remote request whose message would lose fields is refused") {
  SKIP_WITH_CAF_1("a client on CAF 1.1 does not send such a message")
  caf::anon_send(proxy, unsafe_add{5});
  CHECK(error_in(remote(unsafe_add{5})).c_str() == Contains("drop fields of its message"));
  CHECK(error_in(remote(wrapped_add{unsafe_add{5}})).c_str() == Contains("drop fields of its message"));
  CHECK(remote(positive_add{1}) == 1);
}

TEST_CASE_FIXTURE(published_adder, "A remote request whose reply would lose fields is refused, and a local one runs") {
  CHECK(error_in(remote(caf::put_atom_v)).c_str() == Contains("drop fields of its reply"));
  CHECK(local(caf::put_atom_v)->amount == 1);
  caf::anon_send(replica.actor(), unsafe_add{5});
  CHECK(local(wrapped_add{unsafe_add{5}}) == 10);
  CHECK(remote(positive_add{1}) == 11);
  const caf::scoped_actor listener{client};
  const auto far = connect(host, client, caf::actor_cast<caf::actor>(listener));
  CHECK_THROWS_WITH(replica.watch_effects(caf::actor_cast<effect_watcher_of<adder>>(far)), Contains("their fields"));
  CHECK_THROWS_WITH(replica.deliver_effects(caf::actor_cast<effect_receiver_of<adder>>(far)), Contains("their fields"));
}

TEST_CASE("A host warns at its start of each tag that would lose fields") {
  const networked with_types;
  nodes_of<replicated<adder>> one{1};
  const auto config = one.config(0);
  const log_lines logged;
  replicated<adder>{one.system, config}.stop();
  CHECK(logged.count("unsafe_message_type") == 3);
}

TEST_CASE_FIXTURE(published_adder, "Every allowed field type travels to a remote host and back") {
  const all_fields sent{{true, 'c', -0.1, "text"},
                        refusal::busy,
                        {1500ms, std::chrono::sys_seconds{7s}},
                        {{true, false, true}, {std::nullopt, 4}, {{1, 2}, {}}},
                        {{1, {{"a", "b"}, {"c", std::nullopt}}}},
                        {no_choice{}, 3, std::optional<std::string>{"x"}, std::optional<std::string>{}}};
  const auto back = remote(sent);
  REQUIRE(static_cast<bool>(back));
  CHECK((*back == sent));
  REQUIRE(remote(positive_add{2}) == 2);
  CHECK(remote(0.25) == 0.5);
  if (is_caf_1)
    CHECK(remote(1e308) == std::numeric_limits<double>::infinity());
  else
    CHECK(error_in(remote(1e308)).c_str() == Contains("cannot send an infinity"));
  using machine = replicated_machine<adder>;
  std::string tiny;
  typed_parts::save_value(std::numeric_limits<double>::denorm_min(), tiny);
  CHECK_THROWS_WITH(typed_parts::require_sendable<machine::reply_to<double>>(tiny), Contains("a subnormal number"));
  CHECK(local(1e308) == std::numeric_limits<double>::infinity());
}

} // namespace troupe::library::requests_test
