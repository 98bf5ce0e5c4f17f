/// \file
/// The time, version, effects, timers and monitors of a replicated actor's handlers.
#pragma once

#include "troupe/agenda.hpp"
#include "troupe/tags.hpp"

#include <caf/error.hpp>
#include <caf/timespan.hpp>
#include <caf/timestamp.hpp>

#include <chrono>
#include <string>
#include <string_view>

namespace troupe {

namespace typed_parts {

/// `State::effects` and `State::timers`, or empty lists.
template <class State>
struct effects_of : std::type_identity<tags<>> {};
template <class State>
requires requires {
  typename State::effects;
}
struct effects_of<State> : std::type_identity<typename State::effects> {};

template <class State>
struct timers_of : std::type_identity<tags<>> {};
template <class State>
requires requires {
  typename State::timers;
}
struct timers_of<State> : std::type_identity<typename State::timers> {};

/// Whether the program has a `set_timer` for that type. Compiling the call instantiates the note, which sets it before
/// `main`.
template <class Message>
inline bool is_set_as_timer = false;
template <class Message>
inline const bool is_timer_noted = is_set_as_timer<Message> = true;

/// Returns what `handler_context::monitor` does. `silence` is in microseconds.
[[nodiscard]] caf::error set_monitor(agenda& in, const std::string& name, const sender_id* sender,
                                     std::int64_t silence);

} // namespace typed_parts

/// A handler of `State` may take this as its second parameter. A read takes it as const. Valid during the call only.
template <class State>
class handler_context {
public:
  explicit handler_context(agenda& its_agenda, program_version in_force = 1, const sender_id* sender = nullptr)
      : agenda_{its_agenda}, version_{in_force}, sender_{sender} {}

  /// Returns the program version in force.
  [[nodiscard]] program_version version() const { return version_; }

  /// Returns log time, which is equal on all replicas and never goes back. A read gets that of the last applied entry.
  [[nodiscard]] caf::timestamp now() const { return caf::timestamp{std::chrono::microseconds{agenda_.now()}}; }

  /// Returns 0, or after a restore a number that no counter of the old cluster has reached. See `agenda::id_floor`.
  /// So `token = std::max(token, context.id_floor()) + 1` never repeats a token.
  [[nodiscard]] std::uint64_t id_floor() const { return agenda_.id_floor(); }

  /// Emits a message whose type is in `State::effects`, and returns its id. See `replicated::deliver_effects`.
  template <class Effect>
  std::uint64_t emit(const Effect& message) {
    using effects = typename typed_parts::effects_of<State>::type;
    static_assert(effects::template has<Effect>, "troupe: emit needs a type that is among the state's `effects`");
    std::string content;
    effects::save(message, content);
    return agenda_.emit(std::move(content));
  }

  /// Sets the timer `name`, or replaces it. After that much log time, the handler of `message` runs as a command.
  /// Its type must be in `State::timers`, which clients cannot send, or be a command in `State::messages`.
  /// A span over 200 years counts as 200 years.
  template <class Message, class Rep = caf::timespan::rep, class Period = caf::timespan::period>
  void set_timer(std::string name, std::chrono::duration<Rep, Period> after, const Message& message) {
    using timers = typename typed_parts::timers_of<State>::type;
    using list = std::conditional_t<timers::template has<Message>, timers, typename State::messages>;
    static_assert(list::template has<Message>,
                  "troupe: set_timer needs a type that is among the state's `timers` or `messages`");
    static_cast<void>(&typed_parts::is_timer_noted<Message>);
    std::string content;
    list::save(message, content);
    const std::int64_t due = agenda_.now() + microseconds_in(after);
    agenda_.set_timer(std::move(name), due, std::move(content));
  }

  /// Returns whether that timer was set.
  bool cancel_timer(std::string_view name) { return agenda_.cancel_timer(name); }

  /// Sets the monitor `name` on the sender of this request, or replaces it. The handler of `monitor_down` runs once
  /// when that actor exits, or when its node restarts or is silent for `silence`, at least the longest election
  /// timeout. A handle from `connect` takes the place of that node, and gets two seconds more than that timeout.
  /// Returns an error, and changes nothing, without a sender, below feature level 3, or at 100,000 monitors.
  template <class Rep, class Period>
  [[nodiscard]] caf::error monitor(const std::string& name, std::chrono::duration<Rep, Period> silence) {
    static_assert(typed_parts::timers_of<State>::type::template has<monitor_down>,
                  "troupe: monitor needs `troupe::tag<\"down\", troupe::monitor_down>` among the state's `timers`");
    return typed_parts::set_monitor(agenda_, name, sender_, microseconds_in(silence));
  }

  /// Removes a monitor, so that no `monitor_down` comes for it. Returns whether it was set.
  bool demonitor(std::string_view name) { return agenda_.monitors().erase(name); }

private:
  static constexpr std::chrono::microseconds longest_timer = std::chrono::years{200};

  template <class Rep, class Period>
  static std::int64_t microseconds_in(std::chrono::duration<Rep, Period> span) {
    if (std::chrono::duration<double>{span} > longest_timer) // Converting it might overflow.
      return longest_timer.count();
    return std::chrono::ceil<std::chrono::microseconds>(std::max(span, span.zero())).count();
  }

  agenda& agenda_;
  program_version version_;
  const sender_id* sender_;
};

} // namespace troupe
