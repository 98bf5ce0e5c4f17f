// What data takes in memory, beside a redis-server of its own that is given the same: bytes per item, by the
// allocator's figures and by Redis's used_memory. Prints; nothing here can fail. memory_bench [ITEMS], 1,000,000 by
// default.
#include "actors/client/resp_client.hpp"
#include "app/cli/child_process.hpp"
#include "app/store/execute.hpp"
#include "app/store/store.hpp"

#include <malloc.h>
#include <unistd.h>

#include <cinttypes>
#include <cstdio>
#include <cstdlib>
#include <random>
#include <thread>

using namespace troupe;
using namespace std::chrono_literals;

namespace {

using words = std::vector<std::string>;

/// `count` items of one kind. What a value consists of counts, or how many values there are.
struct row {
  const char* name;
  std::size_t divisor; ///< Of the number of items that was asked for.
  words (*command)(std::size_t number);
};

std::string numbered(const char* format, std::size_t number) {
  char text[32];
  std::snprintf(text, sizeof text, format, number);
  return text;
}

std::string key_of(std::size_t number) {
  return numbered("k:%012zu", number);
}

/// Any order: members and deadlines seldom come sorted.
std::size_t scattered(std::size_t number) {
  return number * 0x9e3779b97f4a7c15 >> 24;
}

constexpr row rows[] = {
    {"string, key of 14 bytes, value of 100", 1,
     [](std::size_t i) {
       return words{"SET", key_of(i), std::string(100, 'v')};
     }},
    {"the same with a value of 8", 1,
     [](std::size_t i) {
       return words{"SET", key_of(i), "value123"};
     }},
    {"the same with a time to live", 1,
     [](std::size_t i) {
       return words{"SET", key_of(i), "value123", "EX", std::to_string(1'000'000 + scattered(i) % 1'000'000)};
     }},
    {"hash of 5 fields", 4,
     [](std::size_t i) {
       words all{"HSET", key_of(i)};
       for (std::size_t field = 1; field <= 5; ++field)
         all.insert(all.end(), {numbered("field%zu", field), numbered("v%03zu", (i + field) % 1000)});
       return all;
     }},
    {"sorted set of 10 members", 4,
     [](std::size_t i) {
       words all{"ZADD", key_of(i)};
       for (std::size_t member = 0; member < 10; ++member)
         all.insert(all.end(), {std::to_string((i + member * 37) % 100), numbered("member%zu", member)});
       return all;
     }},
    {"list element of 8 bytes", 1,
     [](std::size_t) {
       return words{"RPUSH", "list", "value123"};
     }},
    {"field of a large hash", 1,
     [](std::size_t i) {
       return words{"HSET", "hash", numbered("f:%010zu", i), "value123"};
     }},
    {"member of a large sorted set", 1,
     [](std::size_t i) {
       return words{"ZADD", "sorted", std::to_string(scattered(i)), numbered("m:%010zu", i)};
     }},
    {"stream entry of one field", 1,
     [](std::size_t i) {
       return words{"XADD", "stream", std::to_string(1'600'000'000'000 + i) + "-0", "field", "value123"};
     }},
};

double in_store(const row& what, std::size_t count) {
  kv::store machine;
  const auto used = [] {
    const auto now = mallinfo2();
    return now.uordblks + now.hblkhd;
  };
  answer_list answers;
  std::string content;
  const auto carry_out = [&](std::uint64_t index, const words& all) {
    content.clear();
    kv::append_opcode(content, kv::opcode::call);
    const std::vector<std::string_view> arguments{all.begin(), all.end()};
    commands::append_call(content, {}, arguments);
    const command one{log_index{index}, term_number{1}, 0, content};
    static_cast<void>(machine.apply({&one, 1}, answers));
    if (answers.bytes.starts_with('-')) {
      std::fprintf(stderr, "memory_bench: the store says %s", answers.bytes.c_str());
      std::exit(1);
    }
    answers = {};
  };
  carry_out(1, {"SET", "first", "value"}); // What is made once counts for nobody.
  const auto before = used();
  for (std::size_t i = 0; i < count; ++i)
    carry_out(i + 2, what.command(i));
  content = {};
  return static_cast<double>(used() - before) / static_cast<double>(count);
}

std::size_t used_memory(resp_client& redis) {
  const auto info = redis.call({"INFO", "memory"}, 10s).text;
  const auto at = info.find("used_memory:");
  return at == std::string::npos ? 0 : std::strtoull(info.c_str() + at + 12, nullptr, 10);
}

double in_redis(resp_client& redis, const row& what, std::size_t count) {
  static_cast<void>(redis.call({"FLUSHALL", "SYNC"}, 60s));
  const auto before = used_memory(redis);
  for (std::size_t i = 0; i < count;) {
    std::vector<words> together;
    for (; together.size() < 1000 && i < count; ++i)
      together.push_back(what.command(i));
    for (const auto& reply : redis.call_all(together, 60s))
      if (reply.is_lost() || reply.what == resp_reply::kind::error) {
        std::fprintf(stderr, "memory_bench: redis-server says %s\n", reply.text.c_str());
        std::exit(1);
      }
  }
  std::this_thread::sleep_for(300ms); // It may still move entries to a larger table.
  return static_cast<double>(used_memory(redis) - before) / static_cast<double>(count);
}

/// A redis-server on a port of its own, and a connection to it.
struct server {
  child_process process;
  resp_client client;
};

std::optional<server> start_redis() {
  const auto port = static_cast<std::uint16_t>(20'000 + ::getpid() % 10'000);
  std::string why;
  auto process = child_process::start("/usr/bin/redis-server",
                                      {"--port", std::to_string(port), "--bind", "127.0.0.1", "--save", "",
                                       "--appendonly", "no", "--loglevel", "warning"},
                                      "/dev/null", {}, why);
  if (!process)
    return std::nullopt;
  for (int i = 0; i < 100 && !process->ended(); ++i) {
    if (auto client = resp_client::connect({"127.0.0.1", port}, 1s); client.is_open())
      return server{std::move(*process), std::move(client)};
    std::this_thread::sleep_for(50ms);
  }
  return std::nullopt;
}

} // namespace

int main(int argc, char** argv) {
  const auto items = argc > 1 ? std::strtoull(argv[1], nullptr, 10) : 1'000'000;
  auto redis = start_redis();
  if (!redis)
    std::fprintf(stderr, "memory_bench: no redis-server could be started; its column stays empty\n");
  std::printf("%-40s %8s %8s %7s\n", "bytes each", "troupe", "redis", "ratio");
  for (const auto& each : rows) {
    const auto count = std::max<std::size_t>(items / each.divisor, 1);
    const auto ours = in_store(each, count);
    if (!redis) {
      std::printf("%-40s %8.1f\n", each.name, ours);
      continue;
    }
    const auto its = in_redis(redis->client, each, count);
    std::printf("%-40s %8.1f %8.1f %7.2f\n", each.name, ours, its, ours / its);
    std::fflush(stdout);
  }
}
