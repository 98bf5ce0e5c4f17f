/// \file
/// Finds an `inspect` that omits a data member. docs/decisions/0026-replicated-actors.md has the reasons.
///
/// The audit runs each `inspect` on a sample, and counts the members that are passed. It accepts whatever is unclear.
#pragma once

#include "troupe/detail/inspection.hpp"
#include "troupe/detail/member_count.hpp"
#include "troupe/detail/member_tally.hpp"
#include "troupe/omit.hpp"

#include <limits>
#include <set>
#include <typeindex>
#include <vector>

namespace troupe::typed_parts {

/// How many different calls of its inspector the `inspect` of `T` contains, whether they run or not.
template <class T>
inline int calls_in_inspect = 0;
/// Numbers the call with these arguments from 1. Compiling that call instantiates it, and it is set before `main`.
template <class T, class... Arguments>
inline const int call_number = ++calls_in_inspect<T>;

template <class Object>
class member_inspector;

/// Checks types, and all types that they store.
class member_audit {
public:
  /// With `refuses_copies`, a member counts as omitted if its `inspect` passes only a copy of its value.
  explicit member_audit(bool refuses_copies = false) : refuses_copies_{refuses_copies} {}

  /// Throws `std::invalid_argument` if an `inspect` omits a member of `T`, or of a type within it.
  /// It follows the cases of `inspector::value`.
  template <class T>
  void require_whole() {
    if constexpr (std::is_const_v<T> || std::is_reference_v<T>) {
      require_whole<std::remove_cvref_t<T>>();
    } else if constexpr (std::is_class_v<T> || std::is_array_v<T>) {
      if (checked_.emplace(typeid(T)).second)
        require_whole_parts<T>();
    }
  }

private:
  template <class Object>
  friend class member_inspector;

  // The first trials give all fields the trial's number. The next ones give them each pattern of 0 and 1.
  static constexpr int first_pattern_trial = 256;
  static constexpr int large_value_trial = 512;
  static constexpr int negative_value_trial = 513;
  static constexpr int initial_value_trial = 514;
  static constexpr int largest_value_trial = 515;

  /// A field whose type is checked after the run.
  struct passed_field {
    const void* address;
    std::size_t size;
    void (member_audit::*check)();
  };

  template <class T>
  void require_whole_parts() {
    if constexpr (has_inspect<T, inspector<true>>) {
      if constexpr (requires {
                      requires std::is_default_constructible_v<T>;
                      new T{};
                    })
        require_whole_struct<T>();
    } else if constexpr (may_be_plain<T> && has_listed_members<T>) {
      require_each(member_types<T>{});
    } else if constexpr (is_any_instance<T, std::optional, std::variant, std::pair, std::tuple>) {
      require_each(wrapped_types<T>{});
    } else if constexpr (std::ranges::sized_range<T>) {
      require_whole<std::ranges::range_value_t<T>>();
      if constexpr (extends_container<T>)
        if constexpr (count_members<T>() > 1U)
          refuse_extended_container(typeid(T));
    }
  }

  template <class... Ts>
  void require_each(type_list<Ts...> /*all*/) {
    (require_whole<Ts>(), ...);
  }

  template <class T>
  void require_whole_struct() {
    const auto sample = make_fresh<T>();
    member_tally tally;
    for (const auto& each : run_inspect(*sample, tally))
      if (!tally.has_part_of(each.address, each.size)) // The outer `inspect` may pass what the inner one omits.
        (this->*each.check)();
    // A class counts as one member. So it is refused only if its `inspect` passes nothing but copies.
    if constexpr (constexpr auto members = count_members<T>(); members.has_value() && !std::is_polymorphic_v<T>)
      if (!is_one_member<T> || tally.has_copy())
        judge(typeid(T), *members, tally, calls_in_inspect<T>,
              [](member_audit& self, member_tally& same) { self.run_inspect(*make_fresh<T>(), same); });
  }

