// Bulk work gets the same outcomes at a follower as at the leader, and keeps no heartbeat from leaving.
#include "tests/library/replicated/nodes.hpp"
#include "tests/support/seeds.hpp"
#include "troupe/replicated.hpp"

#include <atomic>
#include <random>

namespace troupe::library::bulk_test {

/// The text begins with the size that its answer is to have.
struct put {
  std::string text;
};
struct get {
  std::string text;
};
auto inspect(auto& f, put& x) {
  return f(x.text);
}
auto inspect(auto& f, get& x) {
  return f(x.text);
}

} // namespace troupe::library::bulk_test

TROUPE_NUMBERED_MESSAGE(troupe::library::bulk_test::put, 312)
TROUPE_NUMBERED_MESSAGE(troupe::library::bulk_test::get, 313)

namespace troupe::library::bulk_test {

namespace {

constexpr std::size_t kib = 1024;
constexpr std::size_t mib = kib * kib;

std::atomic<bool> are_commands_held;

/// Returns `number` and a space, filled up to `bytes`.
std::string padded(std::uint64_t number, std::size_t bytes) {
  auto text = std::to_string(number) + ' ';
  text.resize(std::max(text.size(), bytes), 'x');
  return text;
}

std::uint64_t number_in(std::string_view text) {
  return std::stoull(std::string{text.substr(0, text.find(' '))});
}

} // namespace

/// Each answer begins with the number of commands so far.
struct tally {
  using messages = tags<tag<"put", put>, tag<"get", get>>;

  std::string handle(const put& m) {
    are_commands_held.wait(true);
    return padded(++count, number_in(m.text));
  }
  [[nodiscard]] std::string handle(const get& m) const { return padded(count, number_in(m.text)); }

  std::uint64_t count = 0;
};
auto inspect(auto& f, tally& x) {
  return f(x.count);
}

namespace {

struct tally_machine final : state_machine {
  std::size_t apply(std::span<const command> commands, answer_list& answers) override {
    std::size_t done = 0;
    for (; done < commands.size() && !answers.is_full(); ++done)
      answers.add(state.handle(put{std::string{commands[done].content}}));
    return done;
  }
  void query(std::string_view content, answer_list& answers) override {
    answers.add(state.handle(get{std::string{content}}));
  }
  std::unique_ptr<state_view> save() override { return view_of(padded(state.count, 0)); }
  void load(chunk_source& chunks) override { state.count = number_in(read_all(chunks)); }

  tally state;
};

/// Waits for an outcome, and returns it.
using pending = std::function<outcome()>;

struct plain_hosts : nodes_of<> {
  static constexpr feature_level lowest_level = 1;

  void start_one(std::size_t i) { start(i, std::make_shared<tally_machine>()); }
  pending send(std::size_t at, operation what, std::string text) {
    auto& host = (*this)[at];
    const auto later = std::make_shared<std::future<outcome>>(what == operation::command ? host.submit(std::move(text))
                                                                                         : host.read(std::move(text)));
    return [later] { return later->get(); };
  }
};

struct typed_hosts : nodes_of<replicated<tally>> {
  static constexpr feature_level lowest_level = 2; ///< A replicated actor raises it that far.

  void start_one(std::size_t i) { start(i); }
  pending send(std::size_t at, operation what, std::string text) {
    return what == operation::command ? request(at, put{std::move(text)}) : request(at, get{std::move(text)});
  }
  pending request(std::size_t at, auto message) {
    auto sent = test->request((*this)[at].actor(), caf::infinite, std::move(message));
    return [this, later = std::make_shared<decltype(sent)>(std::move(sent))] { // CAF 1.1 cannot copy it.
      outcome how;
      later->receive([&](std::string& answer) { how.answer = std::move(answer); },
                     [&](const caf::error& why) {
                       how = {refusal_in(why).value_or(refusal::uncertain), compat::render(system, why)};
                     });
      return how;
    };
  }
};

struct load {
  operation what = operation::command;
  std::size_t count = 0;
  std::size_t bytes = 0;
  std::size_t answer_bytes = 0;
};

/// The limits are far below the usual ones, except that of the link, which is about 75 MiB.
void shrink_limits(node_config& config) {
  testing::be_patient(config.options);
  config.segment_bytes = 4 * mib;
  config.options.limits.forwarded_bytes = config.options.limits.proposal_bytes = mib;
  config.options.limits.uncommitted_bytes = 4 * mib;
  config.gather.lot_bytes = 256 * kib;
  config.gather.waiting_bytes = config.gather.unanswered_bytes = 5 * mib;
}

std::vector<load> loads_within_limits(std::uint64_t seed) {
  std::mt19937_64 dice{seed};
  const auto between = [&](std::size_t least, std::size_t most) { return least + dice() % (most - least + 1); };
  std::vector<load> all;
  for (const auto what : {operation::command, operation::query}) {
    const auto bytes = between(kib, 64 * kib);
    all.push_back({what, between(3 * mib, 7 * mib / 2) / bytes, bytes, 0});
    all.push_back({what, between(5'000, 10'000), 0, between(0, 100)});
    all.push_back({what, 3, mib - between(100, 1000), 0}); // A port now expects small answers.
    all.push_back({what, between(100, 120), 0, mib});
    all.push_back({what, 1, 0, between(63 * mib, 66 * mib)}); // No frame holds it.
  }
  return all;
}

template <class Hosts>
class bulk_run {
public:
  explicit bulk_run(feature_level level) {
    hosts_.adjust = [level](node_config& config) {
      shrink_limits(config);
      config.max_feature_level = level;
    };
    for (std::size_t i = 0; i < 3; ++i)
      hosts_.start_one(i);
    for (std::size_t i = 0; i < 3; ++i)
      REQUIRE(eventually([&] { return read_count(i).is_answered() && hosts_[i].state().level == level; }));
  }

