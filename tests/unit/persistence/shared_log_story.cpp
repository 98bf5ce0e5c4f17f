#include "tests/unit/persistence/shared_log_story.hpp"

#include "tests/unit/persistence/ledger.hpp"

#include <cerrno>
#include <stdexcept>

namespace troupe::test {

namespace {

constexpr std::uint32_t quiet_groups = 4;
constexpr group_id busy_group{quiet_groups};
constexpr group_id idle_group{quiet_groups + 1};
constexpr std::size_t story_segment_bytes = 4096;
constexpr int story_steps = 400;

void require(bool holds, const std::string& otherwise) {
  if (!holds)
    throw std::logic_error{otherwise};
}

std::vector<std::string> segment_paths(simulated_disk& disk) {
  std::vector<std::string> all;
  for (const auto& name : disk.list("d/log"))
    if (segment_number(name))
      all.push_back("d/log/" + name);
  return all;
}

class shared_log_story {
public:
  shared_log_story(std::uint64_t seed, shared_log_outcome& outcome)
      : outcome_{outcome}, random_{seed}, quiet_{seed, quiet_groups, seed % 4 == 0 ? 5000U : 300U, seed % 3 != 0},
        disk_{std::make_unique<simulated_disk>(seed)} {}

  void play() {
    log_.emplace(*disk_, "d/log", small_segments(story_segment_bytes));
    book_.submit(*log_, {voting(busy_group, 1), voting(idle_group, 1), appending(idle_group, {batch(1, 1, {"idle"})})});
    watch_disk();
    for (int i = 0; i < story_steps; ++i)
      step();
    stop_faults();
    read_ = nullptr;
    for (int i = 0; run_chore(*log_); ++i)
      require(i < 1000, "the log copies for ever");
    require_kept(book_, *log_, "at the end");
    require_small();
  }

  void stop_faults() { disk_->on_call({}); }

private:
  bool one_in(std::uint64_t count) { return random_() % count == 0; }

  static void require_kept(const ledger& book, log_storage& log, const std::string& when) {
    const auto wrong = book.objection(log);
    require(wrong.empty(), "P17: " + when + ", " + wrong);
  }

  void step() {
    write_busy();
    if (one_in(30))
      write_quiet();
    if (one_in(10))
      switch_read();
    while (!one_in(4) && do_chore())
      ;
    if (one_in(20))
      flip_bits();
    if (survivor_ && one_in(20))
      restart();
  }

  /// Tries power cuts on clones of the disk, and lets some writes to segments find no room.
  void watch_disk() {
    disk_->on_call([this](const simulated_disk::call& each) -> std::optional<int> {
      if (each.is_change && one_in(is_ending_chore_ ? 6 : 60))
        cut_power();
      const bool lacks_room = each.is_change && each.path.ends_with(".log") && one_in(is_ending_chore_ ? 10 : 100);
      return lacks_room ? std::optional{ENOSPC} : std::nullopt;
    });
  }

  void cut_power() {
    ++outcome_.power_cuts;
    auto image = disk_->clone();
    image->reseed(random_());
    image->crash();
    survivor_ = image->clone();
    survivor_book_ = book_;
    log_storage found{*image, "d/log", small_segments(story_segment_bytes)};
    require_kept(book_, found, "after a power cut");
  }

  /// The life goes on from the last power cut.
  void restart() {
    stop_faults();
    read_ = nullptr;
    log_.reset();
    disk_ = std::move(survivor_);
    book_ = survivor_book_;
    log_.emplace(*disk_, "d/log", small_segments(story_segment_bytes));
    book_.take_up(*log_);
    quiet_.go_on(book_.done());
    watch_disk();
  }

  void await_writes() {
    while (book_.is_waiting())
      require(do_chore(), "a held write waits for no chore");
  }

  void write_quiet() {
    if (!book_.is_waiting())
      book_.submit(*log_, quiet_.next());
  }

  void write_busy() {
    await_writes();
    const auto last = book_.done().at(busy_group.value()).last();
    if (last % 8 == 2 && !book_.done().at(busy_group.value()).entries.empty())
      return book_.submit(*log_, {beginning(busy_group, 1, last, last)});
    book_.submit(*log_, {appending(busy_group, {batch(1, last + 1, {std::string(500 + random_() % 1500, 'b')})})});
  }

