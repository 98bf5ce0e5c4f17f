// Clients that run scripts among blocked clients, uploads and transactions. The stores' twins judge the scripts.
#include "app/scripts/lua/interpreter.hpp"
#include "app/store/effects.hpp"
#include "app/workloads/served/redis_clients.hpp"

#include <array>
#include <map>
#include <set>

namespace troupe::served {

namespace {

/// Each gets the beginning of its keys, and a number that is new.
constexpr std::array script_sources{
    "return redis.call('incrby',KEYS[1]..'n',ARGV[1])",
    "local k=KEYS[1] return {redis.call('mget',k..'n',k..'t',k..'aborted'),redis.call('strlen',k..'u')}",
    "return redis.call('set',KEYS[1]..'t',ARGV[1],'nx','px',1+ARGV[1]%300) or redis.call('pttl',KEYS[1]..'t')",
    "redis.call('rpush',KEYS[1]..'q',ARGV[1]) return redis.call('llen',KEYS[1]..'q')",
    "local s=KEYS[1]..'s' redis.call('sadd',s,ARGV[1],'m'..ARGV[1]) "
    "return redis.call('spop',s,redis.call('scard',s)>9 and 5 or 1)",
    "redis.call('pfadd',KEYS[1]..'p',ARGV[1]%20) return redis.call('pfcount',KEYS[1]..'p')",
    "redis.call('select',1) return {redis.call('xadd',KEYS[1],'maxlen',3,'*','r',math.random(99)),redis.call('time')}",
    "redis.call('hincrby',KEYS[1]..'h','f',1) redis.call('lpush',KEYS[1]..'h',1)",
    "if ARGV[1]%4==0 then redis.call('set',KEYS[1]..'aborted','poi'..'son') while true do end end "
    "return redis.call('dbsize')",
};

class script_clients final : public redis_clients {
public:
  using redis_clients::redis_clients;

  void ask(line_id line, peer_id node) override {
    const auto key = key_in(chance_.below(2), "s");
    const auto number = std::to_string(++asked_);
    switch (chance_.below(14)) {
    case 0: return send(line, {chance_.chance(90) ? words{"SET", key + 'n', number} : words{"SCRIPT", "FLUSH"}});
    case 1: return send(line, {{"LPOP", key + 'q', "2"}});
    case 2: return cluster_.call(node, {{{"BLPOP", key + 'q', "1"}}});
    case 3:
      return send(line, {{"SET", key + 'u', std::string(700, static_cast<char>('a' + asked_ % 26))}}); // An upload.
    case 4:
      return send(line,
                  {chance_.chance(50) ? words{"WATCH", key + 't'} : words{"PING"},
                   {"SET", key + (chance_.chance(50) ? 't' : 'v'), number},
                   {"MULTI"},
                   {"INCR", key + 'n'},
                   draw_script(key, number),
                   {"GET", key + 'n'},
                   {"EXEC"}});
    case 5: return send(line, {{"MGET", key + 'n', key + "aborted"}});
    case 6: return chance_.chance(25) ? replace_function(node, key) : call_function(node, key);
    default: return send(line, {draw_script(key, number)});
    }
  }

private:
  void send(line_id line, std::vector<words> commands) {
    cluster_.send(line, {std::move(commands), [this](const call_end& end) {
                           if (end.bytes.find("poison") != std::string::npos)
                             cluster_.fail("I27: an aborted script has had an effect");
                           if (cluster_.is_sharded() && end.bytes.find(commands::not_evaluated) != std::string::npos)
                             cluster_.fail("I42: a leader gives up on a script, though none is stuck");
                         }});
  }

  words draw_script(const std::string& key, const std::string& number) {
    const std::string source{script_sources.at(chance_.below(script_sources.size()))};
    if (chance_.chance(15)) // No call of it has completed, so it needs a mark.
      return {"EVAL", source + " --" + number, "1", key, number};
    return chance_.chance(50) ? words{"EVAL", source, "1", key, number}
                              : words{"EVALSHA", scripts::digest_of(source), "1", key, number};
  }

  /// Another node calls the function right before and behind the change.
  void replace_function(peer_id node, const std::string& key) {
    const auto other = cluster_.any_node();
    call_function(other, key);
    const auto version = asked_;
    const auto code = "#!lua name=l\nredis.register_function('f',function(k) redis.call('incr',k[1]) return "
        + std::to_string(version) + " end)";
    const auto on_end = [this, other, key, version, earlier = loaded_](const call_end& end) {
      if (end.how != call_end::answered || end.reply.is_error())
        return;
      for (const auto each : earlier) {
        loaded_.erase(each);
        replaced_.try_emplace(each, replaced_.size());
      }
      loaded_.insert(version);
      call_function(other, key);
    };
    cluster_.call(node, {{{"FUNCTION", "LOAD", "REPLACE", code}}, on_end});
  }

  void call_function(peer_id node, const std::string& key) {
    const auto on_end = [this, replaced_before = replaced_.size()](const call_end& end) {
      if (const auto old = replaced_.find(end.reply.number); old != replaced_.end() && old->second < replaced_before)
        cluster_.fail("I35: version " + std::to_string(old->first) + " of a function runs after it was replaced");
    };
    cluster_.call(node, {{{"FCALL", "f", "1", key + 'n'}}, on_end});
  }

  std::int64_t asked_ = 0;
  std::set<std::int64_t> loaded_;                ///< Acknowledged versions of the function that may still be in force.
  std::map<std::int64_t, std::size_t> replaced_; ///< The other ones, each with its place in the order of their ends.
};

} // namespace

std::unique_ptr<redis_clients> make_script_clients(redis_cluster& cluster, dice& chance) {
  return std::make_unique<script_clients>(cluster, chance);
}

} // namespace troupe::served
