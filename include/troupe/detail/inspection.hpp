/// \file
/// Turns values into bytes and back, by their members or by CAF's `inspect`. It serves messages, replies and states.
///
/// The format is Troupe's own, so that logs outlive a version of CAF. It holds no names and no types:
///
///     numbers, enums, durations   little-endian, in their own width
///     strings, containers         the size (7 bits a byte, lowest first), and then the elements
///     optional, variant           a byte for "present" or the alternative, and then the value
///     structs, tuples, arrays     the fields in order
#pragma once

#include "troupe/detail/inspect_overloads.hpp"
#include "troupe/detail/plain_struct.hpp"
#include "troupe/detail/range_access.hpp"

#include <algorithm>
#include <bit>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <ranges>
#include <stdexcept>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <typeinfo>
#include <utility>
#include <variant>
#include <vector>

namespace troupe::typed_parts {

/// Whether `T` is a vector whose elements are saved as the bytes that they are.
template <class T>
inline constexpr bool is_byte_vector = false;
template <class T, class Allocator>
inline constexpr bool is_byte_vector<std::vector<T, Allocator>> = sizeof(T) == 1
    && ((std::is_integral_v<T> && !std::is_same_v<T, bool>) || std::is_same_v<T, std::byte>);

/// Cuts `bytes` at `ends`, and appends the parts in the order of strings.
inline void append_sorted(std::string_view bytes, const std::vector<std::size_t>& ends, std::string& out) {
  std::vector<std::string_view> parts;
  parts.reserve(ends.size());
  for (std::size_t begin = 0; const auto end : ends) {
    parts.push_back(bytes.substr(begin, end - begin));
    begin = end;
  }
  std::ranges::sort(parts);
  out.reserve(out.size() + bytes.size());
  for (const auto each : parts)
    out.append(each);
}

/// Gives a variant an empty value of the alternative `which`. Returns whether it has that alternative.
template <class T, std::size_t... Is>
bool choose_alternative(T& x, std::size_t which, std::index_sequence<Is...>) {
  return ((which == Is && (x.template emplace<Is>(), true)) || ...);
}

/// Names the type that a load inserts into a container.
template <class Container, class T = typename container_in<Container>::type>
auto element_of() {
  if constexpr (requires { typename T::mapped_type; })
    return std::type_identity<std::pair<typename T::key_type, typename T::mapped_type>>{};
  else
    return std::type_identity<typename T::value_type>{};
}

/// Returns a `T{}` on the heap. A state may be larger than the stack.
template <class T>
[[nodiscard]] std::unique_ptr<T> make_fresh() {
  return std::unique_ptr<T>{new T{}};
}

/// Whether `T` is too large for copies of it on the stack.
template <class T>
inline constexpr bool is_large = sizeof(T) > std::size_t{64} << 10;

/// Whether an argument of that deduced type may keep a loaded value from its object. What `std::tie` returns cannot.
template <class T>
inline constexpr bool is_temporary = !std::is_reference_v<T> && !is_no_field<std::remove_cv_t<T>>;
template <class... Ts>
inline constexpr bool is_temporary<std::tuple<Ts&...>> = false;

/// What an inspector notes while it looks for a value that was loaded into a temporary, and is lost.
struct temporary_audit {
  struct temporary {
    unsigned depth = 0;     ///< Of the call that has passed it.
    std::string bytes;      ///< As loaded or saved.
    std::string later = {}; ///< A loaded one's bytes after the load callbacks. Those of a proxy follow its object.
  };
  std::vector<temporary> temporaries;
  const std::type_info* lossy_type = nullptr; ///< The first whose `inspect` has lost a value.
};

/// Appends values to a string if `Saves`, and otherwise takes them from the front of a view.
/// Throws `std::runtime_error` if bytes are missing, or if an `inspect` returns an error.
/// A load that `Audits` needs a `temporary_audit`. It is a type of its own, so that other loads pay nothing for it.
/// With `ByAccess`, it follows a range's specialization, as CAF would. Those bytes are never stored.
template <bool Saves, bool Audits = false, bool ByAccess = false>
class inspector : public object_form<inspector<Saves, Audits, ByAccess>, Saves> {
public:
  using result_type = caf::error;
  static constexpr bool reads_state = Saves;
  static constexpr bool writes_state = !Saves;

