/// \file
/// Lets Troupe's inspectors take an `inspect` in the form of CAF 1.1, with any version of CAF.
///
/// `f.object(x).fields(f.field("a", x.a), f.field("b", x.b))` and `f(x.a, x.b)` give the same bytes and layout.
#pragma once

#include "troupe/compat.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <ranges>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>
#include <variant>

namespace troupe::typed_parts {

template <class T, template <class...> class Template>
inline constexpr bool is_instance = false;
template <template <class...> class Template, class... Ts>
inline constexpr bool is_instance<Template<Ts...>, Template> = true;

/// Whether a load can empty `T`, and fill it with elements.
template <class T>
concept is_container = std::ranges::sized_range<T> && requires(T& x) {
  x.clear();
};

template <class T>
concept is_array = std::ranges::sized_range<T> &&(std::is_array_v<T> || requires { std::tuple_size<T>::value; });

template <class T, template <class...> class... Templates>
inline constexpr bool is_any_instance = (is_instance<T, Templates> || ...);

/// Whether the format has bytes for `T` without any `inspect`.
template <class T>
inline constexpr bool has_own_format = std::is_scalar_v<T> || std::is_empty_v<T> || is_container<T> || is_array<T> //
    || is_any_instance<T, std::optional, std::variant, std::pair, std::tuple>                                      //
    || is_any_instance<T, std::chrono::duration, std::chrono::time_point>;

template <class T, class Inspector>
concept is_stored_by_access = !has_own_format<T> && seam::has_access<T, Inspector>;

template <class Inspector>
struct object_with_access {
  template <is_stored_by_access<Inspector> T>
  object_with_access(T& x) // NOLINT(google-explicit-constructor)
      : object{std::addressof(x)}, apply{[](Inspector& f, void* same) {
          static_assert(!seam::has_own_field_access<T, Inspector>(),
                        "troupe: the specialization for the type T above has its own save_field or load_field, which "
                        "would not run. Move their work into its apply, or give the type an inspect");
          return seam::apply_access(f, *static_cast<T*>(same));
        }} {}

  void* object;
  bool (*apply)(Inspector&, void*);
};

/// Stands for a getter, setter, invariant or fallback that was not given.
struct not_given {
  bool operator()(auto&&...) const { return true; }
};

/// `Value` is a reference, or the type of a getter.
template <class Value, class Get = not_given, class Set = not_given, class Invariant = not_given,
          class Fallback = not_given>
struct named_field {
  static constexpr bool has_getter = !std::is_same_v<Get, not_given>;
  static constexpr bool has_invariant = !std::is_same_v<Invariant, not_given>;
  static constexpr bool has_fallback = !std::is_same_v<Fallback, not_given>;

  std::string_view name;
  Value value;
  Get get = {};
  Set set = {};
  Invariant holds = {};
  Fallback if_missing = {};

  template <class Given>
  named_field<Value, Get, Set, Given, Fallback> invariant(Given given) && {
    return {name, static_cast<Value&&>(value), get, set, std::move(given), std::move(if_missing)};
  }
  template <class Given>
  named_field<Value, Get, Set, Invariant, Given> fallback(Given given) && {
    return {name, static_cast<Value&&>(value), get, set, std::move(holds), std::move(given)};
  }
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

/// A container without its `inspect`, for `f.list(x)` and `f.map(x)`.
template <class T>
struct elements_of {
  using container = std::remove_const_t<T>;
  using value_type = typename container::value_type;

  [[nodiscard]] auto begin() const { return std::as_const(all).begin(); }
  [[nodiscard]] auto end() const { return std::as_const(all).end(); }
  [[nodiscard]] std::size_t size() const { return all.size(); }
  void clear() { all.clear(); }
  void insert(const auto& /*end*/, auto&& element) {
    if constexpr (requires { typename container::mapped_type; })
      all.emplace(std::move(element.first), std::move(element.second));
    else
      all.insert(all.end(), std::forward<decltype(element)>(element));
  }

  T& all;
};

/// The container whose member types describe `T`.
template <class T>
struct container_in : std::type_identity<T> {};
template <class T>
struct container_in<elements_of<T>> : std::remove_const<T> {};

/// The base of an inspector. It passes each `named_field` to the inspector's `operator()`.
/// The inspector has `begin_sequence` and `end_sequence` itself.
template <class Inspector, bool Saves>
class object_form {
  template <class T>
  using passed = std::conditional_t<Saves, T, T&>;

public:
  using stores_plain_structs = void; ///< So the `inspect` of `TROUPE_MESSAGES` is not for these inspectors.
  static constexpr bool is_loading = !Saves;
  static constexpr bool has_human_readable_format() { return false; }

