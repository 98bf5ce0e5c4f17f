/// \file
/// Streams in the payloads of DUMP and RESTORE, with their groups, consumers and pending entries.
#pragma once

#include "app/commands/rdb/dump_values.hpp"
#include "app/kv/stream.hpp"

#include <cstdint>
#include <string>
#include <string_view>

namespace troupe::commands::dump {

/// Writes a stream as Redis 7.0 does, in steps that are short however large the stream is.
class stream_writer {
public:
  /// `stream` must outlive this object, and must not change.
  explicit stream_writer(const kv::stream_value& stream) : stream_{&stream} {}

  /// Appends a block, a group, a consumer or some pending entries. Returns false at the end, and appends nothing then.
  [[nodiscard]] bool append_next(std::string& out);

private:
  enum class step : std::uint8_t { begin, blocks, group, pending, consumer, held };

  void append_block_or_counters(std::string& out);
  void append_group(std::string& out);
  void append_pending(std::string& out);
  void append_consumer(std::string& out);
  void append_held(std::string& out);

  const kv::stream_value* stream_;
  step step_ = step::begin;
  std::uint64_t blocks_ = 0; ///< How many are written; likewise the next two.
  std::uint64_t groups_ = 0;
  std::uint64_t consumers_ = 0; ///< Of the present group.
  std::uint64_t group_ = 0;     ///< The number of the present group.
  std::uint64_t consumer_ = 0;  ///< The number of the present consumer.
  kv::stream_id next_pending_;
};

/// Reads a stream of any form, as `value_from` does.
[[nodiscard]] kv::record stream_from(reader& from, form how, kv::generation now, std::string_view key,
                                     const splitting& split);

} // namespace troupe::commands::dump
