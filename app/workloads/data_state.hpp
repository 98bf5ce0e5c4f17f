/// \file
/// Some keys of every type, as values: what the model of the data model (data_model.hpp) goes from and comes to.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace troupe {

/// What a key stands for.
struct data_value {
  enum class type : std::uint8_t { string, list, set, sorted_set, hash };

  type what = type::string;
  /// A string: itself. A list: its elements. A set: its members. A sorted set and a hash: members with their scores,
  /// fields with their values, in turns. In the order in which they are told.
  std::vector<std::string> items;
  std::int64_t deadline = 0; ///< 0: it stays.
  std::map<std::string, std::int64_t> field_deadlines = {};

  friend bool operator==(const data_value&, const data_value&) = default;
};

/// Some keys, in the order of their names. Copies share what is not changed.
class data_state {
public:
  using entry = std::pair<std::string, std::shared_ptr<const data_value>>;

  [[nodiscard]] const data_value* find(std::string_view key) const;
  void put(std::string_view key, data_value value);
  void erase(std::string_view key);
  [[nodiscard]] const std::vector<entry>& all() const { return all_; }

  friend bool operator==(const data_state& one, const data_state& other);

private:
  std::vector<entry> all_;
};

/// Removes a field of a hash, which both must exist. The last field takes the key with it.
void drop_field(data_state& state, const std::string& key, const std::string& field);

/// Keys and fields past their deadline go.
void drop_expired(data_state& state, std::int64_t now);

/// For people. Long values are cut off.
[[nodiscard]] std::string words_of(const data_state& state);
/// A word, cut off if it is long.
[[nodiscard]] std::string shortened(const std::string& word);

} // namespace troupe

template <>
struct std::hash<troupe::data_state> {
  std::size_t operator()(const troupe::data_state& state) const noexcept;
};
