// Writes a first corpus with the program's own encoders: fuzz_seeds DIR makes DIR/TARGET/*.
#include "actors/connect/client_channel.hpp"
#include "actors/link/frame.hpp"
#include "actors/link/hello.hpp"
#include "app/store/execute.hpp"
#include "app/store/store.hpp"
#include "app/store/transaction.hpp"
#include "app/store/waiting_calls.hpp"
#include "app/store/watching.hpp"
#include "app/protocol/reply.hpp"
#include "messages/handle_protocol.hpp"
#include "messages/wire.hpp"
#include "persistence/log_storage.hpp"
#include "persistence/snapshot_file.hpp"
#include "persistence/vote_file.hpp"
#include "tests/deep/fuzz/disk.hpp"
#include "tests/deep/fuzz/snapshots.hpp"
#include "tests/unit/cores/codec_samples.hpp"

#include <filesystem>
#include <fstream>
#include <iostream>

using namespace troupe;
namespace samples = troupe::testing;

namespace {

class corpus {
public:
  corpus(const std::filesystem::path& where, const std::string& target) : folder_{where / target} {
    std::filesystem::create_directories(folder_);
  }

  void add(const std::string& name, std::string_view bytes) {
    std::ofstream{folder_ / name, std::ios::binary} << bytes;
  }

private:
  std::filesystem::path folder_;
};

std::string text(const std::vector<char>& bytes) {
  return {bytes.begin(), bytes.end()};
}

std::string framed(const encoded_message& message) {
  std::vector<char> out;
  append_frame(out, message);
  return text(out);
}

std::string framed(link_frame type, std::string_view head) {
  std::vector<char> out;
  append_frame(out, type, head);
  return text(out);
}

hello sample_hello() {
  return introduce({"blue", peer_id{2}, {{2, 2, 2, 2}}, 9, {29, 28, 27, 26, 25, 24, 23}}, peer_id{1});
}

void write_codec(const std::filesystem::path& where) {
  corpus out{where, "codec"};
  int number = 0;
  for (const auto& message : samples::sample_messages()) {
    std::string bytes;
    wire_writer{bytes}.put(static_cast<std::uint16_t>(message.type)).put(message.group.value()).text(message.head);
    out.add("sample-" + std::to_string(number++), bytes + std::string{samples::joined(message.tail).view()});
  }
}

void write_client(const std::filesystem::path& where) {
  corpus out{where, "client"};
  const auto message = [](std::string_view bytes) { return framed(link_frame::client_message, bytes); };
  std::string requests;
  add_request(requests, 1, {session_step::command, 7, 1, 1, 1, "content"});
  out.add("requests", "ab" + framed(link_frame::client_hello, encode(client_hello{.cluster = "troupe"}))
                          + message(encode(handle_ping{7, {"signature"}}))
                          + framed(link_frame::client_piece, requests.substr(0, 5)) + message(requests.substr(5)));
  std::string opened;
  add_answer(opened, {{1, session_step::open, 1}, std::nullopt, std::string_view{"\0\7", 2}});
  std::string answers;
  add_answer(answers, {{1, session_step::command, 1}, refusal::busy, "cause"});
  out.add("answers", "aa" + message(encode(host_status{true, true, {5, 0}, {"tag"}})) + message(opened) + message(answers)
                         + framed(link_frame::pong, "")
                         + framed(link_frame::closing, encode_closing({link_refusal::crowded, "full"})));
}

void write_frame(const std::filesystem::path& where) {
  corpus out{where, "frame"};
  const std::string short_limit{"\0\0", 2};
  const std::string long_limit{"\7\1", 2};
  std::string all;
  int number = 0;
  for (const auto& message : samples::sample_messages()) {
    out.add("message-" + std::to_string(number++), long_limit + framed(message));
    all += framed(message);
  }
  const auto greeting = framed(link_frame::hello, encode(sample_hello()));
  const auto parting = framed(link_frame::closing, encode_closing({link_refusal::stopping, "bye"}));
  out.add("hello", short_limit + greeting + framed(link_frame::ping, "12345678"));
  out.add("conversation", long_limit + greeting + all + parting);
}

void write_hello(const std::filesystem::path& where) {
  corpus out{where, "hello"};
  auto words = sample_hello();
  out.add("known", encode(words));
  words.boot = 4;
  words.start_ids = {24, 23};
  out.add("later-life", encode(words));
  words.start_ids = {34, 33, 22};
  out.add("older-copy", encode(words));
  words.boot = 90;
  words.start_ids.assign(start_ids_kept, 7);
  out.add("many-lives", encode(words));
  words.disk = {{8, 8}};
  out.add("wiped", encode(words));
  words.from = peer_id{3};
  words.disk = {{2, 2, 2, 2}};
  out.add("copied", encode(words));
  words.from = peer_id{1};
  out.add("own-id", encode(words));
  words.from = peer_id{9};
  out.add("stranger", encode(words));
  words.to = peer_id{5};
  out.add("wrong-address", encode(words));
  words.role = link_role::client;
  out.add("client", encode(words));
  words.cluster = "green";
  out.add("other-cluster", encode(words));
  words.version = 2;
  out.add("other-version", encode(words));
  for (const auto why : {link_refusal::not_a_peer, link_refusal::role_not_served, link_refusal::stopping})
    out.add("closing-" + std::to_string(static_cast<int>(why)), encode_closing({why, "words"}));
}

const std::vector<std::string> lines{"PING\r\n",
                                     "SET k 'v w' NX GET\r\n",
                                     "*2\r\n$3\r\nGET\r\n$1\r\nk\r\n",
                                     "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$3\r\na\r\n\r\n",
                                     "INCRBY n 5\r\nDECR n\r\nGET n\r\n",
                                     "HELLO 3\r\nMGET k none\r\nGETSET k x\r\n",
                                     "MSET k 1 n 2\r\nDEL k\r\nEXISTS k n n\r\nGET n\r\n",
                                     "INFO server\r\nTROUPE STATUS\r\nCLIENT LIST\r\n",
                                     "APPEND k \"\\x41\\n\\\"\"\r\nSTRLEN k\r\nTYPE k\r\nDBSIZE\r\n",
                                     "COMMAND DOCS get\r\nCONFIG GET *\r\nSELECT 1\r\nQUIT\r\n",
                                     "*1\r\n$-1\r\n",
                                     "*4294967295\r\n",
                                     "*1\r\n$4294967295\r\n",
                                     "\"unbalanced\r\n",
                                     "*0\r\n\r\nPING 'a\\'b'\r\n"};

void write_resp(const std::filesystem::path& where) {
  corpus parser{where, "resp_parser"};
  corpus transcript{where, "transcript"};
  corpus conversation{where, "conversation"};
  std::string every;
  std::string talk;
  for (std::size_t i = 0; i < lines.size(); ++i) {
    const auto name = "line-" + std::to_string(i);
    const auto how = static_cast<char>(i);
    parser.add(name, std::string{how, static_cast<char>(i % 2)} + lines[i]);
    transcript.add(name, how + lines[i]);
    if (i < 10)
      every += lines[i];
    // Either client in turn, and then one of: submit, answer, refuse, tell the status, hear.
    talk += std::string{static_cast<char>(i % 2 * 8), static_cast<char>(lines[i].size())} + lines[i];
    talk += std::string{static_cast<char>(3 + i % 5), static_cast<char>(i)};
    conversation.add(name, talk);
  }
  parser.add("every", std::string{"\3\0", 2} + every);
  std::string many = "*6\r\n"; // One more than the tight limits allow.
  for (int i = 0; i < 6; ++i)
    many += "$1\r\na\r\n";
  parser.add("many", "\3\1" + many);
  transcript.add("every", '\2' + every);
}

void write_reply(const std::filesystem::path& where) {
  corpus out{where, "reply"};
  std::string all{reply::ok};
  all += reply::null;
  reply::append_integer(all, -5);
  reply::append_bulk(all, "a\r\nb");
  reply::append_error(all, "CLUSTERDOWN no leader");
  reply::append_array(all, 2);
  reply::append_bulk(all, "");
  reply::append_array(all, 0);
  out.add("all", '\1' + all);
  out.add("nested", "\2*1\r\n*1\r\n*1\r\n*1\r\n*1\r\n*1\r\n*1\r\n*1\r\n*1\r\n:1\r\n");
  out.add("claims", "\3*2\r\n$4294967295\r\nx");
}

std::string entry(kv::opcode code, const std::vector<std::string>& arguments) {
  std::string content;
  kv::append_opcode(content, code);
  for (const auto& each : arguments)
    kv::append_argument(content, each);
  return content;
}

std::string call_of(const std::vector<std::string_view>& arguments, commands::call_header header = {}) {
  std::string out;
  commands::append_call(out, header, arguments);
  return out;
}

std::string call(const std::vector<std::string_view>& arguments, commands::call_header header = {}) {
  return static_cast<char>(kv::opcode::call) + call_of(arguments, header);
}

std::string ask(const std::vector<std::string_view>& arguments) {
  return static_cast<char>(kv::opcode::ask) + call_of(arguments, {0, true, std::nullopt, 1'700'000'001'000});
}

std::string waits(const commands::waiter_id& who, const std::vector<std::string_view>& arguments) {
  std::string out{static_cast<char>(kv::opcode::wait)};
  commands::append_wait(out, who, {}, arguments);
  return out;
}

std::string ends(const commands::waiter_id& who, commands::end_of_wait why) {
  std::string out{static_cast<char>(kv::opcode::end_wait)};
  commands::append_end_of_wait(out, who, why);
  return out;
}

std::string transaction() {
  const commands::watched_key watched{0, 3, "k"};
  const std::vector<commands::queued_command> steps{
      {false, call_of({"set", "k", "in"})}, {true, std::string{reply::ok}}, {false, call_of({"lpush", "k", "x"})}};
  std::string out;
  kv::append_opcode(out, kv::opcode::exec);
  commands::append_transaction(out, true, {&watched, 1}, steps);
  return out;
}

std::string once(std::uint64_t number, const std::string& wrapped, std::int64_t end = 1'700'000'000'300) {
  std::string out;
  commands::append_once(out, {"default", "0123456789abcdef", end, number});
  return out + wrapped;
}

/// The key-value machine's entries, one behind the other.
class store_log {
public:
  explicit store_log(corpus& out) : out_{&out} {}

