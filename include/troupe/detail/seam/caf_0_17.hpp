/// \file
/// The public seam for CAF 0.17. caf_1.hpp has the same names. Include troupe/compat.hpp instead of either.
#pragma once

#include "troupe/detail/local_message.hpp"
#include "troupe/detail/seam/stored_error.hpp"

#include <caf/all.hpp>

#include <cmath>
#include <concepts>
#include <span>
#include <stdexcept>
#include <typeinfo>
#include <vector>

/// Lets actors send `type` within a process. CAF 1.1 needs the `id`.
#define TROUPE_NUMBERED_MESSAGE(type, id) CAF_ALLOW_UNSAFE_MESSAGE_TYPE(type)

namespace troupe {

using caf::reacts_to;
using caf::replies_to;

namespace seam {

using message_content = caf::type_erased_tuple;
using missed_atom = caf::atom_constant<caf::atom("missed_fx")>;

/// Whether CAF takes a `Message` for an `Other`. It does so for atoms, and for integers of one size and sign.
template <class Message, class Other>
inline constexpr bool is_taken_for = caf::type_nr<Other>::value != 0
    && caf::type_nr<Other>::value == caf::type_nr<Message>::value && !caf::is_atom_constant<Other>::value;

/// The message and the reply in a typed actor's signature. The reply may be `void`.
template <class Signature>
struct signature_parts;
template <class Message, class Reply>
struct signature_parts<caf::typed_mpi<caf::detail::type_list<Message>, caf::output_tuple<Reply>>> {
  using message = Message;
  using reply = Reply;
};

template <class T>
inline constexpr bool is_annotation = caf::meta::is_annotation<T>::value;
template <class T, bool Saves>
inline constexpr bool is_callback =
    Saves ? caf::meta::is_save_callback<T>::value : caf::meta::is_load_callback<T>::value;

/// Whether a replicated actor may store each type that compiles. Otherwise its constructor looks for a `type_flaw`.
inline constexpr bool stores_all_types = true;

/// What an `inspect` returns to one of CAF's inspectors.
template <class Inspector>
using result_of_caf = typename Inspector::result_type;
/// Whether CAF needs an `inspect` for an enum.
inline constexpr bool needs_enum_inspect = false;

/// Whether a specialization of CAF's `inspector_access` describes `T` to that inspector. `apply_access` runs it.
template <class T, class Inspector>
concept has_access = false;
bool apply_access(auto& f, auto& x) = delete;
/// Returns whether that specialization replaces `save_field` or `load_field`.
template <class T, class Inspector>
constexpr bool has_own_field_access() {
  return false;
}

/// Whether a number arrives as it was sent, except for the sign of a zero.
bool can_send(std::floating_point auto x) {
  return std::isnormal(x) || std::fpclassify(x) == FP_ZERO;
}
inline constexpr std::string_view unsendable_numbers = "an infinity, a NaN or a subnormal number";

/// CAF's binary format. CAF itself would garble some numbers, and never return from an infinity.
class checking_serializer final : public caf::stream_serializer<caf::containerbuf<std::string>> {
public:
  explicit checking_serializer(std::string& out) : stream_serializer{static_cast<caf::execution_unit*>(nullptr), out} {}

private:
  using stream_serializer::apply_impl;
  caf::error apply_impl(float& x) override { return apply_if(can_send(x), x); }
  caf::error apply_impl(double& x) override { return apply_if(can_send(x), x); }
  caf::error apply_impl(long double& x) override { return apply_if(std::isfinite(x), x); } // CAF encodes it as text.

