// Clients that wait for elements while entries are lost, nodes die and time jumps: each element reaches one client, or
// is still there. Seeded: the same seed gives the same story.
#include "app/connection/waiting_command.hpp"
#include "app/kv/command.hpp"
#include "tests/server/app/kv_world.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <map>
#include <random>
#include <set>
#include <sstream>
#include <string>
#include <vector>

namespace troupe::testing {

namespace {

using commands::waiter_id;
using resp::waiting_command;

class story {
public:
  explicit story(std::uint64_t seed) : dice_{seed} {
    for (std::uint64_t node = 1; node <= 3; ++node)
      homes_.push_back({node, 1});
  }

  void play(int steps) {
    for (int i = 0; i < steps; ++i)
      step();
    // No more pushes: all clients leave, and what is held for dead nodes goes back.
    while (!clients_.empty())
      leave(clients_.begin()->first);
    while (!entries_.empty())
      apply_one(0);
    now_ += 2 * commands::waiting_clients::held_ms;
    static_cast<void>(apply(std::string(1, static_cast<char>(kv::opcode::tick))));
  }

  void judge() {
    // Who was gone before a reply had come may have lost what the log had answered by the end.
    for (const auto& each : gone_)
      lose(each);
    std::multiset<std::string> left;
    for (const auto* key : {"a", "b", "c"})
      for (const auto& each : elements_in(apply(call_of({"LRANGE", key, "0", "-1"}))))
        left.insert(each);
    for (const auto& element : pushed_) {
      const auto times = given_.count(element) + left.count(element);
      CHECK_MESSAGE(times <= 1, element, " is there ", times, " times");
      // The reply was on its way when its client or node was gone: as with LPOP.
      if (times == 0)
        CHECK_MESSAGE(lost_with_clients_.contains(element), element, " is lost");
    }
    CHECK(given_.size() > pushed_.size() / 10);
  }

private:
  struct client {
    waiter_id who;
    std::optional<waiting_command> waits;
    std::uint64_t begun = 0;
  };
  struct entry {
    waiter_id from;
    std::string content;
    bool is_farewell = false;
  };

  std::size_t below(std::size_t end) { return std::uniform_int_distribution<std::size_t>{0, end - 1}(dice_); }
  [[nodiscard]] instant clock() const { return instant{} + std::chrono::milliseconds{now_}; }

  void step() {
    const auto what = below(100);
    if (what < 25)
      push();
    else if (what < 45)
      begin_to_wait();
    else if (what < 75 && !entries_.empty())
      apply_one(below(entries_.size()));
    else if (what < 88 && !news_.empty())
      tell_news();
    else if (what < 95)
      pass_time();
    else if (what < 98 && !clients_.empty())
      leave(std::next(clients_.begin(), static_cast<std::ptrdiff_t>(below(clients_.size())))->first);
    else if (what == 98)
      restart_node(below(homes_.size()));
    else if (what == 99)
      restore();
  }

  static std::string call_of(const std::vector<std::string>& words) {
    auto content = std::string(1, static_cast<char>(kv::opcode::call));
    commands::append_call(content, {}, std::vector<std::string_view>{words.begin(), words.end()});
    return content;
  }

  std::string apply(const std::string& content) {
    auto answers = answer_list{};
    const auto one = command{log_index{++index_}, term_number{1}, now_ * 1000, content};
    static_cast<void>(store_->apply({&one, 1}, answers));
    return answers.bytes;
  }

  /// Elements are called `e` and a number.
  static std::vector<std::string> elements_in(const std::string& reply) {
    auto lines = std::istringstream{reply};
    auto found = std::vector<std::string>{};
    for (std::string line; std::getline(lines, line);)
      if (line.starts_with('e'))
        found.push_back(line.substr(0, line.size() - 1));
    return found;
  }

  std::string key() { return std::string(1, "abc"[below(3)]); }

  void push() {
    auto words = std::vector<std::string>{below(2) == 0 ? "LPUSH" : "RPUSH", key()};
    for (auto count = 1 + below(3); count > 0; --count) {
      words.push_back("e" + std::to_string(pushed_.size()));
      pushed_.push_back(words.back());
    }
    static_cast<void>(apply(call_of(words)));
  }

  void begin_to_wait() {
    auto& one = below(3) > 0 && !clients_.empty()
        ? std::next(clients_.begin(), static_cast<std::ptrdiff_t>(below(clients_.size())))->second
        : come();
    if (one.waits)
      return;
    one.who.number = ++one.begun;
    const auto time = below(2) == 0 ? std::string{"0"} : std::to_string(1 + below(5));
    auto words = std::vector<std::string>{};
    switch (below(4)) {
    case 0: words = {"BLPOP", key(), key(), time}; break;
    case 1: words = {"BRPOP", key(), time}; break;
    case 2: words = {"BLMPOP", time, "1", key(), "LEFT", "COUNT", "2"}; break;
    default: words = {"BLMOVE", key(), key(), "LEFT", "RIGHT", time}; break;
    }
    auto call = std::string{};
    commands::append_call(call, {}, std::vector<std::string_view>{words.begin(), words.end()});
    is_move_[one.who] = words[0] == "BLMOVE";
    one.waits.emplace(one.who, call, clock());
    entries_.push_back({one.who, one.waits->entry()});
  }

  client& come() {
    const auto id = ++last_client_;
    auto& one = clients_[id];
    one.who = {homes_[below(homes_.size())], id, 0};
    return one;
  }

