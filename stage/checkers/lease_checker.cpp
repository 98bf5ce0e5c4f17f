#include "stage/checkers/lease_checker.hpp"

#include "messages/text.hpp"

namespace troupe {

// A duplicate arrives later, so the first arrival gives the earliest end of a promise.
void lease_checker::arrives(const peer_message& message, instant now) {
  if (const auto* request = std::get_if<append_entries>(&message); request && request->times.lease > duration::zero())
    requested_at_.try_emplace({request->about.to, request->incarnation, request->number}, now);
}

std::optional<std::string> lease_checker::leaves(const peer_message& message, instant now) {
  const auto sender = about(message).from;
  auto& until = promised_until_[sender];
  std::string deed;
  if (const auto* reply = std::get_if<append_reply>(&message)) {
    if (const auto asked = requested_at_.extract({sender, reply->incarnation, reply->number});
        asked && reply->times.lease > duration::zero())
      until = std::max(until, asked.mapped() + reply->times.lease);
  } else if (const auto* request = std::get_if<request_vote>(&message)) {
    if (request->transfer)
      transfers_.emplace(sender, request->round);
    else
      deed = "stands";
  } else if (const auto* vote = std::get_if<vote_reply>(&message)) {
    if (vote->granted && !transfers_.contains({vote->about.to, vote->round}))
      deed = vote->pre_vote ? "grants a pre-vote" : "grants a vote";
  }
  if (deed.empty() || now >= until)
    return std::nullopt;
  return "node " + text(sender) + ' ' + deed + ", " + std::to_string((until - now) / std::chrono::microseconds{1})
      + " us before the end of a read lease that it has promised (I28)";
}

} // namespace troupe
