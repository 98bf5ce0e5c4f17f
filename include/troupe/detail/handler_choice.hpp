/// \file
/// Finds out at compile time whether a message reaches the handler of its own type, or another by a conversion.
///
/// C++ does not reveal which overload a call selects, so a `stand_in` for the message tries each form of the call.
/// A generic handler with a deduced reply type may not compile for it. Where a template may exist, the message is
/// therefore first tried in braces, from which nothing is deduced. In doubt, the program is accepted.
#pragma once

#include "troupe/state_version.hpp"

#include <concepts>
#include <type_traits>
#include <utility>

namespace troupe::typed_parts {

// -- trial calls -----------------------------------------------------------------------------------------------------

struct no_handler {};

/// An argument that converts to `Argument` and to no other type.
template <class Argument>
class stand_in {
  // The conversions are private, so that the constructor of an optional or a variant cannot use them.
  template <class To>
  requires std::is_same_v<std::remove_const_t<To>, Argument>
  operator To() const volatile;
  template <class To>
  requires std::is_same_v<To&, Argument> && std::negation_v<std::is_const<To>>
  operator To&() const volatile;
  template <class To>
  requires std::is_same_v<const To&, Argument>
  operator const To&() const volatile;

  // Neither `auto&` nor `const auto&` binds to a volatile rvalue.
  template <class Self, class... Context, class Itself = volatile stand_in>
  static auto call(int) -> decltype(std::declval<Self>().handle(std::declval<Itself>(), std::declval<Context>()...));
  template <class...>
  static no_handler call(long);

  template <class Self, class... Context, template <class...> class Template, class... Types,
            class Itself = volatile stand_in>
  static auto call_template(Template<Types...>*)
      -> decltype(std::declval<Self>().template handle<Types...>(std::declval<Itself>(), std::declval<Context>()...));
  template <class...>
  static no_handler call_template(const void*);

public:
  stand_in(const stand_in&) = delete; // So `std::any` does not take it.

  template <class Self, class... Context>
  struct reply {
    using type = decltype(call<Self, Context...>(0));
  };

