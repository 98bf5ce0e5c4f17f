#include "stage/network/packet_network.hpp"

#include <algorithm>

namespace troupe {

namespace {

bool is_of_clients(const peer_message& message) {
  return std::holds_alternative<forward>(message) || std::holds_alternative<forward_reply>(message);
}

} // namespace

void packet_network::set_quality(const way_quality& quality) {
  quality_ = quality;
  qualities_.clear();
  all_troubled_until_ = runtime().now();
}

void packet_network::set_quality(peer_id from, peer_id to, const way_quality& quality) {
  qualities_[{from, to}] = quality;
  note_trouble({from, to}, runtime().now());
}

void packet_network::note_trouble(const way& over, instant until) {
  troubled_until_[over] = std::max(troubled_until_[over], until);
}

instant packet_network::calm_since(peer_id from, peer_id to) const {
  if (is_cut(from, to) || quality_of({from, to}) != way_quality{})
    return instant::max();
  const auto found = troubled_until_.find({from, to});
  return found == troubled_until_.end() ? all_troubled_until_ : std::max(all_troubled_until_, found->second);
}

void packet_network::cut(peer_id from, peer_id to, bool is_cut) {
  const way over{from, to};
  note_trouble(over, runtime().now());
  if (!is_cut)
    cuts_.erase(over);
  else if (cuts_.emplace(over, runtime().now()).second)
    ++way_numbers_[over];
}

void packet_network::renew_if_stuck(peer_id from, peer_id to, duration patience) {
  const way over{from, to};
  if (std::max(free_at_[over], last_after_[over]) <= runtime().now() + patience)
    return;
  ++way_numbers_[over];
  free_at_.erase(over);
  last_after_.erase(over);
  troubled_until_[over] = runtime().now();
}

const way_quality& packet_network::quality_of(const way& over) const {
  const auto found = qualities_.find(over);
  return found == qualities_.end() ? quality_ : found->second;
}

void packet_network::carry(const peer_message& decoded, std::size_t frame_bytes) {
  const auto& envelope = about(decoded);
  const way over{envelope.from, envelope.to};
  const auto what = std::make_shared<const packet>(packet{++numbers_, way_numbers_[over], decoded});
  ++counts_.sent;
  if (on_sent)
    on_sent(what->number, decoded);
  const auto& quality = quality_of(over);
  if (cuts_.contains(over) || chance_.chance(quality.loss_percent) || (believes && !believes(over.first, over.second)))
    return lose(*what);
  dispatch(over, what, frame_bytes);
  if (!is_of_clients(decoded) && chance_.chance(quality.duplicate_percent))
    dispatch(over, what, frame_bytes);
}

void packet_network::pass(peer_id from, peer_id to, std::function<void()> arrives) {
  const way over{from, to};
  if (cuts_.contains(over))
    return;
  runtime().at(arrival(over, 0), [this, over, number = way_numbers_[over], arrives = std::move(arrives)] {
    if (way_numbers_[over] == number)
      arrives();
  });
}

void packet_network::dispatch(const way& over, std::shared_ptr<const packet> what, std::size_t frame_bytes) {
  const auto arrives_at = arrival(over, frame_bytes);
  flights_.emplace_hint(flights_.end(), ++last_flight_, flight{std::move(what), runtime().now(), arrives_at});
  runtime().at(arrives_at, [this, key = last_flight_] { land(key); });
}

void packet_network::land(std::uint64_t key) {
  if (const auto found = flights_.find(key); found != flights_.end() && found->second.arrives_at <= runtime().now())
    arrive(*flights_.extract(found).mapped().what);
}

void packet_network::intercept(std::uint64_t key, std::optional<duration> delay) {
  auto& one = flights_.at(key);
  const auto& envelope = about(one.what->message);
  one.arrives_at += delay.value_or(duration::zero());
  note_trouble({envelope.from, envelope.to}, one.arrives_at);
  if (delay)
    runtime().at(one.arrives_at, [this, key] { land(key); });
  else
    lose(*flights_.extract(key).mapped().what);
}

bool packet_network::is_doomed(const packet& what) const {
  return way_numbers_.at({about(what.message).from, about(what.message).to}) != what.way_number;
}

instant packet_network::arrival(const way& over, std::size_t frame_bytes) {
  const auto& quality = quality_of(over);
  const auto now = runtime().now();
  auto leaves = now;
  if (quality.bytes_per_second > 0) {
    auto& free_at = free_at_[over];
    leaves = std::max(now, free_at)
        + duration{static_cast<std::int64_t>(frame_bytes * 1'000'000'000 / quality.bytes_per_second)};
    free_at = leaves;
  }
  const auto spread = static_cast<std::uint64_t>((quality.most_delay - quality.least_delay).count());
  auto arrives =
      leaves + latency + quality.least_delay + duration{static_cast<std::int64_t>(chance_.below(spread + 1))};
  if (quality.in_order) {
    auto& last = last_after_[over];
    arrives = last = std::max(arrives, last);
  }
  if (quality != way_quality{})
    note_trouble(over, arrives);
  return arrives;
}

void packet_network::arrive(const packet& what) {
  const auto& envelope = about(what.message);
  auto& target = at(envelope.to);
  const way over{envelope.from, envelope.to};
  if (!target.present || is_doomed(what) || (believes && !believes(over.first, over.second)))
    return lose(what);
  ++counts_.delivered;
  if (on_delivered)
    on_delivered(what.number, what.message);
  target.who(what.message);
}

void packet_network::lose(const packet& what) {
  ++counts_.lost;
  if (on_lost)
    on_lost(what.number, what.message);
}

} // namespace troupe