  template <class T>
  std::vector<passed_field> run_inspect(T& x, member_tally& tally) {
    member_inspector<T> f{*this, tally};
    const auto outer_depth = depth_;
    tally.begin_run(std::addressof(x), sizeof(T), ++depth_ == 1 && trial_ > 0);
    try {
      if (!accepts_sample(f, x))
        tally.note_unclear();
    } catch (...) { // This `inspect` refuses the sample, too.
      tally.note_unclear();
    }
    tally.compare_bytes();
    depth_ = outer_depth;
    return std::move(f.passed);
  }

  /// Runs the `inspect`. One that fails has a guard, and further fields may follow that.
  static bool accepts_sample(auto& f, auto& x) {
    if constexpr (!requires { inspect(f, x); })
      return false;
    else if constexpr (std::is_same_v<decltype(inspect(f, x)), bool>)
      return inspect(f, x);
    else if constexpr (std::is_same_v<decltype(inspect(f, x)), caf::error>)
      return !inspect(f, x);
    else
      return static_cast<void>(inspect(f, x)), true;
  }

  /// Throws if `tally` lacks a member, unless a trial finds it. A trial loads other values than empty ones.
  void judge(const std::type_info& type, std::size_t members, member_tally& tally, int calls_in_source,
             void (*run_trial)(member_audit&, member_tally&));
  [[noreturn]] static void refuse_extended_container(const std::type_info& type);
  /// Returns the trial's value for the next field.
  int next_value(bool may_be_negative = false);

  /// Gives a field its value in this trial.
  template <class T>
  void vary([[maybe_unused]] T& x) {
    if constexpr (std::is_const_v<T>) {
      return;
    } else if constexpr (std::is_arithmetic_v<T> || std::is_enum_v<T>) {
      x = static_cast<T>(next_value(std::is_signed_v<T>));
      if constexpr (std::is_arithmetic_v<T>)
        if (trial_ == largest_value_trial && depth_ == 1)
          x = std::numeric_limits<T>::max();
    } else if constexpr (has_inspect<T, inspector<true>>) {
      member_tally unused;
      run_inspect(x, unused);
    } else if constexpr (may_be_plain<T> && has_listed_members<T>) {
      ++depth_;
      typed_parts::with_members(x, [this](auto&... each) { (this->vary(each), ...); });
      --depth_;
    } else if constexpr (is_instance<T, std::chrono::duration> || is_instance<T, std::chrono::time_point>) {
      x = T{std::chrono::duration<typename T::rep, typename T::period>(next_value())};
    } else if constexpr (is_instance<T, std::optional> || is_instance<T, std::variant>) {
      choose(x, static_cast<std::size_t>(next_value()));
    } else if constexpr (is_container<T>) {
      using element = typename decltype(element_of<T>())::type;
      if constexpr (std::is_move_assignable_v<element> && !is_large<element> && requires { element{}; })
        fill<element>(x);
    } else if constexpr (std::ranges::sized_range<T>) {
      if (std::ranges::size(x) > 0)
        vary(*std::ranges::begin(x));
    } else if constexpr (is_instance<T, std::pair> || is_instance<T, std::tuple>) {
      std::apply([this](auto&... each) { (this->vary(each), ...); }, x);
    }
  }

  /// Gives a container this trial's size, and varies its first element. The limit of depth ends a recursive type.
  template <class Element>
  void fill(auto& container) {
    container.clear();
    const auto size = std::min(next_value(), 64);
    ++depth_;
    for (int i = 0; i < size; ++i) {
      Element each{};
      if (i == 0 && depth_ <= 4)
        vary(each);
      container.insert(container.end(), std::move(each));
    }
    --depth_;
  }

  template <class T>
  void choose([[maybe_unused]] std::optional<T>& x, [[maybe_unused]] std::size_t which) {
    if constexpr (std::is_default_constructible_v<T>)
      which != 0 ? vary(x.emplace()) : x.reset();
  }

  template <class... Ts>
  static void choose([[maybe_unused]] std::variant<Ts...>& x, [[maybe_unused]] std::size_t which) {
    if constexpr ((std::is_default_constructible_v<Ts> && ...))
      choose_alternative(x, which, std::index_sequence_for<Ts...>{});
  }