  caf::error apply_if(bool comes_back, auto& x) {
    if (!comes_back)
      throw_unencodable(unsendable_numbers);
    return stream_serializer::apply_impl(x);
  }
};

/// CAF encodes an enum as its number, but does not compile if the enum has an `inspect`. This has no such conflict.
template <class Enum>
struct enum_number {
  friend caf::error inspect(auto& f, enum_number& x) {
    using number = std::underlying_type_t<Enum>;
    return compat::converted(
        f, [&x] { return static_cast<number>(x.value); },
        [&x](number loaded) { return x.value = static_cast<Enum>(loaded), true; });
  }
  Enum& value;
};

template <class Inspector>
concept of_caf = std::is_base_of_v<caf::serializer, Inspector> || std::is_base_of_v<caf::deserializer, Inspector>;

template <class T, class Inspector>
concept inspected_enum = of_caf<Inspector> && std::is_enum_v<T> && requires(Inspector& f, T& x) {
  inspect(f, x);
};

template <class Inspector, class T>
decltype(auto) field_of(T& x) {
  if constexpr (inspected_enum<T, Inspector>)
    return enum_number<T>{x};
  else
    return (x);
}

using error_category = caf::atom_value;
using error_parts = basic_error_parts<error_category>;

constexpr error_category category_named(std::string_view name) {
  return pack_category<error_category>(name);
}

/// Ties an enum of errors to a stored category. Here the enum's own `make_error` does that.
struct error_enum {
  template <class Enum>
  static constexpr error_enum of(std::string_view /*category*/) {
    return {};
  }
  /// Returns whether each error comes back with its own enum.
  static constexpr bool are_distinct(std::span<const error_enum> /*all*/) { return true; }
};

/// `error` must not be empty.
inline error_parts parts_of(const caf::error& error, std::span<const error_enum> /*known*/ = {}) {
  const auto& context = error.context();
  if (context.match_elements<std::string>())
    return {error.code(), error.category(), context.get_as<std::string>(0)};
  return {error.code(), error.category(), context.empty() ? std::string{} : to_string(context)};
}

inline caf::error error_from(error_parts parts, std::span<const error_enum> /*known*/ = {}) {
  return {parts.code, parts.category, parts.words.empty() ? caf::message{} : caf::make_message(std::move(parts.words))};
}

/// Returns an error as bytes for another process with the same version of CAF. `unpack_error` returns it there.
inline std::string pack_error(const caf::error& error) {
  auto parts = parts_of(error);
  return compat::to_bytes(parts.code, parts.category, parts.words);
}
inline caf::error unpack_error(std::string_view bytes) {
  error_parts parts{};
  return compat::from_bytes(bytes, parts.code, parts.category, parts.words) ? error_from(std::move(parts))
                                                                            : caf::error{};
}

} // namespace seam

namespace compat {

template <class Block>
void add_types(caf::actor_system_config& config) {
  config.add_message_types<Block>();
}

template <class Block>
void add_types() {} // Only messages for other processes need it.

template <class Module>
void load(caf::actor_system_config& config) {
  config.load<Module>();
}

inline caf::actor_system_config& set(caf::actor_system_config& config, const std::string& name, unsigned value) {
  return config.set(name, value);
}

inline caf::actor_system_config& set_policy(caf::actor_system_config& config, const std::string& policy) {
  return config.set("scheduler.policy", caf::atom_from_string(policy));
}

template <class Inspector, class Object, class... Fields>
auto fields(Inspector& f, Object& /*object*/, Fields&... each) {
  static_assert(!std::is_enum_v<Object>, "troupe: `fields` is for structs. An enum among the fields needs no inspect");
  return [&f](auto&&... passed) { return f(passed...); }(seam::field_of<Inspector>(each)...);
}

template <class Inspector, class Get, class Set>
auto converted(Inspector& f, [[maybe_unused]] Get get, Set set) {
  std::decay_t<decltype(get())> value{};
  if constexpr (Inspector::reads_state)
    value = get();
  return f(value, caf::meta::load_callback([&] {
             return set(std::move(value)) ? caf::error{} : caf::make_error(caf::sec::invalid_argument);
           }));
}

template <class... Values>
std::string to_bytes(Values&... values) {
  std::string bytes;
  if (const auto failure = seam::checking_serializer{bytes}(values...))
    throw std::runtime_error{"a value cannot be encoded: " + to_string(failure)};
  bytes.shrink_to_fit(); // A log entry may keep this buffer.
  return bytes;
}

template <class... Values>
bool from_bytes(std::string_view bytes, Values&... values) {
  caf::binary_deserializer in{nullptr, bytes.data(), bytes.size()};
  return !in(values...) && in.remaining() == 0;
}

inline std::string render(const caf::actor_system& system, const caf::error& error) {
  return system.render(error);
}

} // namespace compat

} // namespace troupe
