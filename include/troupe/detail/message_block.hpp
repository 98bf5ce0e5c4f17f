/// \file
/// What the macros of troupe/messages.hpp define: type ids, type names, and an `inspect` for CAF's inspectors.
/// It is part of the seam, and has the same code for both versions of CAF.
#pragma once

#include "troupe/detail/plain_struct.hpp"

#include <algorithm>
#include <array>
#include <string_view>

namespace troupe::typed_parts {

/// Returns the name at `position` in a list such as `a, std::map<b, c>`.
constexpr std::string_view name_in_list(std::string_view list, std::size_t position) {
  std::size_t begin = 0;
  std::size_t end = 0;
  for (int depth = 0; end < list.size(); ++end) {
    depth += int{std::string_view{"<("}.contains(list[end])} - int{std::string_view{">)"}.contains(list[end])};
    if (list[end] != ',' || depth > 0)
      continue;
    if (position-- == 0)
      break;
    begin = end + 1;
  }
  begin = list.find_first_not_of(' ', begin);
  return list.substr(begin, list.find_last_not_of(' ', end - 1) + 1 - begin);
}

/// Returns `Seen` with each of `Ts`, and with all types within those.
template <class... Seen>
auto add_parts(type_list<Seen...> seen, type_list<> /*none*/) {
  return seen;
}
template <class... Seen, class First, class... Rest>
auto add_parts(type_list<Seen...> seen, type_list<First, Rest...> /*all*/) {
  using plain = std::remove_cvref_t<First>;
  const auto with_first = [&] {
    if constexpr (std::is_arithmetic_v<plain> || type_list<Seen...>::template has<plain>)
      return seen;
    else if constexpr (may_be_plain<plain> && has_listed_members<plain>)
      return add_parts(type_list<Seen..., plain>{}, member_types<plain>{});
    else
      return add_parts(type_list<Seen..., plain>{}, wrapped_types<plain>{});
  };
  return add_parts(with_first(), type_list<Rest...>{});
}

template <caf::type_id_t First, class... Ts>
struct message_block {
  static_assert(sizeof...(Ts) > 0, "troupe: TROUPE_MESSAGES needs a name, and at least one type");
  static constexpr caf::type_id_t begin = First;
  static constexpr caf::type_id_t end = First + sizeof...(Ts);

  using listed = type_list<Ts...>;
  using with_parts = decltype(add_parts(type_list<>{}, listed{}));

  template <class T>
  static constexpr caf::type_id_t id_of = [] {
    constexpr std::array is_same{std::is_same_v<T, Ts>...};
    return static_cast<caf::type_id_t>(First + (std::ranges::find(is_same, true) - is_same.begin()));
  }();
  template <caf::type_id_t Id>
  using type_with = std::tuple_element_t<Id - First, std::tuple<Ts...>>;

  /// Returns false if a type is listed twice, or has another id already.
  static constexpr bool has_own_ids() {
    auto id = First;
    return ((caf::type_id<Ts>::value == id++) && ...);
  }
};

/// Returns whether an earlier block has one of the ids of `Block`.
template <class Block>
constexpr bool has_taken_id() {
  return []<std::size_t... Is>(std::index_sequence<Is...>) {
    return (requires { typename caf::type_by_id<Block::begin + Is>::type; } || ...);
  }
  (std::make_index_sequence<Block::listed::size>{});
}

/// The name of a block's type. `Block::names` is the list as the program has spelled it.
template <class Block, caf::type_id_t Id>
struct name_in_block {
  static constexpr auto text = [] {
    constexpr auto name = name_in_list(Block::names, Id - Block::begin);
    std::array<char, name.size() + 1> ended{};
    std::ranges::copy(name, ended.begin());
    return ended;
  }();
  static constexpr std::remove_const_t<decltype(caf::type_name<bool>::value)> value{text.data()};
};

// Each block declares an overload for its types. A type in two blocks makes the call ambiguous, which counts as found.
template <class T>
struct block_search {};
no_overload find_block(...);

template <class T>
constexpr bool is_in_a_block() {
  return !requires {
    requires std::is_same_v<decltype(find_block(block_search<T>{})), no_overload>;
  };
}

template <class Inspector>
concept is_inspector_of_caf = !requires {
  typename Inspector::stores_plain_structs;
};

/// A struct or an enum of a block, for one of CAF's inspectors.
template <class Inspector>
struct declared_object {
  using result = seam::result_of_caf<Inspector>;

