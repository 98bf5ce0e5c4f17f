// A state on disk after `troupe recover`, and `node::adopt_state`.
#include "messages/log_offsets.hpp"
#include "persistence/recovered_mark.hpp"
#include "tests/library/replicated/journal.hpp"
#include "tests/library/replicated/nodes.hpp"

#include <array>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iterator>

namespace troupe::library::recovered_state_test {

using doctest::Contains;
using on_disk_test::model_disk;
using state_files = model_disk::transaction;
namespace fs = std::filesystem;

/// What all state machines of a cluster are like.
struct program {
  bool is_on_disk = true;
  bool has_agenda = true;
  program_version version = 1;
};

/// A `w` sets a timer that appends `W` after an hour. A command's answer is its time.
class diary final : public on_disk_test::journal {
public:
  diary(model_disk& disk, const program& kind, std::string mark, std::atomic<std::uint64_t>& marked_up_to)
      : journal{disk}, kind_{kind}, mark_{std::move(mark)}, marked_up_to_{marked_up_to} {}

  std::size_t apply(std::span<const command> commands, answer_list& answers) override {
    answer_list sizes;
    static_cast<void>(journal::apply(commands.first(1), sizes));
    if (commands.front().content == "w")
      plans().set_timer("w", plans().now() + 1h / 1us, "W");
    answers.add(std::to_string(commands.front().leader_time));
    return 1;
  }
  void query(std::string_view content, answer_list& answers) override {
    std::string ids;
    for (const auto& each : plans().effects())
      ids += std::to_string(each.id) + ' ';
    if (content.empty())
      journal::query(content, answers);
    else
      answers.add(content == "effects" ? ids : std::to_string(plans().id_floor()));
  }
  void load(chunk_source& chunks) override {
    note_move(~std::uint64_t{});
    journal::load(chunks);
  }
  void store_checkpoint(const state_checkpoint& checkpoint, bool must_sync) override {
    note_move(checkpoint.index.value());
    journal::store_checkpoint(checkpoint, must_sync);
  }
  std::optional<state_checkpoint> stored_checkpoint() override {
    return kind_.is_on_disk ? journal::stored_checkpoint() : std::nullopt;
  }
  agenda* effects_and_timers() override { return kind_.has_agenda ? &plans() : nullptr; }
  [[nodiscard]] program_version highest_program_version() const override { return kind_.version; }

private:
  agenda& plans() { return *journal::effects_and_timers(); }
  void note_move(std::uint64_t index) {
    if (fs::exists(mark_))
      marked_up_to_ = std::max(marked_up_to_.load(), index);
  }

  program kind_;
  std::string mark_;
  std::atomic<std::uint64_t>& marked_up_to_;
};

struct cluster {
  explicit cluster(std::size_t count, const program& its = {}) : kind{its}, disks(count), nodes{count} {
    nodes.adjust = [this](node_config& config) {
      config.max_feature_level = level;
      config.options.snapshots.trailing_entries = 0;
      config.options.wall_clock = [by = ahead, origin = origin] { return system_time() - origin + by / 1us; };
    };
  }

