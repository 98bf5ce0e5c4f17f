/// \file
/// What a connection keeps between MULTI and EXEC. app/store/transaction.hpp has the entry that it becomes.
#pragma once

#include "app/commands/row.hpp"
#include "app/protocol/slots.hpp"
#include "app/store/transaction.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace troupe::resp {

/// A queued command that the node executes, after the log has executed the others.
struct queued_node_command {
  std::size_t position = 0; ///< Of its reply in the reply to EXEC.
  const commands::command* row = nullptr;
  std::vector<std::string> arguments;
};

/// What a client has queued since MULTI, and the keys that it watches.
class transaction {
public:
  [[nodiscard]] bool is_open() const { return is_open_; }
  /// Returns whether a command was refused since MULTI, or a WATCH before it. EXEC executes nothing then.
  [[nodiscard]] bool is_aborted() const { return is_aborted_; }
  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  /// Returns an estimate of the memory for the queued commands and the watched keys.
  [[nodiscard]] std::size_t memory_bytes() const { return bytes_ + overhead_bytes_ + watched_bytes_; }
  [[nodiscard]] bool has_writes() const { return has_writes_; }
  [[nodiscard]] bool has_scripts() const { return has_scripts_; }
  /// Returns whether the transaction has a slow read, and changes nothing. Ending a watch is a change.
  [[nodiscard]] bool is_slow_read() const { return has_slow_read_ && has_only_pure_reads_ && watched_.empty(); }
  /// Returns whether a queued command reads the node's status.
  [[nodiscard]] bool needs_status() const { return needs_status_; }

  void open(std::uint8_t database) {
    is_open_ = true;
    is_aborted_ = !refused_.empty();
    database_ = database;
  }
  /// Does nothing outside MULTI.
  void abort() { is_aborted_ = is_open_; }
  /// Ends the transaction, and forgets the watched keys.
  void close() { *this = {}; }

  /// Queues a command of the store, as `entry_encoder::embedded_call` returns it.
  void queue_for_store(const commands::command& row, std::string call) {
    bytes_ += call.size();
    overhead_bytes_ += sizeof(commands::queued_command);
    queued_.push_back({false, std::move(call)});
    store_commands_.push_back(row.number);
    has_writes_ = has_writes_ || row.is_write_for_clients();
    has_slow_read_ = has_slow_read_ || row.is_slow_read();
    has_only_pure_reads_ = has_only_pure_reads_ && row.is_pure_read();
    has_scripts_ = has_scripts_ || row.has(commands::evaluated);
  }
  /// Queues a command of the node. The entry gets a placeholder for its reply.
  void queue_for_node(const commands::command& row, command_words arguments) {
    node_commands_.push_back({queued_.size(), &row, {arguments.begin(), arguments.end()}});
    for (const auto each : arguments)
      bytes_ += each.size();
    overhead_bytes_ +=
        sizeof(commands::queued_command) + sizeof(queued_node_command) + arguments.size() * sizeof(std::string);
    queued_.push_back({true, "+\r\n"});
    needs_status_ = needs_status_ || row.has(commands::needs_status);
  }
  /// Returns the database of the next queued command. A queued SELECT changes it.
  [[nodiscard]] std::uint8_t database() const { return database_; }
  void select(std::uint8_t database) { database_ = database; }

  void watch(commands::watched_key key) {
    watched_bytes_ += sizeof key + key.key.size();
    if (!refused_.empty())
      refused_.erase({key.database, key.key});
    watched_.push_back(std::move(key));
  }
  /// Aborts the next transaction, unless a later WATCH of the key succeeds.
  /// Redis never fails a valid WATCH, so some clients do not read its reply.
  void refuse_watch(std::uint8_t database, std::string_view key) {
    constexpr std::size_t node_bytes = 80;
    if (refused_.emplace(database, key).second)
      watched_bytes_ += node_bytes + key.size();
  }
  void unwatch() {
    watched_ = std::vector<commands::watched_key>{};
    refused_.clear();
    watched_bytes_ = 0;
    slot_.reset();
  }

  /// In a sharded cluster: the one slot of its watched keys and commands.
  [[nodiscard]] std::optional<slot_number> slot() const { return slot_; }
  void set_slot(slot_number slot) { slot_ = slot; }
  /// Returns whether a queued command needs what only group 0 has.
  [[nodiscard]] bool needs_root() const { return needs_root_; }
  void require_root() { needs_root_ = true; }
  /// Returns whether TROUPE IMPORT is queued. No client can call a function that writes meanwhile.
  [[nodiscard]] bool is_import() const { return is_import_; }
  void mark_import() { is_import_ = true; }
  /// The code of its scripts, as arguments: see app/store/shard_scripts.hpp.
  [[nodiscard]] const std::string& codes() const { return codes_; }
  void add_code(std::string_view name, std::string_view code) {
    if (!code_names_.emplace(name).second)
      return;
    kv::append_argument(codes_, code);
    bytes_ += code.size();
  }

  [[nodiscard]] const std::vector<commands::queued_command>& queued() const { return queued_; }
  [[nodiscard]] const std::vector<commands::watched_key>& watched() const { return watched_; }
  /// Returns the row numbers of the queued commands of the store.
  [[nodiscard]] const std::vector<std::uint16_t>& store_commands() const { return store_commands_; }
  [[nodiscard]] std::vector<queued_node_command> take_node_commands() { return std::exchange(node_commands_, {}); }

private:
  std::vector<commands::queued_command> queued_;
  std::vector<std::uint16_t> store_commands_;
  std::vector<queued_node_command> node_commands_;
  std::vector<commands::watched_key> watched_;
  std::set<std::pair<std::uint8_t, std::string>> refused_; ///< Keys whose WATCH has failed, with their databases.
  std::optional<slot_number> slot_;
  std::set<std::string> code_names_;
  std::string codes_;
  std::size_t bytes_ = 0;
  std::size_t overhead_bytes_ = 0;
  std::size_t watched_bytes_ = 0;
  std::uint8_t database_ = 0;
  bool needs_root_ = false;
  bool is_import_ = false;
  bool is_open_ = false;
  bool is_aborted_ = false;
  bool has_writes_ = false;
  bool has_scripts_ = false;
  bool has_slow_read_ = false;
  bool has_only_pure_reads_ = true;
  bool needs_status_ = false;
};

} // namespace troupe::resp
