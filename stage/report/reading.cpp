#include "stage/report/reading.hpp"

#include "actors/support/characters.hpp"

#include <algorithm>
#include <cstdio>
#include <set>
#include <tuple>
#include <utility>

namespace troupe {

namespace {

using kind = trace_event::kind;

topic topic_of(message_kind what) {
  switch (what) {
  case message_kind::append:
  case message_kind::append_accepted:
  case message_kind::append_refused: return topic::entries;
  case message_kind::pre_vote:
  case message_kind::vote:
  case message_kind::timeout_now: return topic::votes;
  case message_kind::snapshot:
  case message_kind::snapshot_progress:
  case message_kind::snapshot_installed: return topic::snapshots;
  case message_kind::forward: return topic::forwards;
  case message_kind::other: break;
  }
  return topic::others;
}

bool speaks_as_leader(message_kind what) {
  return what == message_kind::append || what == message_kind::snapshot || what == message_kind::timeout_now;
}

class reader {
public:
  explicit reader(const std::vector<trace_event>& trace) : trace_{trace} {}

  reading read() {
    result_.passage_of.assign(trace_.size(), no_event);
    for (event_number i = 0; i < trace_.size(); ++i)
      step(i);
    find_heartbeats();
    nodes_.erase(nobody);
    result_.nodes.assign(nodes_.begin(), nodes_.end());
    return std::move(result_);
  }

private:
  /// The messages of one leadership to one follower, and the answers.
  using stream = std::tuple<peer_id, peer_id, term_number>;

  struct said {
    std::uint64_t commit = 0;
    std::uint64_t next = 0; ///< What the follower would have, had it heard all so far.
  };

  void step(event_number i);
  void take_end(event_number i);
  void take_sending(event_number i);
  void know_term(peer_id node, event_number at, term_number term);
  void end_leadership(peer_id node, event_number at);
  void find_answer(std::size_t passage_number);
  void find_heartbeats();
  bool is_old_news(const passage& request);
  bool is_old_news_answer(const passage& answer);

