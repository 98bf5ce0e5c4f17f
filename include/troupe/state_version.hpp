/// \file
/// The versions of a replicated actor's state. docs/develop/versions.md shows an upgrade.
#pragma once

#include "troupe/handler_context.hpp"

#include <concepts>
#include <cstddef>
#include <functional>
#include <type_traits>
#include <utility>

namespace troupe {

/// With `using version = troupe::state_version<2>`, a state names the highest program version that it knows.
/// If its fields have changed, it also names the `Former` struct, and has a `static State convert(Former)`.
/// That struct runs, unchanged, up to its own version. The new one must keep all its tags.
template <program_version Number, class Former = void>
struct state_version {
  static_assert(Number >= 1, "troupe: versions count from 1");
  static constexpr program_version highest_program_version = Number;
  using former = Former;
};

namespace typed_parts {

template <class State>
struct version_of : state_version<1> {};
template <class State>
requires(State::version::highest_program_version >= 1) struct version_of<State> : State::version {
};

/// The tags that commands of `State` may have.
template <class State>
using logged_tags = decltype(joined(typename State::messages{}, typename timers_of<State>::type{}));

/// Calls `work` on a stack with so many bytes more than a usual one, and waits for it. Throws what `work` throws.
void call_with_stack(std::size_t more_bytes, const std::function<void()>& work);

/// `State` and its former structs. Only the one for the version in force has data.
template <class State, class Former = typename version_of<State>::former>
struct state_chain {
  static constexpr program_version first = version_of<Former>::highest_program_version + 1;
  static constexpr bool converts = requires(Former former) {
    { State::convert(std::move(former)) } -> std::same_as<State>;
  };
  static_assert(version_of<State>::highest_program_version >= first,
                "troupe: a version cannot go back. Give the state a higher one than its former struct has");
  static_assert(converts,
                "troupe: the conversion is missing. Add `static my_state convert(former_state old)` to the state");
  static_assert(logged_tags<State>::has_all(logged_tags<Former>{})
                    && effects_of<State>::type::has_all(typename effects_of<Former>::type{}),
                "troupe: the state lacks a tag of its former struct. Commands, timers and effects outlast the switch. "
                "To drop a tag, first empty the former struct; see docs/develop/versions.md");

  /// Calls `then` with the struct for that version.
  static auto visit(auto& self, program_version version, const auto& then) {
    return version >= first ? then(self.state) : state_chain<Former>::visit(self.earlier, version, then);
  }

  /// Returns the first version whose struct has that message.
  static program_version first_with(std::string_view tag) {
    return Former::messages::find(tag, [](auto) {}) ? state_chain<Former>::first_with(tag) : first;
  }

  /// Returns the first version whose struct has that name in any of its lists of tags.
  static program_version first_storing(std::string_view tag) {
    using all = decltype(joined(logged_tags<Former>{}, typename effects_of<Former>::type{}));
    return all::find(tag, [](auto) {}) ? state_chain<Former>::first_storing(tag) : first;
  }

  void switch_to(program_version version) {
    earlier.switch_to(version);
    if constexpr (converts) {
      if (version != first)
        return;
      const auto convert = [this] { state = State::convert(std::exchange(earlier.state, Former{})); };
      if constexpr (is_large<State> || is_large<Former>) // A parameter and a result by value are on the stack.
        call_with_stack(4 * (sizeof(State) + sizeof(Former)), convert);
      else
        convert();
    }
  }

  State state{};
  state_chain<Former> earlier;
};

template <class State>
struct state_chain<State, void> {
  static constexpr program_version first = 1;

  static auto visit(auto& self, program_version, const auto& then) { return then(self.state); }
  static program_version first_with(std::string_view) { return first; }
  static program_version first_storing(std::string_view) { return first; }
  void switch_to(program_version) {}

  State state{};
};

} // namespace typed_parts

} // namespace troupe
