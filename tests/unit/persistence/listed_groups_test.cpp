// A log with a list of its groups forgets all others, and a bad snapshot fails only its own group.
#include "effort.hpp"
#include "ledger.hpp"
#include "losses.hpp"

#include "persistence/data_directory.hpp"
#include "persistence/log_dump.hpp"
#include "persistence/log_inspection.hpp"

#include <doctest/doctest.h>

#include <cerrno>
#include <sstream>

namespace troupe::test::listed_groups {

namespace {

constexpr group_id g2{2};

log_options with_list(const std::set<group_id>& listed, bool may_lose = false) {
  auto options = small_segments();
  options.listed_groups = listed;
  options.may_lose = may_lose;
  return options;
}

std::size_t count_segments(simulated_disk& disk) {
  return static_cast<std::size_t>(
      std::ranges::count_if(disk.list("d/log"), [](const auto& name) { return segment_number(name).has_value(); }));
}

/// A log, and what it should hold.
struct listed_log {
  explicit listed_log(std::set<group_id> groups) : listed{std::move(groups)} {
    open();
    for (const auto each : listed)
      write(voting(each, 3, 2));
  }

  void open(bool may_lose = false) { log.emplace(disk, "d/log", with_list(listed, may_lose)); }

  void write(const log_write& one) {
    submit(*log, {one});
    perform(wanted, {one});
  }

  void add(group_id group, std::size_t bytes = 10) {
    write(appending(group, {batch(3, wanted[group.value()].last() + 1, {std::string(bytes, 'x')})}));
  }

  void compact(group_id group) {
    const auto last = wanted[group.value()].last();
    write(beginning(group, 3, last, last));
  }

  /// The group writes about so many segments, and compacts them away.
  void churn(group_id group, int segments) {
    for (int i = 0; i < segments; ++i) {
      for (int entry = 0; entry < 4; ++entry)
        add(group, 800);
      compact(group);
      run_chores(*log);
    }
  }

  void forget(group_id group) {
    listed.erase(group);
    log->forget(group);
  }

  /// Flips a bit in the last record that holds `text`.
  void damage(const std::string& text) {
    std::string found;
    for (const auto& each : disk.paths())
      if (each.ends_with(".log") && disk.contents(each).contains(text))
        found = each;
    flip(disk, found, disk.contents(found).rfind(text));
  }

  simulated_disk disk{1};
  std::set<group_id> listed;
  std::optional<log_storage> log;
  model wanted;
};

/// Groups come, write and go. Meanwhile the power fails, the disk lacks room, and bits flip.
class changing_groups {
public:
  explicit changing_groups(std::uint64_t seed) : random_{seed}, disk_{std::make_unique<simulated_disk>(seed)} {}
  changing_groups(const changing_groups&) = delete;
  changing_groups& operator=(const changing_groups&) = delete;
  ~changing_groups() { disk_->on_call({}); }

  void play() {
    open();
    for (int i = 0; i < 300; ++i)
      step();
    disk_->on_call({});
    await_writes();
    while (now_.listed.size() > 1)
      forget_one();
    for (int i = 0; run_chore(*log_); ++i)
      REQUIRE(i < 1000);
    REQUIRE(now_.book.objection(*log_) == "");
    require_no_leftovers(*disk_, now_.listed);
    CHECK(disk_->size_of("d/log/votes") == 4096 + 1024 * most_groups);
    CHECK(next_group_ > 2 * most_groups);
  }

private:
  static constexpr std::size_t most_groups = 8;

  struct promises {
    std::set<group_id> listed;
    ledger book;
  };

  bool one_in(std::uint64_t count) { return random_() % count == 0; }

  group_id pick() {
    return *std::next(now_.listed.begin(), static_cast<std::ptrdiff_t>(random_() % now_.listed.size()));
  }

  void open() {
    log_.emplace(*disk_, "d/log", with_list(now_.listed));
    now_.book.take_up(*log_);
    for (const auto each : now_.listed) {
      histories_.insert_or_assign(each, history{random_(), 1, 3000});
      histories_.at(each).go_on({{0, contents(*log_, each.value())}});
    }
    disk_->on_call([this](const simulated_disk::call& each) -> std::optional<int> {
      if (each.is_change && one_in(each.path.ends_with("votes") ? 10 : 60))
        cut_power();
      const bool is_log = each.path.ends_with(".log") || each.path.ends_with("votes");
      return each.is_change && is_log && one_in(60) ? std::optional{ENOSPC} : std::nullopt;
    });
  }

