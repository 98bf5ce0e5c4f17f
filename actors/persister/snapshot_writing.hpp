/// \file
/// Writes a state's view to a snapshot's sink, in steps.
#pragma once

#include "messages/snapshot_content.hpp"
#include "messages/snapshots.hpp"

#include <deque>
#include <exception>
#include <functional>
#include <memory>
#include <string>

namespace troupe {

/// Reading the view and appending its chunks take turns. So the reading may run on another thread.
class snapshot_writing {
public:
  snapshot_writing(write_snapshot what, std::unique_ptr<snapshot_sink> sink);

  [[nodiscard]] bool needs_chunks() const { return view_->chunks.empty(); }
  /// Returns the work that reads a chunk, and further ones for `span`, up to 1 MiB. It throws what the view throws.
  [[nodiscard]] std::function<void()> plan_reading(std::function<instant()> now, duration span) const;
  /// Appends up to 64 KiB, unless the reading has thrown `of_view`. Returns whether there is more to do.
  /// Throws if the sink fails, except for lack of space or memory.
  [[nodiscard]] bool append(const std::exception_ptr& of_view);

  [[nodiscard]] const snapshot_written& report() const { return report_; }

  /// These follow the last `append`. The view's destructor is the state machine's code.
  [[nodiscard]] std::shared_ptr<const void> take_view() { return std::move(view_); }
  /// Returns the sink, which is to be finished. Null after a failure, which `report` names.
  [[nodiscard]] std::unique_ptr<snapshot_sink> take_sink() { return std::move(sink_); }

private:
  struct open_view {
    snapshot_content content;
    std::deque<std::string> chunks = {}; ///< Read, and not appended yet. An empty one is the end.
  };

  [[nodiscard]] bool append_step();
  void note_view_failure(const std::string& what);

  snapshot_written report_; ///< Its size grows with what is written.
  std::unique_ptr<snapshot_sink> sink_;
  std::shared_ptr<open_view> view_;
  bool keeps_margin_;
  std::size_t appended_ = 0; ///< Of the first chunk.
};

} // namespace troupe
