// Three servers with real stores share a log that loses, delays and doubles their entries. Replicas lag, install
// snapshots and stop between any two deliveries. Each subscriber still receives its messages once and in order.
#include "app/protocol/reply_parts.hpp"
#include "tests/server/app/fake_gateway.hpp"

#include <doctest/doctest.h>

#include <deque>
#include <random>

namespace troupe::resp::channel_faults_tests {

namespace {

using namespace std::chrono_literals;

struct view_source final : chunk_source {
  explicit view_source(std::unique_ptr<state_view> view) : view{std::move(view)} {}
  std::string next_chunk() override { return view->next_chunk(); }
  std::unique_ptr<state_view> view;
};

struct node : fake_gateway {
  explicit node(std::uint64_t id) {
    core.node().home = {id, 100 + id};
    core.node().level = 2;
  }
  duration turn_time() const override { return spent += step_time; }

  std::size_t applied = 0;
  duration step_time{}; ///< At 10 ms, each slice ends at once.
  mutable duration spent{};
};

/// The client of one channel. Its messages are numbered in the order of the log.
struct subscriber {
  enum class phase { idle, subscribing, subscribed, unsubscribing };

  std::size_t node = 0;
  std::size_t channel = 0;
  bool uses_pattern = false;
  std::uint64_t id = 0;
  phase now = phase::idle;
  int published_at_request = 0; ///< The last message before its last command.
  int published_at_reply = 0;
  std::optional<int> last = {}; ///< Since its confirmation.
};

class world {
public:
  explicit world(std::uint64_t seed) : dice_{seed} {
    for (std::uint64_t id = 1; id <= 3; ++id)
      nodes_.emplace_back(id);
    for (std::size_t i = 0; i < 12; ++i)
      clients_.push_back({i % 3, i % 2, i >= 6, nodes_[i % 3].client_comes()});
  }

  void step(bool has_faults) {
    auto& one = nodes_[draw(3)];
    const auto what = draw(100);
    if (what < 25)
      publish(draw(2));
    else if (what < 35)
      act(clients_[draw(clients_.size())]);
    else if (what < 55)
      forward(one, has_faults);
    else if (what < 75)
      apply(one, draw(12));
    else if (what < 94)
      take_turn(one);
    else if (what < 99 || !has_faults)
      pass(has_faults && draw(40) == 0 ? 3s : 20ms);
    else if (draw(4) == 0)
      install_snapshot(one, nodes_[draw(3)]);
    for (auto& each : clients_)
      read(each);
  }

  /// Without faults all replies arrive, the replicas agree, and PUBLISH counts the subscribers of all nodes.
  void check_end() {
    for (int round = 0; round < 100; ++round) {
      pass(100ms);
      for (auto& each : nodes_) {
        take_turn(each);
        forward(each, false);
      }
      for (auto& each : nodes_)
        apply(each, log_.size());
      for (auto& each : clients_)
        read(each);
    }
    int count = 0;
    for (const auto& each : clients_) {
      REQUIRE((each.now == subscriber::phase::idle || each.now == subscriber::phase::subscribed));
      if (each.now == subscriber::phase::subscribed)
        REQUIRE(each.last.value_or(each.published_at_reply) == published_[each.channel]);
      count += each.now == subscriber::phase::subscribed && each.channel == 0 ? 1 : 0;
    }
    publish(0);
    const auto fork = nodes_[0].store.fork();
    const auto wanted = ":" + std::to_string(count) + "\r\n";
    REQUIRE(apply_to(*fork, log_.size() - 1) == wanted);
    for (auto& each : nodes_) {
      REQUIRE(apply_to(each.store, each.applied++) == wanted);
      REQUIRE(each.store.state_hash() == fork->state_hash());
    }
  }

  int deliveries = 0;
  int closed = 0;

private:
  std::size_t draw(std::size_t below) { return dice_() % below; }
  void append(std::string content) { log_.emplace_back(1000 * nodes_[0].unix_time(), std::move(content)); }

  void publish(std::size_t channel) {
    const auto name = "room" + std::to_string(channel);
    const auto number = std::to_string(++published_[channel]);
    std::string entry;
    kv::append_opcode(entry, kv::opcode::call);
    commands::append_call(entry, {}, std::vector<std::string_view>{"publish", name, number});
    append(std::move(entry));
  }

  void act(subscriber& one) {
    if (draw(20) == 0)
      return reconnect(one);
    if (one.now != subscriber::phase::idle && one.now != subscriber::phase::subscribed)
      return;
    const bool subscribes = one.now == subscriber::phase::idle;
    one.now = subscribes ? subscriber::phase::subscribing : subscriber::phase::unsubscribing;
    one.published_at_request = published_[one.channel];
    nodes_[one.node].says(one.id,
                          std::string{one.uses_pattern ? "P" : ""} + (subscribes ? "SUBSCRIBE " : "UNSUBSCRIBE ")
                              + (one.uses_pattern ? "r*" : "room") + std::to_string(one.channel) + "\r\n");
  }

