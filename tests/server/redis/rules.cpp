#include "tests/server/redis/rules.hpp"

#include "tests/server/redis/replies.hpp"

#include <algorithm>
#include <cctype>
#include <cmath>
#include <cstdlib>
#include <set>
#include <string_view>

namespace troupe::testing {

namespace {

using words = std::vector<std::string>;
using names = std::set<std::string_view>;

/// Redis reads its clock again within a command, and may be kept from running between.
constexpr long most_milliseconds = 2000;

bool is_near(const std::string& wanted, const std::string& got, long most) {
  return wanted.front() == ':' && got.front() == ':' && !(wanted == ":-2\r\n" || got == ":-2\r\n")
      && std::labs(std::stol(text_of(wanted)) - std::stol(text_of(got))) <= most;
}

/// Equal, but for integers that may be so far apart.
bool is_nearly(const std::string& wanted, const std::string& got, long most) {
  const auto its = elements_of(wanted);
  const auto ours = elements_of(got);
  if (wanted == got || is_near(wanted, got, most))
    return true;
  return !its.empty() && its.size() == ours.size() && wanted.front() == got.front()
      && std::equal(its.begin(), its.end(), ours.begin(),
                    [&](const auto& one, const auto& other) { return is_nearly(one, other, most); });
}

/// The same pairs, whatever their order: RESP2 has them in one row.
std::string in_order_of_pairs(const std::string& reply) {
  if (!reply.starts_with('*'))
    return in_order(reply);
  const auto each = elements_of(reply);
  words pairs;
  for (std::size_t i = 0; i + 1 < each.size(); i += 2)
    pairs.push_back(each[i] + each[i + 1]);
  std::sort(pairs.begin(), pairs.end());
  std::string all = std::to_string(each.size());
  for (const auto& pair : pairs)
    all += pair;
  return all;
}

void replace_all(std::string& in, std::string_view what, std::string_view by) {
  for (auto at = in.find(what); at != std::string::npos; at = in.find(what, at + by.size()))
    in.replace(at, what.size(), by);
}

/// A score of -0 is kept as 0.
std::string without_negative_zero(std::string reply) {
  replace_all(reply, "$2\r\n-0\r\n", "$1\r\n0\r\n");
  replace_all(reply, ",-0\r\n", ",0\r\n");
  return reply;
}

/// Equal, but for the last digits of scores: STOREDIST keeps distances, which Redis computes with its C library.
bool is_nearly_scored(const std::string& wanted, const std::string& got) {
  const auto its = elements_of(wanted);
  const auto ours = elements_of(got);
  if (wanted == got)
    return true;
  if (its.empty() && wanted.front() == got.front()) {
    const auto score = std::strtod(text_of(wanted).c_str(), nullptr);
    return score != 0 && std::fabs(score - std::strtod(text_of(got).c_str(), nullptr)) < std::fabs(score) * 1e-13;
  }
  return its.size() == ours.size() && std::equal(its.begin(), its.end(), ours.begin(), is_nearly_scored);
}

/// XINFO counts tree nodes of its own.
std::string without_tree(std::string reply) {
  for (const std::string_view name : {"radix-tree-keys\r\n:", "radix-tree-nodes\r\n:"})
    if (const auto at = reply.find(name); at != std::string::npos)
      reply.erase(at + name.size(), reply.find('\r', at + name.size()) - at - name.size());
  return reply;
}

/// Redis 7.0 does not report when a consumer was active.
std::string without_activity(const std::string& reply) {
  const auto parts = elements_of(reply);
  if (parts.empty())
    return reply;
  std::string rest;
  std::size_t count = 0;
  for (std::size_t i = 0; i < parts.size(); ++i)
    if (parts[i] == "$11\r\nactive-time\r\n" || parts[i] == "$8\r\ninactive\r\n") {
      ++i;
    } else {
      rest += without_activity(parts[i]);
      ++count;
    }
  return reply.front() + std::to_string(reply.front() == '%' ? count / 2 : count) + "\r\n" + rest;
}

bool has_order(const std::string& key, oracle* redis) {
  if (redis == nullptr)
    return false;
  const auto encoding = text_of(redis->ask({"OBJECT", "ENCODING", key}));
  return encoding == "intset" || (encoding == "listpack" && redis->ask({"TYPE", key}) != "+set\r\n");
}

} // namespace

std::string name_of(const words& command) {
  auto name = command.front();
  for (auto& each : name)
    each = static_cast<char>(std::tolower(static_cast<unsigned char>(each)));
  return name;
}

bool has_word(const words& command, std::string_view word) {
  return std::any_of(command.begin() + 1, command.end(), [&](const std::string& each) {
    return std::equal(each.begin(), each.end(), word.begin(), word.end(),
                      [](char one, char other) { return std::toupper(static_cast<unsigned char>(one)) == other; });
  });
}

bool agree(const words& command, const std::string& wanted, const std::string& got, oracle* redis) {
  if (wanted == got)
    return true;
  const auto name = name_of(command);
  if (name.ends_with("rank") && command.size() > 3 && wanted.starts_with("-ERR wrong number") && got.starts_with('-'))
    return true; // Redis 7.0 has no option there.
  static const names seconds{"ttl", "expiretime"};
  static const names milliseconds{"pttl", "pexpiretime", "xpending", "hpttl", "hpexpiretime"};
  static const names without_order{"keys", "sinter", "sunion", "sdiff"};
  static const names of_a_key{"smembers", "hkeys", "hvals"};
  if (seconds.contains(name))
    return is_near(wanted, got, most_milliseconds / 1000);
  if (name == "httl" || name == "hexpiretime")
    return is_nearly(wanted, got, most_milliseconds / 1000);
  if (milliseconds.contains(name))
    return is_nearly(wanted, got, most_milliseconds);
  if (without_order.contains(name))
    return in_order(wanted) == in_order(got);
  if (of_a_key.contains(name))
    return in_order(wanted) == in_order(got) && !has_order(command[1], redis);
  if (name == "hgetall")
    return in_order_of_pairs(wanted) == in_order_of_pairs(got) && !has_order(command[1], redis);
  if (name == "dbsize") { // It counts keys that are past their deadline and not removed yet, in both.
    const auto least = redis != nullptr ? elements_of(redis->ask({"KEYS", "*"})).size() : 0;
    return std::stoul(text_of(wanted)) >= least && std::stoul(text_of(got)) >= least;
  }
  if (name.find("scan") != std::string::npos && wanted.front() == '*' && got.front() == '*')
    return true;      // From within: cursors are the server's own.
  if (name == "dump") // What has no order has another one.
    return wanted.size() == got.size() && !has_order(command[1], redis);
  if (name == "xinfo")
    return is_nearly(without_tree(wanted), without_tree(is_oracle_7_2() ? got : without_activity(got)),
                     most_milliseconds);
  if (name == "object") {
    // Of present contents alone, while Redis keeps a form that it once chose; nobody knows how long a key was not asked
    // for.
    static const names of_strings{"int", "embstr", "raw"};
    const auto its = text_of(wanted);
    const auto ours = text_of(got);
    return (of_strings.contains(its) && of_strings.contains(ours)) || has_word(command, "IDLETIME")
        || has_word(command, "REFCOUNT");
  }
  if (name.starts_with("sort") && wanted.front() == got.front() && has_word(command, "BY"))
    // Items of a large set have no order that BY could leave as it is, and none if BY says the same of them.
    return has_word(command, "LIMIT") ? elements_of(wanted).size() == elements_of(got).size()
                                      : in_order(wanted) == in_order(got);
  return name.find('z') != std::string::npos
      && is_nearly_scored(without_negative_zero(wanted), without_negative_zero(got));
}

bool is_by_member(const words& command) {
  return name_of(command).find("lex") != std::string::npos || has_word(command, "BYLEX");
}

bool stays_as_in_7_0(const words& command) {
  if (!is_oracle_7_2())
    return false;
  const auto name = name_of(command);
  const auto number = command.size() > 2 ? std::fabs(std::strtod(command[2].c_str(), nullptr)) : 0;
  const bool overflows_in_redis = (name == "lset" && number >= 0x1p31) || (name == "restore" && number > 9e18);
  return overflows_in_redis || name == "dump" || (name == "object" && has_word(command, "ENCODING"))
      || (name == "function" && has_word(command, "DUMP") && command.size() == 2);
}

bool is_promised(const words& command, oracle& redis) {
  if (stays_as_in_7_0(command))
    return false;
  const auto name = name_of(command);
  if (name == "set") // Redis takes a repeated IFEQ, and Valkey does not.
    return std::ranges::count(command, "IFEQ") < 2;
  if (name == "hsetex") // Those are Valkey's options.
    return !has_word(command, "NX") && !has_word(command, "XX");
  if (name == "sort" && has_word(command, "STORE"))
    return !has_word(command, "BY") || !has_word(command, "ALPHA");
  if (name.starts_with("geo") && has_word(command, "COUNT")) // Small scores are all the same place.
    return std::all_of(command.begin() + 1, command.end(), [&](const std::string& key) {
      const auto count = redis.ask({"ZCOUNT", key, "-inf", "1e9"});
      return count == ":0\r\n" || count.starts_with('-');
    });
  if (!is_by_member(command))
    return true;
  return std::all_of(command.begin() + 1, command.end(), [&](const std::string& key) {
    const auto lowest = elements_of(redis.ask({"ZRANGE", key, "0", "0", "WITHSCORES"}));
    const auto highest = elements_of(redis.ask({"ZRANGE", key, "-1", "-1", "WITHSCORES"}));
    return lowest.empty()
        || (lowest.front().starts_with('*') ? elements_of(lowest[0])[1] == elements_of(highest[0])[1]
                                            : lowest[1] == highest[1]);
  });
}

bool is_drawn(const words& command) {
  static const names all{"spop", "srandmember", "hrandfield", "zrandmember", "randomkey"};
  return all.contains(name_of(command));
}

words source_of(const words& command) {
  const auto name = name_of(command);
  if (name == "randomkey")
    return {"KEYS", "*"};
  const auto key = command.size() > 1 ? command[1] : std::string{};
  if (name == "hrandfield")
    return {has_word(command, "WITHVALUES") ? "HGETALL" : "HKEYS", key};
  if (name == "zrandmember" && has_word(command, "WITHSCORES"))
    return {"ZRANGE", key, "0", "-1", "WITHSCORES"};
  if (name == "zrandmember")
    return {"ZRANGE", key, "0", "-1"};
  return {"SMEMBERS", key};
}

bool is_drawn_alike(const words& command, const std::string& wanted, const std::string& got,
                    const std::string& source) {
  if (wanted == got)
    return true;
  if (wanted.front() != got.front() || got.front() == '-')
    return false;
  auto all = elements_of(source);
  if (got.front() == '$')
    return std::find(all.begin(), all.end(), got) != all.end();
  auto drawn = elements_of(got);
  if (drawn.size() != elements_of(wanted).size())
    return false;
  const auto join = [](words& row) {
    for (std::size_t i = 0; i + 1 < row.size(); i += 2)
      row[i / 2] = row[i] + row[i + 1];
    row.resize(row.size() / 2);
  };
  const bool has_pairs = has_word(command, "WITHVALUES") || has_word(command, "WITHSCORES");
  const bool is_nested = !drawn.empty() && drawn.front().starts_with('*');
  if (has_pairs && is_nested)
    for (auto& each : drawn)
      each = each.substr(each.find('\n') + 1);
  if (has_pairs && !is_nested)
    join(drawn);
  if (has_pairs && source.starts_with('*') && !all.empty() && all.front().starts_with('*'))
    for (auto& each : all)
      each = each.substr(each.find('\n') + 1);
  else if (has_pairs)
    join(all);
  std::sort(drawn.begin(), drawn.end());
  const bool may_repeat = command.size() > 2 && command[2].starts_with('-');
  return std::all_of(drawn.begin(), drawn.end(),
                     [&](const std::string& each) { return std::find(all.begin(), all.end(), each) != all.end(); })
      && (may_repeat || std::adjacent_find(drawn.begin(), drawn.end()) == drawn.end());
}

} // namespace troupe::testing
