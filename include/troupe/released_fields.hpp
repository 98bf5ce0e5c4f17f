/// \file
/// Keeps structured bindings compiling when a struct gains members.
///
/// `auto [index, term, is_leader] = reply` must name every member of a plain struct. So a struct that has grown lists
/// the members of its first release, and bindings see only those. Later members are read by name.
#pragma once

#include <cstddef>
#include <tuple>
#include <type_traits>
#include <utility>

/// Put this in a struct, after its members. The list must never change.
#define TROUPE_RELEASED_FIELDS(...)                                                                                    \
  using released_fields = decltype(std::tie(__VA_ARGS__));                                                             \
  template <std::size_t I>                                                                                             \
  [[nodiscard]] constexpr auto& get() {                                                                                \
    return std::get<I>(std::tie(__VA_ARGS__));                                                                         \
  }                                                                                                                    \
  template <std::size_t I>                                                                                             \
  [[nodiscard]] constexpr const auto& get() const {                                                                    \
    return std::get<I>(std::tie(__VA_ARGS__));                                                                         \
  }

/// Put this after that struct, outside any namespace.
#define TROUPE_BIND_RELEASED_FIELDS(type)                                                                              \
  template <>                                                                                                          \
  struct std::tuple_size<troupe::type> : std::tuple_size<troupe::type::released_fields> {};                            \
  template <std::size_t I>                                                                                             \
  struct std::tuple_element<I, troupe::type>                                                                           \
      : std::remove_reference<std::tuple_element_t<I, troupe::type::released_fields>> {}
