/// \file
/// The index of one group's log in memory: where it begins, where each batch lies on disk, and the terms.
#pragma once

#include "troupe/storage.hpp"
#include "troupe/types.hpp"

#include <cstdint>
#include <map>
#include <set>
#include <vector>

namespace troupe {

/// Where an entries record lies. 24 bytes, one per batch in the log.
struct record_place {
  log_index first;
  std::uint32_t segment = 0;
  /// Offset of the record in its segment, in units of `record_alignment` bytes.
  std::uint32_t offset_units = 0;
  std::uint32_t payload_bytes = 0;
  /// Entries that count: fewer than the record has if a truncation cut into it.
  std::uint32_t count = 0;

  [[nodiscard]] log_index last() const { return first + (count - 1); }
};
static_assert(sizeof(record_place) == 24);

/// One group's log: consecutive entries behind the position where it begins.
class group_log {
public:
  /// A log that is read back. If `is_partial`, records before the first that is read were dropped, perhaps some of this
  /// group: its first entries may then have any index, and `complete` tells whether a start explains it.
  explicit group_log(bool is_partial = false) : is_partial_{is_partial} {}

  [[nodiscard]] const log_start& start() const { return start_; }
  /// The segment of the newest start record; 0: there is none.
  [[nodiscard]] std::uint32_t start_segment() const { return start_segment_; }

  /// `start().before.index` for an empty log.
  [[nodiscard]] log_index last() const { return places_.empty() ? start_.before.index : places_.back().last(); }
  /// Of the last entry; of the one before the start for an empty log.
  [[nodiscard]] term_number last_term() const { return terms_.empty() ? start_.before.term : terms_.back().term; }
  /// Of the entries behind the start.
  [[nodiscard]] const std::vector<term_run>& terms() const { return terms_; }
  /// The first of them may begin before the log does.
  [[nodiscard]] const std::vector<record_place>& places() const { return places_; }

  /// The term of an entry that is in the log.
  [[nodiscard]] term_number term_at(log_index index) const;

  /// Does the log have this entry, or begin right behind it?
  [[nodiscard]] bool has(const log_position& at) const;

  /// May a batch with these come next?
  [[nodiscard]] bool continues_with(log_index first, term_number term) const;

  /// Adds a record. It must continue the log.
  void append(const record_place& place, term_number term);

  /// Notes the content of a record or a copy, for `configurations`.
  void note_content(const entry_batch& batch) {
    if ((*batch.begin()).kind == entry_kind::configuration)
      configurations_.insert(batch.first());
  }
  /// Where such an entry is, or was before a truncation. Each has a record of its own.
  [[nodiscard]] const std::set<log_index>& configurations() const { return configurations_; }

  /// Drops the entries from `from` on, which must be behind the start. Returns false, and changes nothing, if there are
  /// none.
  bool truncate(log_index from);

  /// May the log begin there, without its entries becoming void?
  [[nodiscard]] bool may_keep_behind(const log_position& before) const;

  /// The log begins behind `start.before` from now on, as a record in `segment` says. `voids`: no entry is left; else
  /// those behind it are, and it is not before where it began so far.
  void begin(const log_start& start, bool voids, std::uint32_t segment);

  /// The segments that hold its entries, each with the bytes of those records.
  [[nodiscard]] const std::map<std::uint32_t, std::uint64_t>& bytes_by_segment() const { return bytes_by_segment_; }

  /// Returns its first records in `segment`, until they have `enough_bytes`.
  [[nodiscard]] std::vector<record_place> places_in(std::uint32_t segment, std::uint64_t enough_bytes) const;

  /// Returns whether that record is in the log, and has lost no entry to a truncation.
  [[nodiscard]] bool has_whole(const record_place& place) const;

  /// Points the index from a record to its durable copy. Returns false if the record has left the log.
  bool relocate(const record_place& from, record_place to);

  /// Keeps a copy that was read back aside. Later truncations and starts apply to it, too.
  /// It cannot join the entries yet: those between may follow in later copies.
  void note_copy(const record_place& place, term_number term) { copies_[place.last()] = {place, term}; }

  /// Merges the copies with the other entries. If a hole remains, only the entries after it stay.
  void merge_copies();

  /// Everything was read back: merges the copies. Returns whether the entries are consecutive from the start on; the
  /// log is then no longer partial.
  [[nodiscard]] bool complete();

  /// The records with the entries from `first` on, up to about `max_bytes` of payload and at least one; clipped to
  /// `last` by the caller. Both indices must be in the log.
  [[nodiscard]] std::vector<record_place> locate(log_index first, log_index last, std::size_t max_bytes) const;

private:
  struct dated_place {
    record_place place;
    term_number term;
  };

  void push(const record_place& place, term_number term);
  void clear_entries();
  void uncount(const record_place& place);
  void truncate_copies(log_index from);
  void forget_upto(log_index index);
  [[nodiscard]] std::size_t position_of(const record_place& place) const;

  log_start start_;
  std::uint32_t start_segment_ = 0;
  std::vector<record_place> places_;
  std::vector<term_run> terms_;
  std::map<std::uint32_t, std::uint64_t> bytes_by_segment_;
  /// Only while the log is read back. By their last index, which a copy shares with the record that it replaces.
  std::map<log_index, dated_place> copies_;
  std::set<log_index> configurations_;
  bool is_partial_ = false;
};

} // namespace troupe
