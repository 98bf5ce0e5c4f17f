/// \file
/// Lists the data members of an aggregate, with their types and names.
///
/// GCC 16 and Clang 22 accept two features of C++26 in C++23: packs in structured bindings, and computed messages of
/// `static_assert`. Only this file uses them.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <memory>
#include <source_location>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>

#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wc++26-extensions"
#ifdef __clang__
#pragma clang diagnostic ignored "-Wundefined-internal"
#pragma clang diagnostic ignored "-Wundefined-var-template"
#endif

namespace troupe::typed_parts {

template <class... Ts>
struct type_list {
  static constexpr std::size_t size = sizeof...(Ts);
  template <class T>
  static constexpr bool has = (std::is_same_v<T, Ts> || ...);
};

// clang-format off
/// Whether `T` is a struct with data, and with no constructor, private member or virtual function.
template <class T>
concept is_aggregate_struct = std::is_class_v<T> && std::is_aggregate_v<T> && !std::is_empty_v<T>;

/// Returns whether each member is an ordinary object. A bit-field, a reference and a packed or volatile member are not.
template <class T>
auto has_only_objects(T& x) {
  auto& [...each] = x;
  if constexpr (((std::is_reference_v<decltype(each)> || std::is_volatile_v<decltype(each)>) || ...))
    return std::false_type{};
  else
    return std::bool_constant<((requires { std::addressof(each); } && alignof(decltype(each)) <= alignof(T)) && ...)>{};
}

/// Whether a structured binding names all members of `T`. It cannot if both `T` and a base have members.
template <class T>
concept is_bindable = is_aggregate_struct<T> && !requires { std::tuple_size<T>::value; }
    && requires { __builtin_structured_binding_size(T); };

/// Whether the functions below take `T`.
template <class T>
concept has_listed_members = is_bindable<T>
    && decltype(typed_parts::has_only_objects(std::declval<T&>()))::value;

/// Returns `then(members...)`.
template <class T>
constexpr decltype(auto) with_members(T& x, auto&& then) {
  auto& [...each] = x;
  return then(each...);
}

template <class T>
auto list_member_types(T& x) {
  auto& [...each] = x;
  return type_list<decltype(each)...>{};
}
template <class T>
using member_types = decltype(typed_parts::list_member_types(std::declval<T&>()));

template <class T>
struct unbuilt {
  T value;
  static const unbuilt object; ///< It has no definition. The compiler only spells the addresses of its members.
};

struct member_address {
  const void* value;
};

template <member_address Address>
consteval std::string_view spelled() {
  return std::source_location::current().function_name();
}

/// Returns the last identifier in a spelled address, such as `&object.value.owed` or `(& object.value.account::owed)`.
consteval std::string_view last_name_in(std::string_view text) {
  text = text.substr(0, text.rfind('}'));
  text = text.substr(0, text.find_last_not_of(')') + 1);
  return text.substr(text.find_last_of(".:") + 1);
}

template <class T>
consteval auto addresses_of_members() {
  auto& [...each] = unbuilt<T>::object.value;
  return std::array<member_address, sizeof...(each)>{member_address{std::addressof(each)}...};
}

/// GCC would call a member's own `operator&` to spell its address. So such a member has no name.
template <class T, std::size_t At, class Member>
consteval std::string_view name_of_member() {
  if constexpr (requires(const Member& x) { x.operator&(); } || requires(const Member& x) { operator&(x); }
                || !requires(const Member& x) { &x; })
    return {};
  else
    return last_name_in(spelled<addresses_of_members<T>()[At]>());
}

template <class T>
inline constexpr auto member_names = []<class... Ms, std::size_t... Is>(type_list<Ms...>, std::index_sequence<Is...>) {
  return std::array<std::string_view, sizeof...(Is)>{name_of_member<T, Is, Ms>()...};
}(member_types<T>{}, std::make_index_sequence<member_types<T>::size>{});

/// Stops the compiler with a message that names that member. `Why` ends the sentence.
template <class T, std::size_t At, const std::string_view& Why>
constexpr void refuse_member() {
  static constexpr auto words = [] {
    std::array<char, 512> all{};
    auto end = all.begin();
    for (const auto part : std::array<std::string_view, 4>{"troupe: the member `", member_names<T>[At], "` ", Why})
      end = std::ranges::copy(part.substr(0, 240), end).out;
    return all;
  }();
  static_assert(false, std::string_view{words.data()});
}
// clang-format on

} // namespace troupe::typed_parts

#pragma GCC diagnostic pop
