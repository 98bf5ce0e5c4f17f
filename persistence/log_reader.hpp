/// \file
/// The walk over the segments of a log, record by record, and the verdict on the first bad one: what recovery.hpp
/// promises, carried out. Used once.
#pragma once

#include "persistence/readable_part.hpp"
#include "persistence/recovery.hpp"
#include "persistence/skipped_damage.hpp"

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace troupe {

/// Something is not what was written, or is gone. The operator is told to keep the directory.
[[nodiscard]] storage_error damage_at(std::string file, std::optional<std::uint64_t> offset, std::string reason,
                                      std::optional<lsn_range> records = {}, damage kind = damage::corrupt);

/// The first record that cannot be believed.
struct bad_record {
  std::uint64_t offset;
  /// Its bytes, if its header is intact.
  std::optional<std::uint64_t> size_bytes;
  std::string why;
  /// Intact, but of another place: no torn write makes this.
  bool is_misplaced = false;
};

struct decoded_header;
struct record_header;

class log_reader {
public:
  log_reader(file_system& files, std::string directory, const disk_identity& owner, group_list listed)
      : files_{files}, directory_{std::move(directory)}, owner_{owner}, listed_{std::move(listed)} {}

  recovered_log read();
  std::uint64_t count_good();
  recovered_log read_good_part(const storage_error& cause, bool may_be_draft);
  recovered_log salvage(const storage_error& cause);

private:
  [[nodiscard]] std::vector<std::uint32_t> find_segments();
  bool read_segment(std::uint32_t number, std::uint32_t last);
  [[nodiscard]] storage_error missing_segment(std::uint32_t number, std::uint32_t last) const;
  [[nodiscard]] bool skip_segment(const storage_error& altered);
  void forget_entries();
  bool note_damage(const storage_error& damaged);
  [[nodiscard]] std::size_t count_needless_damage(const std::set<std::uint32_t>& numbers);
  [[nodiscard]] bool skip_entries(readable_file& segment);
  [[nodiscard]] bool skip_to_record(readable_file& segment, std::uint64_t from);
  void enter_segment(std::uint32_t number, const std::string& path, readable_file& segment);
  [[nodiscard]] std::optional<segment_header> find_header(std::uint32_t number, const std::string& path,
                                                          const readable_part& part) const;
  [[nodiscard]] std::optional<segment_header> rebuild_header(std::uint32_t number, const readable_part& part) const;
  [[nodiscard]] segment_header make_header(std::uint32_t number, std::uint64_t size_bytes, std::uint64_t first_lsn,
                                           std::uint32_t chain = 0) const;
  [[nodiscard]] std::optional<segment_header> find_next_header() const;
  void require_next(const segment_header& header, const std::string& path) const;
  void enter(const segment_header& header);
  [[nodiscard]] std::optional<bad_record> walk(const std::string& path, readable_file& segment);
  [[nodiscard]] std::optional<bad_record> look_behind(readable_file& segment) const;
  [[nodiscard]] std::optional<bad_record> take(const std::string& path, readable_file& segment,
                                               const decoded_header& found);
  [[nodiscard]] std::optional<bad_record> take_entries(const std::string& path, std::string_view payload,
                                                       const record_header& header);
  [[nodiscard]] bool index_entries(const record_header& header);
  [[nodiscard]] std::optional<bad_record> take_start(const std::string& path, std::string_view payload,
                                                     const record_header& header);
  void take_truncation(const std::string& path, const record_header& header);
  [[nodiscard]] std::optional<torn_tail> judge(const std::string& path, readable_file& segment, const bad_record& bad,
                                               std::uint32_t last);
  [[nodiscard]] bool is_continued_by(const segment_header& next) const;
  void require_whole(const std::string& path) const;
  void require_beginnings(const std::string& path);
  [[nodiscard]] std::string find_segment(std::uint32_t number) const;
  [[nodiscard]] group_log& group(group_id id) { return log_.groups.try_emplace(id, is_partial_).first->second; }
  /// The records from where the log ends now up to the highest that is known.
  [[nodiscard]] lsn_range missing_records() const;
  [[nodiscard]] std::string path_of(std::uint32_t number) const { return directory_ + "/" + segment_name(number); }

  file_system& files_;
  std::string directory_;
  disk_identity owner_;
  group_list listed_;
  recovered_log log_;
  skipped_damage skipped_{files_, directory_, owner_, listed_};
  /// How many damaged places the walk has met, and how many it may skip.
  std::size_t damages_ = 0;
  std::optional<std::size_t> most_skipped_;
  /// The last damage up to which the log can be used, and how many come before it.
  std::optional<storage_error> needed_damage_;
  std::size_t needless_damages_ = 0;
  std::optional<std::uint32_t> next_segment_;
  bool may_be_draft_ = false;
  bool is_salvaging_ = false;
  /// The log had records before the first that is there.
  bool is_partial_ = false;
  /// D: the highest lsn that is known to have been durable.
  std::uint64_t durable_ = 0;
};

} // namespace troupe
