// One `group_host`, which prints one line for each line that it reads. Usage: group_hosts ID DIR ADDRESS...
// Its kinds are `sum` (a replicated actor), `log` (a durable peer) and `plain` (a node).
// The environment has SUM (1, 2 or changed), TICKET, HTTP, CERTIFICATES, HOLD and FAST.
#include "troupe/group_host.hpp"
#include "troupe/http.hpp"
#include "troupe/replicated.hpp"

#include <malloc.h>

#include <atomic>
#include <cstdlib>
#include <format>
#include <future>
#include <iostream>
#include <iterator>
#include <latch>
#include <map>
#include <sstream>
#include <thread>

namespace {

using namespace troupe;
using namespace std::chrono_literals;
using word_list = std::vector<std::string>;

struct sum_1 {
  using messages = tags<tag<"add", int>, tag<"get", caf::get_atom>>;
  int handle(int amount) { return value += amount; }
  [[nodiscard]] int handle(caf::get_atom) const { return value; }
  friend auto inspect(auto& f, sum_1& x) { return compat::fields(f, x, x.value); }
  int value = 0;
};

struct sum_2 {
  using version = state_version<2, sum_1>;
  using messages = sum_1::messages;
  static sum_2 convert(const sum_1& old) { return {old.value, 0}; }
  int handle(int amount) { return ++additions, value += amount; }
  [[nodiscard]] int handle(caf::get_atom) const { return value; }
  friend auto inspect(auto& f, sum_2& x) { return compat::fields(f, x, x.value, x.additions); }
  int value = 0;
  int additions = 0;
};

/// Has another field than `sum_1`, and no version.
struct changed_sum {
  using messages = sum_1::messages;
  int handle(int amount) { return static_cast<int>((value += std::to_string(amount)).size()); }
  [[nodiscard]] int handle(caf::get_atom) const { return static_cast<int>(value.size()); }
  friend auto inspect(auto& f, changed_sum& x) { return compat::fields(f, x, x.value); }
  std::string value;
};

struct counting_machine : state_machine {
  std::size_t apply(std::span<const command> commands, answer_list& answers) override {
    for (const auto& each : commands) {
      if (each.content == "hang")
        std::this_thread::sleep_for(24h);
      answers.add(std::to_string(++count));
    }
    return commands.size();
  }
  void query(std::string_view /*content*/, answer_list& answers) override { answers.add(std::to_string(count)); }
  std::unique_ptr<state_view> save() override { return view_of(std::to_string(count)); }
  void load(chunk_source& chunks) override { count = std::stoull(read_all(chunks)); }
  std::uint64_t count = 0;
};

struct machine_on_disk final : counting_machine {
  std::optional<state_checkpoint> stored_checkpoint() override { return state_checkpoint{}; }
};

/// Joins its commands, and throws for one that names its peer.
caf::behavior keep_log(caf::event_based_actor* self, const peer_handle& peer) {
  auto all = std::make_shared<std::string>();
  return {[=](const applied_command& m) {
            if (m.command.view() == "throw-" + std::to_string(m.peer.value()))
              throw std::runtime_error{"a bad command"};
            *all += m.command.view();
            if (m.command.view() == ".")
              self->send(peer, take_snapshot{m.index, shared_bytes{*all}});
          },
          [=](const installed_snapshot& m) { *all = m.state.view(); }, [=](caf::get_atom) { return *all; }};
}

std::string variable(const char* name) {
  const auto* value = std::getenv(name);
  return value != nullptr ? value : "";
}

std::string words_of(change_result::kind what, const std::string& why) {
  return std::array{"done", "not_done", "unknown"}.at(std::to_underlying(what)) + (why.empty() ? "" : ' ' + why);
}
std::string words_of(const change_result& result) {
  return words_of(result.what, result.why + result.ticket);
}
std::string words_of(const group_result& result) {
  auto words = result.why + (result.id != group_id{} ? std::to_string(result.id.value()) : "");
  for (const auto id : result.members)
    words += ' ' + std::to_string(id.value());
  return words_of(result.what, words);
}

member_change change_of(const std::string& verb, const std::string& id, const std::string& address = {}) {
  const word_list verbs{"add", "remove", "promote", "replace", "move"};
  return {static_cast<member_change::kind>(std::ranges::find(verbs, verb) - verbs.begin()), peer_id{std::stoul(id)},
          address};
}

class program {
public:
  program(caf::actor_system& system, const group_host_config& config) : host_{system, config}, self_{system} {
    host_.watch_groups(caf::actor_cast<group_listener>(self_));
  }

