/// \file
/// Replies that share a large string with the store. To copy it would keep all other clients waiting.
#pragma once

#include "app/kv/keyspace.hpp"
#include "app/protocol/reply.hpp"
#include "troupe/state_machine.hpp"

#include <cstddef>
#include <cstdint>

namespace troupe::commands {

/// Shorter strings are copied: that costs less than sharing them.
inline constexpr std::size_t least_shared_bytes = std::size_t{8} << 10;

/// Whether the present reply may share that string. It would hold the key as well, which no bound counts.
[[nodiscard]] inline bool is_shared(const kv::apply_context& context, const kv::record& string) {
  return context.sharing != nullptr && string.value().size() >= least_shared_bytes
      && string.key().size() < least_shared_bytes;
}

/// Continues the open answer with a bulk reply that shares the string.
inline void append_shared(answer_list& answers, const kv::record& string) {
  reply::append_header(answers.bytes, '$', static_cast<std::int64_t>(string.value().size()));
  answers.share(string.shared_value());
  answers.bytes += "\r\n";
}

} // namespace troupe::commands
