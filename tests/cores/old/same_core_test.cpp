// Old and new core get the same events. They must send the same messages, and end with the same log and vote.
#define DOCTEST_CONFIG_IMPLEMENT_WITH_MAIN
#include "tests/cores/lone_peer.hpp"
#include "tests/cores/old/consensus.hpp"

#include <random>

using namespace troupe;
using namespace troupe::test;

namespace {

std::vector<std::string> in_bytes(const std::vector<peer_message>& messages) {
  std::vector<std::string> all;
  for (const auto& each : messages)
    all.push_back(std::to_string(each.index()) + ">" + std::to_string(about(each).to.value())
                  + std::visit([](const auto& m) { return encode(m).head; }, each));
  std::ranges::sort(all);
  return all;
}

struct counts {
  std::size_t messages = 0, old_writes = 0, new_writes = 0, cuts = 0, installs = 0, commits = 0, reads = 0, terms = 0;
} seen;

struct twins {
  twins(std::uint64_t id, std::uint64_t size, std::vector<peer_message>& net, const peer_options& given)
      : fresh{id, size, {}, given}, network{net}, options{given} {
    restart();
  }

  void restart() {
    fresh.lose_power();
    fresh.pieces.clear();
    marks.clear();
    last = {};
    former.emplace(fresh.state().self, group_id{}, fresh.state().members(), fresh.durable(), options);
    former->begin(fresh.now(), out);
    compare();
  }

  void compare() {
    const auto& now = fresh.last_output();
    const auto& state = fresh.state();
    REQUIRE(now.send.size() == out.send.size());
    REQUIRE(in_bytes(now.send) == in_bytes(out.send));
    REQUIRE(state.vote == former->vote());
    REQUIRE(state.commit == former->commit());
    REQUIRE(state.leader == former->leader());
    REQUIRE(state.log.base() == former->entries().base());
    REQUIRE(state.log.last_position() == former->entries().last_position());
    REQUIRE(state.disk.durable_last() == former->durable_last());
    REQUIRE(now.confirmed_reads.size() == out.confirmed_reads.size());
    REQUIRE(now.failed_reads.size() == out.failed_reads.size());
    REQUIRE(now.pieces.size() == out.pieces.size());
    REQUIRE(now.leadership_ended == out.leadership_ended);
    REQUIRE(now.writes.size() <= out.writes.size());
    if (!out.writes.empty())
      marks.push_back(last = {out.writes.back().id, now.writes.empty() ? last.second : now.writes.back().id});
    seen.messages += now.send.size();
    seen.old_writes += out.writes.size();
    seen.new_writes += now.writes.size();
    seen.cuts += !now.writes.empty() && now.writes[0].what.truncate_from;
    seen.installs += now.install.has_value();
    seen.commits += now.commit_advanced;
    seen.reads += now.confirmed_reads.size();
    seen.terms += out.lead_from.has_value();
    network.insert(network.end(), now.send.begin(), now.send.end());
    fresh.forgets_what_it_said();
    out = {};
  }

  template <class Message>
  void hear(const Message& m) {
    if (std::is_same_v<Message, request_vote> || std::is_same_v<Message, disk_room>)
      flush(); // The old leader writes its new entries with these; the new one waits for `flush`.
    if constexpr (requires { former->handle(m, fresh.now(), out); }) {
      former->handle(m, fresh.now(), out);
      fresh.hears(m);
      compare();
    } else if constexpr (requires { m.match; }) {
      const bool admitted = former->admit(m, fresh.now(), out);
      REQUIRE(fresh.hears(m).is_for_replicator == admitted);
      compare();
      if (admitted) {
        const auto match = std::max(m.match, fresh.follower(m.about.from.value()).match);
        hear(follower_heard{m.about.from, m.about.term, m.incarnation, match, m.read_round, fresh.now()});
      }
    }
  }

  void flush() {
    if (former->wants_flush()) {
      former->flush(fresh.now(), out);
      fresh.flushes();
      round = fresh.last_output().news ? fresh.last_output().news->read_round : round;
      compare();
    }
  }

  /// As a replicator would, from any place in the log.
  void replicate(peer_id to, std::mt19937_64& dice) {
    const auto& state = fresh.state();
    const auto match = fresh.follower(to.value()).match;
    const auto previous = dice() % 2 ? match : log_index{dice() % (fresh.last() + 1)};
    if (previous < state.log.base().index) {
      for (const std::uint64_t offset : {0, 5}) {
        auto piece = sends_piece(state.snapshot->at, ++number, offset, 5);
        piece.about = state.to(to);
        network.emplace_back(piece);
      }
      return;
    }
    auto request = sends_entries(0, 0, {state.log.term_at(previous), previous}, {}, fresh.commit());
    request.about = state.to(to);
    request.number = ++number;
    request.read_round = round;
    if (previous < state.log.last_index())
      request.batches = state.log.entries(previous.next(), state.log.last_index(), dice() % 4000);
    network.emplace_back(request);
  }