  explicit inspector(std::string& out, temporary_audit* notes = nullptr) : out_{&out}, audit_{notes} {}
  /// With `may_end_early`, the last fields of the outermost struct may be missing. They keep their values.
  inspector(std::string_view in, bool may_end_early, temporary_audit* notes = nullptr)
      : in_{in}, audit_{notes}, may_end_early_{may_end_early} {}
  explicit inspector(invented_input& in) requires ByAccess : invented_{&in} {}

  /// With `broken`, saves and loads note a broken invariant, and go on. Otherwise only a load checks, and throws.
  inspector& note_invariants_in(broken_invariant* broken) { return broken_ = broken, *this; }

  template <class... Ts>
  caf::error operator()(Ts&&... fields) {
    ++depth_;
    if constexpr ((is_temporary<Ts> || ...))
      fields_with_temporaries<Ts...>(fields...);
    else
      (argument(fields), ...);
    --depth_;
    return {};
  }

  /// Returns true, for an `inspect` in the form of CAF 1.1.
  template <class T>
  bool value(T& x) {
    if constexpr (std::is_const_v<T>) {
      static_assert(Saves, "troupe: inspect passes a const field, which cannot be loaded");
      value(const_cast<std::remove_const_t<T>&>(x));
    } else if constexpr (is_pointer_or_handle<T>) {
      static_assert(!sizeof(T*), "troupe: a pointer or actor handle cannot be replicated. Store a name instead");
    } else if constexpr (std::is_arithmetic_v<T>) {
      number(x);
    } else if constexpr (std::is_same_v<T, std::string>) {
      text(x);
    } else if constexpr (has_inspect<T, inspector>) {
      note_way<T, stored_by::inspect>();
      inspected(x);
    } else if constexpr (std::is_enum_v<T>) {
      by_way_of(x, static_cast<std::underlying_type_t<T>>(x));
    } else if constexpr (is_instance<T, std::chrono::duration>) {
      by_way_of(x, x.count());
    } else if constexpr (is_instance<T, std::chrono::time_point>) {
      by_way_of(x, x.time_since_epoch());
    } else if constexpr (is_instance<T, std::optional>) {
      optional(x);
    } else if constexpr (is_instance<T, std::variant>) {
      variant(x);
    } else if constexpr (is_range_with_access<T, inspector> && ByAccess) {
      check(seam::apply_access(*this, x));
    } else if constexpr (std::ranges::sized_range<T>) {
      elements(x);
      if constexpr (is_range_with_access<T, inspector>)
        if (!Saves || broken_ != nullptr)
          range_access<typed_parts::inspector>::follow<Saves>(x, broken_);
    } else if constexpr (is_instance<T, std::pair> || is_instance<T, std::tuple>) {
      std::apply([this](auto&... each) { (this->value(each), ...); }, x);
    } else if constexpr (may_be_plain<T>) {
      note_way<T, stored_by::members>();
      pass_members<inspector<true>>(*this, x);
    } else {
      static_assert(std::is_empty_v<T>,
                    "troupe: this type has no inspect, and is no plain struct. Remove its constructors, or add "
                    "template <class F> auto inspect(F& f, my_type& x) { return f(x.a, x.b); }");
    }
    return true;
  }

  template <class T>
  bool value(const T&& temporary) {
    static_assert(Saves || std::ranges::sized_range<T>, "troupe: inspect loads a value into a temporary");
    return value(const_cast<T&>(temporary));
  }

