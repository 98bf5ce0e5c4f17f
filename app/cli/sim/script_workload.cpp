#include "app/cli/sim/script_workload.hpp"

#include "app/connection/dispatch.hpp"
#include "app/scripts/lua/interpreter.hpp"
#include "app/scripts/lua_engine.hpp"
#include "app/store/store.hpp"
#include "app/store/transaction.hpp"
#include "stage/cluster/client_time.hpp"

#include <map>

namespace troupe {

namespace script_clients {

namespace {

using words = std::vector<std::string>;

/// Its clock advances by a millisecond at each look, so an endless script ends after the same steps in every run.
kv::store_listeners with_engine() {
  const auto clock = [now = instant{}]() mutable { return now += std::chrono::milliseconds{1}; };
  return {{}, false, scripts::make_lua_engine(resp::all_commands(), {.clock = clock})};
}

// The log holds each request beside its effects, for the twins: a mark, the request as an argument, the effects.
constexpr char of_completed = '\xf0';
constexpr char of_aborted = '\xf1';

class store_with_twin final : public state_machine {
public:
  explicit store_with_twin(std::shared_ptr<std::optional<std::string>> broken)
      : broken_{std::move(broken)}, store_{std::make_unique<kv::store>(with_engine())}, twin_{
                                                                                            std::make_unique<kv::store>(
                                                                                                with_engine())} {}
  /// A fork has no twin.
  explicit store_with_twin(std::unique_ptr<state_machine> fork) : store_{std::move(fork)} {}

  std::size_t apply(std::span<const command> commands, answer_list& answers) override {
    auto entry = commands.front();
    auto request = entry;
    const auto mark = entry.content.empty() ? '\0' : entry.content.front();
    if (mark == of_completed || mark == of_aborted) {
      kv::command_reader parts{entry.content.substr(1)};
      request.content = parts.next().value_or("");
      entry.content = parts.rest();
    }
    static_cast<void>(store_->apply({&entry, 1}, answers));
    if (twin_)
      check(entry, mark == of_completed ? &request : nullptr, answers.at(answers.count() - 1));
    return 1;
  }

  evaluation evaluate(const command& request, const evaluation_limits& limits) override {
    auto result = store_->evaluate(request, limits);
    std::string head{result.has_spoiled_fork ? of_aborted : of_completed};
    kv::append_argument(head, request.content);
    result.content.insert(0, head);
    return result;
  }

  void load(chunk_source& chunks) override {
    const auto state = read_all(chunks);
    store_->load(*view_of(state));
    twin_->load(*view_of(state));
  }

  void set_time_back(const command& at, std::int64_t offset) override {
    store_->set_time_back(at, offset);
    if (twin_)
      twin_->set_time_back(at, offset);
  }

  bool needs_evaluation(std::string_view content) const override { return store_->needs_evaluation(content); }
  std::unique_ptr<state_machine> fork() override { return std::make_unique<store_with_twin>(store_->fork()); }
  void query(std::string_view content, answer_list& answers) override { store_->query(content, answers); }
  std::unique_ptr<state_view> save() override { return store_->save(); }
  std::optional<std::uint64_t> state_hash() const override { return store_->state_hash(); }
  std::optional<std::int64_t> time_offset() const override { return store_->time_offset(); }

private:
  void require(bool holds, const command& at, std::string_view otherwise) {
    if (!holds && !*broken_)
      *broken_ = std::string{otherwise} + " at entry " + std::to_string(at.index.value());
  }

  void check(const command& entry, const command* request, std::string_view answer) {
    require(!answer.starts_with("-TRYAGAIN the script met"), entry, "I25: the guard of a script fails");
    answer_list unused;
    if (request == nullptr)
      static_cast<void>(twin_->apply({&entry, 1}, unused));
    else
      require(twin_->evaluate(*request, {std::chrono::seconds{1}, kv::max_answer_bytes}).content == entry.content,
              entry, "I24: a script has other effects than it has in place");
    require(store_->state_hash() == twin_->state_hash(), entry, "I24: the state differs from that of scripts in place");
    require(answer.find("poison") == answer.npos, entry, "I27: an aborted script has had an effect");
    if (entry.index.value() % 16 == 0) // The state hash would not notice a change behind the store's back.
      require(read_all(*store_->save()) == read_all(*twin_->save()), entry, "I26: a tip has changed its store");
  }

  std::shared_ptr<std::optional<std::string>> broken_;
  std::unique_ptr<state_machine> store_;
  std::unique_ptr<kv::store> twin_;
};

/// Each gets the number of a key, and a number that is new.
constexpr std::string_view sources[] = {
    "return redis.call('incrby','n'..ARGV[1],ARGV[2])",
    "return {redis.call('mget','n'..ARGV[1],'t'..ARGV[1],'aborted'),redis.call('strlen','u'..ARGV[1])}",
    "return redis.call('set','t'..ARGV[1],ARGV[2],'nx','px',1+ARGV[2]%300) or redis.call('pttl','t'..ARGV[1])",
    "redis.call('rpush','q'..ARGV[1],ARGV[2]) return redis.call('llen','q'..ARGV[1])",
    "redis.call('sadd','s',ARGV[2],'m'..ARGV[2]) return redis.call('spop','s',redis.call('scard','s')>9 and 5 or 1)",
    "redis.call('pfadd','p'..ARGV[1],ARGV[2]%20) return redis.call('pfcount','p'..ARGV[1])",
    "redis.call('select',1) return {redis.call('xadd','x','maxlen',3,'*','r',math.random(99)),redis.call('time')}",
    "redis.call('hincrby','h',ARGV[1],1) redis.call('lpush','h',1)",
    "if ARGV[2]%4==0 then redis.call('set','aborted','poi'..'son') while true do end end return redis.call('dbsize')",
};

std::string call_with(const words& arguments) {
  std::string call;
  commands::append_call(call, {}, std::vector<std::string_view>{arguments.begin(), arguments.end()});
  return call;
}

std::string entry_with(kv::opcode code, std::string_view content) {
  return std::string{static_cast<char>(code)}.append(content);
}

class script_workload final : public workload, public tells_time {
public:
  explicit script_workload(unsigned keys) : keys_{std::min(keys, 6U)} {}

