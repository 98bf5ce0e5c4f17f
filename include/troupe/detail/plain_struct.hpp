/// \file
/// A plain struct is an aggregate without an `inspect`. It is stored as if one passed all its members in order.
#pragma once

#include "troupe/detail/aggregate.hpp"
#include "troupe/detail/inspect_overloads.hpp"
#include "troupe/detail/object_form.hpp"

#include <map>
#include <set>
#include <typeinfo>
#include <vector>

namespace troupe::typed_parts {

/// Whether `T` is stored by its members, unless it has an `inspect`.
template <class T>
concept may_be_plain = is_aggregate_struct<T> && !std::ranges::sized_range<T>;

template <class T, class Inspector>
concept is_plain = may_be_plain<T> && !has_inspect<T, Inspector>;

template <template <class...> class List, class... Ts>
type_list<Ts...> arguments_of(std::type_identity<List<Ts...>> instance);

/// Returns the types directly within a container, an array, an optional, a variant or a tuple.
template <class T>
auto list_wrapped_types() {
  if constexpr (is_any_instance<T, std::optional, std::variant, std::pair, std::tuple>)
    return decltype(arguments_of(std::type_identity<T>{})){};
  else if constexpr (is_container<T> || is_array<T>)
    return type_list<std::ranges::range_value_t<T>>{};
  else
    return type_list<>{};
}
template <class T>
using wrapped_types = decltype(list_wrapped_types<T>());

template <class T>
concept is_pointer_or_handle = std::is_pointer_v<T> || std::is_member_pointer_v<T> || requires {
  T::has_weak_ptr_semantics;
};

/// Returns whether `Inspector` has a case for each of `Ts`, and for what they wrap. `Depth` ends a recursive container.
template <class Inspector, int Depth = 6, class... Ts>
constexpr bool have_bytes(type_list<Ts...> /*all*/) {
  [[maybe_unused]] const auto one = []<class T>(std::type_identity<T>) {
    if constexpr (is_pointer_or_handle<T>)
      return false;
    else if constexpr (Depth == 0 || has_inspect<T, Inspector> || may_be_plain<T>)
      return true;
    else
      return has_own_format<T> && have_bytes<Inspector, Depth - 1>(wrapped_types<T>{});
  };
  return (one(std::type_identity<std::remove_cvref_t<Ts>>{}) && ...);
}

/// Returns whether each of `Ts` certainly holds its values itself. A load into a copy then changes nothing else.
template <int Depth = 6, class... Ts>
constexpr bool own_their_values(type_list<Ts...> /*all*/) {
  [[maybe_unused]] const auto one = []<class T>(std::type_identity<T>) {
    constexpr bool is_standard = is_any_instance<T, std::basic_string, std::vector, std::set, std::map> //
        || (has_own_format<T> && !is_container<T> && !is_pointer_or_handle<T>);
    if constexpr (Depth == 0 || std::is_reference_v<T>)
      return false; // NOLINT(bugprone-branch-clone): the conditions between must not be instantiated.
    else if constexpr (is_standard)
      return own_their_values<Depth - 1>(wrapped_types<T>{});
    else if constexpr (has_listed_members<T>)
      return own_their_values<Depth - 1>(member_types<T>{});
    else
      return false;
  };
  return (one(std::type_identity<std::remove_cv_t<Ts>>{}) && ...);
}

inline constexpr std::string_view member_has_no_bytes =
    "cannot be replicated. It is or holds a pointer, an actor handle, a union, or a class without an inspect. Store a "
    "name or a std::variant instead, or give that class or this struct an inspect";
inline constexpr std::string_view member_is_const = "is const, so a load cannot set it. Remove `const`";

template <class Inspector, class T, std::size_t At, class Member>
constexpr bool check_member() {
  constexpr bool has_bytes = have_bytes<Inspector>(type_list<Member>{});
  if constexpr (!has_bytes)
    refuse_member<T, At, member_has_no_bytes>();
  else if constexpr (std::is_const_v<Member>)
    refuse_member<T, At, member_is_const>();
  return has_bytes && !std::is_const_v<Member>;
}

/// Returns true if the members of `T` can be listed. Otherwise the compiler stops, and names the remedy.
template <class T>
constexpr bool check_shape() {
  static_assert(is_bindable<T>,
                "troupe: the members of the struct T above cannot be listed. It has members both in a base and in "
                "itself, an anonymous union, or a tuple_size. Make the base a member, use a std::variant, or give the "
                "struct an inspect");
  static_assert(has_listed_members<T> || !is_bindable<T>,
                "troupe: the struct T above has a bit-field, or a reference, packed or volatile member. Use an "
                "ordinary member, or give the struct an inspect");
  return has_listed_members<T>;
}

template <class Inspector, class T, class... Members, std::size_t... Is>
constexpr bool check_members(type_list<Members...> /*types*/, std::index_sequence<Is...> /*positions*/) {
  return (check_member<Inspector, T, Is, Members>() && ...);
}

/// Does what an `inspect` with all members would do. `Checker` is the inspector that saves.
template <class Checker, class T>
void pass_members([[maybe_unused]] auto& f, [[maybe_unused]] T& x) {
  if constexpr (check_shape<T>())
    if constexpr (check_members<Checker, T>(member_types<T>{}, std::make_index_sequence<member_types<T>::size>{}))
      typed_parts::with_members(x, [&f](auto&... each) { static_cast<void>(f(each...)); });
}

// A file that does not see the `inspect` of a type would store its members, and the linker would choose between the
// two. So each file notes its way before `main`. The ways have different symbols, and the linker keeps both.
enum class stored_by : unsigned { inspect = 1, members = 2 };

/// A type that one file stores by its `inspect`, and another by its members. Only static initializers write it.
inline const std::type_info* disputed_type = nullptr;

template <class T>
inline unsigned ways_to_store = 0;

template <class T, stored_by Way>
inline const bool is_way_noted = [] {
  ways_to_store<T> |= std::to_underlying(Way);
  if (ways_to_store<T> != std::to_underlying(Way))
    disputed_type = &typeid(T);
  return true;
}();

/// Compiling a call notes the way. The call itself does nothing.
template <class T, stored_by Way>
void note_way() {
  if constexpr (may_be_plain<T>)
    static_cast<void>(&is_way_noted<T, Way>);
}

/// Throws `std::invalid_argument` if there is a `disputed_type`.
void require_one_way(const std::type_info* disputed = disputed_type);

} // namespace troupe::typed_parts