  void step() {
    if (now_.listed.empty() || (now_.listed.size() < most_groups && one_in(6)))
      create();
    await_writes();
    if (one_in(15))
      flip_bit();
    write();
    if (one_in(10))
      forget_one();
    while (!one_in(4) && do_chore())
      ;
    if (survivor_ && one_in(25)) {
      disk_->on_call({});
      log_.reset();
      disk_ = std::move(survivor_);
      now_ = of_survivor_;
      open();
    }
  }

  void create() {
    const group_id group{next_group_++};
    now_.listed.insert(group);
    histories_.emplace(group, history{random_(), 1, 3000});
    REQUIRE(contents(*log_, group.value()) == model_group{});
  }

  // Some groups are idle, so that their records are copied.
  void write() {
    std::vector<log_write> writes;
    for (const auto group : std::set{pick(), pick()})
      if (group.value() % 3 != 0 || !now_.book.done().contains(group.value()) || one_in(10))
        for (auto& each : histories_.at(group).next())
          writes.emplace_back(std::move(each)).group = group;
    now_.book.submit(*log_, std::move(writes));
  }

  void forget_one() {
    if (now_.listed.size() < 2 || now_.book.is_waiting())
      return;
    const auto group = pick();
    now_.listed.erase(group);
    now_.book.forget(group);
    if (one_in(4))
      cut_power();
    log_->forget(group);
  }

  void await_writes() {
    while (log_->is_holding())
      REQUIRE(do_chore());
  }

  bool do_chore() {
    const auto work = log_->next_chore();
    if (!work)
      return false;
    const auto reads = disk_->count().reads;
    (*work)();
    if (disk_->count().reads > reads && one_in(3))
      forget_one();
    log_->chore_done();
    if (log_->is_holding() && one_in(3))
      forget_one();
    return true;
  }

  static void require_no_leftovers(simulated_disk& disk, const std::set<group_id>& listed) {
    for (const auto& each : disk.list("d/log/snapshots"))
      REQUIRE(listed.contains(to_snapshot_name(each).value().group));
  }

  void cut_power() {
    const auto image = disk_->clone();
    image->reseed(random_());
    image->crash();
    survivor_ = image->clone();
    of_survivor_ = now_;
    log_storage found{*image, "d/log", with_list(now_.listed)};
    REQUIRE(now_.book.objection(found) == "");
    require_no_leftovers(*image, now_.listed);
  }

  /// A start keeps everything, or each group that has voted learns of the loss. A second start finds the same.
  void flip_bit() {
    const auto image = disk_->clone();
    auto files = image->paths();
    std::erase_if(files, [](const auto& each) { return !each.ends_with(".log") && !each.ends_with("votes"); });
    const auto& file = files[random_() % files.size()];
    flip(*image, file, random_() % image->contents(file).size());
    const auto first_life = open_damaged(*image);
    image->crash();
    REQUIRE(open_damaged(*image) == first_life);
  }

  model open_damaged(simulated_disk& image) const {
    log_storage log{image, "d/log", with_list(now_.listed, true)};
    model found;
    std::set<std::uint64_t> losses;
    for (const auto& [group, content] : now_.book.done()) {
      const auto vote = (found[group] = contents(log, group)).vote;
      REQUIRE(vote == hard_state{content.vote.current_term, content.vote.voted_for, vote.lost});
      if (vote != hard_state{})
        losses.insert(vote.lost);
    }
    REQUIRE(losses.size() <= 1);
    auto book = now_.book;
    book.allow_skipping();
    if (losses.contains(0))
      REQUIRE(book.objection(log) == "");
    return found;
  }

