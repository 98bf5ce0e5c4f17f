/// \file
/// Is every answer about keys of any type the one that the committed log gives, its times included?
#pragma once

#include "app/workloads/data_request.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe {

/// Is told of operations as a workload is, and carries out what is committed a second time, with the model of
/// data_model.hpp. Reports the first promise that is broken.
///
/// Checked:
///  * What is committed is answered as the model answers it there. A key or field is gone once the log's time is
///    past its deadline, and not before.
///  * A transaction is carried out as a whole, and not if a key has changed that its client watches.
///  * A query is answered as the model answers it behind some entry, no earlier than any that an answer had come from
///    before the query was asked; and one that only the log can answer is not answered without it.
///  * The log's time goes back only where it is set back, and no expired key returns then.
class data_oracle {
public:
  void asked(operation_id id, const data_request& request);
  /// The next command of the log. `time` is the log's, in microseconds.
  void applied(operation_id id, log_index index, std::int64_t time, std::string_view answer);
  /// A replica has set its time back at `index`. Only the first to do so counts.
  void set_back(log_index index, std::int64_t from, std::int64_t to);
  void answered(operation_id id, std::string_view answer);

  [[nodiscard]] const std::optional<std::string>& broken() const { return broken_; }

private:
  /// A place of the log. They are counted from 1; 0 is the beginning.
  struct place {
    std::uint64_t index = 0;
    std::int64_t time = 0; ///< Milliseconds.
  };
  /// The keys of a group from a place on.
  struct version {
    std::size_t from = 0;
    data_state keys;
  };
  struct asked_operation {
    data_request request;
    std::size_t floor = 0; ///< The latest place that an answer had come from.
    std::size_t at = 0;    ///< Its own place; 0: none yet.
  };

  void let_expire(std::vector<version>& versions);
  [[nodiscard]] std::string right_answer(const data_request& request, data_state& keys, std::uint64_t index);
  void judge(operation_id id, const data_request& request, std::string_view answer);
  void note_changes(const data_state& before, const data_state& after);
  [[nodiscard]] bool may_answer(const data_request& request, std::size_t at, std::string_view answer) const;
  [[nodiscard]] const version& version_at(unsigned group, std::size_t at) const;
  void fail(operation_id id, const data_request& request, std::string_view answer, const std::string& why);

  std::vector<place> places_{1};
  std::map<unsigned, std::vector<version>> groups_;
  std::map<std::string, std::uint64_t> changed_at_; ///< By key: the index of the last entry that did.
  std::map<operation_id, asked_operation> operations_;
  std::size_t floor_ = 0;
  std::size_t rises_from_ = 0; ///< The time never falls from this place on.
  std::optional<std::string> broken_;
};

} // namespace troupe
