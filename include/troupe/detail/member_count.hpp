/// \file
/// Counts the data members of an aggregate, by the number of initializers that it takes.
/// Structured bindings would not compile for some sound types, such as one with members in a base and in itself.
#pragma once

#include <array>
#include <cstddef>
#include <cstdlib>
#include <optional>
#include <type_traits>
#include <utility>

namespace troupe::typed_parts {

template <class T>
inline constexpr bool holds_nothing = std::is_empty_v<T>;
template <class T>
inline constexpr bool holds_nothing<std::array<T, 0>> = true;

/// Whether `T` counts as one member. Other structs and C arrays count as their parts.
template <class T>
inline constexpr bool is_one_member = !std::is_aggregate_v<T> || std::is_union_v<T>;
template <class T, std::size_t Size>
inline constexpr bool is_one_member<std::array<T, Size>> = true;

enum class initializes { data, empty_member, anything };

/// Converts to a member of that kind, and is never called. The compiler applies it to the parts of other aggregates.
template <initializes Kind>
struct initializer {
  template <class T>
  static constexpr bool fits = Kind == initializes::anything
      || (holds_nothing<T> ? Kind == initializes::empty_member : Kind == initializes::data && is_one_member<T>);

  template <class T, std::size_t = sizeof(T), class = std::enable_if_t<fits<T>>>
  operator T() const& {
    std::abort();
  }
  /// A constructor that takes any convertible value, as that of CAF's optional does, would be as good a match.
  template <class T, std::size_t = sizeof(T), class = std::enable_if_t<fits<T>>>
  operator T() const&& = delete;
  /// An empty member must not count as data, even if its constructor takes anything.
  template <class T, std::size_t = sizeof(T), class = std::enable_if_t<Kind == initializes::data && holds_nothing<T>>>
  operator T() & = delete;
};

/// `Empty` has the positions of the empty members that were found so far.
template <class T, std::size_t... Empty>
struct member_search {
  /// More initializers would slow the compiler down. Only a large C array has so many parts.
  static constexpr std::size_t most = 1100;

  template <std::size_t At>
  using initializer_at = initializer<((At == Empty) || ...) ? initializes::empty_member : initializes::data>;

  template <class... Last, std::size_t... Is>
  static constexpr bool takes(std::index_sequence<Is...>) {
    return requires {
      T{std::declval<initializer_at<Is>&>()..., std::declval<Last&>()...};
    };
  }

  /// `T` takes `Known` initializers. Tries `Step` more.
  template <std::size_t Known, std::size_t Step = 1>
  static constexpr std::optional<std::size_t> count() {
    using known = std::make_index_sequence<Known>;
    if constexpr (Known > most)
      return std::nullopt; // NOLINT(bugprone-branch-clone): the conditions between must not be instantiated.
    else if constexpr (takes(std::make_index_sequence<Known + Step>{}))
      return count<Known + Step, 2 * Step>();
    else if constexpr (Step > 1)
      return count<Known, (Step + 3) / 4>();
    else if constexpr (!takes<initializer<initializes::anything>>(known{}))
      return Known - sizeof...(Empty);
    else if constexpr (takes<initializer<initializes::empty_member>>(known{}))
      return member_search<T, Empty..., Known>::template count<Known + 1>();
    else
      return std::nullopt;
  }
};

/// Returns how many members with data `T` has, with those of its bases and nested aggregates, if that can be known.
/// A type that cannot be assigned has a constant or a reference, which no load could set. It has no count.
template <class T>
constexpr std::optional<std::size_t> count_members() {
  if constexpr (std::is_array_v<T>) {
    constexpr auto each = count_members<std::remove_extent_t<T>>();
    return each ? std::optional{*each * std::extent_v<T>} : std::nullopt;
  } else if constexpr (holds_nothing<T>) {
    return 0;
  } else if constexpr (is_one_member<T>) {
    return 1;
  } else if constexpr (std::is_move_assignable_v<T> && requires { T{}; }) {
    return member_search<T>::template count<0>();
  } else {
    return std::nullopt;
  }
}

/// Names the class that declares a member. It is never called.
template <class Member, class Class>
Class declaring_class(Member Class::*);

template <class T>
using container_base = decltype(declaring_class(&T::clear));

/// Whether the `insert` of `T` with that parameter is the one of its container base.
template <class T, class Element>
concept inherits_insert = requires(typename T::iterator (container_base<T>::*insert)(typename T::const_iterator,
                                                                                     Element)) {
  insert = &T::insert;
};

/// Whether `T` derives from a container, and a load runs only that container's functions.
template <class T>
concept extends_container = requires {
  requires !is_one_member<T> && is_one_member<container_base<T>>;
  requires inherits_insert<T, const typename T::value_type&> || inherits_insert<T, typename T::value_type>;
};

} // namespace troupe::typed_parts