  [[nodiscard]] std::string directory(std::size_t i) const { return nodes.config(i).data_directory; }
  [[nodiscard]] std::string mark(std::size_t i) const { return directory(i) + "/recovered"; }
  [[nodiscard]] std::shared_ptr<diary> machine(std::size_t i) {
    return std::make_shared<diary>(disks[i], kind, mark(i), marked_up_to);
  }
  void start(std::size_t i) { nodes.start(i, machine(i)); }
  void start_all() {
    for (std::size_t i = 0; i < disks.size(); ++i)
      start(i);
  }
  void stop_all() { std::ranges::fill(nodes.nodes, nullptr); }
  void give_all(const state_files& files) {
    for (auto& each : disks)
      each.written = files;
  }
  /// Returns the command's time.
  std::int64_t write(const std::string& command, std::size_t at = 0) {
    // At level 1, a command that goes to a stopped leader is uncertain.
    REQUIRE(eventually([&] { return nodes[at].read("").get().is_answered(); }));
    const auto result = nodes[at].submit(command).get();
    REQUIRE_FALSE(result.refused);
    return std::stoll(result.answer);
  }
  std::string read(const std::string& query = "") { return nodes[0].read(query).get().answer; }
  /// Returns the end of the longest log. The node that has taken a command may not have its entry yet.
  [[nodiscard]] log_index last_index() const {
    log_index last;
    for (const auto& each : nodes.nodes)
      last = each ? std::max(last, each->state().last) : last;
    return last;
  }
  /// Stops a node once it has applied all that any node has, and returns its state.
  state_files stop_up_to_date(std::size_t i) {
    const auto goal = last_index();
    REQUIRE(eventually([&] { return nodes[i].state().applied >= goal; }));
    nodes.nodes[i].reset();
    return disks[i].written;
  }
  void recover_from(const std::string& old) const {
    std::string line = "'" TROUPE_PROGRAM "' recover --accept-loss '" + old + "'";
    for (std::size_t i = 0; i < disks.size(); ++i)
      line += " --to '" + directory(i) + "'";
    REQUIRE(std::system((line + " >/dev/null 2>&1").c_str()) == 0); // NOLINT(cert-env33-c,concurrency-mt-unsafe)
  }
  log_index adopt() { return node::adopt_state(nodes.config(0), *machine(0)); }

  program kind;
  feature_level level = highest_feature_level;
  std::chrono::hours ahead{};
  std::int64_t origin = 0; ///< Where the wall clock counts from.
  /// The highest index that a state has moved to while its directory had the mark.
  std::atomic<std::uint64_t> marked_up_to = 0;
  std::vector<model_disk> disks;
  nodes_of<> nodes;
};

/// Of three nodes one directory is left. Its log has "a!", and the newest state has more.
struct lost_cluster {
  explicit lost_cluster(const program& kind = {}, feature_level level = highest_feature_level) : old{3, kind} {
    old.level = level;
    old.start_all();
    REQUIRE(eventually([&] { return old.nodes[0].state().level == level; }));
    old.write("a");
    behind = old.stop_up_to_date(2);
    old.start(2);
    old.nodes.nodes[1].reset(); // So the third node applies nothing that its own log lacks.
    old.write("!");
    static_cast<void>(old.stop_up_to_date(2));
    old.start(1);
    fs::copy(old.directory(2), left, fs::copy_options::recursive);
    equal = old.disks[2].written;
    old.write("!");
    time = old.write("w");
    ahead = old.stop_up_to_date(1);
    old.stop_all();
  }

