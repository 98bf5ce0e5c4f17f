/// \file
/// Containers and arrays for which a program has written the specialization that CAF 1.1 offers in place of `inspect`.
///
/// The format holds only their elements, as it does without the specialization. So stored data keep their meaning.
/// The specialization runs beside that, for its callbacks and invariants.
#pragma once

#include "troupe/detail/object_form.hpp"

#include <algorithm>
#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::typed_parts {

/// The name of the first field whose `invariant` does not hold, if any.
using broken_invariant = std::optional<std::string>;

template <class T, class Inspector>
concept is_range_with_access = requires {
  requires is_container<T> || is_array<T>;
  requires seam::has_access<T, Inspector>;
};

/// The input of a load that makes a sample. Numbers rise, so keys are sorted and unique, and sequences have one size.
class invented_input {
public:
  [[nodiscard]] std::size_t next_size(unsigned depth) const { return depth <= 4 && number_ < last_number ? 3 : 0; }

  [[nodiscard]] std::string_view next_bytes(std::size_t count) {
    number_ += 2;
    const auto number = number_ < last_number ? number_ : 0; // Zeros end an `inspect` that asks for ever more.
    bytes_ = {static_cast<char>(number), static_cast<char>(number >> 8)};
    bytes_.resize(count);
    return bytes_;
  }

private:
  static constexpr int last_number = 20'000;
  int number_ = -1;
  std::string bytes_;
};

/// `Inspector` is the template `inspector`.
template <template <bool Saves, bool Audits, bool ByAccess> class Inspector>
struct range_access {
  /// Runs the specialization on a range that was just saved or loaded. A load changes none of its elements.
  /// With `broken`, a failure is only noted there.
  template <bool Saves, class T>
  static void follow(T& x, broken_invariant* broken) {
    const auto elements = Saves ? std::string{} : elements_in(x);
    try {
      const auto own = saved_by_access(x, broken);
      if constexpr (!Saves)
        load_by_access(x, Inspector<false, false, true>{own, false}.note_invariants_in(broken));
    } catch (...) {
      if (broken == nullptr)
        throw;
      *broken = broken->value_or("");
    }
    if constexpr (!Saves)
      if (broken_invariant ignored; elements_in(x) != elements)
        Inspector<false, false, false>{elements, false}.note_invariants_in(&ignored).elements(x);
  }

  /// Returns whether a sample comes back with its elements, and with all else that the specialization passes.
  /// Loads begin with `initial`, or else with a `T{}`. If no sample loads, an empty range must have the usual bytes.
  template <class T>
  static bool comes_back(const T* initial) try {
    const auto sample = copy_or_make(initial);
    const auto again = copy_or_make(initial);
    if (sample == nullptr)
      return true;
    broken_invariant ignored;
    try {
      invented_input input;
      load_by_access(*sample, Inspector<false, false, true>{input}.note_invariants_in(&ignored));
    } catch (...) {
      return saved_by_access(*again, &ignored) == elements_in(*again);
    }
    const auto elements = elements_in(*sample);
    Inspector<false, false, false>{elements, false}.note_invariants_in(&ignored).value(*again);
    // The order of a hash table's elements may differ.
    return elements_in(*again) == elements
        && std::ranges::is_permutation(saved_by_access(*again, &ignored), saved_by_access(*sample, &ignored));
  } catch (...) {
    return false;
  }

private:
  template <class T>
  static std::unique_ptr<T> copy_or_make([[maybe_unused]] const T* initial) {
    if constexpr (std::is_copy_constructible_v<T> && std::is_copy_constructible_v<std::ranges::range_value_t<T>>)
      if (initial != nullptr)
        return std::make_unique<T>(*initial);
    if constexpr (std::is_default_constructible_v<T>)
      return std::make_unique<T>();
    return nullptr;
  }

  static std::string elements_in(auto& x) {
    std::string bytes;
    Inspector<true, false, false>{bytes}.elements(x);
    return bytes;
  }

  static std::string saved_by_access(auto& x, broken_invariant* broken) {
    std::string bytes;
    Inspector<true, false, true>{bytes}.note_invariants_in(broken).value(x);
    return bytes;
  }

  template <class T>
  static void load_by_access(T& x, auto& loader) {
    if constexpr (is_container<T>)
      x.clear();
    loader.value(x);
  }
};

} // namespace troupe::typed_parts
