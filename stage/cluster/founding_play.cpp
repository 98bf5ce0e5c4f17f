#include "stage/cluster/founding_play.hpp"

#include "actors/founding/founding.hpp"
#include "messages/phrases.hpp"
#include "persistence/data_directory.hpp"
#include "stage/disk/simulated_disk.hpp"
#include "troupe/dice.hpp"

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <memory>
#include <set>
#include <stdexcept>
#include <utility>
#include <vector>

namespace troupe {

namespace {

using std::chrono::milliseconds;

constexpr const char* cluster_name = "stage";
constexpr auto turn = milliseconds{20};
constexpr auto trouble_lasts = milliseconds{4000};
/// What was said before things were mended must be forgotten first.
constexpr auto founding_timeout = founding::heard_for + milliseconds{3000};

struct promise_broken : std::runtime_error {
  using std::runtime_error::runtime_error;
};

/// A computer with a disk, and the node that is started on it.
struct machine {
  // As whom it is started:
  peer_id id;
  std::vector<peer_id> list;
  std::unique_ptr<simulated_disk> files;
  // While it runs:
  std::unique_ptr<data_directory> directory;
  link_identity me;
  std::optional<founding> core; ///< Until the cluster is founded.
  bool is_wanted = true;        ///< Whoever looks after it starts it.
  instant start_at{};
  instant call_at{};

  [[nodiscard]] bool is_up() const { return directory != nullptr; }
  [[nodiscard]] bool has_begun() const { return is_up() && !core; }
  [[nodiscard]] const founding_standing& standing() const { return core ? core->standing() : directory->standing(); }
};

class founding_play {
public:
  founding_play(std::uint64_t seed, std::uint64_t members) : chance_{seed} {
    for (std::uint64_t id = 1; id <= members; ++id)
      all_.emplace_back(id);
    for (const auto id : all_)
      machines_.push_back(machine{id, all_, new_disk(), {}, {}, {}, true, random_time(500), {}});
    // One that nobody lists.
    machines_.push_back(machine{all_.front(), all_, new_disk(), {}, {}, {}, false, {}, {}});
  }

  founding_run run() {
    try {
      play_trouble();
      mend();
      pass(founding_timeout);
      if (!is_founded())
        begin_anew();
      else
        tally_.is_founded_at_once = true;
    } catch (const promise_broken& broken) {
      tally_.violation = std::string{"founding: "} + broken.what();
    }
    return tally_;
  }

private:
  // -- what goes wrong
  // -------------------------------------------------------------------------------------------------

  void play_trouble() {
    const auto until = now_ + trouble_lasts;
    const auto rate = chance_.below(12); // In 1000 turns, of each kind.
    while (now_ < until) {
      for (std::size_t at = 0; at < all_.size(); ++at) {
        auto& one = machines_[at];
        if (chance_.below(1000) < rate)
          crash(one);
        if (chance_.below(4000) < rate)
          lose_disk(one);
        if (chance_.below(4000) < rate)
          start_differently(one);
        if (chance_.below(1000) < rate)
          cut_.insert({at, chance_.below(all_.size())});
      }
      if (chance_.below(1000) < rate)
        double_id();
      if (chance_.chance(5))
        cut_.clear();
      take_turn();
    }
  }

  void lose_disk(machine& one) {
    crash(one);
    one.files = new_disk();
    ++tally_.lost_disks;
  }

  /// Its list lacks one of the others, or it has the id of another.
  void start_differently(machine& one) {
    crash(one);
    if (chance_.chance(50)) {
      one.list = all_;
      const auto lacks = all_[chance_.below(all_.size())];
      if (lacks != one.id)
        std::erase(one.list, lacks);
      ++tally_.differing_lists;
    } else {
      one.id = all_[chance_.below(all_.size())];
      one.list = all_;
      ++tally_.doubled_ids;
    }
  }

  void double_id() {
    auto& stranger = machines_.back();
    crash(stranger);
    stranger.id = all_[chance_.below(all_.size())];
    stranger.files = new_disk();
    stranger.is_wanted = !stranger.is_wanted;
    ++tally_.doubled_ids;
  }

  void mend() {
    cut_.clear();
    machines_.back().is_wanted = false;
    crash(machines_.back());
    for (std::size_t at = 0; at < all_.size(); ++at) {
      auto& one = machines_[at];
      if (one.id != all_[at] || one.list != all_)
        crash(one);
      one.id = all_[at];
      one.list = all_;
      one.is_wanted = true;
    }
    is_mended_ = true;
  }