  /// Saves or loads the elements of a container or an array.
  template <class T>
  void elements(T& x) {
    if constexpr (is_container<T>) {
      container(x);
    } else {
      static_assert(is_array<T> || ByAccess, "troupe: a view cannot be replicated. Use a type that owns its elements");
      if constexpr (std::is_same_v<T, std::string_view>)
        size(x.size());
      for (auto& each : x)
        value(each);
    }
  }

  bool begin_sequence(std::conditional_t<Saves, std::size_t, std::size_t&> count) {
    count = is_missing(depth_ + 1) ? 0 : size(Saves ? count : 0);
    return true;
  }
  static bool end_sequence() { return true; }

  [[nodiscard]] bool is_at_end() const { return in_.empty(); }
  /// Returns whether it has loaded a number that CAF cannot send.
  [[nodiscard]] bool has_special_number() const { return has_special_number_; }
  /// Returns whether an `inspect` may have loaded into a temporary.
  [[nodiscard]] bool has_temporary() const { return has_temporary_; }

private:
  /// Returns the bytes of `x`. They are empty for a type whose `inspect` only loads.
  template <class T>
  static std::string bytes_of([[maybe_unused]] T& x, [[maybe_unused]] temporary_audit* notes = nullptr) {
    std::string bytes;
    if constexpr (
        requires(inspector<true> & f) { inspect(f, x); } || !requires(inspector<false> & f) { inspect(f, x); })
      inspector<true>{bytes, notes}.value(x);
    return bytes;
  }

  template <class T>
  static constexpr bool may_load_copy() {
    if constexpr (Saves)
      return false;
    else
      return !is_inspected_in_place<T, inspector>;
  }

  template <class T>
  void inspected(T& x) {
    if constexpr (may_load_copy<T>())
      has_temporary_ = true;
    if constexpr (!Audits) {
      check(inspect(*this, x));
    } else if constexpr (may_load_copy<T>()) { // An `inspect` that takes `x` by value leaves it unchanged.
      const auto rest = in_;
      const auto before = bytes_of(x);
      load_and_audit(x);
      if (!before.starts_with(taken_from(rest)) && bytes_of(x) == before)
        note_loss(typeid(T));
    } else {
      load_and_audit(x);
    }
  }

  template <class T>
  void load_and_audit(T& x) {
    check(inspect(*this, x));
    if (audit_->temporaries.empty() || audit_->temporaries.back().depth <= depth_)
      return;
    temporary_audit present;
    static_cast<void>(bytes_of(x, &present));
    compare_temporaries(present, typeid(T));
  }

  /// Compares the temporaries of the object that was just loaded with those that its `inspect` now saves.
  void compare_temporaries(const temporary_audit& present, const std::type_info& type) {
    auto& all = audit_->temporaries;
    const auto first = std::ranges::find_if(all, [this](const auto& each) { return each.depth > depth_; });
    auto now = present.temporaries.begin();
    for (auto loaded = first; loaded != all.end(); ++loaded, ++now)
      if (now == present.temporaries.end() || (now->bytes != loaded->bytes && now->bytes != loaded->later)) {
        note_loss(type);
        break;
      }
    all.erase(first, all.end());
  }

  void note_loss(const std::type_info& type) {
    if (audit_->lossy_type == nullptr)
      audit_->lossy_type = &type;
  }

  /// An audit of a save notes only the temporaries of the outermost `inspect`.
  template <class... Ts>
  void fields_with_temporaries(Ts&... fields) {
    has_temporary_ = true;
    if (audit_ == nullptr || (Saves && depth_ > 1))
      return (argument(fields), ...);
    std::string passed[] = {bytes_passed<is_temporary<Ts>>(fields)...};
    auto* next = passed;
    (note_temporary<is_temporary<Ts>>(fields, std::move(*next++)), ...);
  }

