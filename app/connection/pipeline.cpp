#include "app/connection/pipeline.hpp"

#include "app/protocol/reply.hpp"
#include "app/protocol/resp3.hpp"
#include "app/store/shard_scripts.hpp"
#include "messages/mutant_names.hpp"

namespace troupe::resp {

void pipeline::reply_to(const client_request& request, std::string_view text) {
  timer_.count(request, text);
  reply(text);
}

void pipeline::reply_error(std::string_view text) {
  node_.statistics.error(text);
  reply(error_reply(text));
  close_if_cut_off(text);
}

/// A Sentinel client looks for the master only when its connection ends.
void pipeline::close_if_cut_off(std::string_view error) {
  if (error.starts_with("CLUSTERDOWN") && node_.sentinel.is_cut_off(node_.now) && !client_.has_chosen_reads
      && !client_.who.origin.is_cluster_client)
    client_.is_closing = true;
}

bool pipeline::admit(std::size_t bytes) {
  const bool has_room = submissions_.has_room(store_, bytes);
  if (!has_room) {
    node_.statistics.refused(hold_cause::node_queue);
    reply_error(gateway_busy_error(node_, store_));
  }
  return has_room;
}

reply_queue::slot& pipeline::reserve(const client_request& request, reply_queue::awaits what) {
  const auto mark = timer_.start(request, is_idle() ? nullptr : &replies_.at(replies_.first_sequence()).mark);
  auto& slot = replies_.reserve();
  slot.what = what;
  slot.is_muted = client_.gets_no_reply();
  slot.mark = mark;
  return slot;
}

/// An entry names its author, so that the node's replica reports when it executes that entry.
void pipeline::track(const client_request& request, bool is_query, std::string& content, std::size_t from) {
  const auto number =
      client_.caching->submit(replies_.next_sequence(), request.row, request.arguments, is_query, node_.level);
  if (!is_query)
    sign(content, from, number);
}

/// Inserts the author into the entry that begins at `from`, behind what a shard takes off first.
void pipeline::sign(std::string& content, std::size_t from, std::uint64_t number) const {
  if (number == 0)
    return;
  auto rest = std::string_view{content}.substr(from);
  static_cast<void>(commands::take_attachment(rest, false));
  rest.remove_prefix(rest.starts_with(kv::code_of_repeatable) ? 1 : 0);
  std::string author;
  commands::append_author(author, {node_.home, client_.who.id, number});
  content.insert(content.size() - rest.size(), author);
}

void pipeline::resubmit(std::uint64_t sequence, std::string_view entry) {
  auto& slot = replies_.at(sequence);
  std::string head;
  // No later operation of the client is under way behind its only query.
  slot.is_slow_read = slot.is_slow_read && queries_ == 1 && takes_repeatable(slot.store);
  if (slot.is_slow_read) {
    head += kv::code_of_repeatable;
    repeatable_.set(slot.store);
  }
  const auto number = client_.caching ? client_.caching->resubmit(sequence) : 0;
  const auto bytes = head.size() + entry.size() + (number != 0 ? commands::author_bytes : 0);
  submissions_.add(slot.store, operation::command, {client_.who.id, sequence}, bytes, slot.values * flow_.value_bytes(),
                   {}, [&](std::string& out) {
                     const auto from = out.size();
                     sign(out.append(head).append(entry), from, number);
                   });
  if (slot.what != reply_queue::awaits::query)
    return;
  slot.what = reply_queue::awaits::logged_read;
  note_logged();
}

void pipeline::note_logged() {
  --queries_;
  ++entries_;
  repeats_queries_ = queries_ > 0 && !TROUPE_MUTANT(reads_overtake_logged_read);
}

void pipeline::note_ended(operation way) {
  --(way == operation::query ? queries_ : entries_);
  if (repeats_queries_) [[unlikely]]
    repeats_queries_ = queries_ > 0;
}

void pipeline::note_values(std::size_t values, std::size_t bytes) {
  flow_.received(values, bytes / values);
  submissions_.learn_value_bytes(bytes / values);
}

// A split read's keys are tracked when it is submitted. An earlier write of the client would end that tracking.
bool pipeline::may_split(bool is_read) const {
  constexpr store_id any_shard = 0;
  return repeatable_.none() && !awaits_earlier(any_shard, is_read) && !(client_.caching && is_read && entries_ > 0);
}

std::optional<operation> pipeline::submit_split(std::uint64_t sequence, store_id shard, const operation_plan& plan,
                                                std::string_view content) {
  if (awaits_earlier(shard, plan.is_read))
    return std::nullopt;
  const auto way = way_of(plan);
  submit_part(sequence, shard, way, content, way == operation::query && !plan.needs_leader ? reads() : read_policy{},
              plan.values * flow_.value_bytes());
  note_submitted(shard, way, plan.values);
  return way;
}

void pipeline::resubmit_split(std::uint64_t sequence, store_id shard, std::size_t values, std::string_view entry) {
  submit_part(sequence, shard, operation::command, entry, {}, values * flow_.value_bytes());
  note_logged();
}

void pipeline::end_split(operation way, std::size_t values, std::size_t bytes) {
  note_ended(way);
  if (values > 0)
    note_values(values, bytes);
}

void pipeline::complete(std::uint64_t sequence, std::string_view reply, reply_queue::shared_parts shared) {
  using awaits = reply_queue::awaits;
  const auto& slot = replies_.at(sequence);
  TROUPE_ASSERT(slot.what != awaits::nothing, "a request gets one reply");
  if (slot.what != awaits::pending_command)
    note_ended(slot.what == awaits::query ? operation::query : operation::command);
  if (slot.is_slow_read && slot.store != root_store) [[unlikely]]
    repeatable_.reset(slot.store);
  if (slot.values > 0) {
    auto bytes = reply.size();
    for (const auto& each : shared)
      bytes += each.bytes.size();
    note_values(slot.values, bytes);
  }
  timer_.finish(slot.mark, reply);
  if (reply.starts_with('-')) [[unlikely]]
    close_if_cut_off(reply.substr(1));
  bool is_sent = false;
  if (slot.needs_resp3 && (reply.starts_with('*') || reply.starts_with("$-"))) { // Only nulls differ.
    std::string converted;
    append_as_resp3(converted, reply);
    is_sent = replies_.fill(sequence, converted, {});
  } else {
    is_sent = replies_.fill(sequence, reply, shared);
  }
  for (; is_sent; is_sent = replies_.send_next())
    if (client_.caching) [[unlikely]]
      send_invalidations();
  if (is_idle())
    timer_.clear();
}

void pipeline::push(std::string_view message, reply_queue::shared_parts shared) {
  if (!client_.is_closing || !is_idle())
    replies_.send(message, shared);
}

void pipeline::send_invalidations() {
  for (auto& each : client_.caching->order().take_due(replies_.first_sequence()))
    send_invalidation(std::move(each));
}

void pipeline::send_invalidation(std::string message) {
  auto& caching = *client_.caching;
  const auto redirect = caching.mode().redirect;
  if (redirect != 0 && redirect != client_.who.id) {
    const auto* target = node_.find_client(redirect);
    caching.is_broken = target == nullptr || target->is_closing;
    if (!caching.is_broken) {
      if (target->resp3)
        actions_.emplace_back(client_action::push{redirect, std::move(message)});
      else if (!target->subscribed.empty())
        actions_.emplace_back(client_action::push{redirect, as_channel_message(message)});
      return;
    }
  }
  if (client_.resp3)
    push(caching.is_broken ? broken_redirect_message(redirect) : message);
  else if (redirect == client_.who.id && !client_.subscribed.empty())
    push(as_channel_message(message));
}

} // namespace troupe::resp
