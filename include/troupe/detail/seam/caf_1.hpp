/// \file
/// The public seam for CAF 1.1. caf_0_17.hpp has the same names, and explains them.
#pragma once

#include "troupe/detail/seam/message_numbers.hpp"
#include "troupe/detail/seam/stored_error.hpp"

#include <caf/all.hpp>

#include <algorithm>
#include <cmath>
#include <concepts>
#include <span>
#include <stdexcept>
#include <type_traits>

#define TROUPE_NUMBERED_MESSAGE(type, id)                                                                              \
  CAF_ALLOW_UNSAFE_MESSAGE_TYPE(type)                                                                                  \
  template <>                                                                                                          \
  inline constexpr troupe::seam::numbered troupe::seam::number_of<type>{id, #type};

#define TROUPE_LOCAL_MESSAGE(type) TROUPE_NUMBERED_MESSAGE(troupe::type, troupe::seam::local_message_id(#type))

namespace troupe {

template <class... Inputs>
using reacts_to = caf::result<void>(Inputs...);

template <class... Inputs>
struct replies_to {
  template <class... Outputs>
  using with = caf::result<Outputs...>(Inputs...);
};

namespace seam {

using message_content = caf::message;
struct missed_atom {};

struct numbered {
  caf::type_id_t id = 0;
  std::string_view name;
};
template <class T>
inline constexpr numbered number_of{};

/// This is the only type of Troupe that CAF sends to other processes. So its id must never change.
template <>
inline constexpr numbered number_of<missed_atom>{last_type_id, "troupe::effects_missed"};

template <class T>
void register_type() {
  const auto meta = caf::detail::make_meta_object<T>(number_of<T>.name);
  caf::detail::set_global_meta_objects(number_of<T>.id, {&meta, 1});
}

struct registration {
  explicit registration(void (*add)()) {
    // CAF's table moves when it grows, without a lock. The highest id comes first, so it grows only once.
    static const bool has_full_size = (caf::core::init_global_meta_objects(), register_type<missed_atom>(), true);
    static_cast<void>(has_full_size);
    add();
  }
};

/// Registers `T` before `main`. It has no `init_priority`, because GCC 12 can hang on that in a precompiled header.
template <class T>
inline const registration registered{&register_type<T>};

template <class Message, class Other>
inline constexpr bool is_taken_for =
    std::is_same_v<caf::detail::squash_if_int_t<Message>, caf::detail::squash_if_int_t<Other>>;

template <class Signature>
struct signature_parts;
template <class Message, class Reply>
struct signature_parts<caf::result<Reply>(Message)> {
  using message = Message;
  using reply = Reply;
};

template <class T>
inline constexpr bool is_annotation = false;
template <class T, bool Saves>
inline constexpr bool is_callback = false;
inline constexpr bool stores_all_types = false;
template <class Inspector>
using result_of_caf = bool;
inline constexpr bool needs_enum_inspect = true;

/// Only CAF's helpers for optionals and variants have `traits`. Their `apply` passes the object as its own field.
template <class T, class Inspector>
concept has_access = requires(Inspector& f, T& x) {
  requires caf::detail::is_complete<caf::inspector_access<T>>;
  requires !requires {
    typename caf::inspector_access<T>::traits;
  };
  caf::inspector_access<T>::apply(f, x);
};
template <class T>
bool apply_access(auto& f, T& x) {
  return caf::inspector_access<T>::apply(f, x);
}

template <class Pointer, Pointer A, Pointer B>
inline constexpr bool are_same = std::is_same_v<std::integral_constant<Pointer, A>, std::integral_constant<Pointer, B>>;

template <class T, class Inspector>
constexpr bool has_own_field_access() {
  using own = caf::inspector_access<T>;
  using usual = caf::inspector_access_base<T>;
  using check = caf::detail::always_true_t;
  using save = bool (*)(Inspector&, std::string_view, T&);
  using load = bool (*)(Inspector&, std::string_view, T&, check&, check&);
  if constexpr (requires { are_same<save, &own::save_field, nullptr>, are_same<load, &own::load_field, nullptr>; }) {
    constexpr bool saves_as_usual = are_same<save, &own::save_field, &usual::save_field>;
    constexpr bool loads_as_usual = are_same<load, &own::load_field, &usual::load_field>;
    return !saves_as_usual || !loads_as_usual;
  }
  return false;
}

bool can_send(std::floating_point auto x) {
  return std::fpclassify(x) != FP_SUBNORMAL;
}
inline constexpr std::string_view unsendable_numbers = "a subnormal number";

/// Throws for a number that CAF's binary format would garble. CAF's own serializer cannot be extended.
struct number_checker : caf::save_inspector_base<number_checker> {
  static constexpr bool has_human_readable_format() { return false; }
  static caf::actor_system* context() { return nullptr; }

  static bool value(const auto& x) {
    if constexpr (std::is_same_v<decltype(x), const float&> || std::is_same_v<decltype(x), const double&>)
      if (!can_send(x))
        throw_unencodable(unsendable_numbers);
    return true;
  }

  static bool begin_object(caf::type_id_t /*type*/, std::string_view /*name*/) { return true; }
  static bool begin_field(const auto&... /*about*/) { return true; }
  static bool begin_tuple(std::size_t /*size*/) { return true; }
  static bool begin_key_value_pair() { return true; }
  static bool begin_sequence(std::size_t /*size*/) { return true; }
  static bool begin_associative_array(std::size_t /*size*/) { return true; }
  static bool end_object() { return true; }
  static bool end_field() { return true; }
  static bool end_tuple() { return true; }
  static bool end_key_value_pair() { return true; }
  static bool end_sequence() { return true; }
  static bool end_associative_array() { return true; }
};

/// The inspectors of CAF 1.1 return no errors.
template <class Inspector>
concept is_of_troupe = std::is_same_v<typename Inspector::result_type, caf::error>;

/// What `compat::converted` returns to Troupe's inspectors. They ignore an enum's `inspect` that returns `bool`.
struct conversion_done : caf::error {};

enum class error_category : std::uint64_t {};
using error_parts = basic_error_parts<error_category>;

constexpr error_category category_named(std::string_view name) {
  return pack_category<error_category>(name);
}

/// Here an error's category is a type id, which differs between programs.
struct error_enum {
  error_category category;
  caf::type_id_t id;
  caf::error (*make)(std::uint8_t code, caf::message context);

  template <class Enum>
  static constexpr error_enum of(std::string_view name) {
    return {category_named(name), caf::type_id_v<Enum>, [](std::uint8_t code, caf::message context) {
              return caf::error{static_cast<Enum>(code), std::move(context)};
            }};
  }

  static constexpr bool are_distinct(std::span<const error_enum> all) {
    const auto is_alone = [all](const error_enum& one) {
      const auto is_other = [&](auto name, auto type) { return one.category == name && one.id != type; };
      return !is_other(category_named("system"), caf::type_id_v<caf::sec>)
          && !is_other(category_named("exit"), caf::type_id_v<caf::exit_reason>)
          && std::ranges::none_of(all, [&](const auto& each) { return is_other(each.category, each.id); });
    };
    return std::ranges::all_of(all, is_alone);
  }
};

/// Converts a code of `caf::sec` to its stored value, and back. CAF 0.17 has `connection_timeout` at 53.
constexpr std::uint8_t swap_system_code(std::uint8_t code) {
  constexpr auto timeout = static_cast<std::uint8_t>(caf::sec::connection_timeout);
  return code == timeout ? 53 : code == 53 ? timeout : code;
}

/// Returns a string or a number of a context as CAF 0.17 prints it, or nothing for another type.
template <class... Numbers>
std::string printed_at(const caf::message& context, std::size_t at) {
  std::string text;
  if (context.match_element<std::string>(at)) {
    const auto& plain = context.get_as<std::string>(at);
    if (plain.starts_with('"'))
      return plain;
    for (const char each : plain) {
      const auto special = std::string_view{"\"\\\n\t"}.find(each);
      text += special == std::string_view::npos ? std::string{each} : std::string{'\\', "\"\\nt"[special]};
    }
    return '"' + text + '"';
  }
  if (context.match_element<bool>(at))
    return context.get_as<bool>(at) ? "true" : "false";
  ((text += context.match_element<Numbers>(at) ? std::to_string(context.get_as<Numbers>(at)) : ""), ...);
  return text;
}

inline std::string printed(const caf::message& context) {
  std::string words;
  for (std::size_t at = 0; at < context.size(); ++at) {
    const auto one = printed_at<std::int8_t, std::int16_t, std::int32_t, std::int64_t, std::uint8_t, std::uint16_t,
                                std::uint32_t, std::uint64_t, float, double>(context, at);
    if (one.empty())
      return to_string(context).substr(std::string_view{"message"}.size());
    words.append(at == 0 ? "(" : ", ").append(one).append(at + 1 == context.size() ? ")" : "");
  }
  return words;
}

inline std::string words_of(const caf::message& context) {
  return context.match_elements<std::string>() ? context.get_as<std::string>(0) : printed(context);
}

/// Returns `error` as CAF 0.17 prints it, because monitors log that text.
/// CAF's own `to_string` would abort for the enum of another process, unless this one has it under the same id.
inline std::string printed(const caf::error& error) {
  if (!error)
    return "none";
  const auto end = (error.context().empty() ? "" : ", " + printed(error.context())) + ')';
  if (error.category() == caf::type_id_v<caf::sec>)
    return "system_error(" + to_string(static_cast<caf::sec>(error.code())) + end;
  if (error.category() == caf::type_id_v<caf::exit_reason>)
    return "exit_reason(" + to_string(static_cast<caf::exit_reason>(error.code())) + end;
  return "error(" + std::to_string(error.code()) + ", 'type id " + std::to_string(error.category()) + '\'' + end;
}

inline error_parts parts_of(const caf::error& error, std::span<const error_enum> known = {}) {
  const auto& context = error.context();
  if (error == caf::sec::runtime_error && context.match_elements<std::string, std::string, std::uint8_t>())
    return {context.get_as<std::uint8_t>(2), category_named(context.get_as<std::string>(1)),
            context.get_as<std::string>(0)};
  if (error.category() == caf::type_id_v<caf::sec>)
    return {swap_system_code(error.code()), category_named("system"), words_of(context)};
  if (error.category() == caf::type_id_v<caf::exit_reason>) // CAF 0.17 has one more reason, at 1.
    return {static_cast<std::uint8_t>(error.code() + 1), category_named("exit"), words_of(context)};
  for (const auto& each : known)
    if (each.id == error.category())
      return {error.code(), each.category, words_of(context)};
  return {static_cast<std::uint8_t>(caf::sec::runtime_error), category_named("system"),
          printed(error) + ". To keep its code, list its enum " + std::string{caf::query_type_name(error.category())}
              + " in the state's `errors`"};
}

/// Any other category, also that of refusals, becomes a `runtime_error` with the words, the category and the code.
/// An enum of Troupe's would abort each remote client that prints the error without having registered that enum.
inline caf::error error_from(error_parts parts, std::span<const error_enum> known = {}) {
  const auto context = parts.words.empty() ? caf::message{} : caf::make_message(parts.words);
  const auto category = name_of(parts.category);
  if (caf::sec code{}; category == "system" && from_integer(swap_system_code(parts.code), code))
    return {code, context};
  if (caf::exit_reason code{}; category == "exit" && parts.code > 1 && from_integer(parts.code - 1, code))
    return {code, context};
  for (const auto& each : known)
    if (each.category == parts.category)
      return each.make(parts.code, context);
  return caf::make_error(caf::sec::runtime_error, std::move(parts.words), category, parts.code);
}

template <class... Values>
std::string unchecked_bytes(Values&... values) {
  caf::byte_buffer bytes;
  if (caf::binary_serializer out{bytes}; !(out.apply(values) && ...))
    throw std::runtime_error{"a value cannot be encoded: " + to_string(out.get_error())};
  return {reinterpret_cast<const char*>(bytes.data()), bytes.size()};
}

inline std::string pack_error(caf::error error) {
  return unchecked_bytes(error);
}
inline caf::error unpack_error(std::string_view bytes) {
  caf::error error;
  return compat::from_bytes(bytes, error) ? error : caf::error{};
}

/// Whether the enum `T` has an `inspect` by `compat::converted`, and `Inspector` stores it.
template <class Inspector, class T>
constexpr bool is_converted() {
  if constexpr (requires(Inspector & f, T & x) {
                  requires is_of_troupe<Inspector> && std::is_enum_v<T>;
                  inspect(f, x);
                }) {
    using result = decltype(inspect(std::declval<Inspector&>(), std::declval<T&>()));
    // The bytes of another such enum depend on the version of CAF that has stored it.
    static_assert(std::is_same_v<result, bool> || std::is_same_v<result, conversion_done>,
                  "troupe: the enum T above has an inspect in the form of CAF 0.17, which `compat::fields` would "
                  "ignore. Write it with `troupe::compat::converted`. If Troupe 0.8 on CAF 1.1 has stored this "
                  "field, it is a number: let the inspect return bool instead");
    return std::is_same_v<result, conversion_done>;
  }
  return false;
}

/// CAF 0.17 encodes an enum as its number.
template <class Inspector, class T>
auto field_of(Inspector& f, T& x) {
  if constexpr (std::is_enum_v<T> && !is_converted<Inspector, T>())
    return f.field(
        "field", [&x] { return static_cast<std::underlying_type_t<T>>(x); },
        [&x](std::underlying_type_t<T> number) { return x = static_cast<T>(number), true; });
  else
    return f.field("field", x);
}

} // namespace seam

namespace compat {

template <class Block>
void add_types(caf::actor_system_config& /*config*/) {
  add_types<Block>();
}

template <class Block>
void add_types() {
  caf::init_global_meta_objects<Block>();
}

template <class Module>
void load(caf::actor_system_config& config) {
  Module::init_global_meta_objects();
  config.load<Module>();
}

inline caf::actor_system_config& set(caf::actor_system_config& config, const std::string& name, unsigned value) {
  return config.set("caf." + name, value);
}

inline caf::actor_system_config& set_policy(caf::actor_system_config& config, const std::string& policy) {
  return config.set("caf.scheduler.policy", policy);
}

template <class Inspector, class Object, class... Fields>
auto fields(Inspector& f, Object& object, Fields&... each) {
  static_assert(!std::is_enum_v<Object>, "troupe: `fields` is for structs. An enum among the fields needs no inspect");
  return f.object(object).fields(seam::field_of(f, each)...);
}

template <class Inspector, class Get, class Set>
auto converted(Inspector& f, Get get, Set set) {
  if constexpr (seam::is_of_troupe<Inspector>)
    return f.apply(get, set), seam::conversion_done{};
  else
    return f.apply(get, set);
}

template <class... Values>
std::string to_bytes(Values&... values) {
  seam::number_checker checker;
  (static_cast<void>(checker.apply(values)), ...);
  return seam::unchecked_bytes(values...);
}

template <class... Values>
bool from_bytes(std::string_view bytes, Values&... values) {
  caf::binary_deserializer in{bytes.data(), bytes.size()};
  return (in.apply(values) && ...) && in.remaining() == 0;
}

inline std::string render(const caf::actor_system& /*system*/, const caf::error& error) {
  return seam::printed(error);
}

} // namespace compat

} // namespace troupe

template <class T>
requires(troupe::seam::number_of<T>.id != 0) struct caf::type_name<T> {
  static constexpr std::string_view value = troupe::seam::number_of<T>.name;
};

/// Each file that sends or handles a `T` needs this class, and so registers `T`.
template <class T>
requires(troupe::seam::number_of<T>.id != 0) struct caf::type_id<T> {
  static constexpr type_id_t value = troupe::seam::number_of<T>.id;
  using needs_registration = std::integral_constant<const troupe::seam::registration*, &troupe::seam::registered<T>>;
};

/// This registers CAF's own types, too. So a program for both versions needs no call for them.
static_assert(caf::type_id_v<troupe::seam::missed_atom> == troupe::seam::last_type_id);