  void add(const std::string& name, const std::vector<std::string>& entries) {
    std::string all;
    for (const auto& each : entries) {
      all += static_cast<char>(each.size()) + each;
      const command one{log_index{++index_}, term_number{1}, 1'700'000'000'000'000, each};
      answer_list answers;
      static_cast<void>(machine_.apply({&one, 1}, answers));
    }
    out_->add(name, std::string{'\0', '\x12'} + all);
  }
  [[nodiscard]] std::string snapshot() { return read_all(*machine_.save()); }
  /// What DUMP says, without its end.
  [[nodiscard]] std::string dumped(std::string_view key) {
    answer_list answers;
    machine_.query(ask({"dump", key}), answers);
    const auto begin = answers.bytes.find("\r\n") + 2;
    return answers.bytes.substr(begin, answers.bytes.size() - begin - 12);
  }

private:
  corpus* out_;
  kv::store machine_;
  std::uint64_t index_ = 0;
};

void write_store(const std::filesystem::path& where) {
  corpus out{where, "store"};
  std::string delta;
  kv::append_delta(delta, -5);
  store_log log{out};
  log.add("short",
          {entry(kv::opcode::set, {"k", "v"}), entry(kv::opcode::set, {"k", "w", std::string{kv::set_and_get}}),
           entry(kv::opcode::set_nx, {"k", "x"}), entry(kv::opcode::get_set, {"k", "y"}),
           entry(kv::opcode::append, {"k", "z"}), entry(kv::opcode::mset, {"n", "7", "k", "1"}),
           entry(kv::opcode::add, {"n"}) + delta, entry(kv::opcode::get, {"n"}),
           entry(kv::opcode::exists, {"n", "n", "x"}), entry(kv::opcode::strlen, {"k"}),
           entry(kv::opcode::mget, {"k", "none"}), entry(kv::opcode::type, {"k"}), entry(kv::opcode::dbsize, {}),
           entry(kv::opcode::del, {"k"})});
  log.add("order", {entry(kv::opcode::mset, {"a", "1", "b", "2", "ab", "3"})});
  const auto old_snapshot = log.snapshot();
  out.add("snapshot-old", "\1\2" + old_snapshot);
  out.add("snapshot-old-opened", "\3\2" + old_snapshot.substr(fuzz::old_opening_bytes));

  log.add("transaction",
          {entry(kv::opcode::watch, {}), entry(kv::opcode::set, {"k", "v"}), transaction(), transaction()});
  const commands::watched_key released{0, 1000, "a", true};
  std::string registration;
  commands::append_watch(registration, 0, std::vector<std::string_view>{"k", "a", "none"}, 2);
  log.add("watches", {registration, commands::unwatch_entry({&released, 1}), transaction()});
  const commands::waiter_id first{{1, 7}, 1, 1};
  const commands::waiter_id second{{2, 7}, 1, 1};
  log.add("waits",
          {waits(first, {"blpop", "q", "0"}), waits(second, {"bzpopmin", "z", "0"}), call({"rpush", "q", "a"}),
           ends(first, commands::end_of_wait::served), ends(second, commands::end_of_wait::timeout),
           waits(second, {"blmove", "q", "r", "left", "left", "1"})});
  std::vector<std::string> upload(4);
  const std::vector<std::string_view> sets{"set", "k", "in pieces"};
  commands::append_piece(upload[0], {{1, 7}, 1, 1}, sets[1], sets[2], 0, 4);
  commands::append_piece(upload[1], {{1, 7}, 1, 1}, sets[1], sets[2], 4, 5);
  commands::append_uploaded_call(upload[2], {{1, 7}, 1, 1}, {}, sets, 2);
  commands::append_piece(upload[3], {{1, 7}, 1, 2}, sets[1], sets[2], 0, 4);
  log.add("uploads", upload);
  log.add("strings",
          {call({"setrange", "s", "3", "abc"}), call({"setbit", "s", "9", "1"}), call({"incrbyfloat", "f", "1.5"}),
           call({"bitfield", "s", "incrby", "u5", "2", "3"}), call({"pfadd", "p", "a", "b"}), ask({"pfcount", "p"}),
           call({"getdel", "f"}), call({"getdel", "p"}), ask({"getrange", "s", "1", "-2"})});
  log.add("lists",
          {call({"rpush", "l", "a", "b", "c"}), call({"linsert", "l", "before", "b", "x"}),
           call({"lrem", "l", "1", "a"}), call({"lset", "l", "0", "y"}), call({"lmove", "l", "l", "left", "right"}),
           call({"ltrim", "l", "0", "1"}), ask({"lpos", "l", "b"}), ask({"lrange", "l", "0", "-1"})});
  log.add("sets",
          {call({"sadd", "i", "3", "1", "2"}), call({"sadd", "t", "a", "3", "b"}), call({"sunionstore", "u", "i", "t"}),
           call({"spop", "u", "2"}, {0, false, 7, 0}), call({"smove", "u", "i", "3"}), call({"srem", "t", "a"}),
           ask({"sinter", "i", "t"}), ask({"sscan", "t", "0"})});
  log.add("sorted-sets",
          {call({"zadd", "z", "1", "a", "2", "b", "-inf", "c"}), call({"zincrby", "z", "0.5", "a"}),
           call({"zrangestore", "y", "z", "0", "1"}), call({"zpopmin", "y"}),
           ask({"zrange", "z", "0", "-1", "withscores"}), ask({"zrank", "z", "b"}),
           call({"zremrangebyscore", "z", "2", "3"}), call({"geoadd", "g", "13", "38", "P"})});
  log.add("hashes",
          {call({"hset", "h", "a", "1", "b", "2"}), call({"hincrby", "h", "a", "4"}), call({"hdel", "h", "a"}),
           call({"hset", "h", "a", std::string(65, 'v')}), ask({"hgetall", "h"}), ask({"hscan", "h", "0"})});
  log.add("streams",
          {call({"xadd", "x", "1-1", "f", "v"}), call({"xadd", "x", "*", "f", "w", "g", "u"}),
           call({"xgroup", "create", "x", "g", "0"}), call({"xreadgroup", "group", "g", "c", "streams", "x", ">"}),
           call({"xack", "x", "g", "1-1"}), call({"xdel", "x", "1-1"}), call({"xtrim", "x", "maxlen", "1"}),
           ask({"xpending", "x", "g"}), ask({"xinfo", "stream", "x", "full"}), ask({"xrange", "x", "-", "+"})});
  log.add("keys",
          {call({"expire", "s", "100"}), call({"copy", "l", "m"}), call({"rename", "m", "n"}), call({"move", "n", "2"}),
           call({"pexpire", "s", "40"}, {2, false, std::nullopt, 0}),
           call({"set", "e", "v", "px", "60"}, {1, true, std::nullopt, 0}), ask({"pttl", "s"}), ask({"scan", "0"}),
           ask({"dump", "z"}), ask({"type", "h"})});
  const auto snapshot = log.snapshot();
  out.add("snapshot", "\1\2" + snapshot);
  out.add("snapshot-opened", "\7\2" + snapshot.substr(fuzz::opening_bytes));

  log.add("swaps", {call({"swapdb", "0", "3"}), ask({"exists", "l"}), call({"swapdb", "0", "3"})});

  const std::vector<commands::queued_command> counts{{false, call_of({"incr", "o"})}, {false, call_of({"get", "o"})}};
  std::string counting{static_cast<char>(kv::opcode::exec)};
  commands::append_transaction(counting, false, {}, counts);
  log.add("once",
          {once(1, call({"incr", "o"})), once(1, call({"incr", "o"})), once(1, call({"del", "o"})), once(2, counting),
           once(1, call({"incr", "o"})), once(3, transaction()), once(3, counting), once(1, counting, 1'700'000'600'000)});
  out.add("snapshot-sessions", "\1\2" + log.snapshot());

  const std::pair<const char*, std::string> then[] = {
      {"s", call({"append", "r", "a"})},
      {"l", call({"rpush", "r", "a"})},
      {"i", call({"sadd", "r", "a"})},
      {"t", call({"sadd", "r", "a"})},
      {"h", call({"hset", "r", "a", "b"})},
      {"z", call({"zadd", "r", "3", "a"})},
      {"x", call({"xreadgroup", "group", "g", "d", "streams", "r", ">"})}};
  corpus payloads{where, "restore"};
  const auto restore = [&](const std::string& name, const std::string& payload, const std::string& next) {
    payloads.add(name, payload);
    out.add("restore-" + name,
            "\2\1" + (static_cast<char>(payload.size()) + payload) + static_cast<char>(next.size()) + next);
  };
  for (const auto& [key, next] : then)
    restore(key, log.dumped(key), next);

  // What older Redis dumps: a ziplist of `a`, 1 and -300, alone and as a piece of a list, one of `a` and 1, a zipmap.
  const std::string three{"\x14\0\0\0\x0f\0\0\0\3\0\0\1a\3\xf2\2\xc0\xd4\xfe\xff", 20};
  const std::string two{"\x10\0\0\0\x0d\0\0\0\2\0\0\1a\3\xf2\xff", 16};
  const std::string map{"\1\1a\1\1x_\xff"};
  restore("old-list", "\x0a\x14" + three, call({"rpush", "r", "a"}));
  restore("old-pieces", "\x0e\1\x14" + three, call({"rpush", "r", "a"}));
  restore("old-hash", "\x0d\x10" + two, call({"hset", "r", "a", "b"}));
  restore("old-sorted-set", "\x0c\x10" + two, call({"zadd", "r", "3", "a"}));
  restore("old-scores", "\3\2\1a\0033.5\1b\xff", call({"zadd", "r", "3", "a"}));
  restore("zipmap", "\x09\x08" + map, call({"hset", "r", "a", "b"}));

  // Hashes whose field `x` has a deadline, and whose field `y` has none.
  using namespace std::string_literals;
  const auto deadline = "\0\0\0\0\0\2\0\0"s;
  payloads.add("expiring-hash", '\x18' + deadline + "\2\1\1x\1v\0\1y\1w"s);
  payloads.add("expiring-hash-of-valkey", "\x16\2\1x\1v" + deadline + "\1y\1w" + std::string(8, '\xff'));
  payloads.add("small-expiring-hash", '\x19' + deadline + "\x1f\x1f\0\0\0\6\0\x81x\2\x81v\2\xf4"s + deadline + "\x09\x81y\2\x81w\2\0\1\xff"s);
}

void write_snapshot_files(const std::filesystem::path& where) {
  corpus out{where, "snapshot"};
  for (const std::size_t size : {0, 1, 512, 1300}) {
    simulated_disk disk{1};
    disk.make_directories("d");
    snapshot_header header{fuzz::owner, group_id{1}, {term_number{2}, log_index{3}}, 4};
    header.chunk_bytes = 512;
    const auto sink = create_snapshot_file(disk, "d/s", "d/s.tmp", header);
    sink->append(std::string(size, 'c'));
    sink->finish();
    for (const char what : {0, 2, 7})
      out.add(std::to_string(size) + "-" + std::to_string(what), std::string{what, '\5'} + disk.contents("d/s"));
  }
}

void write_votes(const std::filesystem::path& where) {
  corpus out{where, "votes"};
  simulated_disk disk{1};
  disk.make_directories("d");
  vote_file file{disk, "d", fuzz::owner, true};
  file.put(group_id{0}, {term_number{3}, peer_id{1}});
  file.put(group_id{5}, {term_number{4}, nobody});
  file.flush();
  // The first two slots of each half; the rest is unused.
  const auto bytes = disk.contents("d/votes");
  const auto half = bytes.substr(4096, 2 * fuzz::sector);
  for (const char what : {0, 7, 15, 31, 63})
    out.add(std::to_string(what), what + bytes.substr(0, fuzz::sector) + half + half);
}

void write_hint(const std::filesystem::path& where) {
  corpus out{where, "hint"};
  const auto copy = fuzz::hint_bytes(5, 1, 2).substr(0, fuzz::sector);
  for (const char what : {0, 1, 2, 7, 15})
    out.add(std::to_string(what), what + copy + copy);
  out.add("one", '\6' + copy + std::string(copy.size(), 'x'));
}

entry_batch batch(std::uint64_t term, std::uint64_t first, std::initializer_list<std::string> contents) {
  entry_block_builder block;
  for (const auto& each : contents)
    block.add(entry_kind::command, each);
  return entry_batch::stamp(block.take(), term_number{term}, log_index{first}, 1);
}

void write_log(const std::filesystem::path& where) {
  corpus out{where, "log"};
  simulated_disk disk{1};
  {
    log_storage log{disk, "d/log", {4096, false, fuzz::owner}};
    const auto submit = [&log](log_write write) { log.submit({std::move(write)}, [] {}); };
    submit({group_id{0}, hard_state{term_number{3}, nobody}, std::nullopt, {batch(1, 1, {"a", "bb", "ccc"})}});
    submit({group_id{0}, std::nullopt, log_index{3}, {batch(2, 3, {"d"}), batch(3, 4, {""})}});
    submit({group_id{5}, hard_state{term_number{2}, nobody}, std::nullopt, {batch(2, 1, {std::string(600, 'e')})}});
    auto start = log_write{group_id{0}, std::nullopt, std::nullopt, {batch(3, 5, {"f"})}};
    start.start = log_start{{term_number{1}, log_index{2}}, 1, log_index{2}};
    submit(start);
    submit({group_id{5}, std::nullopt, std::nullopt, {batch(2, 2, {std::string(3000, 'g')})}});
    submit({group_id{0}, std::nullopt, std::nullopt, {batch(3, 6, {"h"})}});
  }
  std::string segments;
  for (const auto number : {1u, 2u}) {
    auto bytes = disk.contents("d/log/" + segment_name(number));
    bytes.resize(bytes.find_last_not_of('\0') + 1);
    std::string size;
    wire_writer{size}.put(static_cast<std::uint16_t>(bytes.size()));
    segments += size + bytes;
    const auto alone = size + bytes;
    if (number == 1)
      for (const char what : {3, 7, 15}) {
        out.add("one-" + std::to_string(what), std::string{what, '\0', '\0', '\1', '\1'} + alone);
        out.add("cut-" + std::to_string(what), std::string{what, '\0', '\0', '\1', '\1'} + alone.substr(0, 900));
      }
  }
  for (const char what : {0, 3, 7, 15})
    for (const char durable : {0, 5})
      out.add("two-" + std::to_string(what) + "-" + std::to_string(durable),
              std::string{what, '\1', durable, '\1', '\2'} + segments);
}

} // namespace

int main(int argc, char** argv) {
  if (argc != 2) {
    std::cerr << "usage: fuzz_seeds DIR\n";
    return 2;
  }
  const std::filesystem::path where{argv[1]};
  write_client(where);
  write_codec(where);
  write_frame(where);
  write_hello(where);
  write_resp(where);
  write_reply(where);
  write_store(where);
  write_snapshot_files(where);
  write_votes(where);
  write_hint(where);
  write_log(where);
}
