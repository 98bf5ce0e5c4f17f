/// \file
/// Lets Troupe's inspectors take an `inspect` in the form of CAF 1.1, with any version of CAF.
///
/// `f.object(x).fields(f.field("a", x.a), f.field("b", x.b))` and `f(x.a, x.b)` give the same bytes and layout.
#pragma once

#include "troupe/compat.hpp"

#include <concepts>
#include <string_view>
#include <tuple>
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

/// Stands for a setter, invariant or callback that was not given.
struct not_given {
  bool operator()(auto&&...) const { return true; }
};

/// `Value` is a reference, or the type of a getter.
template <class Value, class Set = not_given, class Invariant = not_given>
struct named_field {
  Value value;
  Set set = {};
  Invariant holds = {};

  template <class Given>
  auto invariant(Given given) && {
    return named_field<Value, Set, Given>{static_cast<Value&&>(value), set, std::move(given)};
  }
  /// It is ignored. An appended field must keep its initial value, which replicas without a snapshot have, too.
  named_field fallback(const auto& /*value*/) && { return std::move(*this); }
};

template <class Function, bool Saves>
struct object_callback {
  Function fun;
};

/// Whether an argument of an inspector is a function to call behind the fields before it.
template <class T, bool Saves>
inline constexpr bool is_callback = seam::is_callback<T, Saves>;
template <class Function, bool Saves>
inline constexpr bool is_callback<object_callback<Function, Saves>, Saves> = true;

template <class T>
inline constexpr bool is_no_field = seam::is_annotation<T> || is_callback<T, true> || is_callback<T, false>;

/// What `f.object(x)` returns.
template <class Inspector, class... Callbacks>
struct inspected_object {
  Inspector& f;
  std::tuple<Callbacks...> callbacks;

  auto pretty_name(std::string_view) && { return std::move(*this); }
  auto on_save(auto fun) && { return with(object_callback<decltype(fun), true>{std::move(fun)}); }
  auto on_load(auto fun) && { return with(object_callback<decltype(fun), false>{std::move(fun)}); }
  bool fields(auto&&... each) {
    std::apply([&](auto&... last) { static_cast<void>(f(each..., last...)); }, callbacks);
    return true; // The inspectors throw.
  }

  template <class Callback>
  auto with(Callback one) {
    return inspected_object<Inspector, Callbacks..., Callback>{f,
                                                               std::tuple_cat(callbacks, std::tuple{std::move(one)})};
  }
};

/// The base of an inspector. It passes each `named_field` to the inspector's `operator()`.
template <class Inspector, bool Saves>
class object_form {
public:
  static constexpr bool is_loading = !Saves;
  static constexpr bool has_human_readable_format() { return false; }

  auto object(auto&) { return inspected_object<Inspector>{static_cast<Inspector&>(*this), {}}; }

  template <class T>
  static auto field(std::string_view, T& x) {
    return named_field<T&>{x};
  }
  template <class Get, class Set>
  static auto field(std::string_view, [[maybe_unused]] Get get, Set set) {
    if constexpr (Saves)
      return named_field<decltype(get()), Set>{get(), std::move(set)};
    else
      return named_field<std::decay_t<decltype(get())>, Set>{{}, std::move(set)};
  }

  bool apply(auto&&... value_or_getter_and_setter) {
    return object(*this).fields(field("", value_or_getter_and_setter...));
  }

  void set_error(caf::error why) { error_ = std::move(why); }
  void emplace_error(auto&&... parts) { error_ = caf::make_error(std::forward<decltype(parts)>(parts)...); }
  [[nodiscard]] const caf::error& get_error() const { return error_; }

private:
  caf::error error_;
};

} // namespace troupe::typed_parts
