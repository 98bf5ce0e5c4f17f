#include "app/node/channel_hub.hpp"

#include "app/protocol/reply.hpp"

#include <utility>

namespace troupe::resp {

namespace {

/// The work for one change of an index, in the units of `time_slice`.
constexpr std::size_t change_work = 4 * time_slice::least_work;

constexpr std::string_view missed_by_snapshot =
    "CLUSTERDOWN this node has installed a snapshot, and may have missed messages; subscribe again";
constexpr std::string_view dropped_by_cluster =
    "CLUSTERDOWN this node was silent for too long, and the cluster has dropped its subscriptions; subscribe again";
constexpr std::string_view too_many_messages =
    "BUSY messages were published faster than this node could deliver them (--max-output); subscribe again";

std::size_t bytes_of_change(std::string_view change) {
  return subscription_bytes(static_cast<channel_kind>(change[1]), change.substr(2));
}

} // namespace

// -- input -----------------------------------------------------------------------------------------------------------

void channel_hub::reserve(std::uint64_t client, std::size_t bytes) {
  reserved_[client] += bytes;
  reserved_bytes_ += bytes;
}

void channel_hub::release(std::uint64_t client) {
  if (const auto found = reserved_.extract(client))
    reserved_bytes_ -= found.mapped();
}

void channel_hub::submit(std::uint64_t client, subscription_changes changes) {
  release(client);
  if (ending_.contains(client))
    return;
  members_.insert(client);
  for (const auto& each : changes.all)
    bytes_ += each.front() == '+' ? bytes_of_change(each) : 0;
  if (changes.needs_log)
    return log_.add({client, std::move(changes.all)});
  ready_.push_back({client, std::move(changes.all)});
  has_work_ = true;
}

void channel_hub::leave(std::uint64_t client, subscriptions& its) {
  if (!its.empty() || its.has_changes()) {
    its.remove_all();
    submit(client, its.take_changes());
  }
}

void channel_hub::receive(std::shared_ptr<const kv::message_feed> feed, std::size_t most_waiting_bytes,
                          bool is_of_other_masters) {
  if (waiting_bytes_ > most_waiting_bytes) {
    end_all(too_many_messages);
    feeds_.clear();
    next_item_ = waiting_bytes_ = 0;
  }
  if (members_.empty() && log_.is_idle())
    return;
  waiting_bytes_ += feed->bytes;
  feeds_.push_back({std::move(feed), is_of_other_masters});
  has_work_ = true;
}

void channel_hub::end_all(std::string_view error) {
  if (ending_.empty())
    ending_.swap(members_);
  ending_.merge(members_);
  ending_error_ = error;
  log_.clear();
  ready_.clear();
  next_change_ = bytes_ = 0;
  fan_out_.reset();
  for (auto* each : {&channels_, &patterns_, &sharded_})
    if (!each->empty())
      unused_.push_back(std::exchange(*each, {}));
  has_work_ = true;
}

/// No message is missed while no subscription is confirmed. So a node that catches up keeps its waiting clients.
void channel_hub::note_gap(std::string_view error) {
  if (log_.has_subscriptions())
    end_all(error);
  else
    log_.rewind();
}

channel_hub::index& channel_hub::index_of(channel_kind kind) {
  return kind == channel_kind::plain ? channels_ : kind == channel_kind::pattern ? patterns_ : sharded_;
}

std::size_t channel_hub::names(channel_kind kind) const {
  return (kind == channel_kind::plain ? channels_ : kind == channel_kind::pattern ? patterns_ : sharded_).size();
}

std::set<std::uint64_t> channel_hub::event_subscribers() const {
  std::set<std::uint64_t> all;
  for (const std::string_view prefix : {"__keyspace@", "__keyevent@"}) {
    for (auto at = channels_.lower_bound(prefix); at != channels_.end() && at->first.starts_with(prefix); ++at)
      all.insert(at->second.clients.begin(), at->second.clients.end());
    for (const auto& [name, these] : patterns_)
      if (prefix.starts_with(std::string_view{name}.substr(0, std::min(name.find_first_of("*?[\\"), prefix.size()))))
        all.insert(these.clients.begin(), these.clients.end());
  }
  return all;
}

// -- work ------------------------------------------------------------------------------------------------------------

void channel_hub::work(clients& to, const time_slice& slice) {
  do {
    for (std::size_t done = 0; has_work_ && done < time_slice::quantum;)
      done += step(to);
  } while (has_work_ && !slice.is_late());
}

std::size_t channel_hub::step(clients& to) {
  if (!ending_.empty()) {
    const auto client = *ending_.begin();
    release(client);
    to.end(client, ending_error_);
    ending_.erase(client);
    return time_slice::quantum / 4;
  }
  if (!ready_.empty() && !fan_out_)
    return apply_change(to);
  if (!feeds_.empty())
    return read_feed(to);
  if (unused_.empty())
    has_work_ = false;
  else if (unused_.front().empty())
    unused_.pop_front();
  else
    unused_.front().erase(unused_.front().begin());
  return change_work;
}

std::size_t channel_hub::apply_change(clients& to) {
  const auto client = ready_.front().client;
  if (next_change_ == ready_.front().changes.size()) {
    ready_.pop_front();
    next_change_ = 0;
    if (!to.confirm(client))
      members_.erase(client);
    return change_work;
  }
  const auto change = std::exchange(ready_.front().changes[next_change_++], {});
  if (change[0] == '=')
    return change_work;
  const auto kind = static_cast<channel_kind>(change[1]);
  auto& names = index_of(kind);
  const auto at = names.try_emplace(change.substr(2)).first;
  auto& [subscribers, pattern] = at->second;
  if (change[0] == '+') {
    subscribers.insert(client);
  } else {
    subscribers.erase(client);
    bytes_ -= bytes_of_change(change);
  }
  if (subscribers.empty())
    names.erase(at);
  else if (kind == channel_kind::pattern && !pattern)
    pattern = std::make_unique<commands::glob>(at->first);
  return change_work + change.size();
}

std::size_t channel_hub::read_feed(clients& to) {
  const auto& item = feeds_.front().feed->items[next_item_];
  if (const auto* message = std::get_if<kv::message_feed::message>(&item))
    return deliver(to, *message);
  if (const auto* marker = std::get_if<kv::message_feed::marker>(&item))
    log_.confirm(marker->entry, ready_);
  else if (const auto* dropped = std::get_if<kv::message_feed::dropped>(&item); dropped == nullptr)
    note_gap(missed_by_snapshot);
  else if (log_.is_own(dropped->last))
    note_gap(dropped_by_cluster);
  pass_item();
  return time_slice::least_work;
}

// As in Redis, the channel's subscribers come before those of patterns.
std::size_t channel_hub::deliver(clients& to, const kv::message_feed::message& message) {
  const auto kind = static_cast<channel_kind>(message.key.front());
  const auto channel = std::string_view{message.key}.substr(1);
  const auto begin = [this](const receivers& these, std::string_view head) {
    fan_out_->next_client = these.clients.begin();
    fan_out_->end_of_clients = these.clients.end();
    fan_out_->head = head;
  };
  if (!fan_out_) {
    const bool is_sharded = kind == channel_kind::sharded;
    fan_out_ = fan_out{is_sharded ? patterns_.end() : patterns_.begin()};
    if (const auto found = index_of(kind).find(channel); found != index_of(kind).end())
      begin(found->second, is_sharded ? "3\r\n$8\r\nsmessage\r\n" : "3\r\n$7\r\nmessage\r\n");
    return time_slice::least_work + channel.size();
  }
  auto& state = *fan_out_;
  if (state.next_client != state.end_of_clients) {
    if (const auto client = *state.next_client++; !feeds_.front().is_of_other_masters || !to.is_at_cluster_port(client))
      to.deliver(client, state.head, message.body);
    return time_slice::least_work + state.head.size() + std::min(message.body.size(), time_slice::quantum / 8);
  }
  if (state.next_pattern == patterns_.end()) {
    fan_out_.reset();
    pass_item();
    return 1;
  }
  const auto& [name, these] = *state.next_pattern++;
  if (these.pattern->matches(channel)) {
    begin(these, "4\r\n$8\r\npmessage\r\n");
    reply::append_bulk(state.head, name);
  }
  return time_slice::least_work + these.pattern->work_for(channel.size());
}

void channel_hub::pass_item() {
  if (++next_item_ < feeds_.front().feed->items.size())
    return;
  waiting_bytes_ -= feeds_.front().feed->bytes;
  feeds_.pop_front();
  next_item_ = 0;
}

} // namespace troupe::resp
