/// \file
/// Turns the commands of one client into the contents of entries and queries.
#pragma once

#include "app/connection/pipeline.hpp"
#include "app/node/node_state.hpp"
#include "app/store/effects.hpp"
#include "app/store/execute.hpp"
#include "app/store/short_entries.hpp"
#include "app/store/uploads.hpp"
#include "app/store/waiting_calls.hpp"
#include "messages/features.hpp"

#include <cstdint>
#include <optional>
#include <string>

namespace troupe::resp {

/// Chooses the form of a command's entry, and numbers what the log has to tell apart: seeds, waits and uploads.
class entry_encoder {
public:
  /// Both must outlive the encoder.
  entry_encoder(const node_state& node, const client_state& client) : node_{node}, client_{client} {}

  /// Returns whether a command of the store goes as a short entry. At level 0 there is no other form.
  [[nodiscard]] bool is_short(const commands::command& row, command_words arguments) const {
    if (!row.has_short_form() || client_.database != 0 || is_no_touch())
      return false;
    // A short entry has no deadline, and only a short GET carries the time that a read needs.
    const bool is_complete =
        row.is_write() ? row.short_form != kv::opcode::set || arguments.size() == 3 : row.short_form == kv::opcode::get;
    return is_complete || !has_feature(node_.level, feature::call_entries);
  }
  [[nodiscard]] static operation_plan plan_short(const commands::short_entry& entry, command_words arguments);
  void append_short(std::string& out, const commands::short_entry& entry, command_words arguments) const;

  /// Begins an entry that has scripts: the leader is to run them as the client's user.
  void append_request(std::string& out) const;
  [[nodiscard]] std::size_t request_bytes() const {
    return attachment_.size() + commands::request_bytes(client_.as.user);
  }
  /// Makes the next request one for a shard, until `detach`. `codes` are arguments.
  void attach(slot_number slot, std::string_view codes);
  void detach() {
    if (!attachment_.empty())
      std::string{}.swap(attachment_);
  }

  [[nodiscard]] operation_plan plan_call(const commands::command& row, command_words arguments) const;
  void append_call(std::string& out, const commands::command& row, command_words arguments);
  /// Returns a command without its code, as transactions and blocking commands embed it.
  [[nodiscard]] std::string embedded_call(const commands::command& row, command_words arguments, std::uint8_t database);
  [[nodiscard]] commands::call_header header_for(const commands::command& row, std::uint8_t database);

  /// Returns a number that differs from call to call, and from client to client.
  [[nodiscard]] std::uint64_t draw();

  /// Returns the id for the client's next blocking command.
  [[nodiscard]] commands::waiter_id next_waiter() const;
  void set_last_waiter(const commands::waiter_id& waiter) { last_waiter_ = waiter; }
  /// Returns the id of the client's last blocking command; nothing if the log knows of none.
  [[nodiscard]] const std::optional<commands::waiter_id>& last_waiter() const { return last_waiter_; }

  void begin_upload() { ++uploads_; }
  [[nodiscard]] commands::upload_id last_upload() const { return {node_.home, client_.who.id, uploads_}; }

  /// Returns an upper bound of what `arguments` take in any form, without a header.
  [[nodiscard]] static std::size_t encoded_bytes(command_words arguments) {
    std::size_t sum = 16;
    for (const auto each : arguments)
      sum += kv::encoded_argument_bytes(each.size());
    return sum;
  }

private:
  [[nodiscard]] bool is_no_touch() const { return client_.no_touch && has_feature(node_.level, feature::no_touch); }

  const node_state& node_;
  const client_state& client_;
  std::string attachment_;
  std::uint64_t draws_ = 0;
  std::uint64_t uploads_ = 0;
  std::optional<commands::waiter_id> last_waiter_;
};

} // namespace troupe::resp