  std::shared_ptr<state_machine> machine() override { return std::make_shared<store_with_twin>(broken_); }
  void set_time(std::int64_t milliseconds) override { now_ = milliseconds; }
  std::optional<std::string> trouble() override { return *broken_; }
  std::optional<std::string> final_trouble() override { return *broken_; }

  request next(unsigned client, dice& chance) override {
    const auto key = std::to_string(chance.below(keys_));
    const auto number = std::to_string(++asked_);
    switch (chance.below(13)) {
    case 0: return plain(chance.chance(90) ? words{"SET", "n" + key, number} : words{"SCRIPT", "FLUSH"});
    case 1: return plain({"LPOP", "q" + key, "2"});
    case 2: return wait(client, key);
    case 3: return upload(client, key);
    case 4: return transaction(script(key, number, chance), key, chance);
    case 5: return in_session(client, script(key, number, chance), chance);
    case 6: return {operation::query, entry_with(kv::opcode::call, call_with({"GET", "n0"})), "GET n0"};
    default: break;
    }
    const auto arguments = script(key, number, chance);
    return with_scripts(entry_with(kv::opcode::call, call_with(arguments)), arguments[0] + ' ' + arguments[1]);
  }

private:
  static request plain(const words& arguments) {
    return {operation::command, entry_with(kv::opcode::call, call_with(arguments)), arguments[0] + ' ' + arguments[1]};
  }

  static request with_scripts(std::string_view entry, std::string text) {
    std::string content;
    commands::append_request(content, users::default_user);
    return {operation::command, content.append(entry), std::move(text)};
  }

  static words script(const std::string& key, const std::string& number, dice& chance) {
    if (chance.chance(3))
      return {"FUNCTION", "LOAD", "REPLACE",
              "#!lua name=l\nredis.register_function('f',function(k) return redis.call('incrby',k[1]," + number
                  + ") end)"};
    if (chance.chance(10))
      return {"FCALL", "f", "1", "n" + key};
    const std::string source{sources[chance.below(std::size(sources))]};
    return chance.chance(50) ? words{"EVAL", source, "0", key, number}
                             : words{"EVALSHA", scripts::digest_of(source), "0", key, number};
  }

  /// Nobody fetches the element, so it is held and goes back.
  request wait(unsigned client, const std::string& key) {
    auto content = entry_with(kv::opcode::wait, {});
    commands::append_wait(content, {{client + 1, 1}, 1, asked_}, call_with({"BLPOP", "q" + key, "0"}));
    return {operation::command, content, "BLPOP q" + key};
  }

  /// Sends the next of three pieces, or then their command.
  request upload(unsigned client, const std::string& key) {
    constexpr std::size_t piece = 5;
    const auto step = uploads_[client]++;
    const commands::upload_id id{{client + 1, 1}, 1, step / 4 + 1};
    const std::string name = "u" + key;
    const std::string value(3 * piece, static_cast<char>('a' + id.number % 26));
    std::string content;
    if (step % 4 < 3)
      commands::append_piece(content, id, name, value, step % 4 * piece, piece);
    else
      commands::append_uploaded_call(content, id, {}, std::vector<std::string_view>{"SET", name, value}, 2);
    return {operation::command, content, "a step of an upload"};
  }

  request transaction(const words& arguments, const std::string& key, dice& chance) const {
    const std::vector<commands::watched_key> watched(chance.below(2), {0, chance.below(2 * asked_), "t" + key});
    const std::vector<commands::queued_command> queued{
        {false, call_with({"INCR", "n" + key})}, {false, call_with(arguments)}, {false, call_with({"GET", "n" + key})}};
    auto entry = entry_with(kv::opcode::exec, {});
    commands::append_transaction(entry, false, watched, queued);
    return with_scripts(entry, "EXEC with " + arguments[0]);
  }

  /// Sometimes repeats the client's last one.
  request in_session(unsigned client, const words& arguments, dice& chance) {
    auto& entry = last_in_session_[client];
    if (entry.empty() || chance.chance(70)) {
      entry.clear();
      const std::string id(commands::session_id_bytes, static_cast<char>('a' + client));
      commands::append_once(entry, {users::default_user, id, (now_ / 5000 + 2) * 5000, asked_});
      entry += entry_with(kv::opcode::call, call_with(arguments));
    }
    return with_scripts(entry, "TROUPE.ONCE");
  }

  unsigned keys_;
  std::int64_t now_ = 0;
  std::uint64_t asked_ = 0;
  std::map<unsigned, std::uint64_t> uploads_; ///< How many steps each client has sent.
  std::map<unsigned, std::string> last_in_session_;
  /// Nodes may outlive the workload.
  std::shared_ptr<std::optional<std::string>> broken_ = std::make_shared<std::optional<std::string>>();
};

} // namespace

} // namespace script_clients

std::unique_ptr<workload> make_script_workload(unsigned keys) {
  return std::make_unique<script_clients::script_workload>(keys);
}

} // namespace troupe
