// An agenda's bytes (little-endian). Each text is a u64 length and its bytes:
//
//     u64 time | u64 last effect | u64 count | effects' texts | u64 count | timers, each: name | u64 due | command
//
// If the effects' ids have a gap, the top bit of their count is set, and each text follows its u64 id.
// From feature level 7 on, the top bit of the timers' count may be set. The text of `client_sessions` follows them.
// From feature level 3 on, monitors may follow up to the end, each: name | sender | u64 silence
#include "troupe/agenda.hpp"
#include "messages/client_sessions.hpp"
#include "messages/monitor_commands.hpp"

#include "messages/mutant_names.hpp"
#include "messages/wire.hpp"
#include "troupe/entry.hpp"

#include <algorithm>

namespace troupe {

namespace {

constexpr auto explicit_ids = std::uint64_t{1} << 63;
constexpr auto with_sessions = std::uint64_t{1} << 63;

void put_long_text(std::string& out, std::string_view text) {
  wire_writer{out}.put(std::uint64_t{text.size()});
  out += text;
}

std::string take_long_text(wire_reader& in) {
  return std::string{in.take_bytes(in.take<std::uint64_t>())};
}

} // namespace

agenda::owned_sessions::owned_sessions() = default;
agenda::owned_sessions::owned_sessions(const owned_sessions& other)
    : table{other.table ? std::make_unique<client_sessions>(*other.table) : nullptr} {}
agenda::owned_sessions::owned_sessions(owned_sessions&& other) noexcept = default;
agenda::owned_sessions::~owned_sessions() = default;

agenda::owned_sessions& agenda::owned_sessions::operator=(owned_sessions other) noexcept {
  table.swap(other.table);
  return *this;
}

client_sessions& agenda::sessions() {
  if (!sessions_.table)
    sessions_.table = std::make_unique<client_sessions>(id_floor_);
  return *sessions_.table;
}

bool agenda::are_sessions_outdated() const {
  return sessions_.table && sessions_.table->is_outdated(id_floor_);
}

std::uint64_t agenda::emit(std::string content) {
  add_effect(std::max(last_effect_, id_floor_) + 1, std::move(content));
  return last_effect_;
}

void agenda::add_effect(std::uint64_t id, std::string content) {
  effect_bytes_ += content.size() + effect_overhead_bytes;
  effects_.push_back({last_effect_ = id, shared_bytes{std::move(content)}});
}

void agenda::acknowledge(std::uint64_t id) {
  for (; !effects_.empty() && effects_.front().id <= id; effects_.pop_front())
    effect_bytes_ -= effects_.front().content.size() + effect_overhead_bytes;
}

// A timer is never due at the time of the entry that sets it. So one that sets itself again cannot fire for ever.
void agenda::set_timer(std::string name, std::int64_t due, std::string command) {
  due = std::max(due, now_ + 1);
  if (const auto old = timers_.find(name); old != timers_.end() && TROUPE_MUTANT(timer_keeps_old_time))
    due = std::min(due, old->second.due);
  cancel_timer(name);
  by_due_.emplace(due, name);
  timers_.emplace(std::move(name), timer{due, std::move(command)});
}

bool agenda::cancel_timer(std::string_view name) {
  const auto found = timers_.find(name);
  if (found == timers_.end())
    return false;
  by_due_.erase({found->second.due, found->first});
  timers_.erase(found);
  return true;
}

void agenda::advance_to(std::int64_t time) {
  now_ = std::max(now_, time);
  if (sessions_.table)
    sessions_.table->expire(now_, monitors_);
}

// The end of an idle session shows only to a command. So no entry is appended for it.
std::optional<std::int64_t> agenda::next_due() const {
  if (are_sessions_outdated())
    return now_;
  return by_due_.empty() ? std::nullopt : std::optional{by_due_.begin()->first};
}

std::optional<std::string> agenda::take_due() {
  if (are_sessions_outdated()) {
    sessions_.table->end_all(id_floor_);
    return troupe::encode(session_command{session_step::end_all});
  }
  if (by_due_.empty() || by_due_.begin()->first > now_)
    return std::nullopt;
  auto fired = timers_.extract(by_due_.begin()->second);
  by_due_.erase(by_due_.begin());
  return std::move(fired.mapped().command);
}

std::string agenda::encode(bool has_replies) const {
  std::string bytes;
  wire_writer out{bytes};
  const bool has_gap = !effects_.empty() && last_effect_ - effects_.front().id >= effects_.size();
  out.put(static_cast<std::uint64_t>(now_)).put(last_effect_).put(effects_.size() | (has_gap ? explicit_ids : 0));
  for (const auto& each : effects_) {
    if (has_gap)
      out.put(each.id);
    put_long_text(bytes, each.content.view());
  }
  out.put(timers_.size() | (sessions_.table ? with_sessions : 0));
  for (const auto& [name, each] : timers_) {
    put_long_text(bytes, name);
    out.put(static_cast<std::uint64_t>(each.due));
    put_long_text(bytes, each.command);
  }
  if (sessions_.table)
    put_long_text(bytes, sessions_.table->encode(has_replies));
  for (const auto& [name, each] : monitors_.all()) {
    put_long_text(bytes, name);
    put_sender(bytes, each.sender);
    out.put(static_cast<std::uint64_t>(each.silence));
  }
  return bytes;
}

std::optional<agenda> agenda::decode(std::string_view bytes) {
  wire_reader in{bytes};
  agenda made;
  const auto time = static_cast<std::int64_t>(in.take<std::uint64_t>());
  const auto last = in.take<std::uint64_t>();
  const auto count = in.take<std::uint64_t>();
  const auto effects = count & ~explicit_ids;
  if (effects > last)
    return std::nullopt;
  for (auto left = effects; left > 0 && in.sound(); --left) {
    const auto id = count == effects ? last - left + 1 : in.take<std::uint64_t>();
    if (id <= made.last_effect_ || id > last)
      return std::nullopt;
    made.add_effect(id, take_long_text(in));
  }
  made.last_effect_ = last;
  const auto timers = in.take<std::uint64_t>();
  for (auto left = timers & ~with_sessions; left > 0 && in.sound(); --left) {
    auto name = take_long_text(in);
    const auto due = static_cast<std::int64_t>(in.take<std::uint64_t>());
    auto command = take_long_text(in);
    if (!TROUPE_MUTANT(snapshot_omits_timers))
      made.set_timer(std::move(name), due, std::move(command));
  }
  if ((timers & with_sessions) != 0) {
    auto sessions = client_sessions::decode(in.take_bytes(in.take<std::uint64_t>()));
    if (!sessions)
      return std::nullopt;
    made.sessions() = *std::move(sessions);
  }
  while (in.sound() && in.left() > 0) {
    const auto name = take_long_text(in);
    const auto sender = take_sender(in);
    const auto silence = in.take<std::uint64_t>();
    if (silence >> 62 != 0
        || (!TROUPE_MUTANT(snapshot_omits_monitors)
            && !made.monitors_.set(name, {sender, static_cast<std::int64_t>(silence)})))
      return std::nullopt;
  }
  made.now_ = time;
  if (TROUPE_MUTANT(snapshot_omits_effects))
    made.acknowledge(last);
  return in.complete() ? std::optional{std::move(made)} : std::nullopt;
}

std::uint32_t agenda::checksum() const {
  const bool is_unused = last_effect_ == 0 && timers_.empty() && monitors_.all().empty() && !sessions_.table;
  return is_unused ? 0 : crc32c(encode(false));
}

} // namespace troupe
