#include "app/server/client_sweeps.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace troupe::resp {

namespace {

constexpr auto between_idle_checks = std::chrono::seconds{1};

} // namespace

/// Visits the clients in the order of their ids. Returns the next id if the slice ends first.
/// `visit` may close the client that it is given, but no other.
template <class Visit>
std::optional<std::uint64_t> client_sweeps::walk(std::uint64_t from, Visit visit) {
  auto at = node_.clients.lower_bound(from);
  for (std::size_t count = 1; at != node_.clients.end(); ++count) {
    if (count % time_slice::clients_per_step == 0 && node_.slice.is_late())
      return at->first;
    visit((at++)->first);
  }
  return std::nullopt;
}

void client_sweeps::resume() {
  if (next_login_)
    resume_logins();
  else
    update_logins();
  if (next_idle_)
    resume_idle();
  if (next_watched_)
    resume_watched();
  if (next_socket_)
    resume_sockets();
}

void client_sweeps::update_logins() {
  if (!next_login_ && std::exchange(logins_generation_, node_.access.generation()) != node_.access.generation())
    resume_logins();
}

void client_sweeps::resume_logins() {
  next_login_ = walk(next_login_.value_or(0), [this](std::uint64_t id) { clients_.touch(id)->core.update_login(); });
  if (!next_login_ && std::exchange(logins_generation_, node_.access.generation()) != node_.access.generation())
    next_login_ = 0; // The users have changed again meanwhile.
}

void client_sweeps::schedule_idle_check() {
  if (node_.settings.now().idle_time.count() != 0)
    timers_.set(timer_kind::idle, node_.now + between_idle_checks);
}

void client_sweeps::close_idle() {
  if (!next_idle_)
    resume_idle();
}

void client_sweeps::resume_idle() {
  const auto timeout = node_.settings.now().idle_time;
  if (timeout.count() == 0)
    return next_idle_.reset();
  next_idle_ = walk(next_idle_.value_or(0), [this, timeout](std::uint64_t id) {
    auto& one = *clients_.find(id);
    const auto& client = one.core.client();
    if (!one.core.owes_reply() && !node_.monitors.contains(id) && client.subscribed.empty()
        && node_.now - client.last_active > timeout)
      clients_.close(one, "it said nothing for longer than the setting timeout allows");
  });
  if (!next_idle_)
    schedule_idle_check();
}

void client_sweeps::close_vanished() {
  if (!next_watched_)
    resume_watched();
}

void client_sweeps::resume_watched() {
  const auto& watched = clients_.watched();
  auto at = watched.lower_bound(std::exchange(next_watched_, std::nullopt).value_or(0));
  for (std::size_t count = 1; at != watched.end(); ++count) {
    if (count % time_slice::clients_per_step == 0 && node_.slice.is_late()) {
      next_watched_ = *at;
      return;
    }
    clients_.check_output(*clients_.find(*at++));
  }
  if (!watched.empty())
    clients_.schedule_output_check();
}

// The registry's bounds see only what the process holds. Thousands of small backlogs fit into the sockets alone.
// A socket is full at half the average excess, since the kernel also charges its own overhead.
void client_sweeps::close_full_sockets() {
  constexpr std::int64_t least_bytes = 8 << 10;
  const auto& system = node_.guard.measured();
  const auto excess = system.sockets - system.reserve() / 4;
  if (next_socket_ || excess <= 0 || !node_.guard.has_reached(shortage::clients))
    return;
  // Half is enough for now. So overhead, or a measurement from before the last walk, rarely leads to the second one.
  excess_socket_bytes_ = excess / 2;
  full_socket_bytes_ = std::max(excess / static_cast<std::int64_t>(2 * clients_.size() + 1), least_bytes);
  counts_input_ = false;
  resume_sockets();
}

// Clients that do not read go first. One with unread input may only have a long pipeline.
void client_sweeps::resume_sockets() {
  next_socket_ = walk(next_socket_.value_or(0), [this](std::uint64_t id) {
    auto& one = *clients_.find(id);
    const auto bytes =
        excess_socket_bytes_ > 0 ? gauges_.socket_bytes(one.socket, counts_input_ && !one.is_reading) : 0;
    if (bytes < full_socket_bytes_)
      return;
    excess_socket_bytes_ -= bytes;
    clients_.close(one, "its socket is full, and the node is short of memory");
  });
  if (!next_socket_ && excess_socket_bytes_ > 0 && !std::exchange(counts_input_, true))
    next_socket_ = 0;
}

} // namespace troupe::resp
