#include "actors/connect/host_watch.hpp"

#include "messages/effects.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace troupe {

host_watch::host_watch(const std::vector<std::string>& addresses) {
  for (const auto& each : addresses)
    all_.push_back({each});
}

void host_watch::note_connected(std::size_t host) {
  all_.at(host) = {all_[host].address, phase::connected};
}

void host_watch::note_disconnected(std::size_t host, std::string why) {
  auto& own = all_.at(host);
  own.now_is = phase::down;
  own.trouble = std::move(why);
}

void host_watch::note_foreign(std::size_t host, std::string why) {
  if (auto& own = all_.at(host); own.now_is == phase::connected) {
    own.now_is = phase::foreign;
    own.trouble = std::move(why);
  }
}

void host_watch::note_status(std::size_t host, bool has_leader) {
  if (auto& own = all_.at(host); own.now_is == phase::connected || own.now_is == phase::serving) {
    own.now_is = phase::serving;
    own.has_leader = has_leader;
  }
}

void host_watch::note_received(std::size_t host, instant now) {
  all_.at(host).pinged_at.reset();
  all_[host].received_at = now;
}

// A wrong guess only costs a resend: the replies of a host that seemed silent still count.
void host_watch::choose(const demand& needs, instant now) {
  const auto patience = std::chrono::seconds{1 + std::min<std::size_t>(needs.sent_bytes >> 20, 9)};
  for (auto& each : all_)
    each.is_silent = each.pinged_at && now - *each.pinged_at > patience;
  const auto first = last_ + (std::exchange(is_moving_on_, false) ? 1 : 0);
  has_choice_ = false;
  for (std::size_t tried = 0; tried < all_.size() && !has_choice_; ++tried) {
    const auto host = (first + tried) % all_.size();
    has_choice_ = all_[host].now_is == phase::serving && all_[host].has_leader && !all_[host].is_silent;
    last_ = has_choice_ ? host : last_;
  }
}

// Even an idle handle pings, so that no firewall forgets its connections.
instant host_watch::next_try(std::size_t host, const demand& needs, instant now) const {
  using std::chrono::milliseconds;
  const auto& own = all_[host];
  if (!own.tried_at)
    return now;
  if (!needs.has_requests)
    return *own.tried_at + (needs.has_monitors ? signs_of_life::interval : std::chrono::seconds{30});
  if (!has_choice_)
    return *own.tried_at + milliseconds{100};
  const auto usual = *own.tried_at + signs_of_life::interval;
  return host == last_ ? std::min(usual, std::max(*own.tried_at, own.received_at) + milliseconds{250}) : usual;
}

host_watch::output host_watch::step(const demand& needs, instant now) {
  choose(needs, now);
  output out;
  for (std::size_t host = 0; host < all_.size(); ++host) {
    auto& own = all_[host];
    if (own.now_is != phase::dialing && next_try(host, needs, now) <= now) {
      own.tried_at = now;
      if (own.now_is == phase::down) {
        own.now_is = phase::dialing;
        out.dials.push_back(host);
      } else {
        own.pinged_at = own.pinged_at.value_or(now);
        out.pings.push_back(host);
      }
    }
    if (own.now_is != phase::dialing)
      out.due = std::min(out.due, next_try(host, needs, now));
  }
  return out;
}

bool host_watch::are_all_foreign() const {
  return std::ranges::contains(all_, phase::foreign, &host_state::now_is)
      && std::ranges::none_of(all_, [](const host_state& each) { return each.trouble.empty(); });
}

std::string host_watch::describe() const {
  std::string words;
  for (const auto& each : all_) {
    const bool replies = each.now_is == phase::serving && !each.is_silent;
    words += (words.empty() ? "" : "; ") + each.address + ": ";
    if (replies)
      words += each.has_leader ? "it knows a leader" : "it knows no leader";
    else
      words += each.trouble.empty() ? "it does not reply" : each.trouble;
  }
  return words;
}

} // namespace troupe
