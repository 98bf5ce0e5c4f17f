#include "app/node/key_places.hpp"

#include "app/node/commands.hpp"
#include "app/protocol/integer.hpp"

#include <algorithm>
#include <array>
#include <cstdint>
#include <unordered_map>

namespace troupe::resp {

namespace {

using words = std::span<const std::string_view>;

constexpr std::string_view ro = "RO";
constexpr std::string_view reads = "RO access";
constexpr std::string_view updates = "RW update";
constexpr std::string_view reads_and_updates = "RW access update";
constexpr std::string_view inserts = "RW insert";
constexpr std::string_view deletes = "RW delete";
constexpr std::string_view takes_out = "RW access delete";
constexpr std::string_view overwrites = "OW update";
constexpr std::string_view creates = "OW insert";

constexpr key_place at(std::string_view flags, int first, int last = 0, int step = 1) {
  return {flags, first, {}, last, step};
}
constexpr key_place counted(std::string_view flags, int first) {
  return {flags, first, {}, 0, 1, 0, true};
}
constexpr key_place behind(std::string_view keyword, std::string_view flags, int from) {
  return {flags, from, keyword};
}
constexpr key_place half_behind(std::string_view keyword, std::string_view flags, int from) {
  return {flags, from, keyword, -1, 1, 2};
}

/// Commands that do the same with keys that stand in the same places.
struct alike {
  std::string_view names; ///< Separated by blanks.
  std::array<key_place, 3> places;
  std::size_t count;
};

template <class... Places>
constexpr alike these(std::string_view names, Places... places) {
  return {names, {places...}, sizeof...(places)};
}

constexpr alike key_table[] = {
    these("bitcount bitfield_ro bitpos getbit dump expiretime pexpiretime pttl ttl geodist geohash geopos georadius_ro "
          "georadiusbymember_ro geosearch hget hgetall hkeys hmget hrandfield hscan hvals lindex lpos lrange smembers "
          "smismember srandmember sscan zcount zlexcount zmscore zrandmember zrange zrangebylex zrangebyscore zrank "
          "zrevrange zrevrangebylex zrevrangebyscore zrevrank zscan zscore xpending xrange xrevrange get getrange "
          "substr sort_ro",
          at(reads, 1)),
    these("bitfield set setbit move hincrby hincrbyfloat zincrby decr decrby getex getset incr incrby incrbyfloat",
          at(reads_and_updates, 1)),
    these("bitop", at(overwrites, 2), at(reads, 3, -1)),
    these("copy", at(reads, 1), at(overwrites, 2)),
    these("del unlink", at("RM delete", 1, -1)),
    these("exists touch watch", at(ro, 1, -1)),
    these("expire expireat persist pexpire pexpireat geoadd hmset hset lset zadd xack xadd xclaim xsetid setrange",
          at(updates, 1)),
    these("object|encoding object|freq object|refcount object|idletime memory|usage", at(ro, 2)),
    these("rename", at(takes_out, 1), at(overwrites, 2)),
    these("renamenx", at(takes_out, 1), at(creates, 2)),
    these("restore psetex setex", at(overwrites, 1)),
    these("sort", at(reads, 1), behind("STORE", overwrites, 2)),
    these("type hexists hlen hstrlen llen scard sismember zcard xlen strlen", at(ro, 1)),
    these("georadius", at(reads, 1), behind("STORE", overwrites, 6), behind("STOREDIST", overwrites, 6)),
    these("georadiusbymember", at(reads, 1), behind("STORE", overwrites, 5), behind("STOREDIST", overwrites, 5)),
    these("geosearchstore zrangestore", at(overwrites, 1), at(reads, 2)),
    these("hdel lrem ltrim srem zrem zremrangebylex zremrangebyrank zremrangebyscore xautoclaim xdel xtrim",
          at(deletes, 1)),
    these("hsetnx pfadd linsert lpush lpushx rpush rpushx sadd append", at(inserts, 1)),
    these("pfcount", at("RW access", 1, -1)),
    these("pfdebug", at("RW access", 2)),
    these("pfmerge", at("RW access insert", 1), at(reads, 2, -1)),
    these("blmove brpoplpush lmove rpoplpush smove", at(takes_out, 1), at(inserts, 2)),
    these("blmpop bzmpop", counted(takes_out, 2)),
    these("blpop brpop bzpopmax bzpopmin", at(takes_out, 1, -2)),
    these("lmpop zmpop", counted(takes_out, 1)),
    these("lpop rpop spop zpopmax zpopmin getdel", at(takes_out, 1)),
    these("sdiff sinter sunion mget", at(reads, 1, -1)),
    these("sdiffstore sunionstore", at(overwrites, 1), at(reads, 2, -1)),
    these("sinterstore", at(updates, 1), at(reads, 2, -1)),
    these("sintercard zdiff zinter zintercard zunion", counted(reads, 1)),
    these("zdiffstore zinterstore zunionstore", at(overwrites, 1), counted(reads, 2)),
    these("xgroup|delconsumer xgroup|destroy", at(deletes, 2)),
    these("xgroup|createconsumer xgroup|create", at(inserts, 2)),
    these("xgroup|setid", at(updates, 2)),
    these("xinfo|stream xinfo|groups xinfo|consumers", at(reads, 2)),
    these("xread", half_behind("STREAMS", reads, 1)),
    these("xreadgroup", half_behind("STREAMS", reads, 4)),
    these("lcs", at(reads, 1, 1)),
    these("mset", at(overwrites, 1, -1, 2)),
    these("msetnx", at(creates, 1, -1, 2)),
    these("setnx", at(creates, 1)),
    these("eval evalsha fcall", counted(reads_and_updates, 2)),
    these("eval_ro evalsha_ro fcall_ro", counted(reads, 2)),
};

/// The place behind the keyword, as the command's handler finds it: of several STOREs the last counts. 0: there is
/// none.
std::size_t behind_keyword(const key_place& place, words arguments) {
  const bool takes_the_rest = place.last < 0;
  const auto keyword = lower_case(place.keyword);
  std::size_t found = 0;
  for (auto i = static_cast<std::size_t>(takes_the_rest ? 1 : place.first);
       i + 1 < arguments.size() && !(takes_the_rest && found > 0); i += 1 + values_of_option(arguments[i]))
    if (is_word(arguments[i], keyword))
      found = i + 1;
  return found;
}

/// Some options change what a command does with its key.
std::string_view flags_of(std::string_view name, words arguments, const key_place& place) {
  const auto has = [&](std::size_t from, std::string_view word) {
    return std::any_of(arguments.begin() + static_cast<std::ptrdiff_t>(std::min(from, arguments.size())),
                       arguments.end(), [word](std::string_view each) { return is_word(each, word); });
  };
  if (name == "set" && !has(3, "get"))
    return overwrites;
  if (name == "bitfield" && !has(2, "set") && !has(2, "incrby"))
    return reads;
  return place.flags;
}

} // namespace

std::span<const key_place> key_places(std::string_view name) {
  static const auto by_name = [] {
    std::unordered_map<std::string_view, std::span<const key_place>> all;
    for (const auto& each : key_table)
      for (std::size_t at = 0; at < each.names.size();) {
        const auto end = std::min(each.names.find(' ', at), each.names.size());
        all.emplace(each.names.substr(at, end - at), std::span{each.places}.first(each.count));
        at = end + 1;
      }
    return all;
  }();
  const auto found = by_name.find(name);
  return found == by_name.end() ? std::span<const key_place>{} : found->second;
}

std::size_t values_of_option(std::string_view option) {
  for (const auto* each : {"by", "get", "store", "storedist", "count", "block"})
    if (is_word(option, each))
      return 1;
  return is_word(option, "limit") || is_word(option, "group") ? 2 : 0;
}

bool has_movable_keys(std::string_view name) {
  const auto places = key_places(name);
  return name == "sort_ro" || std::any_of(places.begin(), places.end(), [](const key_place& each) {
           return each.is_counted || !each.keyword.empty();
         });
}

std::optional<std::vector<found_key>> find_keys(std::string_view name, words arguments) {
  auto found = std::vector<found_key>{};
  const auto size = static_cast<std::int64_t>(arguments.size());
  for (const auto& place : key_places(name)) {
    auto first = place.keyword.empty() ? place.first : static_cast<std::int64_t>(behind_keyword(place, arguments));
    if (first == 0)
      continue;
    auto last = place.last >= 0 ? first + place.last : size + place.last;
    if (place.is_counted) {
      const auto count = first < size ? strict_integer(arguments[static_cast<std::size_t>(first)]) : std::nullopt;
      if (!count || *count < 0 || *count > size - first - 1)
        return std::nullopt;
      last = first + *count;
      ++first;
    }
    if (place.part > 1)
      last = first + (last - first + 1) / place.part - 1;
    if (last >= size)
      return std::nullopt;
    for (; first <= last; first += place.step)
      found.push_back({arguments[static_cast<std::size_t>(first)], flags_of(name, arguments, place)});
  }
  return found;
}

} // namespace troupe::resp
