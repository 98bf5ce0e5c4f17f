/// \file
/// Lets a test build with both versions of CAF, and skips one that cannot run with CAF 1.1.
#pragma once

#include "troupe/detail/inspection.hpp"

#include <doctest/doctest.h>

/// With CAF 1.1, ends the test as skipped. `reason` completes "because ...".
#define SKIP_WITH_CAF_1(reason)                                                                                        \
  if (troupe::is_caf_1) {                                                                                              \
    MESSAGE("skipped: this test needs CAF 0.17, because " reason);                                                     \
    return;                                                                                                            \
  }

namespace troupe {

#ifdef TROUPE_CAF_1
inline constexpr bool is_caf_1 = true;

/// Returns an argument for Troupe's inspectors that calls `check` after a load. `check` returns a `caf::error`.
auto load_callback(auto check) {
  return typed_parts::object_callback<decltype(check), false>{check};
}

/// As `compat::fields`, with one field and a load callback.
bool checked_field(auto& f, auto& object, auto& field, auto check) {
  return f.object(object).on_load(check).fields(f.field("field", field));
}
#else
inline constexpr bool is_caf_1 = false;

auto load_callback(auto check) {
  return caf::meta::load_callback(check);
}

auto checked_field(auto& f, auto& /*object*/, auto& field, auto check) {
  return f(field, caf::meta::load_callback(check));
}
#endif

} // namespace troupe
