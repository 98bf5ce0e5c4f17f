/// \file
/// MULTI, EXEC and WATCH, as far as a connection remembers them. See app/store/transaction.hpp for what becomes of
/// it in the log.
#pragma once

#include "app/admin/peer_replies.hpp"
#include "app/node/commands.hpp"
#include "app/node/status.hpp"
#include "app/store/transaction.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace troupe::resp {

/// A command of a transaction that the node carries out, once the log has carried out the others.
struct local_part {
  std::size_t place = 0; ///< Of its reply among all of them.
  const command_description* command = nullptr;
  std::vector<std::string> arguments;
  std::string reply = {}; ///< If it is known before the log has carried out the others.
};

/// What a client has queued since MULTI, and what it watches.
class transaction {
public:
  [[nodiscard]] bool is_open() const { return is_open_; }
  /// A command was refused while it was to be queued: EXEC will carry out nothing.
  [[nodiscard]] bool is_spoiled() const { return is_spoiled_; }
  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  [[nodiscard]] bool is_watching() const { return !watched_.empty(); }
  /// Whether EXEC may change something.
  [[nodiscard]] bool writes() const { return writes_; }

  /// MULTI, on this database.
  void open(std::uint8_t database) {
    is_open_ = true;
    database_ = database;
  }
  void spoil() { is_spoiled_ = is_open_; }
  /// A command for the state machine. `number` is the one that it is counted by.
  void queue(std::string call, std::size_t number, bool is_read) {
    bytes_ += call.size();
    queued_.push_back({false, std::move(call)});
    numbers_.push_back(number);
    writes_ = writes_ || !is_read;
  }
  /// A command for the node. Its reply has a place in the log already.
  void queue(const command_description& command, std::span<const std::string_view> arguments) {
    locals_.push_back({queued_.size(), &command, {arguments.begin(), arguments.end()}});
    for (const auto each : arguments)
      bytes_ += each.size();
    queued_.push_back({true, "+\r\n"});
  }
  /// The database that the next queued command is for: a queued SELECT changes it.
  [[nodiscard]] std::uint8_t database() const { return database_; }
  void select(std::uint8_t database) { database_ = database; }

  void watch(commands::watched_key key) { watched_.push_back(std::move(key)); }
  void unwatch() { watched_.clear(); }

  /// EXEC or DISCARD: it is over, and nothing is watched any more.
  void close() { *this = {}; }

  [[nodiscard]] const std::vector<commands::queued_command>& queued() const { return queued_; }
  [[nodiscard]] const std::vector<commands::watched_key>& watched() const { return watched_; }
  [[nodiscard]] const std::vector<std::size_t>& numbers() const { return numbers_; }
  [[nodiscard]] std::vector<local_part> take_locals() { return std::exchange(locals_, {}); }

  /// Whether a queued command tells of the peer, whose state is not known yet.
  [[nodiscard]] bool wants_status() const {
    return !heard_status_ && std::any_of(locals_.begin(), locals_.end(), [](const local_part& each) {
      return is_told_by_peer(each.command->what);
    });
  }
  /// EXEC has come, and the peer is asked.
  void ask_status() { asks_status_ = true; }
  /// The peer has said what it is, or (null) cannot.
  void hear_status(const node_status* status) {
    if (!asks_status_)
      return;
    heard_status_ = true;
    status_ = status != nullptr ? std::optional{*status} : std::nullopt;
  }
  [[nodiscard]] const std::optional<node_status>& status() const { return status_; }

private:
  std::vector<commands::queued_command> queued_;
  std::vector<std::size_t> numbers_; ///< Of those for the state machine.
  std::vector<local_part> locals_;
  std::vector<commands::watched_key> watched_;
  std::size_t bytes_ = 0;
  std::uint8_t database_ = 0;
  bool is_open_ = false;
  bool is_spoiled_ = false;
  bool writes_ = false;
  bool asks_status_ = false;
  bool heard_status_ = false;
  std::optional<node_status> status_;
};

} // namespace troupe::resp
