#include "stage/checkers/pair_read_checker.hpp"

#include "actors/peer/quorum.hpp"
#include "messages/forwards.hpp"
#include "messages/text.hpp"
#include "messages/wire.hpp"

#include <variant>

namespace troupe {

namespace {

/// Returns nothing unless the message requests a read index.
std::optional<term_number> term_of_index_request(const peer_message& message) {
  const auto* request = std::get_if<forward>(&message);
  const auto meaning = request != nullptr ? meaning_of(*request) : forwarded::meaning{};
  const auto* index = std::get_if<forwarded::index_request>(&meaning);
  return index != nullptr ? std::optional{index->term} : std::nullopt;
}

} // namespace

void pair_read_checker::arrives(const peer_message& message) {
  const auto& way = about(message);
  if (std::holds_alternative<append_reply>(message) || std::holds_alternative<snapshot_reply>(message))
    requests_.erase(way.to);
  else if (const auto term = term_of_index_request(message);
           term && !has_leases_ && relay_target(std::get<forward>(message)) == nobody)
    requests_[way.to][{way.from, std::get<forward>(message).number}] = *term;
}

std::optional<std::string> pair_read_checker::leaves(const peer_message& message) {
  const auto& way = about(message);
  if (const auto term = term_of_index_request(message); term && *term != term_number{}) {
    if (const auto vote = group_.disk_of(way.from)->vote(); vote.lost != 0 || vote.current_term < *term)
      return "Q8: node " + text(way.from) + " names term " + text(*term) + " for a read, but "
          + (vote.lost != 0 ? "its log is damaged" : "that term is not durable");
  } else if (const auto* reply = std::get_if<forward_reply>(&message)) {
    if (const auto asked = requests_[way.from].extract({way.to, reply->number}); asked && reply->refused == 0)
      return check_without_round(*reply, asked.mapped());
  }
  return std::nullopt;
}

std::optional<std::string> pair_read_checker::check_without_round(const forward_reply& reply, term_number named) const {
  const auto& way = reply.about;
  wire_reader in{reply.answers};
  const log_position entry{term_number{in.take<std::uint64_t>()}, log_index{in.take<std::uint64_t>()}};
  const auto voters = group_.committed_members_at(entry.index).ids();
  if (voters.incoming.size() == 1 || group_.members_of(way.from).ids().incoming.size() == 1)
    return std::nullopt; // A lone voter's round needs no message.
  const auto is_of_pair = [&](peer_id id) { return id == way.from || id == way.to; };
  std::string fault;
  if (named != entry.term)
    fault = "the request does not name its term " + text(entry.term);
  else if (entry.index <= group_.committed() && !is_quorum(voters, is_of_pair))
    fault = "the two are no quorum";
  else
    return std::nullopt;
  return "Q8: node " + text(way.from) + " confirms a read of node " + text(way.to) + " without a round, but " + fault;
}

} // namespace troupe
