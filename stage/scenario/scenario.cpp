// Reads the text of a scenario. How it is played: scenario_play.cpp.
#include "stage/scenario/scenario.hpp"

#include "stage/scenario/scenario_parts.hpp"

#include <algorithm>
#include <cctype>
#include <functional>
#include <set>
#include <tuple>
#include <utility>

namespace troupe {

namespace {

bool is_name(std::string_view word) {
  return !word.empty() && word.front() >= 'A' && word.front() <= 'Z'
      && std::all_of(word.begin(), word.end(), [](unsigned char c) { return std::isalnum(c) || c == '-'; });
}

class scenario_reader {
public:
  explicit scenario_reader(std::string name) { story_.name = std::move(name); }

  std::variant<scenario, scenario_error> read(std::string_view text) {
    story_.knobs.clients = 1; // Who asks what the story asks.
    try {
      bool is_about = true;
      while (!text.empty()) {
        ++number_;
        const auto end = std::min(text.find('\n'), text.size());
        const auto line = text.substr(0, end);
        text.remove_prefix(std::min(end + 1, text.size()));
        if (is_about && line.starts_with('#'))
          story_.about += (story_.about.empty() ? "" : "\n") + std::string{line.substr(line.starts_with("# ") ? 2 : 1)};
        else
          is_about = false;
        line_ = line_of_words{line.substr(0, line.find('#'))};
        if (const auto words = line.find_first_not_of("# \t\r"); !is_about && line_.is_over() && words != line.npos)
          caption_.append(caption_.empty() ? "" : " ").append(line.substr(words));
        if (!line_.is_over())
          read_line();
      }
      if (repeat_begin_) {
        number_ = repeat_line_;
        wrong("this \"repeat\" has no \"end\"");
      }
      number_ = std::max<std::size_t>(number_, 1);
      if (story_.scenes.empty())
        wrong("nothing happens in this story; give it a line with a time, such as \"then expect leader within 5s\"");
    } catch (const bad_line& failure) {
      return scenario_error{story_.name, number_, failure.why};
    }
    return std::move(story_);
  }

private:
  // -- heading -------------------------------------------------------------------------------------------------------

  void read_line() {
    static const word_list headings{"nodes",
                                    "seed",
                                    "spares",
                                    "latency",
                                    "heartbeat",
                                    "election-timeout",
                                    "read-lease",
                                    "clients",
                                    "value-bytes",
                                    "client-deadline",
                                    "snapshot-every",
                                    "keep-entries",
                                    "no-op",
                                    "state-hash",
                                    "keys",
                                    "bug",
                                    "inside",
                                    "log",
                                    "term",
                                    "vote"};
    static const word_list times{"at", "then", "after", "repeat", "end", "with-bug", "without-bug"};
    const auto first = std::string{line_.next()};
    if (std::find(times.begin(), times.end(), first) != times.end()) {
      has_begun_ = true;
      first.ends_with("-bug") ? read_one_way(first) : read_timed(first);
    } else if (std::find(headings.begin(), headings.end(), first) != headings.end()) {
      if (has_begun_)
        wrong("\"" + first + "\" belongs to the heading, before the first line with a time");
      if (first == "nodes" && has_heading_)
        wrong("\"nodes\" comes first");
      has_heading_ = true;
      caption_.clear();
      if (first != "seed" && first != "bug")
        story_.heading += first + ' ' + line_.peek_rest() + '\n';
      read_heading(first);
    } else {
      auto all = has_begun_ ? word_list{} : headings;
      all.insert(all.end(), times.begin(), times.end());
      wrong("no line begins with " + in_quotes(first) + "; " + choices(first, all));
    }
    line_.need_end();
  }

  void read_heading(const std::string& what) {
    auto& knobs = story_.knobs;
    auto& peers = knobs.peers;
    if (what == "nodes")
      knobs.nodes = line_.need_number("how many nodes", 1, 15);
    else if (what == "seed")
      story_.seed = line_.need_number("a seed");
    else if (what == "keys")
      story_.keys = line_.need_number("how many keys", 1, 5);
    else if (what == "bug")
      read_bug();
    else if (what == "inside")
      story_.inside = peer_id{line_.need_number("a node", 1, knobs.nodes)};
    else if (what == "spares")
      knobs.spares = line_.need_number("how many of the nodes", 0, knobs.nodes - 1);
    else if (what == "latency")
      story_.latency = need_delay();
    else if (what == "heartbeat")
      peers.times.heartbeat = line_.need_span();
    else if (what == "client-deadline")
      peers.client_deadline = line_.need_span();
    else if (what == "election-timeout")
      std::tie(peers.times.election_timeout_min, peers.times.election_timeout_max) =
          line_.need_range("times such as 500ms..1s");
    else if (what == "read-lease")
      read_read_lease();
    else if (what == "clients")
      read_clients();
    else if (what == "value-bytes")
      knobs.value_bytes = line_.need_number("bytes", 1, 1 << 20);
    else if (what == "snapshot-every") {
      peers.snapshots.log_entries = line_.need_number("a number of entries", 1, 1'000'000);
      peers.snapshots.ratio_percent = 0;
      peers.snapshots.trailing_entries = 0;
    } else if (what == "keep-entries")
      peers.snapshots.trailing_entries = line_.need_number("a number of entries");
    else if (what == "no-op")
      peers.term_start_no_op = need_on_or_off();
    else if (what == "state-hash")
      peers.state_hash_entries = need_on_or_off() ? std::nullopt : std::optional<std::uint64_t>{0};
    else
      read_past(what);
  }

