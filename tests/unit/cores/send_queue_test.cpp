// The order in which a link sends what waits for it.
#include "actors/link/frame.hpp"
#include "actors/link/send_queue.hpp"
#include "messages/envelope_codec.hpp"
#include "tests/unit/cores/lone_peer.hpp"
#include "tests/unit/cores/progress_steps.hpp"

using namespace troupe;
using namespace troupe::test;

namespace {

append_entries entries(log_position behind, std::size_t bytes, group_id group = {}) {
  auto request = sends_entries(2, 5, behind, {batch(5, behind.index.value() + 1, {std::string(bytes, 'x')})});
  request.about.group = group;
  return request;
}

void add(send_queue& queue, const append_entries& request) {
  queue.add(encode(request), request.previous.index);
}

/// What leaves next, decoded as the other end would.
std::optional<peer_message> next_of(send_queue& queue) {
  std::vector<char> wire;
  queue.take(wire, 1);
  frame_parser parser{frame_limit_bytes};
  parser.feed({wire.data(), wire.size()});
  const auto came = parser.next();
  return came ? decode(static_cast<message_type>(came->type), came->group, came->head, came->tail) : std::nullopt;
}

/// Leader 2's replicator and follower 1, with a wire between them that takes 12 MB a second; answers come at once.
class slow_wire {
public:
  /// The leader's log goes on with so many entries of 1 MB.
  explicit slow_wire(std::uint64_t count) {
    for (std::uint64_t i = 0; i < count; ++i)
      log_.push_back(batch(5, i + 2, {std::string(1'000'000, 'x')}));
  }