  auto object(auto&) { return inspected_object<Inspector>{self(), {}}; }
  auto virtual_object(std::string_view) { return object(*this); }

  template <class T>
  static auto field(std::string_view name, T& x) {
    return named_field<T&>{name, x};
  }
  template <class Get, class Set>
  static auto field(std::string_view name, Get get, Set set) {
    if constexpr (Saves)
      return named_field<decltype(get()), not_given, Set>{name, get(), {}, std::move(set)};
    else
      return named_field<std::decay_t<decltype(get())>, Get, Set>{name, {}, std::move(get), std::move(set)};
  }
  /// It has the bytes of an optional.
  static auto field(std::string_view name, auto is_present, auto get, auto reset, auto set) {
    using optional = std::optional<std::decay_t<decltype(get())>>;
    return field(
        name, [=]() mutable { return is_present() ? optional{get()} : std::nullopt; },
        [=](optional loaded) mutable {
          using result = decltype(set(*std::move(loaded)));
          if (loaded)
            return set(*std::move(loaded));
          reset();
          if constexpr (std::is_same_v<result, bool>)
            return true;
          else
            return result();
        });
  }

  bool apply(auto&&... value_or_getter_and_setter) {
    return object(*this).fields(field("", value_or_getter_and_setter...));
  }

  template <class T>
  bool list(T& all) {
    return apply(elements_of<T>{all});
  }
  bool map(auto& all) { return list(all); }
  template <class T>
  bool tuple(T& all) {
    if constexpr (std::is_array_v<T>)
      return apply(all);
    else
      return [&]<std::size_t... Is>(std::index_sequence<Is...>) {
        using std::get;
        return (apply(get<Is>(all)) && ...);
      }
    (std::make_index_sequence<std::tuple_size_v<T>>{});
  }

  // For an `inspect` that takes each step by hand. Only sizes, presence and alternatives have bytes.
  static bool begin_object(std::uint16_t /*type*/, std::string_view /*name*/) { return true; }
  template <class T>
  static bool begin_object_t() {
    return true;
  }
  static bool end_object() { return true; }
  static bool begin_field(std::string_view) { return true; }
  bool begin_field(std::string_view, passed<bool> is_present) { return apply(is_present); }
  bool begin_field(std::string_view, const auto& /*types*/, passed<std::size_t> index) {
    return apply([&] { return static_cast<std::uint16_t>(index); }, [&](std::uint16_t loaded) { index = loaded; });
  }
  bool begin_field(std::string_view name, passed<bool> is_present, const auto& types, passed<std::size_t> index) {
    return begin_field(name, is_present) && (!is_present || begin_field(name, types, index));
  }
  static bool end_field() { return true; }
  static bool begin_tuple(std::size_t) { return true; }
  static bool end_tuple() { return true; }
  bool begin_associative_array(passed<std::size_t> count) { return self().begin_sequence(count); }
  bool end_associative_array() { return self().end_sequence(); }
  static bool begin_key_value_pair() { return true; }
  static bool end_key_value_pair() { return true; }

  void set_error(caf::error why) { error_ = std::move(why); }
  void emplace_error(auto&&... parts) { error_ = caf::make_error(std::forward<decltype(parts)>(parts)...); }
  void field_invariant_check_failed(std::string why) { emplace_error(caf::sec::invalid_argument, std::move(why)); }
  void field_value_synchronization_failed(std::string why) { field_invariant_check_failed(std::move(why)); }
  void invalid_field_type(std::string why) { field_invariant_check_failed(std::move(why)); }
  [[nodiscard]] const caf::error& get_error() const { return error_; }
  /// A replay must not depend on an actor system.
  static caf::actor_system* context() { return nullptr; }

  /// Runs the specialization that CAF 1.1 offers in the place of an `inspect`.
  /// Both arguments are converted here, so any `inspect` of a program is the better match.
  friend bool inspect(object_form& f, object_with_access<Inspector> x) { return x.apply(f.self(), x.object); }

private:
  Inspector& self() { return static_cast<Inspector&>(*this); }

  caf::error error_;
};

} // namespace troupe::typed_parts
