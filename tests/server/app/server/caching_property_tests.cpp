// Two nodes whose replicas are behind, and clients that cache: none keeps a value that is no longer there,
// and none sees a write while it keeps what that write or an earlier one has replaced.
#include "app/store/key_changes.hpp"
#include "tests/server/app/fake_gateway.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <array>
#include <deque>
#include <map>
#include <random>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::resp {

namespace {

/// A reply, or a message, with its parts.
struct heard_reply {
  char type = 0;
  std::string text;
  std::vector<heard_reply> parts;
};

heard_reply next_of(std::string_view& wire) {
  const auto line_end = wire.find("\r\n");
  REQUIRE_NE(line_end, std::string_view::npos);
  auto one = heard_reply{wire[0], std::string{wire.substr(1, line_end - 1)}, {}};
  wire.remove_prefix(line_end + 2);
  if (one.type == '$') {
    const auto size = std::stoul(one.text);
    one.text = wire.substr(0, size);
    wire.remove_prefix(size + 2);
  } else if (one.type == '*' || one.type == '>') {
    for (auto left = std::stoul(one.text); left > 0; --left)
      one.parts.push_back(next_of(wire));
  }
  return one;
}

/// The entries at which each value has come and gone. No value is written twice.
struct lifetimes {
  std::map<std::string, std::size_t> written;
  std::map<std::string, std::size_t> replaced;
};

/// Keeps what it reads until it hears that the key has changed.
struct cache {
  const lifetimes* values = nullptr;
  std::uint64_t id = 0;
  bool skips_own = false;
  std::deque<std::vector<std::string>> asked; ///< Commands without a reply, as words.
  std::map<std::string, std::string> kept;

  void hear(std::string_view wire) {
    while (!wire.empty()) {
      const auto reply = next_of(wire);
      if (reply.type == '>') {
        if (reply.parts[1].type == '_')
          kept.clear();
        for (const auto& key : reply.parts[1].parts)
          kept.erase(key.text);
        continue;
      }
      REQUIRE_FALSE(asked.empty());
      const auto what = asked.front();
      asked.pop_front();
      if (what[0] != "EXEC") {
        check_order(reply.text);
        learn(what, reply);
        continue;
      }
      for (std::size_t i = 1; i < what.size(); i += 2)
        learn({what[i], what[i + 1]}, reply.type == '*' ? reply.parts[i / 2] : reply);
    }
  }

  void check_order(const std::string& shown) const {
    if (const auto written = values->written.find(shown); written != values->written.end())
      for (const auto& each : kept)
        if (const auto replaced = values->replaced.find(each.second); replaced != values->replaced.end())
          CHECK_GT(replaced->second, written->second);
  }

  void learn(const std::vector<std::string>& what, const heard_reply& reply) {
    if (what[0] == "GET" && (reply.type == '$' || reply.type == '_'))
      kept[what[1]] = reply.text;
    else if (what.size() > 1 && skips_own)
      kept.erase(what[1]);
  }
};

struct node {
  fake_gateway house;
  std::size_t applied = 0; ///< Of the log.
  std::vector<cache> clients;
};

/// A log, the leader's replica, and nodes that are behind.
class cluster {
public:
  explicit cluster(std::uint64_t seed) : random_{seed} {
    nodes_[0].house.core.node().home = {0, 1};
    nodes_[1].house.core.node().home = {1, 1};
    for (auto& each : nodes_)
      for (const auto* options : {"", "NOLOOP", "BCAST", "BCAST NOLOOP"})
        welcome(each, options);
    if (draws(4) == 0)
      for (auto& each : nodes_)
        each.house.core.node().tracked->limit_keys(2);
  }

  void play() {
    for (int quiet = 0; quiet < 20; ++quiet) {
      for (auto steps = 10 + draws(30); steps > 0; --steps)
        step(nodes_[draws(2)]);
      settle();
      judge();
    }
  }

private:
  std::uint64_t draws(std::uint64_t below) { return random_() % below; }

  void step(node& at) {
    switch (draws(8)) {
    case 0:
    case 1:
    case 2: return speak(at);
    case 3: return serve(at);
    case 4: return catch_up(at, draws(3));
    case 5: return hear_news(at);
    case 6: now_ += static_cast<std::int64_t>(draws(4)); return;
    default: return at.house.turn_ends();
    }
  }

  void welcome(node& at, std::string_view options) {
    const auto id = at.house.client_comes();
    at.house.asks(id, "HELLO 3\r\nCLIENT TRACKING ON " + std::string{options} + "\r\n");
    at.clients.push_back({&values_, id, options.ends_with("NOLOOP"), {}, {}});
  }

  std::string draws_command(std::vector<std::string>& words) {
    const auto key = std::string{"k"} + static_cast<char>('0' + draws(4));
    const auto what = draws(words.empty() ? 60 : 59); // No FLUSHALL in a transaction.
    words = {what < 30 ? "GET" : what < 50 ? "SET" : what < 55 ? "DEL" : what < 59 ? "PEXPIRE" : "FLUSHALL", key};
    if (words[0] == "FLUSHALL")
      words.pop_back();
    const auto more = words[0] == "SET" ? " v" + std::to_string(++last_value_) : words[0] == "PEXPIRE" ? " 3" : "";
    return words[0] + (words.size() > 1 ? " " + key : "") + more + "\r\n";
  }

