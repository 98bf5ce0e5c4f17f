// `state_checkpoint::node_state` (little-endian):
//
//     u8 version (1) | u64 index | u64 term | u32 level | u32 bytes | sessions | agenda | u32 CRC-32C of all before
//
// With a clock offset or an id floor the version is 2, and both follow the level (messages/log_offsets.hpp).
#include "actors/applier/checkpoints.hpp"

#include "actors/applier/timers.hpp"
#include "messages/feature_level.hpp"
#include "messages/text.hpp"
#include "messages/wire.hpp"

#include <stdexcept>

namespace troupe {

constexpr std::uint8_t checkpoint_version = 1;
constexpr std::uint8_t version_with_offsets = 2;

std::optional<checkpoints> checkpoints::resume(state_machine& machine, versioned_level supported) {
  const auto stored = machine.stored_checkpoint();
  if (!stored)
    return std::nullopt;
  checkpoints made;
  if (stored->index == log_index{} && stored->node_state.empty())
    return made;
  const auto its = "the state machine's checkpoint at entry " + text(stored->index) + ' ';
  const std::string_view bytes = stored->node_state;
  const auto checked = bytes.substr(0, bytes.size() - std::min(bytes.size(), sizeof(std::uint32_t)));
  wire_reader in{checked};
  const auto version = in.take<std::uint8_t>();
  auto& start = made.start_;
  start.at.index = log_index{in.take<std::uint64_t>()};
  start.at.term = term_number{in.take<std::uint64_t>()};
  start.level = in.take<versioned_level>();
  if (version == version_with_offsets)
    start.offsets = take_offsets(in);
  auto sessions = session_table::decode(in.take_bytes(in.take<std::uint32_t>()));
  const bool is_intact = wire_reader{bytes.substr(checked.size())}.take<std::uint32_t>() == crc32c(checked);
  if (is_intact && version > version_with_offsets)
    throw std::runtime_error{its + "has a format that this program cannot read. Run a newer release"};
  if (!is_intact || !in.sound() || !sessions || start.at.index != stored->index)
    throw std::runtime_error{its + "is damaged. stored_checkpoint must return exactly what store_checkpoint got"};
  if (!covers(supported, start.level))
    throw std::runtime_error{its + unsupported_level(start.level, supported)};
  start.sessions = *std::move(sessions);
  auto* its_agenda = machine.effects_and_timers();
  auto loaded = load_agenda(in.take_bytes(in.left()), start.offsets.id_floor, its_agenda != nullptr);
  if (its_agenda != nullptr)
    *its_agenda = std::move(loaded);
  return made;
}

void checkpoints::announce_move(log_index next) const {
  if (before_move_)
    before_move_(next);
}

// A large agenda makes checkpoints rarer, so that they cost no more than the entries between them.
bool checkpoints::note_applied(std::size_t bytes) {
  constexpr std::size_t small_checkpoint_bytes = 4096;
  applied_bytes_ += bytes;
  return stored_bytes_ <= applied_bytes_ + small_checkpoint_bytes;
}

void checkpoints::store(state_machine& machine, const applier_state& present, bool must_sync) {
  state_checkpoint made{present.at.index, {}};
  const auto sessions = present.sessions.encode();
  wire_writer out{made.node_state};
  const bool has_offsets = present.offsets != log_offsets{};
  out.put(has_offsets ? version_with_offsets : checkpoint_version);
  out.put(present.at.index.value()).put(present.at.term.value()).put(present.level);
  if (has_offsets)
    put_offsets(made.node_state, present.offsets);
  out.put(static_cast<std::uint32_t>(sessions.size()));
  made.node_state += sessions;
  if (const auto* its_agenda = machine.effects_and_timers())
    made.node_state += its_agenda->encode();
  out.put(crc32c(made.node_state));
  announce_move(made.index);
  machine.store_checkpoint(made, must_sync);
  stored_bytes_ = made.node_state.size();
  applied_bytes_ = 0;
}

} // namespace troupe