  /// Executes the lines that another thread sends to `handle`, until an empty one.
  void serve() {
    for (bool is_over = false; !is_over;)
      self_->receive([&](const group_arrived& m) { make_group(m); },
                     [&](const group_left& m) {
                       events_ += m.name + ": " + std::array{"deleted", "moved", "failed"}.at(std::to_underlying(m.why))
                           + ": " + m.words + "; ";
                       std::erase_if(groups_, [&](const auto& each) { return each.second.arrived.id == m.id; });
                     },
                     [&](const std::string& line) { (is_over = line.empty()) ? void() : print_reply(line); });
  }
  [[nodiscard]] caf::actor handle() const { return caf::actor_cast<caf::actor>(self_); }

private:
  struct group {
    group_arrived arrived;
    std::shared_ptr<node> its_node = {};
    std::optional<durable_peer> raft = {};
    caf::actor actor = {};
  };

  template <class State>
  void make_sum(group& made) {
    auto replica = std::make_shared<replicated<State>>(host_, made.arrived.id);
    made.actor = caf::actor_cast<caf::actor>(replica->actor());
    made.its_node = std::move(replica);
  }

  std::string make_group(const group_arrived& arrived) try {
    group made{arrived};
    if (arrived.kind == "log")
      made.raft = make(host_, arrived.id, [&](caf::actor_system& system, peer_id, const peer_handle& peer) {
        return caf::actor_cast<service_actor>(made.actor = system.spawn(keep_log, peer));
      });
    else if (arrived.kind == "plain")
      made.its_node = std::make_shared<node>(host_, arrived.id, std::make_shared<counting_machine>());
    else if (arrived.kind == "sum")
      sum_ == "2" ? make_sum<sum_2>(made) : sum_ == "changed" ? make_sum<changed_sum>(made) : make_sum<sum_1>(made);
    if (auto former = groups_.extract(arrived.name)) // It hangs, so its `group_left` is still to come.
      groups_.emplace("former " + std::to_string(former.mapped().arrived.id.value()), std::move(former.mapped()));
    groups_.emplace(arrived.name, std::move(made));
    return "made";
  } catch (const std::runtime_error& failure) {
    return failure.what();
  }

  void print_reply(const std::string& line) try {
    std::istringstream in{line};
    word_list words{std::istream_iterator<std::string>{in}, {}};
    words.resize(std::max<std::size_t>(words.size(), 4));
    const auto reply = words[0] == "at" ? at_group(groups_.at(words[1]), words[2], words) : at_host(words[0], words);
    std::cout << reply << std::endl;
  } catch (const std::exception& failure) {
    std::cout << "threw " << failure.what() << std::endl;
  }

  static group_spec spec_of(const std::string& kind, const std::string& name, const std::string& digits) {
    group_spec spec{kind, name, {}};
    for (const auto each : digits)
      spec.members.emplace_back(static_cast<std::uint64_t>(each - '0'));
    return spec;
  }

