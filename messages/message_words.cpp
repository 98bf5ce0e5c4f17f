#include "messages/message_words.hpp"

#include "messages/text.hpp"

namespace troupe {

namespace {

std::string in_term(std::uint64_t request) {
  return text(request % request_numbers_per_term);
}

std::string words(const request_vote& m) {
  return std::string{m.pre_vote ? "would you vote" : "vote for me"} + " round=" + text(m.round % 10000)
      + " last=" + text(m.last_log);
}

std::string words(const vote_reply& m) {
  return std::string{m.pre_vote ? "I would" : "I do"} + (m.granted ? "" : " not") + " round=" + text(m.round % 10000);
}

std::string words(const append_entries& m) {
  std::uint64_t entries = 0;
  for (const auto& batch : m.batches)
    entries += batch.count();
  return "append #" + in_term(m.number) + " after " + text(m.previous) + " +" + text(entries)
      + " commit=" + text(m.commit);
}

std::string words(const append_reply& m) {
  if (m.success)
    return "appended #" + in_term(m.number) + " match=" + text(m.match);
  return "refused #" + in_term(m.number) + " last=" + text(m.last) + " conflict=" + text(m.conflict);
}

std::string words(const install_snapshot& m) {
  return "snapshot #" + in_term(m.number) + " of " + text(m.at) + " bytes " + text(m.offset) + "+" + text(m.bytes.size())
      + " of " + text(m.size_bytes);
}

std::string words(const snapshot_reply& m) {
  return (m.is_installed ? "installed #" : "have #") + in_term(m.number) + " of " + text(m.at) + " bytes "
      + text(m.received_bytes);
}

std::string words(const timeout_now&) {
  return "run for leader";
}

std::string words(const forward& m) {
  return "forward #" + text(m.number) + " x" + text(m.block.count);
}

std::string words(const forward_reply& m) {
  return "forwarded #" + text(m.number) + " refused=" + text(m.refused);
}

} // namespace

std::string describe(const peer_message& message) {
  const auto& [group, from, to, term] = about(message);
  return text(from) + ">" + text(to) + " term=" + text(term) + " "
      + std::visit([](const auto& m) { return words(m); }, message);
}

} // namespace troupe