  void let_pass(std::chrono::milliseconds span) {
    for (auto ms = 0ms; ms < span; ms += 1ms) {
      follower.wait(1ms);
      const auto now = follower.now();
      add_step(leader_, leader_news{now + 500ms, {}, log_.back().last(), 0, {}}, now, out_);
      add_step(leader_, beat_due{}, now, out_);
      for (budget_ += 12'000; budget_ > 0 && carry_next();)
        ;
      budget_ = std::min<std::int64_t>(budget_, 0);
    }
  }

  lone_peer follower{1, 3, remembers({1}, 5)};
  std::size_t carried_bytes = 0;
  int heartbeats = 0;

private:
  bool carry_next() {
    while (out_.fetch || !out_.send.empty())
      take_out();
    const auto before = queue_.bytes();
    const auto message = next_of(queue_);
    if (!message)
      return false;
    budget_ -= static_cast<std::int64_t>(before - queue_.bytes());
    carried_bytes += before - queue_.bytes();
    const auto& request = std::get<append_entries>(*message);
    heartbeats += request.batches.empty() ? 1 : 0;
    follower.hears(request);
    follower.disk_catches_up();
    for (const auto& reply : follower.said_now())
      add_step(leader_, std::get<append_reply>(reply), follower.now(), out_);
    follower.forgets_what_it_said();
    return true;
  }

  void take_out() {
    for (const auto& request : std::exchange(out_.send, {}))
      add(queue_, request);
    if (const auto wanted = std::exchange(out_.fetch, std::nullopt)) {
      const auto from = wanted->from.value();
      std::vector<entry_batch> rest{log_.begin() + static_cast<std::ptrdiff_t>(from - 2), log_.end()};
      add_step(leader_, entries_fetched{from == 2 ? at(1, 1) : at(5, from - 1), std::move(rest)}, follower.now(), out_);
    }
  }

  std::vector<entry_batch> log_;
  progress leader_{{{}, peer_id{2}, peer_id{1}, term_number{5}}, 1, at(1, 1), {}};
  progress_output out_;
  send_queue queue_;
  std::int64_t budget_ = 0; ///< Bytes that the wire can take now; what is on it takes from later ones.
};

append_entries next_request(send_queue& queue) {
  const auto message = next_of(queue);
  REQUIRE(message);
  REQUIRE(std::holds_alternative<append_entries>(*message));
  return std::get<append_entries>(*message);
}

} // namespace

TEST_CASE("A heartbeat and a vote pass megabytes of entries, which stay in order") {
  send_queue queue;
  add(queue, entries(at(5, 10), 1'000'000));
  add(queue, entries(at(5, 11), 1'000'000));
  add(queue, sends_entries(2, 5, at(5, 10)));
  queue.add(encode(asks_for_vote(2, 6)));
  CHECK(next_request(queue).batches.empty());
  CHECK(std::holds_alternative<request_vote>(next_of(queue).value()));
  CHECK(next_request(queue).previous == at(5, 10));
  CHECK(next_request(queue).previous == at(5, 11));
  CHECK(queue.bytes() == 0);
  CHECK_FALSE(next_of(queue));
}

TEST_CASE("A heartbeat passes entries while more of them come than leave") {
  send_queue queue;
  for (std::uint64_t previous = 10; previous < 13; ++previous)
    add(queue, entries(at(5, previous), 1'000'000));
  for (std::uint64_t previous = 11; previous < 40; ++previous) {
    REQUIRE(next_of(queue)); // Entries, until the follower has all up to `previous`.
    add(queue, entries(at(5, previous + 2), 1'000'000));
    add(queue, sends_entries(2, 5, at(5, previous)));
    const auto next = next_of(queue);
    REQUIRE(next);
    CHECK(std::get<append_entries>(*next).batches.empty());
  }
}

TEST_CASE("A heartbeat does not pass the entries that it stands on, until they are gone") {
  send_queue queue;
  add(queue, entries(at(5, 10), 100));
  add(queue, sends_entries(2, 5, at(5, 11)));
  CHECK(next_request(queue).batches.size() == 1);
  add(queue, entries(at(5, 11), 100));
  CHECK(next_request(queue).previous == at(5, 11));
  CHECK(next_request(queue).batches.size() == 1);
  add(queue, entries(at(5, 20), 100, group_id{7}));
  add(queue, sends_entries(2, 5, at(5, 30))); // Of another group.
  CHECK(next_request(queue).batches.empty());
}

TEST_CASE("A message of many megabytes leaves in pieces, whole, and a heartbeat right behind it") {
  send_queue queue;
  const auto large = entries(at(5, 10), std::size_t{32} << 20);
  add(queue, large);
  const auto all = queue.bytes();
  std::vector<char> piece;
  queue.take(piece, 1);
  add(queue, sends_entries(2, 5, at(5, 10)));
  add(queue, entries(at(5, 11), 100));
  frame_parser parser{frame_limit_bytes};
  std::vector<append_entries> came;
  std::size_t taken = 0;
  while (!piece.empty()) {
    CHECK(piece.size() <= send_queue::piece_bytes + 1000);
    taken += piece.size();
    parser.feed({piece.data(), piece.size()});
    while (const auto next = parser.next())
      came.push_back(std::get<append_entries>(
          decode(static_cast<message_type>(next->type), next->group, next->head, next->tail).value()));
    piece.clear();
    queue.take(piece, 100'000);
  }
  CHECK(queue.bytes() == 0);
  CHECK(taken > all);
  REQUIRE(came.size() == 3);
  CHECK((came[0].batches.at(0).payload().view() == large.batches.at(0).payload().view()));
  CHECK(came[1].batches.empty());
  CHECK(came[2].previous == at(5, 11));
}

TEST_CASE("An answer of many megabytes leaves in pieces, too, and is known for one as soon as it begins") {
  send_queue queue;
  forward_reply answer;
  answer.about = {{}, peer_id{1}, peer_id{2}, term_number{5}};
  answer.number = 7;
  answer.count = 1;
  answer.answers = std::string(std::size_t{32} << 20, 'x');
  answer.ends = {static_cast<std::uint32_t>(answer.answers.size())};
  queue.add(encode(answer));
  frame_parser parser{frame_limit_bytes};
  std::optional<forward_reply> came;
  for (std::vector<char> piece; queue.bytes() > 0; piece.clear()) {
    queue.take(piece, 100'000);
    CHECK(piece.size() <= send_queue::piece_bytes + 1000);
    parser.feed({piece.data(), piece.size()});
    const auto next = parser.next();
    if (next) {
      came = std::get<forward_reply>(
          decode(static_cast<message_type>(next->type), next->group, next->head, next->tail).value());
    } else {
      CHECK_FALSE(parser.begun());
      const auto begun = parser.begun_unchecked();
      REQUIRE(begun);
      CHECK(decode_envelope(begun->group, begun->head)->from == peer_id{1});
    }
  }
  REQUIRE(came);
  CHECK(came->number == 7);
  CHECK((came->answers == answer.answers));
}

TEST_CASE("What clients ask and are answered stays in order") {
  send_queue queue;
  for (std::uint64_t number = 1; number <= 3; ++number) {
    forward passed_on;
    passed_on.about = {{}, peer_id{2}, peer_id{1}, term_number{5}};
    passed_on.number = number;
    entry_block_builder block;
    block.add(entry_kind::command, std::string(number == 1 ? 1'000'000 : 1, 'x'));
    passed_on.block = block.take();
    queue.add(encode(passed_on));
  }
  for (std::uint64_t number = 1; number <= 3; ++number)
    CHECK(std::get<forward>(next_of(queue).value()).number == number);
}

TEST_CASE("A follower on a slow wire hears heartbeats while megabytes are on their way, and those are not sent again") {
  slow_wire wire{30};
  wire.let_pass(2s);
  CHECK(wire.follower.last() < 31);
  CHECK(wire.heartbeats >= 15); // One each 100 ms, and a request takes most of that.
  CHECK(wire.follower.state().counters.longest_leader_silence < 200ms);
  wire.let_pass(2s);
  CHECK(wire.follower.last() == 31);
  CHECK(wire.carried_bytes < 32'000'000); // The first, which comes with the probe, may come twice.
}