  /// Saves or loads a field. Returns its bytes if it is a temporary.
  template <bool IsTemporary, class T>
  std::string bytes_passed(T& x) {
    const auto rest = in_;
    const auto size = Saves ? out_->size() : 0;
    argument(x);
    if (!IsTemporary)
      return {};
    return Saves ? out_->substr(size) : std::string{taken_from(rest)};
  }

  /// A field has no bytes if it is empty, or was appended since the save.
  template <bool IsTemporary, class T>
  // NOLINTNEXTLINE(performance-unnecessary-value-param)
  void note_temporary([[maybe_unused]] T& x, [[maybe_unused]] std::string bytes) {
    if constexpr (IsTemporary)
      if (!bytes.empty())
        audit_->temporaries.push_back({depth_, std::move(bytes), Saves ? std::string{} : bytes_of(x)});
  }

  /// Returns what was loaded since `rest` was left.
  [[nodiscard]] std::string_view taken_from(std::string_view rest) const {
    return rest.substr(0, rest.size() - in_.size());
  }

  [[nodiscard]] bool is_missing(unsigned depth) const { return !Saves && may_end_early_ && depth <= 1 && in_.empty(); }

  template <class T>
  void argument(T& x) {
    using plain = std::remove_const_t<T>;
    if constexpr (is_callback<plain, Saves>)
      call(x.fun);
    else if constexpr (is_instance<plain, named_field>)
      named(x);
    else if constexpr (!is_no_field<plain>)
      if (!is_missing(depth_))
        value(x);
  }

  template <class Field>
  void named(Field& x) {
    if (is_missing(depth_))
      return require_initial_fallback(x);
    value(x.value);
    if constexpr (Field::has_invariant)
      if (broken_ != nullptr ? !*broken_ : !Saves)
        check_invariant(x);
    if constexpr (!Saves)
      call(x.set, std::move(x.value));
  }

  void check_invariant(auto& x) {
    try {
      call_invariant(x.holds, const_cast<std::remove_cvref_t<decltype(x.value)>&>(x.value));
    } catch (...) {
      if (broken_ == nullptr)
        throw;
      broken_->emplace(x.name);
    }
  }

  /// CAF applies the invariant of an optional to its value, if there is one.
  template <class T>
  void call_invariant([[maybe_unused]] auto& holds, [[maybe_unused]] T& x) {
    if constexpr (requires {
                    requires is_instance<T, std::optional>;
                    holds(*x);
                  }) {
      if (x)
        call(holds, *x);
    } else if constexpr (!Saves || requires { holds(x); }) {
      call(holds, x);
    }
  }

  /// An appended field keeps its initial value, because replicas without a snapshot have that, too.
  template <class Field>
  static void require_initial_fallback([[maybe_unused]] Field& x) {
    using plain = std::remove_cvref_t<decltype(x.value)>;
    if constexpr (!Saves && Field::has_fallback
                  && requires(plain & to) { new plain{}, to = std::move(x.if_missing); }) {
      if constexpr (Field::has_getter)
        x.value = x.get();
      const auto fallback = make_fresh<plain>();
      *fallback = std::move(x.if_missing);
      if (bytes_of(*fallback) != bytes_of(x.value))
        throw std::runtime_error{"the appended field \"" + std::string{x.name}
                                 + "\" has a fallback that is not its initial value; make both equal"};
    }
  }

  /// `function` may return nothing, an error, or whether it has succeeded.
  template <class... Ts>
  void call(auto& function, Ts&&... given) {
    if constexpr (std::is_void_v<decltype(function(std::forward<Ts>(given)...))>)
      function(std::forward<Ts>(given)...);
    else
      check(function(std::forward<Ts>(given)...));
  }

  void check(std::same_as<bool> auto is_fine) {
    if (!is_fine)
      check(this->get_error() ? this->get_error() : caf::make_error(caf::sec::invalid_argument));
  }

  static void check(const caf::error& failure) {
    if (failure)
      throw std::runtime_error{"inspect has failed: " + to_string(failure)};
  }

