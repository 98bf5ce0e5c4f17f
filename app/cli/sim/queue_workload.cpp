#include "app/cli/sim/queue_workload.hpp"

#include "app/connection/waiting_command.hpp"
#include "app/store/store.hpp"
#include "stage/cluster/client_time.hpp"

#include <map>
#include <set>
#include <sstream>
#include <utility>
#include <vector>

namespace troupe {

namespace {

using resp::waiting_command;

std::string call_of(const std::vector<std::string>& words) {
  std::string call;
  commands::append_call(call, {}, std::vector<std::string_view>{words.begin(), words.end()});
  return call;
}

std::string as_entry(const std::vector<std::string>& words) {
  return static_cast<char>(kv::opcode::call) + call_of(words);
}

/// They are called `e` and a number, and nothing else in a reply begins so.
std::vector<std::string> elements_in(std::string_view reply) {
  std::istringstream lines{std::string{reply}};
  std::vector<std::string> found;
  for (std::string line; std::getline(lines, line);)
    if (line.starts_with('e'))
      found.push_back(line.substr(0, line.size() - 1));
  return found;
}

class queue_workload final : public workload, public tells_time {
public:
  explicit queue_workload(unsigned queues) : queues_{queues} {}

  std::shared_ptr<state_machine> machine() override {
    const auto made = std::make_shared<kv::store>(
        kv::store_listeners{[this](const commands::replica_events& events) { hear(events); }});
    machines_.push_back(made);
    return made;
  }

  void set_time(std::int64_t milliseconds) override { now_ = std::max(now_, milliseconds); }

  request next(unsigned client, dice& chance) override {
    auto& one = workers_[client];
    if (one.waits && one.waits->wakes_at() && *one.waits->wakes_at() <= clock())
      follow(one, waiting_command::time_passed{});
    if (std::exchange(one.has_changed, false) && one.waits)
      follow(one, waiting_command::changed{});
    coming_ = {};
    if (!one.entry.empty()) {
      coming_ = one.who;
      return {operation::command, std::exchange(one.entry, {}), words_of(one) + " asks for what it waits for"};
    }
    if (one.waits && chance.chance(2))
      one = worker{}; // It is not heard of any more; the next one on this node begins anew.
    if (!one.waits && chance.chance(60))
      return begin_to_wait(client, one, chance);
    return push(chance);
  }

  void asked(operation_id id, unsigned client, const request&) override {
    if (coming_.number != 0)
      asked_.emplace(id, std::pair{client, coming_});
    else
      pushes_.emplace(id, std::exchange(coming_elements_, {}));
  }

  void applied(operation_id id, std::string_view, std::string_view answer) override {
    if (const auto push = pushes_.find(id); push != pushes_.end())
      pushed_.insert(push->second.begin(), push->second.end());
    const auto asker = asked_.find(id);
    if (asker == asked_.end())
      return;
    const auto& who = asker->second.second;
    for (const auto& each : elements_in(answer)) {
      const auto [given, is_new] = given_.emplace(each, std::pair{who.client, who.number});
      if (!is_new && given->second != std::pair{who.client, who.number} && !broken_)
        broken_ = each + " is given to waiting client " + std::to_string(given->second.first) + " and to "
            + std::to_string(who.client);
    }
  }

  void answered(operation_id id, std::string_view answer) override {
    if (!answer.empty())
      tell(id, waiting_command::answered{answer});
  }
  void refused(operation_id id) override { tell(id, waiting_command::not_answered{refusal::no_leader}); }
  void lost(operation_id id) override { tell(id, waiting_command::not_answered{refusal::uncertain}); }

  std::optional<std::string> trouble() override { return broken_; }

  std::optional<std::string> final_trouble() override {
    const auto left = elements_left();
    for (const auto& each : left)
      if (given_.contains(each))
        return each + " was given to a client, and is still there";
    for (const auto& each : pushed_)
      if (!given_.contains(each) && !left.contains(each))
        return each + " was pushed, and is neither given to a client nor there";
    return std::nullopt;
  }

  std::string in_words(std::string_view reply) const override {
    std::string words;
    for (const char c : reply.substr(0, 200))
      words += c == '\r' ? "" : c == '\n' ? " " : std::string(1, c);
    return words;
  }

private:
  struct worker {
    commands::waiter_id who;
    std::optional<waiting_command> waits;
    std::string entry; ///< To be written next.
    bool has_changed = false;
  };

