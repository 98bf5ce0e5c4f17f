/// \file
/// A long result of an evaluation in the log: entries of kind `piece`, and then an empty command.
/// See docs/decisions/0024-scripts.md.
#pragma once

#include "messages/mutant_names.hpp"
#include "troupe/entry.hpp"
#include "troupe/state_machine.hpp"

#include <cstddef>
#include <string>
#include <vector>

namespace troupe {

/// The pieces whose command has not come yet. They share their batches, so a copy is cheap.
class command_pieces {
public:
  [[nodiscard]] bool empty() const { return pieces_.empty(); }

  /// Called at an entry of `term`. Drops the pieces of an earlier term, whose command will never come.
  void enter(term_number term) {
    if (!pieces_.empty() && term != term_ && !TROUPE_MUTANT(pieces_outlive_term))
      pieces_.clear();
  }

  /// `piece` is an entry of `batch`.
  void add(const entry_batch& batch, const entry_view& piece) {
    enter(batch.term());
    if (pieces_.empty())
      first_ = piece.index;
    term_ = batch.term();
    const auto at = static_cast<std::size_t>(piece.content.data() - batch.payload().view().data());
    pieces_.push_back(batch.payload().part(at, piece.content.size()));
  }

  /// Joins the pieces in `whole`, and makes that the content of `last`. There must be some.
  /// The command gets the index of its first piece, because it was evaluated with that one.
  void complete(command& last, std::string& whole) {
    std::size_t bytes = 0;
    for (const auto& each : pieces_)
      bytes += each.size();
    whole.reserve(bytes);
    for (const auto& each : pieces_)
      whole += each.view();
    pieces_.clear();
    last.index = first_;
    last.content = whole;
  }

private:
  std::vector<shared_bytes> pieces_;
  log_index first_;
  term_number term_;
};

} // namespace troupe
