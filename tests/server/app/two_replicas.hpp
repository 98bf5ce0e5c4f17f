/// \file
/// Entries from words, and two stores that must stay equal.
#pragma once

#include "app/store/execute.hpp"
#include "app/store/transaction.hpp"
#include "tests/server/app/kv_world.hpp"

#include <string>
#include <vector>

namespace troupe::testing::costs {

using line = std::vector<std::string>;

inline std::string embedded(const line& words) {
  std::string call;
  commands::append_call(call, {}, std::vector<std::string_view>{words.begin(), words.end()});
  return call;
}

inline std::string as_write(const line& words) {
  return encoded(kv::opcode::call, {}) + embedded(words);
}

inline std::string as_read(const line& words) {
  return encoded(kv::opcode::ask, {}) + embedded(words);
}

inline std::string as_transaction(const std::vector<line>& lines) {
  std::vector<commands::queued_command> queued;
  queued.reserve(lines.size());
  for (const auto& each : lines)
    queued.push_back({false, embedded(each)});
  auto content = encoded(kv::opcode::exec, {});
  commands::append_transaction(content, false, {}, queued);
  return content;
}

/// Returns `words`, and `part` so many times behind them.
inline line with(line words, const line& part, int times) {
  for (; times > 0; --times)
    words.insert(words.end(), part.begin(), part.end());
  return words;
}

/// The replica that replies, and one that does not. Each entry must leave them equal.
struct two_replicas {
  std::string apply(std::string_view content) {
    ++index;
    auto reply = apply_to(replying, content, true);
    dropped = apply_to(other, content, false);
    CHECK(replying.state_hash() == other.state_hash());
    return reply;
  }
  /// Applies the entry `index` to one of them.
  std::string apply_to(kv::store& store, std::string_view content, bool is_awaited) const {
    const command entry{log_index{index}, term_number{1}, time, content, level, is_awaited};
    answer_list answers;
    REQUIRE(store.apply({&entry, 1}, answers) == 1);
    return std::move(answers.bytes);
  }
  std::string write(const line& words) { return apply(as_write(words)); }

  feature_level level = 2;
  kv::store replying{};
  kv::store other{};
  std::string dropped{}; ///< The last answer of `other`.
  std::uint64_t index = 0;
  std::int64_t time = 1000; ///< In microseconds.
};

} // namespace troupe::testing::costs