  [[nodiscard]] instant clock() const { return instant{} + std::chrono::milliseconds{now_}; }
  std::string queue(dice& chance) { return "q" + std::to_string(chance.below(queues_)); }
  static std::string words_of(const worker& one) { return "waiting client " + std::to_string(one.who.client); }

  request begin_to_wait(unsigned client, worker& one, dice& chance) {
    if (one.who.number == 0)
      one.who = {{client + 1, starts_ += 1000}, ++clients_, 0};
    ++one.who.number;
    const auto time = chance.chance(50) ? std::string{"0"} : std::to_string(1 + chance.below(4));
    auto words = std::vector<std::string>{chance.chance(50) ? "BLPOP" : "BRPOP", queue(chance), time};
    if (chance.chance(25))
      words = {"BLMPOP", time, "1", queue(chance), "LEFT", "COUNT", "2"};
    one.waits.emplace(one.who, call_of(words), clock());
    coming_ = one.who;
    return {operation::command, one.waits->entry(), words_of(one) + " waits with " + words[0] + " " + words[1]};
  }

  request push(dice& chance) {
    auto words = std::vector<std::string>{chance.chance(50) ? "LPUSH" : "RPUSH", queue(chance)};
    for (auto count = 1 + chance.below(2); count > 0; --count)
      words.push_back("e" + std::to_string(++elements_));
    coming_elements_.assign(words.begin() + 2, words.end());
    return {operation::command, as_entry(words), words[0] + " " + words[1] + " " + words[2]};
  }

  void hear(const commands::replica_events& events) {
    if (const auto* changed = commands::find_event<commands::waiters_changed>(events))
      for (auto& [client, one] : workers_)
        for (const auto& each : changed->waiters)
          one.has_changed = one.has_changed || each == one.who;
  }

  void tell(operation_id id, const waiting_command::event& what) {
    const auto asker = asked_.find(id);
    if (asker == asked_.end())
      return;
    auto& one = workers_[asker->second.first];
    if (one.waits && one.who == asker->second.second)
      follow(one, what);
  }

  void follow(worker& one, const waiting_command::event& what) {
    const auto next = one.waits->step(what, clock());
    one.who = one.waits->who();
    one.entry = next.entry;
    if (next.reply || next.refused)
      one.waits.reset();
  }

  /// What is in the queues once everything held has gone back, as the replica that is furthest has it.
  std::set<std::string> elements_left() {
    std::set<std::string> left;
    kv::store* furthest = nullptr;
    for (const auto& each : machines_)
      if (furthest == nullptr || each->last_index() > furthest->last_index())
        furthest = each.get();
    if (furthest == nullptr)
      return left;
    auto index = furthest->last_index();
    auto time = std::int64_t{1} << 60;
    const auto apply = [&](const std::string& content) {
      answer_list answers;
      const command one{log_index{++index}, term_number{1}, time, 0, content};
      static_cast<void>(furthest->apply({&one, 1}, answers));
      return elements_in(answers.bytes);
    };
    // An element that goes back may be served to another worker, and is then held again.
    for (std::size_t i = 0; i < workers_.size(); ++i, time += 2000 * commands::waiting_clients::held_ms)
      apply(as_entry({"DBSIZE"}));
    for (unsigned i = 0; i < queues_; ++i)
      for (auto& each : apply(as_entry({"LRANGE", "q" + std::to_string(i), "0", "-1"})))
        left.insert(std::move(each));
    return left;
  }

  unsigned queues_;
  std::int64_t now_ = 0;
  std::uint64_t starts_ = 0;
  std::uint64_t clients_ = 0;
  std::uint64_t elements_ = 0;
  std::map<unsigned, worker> workers_; ///< By client of the simulator.
  commands::waiter_id coming_;         ///< Whose entry is about to be asked; number 0: nobody's.
  std::map<operation_id, std::pair<unsigned, commands::waiter_id>> asked_;
  std::vector<std::string> coming_elements_; ///< Of a push that is about to be asked.
  std::map<operation_id, std::vector<std::string>> pushes_;
  std::set<std::string> pushed_;                                         ///< By the log.
  std::map<std::string, std::pair<std::uint64_t, std::uint64_t>> given_; ///< By the log: to which client and command.
  std::vector<std::shared_ptr<kv::store>> machines_;
  std::optional<std::string> broken_;
};

} // namespace

std::unique_ptr<workload> make_queue_workload(unsigned queues) {
  return std::make_unique<queue_workload>(queues);
}

} // namespace troupe
