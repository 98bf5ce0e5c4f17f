/// \file
/// Finds transactions and scripts that the source executes, and that a sharded cluster would refuse.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::importing {

/// An example of a transaction across slots. The source replicates a script as a transaction, too.
struct slot_crossing {
  /// A transaction that only deletes is `possible`: the source also sends one for keys that expire together.
  enum certainty : std::uint8_t { none, possible, certain } how = none;
  std::string keys = {}; ///< Two of its keys, as one printable word.

  /// Returns the line that comes before group 0's positions, so that later runs know it. Empty for `none`.
  [[nodiscard]] std::string stored_line() const;
  /// Reads that line from the text of the positions.
  [[nodiscard]] static slot_crossing stored_in(std::string_view positions);
  /// Returns the cause and the remedy.
  [[nodiscard]] std::string warning() const;
};

/// Watches the writes of the source's transactions.
class crossing_finder {
public:
  /// Forgets the keys of the previous transaction.
  void begin_transaction() { open_ = {}; }
  /// Notes a write of the open transaction. `command` is its name, in lower case.
  void note_write(std::string_view command, std::string_view key);
  /// Returns the first of the most certain examples.
  [[nodiscard]] const slot_crossing& found() const { return found_; }

private:
  struct transaction {
    std::optional<std::string> first_key;
    std::optional<std::string> other_key; ///< The first in another slot.
    bool only_deletes = true;
  };

  transaction open_;
  slot_crossing found_;
};

} // namespace troupe::importing
