// A state machine that shares large bytes with its answers.
#include "tests/support/world.hpp"
#include "troupe/node.hpp"

#include <memory>
#include <vector>

namespace troupe::embedding::shared_answers_test {

namespace {

/// Answers `x` with `<x>`, where both brackets are shared.
class bracketing_machine final : public state_machine {
public:
  std::size_t apply(std::span<const command> commands, answer_list& answers) override {
    for (const auto& each : commands)
      query(each.content, answers);
    return commands.size();
  }
  void query(std::string_view content, answer_list& answers) override {
    answers.share(brackets_.part(0, 1));
    answers.bytes += content;
    answers.share(brackets_.part(1, 1));
    answers.end_answer();
  }
  std::unique_ptr<state_view> save() override { return view_of({}); }
  void load(chunk_source& chunks) override { static_cast<void>(read_all(chunks)); }

private:
  shared_bytes brackets_{"<>"};
};

} // namespace

TEST_CASE("Callers get whole answers from a state machine that shares bytes, at the leader and through followers") {
  be_quiet();
  const scratch_directory disk;
  const auto addresses = free_addresses(3);
  std::vector<std::unique_ptr<node>> nodes;
  nodes.reserve(addresses.size());
  for (std::size_t i = 0; i < addresses.size(); ++i)
    nodes.push_back(std::make_unique<node>(config_of(i, addresses, disk), std::make_shared<bracketing_machine>()));
  for (const auto& each : nodes) {
    REQUIRE(eventually([&] { return each->submit("first").get().is_answered(); }));
    auto one = each->submit("one");
    auto empty = each->submit("");
    auto read = each->read("read");
    CHECK_EQ(one.get().answer, "<one>");
    CHECK_EQ(empty.get().answer, "<>");
    CHECK_EQ(read.get().answer, "<read>");
  }
}

} // namespace troupe::embedding::shared_answers_test
