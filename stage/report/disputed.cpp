#include "stage/report/disputed.hpp"

#include <charconv>
#include <string_view>
#include <tuple>

namespace troupe {

namespace {

using kind = trace_event::kind;
void collect(std::set<std::uint64_t>& into, std::string_view words, std::string_view name) {
  for (auto at = words.find(name); at != words.npos; at = words.find(name, at + name.size()))
    if (std::uint64_t found = 0;
        std::from_chars(words.data() + at + name.size(), words.data() + words.size(), found).ec == std::errc{})
      into.insert(found);
}

std::string listed(const std::set<std::uint64_t>& all, const std::string& one, const std::string& many) {
  std::string out;
  for (const auto each : all)
    out += (out.empty() ? (all.size() == 1 ? one : many) + " " : ", ") + std::to_string(each);
  return out;
}

/// What a message says about an entry.
enum class claim { holds, commits };

class finder {
public:
  finder(disputed& about, const std::vector<trace_event>& trace, const reading& read,
         const std::vector<story_line>& lines)
      : about_{about}, trace_{trace}, read_{read}, lines_{lines} {}

  std::vector<std::size_t> find() {
    complete();
    std::vector<std::size_t> found;
    for (std::size_t i = 0; i < lines_.size(); ++i)
      if (is_about(lines_[i]) || (!found.empty() && is_turn_of_events(trace_[lines_[i].event])))
        found.push_back(i);
    return found;
  }

private:
  /// Who applies an entry says which operation it is of, and the other way round.
  void complete() {
    const auto named = about_;
    for (const auto& event : trace_) {
      if (event.what != kind::applies || event.operation == 0)
        continue;
      if (named.entries.contains(event.applied.value()) || named.operations.contains(event.operation)) {
        about_.entries.insert(event.applied.value());
        about_.operations.insert(event.operation);
      }
    }
  }

  [[nodiscard]] static bool is_turn_of_events(const trace_event& event) {
    return event.what == kind::rises || event.what == kind::crashes || event.what == kind::starts
        || event.what == kind::strikes;
  }

  [[nodiscard]] bool is_about(const story_line& line) {
    const auto& event = trace_[line.event];
    if (!line.messages.empty()) {
      bool is = false;
      for (const auto of : line.messages)
        is |= is_about(read_.passages[of]);
      return is && !line.is_heartbeats;
    }
    if (event.cut_from && about_.entries.lower_bound(event.cut_from->value()) != about_.entries.end())
      return true;
    switch (event.what) {
    case kind::applies: return about_.entries.contains(event.applied.value());
    case kind::asks:
    case kind::tells: return event.operation != 0 && about_.operations.contains(event.operation);
    case kind::writes:
    case kind::rises: return about_.terms.contains(event.term.value());
    default: return false;
    }
  }

  [[nodiscard]] bool is_about(const passage& message) {
    if (message.about == topic::votes && about_.terms.contains(message.term.value()))
      return true;
    const auto& says = message.content;
    const bool is_append = says.kind == message_kind::append;
    const bool covers_prefix = says.kind == message_kind::append_accepted || says.kind == message_kind::snapshot
        || says.kind == message_kind::snapshot_installed;
    bool is = false;
    for (const auto entry : about_.entries) {
      if (is_append ? says.index < entry && entry <= says.index + says.entries : covers_prefix && entry <= says.index)
        is |= is_news(claim::holds, message, entry);
      if (is_append && entry <= says.commit)
        is |= is_news(claim::commits, message, entry);
    }
    return is;
  }

  /// The first of its kind from this sender to this receiver in this term; and, if that one was lost, the first heard.
  [[nodiscard]] bool is_news(claim what, const passage& message, std::uint64_t entry) {
    const auto key = std::tuple{what, message.content.kind, message.from, message.to, message.term, entry};
    if (heard_.contains(key))
      return false;
    if (!message.heard.empty())
      heard_.insert(key);
    return lost_.insert(key).second || !message.heard.empty();
  }

  disputed& about_;
  const std::vector<trace_event>& trace_;
  const reading& read_;
  const std::vector<story_line>& lines_;
  using utterance = std::tuple<claim, message_kind, peer_id, peer_id, term_number, std::uint64_t>;
  std::set<utterance> heard_;
  std::set<utterance> lost_;
};

} // namespace

std::string disputed::in_words() const {
  std::string out;
  for (const auto& part : {listed(entries, "entry", "entries"), listed(operations, "operation", "operations"),
                           listed(terms, "term", "terms")})
    if (!part.empty())
      out += (out.empty() ? "" : ", ") + part;
  return out;
}

disputed find_disputed(const std::string& violation, const std::vector<std::string>& details) {
  disputed about;
  auto all = details;
  all.push_back(violation);
  for (const auto& words : all) {
    collect(about.entries, words, "entry ");
    for (const std::string_view what : {"operation ", "command ", "query "})
      collect(about.operations, words, what);
  }
  if (about.entries.empty() && about.operations.empty())
    for (const std::string_view what : {"term ", "round "})
      collect(about.terms, violation, what);
  return about;
}

std::vector<std::size_t> lines_about(disputed& about, const std::vector<trace_event>& trace, const reading& read,
                                     const std::vector<story_line>& lines) {
  return finder{about, trace, read, lines}.find();
}

} // namespace troupe
