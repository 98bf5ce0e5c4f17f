/// \file
/// What the commands of streams share: ids as arguments, ids and entries in replies.
#pragma once

#include "app/commands/subcommands.hpp"
#include "app/kv/stream.hpp"

#include <cstdint>
#include <optional>
#include <string_view>

namespace troupe::commands {

inline constexpr std::string_view invalid_stream_id = "ERR Invalid stream ID specified as stream command argument";

/// An id as clients write it: `5`, `5-1` or `5-*`.
struct written_id {
  std::uint64_t ms = 0;
  std::optional<std::uint64_t> seq;
  bool has_any_seq = false; ///< It ends with `-*`.
};

/// Throws `refused` if it is none.
[[nodiscard]] written_id written_id_of(std::string_view text);
/// Argument `i`, which may end with no `-*`; `seq` stands for one that is not there.
[[nodiscard]] kv::stream_id stream_id_at(const call& c, std::size_t i, std::uint64_t seq = 0);
/// Where a range begins and ends: `-`, `+`, ids, and ids behind a `(`, which are not part of it.
[[nodiscard]] kv::stream_id first_id_at(const call& c, std::size_t i);
[[nodiscard]] kv::stream_id last_id_at(const call& c, std::size_t i);

void say(reply_writer& reply, kv::stream_id id);
/// An array of fields and values; null if the entry is gone.
void reply_parts(reply_writer& reply, const std::optional<kv::stream_value::entry>& entry);
void say(reply_writer& reply, const kv::stream_value::entry& entry);

/// Decides how many entries fit into a reply whose caller asks again for the rest. See `call::page_bytes`.
class stream_page {
public:
  explicit stream_page(std::size_t most_bytes) : most_bytes_{most_bytes} {}

  /// Returns the bytes of an entry in a reply. Without an entry, they suffice for its id alone.
  [[nodiscard]] static std::size_t bytes_of(const std::optional<kv::stream_value::entry>& entry);

  /// Returns whether an item fits, and then counts it. The first item always does.
  [[nodiscard]] bool take(std::size_t bytes) {
    const bool fits = bytes_ == 0 || bytes_ + bytes <= most_bytes_;
    bytes_ += fits ? bytes : 0;
    return fits;
  }
  /// Counts an item that the reply must have.
  void reserve(std::size_t bytes) { bytes_ += bytes; }

private:
  std::size_t most_bytes_;
  std::size_t bytes_ = 0;
};

/// The group that argument 3 names, of the stream that argument 2 names. Throws `refused` if there is none.
[[nodiscard]] kv::stream_value::group named_group(const call& c, const kv::stream_value& stream);

} // namespace troupe::commands