  [[nodiscard]] bool is_inventing() const { return ByAccess && invented_ != nullptr; }

  std::string_view take(std::size_t count) {
    if (is_inventing())
      return invented_->next_bytes(count);
    if (in_.size() < count)
      throw std::runtime_error{"bytes are missing"};
    const auto bytes = in_.substr(0, count);
    in_.remove_prefix(count);
    return bytes;
  }

  template <class T, class Plain>
  void by_way_of(T& x, Plain plain) {
    value(plain);
    if constexpr (!Saves)
      x = static_cast<T>(plain);
  }

  template <class T>
  void number(T& x) {
    static_assert(sizeof(T) <= 8, "troupe: a number of over 64 bits cannot be replicated");
    if constexpr (std::is_floating_point_v<T>) {
      auto bits = std::bit_cast<std::conditional_t<sizeof(T) == 4, std::uint32_t, std::uint64_t>>(x);
      number(bits);
      if constexpr (!Saves) {
        x = std::bit_cast<T>(bits);
        has_special_number_ = has_special_number_ || !seam::can_send(x);
      }
    } else if constexpr (Saves) {
      char bytes[sizeof(T)];
      for (std::size_t i = 0; i < sizeof(T); ++i)
        bytes[i] = static_cast<char>(static_cast<std::uint64_t>(x) >> (8 * i));
      out_->append(bytes, sizeof(T));
    } else {
      const auto bytes = take(sizeof(T));
      std::uint64_t bits = 0;
      for (std::size_t i = 0; i < sizeof(T); ++i)
        bits |= std::uint64_t{static_cast<unsigned char>(bytes[i])} << (8 * i);
      x = static_cast<T>(bits);
    }
  }

  /// Returns `count` after saving it, or the loaded size.
  std::size_t size(std::size_t count) {
    if constexpr (Saves) {
      auto left = count;
      for (; left >= 0x80; left >>= 7)
        out_->push_back(static_cast<char>(left | 0x80));
      out_->push_back(static_cast<char>(left));
      return count;
    } else {
      if (is_inventing())
        return invented_->next_size(depth_);
      count = 0;
      for (unsigned shift = 0; shift < 8 * sizeof count; shift += 7) {
        const auto byte = static_cast<unsigned char>(take(1).front());
        count |= std::size_t{byte & 0x7fU} << shift;
        if (byte < 0x80)
          return count;
      }
      throw std::runtime_error{"a size has no end"};
    }
  }

  void text(std::string& x) {
    const auto count = size(x.size());
    if constexpr (Saves)
      out_->append(x);
    else
      x = take(count);
  }

  template <class T>
  void optional(std::optional<T>& x) {
    bool is_present = x.has_value();
    number(is_present);
    if constexpr (!Saves)
      is_present ? static_cast<void>(x.emplace()) : x.reset();
    if (is_present)
      value(*x);
  }

  template <class... Ts>
  void variant(std::variant<Ts...>& x) {
    const auto which = is_inventing() ? 0 : size(x.index());
    if constexpr (!Saves)
      if (!choose_alternative(x, which, std::index_sequence_for<Ts...>{}))
        throw std::runtime_error{"a variant has an unknown alternative"};
    std::visit([this](auto& each) { this->value(each); }, x);
  }

  template <class T>
  void container(T& x) {
    const auto count = size(x.size());
    if constexpr (is_byte_vector<T> && Saves) {
      out_->append(reinterpret_cast<const char*>(x.data()), count);
    } else if constexpr (is_byte_vector<T>) {
      const auto bytes = take(count);
      x.resize(count);
      std::ranges::copy(bytes, reinterpret_cast<char*>(x.data()));
    } else if constexpr (!Saves) {
      x.clear();
      for (std::size_t i = 0; i < count; ++i)
        load_element(x);
    } else if constexpr (requires { typename container_in<T>::type::hasher; }) {
      // The order of a hash table depends on its history, and equal states must have equal bytes.
      std::string unsorted;
      std::vector<std::size_t> ends;
      ends.reserve(count);
      for (const auto& each : x) {
        inspector{unsorted}.note_invariants_in(broken_).value(each);
        ends.push_back(unsorted.size());
      }
      append_sorted(unsorted, ends, *out_);
    } else {
      for (const typename T::value_type& each : std::as_const(x))
        value(each);
    }
  }