  // -- lives
  // -----------------------------------------------------------------------------------------------------------

  void start(machine& one) {
    try {
      one.directory =
          std::make_unique<data_directory>(*one.files, "data", cluster_name, one.id, one.list, random_uuid());
    } catch (const storage_error&) {
      one.start_at = now_ + milliseconds{500}; // It has agreed on something else. It says so, and is tried again.
      return;
    }
    const auto& directory = *one.directory;
    one.me = {cluster_name, one.id, directory.uuid(), directory.boot(), directory.start_ids(), directory.cluster_id()};
    one.call_at = now_;
    if (directory.is_founded())
      return;
    std::map<peer_id, std::string> addresses;
    for (const auto id : one.list)
      addresses[id] = "machine-" + std::to_string(id.value());
    one.core.emplace(one.me, std::move(addresses), directory.standing());
    step(one, founding_tick{});
  }

  void crash(machine& one) {
    if (!one.is_up())
      return;
    one.core.reset();
    one.directory.reset();
    one.files->crash();
    one.start_at = now_ + random_time(600).time_since_epoch();
  }

  // -- what nodes do
  // ---------------------------------------------------------------------------------------------------

  void pass(duration time) {
    for (const auto until = now_ + time; now_ < until;)
      take_turn();
  }

  void take_turn() {
    now_ += turn;
    for (std::size_t at = 0; at < machines_.size(); ++at) {
      auto& one = machines_[at];
      if (!one.is_up() && one.is_wanted && now_ >= one.start_at)
        start(one);
      if (!one.core || now_ < one.call_at)
        continue;
      one.call_at = now_ + milliseconds{80} + random_time(40).time_since_epoch();
      for (const auto other : one.list)
        if (other != one.id && one.core)
          call(at, other);
      if (one.core)
        step(one, founding_tick{});
    }
  }

  void call(std::size_t from, peer_id whom) {
    auto& caller = machines_[from];
    auto& called = machines_[whom.value() - 1];
    if (!called.is_up() || cut_.contains({from, whom.value() - 1}))
      return;
    const auto words = over_the_wire(introduce(caller.me, whom, caller.standing()));
    if (called.core)
      step(called, founding_call{"machine-" + std::to_string(from + 1), words});
    if (!called.is_up() || !caller.core)
      return;
    founding_answer answer{whom, over_the_wire(introduce(called.me, caller.id, called.standing()))};
    if (called.has_begun()) {
      auto as_peer = words;
      as_peer.role = link_role::peer;
      answer.refused = judge(called.me, known_to(called), as_peer);
    }
    step(caller, answer);
  }

  static hello over_the_wire(const hello& words) {
    const auto heard = decode_hello(encode(words));
    if (!heard || heard->standing != words.standing || heard->cluster_id != words.cluster_id)
      throw promise_broken{"what a node says of the founding arrives as something else"};
    return *heard;
  }

  static acquaintances known_to(const machine& one) {
    acquaintances known;
    for (const auto& [id, disk] : one.directory->known_peers())
      known[id] = acquaintance{disk.uuid, disk.boot, disk.start_id, disk.refused};
    return known;
  }

  void step(machine& one, const founding_event& event) {
    const auto out = one.core->step(event, now_);
    if (out.end) { // Started again, it hears the same.
      if (is_mended_ && !has_cause())
        throw promise_broken{"node " + std::to_string(one.id.value()) + " is to end: " + *out.end};
      return crash(one);
    }
    if (out.begin)
      return begin(one);
    if (out.note)
      note(one, *out.note);
  }

  void note(machine& one, const founding_standing& what) {
    const auto fate = is_mended_ ? 100 : chance_.below(100);
    if (fate < 10) {
      one.files->fail(chance_.chance(50) ? simulated_disk::operation::sync : simulated_disk::operation::sync_directory,
                      1 + chance_.below(2), EIO);
      try {
        one.directory->remember_standing(what);
      } catch (const io_error&) {
        ++tally_.torn_notes;
      }
      one.files->on_call(nullptr);
      return crash(one);
    }
    one.directory->remember_standing(what);
    if (fate < 25) {
      ++tally_.crashes_between_steps;
      return crash(one);
    }
    step(one, founding_noted{});
  }