  /// Groups write while the chore runs, and right after it.
  bool do_chore() {
    const auto work = log_->next_chore();
    if (!work)
      return false;
    const auto reads = disk_->count().reads;
    if (one_in(30))
      write_quiet();
    (*work)();
    if (disk_->count().reads > reads && one_in(4))
      write_quiet();
    is_ending_chore_ = true;
    log_->chore_done();
    is_ending_chore_ = false;
    if (log_->is_holding() && !book_.is_waiting()) {
      ++outcome_.held_copies;
      if (one_in(2))
        write_quiet();
    }
    return true;
  }

  /// Plans a read, or carries out the one that was planned some steps ago.
  void switch_read() {
    if (read_) {
      std::vector<model_entry> found;
      for (const auto& each : std::exchange(read_, nullptr)())
        for (const auto entry : each)
          found.push_back({each.term().value(), std::string{entry.content}});
      return require(found == read_expects_, "P17: a planned read returns other entries");
    }
    const auto& [group, content] =
        *std::next(book_.done().begin(), static_cast<std::ptrdiff_t>(random_() % book_.done().size()));
    if (content.entries.empty() || book_.is_waiting())
      return;
    read_expects_ = content.entries;
    read_ = log_->plan_read({group_id{group}, content.start.before.index.next(), log_index{content.last()}, 1U << 30});
  }

  /// On a clone, some groups take snapshots, and then bits flip. A start keeps everything, or declares a loss.
  void flip_bits() {
    if (book_.is_waiting())
      return;
    const auto image = disk_->clone();
    auto book = book_;
    save_snapshots(*image, book);
    const auto paths = segment_paths(*image);
    for (auto flips = 1 + random_() % 2; flips > 0; --flips) {
      const auto& file = paths[random_() % paths.size()];
      const auto bytes = image->contents(file);
      const auto at = segment_header_bytes + random_() % (bytes.size() - segment_header_bytes);
      image->corrupt(file, at, std::string(1, static_cast<char>(bytes[at] ^ (1 << random_() % 8))));
    }
    book.allow_skipping();
    const auto first_life = open_damaged(*image, book);
    image->crash();
    require(open_damaged(*image, book) == first_life, "P17: a second start after damage finds another log");
  }

  void save_snapshots(simulated_disk& image, ledger& book) {
    log_storage log{image, "d/log", small_segments(story_segment_bytes)};
    for (const auto& [group, content] : book_.done())
      if (!content.entries.empty() && !one_in(4)) {
        const auto count = one_in(2) ? content.entries.size() : 1 + random_() % content.entries.size();
        book.save(log, group_id{group},
                  {{term_number{content.entries[count - 1].term}, content.start.before.index + count}});
      }
  }

  model open_damaged(simulated_disk& image, const ledger& book) {
    auto options = small_segments(story_segment_bytes);
    options.may_lose = true;
    log_storage log{image, "d/log", options};
    outcome_.skipped_damages += log.report().skipped ? 1 : 0;
    outcome_.declared_losses += log.report().lost ? 1 : 0;
    model found;
    for (const auto& [group, content] : book.done())
      found[group] = contents(log, group);
    if (found.at(idle_group.value()).vote.lost == 0)
      require_kept(book, log, "after flipped bits");
    run_chores(log);
    return found;
  }

  /// At worst each entry is a record of its own, and each segment is half empty.
  void require_small() {
    std::uint64_t live_bytes = 0;
    for (const auto& [group, content] : book_.done())
      for (const auto& each : content.entries)
        live_bytes += record_bytes(each.content.size() + 8);
    const auto count = segment_paths(*disk_).size();
    require(!disk_->exists(segment_1) && count <= 2 * (2 * live_bytes / story_segment_bytes + 6),
            "P18: the log keeps " + std::to_string(count) + " segments for " + std::to_string(live_bytes) + " bytes");
  }

  shared_log_outcome& outcome_;
  std::mt19937_64 random_;
  history quiet_;
  ledger book_;
  ledger survivor_book_;
  std::unique_ptr<simulated_disk> survivor_;
  std::unique_ptr<simulated_disk> disk_;
  std::optional<log_storage> log_;
  read_plan read_;
  std::vector<model_entry> read_expects_;
  bool is_ending_chore_ = false;
};

} // namespace

} // namespace troupe::test

namespace troupe {

shared_log_outcome play_shared_log(std::uint64_t seed) {
  shared_log_outcome outcome;
  test::shared_log_story story{seed, outcome};
  try {
    story.play();
  } catch (const std::exception& failure) {
    outcome.violation = failure.what();
  }
  story.stop_faults();
  return outcome;
}

} // namespace troupe