  void read_bug() {
    if (line_.peek().empty())
      line_.expected("the name of a mutant");
    story_.bug = line_.next();
  }

  void read_read_lease() {
    auto& knobs = story_.knobs;
    knobs.peers.times.read_lease = line_.need_span();
    if (knobs.peers.times.read_lease > longest_read_lease)
      wrong("a read lease is at most " + to_text(longest_read_lease));
    if (!line_.take("clock"))
      return;
    const auto rate = line_.peek();
    const auto percent = rate.ends_with('%') ? parse_number(rate.substr(0, rate.size() - 1)) : std::nullopt;
    if (!percent || *percent > 1000)
      wrong("expected the rate of the leader's clock, from 0% to 1000%, found " + in_quotes(rate));
    line_.next();
    knobs.lease_clock_percent = static_cast<unsigned>(*percent);
  }

  void read_clients() {
    auto& knobs = story_.knobs;
    if (line_.take("none"))
      return;
    knobs.clients = static_cast<unsigned>(line_.need_number("\"none\", or how many clients", 1, 1000));
    story_.clients_ask = true;
    if (!line_.take("at"))
      return;
    auto rate = line_.peek();
    const auto value = rate.ends_with("/s") ? parse_number(rate.substr(0, rate.size() - 2)) : std::nullopt;
    if (!value || *value == 0)
      wrong("expected operations per second such as 50/s, found " + in_quotes(rate));
    line_.next();
    knobs.operations_per_second = static_cast<double>(*value);
  }

  bool need_on_or_off() {
    if (line_.take("on"))
      return true;
    if (line_.take("off"))
      return false;
    wrong("expected \"on\" or \"off\", found " + in_quotes(line_.peek()));
  }

  void read_past(const std::string& what) {
    std::vector<peer_id> whose;
    do {
      const auto member = read_member(line_, known());
      if (member.what == cast_member::kind::all)
        for (std::uint64_t id = 1; id <= story_.knobs.nodes; ++id)
          whose.emplace_back(id);
      else if (member.what == cast_member::kind::number)
        whose.emplace_back(member.number);
      else
        wrong("before the beginning nodes have numbers only");
    } while (line_.take(","));
    line_.need(":");
    const auto set = [&](auto field, const auto& value) {
      for (const auto id : whose)
        story_.pasts[id].*field = value;
    };
    if (what == "log")
      set(&scenario::past::log, need_terms(line_));
    else if (what == "term")
      set(&scenario::past::term, term_number{line_.need_number("a term")});
    else
      set(&scenario::past::voted_for, peer_id{line_.need_number("a candidate", 1, story_.knobs.nodes)});
  }

  // -- timed lines ---------------------------------------------------------------------------------------------------

  void read_timed(const std::string& time) {
    if (time == "repeat") {
      if (repeat_begin_)
        wrong("a \"repeat\" cannot hold another");
      repeat_count_ = line_.need_number("how often", 1, 1000);
      repeat_begin_ = story_.scenes.size();
      repeat_line_ = number_;
      return;
    }
    if (time == "end")
      return end_repeat();
    scene s;
    s.line = number_;
    s.is_absolute = time == "at";
    if (s.is_absolute && repeat_begin_)
      wrong("what is repeated has no time of its own: \"then\" or \"after\"");
    if (time != "then")
      s.span = line_.need_span();
    if (s.is_absolute) {
      if (s.span < last_time_)
        wrong("it is " + to_text(last_time_) + " already: times do not go back");
      last_time_ = s.span;
    }
    s.words = line_.peek_rest();
    s.caption = std::exchange(caption_, {});
    const auto verb = std::string{line_.next()};
    if (verb == "expect")
      s.what = read_expectation(line_, known(), has_asked_);
    else if (verb == "write" || verb == "read")
      s.what = read_question(verb == "write");
    else if (verb == "start")
      s.what =
          scene_healing{need_nodes(line_, known()),
                        {fault_kind::crash, fault_kind::kill, fault_kind::rot, fault_kind::wipe, fault_kind::put_back}};
    else if (verb == "heal")
      s.what = read_healing();
    else if (verb == "wait")
      s.what = scene_order{};
    else if (verb == "timeout" || verb == "add")
      s.what = scene_order{verb == "add", need_nodes(line_, known())};
    else if (verb == "drop" || verb == "delay")
      s.what = read_interception(verb == "delay");
    else if (verb == "call")
      s.what = read_naming();
    else
      s.what = read_fault(verb);
    line_.need_end();
    story_.scenes.push_back(std::move(s));
  }

