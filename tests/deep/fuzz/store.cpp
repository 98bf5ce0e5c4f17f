// The key-value machine, on entries that no gateway wrote and snapshots that nobody saved. Input: u8 which | u8 how to
// cut and how fast time goes | entries, each u8 length and that many bytes, the first of them perhaps what RESTORE is
// given; or, if `which` is odd, a snapshot: see `LLVMFuzzerTestOneInput`.
#include "app/store/store.hpp"
#include "app/commands/rdb/dump_bytes.hpp"
#include "app/store/execute.hpp"
#include "tests/deep/fuzz/input.hpp"
#include "tests/deep/fuzz/replies.hpp"
#include "tests/deep/fuzz/snapshots.hpp"

#include <cctype>
#include <stdexcept>
#include <utility>
#include <vector>

using namespace troupe;

namespace {

/// A snapshot as it may arrive: cut anywhere.
class chunks final : public state_view {
public:
  explicit chunks(fuzz::pieces bytes) : bytes_{bytes} {}
  std::string next_chunk() override { return bytes_.any() ? std::string{fuzz::view(bytes_.next())} : std::string{}; }

private:
  fuzz::pieces bytes_;
};

class whole final : public state_view {
public:
  explicit whole(std::string bytes) : bytes_{std::move(bytes)} {}
  std::string next_chunk() override { return std::exchange(bytes_, {}); }

private:
  std::string bytes_;
};

std::string saved(kv::store& machine) {
  return read_all(*machine.save());
}

bool loads(kv::store& machine, state_view&& snapshot) {
  try {
    machine.load(snapshot);
    return true;
  } catch (const std::runtime_error&) {
    return false;
  }
}

bool is_reply(std::string_view answer) {
  return fuzz::take_reply(answer) && answer.empty();
}

/// Whether a transaction brings along what a node is said to have answered, and that is no reply: then neither is the
/// whole.
bool brings_no_reply(std::string_view content) {
  kv::command_reader parts{content};
  if (parts.code() != kv::opcode::exec)
    return false;
  while (const auto part = parts.next())
    if (part->starts_with('a') && !is_reply(part->substr(1)))
      return true;
  return false;
}

/// Whether the answer is for the node of a client that waits.
bool tells_of_wait(std::string_view content, std::string_view answer) {
  const auto code = kv::command_reader{content}.code();
  return (code == kv::opcode::wait || code == kv::opcode::end_wait)
      && (answer == commands::not_waiting || answer.starts_with(commands::still_waits));
}

/// Whether it is for a node that asks for the users, or changes them.
bool tells_of_users(std::string_view answer) {
  const auto read = users::read_answer(answer);
  return read.reply != answer && is_reply(read.reply);
}

/// No snapshot holds idle times or Redis's encodings, so replicas may answer these commands differently. They change
/// nothing, also inside a transaction.
bool asks_what_snapshots_omit(std::string content) {
  for (auto& each : content)
    each = static_cast<char>(std::tolower(static_cast<unsigned char>(each)));
  return content.find("\6object") != content.npos || content.find("\4dump") != content.npos;
}

std::string asked(kv::store& machine, std::string_view content) {
  answer_list answers;
  machine.query(content, answers);
  TROUPE_ASSERT(answers.count() == 1, "one query, one answer");
  return answers.bytes;
}

/// Entries come with rising indexes and times.
class entry_log {
public:
  entry_log(std::uint8_t how, feature_level level) : step_{1 + (how >> 4) * std::int64_t{50'000}}, level_{level} {}

  void begin_next() {
    ++index_;
    time_ += step_;
  }
  std::string apply(kv::store& machine, std::string_view content) const try {
    const command one{log_index{index_}, term_number{1}, time_, content, level_};
    answer_list answers;
    TROUPE_ASSERT(machine.apply({&one, 1}, answers) == 1 && answers.count() == 1, "one entry, one answer");
    return answers.bytes;
  } catch (const commands::unknown_entry&) {
    // A node would stop here. An entry that does nothing takes its place, so that the rest of the input counts.
    return apply(machine, std::string(1, static_cast<char>(kv::opcode::tick)));
  }

private:
  std::uint64_t index_ = 0;
  std::int64_t time_ = 1'700'000'000'000'000; ///< Microseconds.
  std::int64_t step_;
  feature_level level_;
};

/// RESTORE of these bytes, with the end that goes with them: the sum in there would be all that was ever tried.
std::string restoring(std::string_view payload) {
  std::string whole{payload};
  commands::dump::append_number(whole, 10, 2);
  commands::dump::append_number(whole, commands::dump::checksum(whole), 8);
  const std::string_view arguments[] = {"restore", "r", "0", whole, "replace"};
  std::string content;
  kv::append_opcode(content, kv::opcode::call);
  commands::append_call(content, {}, arguments);
  return content;
}

/// One bit is another, or the end is missing.
void check_damage(kv::store& machine, const std::string& snapshot, std::uint8_t how) {
  const auto place = (how + 1) * std::size_t{2'654'435'761} % (snapshot.size() * 8);
  auto damaged = snapshot;
  damaged[place / 8] = static_cast<char>(damaged[place / 8] ^ 1 << place % 8);
  TROUPE_ASSERT(!loads(machine, whole{damaged}), "a damaged snapshot is refused");
  TROUPE_ASSERT(!loads(machine, whole{snapshot.substr(0, place / 8)}), "and a part of one");
  TROUPE_ASSERT(saved(machine) == snapshot, "whole: the state stays");
}

void check_entries(fuzz::input in, std::uint8_t how, bool restores, feature_level level) {
  kv::store machine;
  kv::store twin;
  kv::store late; // Begins with a snapshot, behind so many entries.
  auto until_late = how % 8;
  std::vector<std::pair<std::unique_ptr<state_view>, std::string>> views;
  entry_log log{how, level};
  auto before = saved(machine);
  while (!in.empty()) {
    const auto bytes = in.bytes(in.byte());
    const auto content = std::exchange(restores, false) ? restoring(bytes) : std::string{bytes};
    const auto hash = machine.state_hash();
    if (views.size() < how % 4u)
      views.emplace_back(machine.save(), before);
    if (until_late-- == 0)
      TROUPE_ASSERT(loads(late, whole{before}), "a snapshot loads");

    const auto told = asked(machine, content);
    TROUPE_ASSERT(is_reply(told) || tells_of_users(told) || told == std::string{commands::ask_through_log}.append(content),
                  "a query is answered by one whole reply, or to be asked through the log");
    TROUPE_ASSERT(saved(machine) == before && machine.state_hash() == hash, "a query changes nothing");

    log.begin_next();
    const auto answer = log.apply(machine, content);
    TROUPE_ASSERT(is_reply(answer) || brings_no_reply(content) || tells_of_wait(content, answer) || tells_of_users(answer),
                  "an answer is one whole reply");
    TROUPE_ASSERT(log.apply(twin, content) == answer, "equal states answer equally");
    if (until_late < 0)
      TROUPE_ASSERT(log.apply(late, content) == answer || asks_what_snapshots_omit(content), "also one that began with a snapshot");

    auto after = saved(machine);
    TROUPE_ASSERT((machine.state_hash() == hash) == (fuzz::data_of(after) == fuzz::data_of(before)),
                  "a change of data shows in the state hash, and nothing else does");
    before = std::move(after);
  }
  TROUPE_ASSERT(before == saved(twin) && machine.state_hash() == twin.state_hash(), "and stay equal");
  if (until_late < 0)
    TROUPE_ASSERT(before == saved(late) && machine.state_hash() == late.state_hash(), "whenever they began");
  kv::store restored;
  TROUPE_ASSERT(loads(restored, chunks{{before, how}}) && saved(restored) == before, "a snapshot is the state");
  TROUPE_ASSERT(restored.state_hash() == machine.state_hash(), "with its hash");
  check_damage(restored, before, how);
  for (const auto& [view, then] : views)
    TROUPE_ASSERT(read_all(*view) == then, "a view stays as it was");
}

void check_snapshot(std::string_view bytes, std::uint8_t how) {
  kv::store machine;
  kv::store cut;
  const auto empty = saved(machine);
  const bool is_one = loads(machine, whole{std::string{bytes}});
  TROUPE_ASSERT(loads(cut, chunks{{bytes, how}}) == is_one, "a snapshot is one however it is cut");
  const auto state = saved(machine);
  TROUPE_ASSERT(saved(cut) == state, "and the same one");
  TROUPE_ASSERT(state == (is_one ? bytes : empty), "what is taken is what the state saves, what is refused nothing");
  whole again{std::string{bytes}};
  try {
    const auto built = cut.build(again);
    TROUPE_ASSERT(is_one && saved(cut) == state, "built of what loads, aside");
    built->take_place();
    TROUPE_ASSERT(saved(cut) == state && cut.state_hash() == machine.state_hash(), "into the same");
  } catch (const std::runtime_error&) {
    TROUPE_ASSERT(!is_one, "and of nothing else");
  }
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* bytes, std::size_t size) {
  fuzz::input in{bytes, size};
  const auto which = in.byte();
  const auto how = in.byte();
  if (which % 2 == 0) {
    check_entries(in, how, which % 4 == 2, highest_feature_level);
    check_entries(in, how, which % 4 == 2, 1 + which / 64 % (highest_feature_level - 1)); // Old logs still replay.
    return 0;
  }
  // A snapshot; or one without its opening, which is put before it: or the sum in there would be all that was ever
  // tried.
  const auto rest = in.rest();
  if (which % 4 == 1)
    check_snapshot(rest, how);
  else
    check_snapshot((which % 8 == 3 ? fuzz::old_opening_for(rest) : fuzz::opening_for(rest)) + std::string{rest}, how);
  return 0;
}
