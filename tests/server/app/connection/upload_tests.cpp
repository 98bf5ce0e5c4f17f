// Large arguments go through the log in pieces. Here "large" is over 160 bytes, so a small piece has 10.
#include "app/store/uploads.hpp"
#include "tests/server/app/fake_gateway.hpp"
#include "tests/server/app/kv_world.hpp"
#include "tests/server/app/resp_text.hpp"
#include "troupe/dice.hpp"

#include <doctest/doctest.h>

namespace troupe::resp::upload_tests {

using namespace std::chrono_literals;
using resp_text::bulk;
using resp_text::request;

namespace {

/// No two places of it are alike, so a misplaced piece shows.
std::string value_of(std::size_t size, std::uint64_t seed = 1) {
  dice chance{seed};
  std::string value(size, '\0');
  for (auto& each : value)
    each = static_cast<char>(chance.roll());
  return value;
}

server_limits small_pieces(std::size_t piece_bytes = 160) {
  server_limits limits;
  limits.each.piece_bytes = piece_bytes;
  limits.each.upload_rate = 10'000; // A small piece each millisecond.
  return limits;
}

struct uploading_node : fake_gateway {
  explicit uploading_node(const server_limits& limits = small_pieces()) : fake_gateway{limits} {
    core.node().members.cluster_id = 1;
  }

