// Sends commands to one node, for a count of instructions: typed_requests submit|typed COUNT AT-ONCE DIR PORT
//
// Both ways add to a counter, at feature level 2, with AT-ONCE commands under way. The difference between two counts
// under `valgrind --tool=cachegrind` is the cost of the commands, from the caller to the disk and back.
#include "troupe/replicated.hpp"

#include <cstring>
#include <iostream>

namespace {

struct add {
  std::int64_t amount = 0;
};
auto inspect(auto& f, add& x) {
  return f(x.amount);
}

} // namespace

TROUPE_NUMBERED_MESSAGE(add, 300)

namespace {

struct typed_counter {
  using messages = troupe::tags<troupe::tag<"add", add>>;
  std::int64_t handle(add m) { return value += m.amount; }
  std::int64_t value = 0;
};
auto inspect(auto& f, typed_counter& x) {
  return f(x.value);
}

std::string bytes_of(std::int64_t number) {
  return {reinterpret_cast<const char*>(&number), sizeof number};
}

class plain_counter final : public troupe::state_machine {
public:
  std::size_t apply(std::span<const troupe::command> commands, troupe::answer_list& answers) override {
    for (const auto& each : commands) {
      std::int64_t amount = 0;
      std::memcpy(&amount, each.content.data(), sizeof amount);
      answers.add(bytes_of(value_ += amount));
    }
    return commands.size();
  }
  void query(std::string_view, troupe::answer_list& answers) override { answers.add({}); }
  std::unique_ptr<troupe::state_view> save() override { return troupe::view_of(std::to_string(value_)); }
  void load(troupe::chunk_source& chunks) override { value_ = std::stoll(troupe::read_all(chunks)); }

private:
  std::int64_t value_ = 0;
};

/// Sends rounds of commands. Each round begins when the one before it is answered.
struct rounds {
  long left = 0;
  long at_once = 0;
  long open = 0;
  std::function<void()> send = {};
  std::promise<bool> end = {};
  bool has_failed = false;

  void begin() {
    const auto count = open = at_once;
    for (long i = 0; i < count; ++i)
      send();
  }
  void take_reply(bool is_answer) {
    has_failed = has_failed || !is_answer;
    if (--open > 0)
      return;
    (left -= at_once) > 0 ? begin() : end.set_value(!has_failed);
  }
};

bool by_submit(caf::actor_system& system, const troupe::node_config& config, rounds& load) {
  troupe::node node{system, config, std::make_shared<plain_counter>()};
  static_cast<void>(node.wait_for_leader(std::chrono::minutes{1}));
  load.send = [&] {
    node.submit(bytes_of(1), [&](const troupe::outcome& how) { load.take_reply(how.is_answered()); });
  };
  load.begin();
  return load.end.get_future().get();
}

bool by_requests(caf::actor_system& system, const troupe::node_config& config, rounds& load) {
  const troupe::replicated<typed_counter> replica{system, config};
  static_cast<void>(replica.wait_for_leader(std::chrono::minutes{1}));
  system.spawn([&](caf::event_based_actor* self) {
    load.send = [&load, self, to = replica.actor()] {
      self->request(to, caf::infinite, add{1})
          .then([&](std::int64_t) { load.take_reply(true); }, [&](const caf::error&) { load.take_reply(false); });
    };
    load.begin();
  });
  const bool is_answered = load.end.get_future().get();
  load.send = nullptr;
  return is_answered;
}

} // namespace

int main(int argc, char** argv) {
  if (argc != 6) {
    std::cerr << "usage: typed_requests submit|typed COUNT AT-ONCE DIR PORT\n";
    return 2;
  }
  troupe::node_config config;
  config.id = troupe::peer_id{1};
  config.peers[config.id] = std::string{"127.0.0.1:"} + argv[5];
  config.data_directory = argv[4];
  config.segment_bytes = std::size_t{8} << 20;
  config.options.times.election_timeout_min = std::chrono::seconds{5}; // Valgrind is slow.
  config.options.times.election_timeout_max = std::chrono::seconds{6};
  caf::actor_system_config settings;
  caf::actor_system system{troupe::compat::set_policy(settings, "sharing")};
  rounds load{std::stol(argv[2]), std::stol(argv[3])};
  const auto run = std::string_view{argv[1]} == "typed" ? by_requests : by_submit;
  return run(system, config, load) ? 0 : 1;
}
