#include "stage/shards/sharded_faults.hpp"

#include <algorithm>

namespace troupe {

namespace {

bool cuts_way(const fault& f, peer_id from, peer_id to) {
  switch (f.what) {
  case fault_kind::cut: return f.node == from && f.other == to;
  case fault_kind::isolate: return f.node == from || f.node == to;
  case fault_kind::split: return std::ranges::count(f.side, from) != std::ranges::count(f.side, to);
  default: return false;
  }
}

} // namespace

// Links refuse a wiped disk or an old copy before any group sees it.
std::set<fault_kind> sharded_faults::kinds() {
  using enum fault_kind;
  return {crash, kill,      pause,     cut, isolate, split, network,    way,      reset,
          stall, fail_sync, slow_disk, lie, fill,    rot,   slow_apply, transfer, clock};
}

void sharded_faults::strike(const fault& f) {
  if (f.what == fault_kind::crash || f.what == fault_kind::kill || f.what == fault_kind::slow_apply)
    cluster_.runtime().after_steps(f.amount, [this, f] { begin(f); });
  else
    begin(f);
}

void sharded_faults::begin(const fault& f) {
  auto& runtime = cluster_.runtime();
  if (is_healed_)
    return;
  switch (f.what) {
  case fault_kind::crash: cluster_.crash(f.node); break;
  case fault_kind::kill: cluster_.kill(f.node); break;
  case fault_kind::reset: cluster_.links().reset(f.node); break;
  case fault_kind::transfer: cluster_.transfer_root(f.node); break;
  case fault_kind::fail_sync: cluster_.disk(f.node).fail_next_sync(); break;
  case fault_kind::fill: {
    auto& files = cluster_.disk(f.node).files();
    files.limit_to(files.used_bytes() + f.amount);
    break;
  }
  case fault_kind::lie:
    if (!cluster_.is_alive(f.node))
      return;
    cluster_.disk(f.node).lie();
    break;
  case fault_kind::rot:
    cluster_.crash(f.node);
    cluster_.disk(f.node).rot();
    break;
  case fault_kind::slow_apply: {
    const auto actor = runtime.any_waiting_actor();
    if (!actor)
      return runtime.after_steps(1, [this, f] { begin(f); });
    runtime.hold(actor);
    runtime.after(f.lasts, [&runtime, actor] { runtime.release(actor); });
    break;
  }
  default: break;
  }
  ++counts_[f.what];
  present_[++last_number_] = f;
  if (f.lasts != for_good)
    runtime.after(f.lasts, [this, number = last_number_] { end(number); });
  enforce();
}

void sharded_faults::end(std::uint64_t number) {
  const auto ended = present_.extract(number);
  if (!ended)
    return;
  if (ended.mapped().what == fault_kind::lie)
    cluster_.crash(ended.mapped().node);
  enforce();
}

void sharded_faults::heal() {
  is_healed_ = true;
  while (!present_.empty())
    end(present_.begin()->first);
  for (peer_id from{1}; from.value() <= nodes_; from = from.next())
    for (peer_id to{1}; to.value() <= nodes_; to = to.next())
      cluster_.network().renew_if_stuck(from, to, std::chrono::seconds{5});
}

bool sharded_faults::has(fault_kind what, peer_id id) const {
  return std::ranges::any_of(present_,
                             [&](const auto& each) { return each.second.what == what && each.second.node == id; });
}

void sharded_faults::enforce() {
  auto& network = cluster_.network();
  network.set_quality({});
  for (const auto& [number, f] : present_)
    if (f.what == fault_kind::network)
      network.set_quality(f.quality);
    else if (f.what == fault_kind::way)
      network.set_quality(f.node, f.other, f.quality);
  for (peer_id from{1}; from.value() <= nodes_; from = from.next()) {
    for (peer_id to{1}; to.value() <= nodes_; to = to.next())
      network.cut(from, to,
                  std::ranges::any_of(present_, [&](const auto& each) { return cuts_way(each.second, from, to); }));
    enforce_at(from);
  }
}

void sharded_faults::enforce_at(peer_id id) {
  auto& disk = cluster_.disk(id);
  if (!has(fault_kind::fill, id))
    disk.files().limit_to(~std::uint64_t{0});
  if (!has(fault_kind::crash, id) && !has(fault_kind::kill, id) && !has(fault_kind::rot, id))
    cluster_.start(id);
  cluster_.set_paused(id, has(fault_kind::pause, id));
  auto& valve = disk.valve();
  if (!has(fault_kind::fail_sync, id))
    valve.break_sync = nullptr;
  if (has(fault_kind::stall, id))
    valve.stalled = true;
  else
    valve.open();
  valve.extra = {};
  duration clock_error{};
  for (const auto& [number, f] : present_)
    if (f.node == id && f.what == fault_kind::slow_disk)
      valve.extra = std::chrono::microseconds{f.amount};
    else if (f.node == id && f.what == fault_kind::clock)
      clock_error += f.ahead;
  cluster_.set_clock_error(id, clock_error);
}

} // namespace troupe