  void reconnect(subscriber& one) {
    nodes_[one.node].hangs_up(one.id);
    one = {one.node, one.channel, one.uses_pattern, nodes_[one.node].client_comes()};
  }

  void forward(node& from, bool has_faults) {
    for (const auto& [number, batch] : std::exchange(from.batches, {})) {
      auto answers = std::make_shared<answer_list>();
      auto entry = entry_iterator{batch.block.payload.view(), log_index{1}};
      for (std::uint32_t i = 0; i < batch.block.count; ++i, ++entry) {
        answers->add("+OK\r\n");
        if (!has_faults || draw(8) != 0)
          append(std::string{(*entry).content});
        if (has_faults && draw(4) == 0)
          late_.emplace_back((*entry).content);
      }
      from.step(submission_answered{number, 0, answers});
    }
    if (has_faults && !late_.empty() && draw(3) == 0) {
      std::swap(late_[draw(late_.size())], late_.back());
      append(std::move(late_.back()));
      late_.pop_back();
    }
  }

  std::string apply_to(state_machine& store, std::size_t at) {
    const command entry{log_index{at + 1}, term_number{1}, log_[at].first, log_[at].second, 2};
    answer_list answers;
    static_cast<void>(store.apply({&entry, 1}, answers));
    return answers.bytes;
  }

  void apply(node& one, std::size_t most) {
    for (; most > 0 && one.applied < log_.size(); --most)
      apply_to(one.store, one.applied++);
    for (const auto& each : std::exchange(one.news, {}))
      one.step(each);
  }

  void take_turn(node& one) {
    one.step_time = draw(2) == 0 ? 10ms : 0ms;
    one.step(server_due{server_due::next_turn});
    one.turn_ends();
  }

  void pass(duration time) {
    for (auto& each : nodes_) {
      each.passed += time;
      each.wakes();
    }
  }

  static void install_snapshot(node& one, node& from) {
    if (from.applied <= one.applied)
      return;
    view_source chunks{from.store.save()};
    one.store.load(chunks);
    one.applied = from.applied;
    REQUIRE(one.store.state_hash() == from.store.state_hash());
  }

  void read(subscriber& one) {
    const auto text = nodes_[one.node].hears(one.id);
    for (std::string_view rest = text; !rest.empty(); rest.remove_prefix(first_reply_bytes(rest)))
      check(one, rest.substr(0, first_reply_bytes(rest)));
    if (nodes_[one.node].connections.at(one.id).is_shut) {
      ++closed;
      reconnect(one);
    }
  }

  void check(subscriber& one, std::string_view reply) {
    using phase = subscriber::phase;
    if (reply.starts_with("-CLUSTERDOWN"))
      return;
    if (reply.find("unsubscribe") != std::string_view::npos) {
      REQUIRE(one.now == phase::unsubscribing);
      REQUIRE(one.last.value_or(one.published_at_reply) >= one.published_at_request);
      one.now = phase::idle;
    } else if (reply.find("subscribe") != std::string_view::npos) {
      REQUIRE(one.now == phase::subscribing);
      one.now = phase::subscribed;
      one.last.reset();
      one.published_at_reply = published_[one.channel];
    } else {
      REQUIRE((one.now == phase::subscribed || one.now == phase::unsubscribing));
      const auto number = std::stoi(std::string{reply.substr(reply.rfind('\n', reply.size() - 2) + 1)});
      REQUIRE((one.last ? number == *one.last + 1 : number <= one.published_at_reply + 1));
      REQUIRE((one.now == phase::unsubscribing || number > one.published_at_request));
      one.last = number;
      ++deliveries;
    }
  }

  std::mt19937_64 dice_;
  std::deque<node> nodes_;
  std::vector<subscriber> clients_;
  std::vector<std::pair<std::int64_t, std::string>> log_; ///< Each entry with its time.
  std::vector<std::string> late_;
  std::array<int, 2> published_{};
};

} // namespace

TEST_CASE("subscribers receive each message between their confirmations once and in order, or are closed") {
  int closed = 0;
  for (std::uint64_t seed = 1; seed <= 60; ++seed) {
    CAPTURE(seed);
    const bool has_faults = seed > 10;
    world all{seed};
    for (int i = 0; i < 4000; ++i)
      all.step(has_faults);
    all.check_end();
    REQUIRE(all.deliveries > 200);
    REQUIRE((has_faults || all.closed == 0));
    closed += all.closed;
  }
  CHECK(closed > 50);
}

} // namespace troupe::resp::channel_faults_tests
