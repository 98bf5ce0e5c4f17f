/// \file
/// Several states in one snapshot. A section is a series of pieces, each after its length (u32). Length 0 ends it.
#pragma once

#include "troupe/state_machine.hpp"

#include <deque>

namespace troupe::sharding {

/// Returns a view with one section for each of `sections`.
[[nodiscard]] std::unique_ptr<state_view> view_of_sections(std::deque<std::unique_ptr<state_view>> sections);

/// Returns a view that shares `pieces`. None may be empty.
[[nodiscard]] std::unique_ptr<state_view> view_of_pieces(std::vector<shared_bytes> pieces);

/// Gives the chunks of one section after the other. Throws `std::runtime_error` if the source ends within a section.
class section_reader final : public chunk_source {
public:
  explicit section_reader(chunk_source& source) : source_{source} { saved_version = source.saved_version; }

  /// Skips what is left of the present section, and begins the next.
  section_reader& next_section();
  [[nodiscard]] std::string next_chunk() override;

private:
  /// Returns at least one byte, and at most `most`.
  [[nodiscard]] std::string_view take(std::size_t most);

  chunk_source& source_;
  std::string chunk_;
  std::size_t at_ = 0;
  std::size_t left_in_piece_ = 0;
  bool is_in_section_ = false;
};

} // namespace troupe::sharding
