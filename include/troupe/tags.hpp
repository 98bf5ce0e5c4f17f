/// \file
/// Tags: the names under which the log stores a replicated actor's message types.
#pragma once

#include "troupe/detail/inspection.hpp"
#include "troupe/raft_messages.hpp"

#include <algorithm>
#include <array>
#include <cstddef>
#include <string>
#include <string_view>
#include <type_traits>

namespace troupe {

namespace typed_parts {

/// A string literal as a template argument.
template <std::size_t Size>
struct tag_text {
  constexpr tag_text(const char (&literal)[Size]) { std::copy_n(literal, Size, text); }
  char text[Size] = {};
};

/// A message's bytes are one byte for the tag's length, the tag, and the fields. This bit of that byte marks a read.
inline constexpr unsigned read_bit = 0x80;

struct tagged_bytes {
  std::string_view tag;
  std::string_view fields;
  bool is_read = false;
};

/// Returns the bytes before the fields.
[[nodiscard]] inline std::string tag_bytes(std::string_view name, operation what) {
  return std::string{static_cast<char>(name.size() | (what == operation::query ? read_bit : 0))}.append(name);
}

[[nodiscard]] inline tagged_bytes split_tag(std::string_view content) {
  if (content.empty())
    return {};
  const auto first = static_cast<unsigned char>(content.front());
  const auto tag = content.substr(1, first & ~read_bit);
  return {tag, content.substr(1 + tag.size()), (first & read_bit) != 0};
}

} // namespace typed_parts

/// The log stores messages of type `Message` under `Name`. The type may be renamed, but its fields must stay.
/// A request is refused as not run until the program version `Since` is in force.
template <typed_parts::tag_text Name, class Message, program_version Since = 1>
struct tag {
  static constexpr program_version since = Since;
  using type = Message;
  static constexpr std::string_view name{Name.text, sizeof(Name.text) - 1};
  static_assert(!name.empty() && name.size() < typed_parts::read_bit, "troupe: a tag has 1 to 127 characters");
};

/// A list of `tag`s.
template <class... Tags>
struct tags {
  /// This list with further tags, as for a new version: `using messages = former::messages::with<tag<"new", T>>`.
  template <class... Further>
  using with = tags<Tags..., Further...>;

  template <class Message>
  static constexpr bool has = (std::is_same_v<Message, typename Tags::type> || ...);

  /// Returns whether each of the other tags is here, with the same name and type.
  template <class... Others>
  static constexpr bool has_all(tags<Others...>) {
    return ((name_of<typename Others::type>() == Others::name) && ...);
  }

  /// Calls `then(tag)` for the tag of that name. Returns whether there is one.
  template <class Then>
  static bool find([[maybe_unused]] std::string_view name, [[maybe_unused]] const Then& then) {
    return ((name == Tags::name && (then(Tags{}), true)) || ...);
  }

  /// Calls `then(tag)` for each tag.
  template <class Then>
  static void for_each([[maybe_unused]] const Then& then) {
    (then(Tags{}), ...);
  }

  /// Appends the bytes of a message whose type is in the list.
  template <class Message>
  static void save(const Message& message, std::string& out, operation what = operation::command) {
    out += typed_parts::tag_bytes(name_of<Message>(), what);
    typed_parts::save_value(message, out);
  }

  static constexpr bool has_doubled_name() {
    const std::array<std::string_view, sizeof...(Tags)> names{Tags::name...};
    return std::ranges::any_of(names, [&](auto each) { return std::ranges::count(names, each) > 1; });
  }
  static constexpr bool has_doubled_type() { return ((count_of<typename Tags::type> > 1) || ...); }

private:
  template <class Message>
  static constexpr int count_of = (0 + ... + int{std::is_same_v<Message, typename Tags::type>});

  template <class Message>
  static constexpr std::string_view name_of() {
    std::string_view name;
    ((name = std::is_same_v<Message, typename Tags::type> ? Tags::name : name), ...);
    return name;
  }
};

namespace typed_parts {

/// Only declared: its result is both lists in one.
template <class... As, class... Bs>
tags<As..., Bs...> joined(tags<As...>, tags<Bs...>);

/// Checks a list of tags. A bad list does not compile.
template <class List>
constexpr bool check_tags() {
  static_assert(!List::has_doubled_name(), "troupe: two message types have the same tag");
  static_assert(!List::has_doubled_type(), "troupe: a message type has two tags");
  return true;
}

} // namespace typed_parts

} // namespace troupe
