/// \file
/// Turns the bytes that a master sends to its replica into steps. No sockets.
#pragma once

#include "actors/client/resp_reply_reader.hpp"
#include "app/cli/import/import_step.hpp"
#include "app/cli/import/slot_crossing.hpp"
#include "app/cli/import/source_master.hpp"
#include "app/commands/row.hpp"

#include <deque>
#include <utility>

namespace troupe::importing {

/// A step ends between the source's transactions.
/// A transaction is split only after 8 MiB, 500,000 words or a FUNCTION command, or where it would exceed a limit.
class stream_decoder {
public:
  /// The first byte that is fed follows `offset`.
  stream_decoder(std::int64_t offset, unsigned database, import_limits limits, source_master master = {})
      : limits_{limits}, master_{std::move(master)}, fed_{offset}, database_{database}, read_{offset, database},
        taken_{read_} {}

  void feed(std::string_view bytes);

  /// Returns the next step, which may have no commands; nothing if more bytes are needed.
  /// Throws `must_begin_again` at a command that Troupe cannot import, once all before it is returned.
  [[nodiscard]] std::optional<import_step> take();

  /// The source's offset and selected database behind the last step.
  [[nodiscard]] std::int64_t offset() const { return taken_.offset; }
  [[nodiscard]] unsigned database() const { return taken_.database; }
  /// Returns the master that Sentinel has named in the stream, if any.
  [[nodiscard]] const std::optional<endpoint>& sentinel_master() const { return sentinel_.master; }
  /// Returns a transaction so far that a sharded target would refuse from a client.
  [[nodiscard]] const slot_crossing& crossing() const { return crossings_.found(); }

private:
  struct place {
    std::int64_t offset;
    unsigned database;
  };

  /// Adds the next command to `open_`. Returns false if it has not arrived, or sets `refusal_`.
  bool read_command();
  /// Moves `open_` to `closed_`. While a command is added, `read_` is still the place before it.
  void close();
  void add(backup::words command);
  void add_write(const std::string& name, backup::words command);
  /// Sets `slot_`, and updates `crossings_`. Returns why the command cannot be imported, or an empty text.
  [[nodiscard]] std::string_view find_slot(const commands::command& row, command_words arguments);
  [[nodiscard]] imported_command in_place(backup::words command) const {
    return {database_, std::move(command), slot_, read_.offset};
  }
  /// Adds a DEL or UNLINK for each key. A run that resumes among them repeats the first ones.
  void add_deletions(const std::string& name, backup::words command);
  void add_flush_of_slots(backup::words ranges, bool is_for_all_databases);
  /// Adds Valkey's CLUSTER FLUSHSLOT, which leaves the keys of other masters alone.
  void add_flush_of_slot(const std::string& number);
  void add_whole(const std::string& name, backup::words command);
  /// Adds commands that leave the position before the present command. So a run that resumes repeats them.
  void add_repeatable(std::vector<backup::words> parts);
  void add_restore_in_parts(const backup::words& command, const std::string& what);
  void add_staged(const backup::words& command);

  resp_reply_reader reader_;
  import_limits limits_;
  source_master master_;
  std::optional<slot_number> slot_; ///< Of the command that is being added.
  std::int64_t fed_;
  unsigned database_;
  place read_; ///< Behind `open_`.
  place taken_;
  import_step open_;                                 ///< The command or transaction that has not ended yet.
  std::deque<std::pair<import_step, place>> closed_; ///< Those that are in no step yet, each with the place behind it.
  bool is_in_transaction_ = false;
  sentinel_choice sentinel_;
  crossing_finder crossings_;
  std::string refusal_;
};

} // namespace troupe::importing
