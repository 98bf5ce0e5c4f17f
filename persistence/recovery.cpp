#include "persistence/recovery.hpp"

#include "persistence/log_reader.hpp"

#include <algorithm>

namespace troupe {

recovered_log read_whole_log(file_system& files, const std::string& directory, const disk_identity& owner,
                             const group_list& listed) {
  return log_reader{files, directory, owner, listed}.read();
}

recovered_log read_good_part(file_system& files, const std::string& directory, const disk_identity& owner,
                             const storage_error& cause, bool may_be_draft, const group_list& listed) {
  return log_reader{files, directory, owner, listed}.read_good_part(cause, may_be_draft);
}

std::uint64_t count_good_records(file_system& files, const std::string& directory, const disk_identity& owner,
                                 const group_list& listed) {
  return log_reader{files, directory, owner, listed}.count_good();
}

void clear_behind(file_system& files, const std::string& path, const log_end& end, std::uint64_t upto, hint_file& hint,
                  log_hint says) {
  if (says.clearing < upto) {
    says.clearing = upto;
    hint.note_twice(says);
    hint.sync();
  }
  const auto target = files.open(path, open_mode::update);
  target->write_at(end.offset, std::string(upto - end.offset, '\0'));
  target->sync_data();
}

void write_rebuilt_headers(file_system& files, const std::string& directory, const recovered_log& log) {
  for (const auto& each : log.rebuilt_headers)
    if (const auto path = directory + "/" + segment_name(each.number); files.exists(path)) { // A repair may have a draft
      const auto segment = files.open(path, open_mode::update);
      segment->write_at(0, encode_segment_header(each));
      segment->sync_data();
    }
}

void undo_torn_write(file_system& files, const std::string& directory, const recovered_log& log, hint_file& hint) {
  const auto& cut = log.report.cut;
  const auto upto = std::max(log.hint->says.clearing, cut ? cut->offset + cut->bytes : 0);
  if (!log.report.lost && upto > log.end->offset)
    clear_behind(files, directory + "/" + segment_name(log.end->segment.number), *log.end, upto, hint, log.hint->says);
}

void make_durable(file_system& files, const std::string& directory, const recovered_log& log) {
  const auto segment = files.open(directory + "/" + segment_name(log.end->segment.number), open_mode::update);
  if (!log.unproven.bytes.empty())
    segment->write_at(log.unproven.offset, log.unproven.bytes);
  segment->sync_data();
  files.sync_directory(directory);
}

void remove_leftovers(file_system& files, const std::string& directory, const recovery_report& report) {
  for (const auto& name : report.removed)
    discard_file(files, directory + "/" + name); // It may have been made anew, and finished.
}

void require_remembered_terms(const std::string& directory, const std::unordered_map<group_id, group_log>& groups,
                              const vote_file& votes) {
  for (const auto& [group, log] : groups)
    if (log.last_term() > votes.of(group).current_term)
      throw storage_error{directory + "/votes",
                          "damaged: group " + std::to_string(group.value()) + " is said to be in term "
                              + std::to_string(votes.of(group).current_term.value())
                              + ", but its log has an entry of term " + std::to_string(log.last_term().value())
                              + ". A vote may be lost. " + keep_the_directory()};
}

} // namespace troupe
