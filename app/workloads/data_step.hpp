/// \file
/// What the commands of the model (data_model.hpp) are written in.
#pragma once

#include "app/workloads/data_model.hpp"

#include <algorithm>
#include <charconv>
#include <span>

namespace troupe::data_commands {

using type = data_value::type;

/// Ends a command that changes nothing.
struct data_error {
  std::string_view text;
};

inline constexpr std::string_view wrong_type = "WRONGTYPE Operation against a key holding the wrong kind of value";
inline constexpr std::string_view no_integer = "ERR value is not an integer or out of range";

inline std::string line(char kind, std::string_view text) {
  return std::string{kind}.append(text).append("\r\n");
}
inline std::string integer(std::int64_t value) {
  return line(':', std::to_string(value));
}
inline std::string bulk(std::string_view text) {
  return line('$', std::to_string(text.size())).append(text).append("\r\n");
}
inline std::string array(std::size_t count) {
  return line('*', std::to_string(count));
}
inline const std::string ok = "+OK\r\n";
inline const std::string nil = "$-1\r\n";

inline std::optional<std::int64_t> number_in(const std::string& text) {
  std::int64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc{} || std::to_string(number) != text)
    return std::nullopt;
  return number;
}

/// A command being carried out.
class model_step {
public:
  model_step(data_state& state, const data_command& words, const data_time& time)
      : state_{state}, words_{words}, time_{time} {}

  const std::string& operator[](std::size_t i) const { return words_[i]; }
  std::size_t size() const { return words_.size(); }
  std::int64_t number(std::size_t i) const { return number_in(words_[i]).value_or(0); }
  std::vector<std::string> from(std::size_t i) const {
    return {words_.begin() + static_cast<std::ptrdiff_t>(i), words_.end()};
  }

  const data_value* find(const std::string& key) {
    const auto* found = state_.find(key);
    if (found != nullptr && 2 * found->field_deadlines.size() == found->items.size()) // The key goes with its fields.
      is_in_doubt = is_in_doubt
          || std::ranges::all_of(found->field_deadlines, [this](const auto& each) { return may_be_due(each.second); });
    if (found == nullptr || found->deadline == 0 || !time_.now)
      return found;
    is_in_doubt = is_in_doubt || time_.asked_at > found->deadline;
    return *time_.now > found->deadline ? nullptr : found;
  }
  /// A copy to be changed; an empty one if there is no such key.
  data_value value(const std::string& key, type what) {
    const auto* found = find(key);
    if (found != nullptr && found->what != what)
      throw data_error{wrong_type};
    return found != nullptr ? *found : data_value{what, {}, 0};
  }
  /// The reply depends on one field of a hash, or with an empty name on all.
  void read_fields(const data_value& hash, const std::string& name = {}) {
    for (const auto& [field, deadline] : hash.field_deadlines)
      is_in_doubt = is_in_doubt || ((name.empty() || name == field) && may_be_due(deadline));
  }

  /// What is empty is gone.
  void put(const std::string& key, data_value value) {
    if (value.items.empty())
      state_.erase(key);
    else
      state_.put(key, std::move(value));
  }
  void erase(const std::string& key) { state_.erase(key); }

  std::int64_t deadline_in(std::int64_t milliseconds) const { return time_.now ? *time_.now + milliseconds : 1; }
  std::int64_t left(std::int64_t deadline) const {
    return time_.now ? std::max<std::int64_t>(deadline - std::max(*time_.now, time_.asked_at), 0) : 0;
  }

  bool is_in_doubt = false;

private:
  bool may_be_due(std::int64_t deadline) const { return time_.now && time_.asked_at > deadline; }

  data_state& state_;
  const data_command& words_;
  const data_time& time_;
};

/// A command of the model.
struct row {
  std::string_view name;
  bool is_query;
  int keys; ///< The first so many arguments; 0: all; -1: each second one.
  std::string (*does)(model_step&);
};

/// Those of lists, sets, sorted sets and hashes.
[[nodiscard]] std::span<const row> of_collections();

} // namespace troupe::data_commands