  const std::vector<trace_event>& trace_;
  reading result_;
  std::set<peer_id> nodes_;
  std::map<std::uint64_t, std::size_t> open_;
  std::map<std::uint64_t, event_number> asked_;
  std::map<peer_id, term_number> known_;
  std::map<peer_id, std::size_t> leading_;
  std::map<peer_id, std::size_t> living_;
  std::map<std::tuple<peer_id, peer_id, std::uint64_t>, std::size_t> requests_; ///< By way and number.
  std::map<stream, said> said_;
  std::map<stream, std::uint64_t> acknowledged_;
  std::set<std::size_t> late_; ///< Passages heard by somebody who was in a higher term.
};

void reader::step(event_number i) {
  const auto& event = trace_[i];
  nodes_.insert(event.node);
  nodes_.insert(event.other);
  switch (event.what) {
  case kind::sends:
  case kind::hears:
  case kind::loses: take_end(i); break;
  case kind::asks:
    if (event.message != 0)
      asked_.insert_or_assign(event.message, i);
    break;
  case kind::tells:
    if (const auto asked = asked_.find(event.message); asked != asked_.end())
      result_.questions.emplace(i, asked->second);
    break;
  case kind::starts:
    living_[event.node] = result_.lives.size();
    result_.lives.push_back({event.node, i, no_event});
    know_term(event.node, i, event.term);
    break;
  case kind::crashes:
    if (!living_.contains(event.node)) {
      living_[event.node] = result_.lives.size();
      result_.lives.push_back({event.node, no_event, no_event});
    }
    result_.lives[living_[event.node]].ends = i;
    living_.erase(event.node);
    end_leadership(event.node, i);
    break;
  case kind::rises:
    know_term(event.node, i, event.term);
    end_leadership(event.node, i);
    leading_[event.node] = result_.leaderships.size();
    result_.leaderships.push_back({event.node, event.term, i, i, no_event});
    break;
  case kind::breaks: result_.violation = i; break;
  default: break;
  }
}

void reader::take_end(event_number i) {
  const auto& event = trace_[i];
  // The end of a message is its receiver's event, its loss its sender's.
  const auto hears = event.what == kind::hears;
  const auto from = hears ? event.other : event.node;
  const auto to = hears ? event.node : event.other;
  auto words = printable(event.words);
  const auto open = event.message == 0 ? open_.end() : open_.find(event.message);
  auto at = open == open_.end() || event.what == kind::sends ? result_.passages.size() : open->second;
  if (at == result_.passages.size()) {
    passage fresh;
    fresh.about = topic_of(event.content.kind);
    fresh.content = event.content;
    fresh.from = from;
    fresh.to = to;
    fresh.term = event.term;
    fresh.words = words;
    result_.passages.push_back(std::move(fresh));
    if (event.message != 0)
      open_.insert_or_assign(event.message, at);
  }
  result_.passage_of[i] = at;
  auto& of = result_.passages[at];
  if (event.what == kind::sends)
    return take_sending(i);
  if (words == of.words)
    words.clear();
  (hears ? of.heard : of.lost).push_back({i, std::move(words)});
  if (hears && known_[of.to] > of.term)
    late_.insert(at);
}

void reader::take_sending(event_number i) {
  auto& of = result_.passages[result_.passage_of[i]];
  of.sent = i;
  if (of.content.kind != message_kind::pre_vote) // A pre-vote names a term that its sender may never reach.
    know_term(of.from, i, of.term);
  if (const auto leads = leading_.find(of.from); leads != leading_.end() && speaks_as_leader(of.content.kind))
    if (auto& leadership = result_.leaderships[leads->second]; leadership.term == of.term)
      leadership.last_sign = i;
  find_answer(result_.passage_of[i]);
}

void reader::know_term(peer_id node, event_number at, term_number term) {
  auto& known = known_[node];
  if (term <= known)
    return;
  known = term;
  result_.terms.push_back({node, at, term});
  end_leadership(node, at);
}

void reader::end_leadership(peer_id node, event_number at) {
  const auto leads = leading_.find(node);
  if (leads == leading_.end())
    return;
  result_.leaderships[leads->second].ends = at;
  leading_.erase(leads);
}

void reader::find_answer(std::size_t passage_number) {
  auto& now = result_.passages[passage_number];
  if (now.about != topic::entries)
    return;
  if (now.content.kind == message_kind::append) {
    requests_.insert_or_assign({now.from, now.to, now.content.request}, passage_number);
    return;
  }
  const auto request = requests_.find({now.to, now.from, now.content.request});
  if (request == requests_.end())
    return;
  now.answers = request->second;
  result_.passages[request->second].answer = passage_number;
  requests_.erase(request);
}

/// An AppendEntries without entries, from where the follower should be by now, with a commit index already told.
bool reader::is_old_news(const passage& request) {
  const auto& sent = request.content;
  const auto [at, is_first] = said_.try_emplace({request.from, request.to, request.term});
  auto& before = at->second;
  const auto old = !is_first && sent.entries == 0 && sent.commit == before.commit && sent.index == before.next;
  before = {sent.commit, sent.index + sent.entries};
  return old;
}

bool reader::is_old_news_answer(const passage& answer) {
  if (answer.content.kind != message_kind::append_accepted || answer.answers == no_event)
    return false;
  const auto [at, is_first] = acknowledged_.try_emplace({answer.from, answer.to, answer.term});
  const auto old = !is_first && answer.content.index <= at->second;
  at->second = std::max(at->second, answer.content.index);
  return old;
}

void reader::find_heartbeats() {
  std::vector<char> old(result_.passages.size());
  for (std::size_t i = 0; i < result_.passages.size(); ++i) {
    const auto& now = result_.passages[i];
    if (now.about == topic::entries && now.sent != no_event)
      old[i] =
          (now.content.kind == message_kind::append ? is_old_news(now) : is_old_news_answer(now)) && !late_.contains(i);
  }
  // A heartbeat whose answer is news is told too, and so is the answer to what is news.
  for (std::size_t i = 0; i < result_.passages.size(); ++i) {
    const auto& now = result_.passages[i];
    const auto partner = now.answer != no_event ? now.answer : now.answers;
    if (old[i] && (partner == no_event || old[partner]))
      result_.passages[i].about = topic::heartbeats;
  }
}

bool is_fit(char32_t c) {
  const auto within = [c](char32_t first, char32_t last) { return c >= first && c <= last; };
  return !within(0, 0x1f) && !within(0x7f, 0x9f) && c != 0xad && c != 0x61c && !within(0x200b, 0x200f)
      && !within(0x2028, 0x202e) && !within(0x2060, 0x206f) && c != 0xfeff && !within(0xfff9, 0xfffb) && c != 0xfffe
      && c != 0xffff;
}

} // namespace

reading read(const std::vector<trace_event>& trace) {
  return reader{trace}.read();
}

std::string printable(std::string_view words) {
  std::string out;
  out.reserve(words.size());
  while (!words.empty()) {
    const auto [bytes, code] = first_character(words);
    words.remove_prefix(bytes.size());
    if (code && is_fit(*code))
      out += bytes;
    else if (char escape[16]; code && bytes.size() > 1)
      out.append(escape, static_cast<std::size_t>(std::snprintf(escape, sizeof escape, "\\u{%04x}", unsigned{*code})));
    else
      out += escape_controls(bytes);
  }
  return out;
}

std::string in_milliseconds(duration span) {
  const auto microseconds = std::chrono::round<std::chrono::microseconds>(span).count();
  const auto whole = std::abs(microseconds) / 1000;
  auto fraction = std::to_string(1000 + std::abs(microseconds) % 1000).substr(1);
  while (!fraction.empty() && fraction.back() == '0')
    fraction.pop_back();
  return (microseconds < 0 ? "-" : "") + std::to_string(whole) + (fraction.empty() ? "" : "." + fraction);
}

} // namespace troupe
