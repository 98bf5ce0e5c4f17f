/// \file
/// A client's blocking command, as its node follows it through the log. See app/store/waiting_calls.hpp for what the
/// entries do.
#pragma once

#include "app/store/waiting_calls.hpp"
#include "troupe/client_messages.hpp"
#include "troupe/types.hpp"

#include <chrono>
#include <optional>
#include <string>
#include <string_view>
#include <variant>

namespace troupe::resp {

/// Submits the command and waits. Submits another entry when the replica reports a change, the timeout ends, or an
/// answer was lost. At most one entry is under way.
class waiting_command {
public:
  /// The delay before an entry that got no answer is submitted again.
  static constexpr auto retry_after = std::chrono::milliseconds{100};
  /// The client receives UNCERTAIN if retries have failed for this long.
  static constexpr auto retry_timeout = std::chrono::seconds{10};

  struct answered {
    std::string_view answer;
  };
  struct not_answered {
    refusal why;
  };
  /// The replica has reported that the client was served, or is no longer queued.
  struct changed {};
  /// CLIENT UNBLOCK.
  struct unblocked {
    bool with_error;
  };
  /// The client's connection is closing.
  struct dismissed {};
  struct time_passed {};
  using event = std::variant<answered, not_answered, changed, unblocked, dismissed, time_passed>;

  /// At most one member is set. A reply or a refusal ends the command.
  struct output {
    std::string entry; ///< The entry to submit.
    std::optional<std::string> reply;
    std::optional<refusal> refused;
  };

  /// `call` is the client's command, as `append_call` writes it. The caller must then submit `entry()`.
  waiting_command(const commands::waiter_id& who, std::string call, instant now, feature_level level = 1)
      : who_{who}, call_{std::move(call)}, began_{now}, level_{level} {}

  [[nodiscard]] std::string entry() const;

  [[nodiscard]] output step(const event& what, instant now);

  /// Returns the client's id in the log. Its start number changes if the log treats the node's start as ended.
  [[nodiscard]] const commands::waiter_id& who() const { return who_; }
  /// Returns the client's command, as `append_call` writes it.
  [[nodiscard]] std::string_view call() const { return call_; }
  /// Returns whether the client is blocked: the command found no elements.
  [[nodiscard]] bool is_queued() const { return is_queued_; }
  /// Returns whether the log may have given the client a reply that the node has not received yet.
  [[nodiscard]] bool may_be_served() const { return is_under_way_ || retry_at_.has_value(); }
  /// Returns when `time_passed` is due; nothing while an entry is under way, or if there is no timeout.
  [[nodiscard]] std::optional<instant> wakes_at() const;

private:
  output handle(const answered& m, instant now);
  output handle(const not_answered& m, instant now);
  output advance(instant now);

  commands::waiter_id who_;
  std::string call_;
  instant began_;
  feature_level level_;
  std::optional<instant> deadline_;
  std::optional<instant> retry_at_;
  std::optional<commands::end_of_wait> end_; ///< Why the wait must end.
  bool is_under_way_ = true;
  bool is_queued_ = false;
  bool is_uncertain_ = false; ///< The outcome of an entry is unknown.
  bool has_changed_ = false;  ///< `changed` came after the last entry was submitted.
  bool is_dismissed_ = false;
  bool has_asked_to_wait_ = true; ///< The last entry submitted was `entry()`.
};

/// Returns the entry that ends a departed client's blocking commands.
[[nodiscard]] std::string end_of_client(const commands::waiter_id& who);

/// Returns the entry that lets the store drop the reply to the client's last blocking command.
[[nodiscard]] std::string receipt_of(const commands::waiter_id& who);

} // namespace troupe::resp
