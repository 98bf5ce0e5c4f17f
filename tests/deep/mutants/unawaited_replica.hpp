/// \file
/// Two stores apply the same transactions, and only one of them replies.
/// The simulator cannot show that: its ledger awaits the answers of all replicas.
#pragma once

#include "app/store/execute.hpp"
#include "app/store/store.hpp"
#include "app/store/transaction.hpp"
#include "messages/feature_level.hpp"

#include <cstdint>
#include <optional>
#include <random>
#include <string>
#include <string_view>
#include <vector>

namespace troupe {

/// Returns a violation if their states differ. The read of about every second transaction passes the limit of a reply.
inline std::optional<std::string> play_unawaited_replica(std::uint64_t seed) {
  using words = std::vector<std::string_view>;
  std::mt19937_64 draw{seed};
  kv::store replying;
  kv::store other;
  for (std::uint64_t index = 1; index <= 20; ++index) {
    const auto key = std::to_string(index);
    std::vector<commands::queued_command> queued;
    for (const auto& each : {words{"SADD", key, "a"}, words{"SRANDMEMBER", key, draw() % 2 == 0 ? "-2" : "-9000000"}})
      commands::append_call(queued.emplace_back().content, {}, each);
    std::string content;
    kv::append_opcode(content, kv::opcode::exec);
    commands::append_transaction(content, false, {}, queued);
    for (auto* store : {&replying, &other}) {
      const command entry{log_index{index}, term_number{1}, 0, content, highest_feature_level, store == &replying};
      answer_list answers;
      static_cast<void>(store->apply({&entry, 1}, answers));
    }
    if (replying.state_hash() != other.state_hash())
      return "I49: after transaction " + key + ", the replica that replies differs from the other one";
  }
  return replying.size() > 0 ? std::nullopt : std::optional<std::string>{"no transaction has run"};
}

} // namespace troupe
