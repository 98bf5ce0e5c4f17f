// What `troupe bench` says to a server, and how it reads what comes back.
#include "app/cli/bench/reply_counter.hpp"
#include "app/cli/bench/requests.hpp"

#include <doctest/doctest.h>

#include <vector>

using namespace troupe;
using namespace troupe::bench;

namespace {

/// Takes everything off as a socket might: a few bytes at a time.
std::string drain(outgoing& from, std::size_t piece = 1'000'000) {
  std::string all;
  while (!from.is_empty()) {
    const auto both = std::string{from.first()} + std::string{from.second()};
    const auto taken = std::min(piece, both.size());
    all += both.substr(0, taken);
    from.take_off(taken);
  }
  return all;
}

std::string say(const bench_settings& settings, int count, std::size_t piece = 1'000'000) {
  requests asks{settings};
  outgoing out;
  std::string all;
  for (int i = 0; i < count; ++i) {
    asks.append_next_request(out);
    if (!out.has_room() || i % 7 == 0)
      all += drain(out, piece);
  }
  return all + drain(out, piece);
}

using outcome = reply_counter::outcome;

/// What is found in bytes that come in pieces of this size.
std::vector<outcome> read(const std::string& bytes, std::size_t piece, std::string* error = nullptr) {
  reply_counter counter;
  std::vector<outcome> all;
  for (std::size_t at = 0; at < bytes.size(); at += piece) {
    auto part = std::string_view{bytes}.substr(at, piece);
    while (!part.empty()) {
      const auto found = counter.next(part);
      if (found != outcome::incomplete)
        all.push_back(found);
      if (found == outcome::garbage)
        return all;
    }
  }
  if (error != nullptr)
    *error = counter.error();
  return all;
}

} // namespace

TEST_CASE("Requests are RESP, with keys that can be recognised and values of the wanted length") {
  bench_settings settings;
  settings.workload = bench_workload::set;
  settings.keys = 1;
  settings.value_bytes = 5;
  const auto set = say(settings, 1);
  const std::string head = "*3\r\n$3\r\nSET\r\n$25\r\ntroupe-bench:000000000000\r\n$5\r\n";
  CHECK(set.substr(0, head.size()) == head);
  CHECK(set.size() == head.size() + 7);
  CHECK(set.ends_with("\r\n"));
  settings.workload = bench_workload::get;
  CHECK(say(settings, 1) == "*2\r\n$3\r\nGET\r\n$25\r\ntroupe-bench:000000000000\r\n");
  requests asks{settings};
  outgoing out;
  asks.append_first_set(out, 123'456'789'012);
  CHECK(drain(out).find("\r\ntroupe-bench:123456789012\r\n$5\r\n") != std::string::npos);
}

TEST_CASE("The same seed asks the same, another seed something else, however much a socket takes at a time") {
  for (const std::uint64_t value_bytes : {0, 100, 16'384, 16'385, 70'000}) {
    CAPTURE(value_bytes);
    bench_settings settings;
    settings.value_bytes = value_bytes;
    const auto all = say(settings, 60);
    CHECK(all == say(settings, 60, 999));
    CHECK(all.find("GET") != std::string::npos);
    CHECK(all.find("SET") != std::string::npos);
    settings.seed = 2;
    CHECK(all != say(settings, 60));
  }
}

TEST_CASE("Writing all keys first changes nothing of what is asked after it") {
  bench_settings settings;
  requests with{settings};
  requests without{settings};
  outgoing out;
  with.append_first_set(out, 0);
  drain(out);
  with.append_next_request(out);
  const auto after = drain(out);
  without.append_next_request(out);
  CHECK(after == drain(out));
}

TEST_CASE("Replies are counted in whatever pieces they come") {
  const std::string value(100'000, '$');
  const auto bytes = "+OK\r\n$-1\r\n$0\r\n\r\n$3\r\n\r\n+\r\n-ERR no\r\n:7\r\n$100000\r\n" + value + "\r\n+PONG\r\n";
  const std::vector expected{outcome::good,  outcome::nothing, outcome::good, outcome::good,
                             outcome::error, outcome::good,    outcome::good, outcome::good};
  for (const std::size_t piece : {1, 2, 3, 5, 4096, 1'000'000}) {
    CAPTURE(piece);
    std::string error;
    CHECK(read(bytes, piece, &error) == expected);
    CHECK(error == "ERR no");
  }
}

TEST_CASE("What is no reply is noticed at once, and a line without an end is not kept for ever") {
  for (const std::string bytes : {"HTTP/1.1 400 Bad Request\r\n", "\x15\x03\x01", "$x\r\n", "$\r\n", "$-2\r\n", "+OK\n",
                                  "\r\n", "*1\r\n", "$99999999999999\r\n"}) {
    CAPTURE(bytes);
    for (const std::size_t piece : {1, 1000})
      CHECK(read(bytes, piece) == std::vector{outcome::garbage});
  }
  CHECK(read("+" + std::string(1'000'000, 'a'), 4096) == std::vector{outcome::garbage});
}
