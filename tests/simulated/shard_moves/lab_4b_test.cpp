// The sharded key/value scenarios of the Raft course. The ledger also checks every operation for linearizability.
#include "tests/simulated/shard_moves/lab_cluster.hpp"
#include "tests/support/seeds.hpp"

namespace troupe::lab {

namespace {

void play_4b(std::optional<std::size_t> log_limit, const std::function<void(lab_cluster&)>& scenario) {
  over_seeds(2, [&](std::uint64_t seed) {
    lab_cluster lab{seed, 12, log_limit};
    lab.create_three_groups();
    scenario(lab);
  });
}

void await_moves(lab_cluster& lab) {
  for (const auto until = lab.runtime.now() + 60s; lab.query().shards_to_move() > 0; lab.sleep(100ms))
    require(lab.runtime.now() < until, "the shards do not arrive");
}

/// Returns the keys of the shards that are wanted at `group`.
std::vector<std::string> keys_at(lab_cluster& lab, std::uint32_t group) {
  std::vector<std::string> keys;
  const auto wanted = lab.query().configuration.wanted;
  for (const auto& [key, value] : lab.expected)
    if (wanted[static_cast<std::size_t>(key.front()) % shards] == group_id{group})
      keys.push_back(key);
  require(!keys.empty(), "the group has no keys");
  return keys;
}

void change_groups_under_load(lab_cluster& lab, bool is_random) {
  lab.make_unreliable();
  lab.join({100});
  lab.put_keys(10);
  lab.begin_clerks(0ms, is_random);
  lab.sleep(150ms);
  lab.join({101});
  lab.sleep(500ms);
  lab.join({102});
  lab.sleep(500ms);
  lab.leave({100});
  lab.sleep(500ms);
  lab.leave({101});
  lab.sleep(500ms);
  lab.join({101});
  lab.join({100});
  lab.sleep(2s);
  lab.make_unreliable(false);
  lab.end_clerks();
}

} // namespace

TEST_CASE("4B-1 StaticShards") {
  play_4b({}, [](lab_cluster& lab) {
    lab.join({100});
    lab.join({101});
    lab.put_keys(10, 20);
    lab.check_all();
    await_moves(lab);
    lab.shut_down({101});
    lab.check_logs();
    const auto values = std::make_shared<std::map<std::string, std::string>>();
    for (const auto& [key, value] : lab.expected)
      lab.keep(lab.perform({lab_operation::get, 0, key}, &(*values)[key]));
    lab.sleep(2s);
    const auto is_right = [&](const auto& each) { return each.second == lab.expected.at(each.first); };
    require(std::ranges::count_if(*values, is_right) == 5, "not exactly half of the reads have ended");
    lab.start({101});
    lab.end_clerks();
    require(std::ranges::all_of(*values, is_right), "a read has a wrong value");
  });
}

// A clerk of another controller would send every shard to group 100, in any epoch.
TEST_CASE("4B-2 Rejection") {
  play_4b({}, [](lab_cluster& lab) {
    lab.join({100});
    lab.join({101});
    lab.put_keys(10, 20);
    await_moves(lab);
    const auto host = lab.cluster().shards().host_at(lab.cluster().group(group_id{100}).leader(), group_id{100});
    std::set<std::string> served;
    for (const auto& [key, value] : lab.expected)
      for (sharding::epoch_number epoch = 0; epoch < 5; ++epoch) {
        const auto shard = static_cast<shard_id>(key.front()) % shards;
        std::string query;
        sharding::put_query_header(query, {sharding::operation_kind::client, shard, epoch});
        answer_list answers;
        const auto get = to_request({lab_operation::get, shard, key});
        host->query(query + lab.cluster().ledger().asks(get.what, get.content, lab.runtime.now()).second, answers);
        if (answers.bytes.front() == static_cast<char>(sharding::verdict::wrong_epoch))
          continue;
        require(answers.bytes.ends_with(value), "a group answers for a shard that it lacks");
        served.insert(key);
      }
    require(served.size() == 5, "the group does not serve exactly half of the keys");
  });
}

TEST_CASE("4B-3 JoinLeave") {
  play_4b({}, [](lab_cluster& lab) {
    lab.join({100});
    lab.put_keys(10);
    lab.check_all();
    lab.join({101});
    lab.check_and_append();
    lab.leave({100});
    lab.check_and_append();
    lab.sleep(1s);
    lab.check_logs();
    lab.shut_down({100});
    lab.check_all();
  });
}

TEST_CASE("4B-4 Snapshot") {
  play_4b(1000, [](lab_cluster& lab) {
    lab.join({100});
    lab.put_keys(30, 20);
    lab.check_all();
    lab.join({101});
    lab.join({102});
    lab.leave({100});
    lab.check_and_append();
    lab.leave({101});
    lab.join({100});
    lab.check_and_append();
    lab.sleep(1s);
    lab.check_all();
    lab.sleep(1s);
    lab.check_logs();
    lab.shut_down({100, 101, 102});
    lab.start({100, 101, 102});
    lab.check_all();
  });
}

TEST_CASE("4B-5 MissChange") {
  play_4b(1000, [](lab_cluster& lab) {
    const auto in_each_group = [&](std::size_t server, void (stage_world::*act)(peer_id)) {
      for (std::uint32_t group = 100; group <= 102; ++group)
        (lab.cluster().*act)(lab_cluster::nodes_of(group)[server]);
    };
    lab.join({100});
    lab.put_keys(10, 20);
    lab.check_all();
    lab.join({101});
    in_each_group(0, &stage_world::crash);
    lab.join({102});
    lab.leave({101});
    lab.leave({100});
    lab.check_and_append();
    lab.join({101});
    lab.check_and_append();
    in_each_group(0, &stage_world::start);
    lab.check_and_append();
    lab.sleep(2s);
    in_each_group(1, &stage_world::crash);
    lab.join({100});
    lab.leave({102});
    lab.check_and_append();
    in_each_group(1, &stage_world::start);
    lab.check_all();
  });
}

TEST_CASE("4B-6 Concurrent1") {
  play_4b(100, [](lab_cluster& lab) {
    lab.join({100});
    lab.put_keys(10);
    lab.begin_clerks(10ms);
    lab.sleep(150ms);
    lab.join({101});
    lab.sleep(500ms);
    lab.join({102});
    lab.sleep(500ms);
    lab.leave({100});
    for (const auto group : {100U, 101U, 102U}) {
      lab.shut_down({group});
      lab.sleep(100ms);
    }
    lab.leave({102});
    lab.sleep(100ms);
    lab.start({100, 101, 102});
    lab.sleep(100ms);
    lab.join({100});
    lab.leave({101});
    lab.sleep(500ms);
    lab.join({101});
    lab.sleep(1s);
    lab.end_clerks();
    lab.check_all();
  });
}

TEST_CASE("4B-7 Concurrent2") {
  play_4b({}, [](lab_cluster& lab) {
    for (const auto group : {101U, 100U, 102U})
      lab.join({group});
    lab.put_keys(10, 1);
    lab.begin_clerks(50ms);
    lab.leave({100, 102});
    lab.sleep(3s);
    lab.join({100, 102});
    lab.leave({101});
    lab.sleep(3s);
    lab.join({101});
    lab.leave({100, 102});
    lab.sleep(3s);
    lab.shut_down({101, 102});
    lab.sleep(1s);
    lab.start({101, 102});
    lab.sleep(2s);
    lab.end_clerks();
    lab.check_all();
  });
}

TEST_CASE("4B-8 Concurrent3") {
  play_4b(300, [](lab_cluster& lab) {
    const auto sleep_a_while = [&] { lab.sleep(std::chrono::milliseconds{lab.chance.below(900)}); };
    lab.join({100});
    lab.put_keys(10, 1);
    lab.begin_clerks(0ms);
    for (const auto until = lab.runtime.now() + 12s; lab.runtime.now() < until;) {
      lab.join({102});
      lab.join({101});
      sleep_a_while();
      lab.shut_down({100, 101, 102});
      lab.start({100, 101, 102});
      sleep_a_while();
      lab.leave({101});
      lab.leave({102});
      sleep_a_while();
    }
    lab.sleep(2s);
    lab.end_clerks();
    lab.check_all();
  });
}

TEST_CASE("4B-9 Unreliable1") {
  play_4b(100, [](lab_cluster& lab) {
    lab.make_unreliable();
    lab.join({100});
    lab.put_keys(10);
    lab.join({101});
    lab.join({102});
    lab.leave({100});
    lab.check_and_append();
    lab.check_and_append();
    lab.join({100});
    lab.leave({101});
    lab.check_all();
    lab.check_all();
  });
}

TEST_CASE("4B-10 Unreliable2") {
  play_4b(100, [](lab_cluster& lab) {
    change_groups_under_load(lab, false);
    lab.check_all();
  });
}

TEST_CASE("4B-11 Unreliable3") {
  play_4b(100, [](lab_cluster& lab) {
    change_groups_under_load(lab, true);
    require(lab.cluster().shards().ledger().steps(sharding::operation_kind::client) > 10,
            "the clerks have written nothing");
  });
}

TEST_CASE("4B-12 Challenge1Delete") {
  play_4b(1, [](lab_cluster& lab) {
    const auto wait_and_check = [&](duration span) {
      lab.sleep(span);
      for (const auto* key : {"0", "1", "2"})
        lab.check(key);
    };
    lab.join({100});
    lab.put_keys(30, 1000);
    for (int round = 0; round < 2; ++round) {
      lab.join({101});
      lab.leave({100});
      lab.join({102});
      wait_and_check(3s);
      lab.leave({101});
      lab.join({100});
      lab.leave({102});
      wait_and_check(3s);
    }
    lab.join({101});
    lab.join({102});
    for (int second = 0; second < 3; ++second)
      wait_and_check(1s);
    std::uint64_t bytes = 0;
    const auto replicas = lab.replicas();
    for (const auto& each : replicas)
      bytes += each.snapshot_bytes + each.log_window_bytes;
    require(replicas.size() == 9 && bytes >= 90'000 && bytes <= 117'000,
            "the groups keep " + std::to_string(bytes) + " bytes");
    lab.check_all();
  });
}

TEST_CASE("4B-13 Challenge2Unaffected") {
  play_4b(100, [](lab_cluster& lab) {
    lab.make_unreliable();
    lab.join({100});
    lab.put_keys(10);
    lab.join({101});
    const auto own = keys_at(lab, 101);
    await_moves(lab);
    for (const auto& key : own)
      lab.write(lab_operation::put, key, "101");
    lab.shut_down({100});
    lab.leave({100});
    lab.sleep(1s);
    for (const auto& key : own) {
      lab.check(key);
      lab.write(lab_operation::put, key, "101-1");
      lab.check(key);
    }
  });
}

TEST_CASE("4B-14 Challenge2Partial") {
  play_4b(100, [](lab_cluster& lab) {
    lab.make_unreliable();
    lab.join({100, 101, 102});
    lab.sleep(1s);
    lab.put_keys(10);
    const auto arriving = keys_at(lab, 102);
    lab.shut_down({100});
    lab.leave({100, 102});
    for (const auto until = lab.runtime.now() + 60s; lab.query().is_in_use(group_id{102}); lab.sleep(100ms))
      require(lab.runtime.now() < until, "the shards of group 102 do not arrive");
    lab.shut_down({102});
    for (const auto& key : arriving) {
      lab.check(key);
      lab.write(lab_operation::put, key, "102-2");
      lab.check(key);
    }
  });
}

} // namespace troupe::lab