  void play(std::uint64_t seed) {
    const auto leader = hosts_.leader();
    for (const auto at : {leader, leader + 1}) {
      CAPTURE(at == leader);
      for (const auto& each : loads_within_limits(seed))
        check_all_are_answered(at, each);
      for (const auto what : {operation::command, operation::query}) {
        check_refusal(hosts_.send(at, what, padded(0, mib))(), refusal::too_large, "proposal_bytes");
        check_refusal(hosts_.send(at, what, padded(0, 5 * mib))(), refusal::too_large, "waiting_bytes");
      }
      check_excess_is_busy(at);
    }
  }

private:
  outcome read_count(std::size_t at) { return hosts_.send(at, operation::query, "0 ")(); }

  static void check_refusal(const outcome& how, refusal why, std::string_view limit) {
    CHECK(how.refused == why);
    CHECK(how.answer.find(limit) != std::string::npos);
  }

  std::vector<pending> send(std::size_t at, const load& all) {
    std::vector<pending> open;
    open.reserve(all.count);
    for (std::size_t i = 0; i < all.count; ++i)
      open.push_back(hosts_.send(at, all.what, padded(all.answer_bytes, all.bytes)));
    return open;
  }

  void check_all_are_answered(std::size_t at, const load& all) {
    INFO(all.count, std::string{all.what == operation::command ? " commands of " : " reads of "}, all.bytes,
         ", answers of ", all.answer_bytes);
    for (auto& each : send(at, all)) {
      const auto how = each();
      REQUIRE_MESSAGE(how.is_answered(), in_words(how.refused.value()));
      count_ += all.what == operation::command ? 1 : 0;
      REQUIRE(number_in(how.answer) == count_);
      REQUIRE(how.answer.size() >= all.answer_bytes);
    }
  }

  // No command finishes meanwhile, so the refusal has waited for none.
  void check_excess_is_busy(std::size_t at) {
    are_commands_held = true;
    auto open = send(at, {operation::command, 100, 64 * kib, 0});
    std::size_t answered = 0;
    const auto last = open.back()();
    are_commands_held = false;
    are_commands_held.notify_all();
    check_refusal(last, refusal::busy, "gather.");
    for (auto& each : std::span{open}.first(open.size() - 1))
      if (const auto how = each(); how.is_answered())
        REQUIRE(number_in(how.answer) == count_ + ++answered);
      else
        check_refusal(how, refusal::busy, "gather.");
    CHECK(answered >= 75);
    count_ += answered;
  }

  Hosts hosts_;
  std::uint64_t count_ = 0;
};

} // namespace

TEST_CASE_TEMPLATE("Bulk work has the same outcomes at a follower as at the leader", Hosts, plain_hosts, typed_hosts) {
  for (const auto level : {Hosts::lowest_level, highest_feature_level}) {
    CAPTURE(level);
    bulk_run<Hosts> run{level};
    over_seeds(2, [&](std::uint64_t seed) { run.play(seed); });
  }
}

// Each step of a peer reads its wall clock. So that shows how many callbacks come between two steps.
TEST_CASE("Peers take their steps during a burst of short callbacks") {
  constexpr int burst = 10'000;
  std::atomic<int> called = 0;
  std::atomic<int> called_at_step = 0;
  std::atomic<int> most_in_a_row = 0;
  plain_hosts hosts;
  hosts.adjust = [&](node_config& config) {
    testing::be_patient(config.options);
    config.options.times.heartbeat = 10ms;
    config.options.wall_clock = [&] {
      called_at_step = called.load();
      return std::chrono::system_clock::now().time_since_epoch() / 1us;
    };
  };
  for (std::size_t i = 0; i < 3; ++i)
    hosts.start_one(i);
  auto& leader = hosts[hosts.leader()];
  are_commands_held = true; // All outcomes then come together.
  for (int i = 0; i < burst; ++i)
    leader.submit("0 ", [&](const outcome&) {
      for (const auto end = std::chrono::steady_clock::now() + 100us; std::chrono::steady_clock::now() < end;) {
      }
      most_in_a_row = std::max(most_in_a_row.load(), ++called - called_at_step);
    });
  CHECK(eventually([&] { return leader.state().commit >= log_index{burst}; }));
  are_commands_held = false;
  are_commands_held.notify_all();
  REQUIRE(eventually([&] { return called == burst; }));
  CHECK(most_in_a_row < burst / 10);
}

} // namespace troupe::library::bulk_test