  bool refuses_copies_;
  std::set<std::type_index> checked_;
  int trial_ = 0;       ///< It is 0 outside of a trial.
  unsigned values_ = 0; ///< How many values this trial has given out.
  unsigned depth_ = 0;  ///< How many calls of `inspect` and `fill` are open.
};

/// Notes what the `inspect` of `Object` passes. It calls no callback and no setter.
/// Outside of a trial, that `inspect` sees the same values as with a `layout_inspector`.
template <class Object>
class member_inspector : public object_form<member_inspector<Object>, false> {
public:
  using result_type = caf::error;
  // An `inspect` that asks for the direction may set members itself. So asking counts as a call that never runs.
  static constexpr bool is_loading = (static_cast<void>(&call_number<Object, void>), true);
  static constexpr bool writes_state = is_loading;
  static constexpr bool reads_state = !is_loading;

  member_inspector(member_audit& audit, member_tally& tally) : audit_{audit}, tally_{tally} {}

  template <class... Ts>
  caf::error operator()(Ts&&... fields) {
    tally_.compare_bytes();
    (argument<std::is_reference_v<Ts>>(fields), ...);
    tally_.note_call(call_number<Object, Ts...>);
    return {};
  }

  bool value(auto&& x) { return static_cast<void>((*this)(x)), true; }

  bool begin_sequence(std::size_t& count) {
    count = 0;
    tally_.note_unclear();
    return true;
  }
  static bool end_sequence() { return true; }

  /// `troupe::omit` calls it.
  template <class... Members>
  void note_omitted() {
    tally_.note_omitted({count_members<std::remove_cv_t<Members>>()...});
  }

  std::vector<member_audit::passed_field> passed;

private:
  template <bool IsLvalue, class T>
  void argument([[maybe_unused]] T& x) {
    using plain = std::remove_const_t<T>;
    if constexpr (std::is_scalar_v<T> && !std::is_const_v<T>)
      if (audit_.trial_ != member_audit::initial_value_trial)
        x = {};
    if constexpr (is_callback<plain, false>) {
      tally_.note_load_callback();
    } else if constexpr (is_instance<plain, named_field>) {
      argument<true>(x.value);
    } else if constexpr (is_instance<plain, std::tuple> && !is_temporary<plain>) { // What `std::tie` returns.
      std::apply([this](auto&... each) { (this->field_at(each), ...); }, x);
    } else if constexpr (!is_no_field<plain>) {
      const bool is_inside = tally_.is_inside(std::addressof(x));
      if (!is_inside && audit_.refuses_copies_ && is_copy<IsLvalue, plain>())
        copy_at(x);
      else if (IsLvalue || !std::is_scalar_v<T> || is_inside) // A constant sets no member.
        field_at(x);
    }
  }

  /// Returns whether a field outside of the object can set none of its members.
  /// That holds for a temporary value, and for all fields of an `inspect` that takes its object by value.
  template <bool IsLvalue, class T>
  [[nodiscard]] bool is_copy() const {
    if constexpr (!IsLvalue)
      return own_their_values(type_list<T>{});
    else if constexpr (is_inspected_by_value<Object, inspector<false>>)
      return own_their_values(type_list<Object>{});
    else
      return false;
  }

  template <class T>
  void copy_at(T& x) {
    tally_.note_copy();
    if (!has_inspect<std::remove_cv_t<T>, inspector<true>>)
      passed.push_back({std::addressof(x), sizeof(T), &member_audit::require_whole<std::remove_cv_t<T>>});
  }

  template <class T>
  void field_at(T& x) {
    using plain = std::remove_cv_t<T>;
    const void* const address = std::addressof(x);
    const bool is_inside = tally_.is_inside(address);
    if (is_inside && is_one_member<plain> && sizeof(T) == sizeof(Object)) // It may be a cast of the whole object.
      tally_.note_unclear();
    tally_.note_field(address, sizeof(T), count_members<plain>());
    if (is_inside || !has_inspect<plain, inspector<true>>) // A sample of a proxy would point nowhere.
      passed.push_back({address, sizeof(T), &member_audit::require_whole<plain>});
    if (is_inside && audit_.trial_ > 0 && audit_.trial_ != member_audit::initial_value_trial)
      audit_.vary(x);
  }

  member_audit& audit_;
  member_tally& tally_;
};

} // namespace troupe::typed_parts