  void hands_in(std::uint64_t client, const std::string& bytes) {
    says(client, bytes);
    turn_ends();
  }
  [[nodiscard]] bool has_unanswered() const { return batches.upper_bound(answered) != batches.end(); }
  void answers_next() { answers(answered = batches.upper_bound(answered)->first); }
  void lets_pass(duration time) {
    passed += time;
    wakes();
  }
  /// Answers and waits until the client hears something.
  std::string finishes(std::uint64_t client) {
    for (int steps = 0; steps < 10'000 && (has_unanswered() || connections.at(client).wire.empty()); ++steps)
      has_unanswered() ? answers_next() : lets_pass(1ms);
    return hears(client);
  }
  /// The bytes of each piece so far.
  [[nodiscard]] std::vector<std::size_t> pieces() const {
    std::vector<std::size_t> sizes;
    for (const auto& [number, batch] : batches)
      for (entry_iterator at{batch.block.payload.view(), {}}; at != entry_iterator{}; ++at)
        if (kv::command_reader parts{(*at).content};
            parts.code() == kv::opcode::piece && parts.next() && parts.next() && parts.next())
          sizes.push_back(parts.next().value().size());
    return sizes;
  }

  std::uint64_t writer = client_comes();
  std::uint64_t other = client_comes();
};

using sizes = std::vector<std::size_t>;

std::string applied(kv::store& to, std::string_view content, std::int64_t milliseconds = 0) {
  answer_list answers;
  const command one{log_index{to.last_index() + 1}, term_number{1}, 1000 * milliseconds, content,
                    highest_feature_level};
  REQUIRE_EQ(to.apply({&one, 1}, answers), 1);
  return answers.bytes;
}

std::string piece(std::uint64_t number, std::string_view value, std::size_t offset, std::size_t count,
                  std::uint64_t client = 1) {
  std::string entry;
  commands::append_piece(entry, {{1, 7}, client, number}, "k", value, offset, count);
  return entry;
}

std::string uploaded_set(std::uint64_t number) {
  std::string entry;
  commands::append_uploaded_call(entry, {{1, 7}, 1, number}, {}, std::vector<std::string_view>{"SET", "k", ""}, 2);
  return entry;
}

words drawn_command(dice& chance) {
  const auto key = [&] { return "k" + std::to_string(chance.below(3)); };
  const auto value = [&] {
    return value_of(chance.chance(20) ? chance.below(170) : chance.below(6000), chance.roll());
  };
  switch (chance.below(16)) {
  case 0: return {"SET", key(), value()};
  case 1: return {"SET", key(), value(), chance.chance(50) ? "NX" : "XX", "GET"};
  case 2: return {"SET", key(), value(), "KEEPTTL"};
  case 3: return {"SETEX", key(), "1000", value()};
  case 4: return {"SETNX", key(), value()};
  case 5: return {"GETSET", key(), value()};
  case 6: return {"MSET", key(), value(), key(), value()};
  case 7: return {"APPEND", key(), value()};
  case 8: return {"SETRANGE", key(), "3", value()};
  case 9: return {"RPUSH", key(), value(), value()};
  case 10: return {"HSET", key(), value(), value()};
  case 11: return {"SET", value(), "of a long key"};
  case 12: return {"SET", key(), value(), "nonsense"};
  case 13: return {"SELECT", std::to_string(chance.below(2))};
  case 14: return {"DEL", key()};
  default: return {"GET", key()};
  }
}

} // namespace

TEST_CASE("Others are served between the pieces of a large value, and see it only when it is whole") {
  uploading_node node;
  const auto value = value_of(400);
  node.hands_in(node.writer, request({"SET", "k", "old"}) + request({"SET", "k", value}) + request({"GET", "k"}));
  node.answers_next();
  CHECK_EQ(node.hears(node.writer), "+OK\r\n");
  node.answers_next();
  CHECK_EQ(node.asks(node.other, "INCR n\r\nGET k\r\n"), ":1\r\n$3\r\nold\r\n");
  CHECK_EQ(node.hears(node.writer), "");
  CHECK_EQ(node.finishes(node.writer), "+OK\r\n" + bulk(value));
}

TEST_CASE("A client that is alone sends large pieces without a pause") {
  uploading_node node;
  CHECK_EQ(node.asks(node.other, "GET k\r\n"), "$-1\r\n");
  node.lets_pass(1s);
  CHECK_EQ(node.asks(node.writer, "GET k\r\n"), "$-1\r\n");
  CHECK_EQ(node.asks(node.writer, request({"SET", "k", value_of(400)})), "+OK\r\n");
  CHECK(node.pieces() == sizes{160, 160, 80, 0}); // The empty piece ends the upload.
}

TEST_CASE("Beside other clients pieces are small and keep to the rate, and grow where answers are slow") {
  uploading_node node;
  CHECK_EQ(node.asks(node.other, "GET k\r\n"), "$-1\r\n");
  CHECK_EQ(node.asks(node.writer, request({"SET", "k", value_of(400)})), "");
  CHECK(node.pieces() == sizes{10});
  CHECK(node.wakes_at == node.now() + 1ms);
  node.lets_pass(1ms);
  for (const auto answer_takes : {5ms, 500ms}) {
    node.passed += answer_takes;
    node.answers_next();
  }
  CHECK(node.pieces() == sizes{10, 10, 50, 160});
}

TEST_CASE("A pause of clients holds an upload, and no timer runs for it meanwhile") {
  uploading_node node;
  node.asks(node.other, "GET k\r\n");
  node.asks(node.writer, request({"SET", "k", value_of(400)}));
  CHECK_EQ(node.asks(node.other, "CLIENT PAUSE 100 WRITE\r\n"), "+OK\r\n");
  node.lets_pass(50ms);
  CHECK(node.pieces() == sizes{10});
  CHECK_FALSE(node.core.find(node.writer)->core.wakes_at());
  CHECK_EQ(node.finishes(node.writer), "+OK\r\n");
}

TEST_CASE("A command whose piece is refused has certainly not run, and the next one is served") {
  for (const auto why : {refusal::uncertain, refusal::no_leader, refusal::busy, refusal::stopped}) {
    uploading_node node;
    node.hands_in(node.writer, request({"SET", "k", value_of(400)}) + request({"EXISTS", "k"}));
    node.answers_next();
    node.refuses(++node.answered, why);
    const auto replies = node.finishes(node.writer);
    CAPTURE(replies);
    CHECK(replies.starts_with(why == refusal::busy ? "-BUSY " : "-CLUSTERDOWN "));
    CHECK(replies.find("nothing was done") != std::string::npos);
    CHECK(replies.ends_with("\r\n:0\r\n"));
    CHECK_EQ(node.asks(node.writer, request({"SET", "k", value_of(300, 2)}) + request({"GET", "k"})),
             "+OK\r\n" + bulk(value_of(300, 2)));
  }
}

TEST_CASE("The outcome of a large write is uncertain only if its own entry is") {
  uploading_node node;
  node.hands_in(node.writer, request({"SET", "k", value_of(200)}));
  node.answers_next();
  node.answers_next();
  node.refuses(++node.answered, refusal::uncertain);
  CHECK(node.hears(node.writer).starts_with("-UNCERTAIN "));
}

TEST_CASE("A command whose pieces were dropped goes as one entry") {
  uploading_node node;
  const auto value = value_of(400);
  node.hands_in(node.writer, request({"SET", "k", value}) + request({"GET", "k"}));
  node.answers_next();
  applied(node.store, testing::encoded(kv::opcode::tick, {}), commands::uploads::timeout + 1);
  CHECK_EQ(node.finishes(node.writer), "+OK\r\n" + bulk(value));
  CHECK(node.pieces() == sizes{160, 160, 0}); // The last one ends the upload.
}

TEST_CASE("With full memory no piece is kept, and the client hears why") {
  uploading_node node;
  applied(node.store, testing::encoded(kv::opcode::memory, {"\1"}));
  CHECK(node.asks(node.writer, request({"SET", "k", value_of(400)})).starts_with("-OOM "));
  CHECK(node.store.state_hash() == kv::store{}.state_hash());
}

TEST_CASE("When input gets scarce a value goes as one entry, and nobody is dismissed") {
  auto limits = small_pieces();
  limits.together.input_bytes = 2500;
  uploading_node node{limits};
  std::vector<std::uint64_t> writers;
  for (int i = 0; i < 6; ++i) {
    node.hands_in(writers.emplace_back(node.client_comes()), request({"SET", "k", value_of(700)}));
    node.asks(node.other, "GET none\r\n");
    node.lets_pass(1ms);
  }
  for (const auto each : writers)
    CHECK_EQ(node.finishes(each), "+OK\r\n");
  CHECK_EQ(node.store.state().uploads.bytes(), 0);
}

TEST_CASE("A command that was paused for long behind its last piece goes as one entry") {
  uploading_node node;
  node.hands_in(node.writer, request({"SET", "k", value_of(200)}));
  node.answers_next();
  CHECK_EQ(node.asks(node.other, "CLIENT PAUSE 40000 WRITE\r\n"), "+OK\r\n");
  applied(node.store, testing::encoded(kv::opcode::tick, {}), 40'000);
  node.lets_pass(40s);
  CHECK_EQ(node.finishes(node.writer), "+OK\r\n");
}

TEST_CASE("A client that loses its permission during an upload is refused, and the pieces are dropped") {
  uploading_node node;
  node.asks(node.other, "ACL SETUSER w on nopass ~* +@all\r\n");
  CHECK_EQ(node.asks(node.writer, "AUTH w any\r\n"), "+OK\r\n");
  node.asks(node.other, "GET k\r\n");
  node.asks(node.writer, request({"SET", "k", value_of(400)}));
  CHECK_EQ(node.store.state().uploads.bytes(), 400);
  CHECK_EQ(node.asks(node.other, "ACL SETUSER w -set\r\n"), "+OK\r\n");
  CHECK(node.finishes(node.writer).starts_with("-NOPERM "));
  CHECK_EQ(node.store.state().uploads.bytes(), 0);
}

TEST_CASE("WATCH notices a large write when it runs, and not its pieces") {
  uploading_node node;
  const std::string watches = "WATCH k\r\n";
  const std::string runs = "MULTI\r\nINCR n\r\nEXEC\r\n";
  node.asks(node.other, watches);
  node.asks(node.writer, request({"SET", "k", value_of(400)}));
  CHECK(node.asks(node.other, runs).ends_with("*1\r\n:1\r\n"));
  node.asks(node.other, watches);
  CHECK_EQ(node.finishes(node.writer), "+OK\r\n");
  CHECK(node.asks(node.other, runs).ends_with("*-1\r\n"));
}

TEST_CASE("SET keeps the gathered bytes where they are") {
  kv::databases all;
  commands::uploads uploads;
  std::string answers;
  REQUIRE(uploads.take_piece(all, piece(1, "abcdef", 0, 6).substr(1), answers));
  const auto gathered = uploads.rows().at(0);
  REQUIRE(uploads.execute_call(all, uploaded_set(1).substr(1), answers));
  CHECK((all.at(0).find("k")->value().data() == gathered.bytes.data()));
}

TEST_CASE("A cluster that release 0.1 has founded writes pieces, too") {
  uploading_node node;
  node.core.node().level = 1;
  node.core.node().members.cluster_id = 0;
  CHECK_EQ(node.asks(node.writer, request({"SET", "k", value_of(200)})), "+OK\r\n");
  CHECK(node.pieces() == sizes{160, 40});
  CHECK_FALSE(testing::dump(node.store).starts_with("TKV2"));
}

TEST_CASE("The pieces of a client that hangs up are dropped") {
  uploading_node node;
  node.hands_in(node.writer, request({"SET", "k", value_of(400)}));
  node.answers_next();
  CHECK(node.store.state_hash() != kv::store{}.state_hash());
  node.hangs_up(node.writer);
  node.turn_ends();
  while (node.has_unanswered())
    node.answers_next();
  CHECK(node.store.state_hash() == kv::store{}.state_hash());
}

TEST_CASE("A client that ends its input behind a large write gets it done") {
  uploading_node node;
  node.asks(node.other, "GET k\r\n");
  node.hands_in(node.writer, request({"SET", "k", value_of(400)}));
  node.ends_input(node.writer);
  CHECK_EQ(node.finishes(node.writer), "+OK\r\n");
}

TEST_CASE("No piece is written while a member runs release 0.1") {
  fake_node node;
  node.known.members.cluster_id = 1;
  node.known.level = 0;
  node.limits.piece_bytes = 160;
  node.tell(node.connect(), request({"SET", "k", value_of(400)}));
  node.submit();
  REQUIRE_EQ(node.batches.size(), 1);
  const entry_iterator first{node.batches.at(1).block.payload.view(), {}};
  CHECK(kv::command_reader{(*first).content}.code() == kv::opcode::set);
}

TEST_CASE("A piece that is late, doubled or out of place changes no upload") {
  kv::store store;
  CHECK_EQ(applied(store, piece(2, "abcdef", 0, 2)), "+OK\r\n");
  const auto before = store.state_hash();
  for (const auto& wrong : {piece(1, "xxxxxx", 0, 2), piece(1, "xxxxxx", 2, 2), piece(2, "xxxxxx", 4, 2),
                            piece(2, "xxxxxx", 1, 2), piece(2, "xxxxx", 2, 2), piece(2, "xxxxxx", 2, 2, 9),
                            uploaded_set(2), commands::end_of_upload({{1, 7}, 1, 1})}) {
    CHECK(applied(store, wrong).starts_with('-'));
    CHECK(store.state_hash() == before);
  }
  CHECK_EQ(applied(store, piece(2, "abcdef", 2, 4)), "+OK\r\n");
  CHECK(applied(store, uploaded_set(1)).starts_with("-TRYAGAIN "));
  CHECK_EQ(applied(store, uploaded_set(2)), "+OK\r\n");
  CHECK(applied(store, uploaded_set(2)).starts_with("-TRYAGAIN "));
  CHECK_EQ(testing::query(store, testing::encoded(kv::opcode::get, {"k"})), bulk("abcdef"));
}

TEST_CASE("The upload of a node that died asks for an entry in time, which drops it") {
  std::int64_t due = 0;
  kv::store store{
      {[&](const commands::replica_events& events) { due = std::get<commands::entry_due>(events.back()).unix_time; }}};
  applied(store, piece(1, "abcdef", 0, 2), 5000);
  CHECK_EQ(due, 5000 + commands::uploads::timeout);
  applied(store, testing::encoded(kv::opcode::tick, {}), due);
  CHECK(store.state_hash() != kv::store{}.state_hash());
  applied(store, testing::encoded(kv::opcode::tick, {}), due + 1);
  CHECK(store.state_hash() == kv::store{}.state_hash());
}

TEST_CASE("Uploads together have a limit") {
  kv::store store;
  const std::string value(commands::uploads::most_bytes + 1, 'x');
  CHECK(applied(store, piece(1, value, 0, 1)).starts_with('-'));
  constexpr auto fitting = commands::uploads::most_bytes_of_all / commands::uploads::most_bytes;
  for (std::uint64_t client = 1; client <= fitting + 1; ++client)
    CHECK_EQ(applied(store, piece(1, std::string_view{value}.substr(1), 0, 1, client)) == "+OK\r\n", client <= fitting);
}

TEST_CASE("Commands in pieces do what whole ones do, also on replicas that load snapshots in between") {
  std::size_t pieces = 0;
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    dice chance{seed};
    uploading_node node{small_pieces(160 + chance.below(2000))};
    uploading_node whole{server_limits{}};
    if (chance.chance(50))
      for (auto* each : {&node, &whole})
        REQUIRE_EQ(each->asks(each->other, "ACL SETUSER reader on nopass\r\n"), "+OK\r\n");
    for (int i = 0; i < 40; ++i) {
      const auto asked = request(drawn_command(chance));
      if (chance.chance(30))
        node.asks(node.other, "GET k0\r\n");
      node.hands_in(node.writer, asked);
      REQUIRE(node.finishes(node.writer) == whole.asks(whole.writer, asked));
      REQUIRE(node.store.state_hash() == whole.store.state_hash());
    }
    pieces += node.pieces().size();

    kv::store plain;
    kv::store viewed;
    kv::store loaded;
    std::vector<std::pair<std::unique_ptr<state_view>, std::string>> views;
    for (const auto& [number, batch] : node.batches)
      for (entry_iterator at{batch.block.payload.view(), {}}; at != entry_iterator{}; ++at) {
        const auto answer = applied(plain, (*at).content);
        REQUIRE(applied(viewed, (*at).content) == answer);
        REQUIRE(applied(loaded, (*at).content) == answer);
        REQUIRE(loaded.state_hash() == plain.state_hash());
        if (!chance.chance(15))
          continue;
        auto bytes = testing::dump(viewed);
        testing::chunk_list snapshot{{bytes}};
        loaded.load(snapshot);
        views.emplace_back(viewed.save(), std::move(bytes));
      }
    CHECK(plain.state_hash() == whole.store.state_hash());
    CHECK(viewed.state_hash() == whole.store.state_hash());
    for (const auto& [view, then] : views)
      REQUIRE(read_all(*view) == then);
  }
  CHECK_GT(pieces, 1000);
}

} // namespace troupe::resp::upload_tests
