/// \file
/// The commands that make a key of a backup.
#pragma once

#include "app/cli/backup/rdb_reader.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace troupe::backup {

using words = std::vector<std::string>;

/// Larger values are written in parts, each about as long: one huge command would hold up all others.
inline constexpr std::size_t part_bytes = std::size_t{256} << 10;

/// Returns whether RESTORE accepts the payload.
[[nodiscard]] bool is_restorable(std::string_view payload);

/// Returns what the key's deadline adds to its live bytes.
[[nodiscard]] std::uint64_t live_bytes_of_deadline(const rdb_key& key);

/// Turns the keys of a file into commands that a node accepts. Holds one part of a value at a time.
///
/// Uses Redis's commands where they can make the value, so that the cluster may stay at feature level 1.
/// `TROUPE MERGE` makes the others: streams that RESTORE refuses, and elements that exceed one command.
class key_commands {
public:
  /// What the node accepts.
  struct target {
    std::size_t argument_bytes = std::size_t{32} << 20; ///< Its `--max-argument-size`.
    bool has_merge = false; ///< The cluster has feature level 2 already, so no large stream needs to go whole.
    bool has_newer_commands =
        false; ///< Its fields can expire, it executes staged commands, and its strings pass 16 MiB.
    bool copies_due_fields = false;   ///< Its COPY takes fields that are due.
    bool scratch_follows_key = false; ///< The user's key patterns need that. See `scratch_name`.

    /// Returns how many bytes the node surely takes in one command.
    [[nodiscard]] std::size_t command_bytes() const;
  };

  /// What became of a key.
  struct outcome {
    /// The only command of a small key. It was not sent, and may run twice.
    std::optional<words> single;
    /// The last two commands of a large key. They were not sent, and give `parts_key` the key's deadline and name.
    /// They must run as one, and change nothing if they run again.
    std::vector<words> renaming;
    bool is_empty = false; ///< A collection without elements. It has no commands.
    bool has_field_deadlines = false;
    kv::kind kind = kv::kind::string;
    std::uint64_t length = 0; ///< A string's bytes, or a collection's elements.
    std::uint64_t bytes = 0;  ///< Its `kv::record::live_bytes` in a node. Slightly less for a value of several parts.
  };

  /// Receives the commands that gather a large key in `parts_key`, in order. May throw.
  using sender = std::function<void(words)>;

  /// `seed` makes the names of scratch keys differ from those of any other run.
  key_commands(target node, std::uint64_t seed) : node_{node}, seed_{seed} {}

  /// Reads the value of `key`, which is the present key of `from`. Throws `unreadable` if no node can hold it.
  [[nodiscard]] outcome make(rdb_reader& from, const rdb_key& key, const sender& send);

  /// The scratch key of the last large key. Each `make` takes a new one.
  [[nodiscard]] const std::string& parts_key() const { return parts_key_; }
  /// The scratch key that holds pieces of an element while `send` gets those; else empty. It expires after an hour.
  [[nodiscard]] const std::string& pieces_key() const { return pieces_key_; }

private:
  [[nodiscard]] std::optional<outcome> try_make(rdb_reader& from, const rdb_key& key, const sender& send,
                                                bool needs_whole_stream);
  [[nodiscard]] std::optional<words> single_command(const rdb_key& key, const kv::record& value) const;
  void send_part(const rdb_key& key, const kv::record& part, const sender& send);
  void send_merge(const rdb_key& key, const kv::record& part, const sender& send);
  [[nodiscard]] std::string next_scratch(const rdb_key& key);
  [[nodiscard]] bool fits(const words& command) const;

  target node_;
  std::uint64_t seed_;
  std::uint64_t scratch_count_ = 0;
  std::string parts_key_;
  std::string pieces_key_;
};

} // namespace troupe::backup