  /// Raft begins on this node.
  void begin(machine& one) {
    one.core.reset();
    one.me.cluster_id = one.directory->cluster_id();
    const auto& disks = one.directory->standing().disks;
    if (one.me.cluster_id == 0 || disks.at(one.id) != one.me.disk)
      throw promise_broken{"node " + std::to_string(one.id.value()) + " begins in a cluster that it does not know"};
    for (const auto& [founded, who] : founded_)
      if (founded != disks)
        for (const auto& member : founded)
          if (std::any_of(disks.begin(), disks.end(), [&](const auto& each) { return each.second == member.second; }))
            throw promise_broken{"the disk of node " + std::to_string(member.first.value())
                                 + " belongs to two clusters"};
    founded_[disks].insert(one.id);
  }

  // -- judgement
  // -------------------------------------------------------------------------------------------------------

  [[nodiscard]] bool is_founded() const {
    return std::all_of(machines_.begin(), machines_.end() - 1, [&](const machine& one) {
      return one.has_begun() && one.me.cluster_id == machines_.front().me.cluster_id;
    });
  }

  /// Whether some disk that is there has agreed on others than those that are there.
  [[nodiscard]] bool has_cause() {
    member_disks present;
    std::vector<member_disks> agreed;
    for (std::size_t at = 0; at < all_.size(); ++at)
      if (const auto content = data_directory::read_identity(*machines_[at].files, "data")) {
        if (content->founding == founding_step::fresh) {
          if (machines_[at].is_up())
            present[all_[at]] = content->disk;
          continue;
        }
        if (content->node != all_[at])
          return true; // It was started as another, which was founded.
        present[content->node] = content->disk;
        member_disks disks{{content->node, content->disk}};
        for (const auto& [id, disk] : content->peers)
          disks[id] = disk.uuid;
        agreed.push_back(std::move(disks));
      }
    return std::any_of(agreed.begin(), agreed.end(), [&](const auto& disks) { return disks != present; });
  }

  void begin_anew() {
    for (auto& one : machines_)
      if (one.core && one.core->waits_for().empty())
        throw promise_broken{"node " + std::to_string(one.id.value()) + " does not say what it waits for"};
      else if (one.core && one.core->waits_for().find(phrases::never_served) != std::string::npos)
        believe_nothing_was_served();
    if (!has_cause())
      throw promise_broken{"all is mended, and the cluster is not founded: " + why_not()};
    for (std::size_t at = 0; at < all_.size(); ++at) {
      crash(machines_[at]);
      machines_[at].files = new_disk();
    }
    pass(founding_timeout);
    if (!is_founded())
      throw promise_broken{"all directories were emptied, and the cluster is not founded: " + why_not()};
  }

  void believe_nothing_was_served() {
    tally_.was_told_to_empty = true;
    for (const auto& [disks, begun] : founded_)
      if (begun.size() > disks.size() / 2 && disks.size() == all_.size())
        for (const auto& one : machines_)
          if (one.core && one.core->standing() == founding_standing{founding_step::agreed, disks})
            throw promise_broken{"all directories are to be emptied, and a quorum has served"};
  }

  [[nodiscard]] std::string why_not() const {
    std::string words;
    for (const auto& one : machines_)
      if (one.core)
        words += "node " + std::to_string(one.id.value()) + ": " + one.core->waits_for() + ". ";
    return words;
  }

  // -- chance
  // ----------------------------------------------------------------------------------------------------------

  std::unique_ptr<simulated_disk> new_disk() { return std::make_unique<simulated_disk>(chance_.roll()); }

  instant random_time(std::uint64_t most_milliseconds) {
    return instant{milliseconds{static_cast<std::int64_t>(chance_.below(most_milliseconds))}};
  }

  uuid random_uuid() {
    uuid id;
    for (auto& byte : id.bytes)
      byte = static_cast<std::uint8_t>(chance_.roll());
    return id;
  }

  dice chance_;
  instant now_{};
  std::vector<peer_id> all_;
  std::vector<machine> machines_; ///< Each at the address of its place; the last at none.
  std::set<std::pair<std::size_t, std::size_t>> cut_;
  std::map<member_disks, std::set<peer_id>> founded_; ///< Who has begun on which disks.
  bool is_mended_ = false;
  founding_run tally_;
};

} // namespace

founding_run play_founding(std::uint64_t seed, std::uint64_t members) {
  return founding_play{seed, members}.run();
}

} // namespace troupe
