/// \file
/// A client's command that waits for elements, as its node follows it through the log. See
/// app/store/waiting_calls.hpp for what the entries do.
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

/// Asks for the elements, waits, and asks again when the node's replica reports a change, when the time
/// is over, or when an entry was lost sight of. It has one entry under way at most.
class waiting_command {
public:
  /// An entry that finds no leader is written again after this,
  static constexpr auto retry_after = std::chrono::milliseconds{100};
  /// and the client gets UNCERTAIN if that has not helped for so long.
  static constexpr auto patience = std::chrono::seconds{10};

  struct answered {
    std::string_view answer;
  };
  struct not_answered {
    refusal why;
  };
  /// The client was served, or is no longer queued: the replica has reported it.
  struct changed {};
  /// CLIENT UNBLOCK.
  struct unblocked {
    bool with_error;
  };
  /// Its connection is to end.
  struct dismissed {};
  struct time_passed {};
  using event = std::variant<answered, not_answered, changed, unblocked, dismissed, time_passed>;

  /// At most one of the three is there. A reply or a refusal ends the command.
  struct output {
    std::string entry; ///< To be written.
    std::optional<std::string> reply;
    std::optional<refusal> refused;
  };

  /// `call` is what the client asks for, as `append_call` writes it. `entry` is to be written.
  waiting_command(const commands::waiter_id& who, std::string call, instant now)
      : who_{who}, call_{std::move(call)}, began_{now} {}

  [[nodiscard]] std::string entry() const;

  [[nodiscard]] output step(const event& what, instant now);

  /// By what the log knows the client: another start of its node, if it took this one for over.
  [[nodiscard]] const commands::waiter_id& who() const { return who_; }
  /// Nothing was there: the client waits.
  [[nodiscard]] bool is_queued() const { return is_queued_; }
  /// When `time_passed` is due; nothing while an entry is on its way, or the client waits for ever.
  [[nodiscard]] std::optional<instant> wakes_at() const;

private:
  output handle(const answered& m, instant now);
  output handle(const not_answered& m, instant now);
  output advance(instant now);

  commands::waiter_id who_;
  std::string call_;
  instant began_;
  std::optional<instant> deadline_;
  std::optional<instant> retry_at_;
  std::optional<commands::end_of_wait> end_; ///< What is to end it.
  bool is_under_way_ = true;
  bool is_queued_ = false;
  bool is_uncertain_ = false; ///< An entry was lost sight of.
  bool has_changed_ = false;  ///< Since the last entry was written.
  bool is_dismissed_ = false;
  bool has_asked_to_wait_ = true; ///< The last entry was `entry`.
};

/// The content of the entry that ends whatever a client still has to do with waiting: it is gone.
[[nodiscard]] std::string end_of_client(const commands::waiter_id& who);

/// The content of the entry by which the state gives up the reply of its last command that might have waited.
[[nodiscard]] std::string receipt_of(const commands::waiter_id& who);

} // namespace troupe::resp
