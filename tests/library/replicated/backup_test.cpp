// Snapshots on demand, backups and restores.
#include "messages/log_offsets.hpp"
#include "tests/library/replicated/nodes.hpp"
#include "troupe/agenda.hpp"
#include "troupe/shards.hpp"

#include <fstream>
#include <future>
#include <iterator>

namespace troupe::library::backup_test {

using doctest::Contains;
namespace fs = std::filesystem;

/// Appends each command to a text. A `!` emits an effect, and a `t` sets a timer that appends `T` after an hour.
struct diary final : state_machine {
  struct view final : state_view {
    std::string next_chunk() override { return text.empty() ? more() : std::exchange(text, {}); }
    std::string text;
    std::function<std::string()> more;
  };

  std::size_t apply(std::span<const command> commands, answer_list& answers) override {
    const auto content = commands.front().content;
    text += content;
    if (content == "!")
      plans.emit(text);
    if (content == "t")
      plans.set_timer("t", plans.now() + 1h / 1us, "T");
    answers.add(std::to_string(plans.now()));
    return 1;
  }
  void query(std::string_view content, answer_list& answers) override {
    std::string effects;
    for (const auto& each : plans.effects())
      effects += std::to_string(each.id) + std::string{each.content.view()};
    answers.add(content == "effects" ? effects : text);
  }
  std::unique_ptr<state_view> save() override {
    auto made = std::make_unique<view>();
    made->text = text;
    made->more = more;
    return made;
  }
  void load(chunk_source& chunks) override { text = read_all(chunks); }
  agenda* effects_and_timers() override { return &plans; }
  [[nodiscard]] std::vector<std::uint64_t> saved_layout(program_version) const override { return {layout}; }

  std::string text;
  agenda plans;
  std::uint64_t layout = 1;
  std::function<std::string()> more = [] { return ""; }; ///< Gives a view's chunks after the text.
};

struct diaries : nodes_of<> {
  explicit diaries(std::size_t count = 1) : nodes_of{count} {
    adjust = [this](node_config& config) {
      config.max_feature_level = level;
      config.options.wall_clock = [by = ahead] {
        return (std::chrono::system_clock::now() + by).time_since_epoch() / 1us;
      };
    };
  }

  void start_all() {
    for (std::size_t i = 0; i < nodes.size(); ++i)
      start(i, machine = std::make_shared<diary>());
  }
  /// Returns the command's time.
  std::int64_t write(const std::string& command, std::size_t at = 0) {
    const auto result = (*this)[at].submit(command).get();
    REQUIRE_FALSE(result.refused);
    return std::stoll(result.answer);
  }
  std::string read(const std::string& query = "") { return (*this)[0].read(query).get().answer; }
  log_index restore(const std::string& path, const state_machine* program = nullptr) {
    std::map<peer_id, std::string> members;
    for (std::size_t i = 0; i < nodes.size(); ++i)
      members[config(i).id] = config(i).data_directory;
    return node::restore(path, members, "troupe", program);
  }