  template <class T>
  void load_element(T& into) {
    using element = typename decltype(element_of<T>())::type;
    if constexpr (is_large<element>) {
      const auto each = make_fresh<element>();
      value(*each);
      if constexpr (requires { into.push_back(std::move(*each)); }) // `insert` may copy it to the stack.
        into.push_back(std::move(*each));
      else
        into.insert(into.end(), std::move(*each));
    } else {
      element each{};
      value(each);
      into.insert(into.end(), std::move(each));
    }
  }

  std::string* out_ = nullptr;
  std::string_view in_;
  temporary_audit* audit_ = nullptr;
  broken_invariant* broken_ = nullptr;
  invented_input* invented_ = nullptr;
  bool may_end_early_ = false;
  bool has_temporary_ = false;
  bool has_special_number_ = false;
  unsigned depth_ = 0;
};

/// Appends the bytes of `x`. Here and below, `broken` is for `inspector::note_invariants_in`.
template <class T>
void save_value(const T& x, std::string& out, broken_invariant* broken = nullptr) {
  inspector<true>{out}.note_invariants_in(broken).value(x);
}

/// An `inspect` has loaded a value into a temporary, and its object lacks that value. The text names the remedies.
class lost_field : public std::runtime_error {
public:
  explicit lost_field(const std::type_info& type);
};

/// Loads `bytes` into the fresh `x`. Throws `std::runtime_error` unless they are exactly one `T`.
/// Returns whether a temporary may have taken a value.
template <class T>
[[nodiscard]] bool load_unchecked(T& x, std::string_view bytes, bool may_end_early = false,
                                  broken_invariant* broken = nullptr) {
  inspector<false> in{bytes, may_end_early};
  in.note_invariants_in(broken).value(x);
  if (!in.is_at_end())
    throw std::runtime_error{"bytes are left over"};
  return in.has_temporary();
}

/// Returns the type whose temporary has kept a value in `bytes` from `loaded`, or null.
/// Constants, proxies and derived values are saved as the same bytes again. Other bytes may also come from a load
/// callback, or a field that is dropped on purpose. So an audit then loads a second object, and watches its
/// temporaries.
template <class T>
[[nodiscard]] const std::type_info* find_lossy_type(const T& loaded, std::string_view bytes, bool may_end_early) try {
  if (std::string again; save_value(loaded, again), again.starts_with(bytes))
    return nullptr;
  temporary_audit audit;
  broken_invariant ignored;
  inspector<false, true>{bytes, may_end_early, &audit}.note_invariants_in(&ignored).value(*make_fresh<T>());
  return audit.lossy_type;
} catch (const std::runtime_error&) { // A save callback has refused, which shows no loss.
  return nullptr;
}

/// As `load_unchecked`, and throws `lost_field` if a value is lost.
template <class T>
void load_into(T& x, std::string_view bytes, bool may_end_early = false, broken_invariant* broken = nullptr) {
  if (load_unchecked(x, bytes, may_end_early, broken))
    if (const auto* lossy = find_lossy_type(x, bytes, may_end_early))
      throw lost_field{*lossy};
}

/// Returns the `T` in `bytes`. Throws as `load_into` does.
template <class T>
[[nodiscard]] T load_value(std::string_view bytes, bool may_end_early = false) {
  T x{};
  load_into(x, bytes, may_end_early);
  return x;
}

} // namespace troupe::typed_parts
