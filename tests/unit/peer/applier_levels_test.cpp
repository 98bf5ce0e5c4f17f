// The applier gives each command its feature level, and stops at what it does not know.
#include "actors/applier/applier_core.hpp"
#include "messages/feature_level.hpp"

#include <doctest/doctest.h>

#include <stdexcept>

namespace troupe::applier_levels_test {

namespace {

using entries = std::vector<std::pair<entry_kind, std::string>>;

/// Records each command with its level, and throws at the command "unknown".
struct recorder final : state_machine {
  std::size_t apply(std::span<const command> commands, answer_list& answers) override {
    if (commands.front().content == "unknown")
      throw std::runtime_error{"unknown command"};
    seen += std::string{commands.front().content} + std::to_string(commands.front().level);
    answers.add({});
    return 1;
  }
  void query(std::string_view, answer_list& answers) override { answers.add({}); }
  std::unique_ptr<state_view> save() override { return view_of({}); }
  void load(chunk_source&) override {}

  std::string seen;
};

struct empty_state final : built_state {
  void take_place() override {}
};

struct rig {
  explicit rig(feature_level supported = 2) : core{peer_id{1}, {}, machine, 10, supported} {}

  void step(auto event) {
    take(core.step(std::move(event), {}));
    while (core.has_work())
      take(core.step(work_on{}, {}));
  }
  void take(const applier_output& out) {
    failure += out.failure;
    reports.insert(reports.end(), out.to_peer.begin(), out.to_peer.end());
  }

  /// The batch passes the check that disks and links make.
  void apply(const entries& all) {
    entry_block_builder builder;
    for (const auto& [kind, content] : all)
      builder.add(kind, content);
    const auto block = builder.take();
    const auto checksum = crc32c(block.payload.view());
    step(apply_entries{{entry_batch::verify(term_number{1}, next, block.count, 0, checksum, block.payload).value()},
                       {}});
    next = next + block.count;
  }
  void load(feature_level level) {
    step(load_snapshot{{{term_number{1}, next}, 0, 1}});
    next = next.next();
    step(state_built{std::make_shared<empty_state>(), {}, level});
  }

  std::shared_ptr<recorder> machine = std::make_shared<recorder>();
  applier_core core;
  log_index next{1};
  std::string failure;
  decltype(applier_output::to_peer) reports;
};

constexpr auto cmd = entry_kind::command;

} // namespace

TEST_CASE("A level holds for the commands behind its entry, also within one batch, and never falls") {
  rig one;
  one.apply({{cmd, "a"}, {entry_kind::level, encode_level(2)}, {cmd, "b"}});
  CHECK(std::get<applied>(one.reports.back()).level == 2);
  one.apply({{entry_kind::level, encode_level(1)}, {entry_kind::no_op, ""}, {cmd, "c"}});
  CHECK(one.machine->seen == "a1b2c2");
  CHECK(one.failure.empty());
}

TEST_CASE("The applier reports the time of a batch, and an urgent view overtakes the batches that wait") {
  using namespace std::chrono_literals;
  rig one;
  instant now{};
  const auto enqueue = [&](auto event) { one.take(one.core.step(std::move(event), now)); };
  for (const std::uint64_t first : {1U, 3U}) {
    entry_block_builder builder;
    builder.add(cmd, "a");
    builder.add(cmd, "b");
    const auto block = builder.take();
    const auto checksum = crc32c(block.payload.view());
    enqueue(apply_entries{
        {entry_batch::verify(term_number{1}, log_index{first}, 2, 0, checksum, block.payload).value()}, {}});
  }
  enqueue(take_state_view{.is_urgent = true});
  while (one.core.has_work()) { // Each portion takes 3 ms, and others have the thread for a second.
    auto out = one.core.step(work_on{}, now);
    one.core.note_end(out, now += 3ms);
    one.take(out);
    if (out.yields) {
      now += 1s;
      enqueue(apply_due{});
    }
  }
  REQUIRE(one.reports.size() == 3);
  CHECK(std::get<applied>(one.reports[0]).took == 6ms);
  CHECK(std::get<state_view_taken>(one.reports[1]).index == log_index{2});
  CHECK(std::get<applied>(one.reports[2]).took == 6ms);
}

TEST_CASE("A visit waits for earlier entries, and for a snapshot that is being built") {
  struct final : machine_visitor {
    void visit(state_machine& machine) override { dynamic_cast<recorder&>(machine).seen += '!'; }
  } visitor;
  const visit_machines visit{{std::shared_ptr<void>{}, &visitor}};
  rig one;
  one.step(load_snapshot{{{term_number{1}, one.next}, 0, 1}});
  one.next = one.next.next();
  one.apply({{cmd, "a"}});
  one.step(visit);
  one.apply({{cmd, "b"}});
  CHECK(one.machine->seen.empty());
  one.step(state_built{std::make_shared<empty_state>(), {}, 2});
  CHECK(one.machine->seen == "a2!b2");
}

TEST_CASE("A state view and a loaded snapshot carry the level") {
  rig one;
  one.step(take_state_view{});
  CHECK(std::get<state_view_taken>(one.reports.back()).level == 1);
  one.load(2);
  CHECK(std::get<applied>(one.reports.back()).level == 2);
  one.apply({{cmd, "a"}});
  one.step(take_state_view{});
  CHECK(std::get<state_view_taken>(one.reports.back()).level == 2);
  CHECK(one.machine->seen == "a2");
}

TEST_CASE("The applier stops at an unknown kind, level or command, and applies nothing behind it") {
  const auto failure_at = [](entry_kind kind, const std::string& content, feature_level supported = 2) {
    rig one{supported};
    one.apply({{cmd, "a"}, {kind, content}, {cmd, "b"}});
    CHECK(one.machine->seen == "a1");
    CHECK(one.reports.empty());
    return one.failure;
  };
  CHECK(failure_at(entry_kind{77}, "")
        == "entry 2 is of kind 77, which this program does not know. Run a newer release");
  CHECK(failure_at(entry_kind::level, encode_level(99), 4)
        == "entry 2 needs feature level 99, and this node supports only level 4. Run a newer release");
  CHECK(failure_at(entry_kind::level, encode_level(2), 1)
        == "entry 2 needs feature level 2, and this node supports only level 1. Raise its maximum feature level");
  CHECK(failure_at(entry_kind::level, "x").starts_with("entry 2 holds a feature level that this program cannot read"));
  CHECK(failure_at(cmd, "unknown") == "state machine: unknown command");
}

TEST_CASE("The applier stops at a snapshot of a level that it does not support") {
  rig one{1};
  one.load(2);
  CHECK(one.failure.starts_with("the snapshot needs feature level 2"));
  CHECK(one.reports.empty());
}

} // namespace troupe::applier_levels_test
