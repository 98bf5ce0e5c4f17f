// Every number and duration of `node_config` works at its extremes, or is refused.
#include "tests/library/embedding/durable_hosts.hpp"
#include "tests/library/replicated/nodes.hpp"

#include <array>
#include <future>
#include <limits>
#include <thread>

namespace troupe::library {

namespace {

/// One value of one setting.
struct extreme_setting {
  std::string name;
  std::string value; ///< "zero", "one" or "highest".
  std::function<void(node_config&)> set;
};

std::vector<extreme_setting> all_extreme_settings() {
  std::vector<extreme_setting> all;
  const auto add = [&]<class Value>(const std::string& name, Value& (*field)(node_config&)) {
    Value highest{};
    if constexpr (std::is_same_v<Value, duration>)
      highest = duration::max();
    else
      highest = std::numeric_limits<Value>::max();
    for (const auto& each : {std::pair{"zero", Value{0}}, {"one", Value{1}}, {"highest", highest}})
      all.push_back({name, each.first, [=](node_config& config) { field(config) = each.second; }});
  };
#define SETTING(path)                                                                                                  \
  add(                                                                                                                 \
      #path, +[](node_config & config) -> auto& { return config.path; })
  SETTING(segment_bytes), SETTING(max_feature_level), SETTING(max_program_version), SETTING(reads.max_age);
  SETTING(gather.lot_bytes), SETTING(gather.waiting_bytes), SETTING(gather.unanswered_bytes);
  SETTING(gather.lot_answer_bytes), SETTING(gather.answer_bytes);
#undef SETTING
#define OPTION(path)                                                                                                   \
  add(                                                                                                                 \
      #path, +[](node_config & config) -> auto& { return config.options.path; })
  OPTION(times.heartbeat), OPTION(times.election_timeout_min), OPTION(times.election_timeout_max);
  OPTION(times.commit_notice), OPTION(times.spare_interval), OPTION(times.idle_heartbeat), OPTION(times.read_lease);
  OPTION(limits.uncommitted_bytes), OPTION(limits.request_bytes), OPTION(limits.request_entries);
  OPTION(limits.in_flight_bytes), OPTION(limits.in_flight_entries), OPTION(limits.in_flight_requests);
  OPTION(limits.snapshot_piece_bytes), OPTION(limits.log_window_bytes), OPTION(limits.apply_backlog_bytes);
  OPTION(limits.proposal_bytes), OPTION(limits.waiting_reads), OPTION(limits.waiting_read_bytes);
  OPTION(limits.forwarded_bytes), OPTION(snapshots.log_bytes), OPTION(snapshots.log_entries);
  OPTION(snapshots.ratio_percent), OPTION(snapshots.most_log_bytes), OPTION(client_deadline), OPTION(seed);
  OPTION(evaluation_limit), OPTION(effect_bytes), OPTION(evaluation_piece_bytes);
#undef OPTION
#define OPTIONAL(path)                                                                                                 \
  add(                                                                                                                 \
      #path, +[](node_config & config) -> auto& { return config.options.path.emplace(); })
  OPTIONAL(snapshots.trailing_entries), OPTIONAL(snapshots.kept), OPTIONAL(state_hash_entries);
#undef OPTIONAL
  for (const auto age : {duration{1}, duration::max()})
    all.push_back({"reads.max_age", age == duration{1} ? "one, stale" : "highest, stale", [age](node_config& config) {
                     config.reads = {read_policy::kind::stale, age};
                   }});
  return all;
}

/// Returns "serves" if a leader and its follower both answer commands and reads, and otherwise why not.
std::string try_setting(const extreme_setting& setting, const std::vector<std::string>& addresses) try {
  const scratch_directory disk;
  std::array<std::optional<node>, 2> pair;
  for (std::size_t i = 0; i < pair.size(); ++i) {
    auto config = config_of(i, addresses, disk);
    if (i == 0) // It stands early, and alone.
      config.options.times.election_timeout_min = 300ms;
    setting.set(config);
    pair.at(i).emplace(config, std::make_shared<counter>());
  }
  const auto end = std::chrono::steady_clock::now() + patience / 4;
  for (int round = 0; round < 2; ++round)
    for (auto& each : pair)
      for (const bool is_read : {false, true})
        while (const auto why = (is_read ? each->read("") : each->submit("1")).get().refused) {
          if (std::chrono::steady_clock::now() > end)
            return std::string{in_words(*why)};
          std::this_thread::sleep_for(10ms);
        }
  return "serves";
} catch (const std::invalid_argument& refused) {
  return refused.what();
}

/// Returns whether no node can work with that value, beside the defaults of the other settings.
bool must_be_refused(const extreme_setting& setting) {
  const auto is_among = [&](std::initializer_list<std::string_view> names) {
    return std::ranges::count(names, setting.name) > 0;
  };
  if (is_among({"segment_bytes", "times.election_timeout_min", "limits.proposal_bytes"}))
    return true;
  if (setting.value == "one")
    return is_among({"reads.max_age", "gather.unanswered_bytes", "times.election_timeout_max"});
  if (setting.value == "highest")
    return is_among(
        {"reads.max_age", "max_feature_level", "gather.lot_bytes", "limits.request_bytes", "times.read_lease"});
  return setting.value == "zero"
      && !is_among({"reads.max_age", "max_feature_level", "times.commit_notice", "times.spare_interval",
                    "times.idle_heartbeat", "times.read_lease", "limits.log_window_bytes", "snapshots.log_bytes",
                    "snapshots.log_entries", "snapshots.ratio_percent", "snapshots.most_log_bytes",
                    "snapshots.trailing_entries", "state_hash_entries", "seed"});
}

} // namespace

TEST_CASE("Each setting serves at zero, one and its highest value, or is refused with its name and range") {
  be_quiet();
  constexpr std::size_t at_once = 10;
  const auto all = all_extreme_settings();
  std::vector<std::string> results(all.size());
  std::vector<std::future<void>> runs;
  runs.reserve(at_once);
  for (std::size_t first = 0; first < at_once; ++first)
    runs.push_back(std::async(std::launch::async, [&, first, addresses = free_addresses(2)] {
      for (auto at = first; at < all.size(); at += at_once)
        results[at] = try_setting(all[at], addresses);
    }));
  for (auto& each : runs)
    each.get();
  for (std::size_t at = 0; at < all.size(); ++at) {
    INFO(all[at].name, " at ", all[at].value, ": ", results[at]);
    if (must_be_refused(all[at])) {
      CHECK(results[at].find(all[at].name) != std::string::npos);
      CHECK(results[at].find(" must be ") != std::string::npos);
    } else {
      CHECK(results[at] == "serves");
    }
  }
}

TEST_CASE("A node whose election timeouts are endless follows the others") {
  nodes_of<> two{2};
  two.adjust = [](node_config& config) {
    if (auto& times = config.options.times; config.id == peer_id{2}) {
      times.election_timeout_min = std::chrono::years{2};
      times.election_timeout_max = duration::max();
    }
  };
  two.start(0, std::make_shared<counter>());
  CHECK(two.start(1, std::make_shared<counter>()).submit("1").get().answer == "1");
}

TEST_CASE("With an endless deadline, a barrier at a durable peer or a bare one waits for a slow service") {
  durable::hosts<3> three;
  SUBCASE("durable") {
    for (std::size_t i = 0; i < 3; ++i) {
      three.configs[i].options.client_deadline = duration::max();
      three.open(i);
    }
  }
  SUBCASE("bare") {
    for (const auto id : three.ids) {
      auto parts = three.parts(id);
      parts.options.client_deadline = duration::max();
      parts.service = caf::actor_cast<service_actor>(three.inboxes[id.value() - 1]);
      three.peers[id] = make(three.system, std::move(parts));
    }
    three.begin_all();
  }
  const auto index = three.submit_to_leader("x");
  for (const auto& [id, peer] : three.peers) {
    REQUIRE(eventually([&, &own = peer] { return three.state(own).commit >= index; }));
    three.test->request(controls_of(peer), 500ms, read_barrier{})
        .receive([](const barrier_reply&) { FAIL_CHECK("the barrier has not waited"); }, [](const caf::error&) {});
    three.next(id.value() - 1);
    CHECK_FALSE(three.barrier(peer).refused.has_value());
  }
}

} // namespace troupe::library
