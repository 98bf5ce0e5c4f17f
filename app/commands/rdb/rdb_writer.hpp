/// \file
/// The databases as a file of Redis: what `TROUPE BACKUP` gives out.
#pragma once

#include "app/commands/rdb/dump_stream.hpp"
#include "app/kv/databases.hpp"
#include "app/kv/piece_buffer.hpp"
#include "app/users/user_table.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace troupe::commands {

/// Returns whether an import was under way when the view was taken. The file's first piece suffices.
[[nodiscard]] bool is_taken_during_import(std::string_view file);

/// All databases as they were at one moment, written as an RDB file of version 10, a piece at a time. Redis 7.0 and all
/// later ones load it. A hash whose fields expire needs Redis 7.4.
///
/// However large a value is, a piece takes about as long as any other. Only a string or an element is written whole.
class rdb_writer {
public:
  /// Takes a view of the databases, in constant time. They may change from then on.
  explicit rdb_writer(kv::databases& all, const users::user_table& users = *users::user_table::initial());
  /// Writes a shard's part of a file: it has no head, and so no settings, users or functions.
  [[nodiscard]] static rdb_writer of_shard(kv::databases& all);
  /// The end mark and the checksum.
  static constexpr std::size_t end_bytes = 9;

  /// The next piece; an empty one is the end. The last one ends with the checksum of all.
  [[nodiscard]] std::string next();

  /// How many keys the file has in the end. Those whose time is over, but which no entry has removed yet, are among
  /// them: each brings its deadline along.
  [[nodiscard]] std::uint64_t keys() const { return keys_; }
  /// The last entry whose effect is in it.
  [[nodiscard]] std::uint64_t index() const { return index_; }

  static constexpr std::size_t piece_bytes = std::size_t{512} << 10;

private:
  [[nodiscard]] std::string& out() { return text_.text(); }
  /// Appends what comes next. False at the end.
  bool write_more();
  void write_head(const kv::machine_clock& clock);
  void write_key(const kv::record& entry);
  void write_items();
  void write_end();

  std::vector<kv::trie_view> views_; ///< Of each database.
  std::uint64_t keys_ = 0;
  std::uint64_t index_;
  std::size_t database_ = 0;
  std::optional<kv::trie_walk> walk_; ///< Of that database; nothing before the first one, and behind the last.
  /// The large value that is being written, and how many of its items are.
  const kv::record* large_ = nullptr;
  std::uint64_t written_ = 0;
  std::optional<dump::stream_writer> stream_; ///< Of the stream that is being written.
  kv::piece_buffer text_;                     ///< Written, and not yet given out.
  std::uint64_t checksum_ = 0;                ///< Of what was given out.
  bool has_ended_ = false;
};

} // namespace troupe::commands
