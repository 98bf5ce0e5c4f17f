// Prefetching keys is a hint: whatever bytes it is given, answers and state stay what they are.
#include "app/store/execute.hpp"
#include "tests/server/app/kv_world.hpp"
#include "troupe/dice.hpp"

TEST_CASE("a large store does the same with commands that come together as with single ones, damaged ones included") {
  using namespace troupe;
  dice chance{1};
  std::vector<std::string> contents;
  for (int i = 0; i < 20'000; ++i) {
    const auto key = std::to_string(chance.below(5000));
    auto content = testing::encoded(kv::opcode::call, {});
    commands::call_header header;
    header.database = static_cast<std::uint8_t>(chance.chance(80) ? 0 : chance.below(256));
    commands::append_call(content, header, std::vector<std::string_view>{chance.chance(70) ? "incr" : "del", key});
    if (chance.chance(50))
      content = testing::encoded(kv::opcode::append, {key, "1"});
    if (chance.chance(10))
      content.resize(chance.below(content.size()));
    contents.push_back(content);
  }
  std::vector<command> all;
  all.reserve(contents.size());
  for (const auto& content : contents)
    all.push_back({log_index{all.size() + 1}, term_number{1}, 0, content});

  kv::store together;
  kv::store single;
  answer_list of_together;
  answer_list of_single;
  REQUIRE_EQ(together.apply(all, of_together), all.size());
  for (const auto& each : all)
    REQUIRE_EQ(single.apply({&each, 1}, of_single), 1);
  together.prefetch_queries(std::vector<std::string_view>(contents.begin(), contents.end()));
  CHECK(together.size() > 2000); // Small stores prefetch nothing.
  CHECK((of_together.bytes == of_single.bytes));
  CHECK((testing::dump(together) == testing::dump(single)));
}