  /// An entry is carried out, or not; its node hears the answer, or loses sight of it.
  void apply_one(std::size_t place) {
    const auto one = entries_[place];
    entries_.erase(entries_.begin() + static_cast<std::ptrdiff_t>(place));
    const auto fate = below(100);
    const bool is_applied = fate < 88;
    auto answer = std::string{};
    if (is_applied) {
      answer = apply(one.content);
      if (!is_move_[one.from])
        for (const auto& each : elements_in(answer))
          answered_[one.from].insert(each);
    }
    const auto known = clients_.find(one.from.client);
    if (one.is_farewell) {
      if (!is_applied || fate >= 80)
        entries_.push_back(one); // Until its node knows that it was heard.
      return;
    }
    if (known == clients_.end() || !known->second.waits || known->second.who != one.from)
      return;
    if (is_applied && fate < 80)
      follow(known->second, waiting_command::answered{answer});
    else
      follow(known->second, waiting_command::not_answered{fate < 95 ? refusal::uncertain : refusal::no_leader});
  }

  void follow(client& one, const waiting_command::event& what) {
    const auto next = one.waits->step(what, clock());
    if (const auto before = std::exchange(one.who, one.waits->who()); before != one.who) {
      is_move_[one.who] = is_move_[before];
      homes_[one.who.home.node - 1] = std::max(homes_[one.who.home.node - 1], one.who.home);
    }
    if (!next.entry.empty())
      entries_.push_back({one.who, next.entry});
    if (next.reply && !is_move_[one.who])
      for (const auto& each : elements_in(*next.reply))
        given_.insert(each);
    if (next.refused == refusal::uncertain)
      lose(one.who);
    if (next.reply) {
      auto receipt = std::string{static_cast<char>(kv::opcode::end_wait)};
      commands::append_end_of_wait(receipt, one.who, commands::end_of_wait::received);
      entries_.push_back({one.who, receipt});
    }
    if (next.reply || next.refused)
      one.waits.reset();
  }

  void lose(const waiter_id& who) { lost_with_clients_.insert(answered_[who].begin(), answered_[who].end()); }

  void tell_news() {
    const auto place = below(news_.size());
    const auto news = news_[place];
    news_.erase(news_.begin() + static_cast<std::ptrdiff_t>(place));
    const bool is_new_state = commands::find_event<commands::state_replaced>(news) != nullptr;
    const auto* changed = commands::find_event<commands::waiters_changed>(news);
    for (auto& [id, one] : clients_)
      if (one.waits && (is_new_state || (changed != nullptr && std::ranges::count(changed->waiters, one.who) > 0)))
        follow(one, waiting_command::changed{});
  }

  void pass_time() {
    now_ += static_cast<std::int64_t>(below(10) == 0 ? below(6000) : below(300));
    for (auto& [id, one] : clients_)
      if (one.waits && one.waits->wakes_at() && *one.waits->wakes_at() <= clock())
        follow(one, waiting_command::time_passed{});
  }

  void leave(std::uint64_t id) {
    const auto one = clients_.extract(id).mapped();
    if (one.begun == 0)
      return;
    if (one.waits)
      gone_.push_back(one.who);
    entries_.push_back({one.who, resp::end_of_client(one.who), true});
  }

  /// Its clients are gone, and what they had under way may yet be carried out.
  void restart_node(std::size_t place) {
    auto& home = homes_[place];
    std::erase_if(clients_, [&](const auto& each) {
      if (each.second.who.home == home && each.second.waits)
        gone_.push_back(each.second.who);
      return each.second.who.home == home;
    });
    std::erase_if(entries_, [&](const auto& each) { return each.from.home == home && below(2) == 0; });
    for (auto& each : entries_)
      each.is_farewell = each.is_farewell && each.from.home != home;
    home.start += 1000; // Drawn in truth.
  }

  void restore() {
    const auto bytes = dump(*store_);
    const auto hash = store_->state_hash();
    store_ = make_store();
    auto chunks = chunk_list{{bytes}};
    store_->load(chunks);
    CHECK_EQ(store_->state_hash(), hash);
  }

  std::unique_ptr<kv::store> make_store() {
    return std::make_unique<kv::store>(
        kv::store_listeners{[this](const commands::replica_events& news) { news_.push_back(news); }});
  }

  std::mt19937_64 dice_;
  std::vector<commands::replica_events> news_;
  std::unique_ptr<kv::store> store_ = make_store();
  std::int64_t now_ = 1'000'000;
  std::uint64_t index_ = 0;
  std::uint64_t last_client_ = 0;
  std::vector<commands::node_start> homes_;
  std::map<std::uint64_t, client> clients_;
  std::vector<entry> entries_;
  std::vector<std::string> pushed_;
  std::multiset<std::string> given_;
  std::map<waiter_id, std::set<std::string>> answered_; ///< What the log has answered, whether or not it was heard.
  std::map<waiter_id, bool> is_move_;
  std::vector<waiter_id> gone_;
  std::set<std::string> lost_with_clients_;
};

} // namespace

TEST_CASE("Each element reaches one client that waits, or stays, whatever happens to nodes and entries") {
  for (std::uint64_t seed = 1; seed <= 150; ++seed) {
    CAPTURE(seed);
    story one{seed};
    one.play(600);
    one.judge();
  }
}

} // namespace troupe::testing