  std::mt19937_64 random_;
  std::uint32_t next_group_ = 0;
  promises now_;
  promises of_survivor_;
  std::map<group_id, history> histories_;
  std::unique_ptr<simulated_disk> survivor_;
  std::unique_ptr<simulated_disk> disk_;
  std::optional<log_storage> log_;
};

} // namespace

TEST_CASE("Listed groups stay whole while others are forgotten, through power cuts, a full disk and flipped bits") {
  for (std::uint64_t seed = 1; seed <= rounds(40); ++seed) {
    CAPTURE(seed);
    changing_groups{seed}.play();
  }
}

TEST_CASE("A forgotten group gives back its segments and snapshots, also if only one idle group stays") {
  listed_log it{{g0, g1}};
  it.add(g0);
  it.add(g1);
  it.compact(g1);
  for (int i = 0; i < 80; ++i)
    it.add(g1, 800);
  run_chores(*it.log);
  REQUIRE(count_segments(it.disk) >= 20);
  SUBCASE("at run time") {
    it.forget(g1);
    CHECK_THROWS_AS((void)it.log->plan_read({g1, log_index{2}, log_index{2}, 1}), storage_error);
    CHECK_THROWS_AS((void)it.log->plan_snapshot(g1, mark_at(5)), storage_error);
    CHECK_THROWS_AS((void)it.log->plan_snapshot_read(g1, log_index{1}), storage_error);
  }
  SUBCASE("at a start") {
    it.listed.erase(g1);
    it.open();
  }
  run_chores(*it.log);
  CHECK(count_segments(it.disk) <= 2);
  CHECK(it.disk.list("d/log/snapshots").empty());
  it.open();
  CHECK(it.log->groups() == std::vector{g0});
  CHECK(contents(*it.log, 0) == it.wanted[0]);
}

TEST_CASE("A snapshot that is finished after its group was forgotten is removed") {
  listed_log it{{g0, g1}};
  auto sink = it.log->plan_snapshot(g1, mark_at(5))();
  it.forget(g1);
  run_chores(*it.log);
  std::exchange(sink, nullptr)->finish();
  run_chores(*it.log);
  CHECK(it.disk.list("d/log/snapshots").empty());
}

TEST_CASE("A vote in a reused slot wins against the copy that a crash has left old") {
  for (const std::uint64_t kept : {0U, 1U}) {
    listed_log it{{g0, g1}};
    for (std::uint64_t term = 4; term < 9; ++term)
      it.write(voting(g1, term));
    it.forget(g1);
    it.listed.insert(g2);
    it.log->write({voting(g2, 1, 3)});
    const auto image = it.disk.clone();
    image->crash_keeping([&](const std::string&, std::uint64_t sector, std::size_t versions) {
      return sector / 8 - 1 == kept ? versions : 0; // Each copy has 8 sectors, after as many of the header.
    });
    log_storage found{*image, "d/log", with_list(it.listed)};
    CHECK(contents(found, 2).vote == hard_state{term_number{1}, peer_id{3}});
    CHECK(contents(found, 0) == it.wanted[0]);
  }
}

TEST_CASE("Damage in a forgotten group's entries is no loss") {
  listed_log it{{g0, g1}};
  it.add(g1, 100);
  it.add(g0);
  it.forget(g1);
  it.log.reset();
  it.damage(std::string(100, 'x'));
  it.open();
  CHECK(contents(*it.log, 0) == it.wanted[0]);
}

TEST_CASE("A group without its snapshot fails alone, keeps its data, and begins empty only after a declared loss") {
  listed_log it{{g0, g1}};
  it.add(g1);
  it.compact(g1);
  it.add(g1, 50);
  it.log.reset();
  const auto snapshot = snapshot_path(1, 1, 3);
  const auto sound = it.disk.contents(snapshot);
  for (const bool is_missing : {false, true}) {
    CAPTURE(is_missing);
    is_missing ? it.disk.remove(snapshot) : flip(it.disk, snapshot, sound.size() / 2);
    CHECK_THROWS_AS((log_storage{it.disk, "d/log", small_segments()}), storage_error);
    for (int start = 0; start < 2; ++start) {
      it.open(true);
      it.churn(g0, 10);
      CHECK_THROWS_WITH_AS((void)it.log->recover(g1, 0), doctest::Contains("no whole snapshot"), storage_error);
      CHECK(contents(*it.log, 0) == it.wanted[0]);
      CHECK_FALSE(it.log->find_missing_file());
    }
    CHECK_FALSE(it.disk.exists(segment_1));
    it.add(g0, 900);
    it.add(g0);
    it.log.reset();

    const auto lossy = it.disk.clone();
    for (const auto& each : lossy->paths())
      if (const auto at = lossy->contents(each).rfind(std::string(900, 'x')); each.ends_with(".log") && at != each.npos)
        flip(*lossy, each, at + 450);
    for (int start = 0; start < 2; ++start) {
      log_storage log{*lossy, "d/log", with_list({g0, g1, g2}, true)};
      const auto found = contents(log, 1);
      CHECK(found.vote.lost != 0);
      CHECK(found == model_group{{term_number{3}, peer_id{2}, found.vote.lost}, {}});
      CHECK(contents(log, 2) == model_group{}); // Without a vote it has promised nothing.
    }

    replace_durably(it.disk, snapshot, sound);
    it.open();
    CHECK(contents(*it.log, 1) == it.wanted[1]);
    it.log.reset();
  }
}

TEST_CASE("A start finishes a loss that a power cut has interrupted, also beside a free slot") {
  listed_log it{{g0, g1}};
  for (const std::size_t bytes : {800U, 10'000U, 3000U})
    it.add(g0, bytes);
  it.forget(g1);
  it.log.reset();
  it.disk.make_unreadable(segment(2), 8192); // The repair replaces that segment, in two renames.
  const auto work = it.disk.clone();
  std::vector<std::unique_ptr<simulated_disk>> images;
  work->on_call([&](const simulated_disk::call& each) -> std::optional<int> {
    if (each.is_change)
      images.emplace_back(work->clone())->end_processes();
    return std::nullopt;
  });
  const auto last = log_storage{*work, "d/log", with_list(it.listed, true)}.recover(g0, 0).last;
  for (const auto& image : images) {
    const auto found = log_storage{*image, "d/log", with_list(it.listed, true)}.recover(g0, 0);
    CHECK(found.vote.lost != 0);
    CHECK(found.last == last);
  }
}

TEST_CASE("The tools accept a log that has forgotten a group") {
  simulated_disk disk{1};
  data_directory directory{disk, "d", "troupe", peer_id{1}, {peer_id{1}}, uuid_of_name("a disk")};
  auto options = with_list({g0, g1, g2});
  options.identity = directory.identity();
  {
    log_storage log{disk, directory.log_path(), options};
    directory.remember_log();
    submit(log, {voting(g0, 1), voting(g1, 1), appending(g0, {batch(1, 1, {"a"})})});
    submit(log, {beginning(g1, 1, 5, 5), appending(g1, {batch(1, 6, {"b"})})});
    log.forget(g1);
    submit(log, {voting(g2, 1)});
    run_chores(log);
  }
  CHECK(verify_log(disk, "d", {}, std::set{g0, g2}).verdict == log_verdict::intact);
  std::ostringstream out;
  CHECK(dump_log(disk, "d", out));
}

TEST_CASE("One group's life takes the same calls among many groups as among few") {
  const auto calls_among = [](std::uint32_t count) {
    simulated_disk disk{1};
    auto options = with_list({});
    options.segment_bytes = std::size_t{1} << 20;
    log_storage log{disk, "d/log", options};
    std::vector<log_write> votes;
    for (std::uint32_t group = 1; group <= count; ++group)
      votes.push_back(voting(group_id{group}, 1));
    submit(log, votes);
    for (auto& each : votes)
      each.vote->current_term = term_number{2};
    const auto syncs = disk.count().syncs;
    submit(log, votes);
    CHECK(disk.count().syncs == syncs + 1);
    for (const auto& each : votes)
      submit(log, {beginning(each.group, 1, 1, 1)});
    run_chores(log);
    (void)log.when_idle();
    (void)log.find_missing_file();
    std::size_t calls = 0;
    disk.on_call([&](const simulated_disk::call& each) -> std::optional<int> {
      CHECK(each.what != simulated_disk::operation::list);
      ++calls;
      return std::nullopt;
    });
    (void)log.recover(g0, 0);
    submit(log, {voting(g0, 1), appending(g0, {batch(1, 1, {"a", "b"})})});
    for (const auto index : {1U, 2U})
      submit(log, {beginning(g0, 1, index, index)});
    CHECK_FALSE(content_of(log, 0, 2).empty());
    CHECK_FALSE(log.find_missing_file());
    log.forget(g0);
    run_chores(log);
    disk.on_call({});
    return calls;
  };
  CHECK(calls_among(10) == calls_among(200));
}

} // namespace troupe::test::listed_groups
