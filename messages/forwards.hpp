/// \file
/// The eight meanings of a `forward`, and the ranges of its numbers. Both are part of the wire format.
#pragma once

#include "messages/single_entry.hpp"
#include "messages/wire.hpp"
#include "troupe/raft_messages.hpp"

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <variant>

namespace troupe {

/// No group of a sharded node has this id.
inline constexpr group_id status_group{0xffffffff};

/// Views point into the block of the `forward`.
namespace forwarded {

/// No entry. A link makes it up while a large message comes in, so it never travels.
struct keep_alive {};
/// One entry for `status_group`: a frame of actors/shards/routing/status_exchange.hpp.
struct shard_status {
  std::string_view frame;
};
/// One entry of kind `configuration`: an encoded `change_request`.
struct change_of_members {
  std::string_view request;
};
/// A query of one entry of kind `no_op`. The leader replies with its term and the read index.
struct index_request {
  /// The sender's term after its reads arrived (docs/decisions/0046-follower-reads.md). 0: it names none.
  /// It is the entry's content.
  term_number term = {};
};
/// Such a query with `mark` as its content: see actors/shards/routing/progress_request.hpp.
struct progress_request {
  static constexpr std::string_view mark = "p";
};
/// A command of one entry of kind `no_op`, with content: see evaluation_report.hpp. It gets no reply.
struct about_evaluation {
  std::string_view content;
};
/// Such a command whose content begins with `mark`. The varints of `signs_of_life` follow. It gets no reply.
struct live_sessions {
  static constexpr char mark = 's';
  std::string_view ids;
};
/// Anything else: clients' commands or queries.
struct batch {
  bool is_numbered = false; ///< It begins with the header of a node session.
};

using meaning = std::variant<keep_alive, shard_status, change_of_members, index_request, progress_request,
                             about_evaluation, live_sessions, batch>;

} // namespace forwarded

[[nodiscard]] inline forwarded::meaning meaning_of(const forward& message) {
  if (message.block.count == 0)
    return forwarded::keep_alive{};
  const auto first = first_entry(message.block);
  if (first.kind == entry_kind::configuration)
    return forwarded::change_of_members{first.content};
  if (first.kind == entry_kind::no_op && message.what == operation::query) {
    if (first.content == forwarded::progress_request::mark)
      return forwarded::progress_request{};
    wire_reader in{first.content};
    const term_number term{in.take<std::uint64_t>()};
    return forwarded::index_request{in.complete() ? term : term_number{}};
  }
  if (first.kind == entry_kind::no_op && first.content.starts_with(forwarded::live_sessions::mark))
    return forwarded::live_sessions{first.content.substr(1)};
  if (first.kind == entry_kind::no_op && !first.content.empty())
    return forwarded::about_evaluation{first.content};
  if (first.kind == entry_kind::command && message.about.group == status_group)
    return forwarded::shard_status{first.content};
  return forwarded::batch{first.kind == entry_kind::session};
}

[[nodiscard]] inline forward make_forward(const envelope& about, forwarded::keep_alive) {
  return {about, 0, operation::command, {}};
}
[[nodiscard]] inline forward make_forward(peer_id from, peer_id to, forwarded::shard_status status) {
  return {{status_group, from, to, {}}, 0, operation::command, single_entry(entry_kind::command, status.frame)};
}
[[nodiscard]] inline forward make_forward(const envelope& about, std::uint64_t number,
                                          forwarded::change_of_members change) {
  return {about, number, operation::command, single_entry(entry_kind::configuration, change.request)};
}
[[nodiscard]] inline forward make_forward(const envelope& about, std::uint64_t number,
                                          forwarded::index_request request) {
  std::string content;
  if (request.term != term_number{})
    wire_writer{content}.put(request.term.value());
  return {about, number, operation::query, single_entry(entry_kind::no_op, content)};
}
[[nodiscard]] inline forward make_forward(const envelope& about, forwarded::about_evaluation news) {
  return {about, 0, operation::command, single_entry(entry_kind::no_op, news.content)};
}
[[nodiscard]] inline forward make_forward(const envelope& about, forwarded::live_sessions live) {
  const auto content = forwarded::live_sessions::mark + std::string{live.ids};
  return {about, 0, operation::command, single_entry(entry_kind::no_op, content)};
}

/// Returns the forward for `relay`, which passes it on to the leader. A forward has no term, so that field names it.
/// Only a node that has relayed the leader's reports gets one.
[[nodiscard]] inline forward through_relay(forward batch, peer_id relay) {
  batch.about.term = term_number{std::exchange(batch.about.to, relay).value()};
  return batch;
}
/// Returns the leader to which a data group's batch is to be relayed; `nobody` if it is for its receiver.
[[nodiscard]] inline peer_id relay_target(const forward& batch) {
  return peer_id{batch.about.term.value()};
}

/// Returns the reply that a link makes up while a large one comes in.
[[nodiscard]] inline forward_reply keep_alive_reply(const envelope& about) {
  return {about, 0, 0, 0, 0, {}, {}};
}
[[nodiscard]] inline bool is_keep_alive(const forward_reply& reply) {
  return reply.count == 0 && reply.refused == 0;
}

/// A reply has only its number to find who awaits it. So each kind of request has a range, far from the others.
/// A peer and a shard actor each count their batches from a random number, and derive their other ranges from that.
enum class number_range : std::uint64_t {
  index_requests = std::uint64_t{1} << 62,     ///< A peer's. Each mirrors the number of the batch that it is for.
  changes_of_members = std::uint64_t{2} << 62, ///< A peer's.
  node_session = std::uint64_t{3} << 62,       ///< A peer's.
  shard_control = std::uint64_t{1} << 62,      ///< A shard actor's: the controller's and the movers' requests.
  relayed = std::uint64_t{2} << 62,            ///< A shard actor's: the batches of other nodes.
};

/// Returns the counterpart of a batch's number in `range`, and the reverse.
[[nodiscard]] constexpr std::uint64_t mirrored(std::uint64_t number, number_range range) {
  return number ^ static_cast<std::uint64_t>(range);
}

} // namespace troupe
