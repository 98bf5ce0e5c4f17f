#include "app/commands/cost_estimate.hpp"

#include "app/commands/call.hpp"
#include "app/commands/glob.hpp"
#include "app/kv/hash.hpp"
#include "app/protocol/integer.hpp"

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace troupe::commands {

namespace {

// A command that is not listed is `cost_class::unknown`, which is always right.
constexpr std::pair<cost_class, std::string_view> commands_by_cost[] = {
    {cost_class::flat,
     " dbsize del exists expire expireat expiretime flushall flushdb persist pexpire pexpireat pexpiretime pttl touch"
     " ttl type unlink decr decrby delex delifeq incr incrby mset msetex msetnx psetex set setex setnx strlen bitcount"
     " bitpos getbit pfadd pfcount pfmerge hdel hexists hexpire hexpireat hexpiretime hincrby hlen hmset hpersist"
     " hpexpire hpexpireat hpexpiretime hpttl hset hsetex hsetnx hstrlen httl llen lpush lpushx lset ltrim rpush rpushx"
     " sadd scard sismember smismember smove srem zadd zcard zcount zincrby zlexcount zmscore zrank zrem"
     " zremrangebylex zremrangebyrank zremrangebyscore zrevrank zscore geoadd geodist geohash geopos xack xadd xdel"
     " xlen xsetid xtrim xgroup|create xgroup|createconsumer xgroup|delconsumer xgroup|destroy xgroup|setid "},
    {cost_class::decimal, " incrbyfloat hincrbyfloat "},
    {cost_class::extends, " append setrange setbit bitfield "},
    {cost_class::scans,
     " move rename renamenx bitop bitfield_ro linsert lrem sdiffstore sintercard sinterstore sunionstore zdiffstore"
     " zintercard zinterstore zrangestore zunionstore "},
    {cost_class::returns,
     " dump get getdel getex getrange getset mget substr hget hgetall hkeys hvals blmove blmpop blpop brpop brpoplpush"
     " lindex lmove lmpop lpop lpos lrange rpop rpoplpush sdiff sinter smembers spop sunion bzmpop bzpopmax bzpopmin"
     " zdiff zinter zmpop zpopmax zpopmin zrange zrangebylex zrangebyscore zrevrange zrevrangebylex zrevrangebyscore"
     " zunion geosearch xautoclaim xrange xread xreadgroup xrevrange hrandfield srandmember zrandmember hscan sscan"
     " zscan "},
    {cost_class::repeats, " hgetdel hgetex hmget xclaim "},
    {cost_class::publishes, " publish spublish "}};

/// Those of the commands above that call `call::require_scratch`, for at most twice the weight of their keys.
/// `most_scratch_of` has a closer bound for LREM and SPOP, so that deletions need no trial.
constexpr std::string_view commands_with_scratch =
    " sdiff sdiffstore sinter sinterstore sunion sunionstore srandmember zdiff zdiffstore zinter zintercard"
    " zinterstore zunion zunionstore zrangestore zrandmember geosearch hrandfield lpos xautoclaim xreadgroup ";

bool is_listed(const command& row, std::string_view names) {
  return names.find(std::string{" "}.append(row.name).append(" ")) != std::string_view::npos;
}

/// No element takes more of a reply or of work beside its bytes. A place with its distance and position takes most.
constexpr std::uint64_t weight_of_element = 160;
constexpr std::uint64_t weight_of_decimal = std::uint64_t{6} << 10;
constexpr std::uint64_t weight_of_hyperloglog = std::uint64_t{32} << 10;
/// Is beyond all limits, and small enough that no product with a number of arguments overflows.
constexpr std::uint64_t excessive_weight = 2 * call::most_transaction_work;

/// Returns the most that one pass over a value adds to a reply, or to work.
std::uint64_t weight_of_value(const kv::record* value) {
  if (value == nullptr)
    return 0;
  if (value->what() == kv::kind::string)
    return value->value().size();
  constexpr std::uint64_t growth_of_empty_field = 6; // A stream stores it in one byte.
  return (value->what() == kv::kind::stream ? growth_of_empty_field : 1) * value->live_bytes()
      + weight_of_element * value->size();
}

/// Returns the class of a command with its options.
cost_class cost_of(const planned_command& one) {
  if (one.row->cost == cost_class::returns) {
    const auto may_be_long_pattern = [](std::string_view each) { return each.size() > glob::most_wildcards; };
    const bool draws_again = one.row->has(seeded) && one.arguments.size() > 2 && one.arguments[2].starts_with('-');
    if (draws_again || (one.row->name.ends_with("scan") && std::ranges::any_of(one.arguments, may_be_long_pattern)))
      return cost_class::unknown;
  }
  const bool gets =
      one.row->short_form == kv::opcode::set && one.arguments.size() > 3 && has_word(one.arguments.subspan(3), "get");
  return gets ? cost_class::returns : one.row->cost;
}

/// Returns the most that a command replies beside stored values. Only reads reply much for each argument.
std::uint64_t own_reply_bytes(const planned_command& one) {
  constexpr std::uint64_t bytes_of_status = 5;
  return one.row->is_write() ? weight_of_element + bytes_of_status * one.arguments.size()
                             : weight_of_element * one.arguments.size();
}

/// Returns the most scratch memory that a command needs for keys of this weight.
std::uint64_t most_scratch_of(const planned_command& one, std::uint64_t weight) {
  const bool is_lrem = one.row->name == "lrem";
  if (!is_lrem && one.row->name != "spop")
    return is_listed(*one.row, commands_with_scratch) ? 2 * weight : 0;
  const auto elements = static_cast<std::int64_t>(weight / weight_of_element);
  const auto count = one.arguments.size() > 2 ? strict_integer(one.arguments[2]).value_or(0) : 1;
  const auto removed = count == 0 ? elements : std::abs(std::clamp(count, -elements, elements));
  return static_cast<std::uint64_t>(removed) * (is_lrem ? 16 : 40);
}

/// Returns the length that SETRANGE, SETBIT or BITFIELD may need of its string.
std::uint64_t length_needed_by(const planned_command& one) {
  const auto number = [](std::string_view text, std::int64_t most = excessive_weight) {
    return static_cast<std::uint64_t>(std::clamp<std::int64_t>(strict_integer(text).value_or(0), 0, most));
  };
  const auto words = one.arguments;
  if (one.row->name == "setrange")
    return number(words[2]) + words[3].size();
  if (one.row->name == "setbit")
    return number(words[2]) / 8 + 1;
  std::uint64_t bits = 0;
  for (std::size_t i = 3; i < words.size(); ++i)
    if (const auto width = words[i - 1].find_first_of("iuIU") == 0 ? number(words[i - 1].substr(1), 64) : 0)
      bits =
          std::max(bits, width + (words[i].starts_with('#') ? width * number(words[i].substr(1)) : number(words[i])));
  return (bits + 7) / 8;
}

/// Follows a transaction command by command. A key weighs what it holds, and all that earlier commands may have added.
class cost_estimate {
public:
  cost_estimate(const kv::databases& all, std::size_t commands) : all_{all}, gains_(4 * commands) {}

  /// Returns false if the command leaves doubt.
  bool add(const planned_command& one) {
    const auto cost = cost_of(one);
    if (cost == cost_class::unknown)
      return false;
    std::uint64_t given = 0;
    std::uint64_t longest = 0;
    for (const auto each : one.arguments) {
      given += weight_of_element + each.size();
      longest = std::max<std::uint64_t>(longest, each.size());
    }
    reply_bytes_ += own_reply_bytes(one);
    if (one.row->is_write() && cost != cost_class::extends)
      long_strings_.clear();
    if (cost == cost_class::flat) {
      add_to_keys(one, given + (one.row->name.starts_with("pf") ? weight_of_hyperloglog : 0));
    } else if (cost == cost_class::decimal) {
      reply_bytes_ += weight_of_decimal;
      add_to_keys(one, given + weight_of_decimal);
    } else if (cost == cost_class::publishes) {
      add_message(one);
    } else {
      add_work(one, longest * one.arguments.size()); // BITFIELD and XREADGROUP look a name up again and again.
      cost == cost_class::extends ? add_extension(one) : add_pass(one, cost, given);
    }
    return !is_in_doubt_ && reply_bytes_ <= kv::max_answer_bytes && work_ <= call::most_transaction_work;
  }

  [[nodiscard]] std::uint64_t reply_bytes() const { return reply_bytes_; }

private:
  /// Keys may share a place, which only raises the estimate. A name has the same place in all databases.
  std::uint64_t& gain_of(std::uint64_t hash) { return gains_[hash % gains_.size()]; }

  [[nodiscard]] std::uint64_t stored_weight(unsigned database, std::string_view key, std::uint64_t hash) const {
    return weight_of_value(all_.at(database).keys().find_record(key, hash));
  }

  void for_each_key(const planned_command& one, const auto& see) {
    const auto specs = one.row->key_specs();
    if (specs.size() == 1 && specs[0].first == 1 && specs[0].last == 0 && !one.row->has(movablekeys))
      return see(one.arguments[1]);
    const auto keys = find_keys(specs, one.arguments);
    if (!keys) {
      is_in_doubt_ = true;
      return;
    }
    for (const auto& each : *keys)
      see(each.key);
  }

  void add_to_keys(const planned_command& one, std::uint64_t weight) {
    if (one.row->is_write() && one.row->keys[0].flags != removes)
      for_each_key(one, [&](std::string_view key) {
        auto& gain = gain_of(kv::key_hash(key));
        gain = std::min(gain + weight, excessive_weight);
      });
  }

  /// Work that `is_linear` in the command's values is within that command's own limit.
  void add_work(const planned_command& one, std::uint64_t work, bool is_linear = false) {
    is_in_doubt_ = is_in_doubt_ || (!is_linear && work > call::free_work / 2); // A command adds two parts at most.
    work_ += one.row->is_write() ? work : 0;
  }

  void add_message(const planned_command& one) {
    constexpr std::uint64_t most_work_per_byte = 40; // See `glob::work_for`.
    const auto bytes = one.arguments[1].size();
    is_in_doubt_ = is_in_doubt_ || bytes > kv::most_channel_bytes;
    add_work(one, all_.shared().channels.patterns() * (call::element_work + most_work_per_byte * bytes));
  }

  void add_extension(const planned_command& one) {
    constexpr std::uint64_t bytes_of_number = 32;
    const auto key = one.arguments[1];
    const auto hash = kv::key_hash(key);
    const auto stored = stored_weight(one.database, key, hash);
    auto& gain = gain_of(hash);
    const auto length = one.row->name == "append" ? stored + gain + one.arguments[2].size() : length_needed_by(one);
    gain = std::max(gain, length - std::min(length, stored));
    is_in_doubt_ = is_in_doubt_ || length > kv::max_answer_bytes;
    reply_bytes_ += bytes_of_number * one.arguments.size();
    if (length > kv::max_value_bytes && long_strings_.emplace(one.database, key).second)
      add_work(one, kv::max_answer_bytes, true);
  }

  void add_pass(const planned_command& one, cost_class cost, std::uint64_t given) {
    constexpr std::uint64_t few_keys = 8;
    std::uint64_t keys = 0;
    std::uint64_t weight = 0;
    for_each_key(one, [&](std::string_view key) {
      const auto hash = kv::key_hash(key);
      weight = std::min(weight + stored_weight(one.database, key, hash) + gain_of(hash), excessive_weight);
      ++keys;
    });
    if (cost != cost_class::scans)
      reply_bytes_ += given + weight * (cost == cost_class::repeats ? one.arguments.size() : 1);
    if (one.row->group != "string") // SINTER looks each member up in each key.
      add_work(one, 2 * keys * weight, keys <= few_keys);
    if (const auto most = all_.shared().context.most_scratch_bytes;
        2 * weight > most && most_scratch_of(one, weight) > most)
      is_in_doubt_ = true;
    const bool moves_values = one.row->key_specs().size() > 1 || one.row->name == "move";
    add_to_keys(one, given + (moves_values ? weight : 0));
  }

  const kv::databases& all_;
  std::vector<std::uint64_t> gains_;
  /// `work_` has the whole growth of these, until another write may shorten them.
  std::set<std::pair<unsigned, std::string_view>> long_strings_;
  std::uint64_t reply_bytes_ = 0;
  std::uint64_t work_ = 0;
  bool is_in_doubt_ = false;
};

} // namespace

cost_class cost_class_of(const command& row) {
  for (const auto& [cost, names] : commands_by_cost)
    if (is_listed(row, names))
      return cost;
  return cost_class::unknown;
}

std::optional<std::uint64_t> bound_of_replies(const kv::databases& all, std::span<const planned_command> commands) {
  std::uint64_t reply_bytes = 0;
  if (std::ranges::all_of(commands, [&](const planned_command& each) {
        reply_bytes += own_reply_bytes(each);
        return cost_of(each) == cost_class::flat;
      }))
    return reply_bytes <= kv::max_answer_bytes ? std::optional{reply_bytes} : std::nullopt;
  cost_estimate estimate{all, commands.size()};
  if (!std::ranges::all_of(commands, [&](const planned_command& each) { return estimate.add(each); }))
    return std::nullopt;
  return estimate.reply_bytes();
}

} // namespace troupe::commands
