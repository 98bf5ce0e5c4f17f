#include "actors/persister/snapshot_writing.hpp"

#include "messages/disk_space.hpp"

#include <new>
#include <string_view>
#include <utility>

namespace troupe {

snapshot_writing::snapshot_writing(write_snapshot what, std::unique_ptr<snapshot_sink> sink)
    : report_{what.group, what.what, {}}, sink_{std::move(sink)}, view_{std::make_shared<open_view>(open_view{
                                                                      {std::move(what.head), std::move(what.view)}})},
      keeps_margin_{what.keeps_margin} {}

std::function<void()> snapshot_writing::plan_reading(std::function<instant()> now, duration span) const {
  return [view = view_, now = std::move(now), span] {
    constexpr std::size_t enough_bytes = std::size_t{1} << 20;
    const auto until = now() + span;
    std::size_t bytes = 0;
    do
      bytes += view->chunks.emplace_back(view->content.next_chunk()).size();
    while (!view->chunks.back().empty() && bytes < enough_bytes && now() < until);
  };
}

bool snapshot_writing::append(const std::exception_ptr& of_view) {
  try {
    if (of_view)
      std::rethrow_exception(of_view);
    return append_step();
  } catch (const out_of_space& full) {
    report_.trouble = *full.what() != '\0' ? full.what() : "out of space";
    report_.fault = full.cause;
  } catch (const snapshot_abandoned& abandoned) {
    report_.trouble = abandoned.what();
    report_.lacks_memory = true;
  } catch (const std::bad_alloc&) {
    sink_.reset();
    report_.trouble = "out of memory";
    report_.lacks_memory = true;
  } catch (const std::exception& failure) {
    if (!of_view)
      throw;
    note_view_failure(failure.what());
  } catch (...) {
    if (!of_view)
      throw;
    note_view_failure("something that is no std::exception");
  }
  sink_.reset();
  return false;
}

void snapshot_writing::note_view_failure(const std::string& what) {
  report_.trouble = "state machine: its view has thrown: " + what;
  report_.has_view_failed = true;
}

// A group commit may have to wait for a step.
bool snapshot_writing::append_step() {
  auto& chunks = view_->chunks;
  const auto free_bytes = keeps_margin_ ? sink_->free_bytes() : 0;
  const auto before = report_.what.size_bytes;
  for (std::size_t room = std::size_t{64} << 10; room > 0 && !chunks.empty();) {
    if (chunks.front().empty())
      return false;
    const auto part = std::string_view{chunks.front()}.substr(appended_, room);
    require_margin(free_bytes, before, report_.what.size_bytes - before + part.size());
    sink_->append(part);
    report_.what.size_bytes += part.size();
    room -= part.size();
    appended_ += part.size();
    if (appended_ == chunks.front().size()) {
      chunks.pop_front();
      appended_ = 0;
    }
  }
  return true;
}

} // namespace troupe