  lone_peer fresh;
  std::optional<old::consensus> former;
  old::peer_output out;
  std::vector<peer_message>& network;
  peer_options options;
  std::pair<write_id, write_id> last;
  std::deque<std::pair<write_id, write_id>> marks; ///< The newest write of each, after a step.
  std::uint64_t number = 0, round = 0;
};

} // namespace

TEST_CASE("Old and new core do the same with the events of 1,000 seeds") {
  for (std::uint64_t seed = 1; seed <= 1000; ++seed) {
    CAPTURE(seed);
    std::mt19937_64 dice{seed};
    const std::uint64_t size = seed % 3 == 0 ? 5 : 3;
    const bool compacts = seed % 2 == 0; // Otherwise nodes lose power.
    std::vector<peer_message> network;
    std::deque<twins> nodes;
    for (std::uint64_t id = 1; id <= size; ++id) {
      peer_options options;
      options.seed = dice();
      nodes.emplace_back(id, size, network, options);
    }
    peer_id cut_off;
    for (int step = 0; step < 6000; ++step) {
      auto& node = nodes[dice() % size];
      const peer_id other{1 + dice() % size};
      const auto now = node.fresh.now();
      const auto what = dice() % 1000;
      CAPTURE(step);
      CAPTURE(what);
      if (what < 400 && !network.empty()) {
        const auto at = network.begin() + static_cast<long>(dice() % network.size());
        const auto message = *at;
        CAPTURE(message.index());
        if (dice() % 20 != 0)
          network.erase(at);
        if (about(message).from != cut_off && about(message).to != cut_off)
          std::visit([&](const auto& m) { nodes[m.about.to.value() - 1].hear(m); }, message);
      } else if (what < 400) {
      } else if (what < 600) {
        node.flush(); // The old core flushes with the disk's report and with a tick; the new one waits for `flush`.
        if (!node.marks.empty()) {
          node.former->handle(persisted{{}, node.marks.front().first}, now, node.out);
          node.fresh.disk_reports(node.marks.front().second);
          node.marks.pop_front();
          node.compare();
        }
        for (const auto& piece : std::exchange(node.fresh.pieces, {}))
          if (!piece.is_given_up)
            node.hear(piece_stored{{}, piece.what, piece.offset + piece.bytes.size(), piece.is_end});
      } else if (what < 700) {
        const auto span = 1ms * static_cast<int>(dice() % 100);
        for (auto& each : nodes) {
          each.flush();
          each.fresh.wait(span);
          each.former->tick(each.fresh.now(), each.fresh.now(), each.out);
          each.compare();
        }
      } else if (what < 900) {
        for (auto& each : nodes)
          if (each.flush(); each.former->is_leader() && other != each.former->self())
            each.replicate(other, dice);
      } else if (what < 950) {
        const auto block = [&] { return single_entry(entry_kind::command, std::to_string(step)); };
        REQUIRE(node.former->propose(block(), now).first == node.fresh.proposes_without_flush(block()).first);
        node.compare();
      } else if (what < 980) {
        REQUIRE(node.former->begin_read(step, now) == node.fresh.begins_read(step));
        node.compare();
      } else if (what < 984) {
        cut_off = dice() % 2 ? node.former->leader() : other;
      } else if (what < 987) {
        node.flush();
        REQUIRE(node.former->hand_over(other, now, node.out) == node.fresh.hears(hand_over{other}).why_not);
        node.compare();
      } else if (what < 990) {
        node.hear(disk_room{dice() % 4 == 0});
      } else if (!compacts) {
        if (what < 993)
          node.restart();
      } else if (const auto index = std::min(node.former->commit(), node.former->durable_last());
                 index > node.former->entries().base().index) {
        node.flush();
        const snapshot_mark mark{{node.former->entries().term_at(index), index}, 0, 10};
        node.former->note_snapshot(mark);
        node.fresh.hears(snapshot_written{{}, mark, {}});
        node.former->forget_up_to(index, index, now, node.out);
        node.fresh.hears(raft_event::compact{index, index});
        node.compare();
      }
    }
    for (auto& node : nodes)
      for (auto index = node.former->entries().base().index.next(); index.value() <= node.fresh.last();
           index = index.next())
        REQUIRE(node.former->entries().term_at(index) == node.fresh.state().log.term_at(index));
  }
  MESSAGE(seen.messages, " messages, ", seen.terms, " leaders, ", seen.commits, " commits, ", seen.reads, " reads, ",
          seen.cuts, " cuts, ", seen.installs, " snapshots; writes: old ", seen.old_writes, ", new ", seen.new_writes);
  CHECK(std::min({seen.cuts, seen.installs, seen.reads}) > 100);
}