  std::string at_host(const std::string& verb, const word_list& words) {
    if (verb == "create")
      return words_of(host_.create(spec_of(words[1], words[2], words[3])));
    if (verb == "create-many")
      return create_many(words[1], std::stoi(words[2]), std::stoi(words[3]));
    if (verb == "find")
      return words_of(host_.find(words[1]));
    if (verb == "remove")
      return words_of(host_.remove(group_id{static_cast<std::uint32_t>(std::stoul(words[1]))}));
    if (verb == "change")
      return words_of(host_.change_members(change_of(words[1], words[2], words[3])));
    if (verb == "transfer")
      return words_of(host_.transfer());
    if (verb == "events")
      return events_;
    if (verb == "make")
      return make_group({group_id{static_cast<std::uint32_t>(std::stoul(words[1]))}, words[2], words[3]});
    if (verb == "load")
      return std::to_string(count_commands(std::stoi(words[1]), std::stoi(words[2])));
    if (verb == "stop-among-calls")
      return stop_among_calls();
    if (verb == "cycle")
      return cycle(words[1], std::stoi(words[2]));
    if (verb == "heap")
      return std::to_string(::mallinfo2().uordblks);
    if (verb == "stop")
      host_.stop();
    const auto counts = host_.state().groups.value();
    return std::format("{} {} {} {} {} {}", counts.replicas, counts.running, counts.led, counts.leaderless.count,
                       counts.hanging.count, counts.leader_changes);
  }

  std::string at_group(group& one, const std::string& verb, const word_list& words) {
    if (verb == "add")
      return reply_of(one.actor, std::stoi(words[3]));
    if (verb == "get")
      return reply_of(one.actor, caf::get_atom_v);
    if (verb == "start")
      return one.raft->start(words[3]).refused ? "refused" : "started";
    if (verb == "submit") {
      const auto result = one.its_node->submit("x").get();
      return result.refused ? std::string{in_words(*result.refused)} : result.answer;
    }
    if (verb == "hang")
      return one.its_node->submit("hang", {}), "submitted";
    if (verb == "change") {
      const auto change = change_of(words[3], words.at(4));
      return words_of(one.raft ? one.raft->change_members(change) : one.its_node->change_members(change));
    }
    if (verb == "leave") { // The second call comes once this host has deleted its replica.
      const auto replicas = [this] { return host_.state().groups.value().replicas; };
      const auto before = replicas();
      const auto first = words_of(one.its_node->change_members(change_of("remove", words[3])));
      while (first == "done" && replicas() == before)
        std::this_thread::yield();
      return first + ' ' + words_of(one.its_node->change_members(change_of("remove", words[3])));
    }
    if (verb == "backup")
      return std::to_string((one.raft ? one.raft->backup(words[3]) : one.its_node->backup(words[3])).value());
    if (verb == "snapshot")
      return std::to_string(one.its_node->snapshot().value());
    if (verb == "on-disk")
      return node{host_, one.arrived.id, std::make_shared<machine_on_disk>()}.listening_at();
    if (verb == "drop")
      return std::to_string(groups_.extract(words[1]).mapped().arrived.id.value());
    const auto state = one.raft ? one.raft->state() : one.its_node->state();
    auto reply = state.role + " version " + std::to_string(state.version) + " voters";
    for (const auto& each : state.members)
      reply += each.role == member_role::voter ? ' ' + std::to_string(each.id.value()) : "";
    return reply;
  }

  std::string reply_of(const caf::actor& whom, auto request) {
    const caf::scoped_actor asker{self_->system()};
    std::string reply;
    const auto fail = [&](const caf::error& why) { reply = compat::render(asker->system(), why); };
    if (dynamic_cast<caf::event_based_actor*>(caf::actor_cast<caf::abstract_actor*>(whom)) != nullptr)
      asker->request(whom, caf::infinite, request).receive([&](const std::string& text) { reply = text; }, fail);
    else
      asker->request(whom, caf::infinite, request).receive([&](int value) { reply = std::to_string(value); }, fail);
    return reply;
  }

  /// Stops the host while calls wait for a majority, or are about to. Returns their results.
  std::string stop_among_calls() {
    const auto call = [](auto act) { return std::async(std::launch::async, [act] { return words_of(act()); }); };
    std::array results{call([this] { return host_.create(spec_of("sum", "late", "1")); }),
                       call([this] { return host_.find("late"); }),
                       call([this] { return host_.change_members(change_of("remove", "2")); }),
                       call([this] { return groups_.at("a").its_node->change_members(change_of("add", "3")); })};
    results.front().wait_for(300ms);
    host_.stop();
    std::string all;
    for (auto& each : results)
      all += each.get() + "; ";
    return all;
  }

