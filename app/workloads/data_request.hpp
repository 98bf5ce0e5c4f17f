/// \file
/// What clients of the whole data model ask for, and how it looks to the state machine.
#pragma once

#include "app/workloads/data_model.hpp"
#include "troupe/dice.hpp"
#include "troupe/types.hpp"

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace troupe {

/// Keys fall into groups: a request is about those of one.
struct data_request {
  enum class kind : std::uint8_t {
    command,     ///< One.
    transaction, ///< All of `commands` at once, or none.
    watch,       ///< From where on have `watched` not changed?
  };

  kind what = kind::command;
  unsigned group = 0;
  std::vector<data_command> commands;
  std::vector<std::string> watched; ///< Of a transaction: it is carried out only if they have not changed
  std::uint64_t since = 0;          ///< behind this index of the log,
  operation_id watch;               ///< which this operation was answered with.
  std::int64_t asked_at = 0;        ///< Of a query: see `commands::call_header`.

  [[nodiscard]] bool is_query() const;
};

/// As `state_machine::apply` or `query` gets it: the same bytes as the server makes of a client's words.
[[nodiscard]] std::string content_of(const data_request& request);
/// For people.
[[nodiscard]] std::string words_of(const data_request& request);
/// The answer of a transaction that a watched key has kept from being carried out.
inline constexpr std::string_view not_executed = "*-1\r\n";

/// Draws what clients ask. Keys are few, and most of them are of one type for most of the time. Once clients have done
/// something with the keys of a group some hundred times they turn to other ones: what they saw of it can be searched.
class data_draw {
public:
  data_draw(unsigned groups, unsigned read_percent, std::size_t value_bytes, bool expires_fields = true)
      : groups_(groups), read_percent_{read_percent}, value_bytes_{value_bytes}, expires_fields_{expires_fields} {}

  /// A command, a transaction or a query about any group.
  [[nodiscard]] data_request any(dice& chance);
  /// Keys of some group, to be watched.
  [[nodiscard]] data_request watch(dice& chance);
  /// A transaction about a group.
  [[nodiscard]] data_request transaction(unsigned group, dice& chance);
  [[nodiscard]] data_command query(unsigned group, dice& chance);

private:
  [[nodiscard]] data_command change(unsigned group, dice& chance);
  [[nodiscard]] data_command change_of(data_value::type what, const std::string& key, const std::string& other,
                                       dice& chance);
  [[nodiscard]] data_command change_of_field_deadline(const std::string& key, dice& chance);
  [[nodiscard]] std::string value(dice& chance, bool may_be_long = true);

  [[nodiscard]] unsigned group(dice& chance);

  struct present_group {
    unsigned number = 0;
    unsigned left = 0; ///< So many requests more are about it.
  };

  std::vector<present_group> groups_;
  unsigned last_group_ = 0;
  unsigned read_percent_;
  std::size_t value_bytes_;
  bool expires_fields_;
  std::uint64_t values_ = 0;
};

} // namespace troupe