  /// Whether `Argument` is a `put<T>`, say, and `handle<T>` takes it.
  template <class Self, class... Context>
  static constexpr bool fits_template =
      !std::is_same_v<no_handler,
                      decltype(call_template<Self, Context...>(std::declval<std::remove_cvref_t<Argument>*>()))>;
};

template <class Self, class Argument, class... Context>
using stand_in_reply = typename stand_in<Argument>::template reply<Self, Context...>::type;

template <class Self, class Argument, class... Context>
auto call_in_braces(int)
    -> decltype(std::declval<Self>().handle({std::declval<Argument>()}, std::declval<Context>()...));
template <class...>
no_handler call_in_braces(long);

template <class... Call>
using braced_reply = decltype(call_in_braces<Call...>(0));

template <class... Call>
concept fits_in_braces = !std::is_same_v<braced_reply<Call...>, no_handler>;

// -- whether a stand-in is needed, or harmless -----------------------------------------------------------------------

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

template <class Message, class... Tags>
constexpr bool converts_to_other_tag(const tags<Tags...>* /*list*/) {
  return (...
          || (!std::is_same_v<Message, typename Tags::type> && std::is_convertible_v<Message, typename Tags::type>));
}

// The formatter cannot parse `||` between concepts.
// clang-format off
template <class State, class Message, class... Context>
concept fits_form = fits_in_braces<State&, Message, Context...> || fits_in_braces<State&, Message&, Context...>
    || stand_in<Message>::template fits_template<State&, Context...>;

template <class Reply, class... Call>
concept has_other_reply = fits_in_braces<Call...> && !std::is_same_v<braced_reply<Call...>, Reply>;

/// Returns whether there is a sign that another form of this call reaches another handler.
template <class Self, class Message, class... Context>
constexpr bool has_second_handler() {
  using state = std::remove_cvref_t<Self>;
  using context = handler_context<state>&;
  using reply = braced_reply<Self, Message, Context...>;
  if constexpr (std::is_same_v<Self, const state&>
                && (converts_to_other_tag<Message>(static_cast<logged_tags<state>*>(nullptr))
                    || stand_in<Message>::template fits_template<state&, Context...>))
    return true;
  else if constexpr (sizeof...(Context) == 0)
    return fits_form<state, Message, context> || has_other_reply<reply, state&, Message>
        || has_other_reply<reply, state&, Message&>;
  else
    return fits_form<state, Message> || has_other_reply<reply, state&, Message, context>
        || has_other_reply<reply, state&, Message&, context>;
}

// -- the questions ---------------------------------------------------------------------------------------------------

template <class Self, class Reply, class... Parameters>
using member_of =
    std::conditional_t<std::is_const_v<std::remove_reference_t<Self>>, Reply(Parameters...) const, Reply(Parameters...)>
        std::remove_cvref_t<Self>::*;

template <class Self, class Reply, class... Parameters>
concept has_signature = requires(member_of<Self, Reply, Parameters...> member) {
  member = &std::remove_cvref_t<Self>::handle;
};

/// Whether a handler has just these parameters, or a template can have them.
template <class Self, class Reply, class Message, class... Context>
concept takes_copy_or_reference =
    has_signature<Self, Reply, const Message&, Context...> || has_signature<Self, Reply, Message, Context...>;

/// A handler that takes anything also takes `stand_in<void>`. Beside it, an exact one may make the call ambiguous.
template <class Self, class Argument, class... Context>
concept notices_stand_in =
    !std::is_same_v<stand_in_reply<Self, Argument, Context...>, stand_in_reply<Self, void, Context...>>;

/// Whether a handler that names the type of `Argument` takes this call.
template <class Self, class Argument, class... Context>
concept has_exact_form =
    (has_no_template<std::remove_cvref_t<Self>>
     && (notices_stand_in<Self, Argument, Context...>
         || takes_copy_or_reference<Self, stand_in_reply<Self, Argument, Context...>, Argument, Context...>))
    || (fits_in_braces<Self, Argument, Context...> && notices_stand_in<Self, Argument, Context...>)
    || stand_in<Argument>::template fits_template<Self, Context...>;

template <class Self, class Message, class Context = handler_context<std::remove_cvref_t<Self>>&>
concept has_exact_forms = has_exact_form<Self, Message> || has_exact_form<Self, Message, Context>
    || has_exact_form<Self, Message&> || has_exact_form<Self, Message&, Context>;

/// Whether `State` has a handler that names `Message`. That includes forms which the library cannot call.
template <class State, class Message>
concept has_own_handler =
    has_exact_forms<State&, Message> || has_exact_forms<const State&, Message> || has_exact_forms<State&&, Message>;

template <class Self, class Message, class... Context>
using real_reply = decltype(std::declval<Self>().handle(std::declval<Message>(), std::declval<Context>()...));

/// Whether `handle(auto&&)` takes this call.
template <class Self, class Message, class... Context>
concept forwards_message =
    requires(member_of<Self, real_reply<Self, Message, Context...>, Message&&, Context...> member) {
  member = &std::remove_cvref_t<Self>::template handle<Message>;
};

template <class Self, class Message, class... Context>
concept takes_as_it_is = forwards_message<Self, Message, Context...>
    || has_exact_form<Self, Message, Context...> || has_exact_form<Self, const Message&, Context...>;

/// Whether a template takes the message of this call as it is.
template <class Self, class Message, class... Context>
concept has_generic_form = requires {
  std::declval<Self>().template handle<Message>(std::declval<Message>(), std::declval<Context>()...);
} || takes_copy_or_reference<Self, real_reply<Self, Message, Context...>, Message, Context...>;
// clang-format on

template <class State>
concept has_overloads = !requires {
  &State::handle;
};

/// Returns whether this call, which must compile, runs the handler of another type, although `Message` has its own.
template <class Self, class Message, class... Context>
constexpr bool misses_own_handler() {
  using state = std::remove_cvref_t<Self>;
  // The order matters: a later question could compile a generic handler for a type that it was not written for.
  if constexpr (has_overloads<state>)
    if constexpr (has_no_template<state> || has_second_handler<Self, Message, Context...>())
      if constexpr (!takes_as_it_is<Self, Message, Context...>)
        if constexpr (has_own_handler<state, Message>)
          return !has_generic_form<Self, Message, Context...>;
  return false;
}

} // namespace troupe::typed_parts