  /// Creates a group on this host alone, runs a command there, and removes it, so many times.
  std::string cycle(const std::string& kind, int count) {
    for (int i = 0; i < count; ++i) {
      const auto id = host_.create(spec_of(kind, "job", "1")).id;
      self_->receive([&](const group_arrived& m) { make_group(m); });
      auto& job = groups_.at("job");
      if (job.raft)
        static_cast<void>(job.raft->wait_for_leader(1min));
      at_group(job, kind == "sum" ? "add" : kind == "log" ? "start" : "submit", {"", "", "", "1"});
      if (const auto removed = host_.remove(id); !removed.is_done())
        return words_of(removed);
      self_->receive([&](const group_left&) { groups_.erase("job"); });
    }
    return "done";
  }

  /// Several threads create the groups from `first` to before `last`. Returns the first result that is not done.
  std::string create_many(const std::string& kind, int first, int last) {
    std::array<group_result, 16> results;
    {
      std::array<std::jthread, results.size()> threads;
      for (std::size_t own = 0; own < results.size(); ++own)
        threads.at(own) = std::jthread([&, own] {
          results.at(own).what = change_result::kind::done;
          for (auto i = first + static_cast<int>(own); i < last && results.at(own).is_done(); i += results.size())
            results.at(own) = host_.create(spec_of(kind, 'g' + std::to_string(i), "123"));
        });
    }
    const auto* failed = std::ranges::find_if_not(results, &group_result::is_done);
    return failed != results.end() ? words_of(*failed) : "done";
  }

  /// Keeps so many commands under way in each group that this host leads. Returns how many were answered in time.
  std::uint64_t count_commands(int under_way, int seconds) {
    std::vector<node*> led;
    for (auto& [name, each] : groups_)
      if (each.its_node && each.its_node->state().is_leader)
        led.push_back(each.its_node.get());
    const auto end = std::chrono::steady_clock::now() + 1s * seconds;
    std::atomic<std::uint64_t> answered; // Callbacks run on the node's threads.
    const auto open = std::make_shared<std::latch>(std::ssize(led) * under_way);
    const std::function<void(node*)> submit = [&](node* to) {
      to->submit(std::string(128, 'x'), [&, to, open](const outcome& how) {
        if (std::chrono::steady_clock::now() >= end)
          return open->count_down();
        answered += how.refused ? 0 : 1;
        submit(to);
      });
    };
    for (auto* each : led)
      for (int i = 0; i < under_way; ++i)
        submit(each);
    open->wait();
    return answered;
  }

  group_host host_;
  caf::scoped_actor self_;
  std::string sum_ = variable("SUM");
  std::map<std::string, group> groups_;
  std::string events_;
};

} // namespace

int main(int argc, char** argv) try {
  auto config = group_host_config::of(std::stoul(argv[1]), argv[2], {argv + 3, argv + argc});
  config.ticket = variable("TICKET");
  if (!variable("HTTP").empty())
    config.http = serve_http(variable("HTTP"), {.admin_secret = "a long secret of the operators"});
  if (const auto folder = variable("CERTIFICATES"); !folder.empty()) {
    const auto own = folder + "/node-" + argv[1];
    config.tls = tls_mode::require;
    config.certificates = {own + ".crt", own + ".key", folder + "/ca.crt"};
  }
  if (!variable("HOLD").empty())
    config.max_program_version = 1;
  if (!variable("FAST").empty()) {
    config.segment_bytes = std::size_t{1} << 20;
    config.options.times = {};
  }
  node_system<> system;
  program own{system, config};
  const std::jthread reader{[to = own.handle()] {
    for (std::string line; std::getline(std::cin, line);)
      caf::anon_send(to, line);
    caf::anon_send(to, std::string{});
  }};
  own.serve();
} catch (const std::exception& failure) {
  std::cout << "threw " << failure.what() << std::endl;
  return 1;
}