  cluster old;
  std::string left = old.nodes.disk / "left";
  state_files behind;
  state_files equal;
  state_files ahead;
  std::int64_t time = 0; ///< Of the last command.
};

std::map<std::string, std::string> files_in(const std::string& directory) {
  std::map<std::string, std::string> all;
  for (const auto& each : fs::recursive_directory_iterator{directory})
    if (std::ifstream in{each.path(), std::ios::binary}; each.is_regular_file())
      all[each.path()] = std::to_string(crc32c(std::string{std::istreambuf_iterator<char>{in}, {}}));
  return all;
}

/// Takes the lone node's part of the remedy, and restores its backup into `next`.
void rescue(const state_files& files, cluster& next) {
  cluster lone{1, next.kind};
  lone.level = 0;
  lone.give_all(files);
  CHECK(lone.adopt() == files.checkpoint.index);
  CHECK(lone.disks[0].synced.checkpoint.node_state == files.checkpoint.node_state);
  lone.start(0);
  const auto backup = lone.nodes.disk / "backup";
  lone.nodes[0].backup(backup);
  std::map<peer_id, std::string> members;
  for (std::size_t i = 0; i < next.disks.size(); ++i)
    members[next.nodes.config(i).id] = next.directory(i);
  node::restore(backup, members);
}

TEST_CASE("A state that is ahead of a recovered log is refused, and a lone node, a backup and a restore keep it") {
  program kind;
  feature_level level = highest_feature_level;
  SUBCASE("at the newest level, and a second version") {
    kind.version = 2;
  }
  SUBCASE("at level 1") {
    level = 1;
  }
  const lost_cluster lost{kind, level};
  cluster recovered{3, kind};
  recovered.recover_from(lost.left);
  recovered.give_all(lost.ahead);
  const auto before = files_in(recovered.directory(0));
  for (int tries = 0; tries < 2; ++tries)
    CHECK_THROWS_WITH(recovered.start(0), Contains("call node::adopt_state on a copy"));
  CHECK(files_in(recovered.directory(0)) == before);
  CHECK(recovered.disks[0].checkpoints == 0);

  cluster next{3, kind};
  next.level = 0;
  const auto began = system_time();
  rescue(lost.ahead, next);
  if (kind.version > 1) {
    next.kind.version = 1;
    CHECK_THROWS_WITH(next.start(0), Contains("version"));
    next.kind = kind;
  }
  next.start_all();
  CHECK(next.write("!", 1) >= lost.time);
  CHECK(next.read() == "a!!w!");
  CHECK(next.nodes[0].state().level == level);
  const auto floor = std::stoll(next.read("floor"));
  CHECK(floor >= began);
  const auto effects = "1 2 " + std::to_string(floor + 1) + ' ';
  CHECK(next.read("effects") == effects);

  next.stop_all();
  next.ahead = 2h;
  next.start_all();
  next.write("b", 2);
  CHECK(next.read() == "a!!w!Wb");
  CHECK(next.read("effects") == effects);
  const auto goal = next.last_index(); // Once two nodes have stopped, the third commits nothing more.
  for (std::size_t i = 0; i < 3; ++i)
    REQUIRE(eventually([&] { return next.nodes[i].state().applied >= goal; }));
  next.stop_all();
  for (const auto& each : next.disks)
    CHECK(each.written.text == "a!!w!Wb");
}

TEST_CASE("A recovered cluster starts on states that are equal to its log, behind it or new") {
  const lost_cluster lost;
  cluster next{3};
  next.recover_from(lost.left);
  next.disks[0].written = lost.equal;
  next.disks[1].written = lost.behind;
  next.start_all();
  next.write("b");
  CHECK(next.stop_up_to_date(1).text == "a!b");
  next.start(1);
  CHECK(next.stop_up_to_date(2).text == "a!b");
  for (std::size_t i = 0; i < 3; ++i)
    CHECK_FALSE(fs::exists(next.mark(i)));

  INFO("a member of the new cluster may be ahead of its log");
  next.write("c");
  next.disks[2].written = next.stop_up_to_date(1);
  next.start(2);
  next.write("d", 2);
  CHECK(next.stop_up_to_date(2).text == "a!bcd");
}

TEST_CASE("The mark of a recovery outlasts idle starts, and is gone before a state moves past it") {
  const lost_cluster lost;
  cluster next{3};
  next.recover_from(lost.left);
  for (const auto& files : {state_files{}, lost.equal}) { // One node of three commits nothing.
    next.give_all(files);
    next.start(2);
    next.stop_all();
  }
  next.disks[2].written = lost.ahead;
  CHECK_THROWS_WITH(next.start(2), Contains("the state on disk is ahead"));
  write_recovered_mark(*real_file_system(), next.directory(2), {term_number{}, lost.ahead.checkpoint.index});
  CHECK_THROWS_WITH(next.start(2), Contains("the state on disk is ahead")); // Only by its term.
  fs::resize_file(next.mark(2), 19);
  CHECK_THROWS_WITH(next.start(2), Contains("is damaged. Copy that file from another member"));
  fs::copy_file(next.mark(1), next.mark(2), fs::copy_options::overwrite_existing);

  const auto last = read_recovered_mark(*real_file_system(), next.directory(2)).value_or(log_position{});
  next.give_all(lost.equal);
  next.start(0);
  next.start(1);
  REQUIRE(eventually([&] { // The third node will need a copy of the state.
    next.write("b");
    return std::ranges::all_of(std::array{0U, 1U}, [&](std::size_t i) {
      next.nodes[i].snapshot();
      return next.nodes[i].state().log_start > last.index + 1;
    });
  }));
  next.stop_all(); // A replicator may still hold the entries for the third.
  next.start_all();
  const auto expected = next.read();
  CHECK(next.stop_up_to_date(2).text == expected);
  CHECK(next.disks[2].loads.load() == 1);
  CHECK(next.marked_up_to.load() <= last.index.value());
}

TEST_CASE("A recovered cluster with its state in memory starts, and keeps no mark") {
  const lost_cluster lost{{.is_on_disk = false}};
  cluster next{3, lost.old.kind};
  next.recover_from(lost.left);
  for (const auto* expected : {"a!b", "a!bb"}) {
    next.start_all();
    next.write("b");
    CHECK(next.read() == expected);
    CHECK_FALSE(fs::exists(next.mark(0)));
    next.stop_all();
  }
}

TEST_CASE("A release that ignores the mark of a recovery does not make a later start fail") {
  cluster old{1, {.has_agenda = false}};
  old.start(0);
  old.write("a");
  old.nodes[0].snapshot();
  const auto files = old.stop_up_to_date(0);
  fs::remove(old.directory(0) + "/interface"); // Release 0.8 records none, so its directory gets no id floor.
  cluster next{1, old.kind};
  next.recover_from(old.directory(0));
  next.give_all(files);
  const auto aside = next.nodes.disk / "aside";
  fs::rename(next.mark(0), aside); // The directory is now as the recovery of release 0.8 leaves it.
  next.start(0);
  next.write("b");
  next.stop_all();
  fs::rename(aside, next.mark(0));
  next.start(0);
  CHECK(next.read() == "ab");
  CHECK_FALSE(fs::exists(next.mark(0)));
}

/// Adopts the state of a log that began at `origin`, and that has reached `level`.
void check_time_goes_on(const program& kind, std::int64_t origin, feature_level level) {
  INFO("agenda ", kind.has_agenda, ", origin ", origin, ", level ", level);
  cluster old{1, kind};
  old.level = 6;
  old.origin = origin;
  old.start(0);
  old.write("a");
  old.nodes.adjust = [level](node_config& config) { config.max_feature_level = level; }; // The default clock.
  old.start(0);
  const bool gets_offset = origin != 0 && level > 6;
  REQUIRE(eventually([&] { return old.nodes[0].state().level == level; }));
  REQUIRE(eventually([&] { // A checkpoint with an offset has version 2.
    old.write("w");
    const auto version = old.stop_up_to_date(0).checkpoint.node_state.front();
    old.start(0);
    return version == (gets_offset ? 2 : 1);
  }));
  const auto time = old.write("w");
  const auto files = old.stop_up_to_date(0);
  cluster next{1, kind};
  next.nodes.adjust = [](node_config&) {};
  next.give_all(files);
  next.adopt();
  next.start(0);
  const auto later = next.write("b");
  CHECK(later >= time);
  CHECK(later < time + 30min / 1us);
  CHECK(next.read() == files.text + 'b');
}

TEST_CASE("An adopted state goes on with its log time, also if that began as elapsed time") {
  check_time_goes_on({}, system_time(), 6);
  check_time_goes_on({}, system_time(), 7);
  check_time_goes_on({.has_agenda = false}, system_time(), 7);
  check_time_goes_on({.has_agenda = false}, 0, 6);
}

TEST_CASE("Only adopt_state gives a state a new log, and only in a new directory of a lone node") {
  cluster old{1};
  CHECK_THROWS_WITH(old.adopt(), Contains("has no state on disk"));
  CHECK_FALSE(fs::exists(old.directory(0)));
  old.start(0);
  old.write("a");
  const auto files = old.stop_up_to_date(0);
  CHECK_THROWS_WITH(old.adopt(), Contains("is not empty"));
  cluster three{3};
  three.give_all(files);
  CHECK_THROWS_AS(three.adopt(), std::invalid_argument);
  cluster plain{1};
  plain.give_all(files);
  CHECK_THROWS_WITH(plain.start(0), Contains("log is new"));
}

} // namespace troupe::library::recovered_state_test