  feature_level level = highest_feature_level;
  std::chrono::hours ahead{};
  std::shared_ptr<diary> machine; ///< Of the last node.
  std::string file = disk / "backup";
};

std::string bytes_of(const std::string& path) {
  std::ifstream in{path, std::ios::binary};
  return {std::istreambuf_iterator<char>{in}, {}};
}

TEST_CASE("A backup at a follower that has just returned holds all that was acknowledged") {
  diaries old{3};
  SUBCASE("at the newest level") {}
  SUBCASE("at level 1") {
    old.level = 1;
  }
  old.start_all();
  const auto leader = old.leader();
  const auto follower = (leader + 1) % 3;
  old.write("a", follower);
  REQUIRE(old[leader].change_members({member_change::kind::add, peer_id{9}, free_addresses(1)[0]}).why.empty());
  old[follower].snapshot();
  old.nodes[follower].reset();
  old.write("b", leader);
  const auto index = old.start(follower, std::make_shared<diary>()).backup(old.file);
  old.write("lost", leader);

  diaries next{2};
  next.level = old.level;
  CHECK(next.restore(old.file) == index);
  next.start_all();
  next.write("c", 1);
  CHECK(next.read() == "abc");
  CHECK(next[0].state().members.size() == 2);
}

TEST_CASE_FIXTURE(diaries, "A restore keeps level, log time, timers and undelivered effects") {
  start_all();
  REQUIRE(eventually([&] { return nodes[0]->state().level == level; }));
  write("!");
  const auto time = write("t");
  nodes[0]->backup(file);
  write("!");

  diaries next;
  next.restore(file);
  next.level = 2;
  CHECK_THROWS_WITH(next.start_all(), Contains("needs feature level"));
  next.level = level;
  next.ahead = -2h;
  next.start_all();
  CHECK(next.write("x") >= time);
  next.write("!");
  CHECK(next.read("effects") == "1!" + std::to_string(next.machine->plans.id_floor() + 1) + "!tx!");
  next.ahead = 2h;
  next.start_all();
  CHECK(next.read() == "!tx!T");
}

TEST_CASE("Effect ids rise across each restore of a backup, and pending effects keep theirs") {
  diaries old;
  SUBCASE("at the newest level") {}
  SUBCASE("at level 1") {
    old.level = 1;
  }
  old.start_all();
  old.write("!");
  old[0].backup(old.file);
  old.write("!");
  auto reached = old.machine->plans.last_effect();
  for (int round = 0; round < 2; ++round) {
    diaries next;
    next.level = old.level;
    next.restore(old.file);
    CHECK(bytes_of(next.disk / "1/identity").starts_with("troupe data directory, format 5\n"));
    next.start_all();
    next.write("!");
    const auto id = next.machine->plans.last_effect();
    CHECK(id > reached);
    CHECK(id < std::uint64_t{1} << 53);
    const auto pending = "1!" + std::to_string(id) + "!!";
    CHECK(next.read("effects") == pending);
    next.start_all();
    CHECK(next.read("effects") == pending);
    next[0].snapshot();
    next.start_all();
    next.write("!");
    CHECK(next.read("effects") == pending + std::to_string(reached = id + 1) + "!!!");
    CHECK(next[0].state().level == old.level);

    next[0].backup(next.file);
    diaries last;
    last.level = old.level;
    last.restore(next.file);
    last.start_all();
    last.write("!");
    CHECK(last.machine->plans.last_effect() > reached + 1);
    reached = last.machine->plans.last_effect();
  }
}

TEST_CASE("A snapshot before the first effect keeps the id floor, also one of a program without an agenda") {
  nodes_of<> old{1};
  REQUIRE(old.start(0, std::make_shared<counter>()).submit("7").get().is_answered());
  old[0].backup(old.disk / "backup");
  diaries next;
  const auto restored_at = static_cast<std::uint64_t>(system_time());
  next.restore(old.disk / "backup");
  REQUIRE(next.start(0, std::make_shared<counter>()).read("").get().answer == "7");
  next[0].snapshot();
  next.start_all();
  next.write("!");
  CHECK(next.machine->plans.last_effect() > restored_at);
}

TEST_CASE("Without a majority a snapshot is durable, and a backup is refused") {
  diaries two{2};
  two.start_all();
  two.write("a");
  two.nodes[1].reset();
  const auto committed = two[0].state().commit;
  const auto index = two[0].snapshot();
  CHECK(index >= committed);
  two.nodes[0].reset();
  auto config = two.config(0);
  config.options.client_deadline = 2s;
  node alone{config, std::make_shared<diary>()};
  CHECK(alone.state().snapshot == index);
  CHECK_THROWS_WITH(alone.backup(two.file), Contains("no leader"));
  alone.stop();
  CHECK_THROWS_WITH(alone.backup(two.file), Contains("has stopped"));
  CHECK_THROWS_WITH(alone.snapshot(), Contains("has stopped"));
  CHECK_FALSE(fs::exists(two.file));
}

TEST_CASE_FIXTURE(diaries, "A failed backup leaves no file, and the node goes on") {
  start_all();
  write("a");
  CHECK_THROWS_WITH(nodes[0]->backup(disk / "missing/backup"), Contains("No such file or directory"));
  const auto sound = std::exchange(machine->more, []() -> std::string { throw std::range_error{"a bad page"}; });
  CHECK_THROWS_WITH(nodes[0]->backup(file), "a bad page");
  CHECK(std::distance(fs::directory_iterator{disk / ""}, {}) == 1);
  machine->more = sound;
  nodes[0]->backup(file);
  const auto first = bytes_of(file);
  write("b");
  CHECK_THROWS_WITH(nodes[0]->backup(file), Contains("overwrites nothing"));
  CHECK(bytes_of(file) == first);
}

TEST_CASE_FIXTURE(diaries, "A backup spares a file that has appeared at its path meanwhile") {
  start_all();
  write("a");
  machine->more = [&] {
    std::ofstream{file} << "another";
    return std::string{};
  };
  CHECK_THROWS_WITH(nodes[0]->backup(file), Contains("overwrites nothing"));
  CHECK((bytes_of(file) == "another"));
  CHECK(std::distance(fs::directory_iterator{disk / ""}, {}) == 2);
}

TEST_CASE_FIXTURE(diaries, "A backup streams while its node serves, and outlasts a stop") {
  start_all();
  write("a");
  constexpr std::size_t chunk_bytes = std::size_t{1} << 17;
  fs::create_directory(file);
  std::size_t chunks = 0;
  machine->more = [&] {
    CHECK(fs::directory_iterator { file } -> file_size() >= chunks * chunk_bytes);
    CHECK_FALSE(fs::exists(file + "/whole"));
    std::async(std::launch::async, [&] { ++chunks < 3 ? static_cast<void>(write("b")) : nodes[0]->stop(); }).get();
    return std::string(chunks <= 4 ? chunk_bytes : 0, 'x');
  };
  nodes[0]->backup(file + "/whole");
  diaries next;
  auto damaged = bytes_of(file + "/whole");
  damaged[3 * chunk_bytes] ^= 1; // Far behind the head.
  std::ofstream{next.file, std::ios::binary} << damaged;
  CHECK_THROWS_WITH(next.restore(next.file), Contains("does not match its checksum. Copy it again"));
  CHECK_FALSE(fs::exists(next.disk / "1"));
  next.restore(file + "/whole");
  next.start_all();
  CHECK((next.read() == 'a' + std::string(4 * chunk_bytes, 'x')));
}

TEST_CASE_FIXTURE(diaries, "A restore refuses a cut, damaged or foreign file, and overwrites nothing") {
  start_all();
  write("!");
  nodes[0]->backup(file);
  nodes[0]->snapshot();
  nodes[0]->stop();
  const auto good = bytes_of(file);
  diaries next{2};
  const auto refuses = [&](const std::string& bytes, const char* cause) {
    fs::remove(next.file);
    std::ofstream{next.file, std::ios::binary} << bytes;
    CHECK_THROWS_WITH(next.restore(next.file), Contains(cause));
    REQUIRE_FALSE(fs::exists(next.disk / "1"));
  };
  for (std::size_t at = 0; at < good.size(); ++at) {
    auto flipped = good;
    flipped[at] ^= 1;
    for (const auto& bad : {flipped, good.substr(0, at)})
      refuses(bad, at < 8 ? "does not begin as a backup" : "damaged");
  }
  refuses(good + '\n', "cut or extended");
  refuses("REDIS0011", "an RDB file");
  refuses(bytes_of(fs::directory_iterator { disk / "1/log/snapshots" } -> path()), "a snapshot of a data directory");
  CHECK_THROWS_WITH(next.restore(disk / "missing"), Contains("No such file"));
  diary other;
  other.layout = 2;
  CHECK_THROWS_WITH(next.restore(file, &other), Contains("other fields"));

  const auto restore_beside = [&](const std::string& second) {
    node::restore(file, {{peer_id{1}, next.disk / "1"}, {peer_id{2}, second}});
  };
  CHECK_THROWS_WITH(restore_beside(disk / "1"), Contains("is not empty"));
  CHECK_THROWS_WITH(restore_beside(file), Contains("is a file"));
  CHECK_THROWS_WITH(restore_beside(next.disk / "./1/"), Contains("a directory of its own"));
  CHECK_THROWS_AS(node::restore(file, {}), std::invalid_argument);
  CHECK_FALSE(fs::exists(next.disk / "1"));

  next.restore(file);
  CHECK_THROWS_WITH(next.start(0, std::make_shared<diary>(other)), Contains("layout has changed"));
}

TEST_CASE_FIXTURE(diaries, "A sharded node refuses a snapshot on demand and a backup") {
  struct factory final : shard_factory {
    std::shared_ptr<state_machine> make(shard_id) override { return std::make_shared<counter>(); }
  };
  sharded_node sharded{config(0), {.shards = 2, .replicas = 1}, std::make_shared<factory>()};
  CHECK_THROWS_WITH(sharded.snapshot(), Contains("sharded_node"));
  CHECK_THROWS_WITH(sharded.backup(file), Contains("sharded_node"));
}

} // namespace troupe::library::backup_test