  // Such a line cannot act, so both runs have the same actions.
  void read_one_way(const std::string& way) {
    if (story_.bug.empty())
      wrong(in_quotes(way) + " needs a \"bug\" in the heading");
    if (line_.peek() != "expect" && line_.peek() != "wait")
      line_.expected("\"expect\" or \"wait\"");
    read_timed("then");
    story_.scenes.back().with_bug = way == "with-bug";
  }

  void end_repeat() {
    if (!repeat_begin_)
      wrong("there is no \"repeat\" that would end here");
    const std::vector<scene> once{story_.scenes.begin() + static_cast<std::ptrdiff_t>(*repeat_begin_),
                                  story_.scenes.end()};
    for (std::uint64_t i = 1; i < repeat_count_; ++i)
      story_.scenes.insert(story_.scenes.end(), once.begin(), once.end());
    repeat_begin_.reset();
  }

  scene_fault read_fault(const std::string& verb) {
    const auto what = fault_named(verb);
    if (!what) {
      auto all =
          word_list{"expect", "write", "read", "start", "heal", "call", "wait", "timeout", "add", "drop", "delay"};
      for (std::size_t i = 0; i < fault_kinds; ++i)
        all.emplace_back(name_of(static_cast<fault_kind>(i)));
      wrong("nothing is done by " + in_quotes(verb) + "; " + choices(verb, all));
    }
    scene_fault f;
    f.pattern.what = *what;
    if (target_of(*what) != fault_target::cluster)
      f.nodes = need_nodes(line_, known(), what == fault_kind::fill);
    if (target_of(*what) == fault_target::way) {
      f.both_ways = line_.take("<->");
      if (!f.both_ways)
        line_.need("->");
      f.others = need_nodes(line_, known());
    }
    read_fault_arguments(line_, f.pattern);
    if (f.pattern.lasts == duration::zero())
      f.pattern.lasts = for_good;
    return f;
  }

  scene_healing read_healing() {
    scene_healing healing;
    if (line_.peek().empty())
      return healing;
    for (const auto* family : {"network", "disks", "processes"})
      if (line_.take(family)) {
        healing.kinds = std::get<std::set<fault_kind>>(parse_fault_kinds(family));
        break;
      }
    if (!line_.is_over())
      healing.nodes = need_nodes(line_, known());
    if (line_.take("<->"))
      healing.others = need_nodes(line_, known());
    return healing;
  }

  duration need_delay() {
    const auto span = line_.need_span();
    if (span < duration::zero() || span > std::chrono::hours{1})
      wrong("a message takes at most 1h");
    return span;
  }

  scene_interception read_interception(bool delays) {
    scene_interception made;
    if (line_.take("message")) {
      made.message = line_.need_number("the number of a message");
    } else {
      made.nodes = need_nodes(line_, known());
      line_.need("->");
      made.others = need_nodes(line_, known());
    }
    if (delays) {
      line_.need("by");
      made.delay = need_delay();
    }
    return made;
  }

  scene_question read_question(bool is_write) {
    scene_question question;
    question.what = is_write ? operation::command : operation::query;
    if (line_.peek() != "at")
      question.count = line_.need_number("how many, or \"at\"", 1, 100'000);
    line_.need("at");
    question.nodes = need_nodes(line_, known());
    has_asked_ = true;
    return question;
  }

  scene_naming read_naming() {
    scene_naming naming;
    naming.node = need_node(line_, known());
    if (!is_name(line_.peek()))
      wrong("expected a name with a capital such as L1, found " + in_quotes(line_.peek()));
    naming.name = line_.next();
    names_.insert(naming.name);
    return naming;
  }

  [[nodiscard]] known_nodes known() const { return {story_.knobs.nodes, names_}; }

  scenario story_;
  line_of_words line_{{}};
  std::size_t number_ = 0;
  std::string caption_; ///< For the next line with a time.
  bool has_heading_ = false;
  bool has_begun_ = false;
  bool has_asked_ = false;
  duration last_time_{};
  std::set<std::string, std::less<>> names_;
  std::optional<std::size_t> repeat_begin_;
  std::size_t repeat_line_ = 0;
  std::uint64_t repeat_count_ = 0;
};

} // namespace

std::string to_string(const scenario_error& error) {
  return error.name + ", line " + std::to_string(error.line) + ": " + error.words;
}

std::variant<scenario, scenario_error> parse_scenario(std::string_view text, std::string name) {
  return scenario_reader{std::move(name)}.read(text);
}

} // namespace troupe
