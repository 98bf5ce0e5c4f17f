#include "app/server/client_registry.hpp"

#include "app/health/memory_holders.hpp"
#include "app/node/process_memory.hpp"
#include "troupe/assert.hpp"

#include <algorithm>

namespace troupe::resp {

namespace {

constexpr auto gone_with_replies = "it was gone before it took its replies";

/// Returns the room that is allocated for the rest of a large value.
std::size_t reserved_input_of(const connection& client) {
  constexpr std::size_t negligible_bytes = std::size_t{1} << 20;
  return client.input_space().size() > negligible_bytes ? client.input_space().size() : 0;
}

} // namespace

void client_registry::add(const event::connected& client, submissions& to) {
  ++node_.traffic.connections;
  const auto [at, is_new] = connections_.try_emplace(client.who.id, client, node_, limits_.each, to);
  TROUPE_ASSERT(is_new, "no two clients have the same id");
  if (at->second.core.is_stranger())
    flush(at->second);
}

client_connection* client_registry::find(std::uint64_t id) {
  const auto found = connections_.find(id);
  return found == connections_.end() ? nullptr : &found->second;
}

client_connection* client_registry::touch(std::uint64_t id) {
  auto* one = find(id);
  if (one != nullptr && !std::exchange(one->is_touched, true))
    touched_.push_back(id);
  return one;
}

// -- input and output ------------------------------------------------------------------------------------------------

void client_registry::receive(client_connection& from, const event::received& input) {
  if (input.has_certificate)
    from.core.accept_certificate();
  node_.traffic.input_bytes += input.bytes.size();
  from.core.receive(input.bytes);
  if (!from.core.sends_large_value() || !is_paced(from))
    return;
  from.pace.count(input.bytes.size(), limits_.each.transfer_rate, node_.now);
  // Huge pages fill a buffer sooner, but all clients wait for each of them.
  const auto room = from.core.input_space();
  const auto* end = room.data() + room.size();
  if (std::exchange(from.space_end, end) != end && room.size() > limits_.each.piece_bytes)
    prefer_small_pages(room);
}

void client_registry::written(client_connection& to, std::size_t bytes) {
  node_.traffic.output_bytes += bytes;
  to.has_read = true;
  to.read_at = node_.now;
  to.core.written(bytes);
}

void client_registry::flush(client_connection& one) {
  auto& core = one.core;
  one.is_touched = false;
  if (!one.is_evicted)
    write_output(one);
  const auto pause_ends = one.pace.wakes_at();
  set_timer(one, pause_ends ? std::min(core.wakes_at().value_or(instant::max()), *pause_ends) : core.wakes_at());
  recount(one);
  if (one.is_evicted)
    return close(one, "replies of all clients exceed their bound");
  if (core.is_stuck())
    return close(one, "it does not take its replies");
  const bool has_login_changed = std::exchange(one.is_stranger, core.is_stranger()) != core.is_stranger();
  if (has_login_changed && strangers_.erase(one.id()) == 0)
    strangers_.insert(one.id());
  if (core.is_over())
    return finish(one);
  if (core.waits_for_reader() && !one.is_stranger)
    watch_slow_reader(one);
  const bool wants_input = core.wants_input() && !(one.pace.is_pausing() && core.sends_large_value());
  if (std::exchange(one.is_reading, wants_input) != wants_input || has_login_changed)
    out_.add(action::read{one.socket, wants_input, one.is_stranger});
}

void client_registry::write_output(client_connection& one) {
  auto& output = one.core.output();
  one.pace.look(node_.now);
  const bool is_large = output.next_shared_bytes() > limits_.each.piece_bytes;
  const auto from = out_.bytes.size();
  if ((is_large && one.pace.is_pausing()) || !output.hand_over(out_.bytes))
    return;
  out_.add(action::write{one.socket, from, out_.bytes.size() - from});
  watch_output(one);
  if (is_large && is_paced(one))
    one.pace.count(out_.bytes.size() - from, limits_.each.transfer_rate, node_.now);
}

/// A large value crosses its socket in small steps while other clients are busy. An ending connection has no time for
/// that.
bool client_registry::is_paced(const client_connection& one) const {
  return !one.core.is_ending() && node_.requests.has_others_than(one.id(), node_.now);
}

void client_registry::set_timer(client_connection& one, std::optional<instant> at) {
  if (at == one.timer)
    return;
  if (one.timer)
    timers_.remove({*one.timer, timer_kind::client, one.id()});
  one.timer = at;
  if (at)
    timers_.add({*at, timer_kind::client, one.id()});
}

// -- bounds ----------------------------------------------------------------------------------------------------------

void client_registry::recount(client_connection& one) {
  auto& core = one.core;
  if (!one.is_evicted)
    count(one, core.input_bytes() + reserved_input_of(core) + core.remembered_bytes(),
          core.output_bytes() + core.output().lingering_bytes(), core.client().usage.waits_for_elements);
  while (output_.sum() > bounds_.output_bytes
         && (output_.sum() > limits_.together.output_bytes || output_bytes() > bounds_.output_bytes))
    evict(holder_of_most(output_, &client_connection::output_bytes));
}

void client_registry::evict(client_connection& victim) {
  evicted_.push_back(victim.id());
  victim.is_evicted = true;
  victim.core.drop_output();
  output_.count(victim.id(), victim.output_bytes, 0);
}

// One reply may exceed the share. So a client that reads is evicted only at the margin.
void client_registry::check_shares(std::uint64_t memory_limit) {
  const auto& system = node_.guard.measured();
  const auto within = [](std::uint64_t most, std::uint64_t held, std::int64_t more) {
    const auto fitting = std::max<std::int64_t>(static_cast<std::int64_t>(held) + more, 0);
    return std::clamp(static_cast<std::uint64_t>(fitting), buffer_share(1), most);
  };
  const auto share = within(buffer_share(memory_limit), output_bytes(), system.before(shortage::clients));
  bounds_ = limits_.together;
  if (memory_limit != 0) {
    bounds_.output_bytes = std::min<std::uint64_t>(
        bounds_.output_bytes, share + within(buffer_margin_bytes, 0, system.before(shortage::critical)));
    // A full node still reads large deletions.
    const auto spare = std::max(system.before(shortage::clients),
                                system.before(shortage::critical) / 2 - static_cast<std::int64_t>(input_.sum()));
    bounds_.input_bytes = std::min<std::uint64_t>(
        bounds_.input_bytes, within(buffer_share(memory_limit) + buffer_margin_bytes, input_.sum(), spare));
  }
  if (memory_limit == 0 || output_bytes() <= share)
    return over_share_since_.reset();
  over_share_since_ = over_share_since_.value_or(node_.now);
  constexpr std::size_t most_at_once = 64;
  for (std::size_t count = 0; count < most_at_once && output_bytes() > share; ++count) {
    const auto id = output_.largest();
    if (!id || node_.now - std::max(find(*id)->read_at, *over_share_since_) < over_share_timeout)
      return;
    evict(*find(*id));
  }
}

void client_registry::close_evicted() {
  for (const auto id : std::exchange(evicted_, {}))
    if (auto* one = find(id))
      flush(*one);
}

void client_registry::count(client_connection& one, std::size_t input_bytes, std::size_t output_bytes,
                            bool is_blocked) {
  const auto stranger_bytes =
      one.core.is_stranger() ? std::exchange(input_bytes, 0) + std::exchange(output_bytes, 0) : 0;
  stranger_bytes_ += stranger_bytes - std::exchange(one.stranger_bytes, stranger_bytes);
  input_.count(one.id(), one.input_bytes, input_bytes);
  output_.count(one.id(), one.output_bytes, output_bytes);
  blocked_ = blocked_ + (is_blocked ? 1 : 0) - (std::exchange(one.is_blocked, is_blocked) ? 1 : 0);
  node_.is_input_scarce = input_.sum() > bounds_.input_bytes / 2;
}

void client_registry::make_room(std::size_t most_clients) {
  while (size() >= most_clients && size() - strangers_.size() < most_clients)
    close(*find(*strangers_.begin()), "it has not logged in, and another client needs its place");
}

/// Of equals, returns the oldest client, so that the order of the map does not matter.
client_connection& client_registry::holder_of_most(const byte_holders& holders, std::size_t client_connection::*bytes) {
  if (const auto id = holders.largest())
    return *find(*id);
  const auto most = std::max_element(connections_.begin(), connections_.end(), [bytes](const auto& a, const auto& b) {
    return std::pair{a.second.*bytes, b.first} < std::pair{b.second.*bytes, a.first};
  });
  return most->second;
}

void client_registry::watch_slow_reader(client_connection& one) {
  if (std::exchange(one.is_slow_reader, true))
    return;
  one.has_read = false;
  if (slow_readers_.empty())
    out_.add(action::set_timer{{server_due::slow_readers}, readers_timeout});
  slow_readers_.push_back(one.id());
}

// Some clients send all their commands before they read. If the node stopped reading, neither side would go on.
// So their replies are kept, as long as those of all clients take less than half of their bound.
void client_registry::check_slow_readers() {
  auto kept_bytes = output_.sum();
  for (const auto id : std::exchange(slow_readers_, {})) {
    auto* one = touch(id); // The flush watches it again if it still waits.
    if (one == nullptr)
      continue;
    one->is_slow_reader = false;
    if (one->has_last_reply || !one->core.waits_for_reader() || one->has_read || one->is_reading
        || kept_bytes >= bounds_.output_bytes / 2 || !gauges_.has_unread_input(one->socket))
      continue;
    const auto before = one->core.output_bytes();
    one->core.keep_more_replies();
    kept_bytes += one->core.output_bytes() - before;
  }
}

// -- vanished clients ------------------------------------------------------------------------------------------------

void client_registry::watch_output(client_connection& one) {
  if (limits_.vanished_after == duration{} || std::exchange(one.is_watched, true))
    return;
  if (watched_.empty())
    schedule_output_check();
  watched_.insert(one.id());
}

void client_registry::schedule_output_check() {
  constexpr int checks_per_timeout = 8;
  constexpr duration longest_pause = std::chrono::minutes{1}; // A check must come before the kernel gives up.
  timers_.set(timer_kind::output, node_.now + std::min(limits_.vanished_after / checks_per_timeout, longest_pause));
}

// TCP opens a full window only in steps of 64 KiB or more. With one message of 200 bytes a second, a step takes over
// five minutes. So a full window proves nothing while the client's machine acknowledges the kernel's probes.
// The exception is a client whose own commands wait behind its replies. It may be blocked in a write for ever.
void client_registry::check_output(client_connection& one) {
  const auto pending = gauges_.output_of(one.socket);
  if (!pending) {
    one.is_watched = one.core.unsent_bytes() > 0;
    if (!one.is_watched)
      watched_.erase(one.id());
    return;
  }
  const bool has_vanished = pending->owes_packet && pending->silent_for >= limits_.vanished_after;
  const bool is_blocked = one.core.waits_for_reader() && one.core.client().subscribed.empty()
      && pending->stalled_for >= limits_.vanished_after;
  if (!has_vanished && !is_blocked)
    return;
  log_.client_ended(one.core, one.input_bytes, gone_with_replies, action::log::info);
  out_.add(action::close{one.socket, gone_with_replies});
  remove(one);
}

// -- the end of a connection -----------------------------------------------------------------------------------------

/// All replies are in the connection's output.
void client_registry::finish(client_connection& one) {
  if (!std::exchange(one.has_last_reply, true)) {
    log_.client_ended(one.core, one.input_bytes, one.core.dismissal());
    out_.add(action::last_reply{one.socket, one.has_input_ended, one.is_stranger || !one.core.dismissal().empty()});
  }
  if (one.core.unsent_bytes() > 0)
    return;
  if (one.has_input_ended || !limits_.lingers)
    close(one, "");
  else
    out_.add(action::end_output{one.socket});
}

void client_registry::close(client_connection& one, std::string_view why) {
  log_.client_ended(one.core, one.input_bytes, why);
  out_.add(action::close{one.socket, why});
  remove(one);
}

void client_registry::hung_up(client_connection& one, std::string_view trouble) {
  log_.client_ended(one.core, one.input_bytes, trouble);
  if (trouble.empty() && !one.has_last_reply && one.core.output_bytes() > 0)
    log_.client_ended(one.core, one.input_bytes, gone_with_replies, action::log::info);
  remove(one);
}

void client_registry::remove(client_connection& one) {
  const auto id = one.id();
  count(one, 0, 0, false);
  strangers_.erase(id);
  watched_.erase(id);
  set_timer(one, std::nullopt);
  departures_.push_back({one.core.client().who, one.core.take_actions(), one.core.leave(), one.core.waited_at()});
  connections_.erase(id);
}

} // namespace troupe::resp
