#include "actors/connect/host_watch.hpp"

#include "messages/effects.hpp"

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <utility>

namespace troupe {

namespace {

constexpr std::chrono::milliseconds quickest_try{100};
/// A first request waits so long for other hosts, which may show another cluster.
constexpr std::chrono::milliseconds wait_for_witnesses{250};
/// An election takes less, and so does a restored cluster to show its id floor.
constexpr std::chrono::seconds settling_time{2};
/// So many connections in a row must show another cluster. One host in a load balancer's pool may be a restored copy.
constexpr unsigned enough_sightings = 8;
/// A request of a refused client waits so long for hosts that do not reply.
constexpr std::chrono::seconds wait_for_others{3};

duration patience_for(const host_watch::demand& needs) {
  return std::chrono::seconds{1 + std::min<std::size_t>(needs.sent_bytes >> 20, 9)};
}

/// As in the log event `founding_noted`.
std::string cluster_id_text(std::uint64_t id) {
  char text[17];
  std::snprintf(text, sizeof text, "%016llx", static_cast<unsigned long long>(id));
  return text;
}

} // namespace

host_watch::host_watch(const std::vector<std::string>& names, std::uint64_t seed)
    : redials_{quickest_try, std::chrono::milliseconds{500}, seed}, random_{seed} {
  for (const auto& each : names)
    names_.push_back({each});
}

// -- events ----------------------------------------------------------------------------------------------------------

// After a failed lookup the former addresses may still do. A host that its name has dropped serves until it fails.
void host_watch::note_addresses(std::size_t name, const std::expected<std::vector<std::string>, std::string>& found,
                                instant now) {
  names_.at(name) = {names_[name].text, false, true, now, found.error_or("")};
  if (!found)
    return;
  for (auto& each : all_)
    if (each.name == name && each.now_is == phase::down && !std::ranges::contains(*found, each.address))
      each.now_is = phase::gone;
  for (const auto& address : *found) {
    const auto is_it = [&](const host_state& each) {
      return each.now_is != phase::gone && each.name == name && each.address == address;
    };
    if (std::ranges::any_of(all_, is_it))
      continue;
    const auto free = std::ranges::find(all_, phase::gone, &host_state::now_is);
    (free != all_.end() ? *free : all_.emplace_back()) = {name, address};
  }
}

void host_watch::note_connected(std::size_t host, instant now) {
  auto& own = all_.at(host);
  redials_.reset();
  own = {.name = own.name,
         .address = own.address,
         .now_is = phase::connected,
         .cluster = own.cluster,
         .sightings = own.sightings,
         .dial_time = now - own.tried_at.value_or(now),
         .changed_at = now};
}

void host_watch::note_disconnected(std::size_t host, host_trouble why, instant now) {
  auto& own = all_.at(host);
  own.waits_for = own.now_is == phase::dialing ? redials_.after_failure() : duration{};
  own.now_is = phase::down;
  own.trouble = std::move(why);
  own.changed_at = now;
  own.pinged_at.reset();
}

void host_watch::note_status(std::size_t host, const host_status& status, instant now) {
  auto& own = all_.at(host);
  if (status.cluster.id != own.cluster.id)
    own.sightings = 1;
  else if (own.now_is != phase::serving)
    ++own.sightings;
  own.now_is = phase::serving;
  own.cluster = status.cluster;
  if (std::exchange(own.has_leader, status.has_leader) != status.has_leader)
    own.changed_at = now;
  if (status.cluster.id != 0 && !first_shown_at_)
    first_shown_at_ = now;
  if (is_own(host)) // A host that replays its log shows an older floor at first.
    own_.floor = std::max(own_.floor, status.cluster.floor);
}

void host_watch::note_life(std::size_t host, instant now) {
  all_.at(host).pinged_at.reset();
  all_[host].received_at = now;
}

// -- the cluster -----------------------------------------------------------------------------------------------------

std::optional<cluster_mark> host_watch::common_cluster() const {
  cluster_mark common;
  for (const auto& each : all_) {
    if (shown_by(each) == 0)
      continue;
    if (common.id != 0 && common.id != each.cluster.id)
      return std::nullopt;
    common = {each.cluster.id, std::max(common.floor, each.cluster.floor)};
  }
  return common;
}

// Two hosts that agree suffice, unless more than two others may yet reply.
bool host_watch::has_enough_witnesses() const {
  const auto shown = std::ranges::count_if(all_, [](const host_state& each) { return shown_by(each) != 0; });
  const auto awaited =
      std::ranges::count_if(names_, [](const name_state& each) { return !each.looked_up_at; })
      + std::ranges::count_if(all_, [](const host_state& each) {
          return each.now_is != phase::gone && each.now_is != phase::serving && each.trouble.words.empty();
        });
  return awaited == 0 || (shown >= 2 && shown >= awaited);
}

// An address that shows nothing may still lead to the former cluster.
bool host_watch::choose_cluster(bool has_requests, instant now) {
  const auto common = common_cluster();
  if (!common || common->id == 0 || common->id == own_.id)
    return false;
  if (own_.id == 0) {
    if (has_requests && (has_enough_witnesses() || now - first_shown_at_.value_or(now) >= wait_for_witnesses))
      own_ = *common;
    return false;
  }
  for (std::size_t name = 0; name < names_.size(); ++name) {
    const auto shows_it = [name](const host_state& each) {
      return each.name == name && shown_by(each) != 0 && each.sightings >= enough_sightings;
    };
    if (std::ranges::none_of(all_, shows_it))
      return false;
  }
  if (common->floor <= own_.floor)
    return false;
  own_ = *common;
  return true;
}

// A host that is out of reach may be restarting. So another host's refusal alone ends no request of a served handle.
bool host_watch::refuses(instant since, instant now) const {
  if (own_.id == 0 && !common_cluster())
    return true;
  const auto has_failed = [since](const host_state& each) {
    return each.now_is != phase::gone && !each.trouble.words.empty() && each.changed_at >= since;
  };
  const bool is_client_refused = std::ranges::any_of(all_, [&](const host_state& each) {
    return has_failed(each) && each.trouble.what == host_trouble::kind::refuses_client;
  });
  const bool awaits_dials = !is_client_refused || now - since < wait_for_others;
  std::size_t refusing_names = 0;
  for (std::size_t name = 0; name < names_.size(); ++name) {
    if (awaits_dials && names_[name].is_looking_up && names_[name].looked_up_at.value_or(instant{}) < since)
      return false;
    bool is_refusing = false;
    for (const auto& each : all_) {
      if (each.name != name || each.now_is == phase::gone)
        continue;
      if (is_foreign(each) && each.has_leader && now - each.changed_at >= settling_time)
        is_refusing = true;
      else if (each.now_is >= phase::connected || (awaits_dials && !has_failed(each)))
        return false;
      is_refusing = is_refusing || (has_failed(each) && each.trouble.what != host_trouble::kind::out_of_reach);
    }
    refusing_names += is_refusing ? 1 : 0;
  }
  return refusing_names == names_.size() || is_client_refused || (refusing_names > 0 && own_.id == 0);
}

// -- timing ----------------------------------------------------------------------------------------------------------

// A wrong guess only costs a resend: the replies of a host that seemed silent still count.
void host_watch::choose(const demand& needs, instant now) {
  for (auto& each : all_)
    each.is_silent = each.pinged_at && now - *each.pinged_at > patience_for(needs);
  const auto first = last_ + (std::exchange(is_moving_on_, false) ? 1 : 0);
  has_choice_ = false;
  for (std::size_t tried = 0; tried < all_.size() && !has_choice_; ++tried) {
    const auto host = (first + tried) % all_.size();
    has_choice_ = is_own(host) && all_[host].has_leader && !all_[host].is_silent;
    last_ = has_choice_ ? host : last_;
  }
}

// Behind a load balancer, another connection may reach a host of the handle's cluster that knows the leader.
instant host_watch::closes_at(const host_state& host, const demand& needs) const {
  if (host.now_is == phase::dialing)
    return host.tried_at.value_or(instant{}) + host.waits_for;
  const auto in_silence =
      host.pinged_at ? *host.pinged_at + patience_for(needs) + closes_after + host.dial_time : instant::max();
  const bool wants_leader = needs.has_requests || (needs.has_monitors && own_.id != 0);
  if (!wants_leader || has_choice_ || host.now_is != phase::serving || host.pinged_at)
    return in_silence;
  const auto lasted = host.received_at - host.changed_at;
  const bool is_useless = is_foreign(host) ? host.sightings < enough_sightings || lasted >= dial_deadline
                                           : !host.has_leader && lasted >= settling_time;
  return is_useless ? instant{} : instant::max();
}

// Even an idle handle pings, so that neither its hosts nor a firewall forget its connections.
instant host_watch::next_try(std::optional<instant> tried_at, const demand& needs, instant now) const {
  if (!tried_at)
    return now;
  if (!needs.has_requests)
    return *tried_at + (needs.has_monitors ? signs_of_life::interval : idle_ping_interval);
  return *tried_at + (has_choice_ ? duration{signs_of_life::interval} : quickest_try);
}

instant host_watch::next_try(std::size_t host, const demand& needs, instant now) const {
  const auto& own = all_[host];
  const auto usual = next_try(own.tried_at, needs, now);
  if (own.tried_at && own.now_is == phase::down)
    return std::max(usual, *own.tried_at + own.waits_for);
  if (!own.tried_at || !needs.has_requests || chosen() != host)
    return usual;
  return std::min(usual, std::max(*own.tried_at, own.received_at) + std::chrono::milliseconds{250});
}

host_watch::output host_watch::step(const demand& needs, instant now) {
  output out;
  choose(needs, now);
  const auto look_up = [&](std::size_t name) {
    if (!std::exchange(names_[name].is_looking_up, true))
      out.lookups.push_back(name);
  };
  for (std::size_t name = 0; name < names_.size(); ++name) {
    if (names_[name].is_looking_up || std::ranges::contains(all_, name, &host_state::name))
      continue;
    const auto due = next_try(names_[name].looked_up_at, needs, now);
    due <= now ? look_up(name) : void(out.due = std::min(out.due, due));
  }
  for (std::size_t host = 0; host < all_.size(); ++host) {
    auto& own = all_[host];
    if (own.now_is == phase::gone)
      continue;
    if (closes_at(own, needs) <= now) {
      const bool is_silent = own.now_is == phase::dialing || own.pinged_at;
      note_disconnected(host, {.words = is_silent ? "it does not reply" : describe(own)}, now);
      out.closes.push_back(host);
    }
    if (own.now_is != phase::dialing && next_try(host, needs, now) <= now) {
      if (own.now_is != phase::down) {
        own.tried_at = now;
        own.pinged_at = own.pinged_at.value_or(now);
        out.pings.push_back(host);
      } else if (names_[own.name].is_fresh) {
        own.tried_at = now;
        own.now_is = phase::dialing;
        own.waits_for = dial_deadline + std::chrono::milliseconds{random_() % 5000};
        out.dials.emplace_back(host, own.address);
      } else {
        look_up(own.name);
        continue;
      }
    }
    const auto tries_at = own.now_is != phase::dialing ? next_try(host, needs, now) : instant::max();
    out.due = std::min({out.due, tries_at, closes_at(own, needs)});
  }
  for (auto& each : names_)
    each.is_fresh = false;
  return out;
}

// -- errors ----------------------------------------------------------------------------------------------------------

std::string host_watch::describe(const host_state& host) const {
  if (host.now_is != phase::serving || host.is_silent)
    return host.trouble.words.empty() ? "it does not reply" : host.trouble.words;
  if (host.cluster.id == 0)
    return "it knows no leader, and its cluster is not founded yet";
  if (is_foreign(host))
    return "it is in the cluster " + cluster_id_text(host.cluster.id) + ", but this handle keeps to the cluster "
        + cluster_id_text(own_.id) + ". Correct the address, start all restored hosts, or make a new handle";
  if (own_.id == 0 && !common_cluster())
    return "it is in the cluster " + cluster_id_text(host.cluster.id);
  return host.has_leader ? "it knows a leader" : "it knows no leader";
}

std::string host_watch::describe() const {
  std::string words;
  const auto add = [&words](const std::string& about, const std::string& trouble) {
    words += (words.empty() ? "" : "; ") + about + ": " + trouble;
  };
  for (std::size_t name = 0; name < names_.size(); ++name) {
    const auto& own = names_[name];
    if (!own.trouble.empty() || !own.looked_up_at)
      add(own.text, own.looked_up_at ? own.trouble : "its lookup has not ended");
    for (const auto& each : all_)
      if (each.name == name && each.now_is != phase::gone)
        add(each.address == own.text ? own.text : own.text + " at " + each.address, describe(each));
  }
  return own_.id != 0 || common_cluster() ? words : "Name the hosts of only one cluster. " + words;
}

} // namespace troupe
