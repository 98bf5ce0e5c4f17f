#include "troupe/state_machine.hpp"

#include <utility>

namespace troupe {

namespace {

class whole_state final : public state_view {
public:
  explicit whole_state(std::string state) : state_{std::move(state)} { expected_bytes = state_.size(); }
  std::string next_chunk() override { return std::exchange(state_, {}); }

private:
  std::string state_;
};

/// For state machines that know only how to load: the chunks wait for their turn.
class gathered_state final : public built_state {
public:
  gathered_state(state_machine& machine, chunk_source& chunks)
      : machine_{machine}, state_{read_all(chunks)}, version_{chunks.saved_version} {}
  void take_place() override {
    whole_state chunks{std::move(state_)};
    chunks.saved_version = version_;
    machine_.load(chunks);
  }

private:
  state_machine& machine_;
  std::string state_;
  program_version version_;
};

} // namespace

std::unique_ptr<built_state> state_machine::build(chunk_source& chunks) {
  return std::make_unique<gathered_state>(*this, chunks);
}

std::unique_ptr<state_view> view_of(std::string state) {
  return std::make_unique<whole_state>(std::move(state));
}

std::string read_all(chunk_source& chunks) {
  auto all = chunks.next_chunk(); // A state in one chunk is not copied.
  if (all.empty())
    return all;
  all.reserve(chunks.expected_bytes);
  for (auto chunk = chunks.next_chunk(); !chunk.empty(); chunk = chunks.next_chunk())
    all += chunk;
  return all;
}

} // namespace troupe
