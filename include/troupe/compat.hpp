/// \file
/// Lets one program build with CAF 0.17 and with CAF 1.1. A program for only one version may use CAF's own calls.
///
///     using adder = caf::typed_actor<troupe::replies_to<add>::with<int>, troupe::reacts_to<reset>>;
///     template <class F> auto inspect(F& f, add& x) { return troupe::compat::fields(f, x, x.amount); }
///
/// `troupe::reacts_to` and `troupe::replies_to` are CAF's own on 0.17. On 1.1 they name `caf::result<Reply>(Message)`.
/// Programs use nothing of the namespace `troupe::seam`. docs/develop/caf-1.md has more.
#pragma once

#include <caf/all.hpp>

#include <cstdint>
#include <stdexcept>
#include <string>
#include <string_view>
#include <type_traits>

namespace troupe::compat {

/// Registers the types of a `CAF_BEGIN_TYPE_ID_BLOCK`. Call it before the actor system is made.
template <class Block>
void add_types(caf::actor_system_config& config);

/// The same for a `scripted_cluster`, which makes its own actor system.
template <class Block>
void add_types();

/// Loads a module, such as `caf::io::middleman`, with its types. Call it before the actor system is made.
template <class Module>
void load(caf::actor_system_config& config);

/// Sets a number under its name in CAF 0.17, such as "scheduler.max-threads". Returns `config`.
inline caf::actor_system_config& set(caf::actor_system_config& config, const std::string& name, unsigned value);

/// Chooses the scheduler's policy: "sharing" or "stealing". Returns `config`.
inline caf::actor_system_config& set_policy(caf::actor_system_config& config, const std::string& policy);

/// The body of a struct's `inspect`. An enum among the fields needs no `inspect`; within a container, wrap it in a
/// struct.
template <class Inspector, class Object, class... Fields>
auto fields(Inspector& f, Object& object, Fields&... each);

/// The body of an `auto inspect` that passes one value in the place of its object, such as the name of an enum.
/// `get()` returns that value. `set(value)` returns whether it is valid. A replicated actor stores that value.
template <class Inspector, class Get, class Set>
auto converted(Inspector& f, Get get, Set set);

/// Returns the values in CAF's binary format. Throws `std::runtime_error` if CAF cannot encode one.
/// Both versions give the same bytes for integers, normal numbers, 0.0, strings, structs and containers of those.
/// They differ for `std::vector<bool>` and variants. CAF 0.17 turns -0.0 into 0.0.
/// It throws for a number that would not come back: a subnormal one, and with CAF 0.17 an infinity or a NaN.
template <class... Values>
[[nodiscard]] std::string to_bytes(Values&... values);

/// Loads the values from CAF's binary format. Returns false if bytes are missing or left over.
template <class... Values>
[[nodiscard]] bool from_bytes(std::string_view bytes, Values&... values);

/// Returns an error that a replicated actor stores alike on both versions. Its context begins with `words`, if any.
/// `code` is not 0. `category` has up to ten letters, digits or underscores.
[[nodiscard]] inline caf::error make_error(std::uint8_t code, std::string_view category, std::string words);

/// Returns the category that `make_error` has given to `error`.
[[nodiscard]] inline std::string category_of(const caf::error& error);

/// Returns `error` in the words of CAF 0.17. On 1.1, a program's own enum shows as its numbers.
[[nodiscard]] inline std::string render(const caf::actor_system& system, const caf::error& error);

} // namespace troupe::compat

namespace troupe::seam {
[[noreturn]] inline void throw_unencodable(std::string_view numbers) {
  throw std::runtime_error{"CAF cannot encode " + std::string{numbers} + ". Encode its bits as an integer"};
}
} // namespace troupe::seam

// CAF 1.1.0 defines CAF_VERSION as 0100, so that number tells only the older versions apart.
#if defined(CAF_VERSION_MAJOR) && CAF_VERSION_MAJOR == 1 && CAF_VERSION_MINOR == 1
#define TROUPE_CAF_1
static_assert(!std::is_enum_v<caf::type_id_t>, "troupe: this CAF is newer than its number 1.1.0. Use CAF's tag 1.1.0");
#include "troupe/detail/seam/caf_1.hpp"
#elif !defined(CAF_VERSION_MAJOR) && CAF_VERSION / 100 == 17
#include "troupe/detail/seam/caf_0_17.hpp"
#else
#error "Troupe needs CAF 0.17 or 1.1"
#endif

namespace troupe::compat {

inline caf::error make_error(std::uint8_t code, std::string_view category, std::string words) {
  return seam::error_from({code, seam::category_named(category), std::move(words)});
}

inline std::string category_of(const caf::error& error) {
  return error ? seam::name_of(seam::parts_of(error).category) : "";
}

} // namespace troupe::compat

namespace troupe {

// A replicated actor's errors need these with either version.
using compat::category_of;
using compat::make_error;

} // namespace troupe