  void speak(node& at) {
    auto& one = at.clients[draws(at.clients.size())];
    auto text = std::string{};
    for (auto left = 1 + draws(3); left > 0; --left) {
      auto words = std::vector<std::string>{};
      if (draws(6) > 0) {
        text += draws_command(words);
        one.asked.push_back(words);
        continue;
      }
      one.asked.insert(one.asked.end(), 3, {"MULTI"}); // It, and two that are queued.
      auto all = std::vector<std::string>{"EXEC"};
      text += "MULTI\r\n";
      for (int i = 0; i < 2; ++i) {
        words = {"MULTI"};
        text += draws_command(words);
        all.insert(all.end(), words.begin(), words.end());
      }
      text += "EXEC\r\n";
      one.asked.push_back(all);
    }
    at.house.says(one.id, text);
    hear(at);
  }

  void hear(node& at) {
    for (auto& one : at.clients)
      one.hear(at.house.hears(one.id));
  }

  /// The leader or the node's replica answers the next batch, or it is lost on its way, before or behind that.
  void serve(node& at) {
    auto& house = at.house;
    const auto next = house.batches.upper_bound(house.answered);
    if (next == house.batches.end())
      return;
    house.answered = next->first;
    const auto fate = draws(12);
    auto answers = std::make_shared<answer_list>();
    const bool is_local = next->second.what == operation::query && fate > 5;
    if (is_local) {
      catch_up(at, log_.size());
      hear_news(at);
    }
    if (fate != 0) {
      for (auto entry = entry_iterator{next->second.block.payload.view(), log_index{1}}; entry != entry_iterator{};
           ++entry)
        if (next->second.what == operation::query)
          (is_local ? house.store : leader_).query((*entry).content, *answers);
        else
          write(std::string{(*entry).content}, *answers);
    }
    if (fate < 2)
      house.refuses(next->first, refusal::uncertain);
    else
      house.step(submission_answered{next->first, 0, answers, !is_local});
    hear(at);
  }

  void write(std::string content, answer_list& answers) {
    log_.emplace_back(std::move(content), 1000 * now_);
    const auto last = entry(log_.size() - 1);
    static_cast<void>(leader_.apply({&last, 1}, answers));
    for (const auto* key : {"k0", "k1", "k2", "k3"}) {
      const auto value = value_of(key);
      if (const auto old = std::exchange(present_[key], value); old != value && !old.empty())
        values_.replaced.emplace(old, log_.size());
      if (!value.empty())
        values_.written.emplace(value, log_.size());
    }
  }

  std::string value_of(const std::string& key) {
    auto content = std::string{};
    kv::append_opcode(content, kv::opcode::get);
    kv::append_argument(content, key);
    auto there = answer_list{};
    leader_.query(content, there);
    auto wire = std::string_view{there.bytes};
    return wire.starts_with("$-1") ? std::string{} : next_of(wire).text;
  }

  [[nodiscard]] command entry(std::size_t at) const {
    return {log_index{at + 1}, term_number{1}, log_[at].second, log_[at].first};
  }

  void catch_up(node& at, std::size_t entries) {
    if (entries == 0 && draws(10) == 0) { // With a snapshot.
      at.house.store.load(*leader_.save());
      at.applied = log_.size();
    }
    auto together = std::vector<command>{};
    for (; entries > 0 && at.applied < log_.size(); --entries)
      together.emplace_back(entry(at.applied++)).is_awaited = false;
    auto unused = answer_list{};
    static_cast<void>(at.house.store.apply(together, unused));
  }

  void hear_news(node& at) {
    at.house.reports_keys();
    for (auto& events : std::exchange(at.house.news, {})) {
      std::erase_if(events, [](const auto& each) { return std::holds_alternative<commands::entry_due>(each); });
      at.house.step(events);
    }
    hear(at);
  }

  void settle() {
    now_ += 10; // All deadlines are over.
    auto unused = answer_list{};
    write(std::string(1, static_cast<char>(kv::opcode::tick)), unused);
    for (int round = 0; round < 30 || (round < 300 && !are_all_answered()); ++round)
      for (auto& each : nodes_) {
        each.house.turn_ends();
        serve(each);
        catch_up(each, log_.size());
        hear_news(each);
        if (round % 10 == 9) { // An answer may wait for an entry that a snapshot has replaced.
          each.house.passed += reply_order::timeout;
          each.house.wakes();
          hear(each);
        }
      }
    for (auto& each : nodes_) { // The other node may have written last.
      catch_up(each, log_.size());
      hear_news(each);
    }
  }

  [[nodiscard]] bool are_all_answered() const {
    return std::ranges::all_of(nodes_, [](const node& at) {
      return std::ranges::all_of(at.clients, [](const cache& each) { return each.asked.empty(); });
    });
  }

  void judge() {
    for (const auto& each : nodes_)
      for (const auto& one : each.clients) {
        CHECK(one.asked.empty());
        for (const auto& [key, value] : one.kept) {
          const auto& name = key;
          INFO("client " << one.id << " keeps " << name);
          CHECK_EQ(value, present_[key]);
        }
      }
  }

  std::mt19937_64 random_;
  kv::store leader_;
  std::vector<std::pair<std::string, std::int64_t>> log_; ///< With the leader's time.
  std::int64_t now_ = 1'000'000;
  std::uint64_t last_value_ = 0;
  std::map<std::string, std::string> present_; ///< The leader's values.
  lifetimes values_;
  std::array<node, 2> nodes_;
};

} // namespace

TEST_CASE("No client keeps a value that has changed, however far its node's replica is behind") {
  for (std::uint64_t seed = 1; seed <= 60; ++seed) {
    CAPTURE(seed);
    cluster{seed}.play();
  }
}

} // namespace troupe::resp