  template <class T>
  requires((may_be_plain<T> || (std::is_enum_v<T> && seam::needs_enum_inspect)) && is_in_a_block<T>())
      declared_object(T& x) // NOLINT(google-explicit-constructor)
      : object{std::addressof(x)}, apply{[](Inspector& f, void* same) { return pass(f, *static_cast<T*>(same)); }} {}

  template <class T>
  static result pass(Inspector& f, T& x) {
    if constexpr (std::is_enum_v<T>)
      return compat::converted(
          f, [&x] { return std::to_underlying(x); },
          [&x](std::underlying_type_t<T> number) { return x = static_cast<T>(number), true; });
    else if constexpr (check_shape<T>())
      return typed_parts::with_members(x, [&](auto&... each) { return compat::fields(f, x, each...); });
    else
      return result();
  }

  void* object;
  result (*apply)(Inspector&, void*);
};

namespace for_caf {
/// The object is converted here, so any `inspect` of a program is the better match, also that of a base.
template <is_inspector_of_caf Inspector>
seam::result_of_caf<Inspector> inspect(Inspector& f, std::type_identity_t<declared_object<Inspector>> x) {
  return x.apply(f, x.object);
}
} // namespace for_caf

} // namespace troupe::typed_parts

// CAF finds that `inspect` through the namespace of its inspector. The one that prints a message is in `detail`.
namespace caf {
using troupe::typed_parts::for_caf::inspect;
namespace detail {
using troupe::typed_parts::for_caf::inspect;
} // namespace detail
} // namespace caf

struct troupe_global_scope;

// The types are looked up at global scope only. Within `namespace caf`, a program's `group` or `error` would be CAF's.
// clang-format off
// NOLINTBEGIN(bugprone-macro-parentheses): the arguments are names and types.
#define TROUPE_DETAIL_BLOCK(name, first_id, ...)                                                                       \
  struct troupe_global_scope;                                                                                          \
  static_assert(std::is_same_v<troupe_global_scope, ::troupe_global_scope>,                                            \
                "troupe: TROUPE_MESSAGES must stand outside of any namespace. Name its types with their namespace");   \
  struct troupe_block_##name : troupe::typed_parts::message_block<first_id __VA_OPT__(,) __VA_ARGS__> {                \
    static constexpr std::string_view names = #__VA_ARGS__;                                                            \
  };                                                                                                                   \
  static_assert(!troupe::typed_parts::has_taken_id<troupe_block_##name>(),                                             \
                "troupe: another block has ids of the block " #name ". Write TROUPE_MESSAGES_FROM(" #name              \
                ", caf::id_block::OTHER::end, ...)");                                                                  \
  namespace caf::id_block {                                                                                            \
  struct name : ::troupe_block_##name {};                                                                              \
  }                                                                                                                    \
  namespace troupe::typed_parts {                                                                                      \
  template <class T> requires(::troupe_block_##name::with_parts::has<T>) void find_block(block_search<T>);             \
  }                                                                                                                    \
  template <class T> requires(troupe_block_##name::listed::has<T>)                                                     \
  struct caf::type_id<T> {                                                                                             \
    static constexpr caf::type_id_t value = ::troupe_block_##name::id_of<T>;                                           \
  };                                                                                                                   \
  template <class T> requires(troupe_block_##name::listed::has<T>)                                                     \
  struct caf::type_name<T>                                                                                             \
      : troupe::typed_parts::name_in_block<::troupe_block_##name, ::troupe_block_##name::id_of<T>> {};                 \
  template <caf::type_id_t Id> requires(Id >= troupe_block_##name::begin && Id < troupe_block_##name::end)             \
  struct caf::type_by_id<Id> {                                                                                         \
    using type = ::troupe_block_##name::type_with<Id>;                                                                 \
  };                                                                                                                   \
  template <caf::type_id_t Id> requires(Id >= troupe_block_##name::begin && Id < troupe_block_##name::end)             \
  struct caf::type_name_by_id<Id> : troupe::typed_parts::name_in_block<::troupe_block_##name, Id> {};                  \
  static_assert(troupe_block_##name::has_own_ids(),                                                                    \
                "troupe: a type in the block " #name " is listed twice, or has an id already, as std::string has");
// NOLINTEND(bugprone-macro-parentheses)
// clang-format on
