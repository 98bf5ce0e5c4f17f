#include "app/cli/backup/shard_copies.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <set>
#include <string>

namespace troupe::backup {

namespace {

/// Answers TROUPE BACKUP. A backup's name is its shard. Zeros are a sound file, because their checksum is 0.
struct shards_of_zeros {
  static constexpr std::size_t piece_bytes = std::size_t{256} << 10;

  resp_reply answer(const store_copy::command& request) {
    const auto shard = std::stoi(request.at(3));
    if (request[2] == "END") {
      open.erase(shard);
      return {};
    }
    if (request[2] == "BEGIN") {
      open.insert(shard);
      resp_reply begun{resp_reply::kind::array};
      begun.elements.assign(3, {resp_reply::kind::bulk, request[3]});
      return begun;
    }
    const auto number = std::stoul(request.at(4));
    if (number == 2 && ((shard == 3 && losses-- > 0) || (do_waiting_views_expire && shard > written))) {
      open.erase(shard);
      return {resp_reply::kind::error, "NOBACKUP there is no such backup"};
    }
    const auto sent = std::min(bytes_of(shard), (number - 1) * piece_bytes);
    return {resp_reply::kind::bulk,
            std::string(std::min(piece_bytes, bytes_of(shard) - sent), shard == damaged ? 'x' : '\0')};
  }

  [[nodiscard]] std::size_t bytes_of(int shard) const { return shard >= 100 && shard < 140 ? large_bytes : 9; }

  /// Returns how the backup ends.
  store_copy::step copy() {
    shard_copies copies;
    auto end = store_copy::step::whole;
    while (end == store_copy::step::whole && !copies.is_done()) {
      const auto round = copies.next_round();
      for (std::size_t i = 0; i < round.commands.size(); ++i)
        if (const auto reply = answer(round.commands[i]); i < round.shards.size())
          if (const auto step = copies.receive(round.shards[i], reply); step >= store_copy::step::refused)
            end = step;
      most_held = std::max(most_held, copies.held_bytes());
      while (const auto whole = copies.take_whole())
        REQUIRE((whole->number == written++ && whole->bytes.size() == bytes_of(whole->number)));
    }
    for (const auto& each : copies.last_requests())
      answer(each);
    CHECK(open.empty());
    return end;
  }

  std::size_t large_bytes = 9;
  int losses = 0; ///< How often shard 3 gets a new leader.
  int damaged = -1;
  bool do_waiting_views_expire = false;
  std::set<int> open = {};
  int written = 0;
  std::size_t most_held = 0;
};

} // namespace

TEST_CASE("A sharded backup bounds what it reads ahead when large shards follow small ones") {
  shards_of_zeros shards{.large_bytes = std::size_t{1} << 20};
  CHECK(shards.copy() == store_copy::step::whole);
  CHECK(shards.written == shard_count);
  CHECK(shards.most_held
        <= shards.large_bytes + shard_copies::ahead_bytes + shard_copies::most_shards * shards_of_zeros::piece_bytes);
}

TEST_CASE("A sharded backup begins one shard anew, and frees all views when it fails") {
  CHECK(shards_of_zeros{.losses = 4}.copy() == store_copy::step::whole);
  CHECK(shards_of_zeros{.do_waiting_views_expire = true}.copy() == store_copy::step::whole);
  CHECK(shards_of_zeros{.losses = 5}.copy() == store_copy::step::gone_too_often);
  CHECK(shards_of_zeros{.damaged = 50}.copy() == store_copy::step::damaged);
}

} // namespace troupe::backup
