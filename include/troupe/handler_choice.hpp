/// \file
/// Finds out at compile time whether a message reaches the handler of its own type, or another by a conversion.
///
/// C++ does not reveal which overload a call selects, so there are two ways to ask. `stand_in` suits any state without
/// a template `handle`; a template would be compiled for the stand-in. The rivals suit any state that is not final.
/// A final state with a template `handle` is not checked.
#pragma once

#include "troupe/state_version.hpp"

#include <concepts>
#include <type_traits>
#include <utility>

namespace troupe::typed_parts {

// -- states without a template `handle` ------------------------------------------------------------------------------

template <class First, class Reply, class Owner>
void deduce_handler(Reply (Owner::*)(First));
template <class First, class Reply, class Owner>
void deduce_handler(Reply (Owner::*)(First) const);
template <class First, class Reply, class... Rest>
void deduce_handler(Reply (*)(First, Rest...));
template <class First, class Reply, class Owner, class... Rest>
void deduce_handler(Reply (Owner::*)(First, Rest...));
template <class First, class Reply, class Owner, class... Rest>
void deduce_handler(Reply (Owner::*)(First, Rest...) const);
template <class First, class Reply, class Owner, class... Rest>
void deduce_handler(Reply (Owner::*)(First, Rest...) &);
template <class First, class Reply, class Owner, class... Rest>
void deduce_handler(Reply (Owner::*)(First, Rest...) const&);

template <class State, class First>
concept deducible_handler = requires {
  typed_parts::deduce_handler<First>(&State::handle);
};

/// True only if no `handle` is a template: nothing can be deduced from overloads that include one.
template <class State, class List = logged_tags<State>>
inline constexpr bool has_no_template = false;
template <class State, class... Tags>
inline constexpr bool has_no_template<State, tags<Tags...>> = (... || deducible_handler<State, typename Tags::type>)
    || (... || deducible_handler<State, const typename Tags::type&>)
    || (... || deducible_handler<State, typename Tags::type&&>);

/// An argument that converts to `Argument` and to no other type.
template <class Argument>
class stand_in {
  // The conversions are private, so that the constructor of an optional or a variant cannot use them.
  template <class To>
  requires std::is_same_v<std::remove_const_t<To>, Argument>
  operator To() const;
  template <class To>
  requires std::is_same_v<To&, Argument> && std::negation_v<std::is_const<To>>
  operator To&() const;
  template <class To>
  requires std::is_same_v<const To&, Argument>
  operator const To&() const;

  template <class Self, class... Context, class Itself = stand_in>
  static auto test(int)
      -> decltype(void(std::declval<Self>().handle(std::declval<Itself>(), std::declval<Context>()...)),
                  std::true_type{});
  template <class...>
  static std::false_type test(long);

public:
  stand_in(const stand_in&) = delete; // So `std::any` does not take it.

  template <class Self, class... Context>
  static constexpr bool is_accepted = decltype(test<Self, Context...>(0))::value;
};

/// Returns whether a `stand_in` gives a true answer. It may not if a parameter's constructor takes every type.
template <class State>
constexpr bool suits_stand_ins() {
  using stranger = stand_in<void>;
  if constexpr (!has_no_template<State>)
    return false;
  else if constexpr (stranger::is_accepted<State&> || stranger::is_accepted<State&, handler_context<State>&>)
    return std::is_final_v<State>; // There is no other way.
  else
    return true;
}

// -- other states ----------------------------------------------------------------------------------------------------

struct rival_won {};

/// Adds a handler that beats each one that needs a conversion of the message, and no other.
template <class State>
struct with_generic_rival : State {
  using State::handle; // If this is an error, give the private `handle` another name.
  template <int = 0, class... Arguments>
  static rival_won handle(Arguments...);
};

/// Does the same for a `Message` in braces, which no template can deduce.
template <class State, class Message>
struct with_typed_rival : State {
  using State::handle;
  template <int = 0, class... Context>
  static rival_won handle(std::type_identity_t<Message>, Context...);
};

/// `Derived` with the qualifiers of `Self`.
template <class Self, class Derived>
using qualified_like = std::conditional_t<std::is_const_v<std::remove_reference_t<Self>>, const Derived&,
                                          std::conditional_t<std::is_lvalue_reference_v<Self>, Derived&, Derived&&>>;

// -- the questions ---------------------------------------------------------------------------------------------------

/// Returns whether a handler that names the type of `Argument` takes this call.
template <class Self, class Argument, class... Context>
constexpr bool has_exact_form() {
  using state = std::remove_cvref_t<Self>;
  if constexpr (suits_stand_ins<state>()) {
    // Beside a handler that takes anything, an exact one makes the call ambiguous.
    constexpr bool takes_anything = stand_in<void>::is_accepted<Self, Context...>;
    return takes_anything != stand_in<Argument>::template is_accepted<Self, Context...>;
  } else if constexpr (std::is_final_v<state>) {
    return false;
  } else {
    using rival = qualified_like<Self, with_typed_rival<state, std::remove_cvref_t<Argument>>>;
    return !requires(rival state, Argument message, Context... with) {
      { std::forward<rival>(state).handle({std::forward<Argument>(message)}, with...) } -> std::same_as<rival_won>;
    };
  }
}

template <class Self, class Message>
constexpr bool has_exact_forms() {
  using context = handler_context<std::remove_cvref_t<Self>>&;
  return has_exact_form<Self, Message>() || has_exact_form<Self, Message, context>() || has_exact_form<Self, Message&>()
      || has_exact_form<Self, Message&, context>();
}

/// Returns whether `State` has a handler that names `Message`. That includes forms which the library cannot call.
template <class State, class Message>
constexpr bool has_own_handler() {
  return has_exact_forms<State&, Message>() || has_exact_forms<const State&, Message>()
      || has_exact_forms<State&&, Message>();
}

/// Returns whether this call, which must compile, converts the message to another type.
template <class Self, class Message, class... Context>
constexpr bool converts_message() {
  using state = std::remove_cvref_t<Self>;
  if constexpr (suits_stand_ins<state>()) {
    return !has_exact_form<Self, Message, Context...>() && !has_exact_form<Self, const Message&, Context...>();
  } else if constexpr (std::is_final_v<state>) {
    return false;
  } else {
    using rival = qualified_like<Self, with_generic_rival<state>>;
    return requires {
      { std::declval<rival>().handle(std::declval<Message>(), std::declval<Context>()...) } -> std::same_as<rival_won>;
    };
  }
}

template <class State>
concept has_overloads = !requires {
  &State::handle;
};

/// Returns whether this call runs the handler of another type, although `Message` has its own.
template <class Self, class Message, class... Context>
constexpr bool misses_own_handler() {
  using state = std::remove_cvref_t<Self>;
  if constexpr (has_overloads<state>)
    if constexpr (converts_message<Self, Message, Context...>())
      return has_own_handler<state, Message>();
  return false;
}

} // namespace troupe::typed_parts
