/// \file
/// Finds out which `inspect` a type has.
#pragma once

#include <concepts>
#include <type_traits>
#include <utility>

namespace troupe::typed_parts {

/// CAF 1.1 needs an `inspect` for each enum, and 0.17 for none. So that of an enum is ignored if it has the new form.
template <class T, class F>
concept has_inspect = requires(F& f, T& x) {
  inspect(f, x);
}
&&!(std::is_enum_v<T> && requires(F & f, T& x) {
  { inspect(f, x) } -> std::same_as<bool>;
});

// The compiler instantiates an `auto inspect` as soon as a search chooses it. One for const objects may not compile
// with a loader. So each of these two searches has an overload of its own, which is the better match.
struct no_overload {};

namespace of_type {
template <class F, class T>
no_overload inspect(F&, const T&&);

template <class T, class F>
concept takes_no_copy = requires(F& f, T& x) {
  { inspect(f, std::move(x)) } -> std::same_as<no_overload>;
};
} // namespace of_type

namespace of_base {
struct any_object {
  template <class T>
  any_object(const volatile T&&); // NOLINT(google-explicit-constructor)
};
template <class F>
no_overload inspect(F&, any_object);

template <class T, class F>
concept takes_no_copy = requires(F& f, volatile T& x) { // No `const T&` binds to that object.
  { inspect(f, std::move(x)) } -> std::same_as<no_overload>;
};
} // namespace of_base

/// Whether the `inspect` of `T` takes the object by reference. Otherwise a load may fill a copy.
template <class T, class F>
concept is_inspected_in_place = of_type::takes_no_copy<T, F> && of_base::takes_no_copy<T, F>;

template <class T>
struct converts_to {
  operator T() const; // NOLINT(google-explicit-constructor)
};

/// Whether the `inspect` of `T` certainly takes a copy. One with a forwarding reference takes no converted object.
template <class T, class F>
concept is_inspected_by_value = !is_inspected_in_place<T, F> && requires(F & f) {
  inspect(f, converts_to<T>{});
};

} // namespace troupe::typed_parts
