#include "tests/server/redis/contest.hpp"

#include "tests/server/redis/replies.hpp"
#include "tests/server/redis/rules.hpp"

#include <algorithm>
#include <cstdlib>
#include <set>
#include <string_view>

namespace troupe::testing {

namespace {

constexpr std::string_view of_dump = "DUMP:";
constexpr int databases_used = 3;

bool is_scan(const std::string& name) {
  return name == "scan" || name == "sscan" || name == "hscan" || name == "zscan";
}

/// Followed by what has to be done for it alone.
bool is_special(const std::vector<std::string>& command) {
  const auto name = name_of(command);
  return is_scan(name) || is_drawn(command) || name == "select" || name == "xadd" || name == "restore"
      || name.starts_with("sort") || name.starts_with("geo") || is_by_member(command);
}

/// Has a well-formed XADD name the id that it would leave to the clock.
void pin_id(std::vector<std::string>& xadd, const std::string& id) {
  std::size_t at = 2;
  for (;; ++at) {
    const auto option = name_of({xadd.at(at)});
    if (option == "maxlen" || option == "minid" || option == "limit")
      at += xadd.at(at + 1) == "~" || xadd.at(at + 1) == "=" ? 2 : 1;
    else if (option != "nomkstream")
      break;
  }
  if (xadd[at] == "*")
    xadd[at] = id;
}

/// What tells all about a value of a type.
std::vector<std::vector<std::string>> readers_of(const std::string& type, const std::string& key) {
  std::vector<std::vector<std::string>> all{{"PEXPIRETIME", key}, {"OBJECT", "ENCODING", key}};
  if (type == "string")
    all.push_back({"GET", key});
  else if (type == "list")
    all.push_back({"LRANGE", key, "0", "-1"});
  else if (type == "set")
    all.push_back({"SMEMBERS", key});
  else if (type == "zset")
    all.push_back({"ZRANGE", key, "0", "-1", "WITHSCORES"});
  else if (type == "hash")
    all.push_back({"HGETALL", key});
  else
    all.push_back({"XINFO", "STREAM", key, "FULL", "COUNT", "0"});
  if (type == "string" || type == "hash")
    all.push_back({"DUMP", key});
  return all;
}

} // namespace

contest::contest() : contest{[](bool resp3) { return std::make_unique<state_machine>(resp3); }} {}

contest::contest(contestant_maker make) : make_{std::move(make)} {
  static_cast<void>(redis_.ask({"CONFIG", "SET", "rdbcompression", "no"})); // DUMP does not compress here.
}

contest::contest(const char* newer_program)
    : redis_{newer_program}, make_{[](bool resp3) {
        auto made = std::make_unique<state_machine>(resp3);
        made->all().context().level = 3;
        return made;
      }},
      is_newer_{true} {}

std::optional<difference> contest::play(const std::vector<step>& steps, bool resp3) {
  static_cast<void>(redis_.ask({"HELLO", resp3 ? "3" : "2"}));
  static_cast<void>(redis_.ask({"FLUSHALL"}));
  ours_ = make_(resp3);
  found_.reset();
  select("0");
  for (std::size_t i = 0; i < steps.size() && !found_; ++i) {
    play(steps[i]);
    if (found_)
      found_->step = i;
  }
  return found_;
}

void contest::play(const step& each) {
  if (each.empty())
    compare_all();
  else if (each.size() == 1)
    play_one(each.front());
  else if (std::none_of(each.begin(), each.end(), is_special))
    play_transaction(each);
  else
    for (const auto& command : each)
      if (!found_)
        play_one(command);
}

void contest::select(const std::string& database) {
  static_cast<void>(redis_.ask({"SELECT", database}));
  ours_->select(database);
  database_ = database;
}

void contest::check(const words& command, const std::string& wanted, const std::string& got, bool is_last) {
  ++compared_;
  if (!found_ && !agree(command, wanted, got, is_last ? &redis_ : nullptr))
    found_ = {0, command, wanted, got};
}

void contest::play_one(words command) {
  const auto name = name_of(command);
  for (auto& each : command)
    if (each.starts_with(of_dump)) {
      each = text_of(redis_.ask({"DUMP", each.substr(of_dump.size())}));
      if (each.empty())
        return;
    }
  if (name == "select") {
    if (command.size() == 2 && redis_.ask(command) == "+OK\r\n")
      select(command[1]);
    return;
  }
  if (is_newer_ && is_scan(name) && command.size() > 2 && command[2] != "0")
    return; // Redis 8 reads malformed cursors otherwise than 7.0.
  if (is_scan(name) && std::find(command.begin(), command.end(), "0") != command.end())
    return play_scan(command);
  if (!is_promised(command, redis_))
    return;
  if (name.starts_with("sort")) // It takes an errno that was left over for one of its own. This has it cleared.
    static_cast<void>(redis_.ask({"GEORADIUS_RO", "none", "0", "0", "1", "m"}));
  const auto source = is_drawn(command) ? ours_->ask(source_of(command)) : std::string{};
  const auto answers = redis_.ask_at_once({command});
  const auto& wanted = answers.replies.front();
  auto now = answers.time;
  if (name == "xadd" && wanted.starts_with('$')) // Redis reads its clock again for the id.
    if (const auto id = std::atoll(text_of(wanted).c_str()); std::llabs(id - now) < 1000)
      now = id;
  if (name == "xadd" && wanted.starts_with('$') && !text_of(wanted).empty() && ours_->has_own_clock())
    pin_id(command, text_of(wanted));
  const auto got = ours_->ask(command, now);
  if (!source.empty()) {
    ++compared_;
    if (!is_drawn_alike(command, wanted, got, source))
      found_ = {0, command, wanted, got};
  } else {
    check(command, wanted, got);
  }
  if (!found_)
    even_out(command, wanted, got);
}

void contest::even_out(const words& command, const std::string& wanted, const std::string& got) {
  const auto name = name_of(command);
  if (name == "spop" && wanted != got) {
    // All that was there, as a new set with the old deadline.
    words all{"SADD", command[1]};
    for (const auto& reply : {wanted, got, ours_->ask({"SMEMBERS", command[1]})})
      for (const auto& each : reply.starts_with('$') ? words{reply} : elements_of(reply))
        all.push_back(text_of(each));
    const auto deadline = text_of(redis_.ask({"PEXPIRETIME", command[1]}));
    for (const auto& each : {words{"DEL", command[1]}, all, words{"PEXPIREAT", command[1], deadline}})
      if (each.front() != "PEXPIREAT" || deadline.front() != '-')
        check(each, redis_.ask(each), ours_->ask(each));
  }
  if (name.starts_with("sort") && command.size() > 1 && redis_.ask({"TYPE", command[1]}) == "+zset\r\n"
      && text_of(ours_->ask({"OBJECT", "ENCODING", command[1]})) == "listpack") {
    // Redis keeps a small sorted set as a large one, once it was sorted. One that is restored is small again.
    const auto deadline = text_of(redis_.ask({"PEXPIRETIME", command[1]}));
    static_cast<void>(redis_.ask({"RESTORE", command[1], deadline == "-1" ? "0" : deadline,
                                  text_of(redis_.ask({"DUMP", command[1]})), "REPLACE", "ABSTTL"}));
  }
}

void contest::play_transaction(const step& commands) {
  if (!std::all_of(commands.begin(), commands.end(), [&](const words& each) { return is_promised(each, redis_); }))
    return;
  const auto answers = redis_.ask_at_once(commands);
  if (answers.time == 0)
    return; // One of them was refused at once, so none was carried out. The node sees to that.
  const auto got = elements_of(ours_->ask_at_once(commands, answers.time));
  for (std::size_t i = 0; i < commands.size() && !found_; ++i)
    check(commands[i], answers.replies[i], i < got.size() ? got[i] : "nothing", false);
}

void contest::play_scan(const words& command) {
  // ZSCAN's digits depend on the encoding. Redis 7.2 chooses that by ZADD's arguments, and 7.0 by the members.
  if (is_oracle_7_2() && name_of(command) == "zscan" && command.size() > 1)
    if (const words encoding{"OBJECT", "ENCODING", command[1]}; redis_.ask(encoding) != ours_->ask(encoding))
      return;
  const auto cursor_at = static_cast<std::size_t>(std::find(command.begin(), command.end(), "0") - command.begin());
  const auto scan = [&](const auto& ask) {
    std::set<std::string> all;
    auto next = command;
    do {
      auto reply = ask(next);
      if (!reply.starts_with('*'))
        return reply;
      const auto parts = elements_of(reply);
      next[cursor_at] = text_of(parts.at(0));
      const auto items = elements_of(parts.at(1));
      const bool has_pairs =
          (name_of(command) == "hscan" || name_of(command) == "zscan") && !has_word(command, "NOVALUES");
      for (std::size_t i = 0; i < items.size(); i += has_pairs ? 2 : 1)
        all.insert(has_pairs ? items[i] + items.at(i + 1) : items[i]);
    } while (next[cursor_at] != "0");
    std::string text;
    for (const auto& each : all)
      text += each;
    return text;
  };
  check(command, scan([&](const words& next) { return redis_.ask(next); }),
        scan([&](const words& next) { return ours_->ask(next); }));
}

void contest::compare_restored(const std::string& key, words reader) {
  const std::string copy = "a copy of it";
  const words restore{"RESTORE", copy, "0", text_of(ours_->ask({"DUMP", key}))};
  check(restore, redis_.ask(restore), "+OK\r\n");
  const auto wanted = ours_->ask(reader);
  reader[reader.front() == "XINFO" ? 2 : 1] = copy;
  // DUMP omits the consumers' active time.
  if (!is_oracle_7_2() || wanted.find("active-time") == std::string::npos)
    check(reader, redis_.ask(reader), wanted, false); // It may have a smaller form, and so another order.
  static_cast<void>(redis_.ask({"DEL", copy}));
}

void contest::compare_field_deadlines(const std::string& key) {
  const auto fields = elements_of(redis_.ask({"HKEYS", key}));
  words reader{"HPEXPIRETIME", key, "FIELDS", std::to_string(fields.size())};
  for (const auto& each : fields)
    reader.push_back(text_of(each));
  check(reader, redis_.ask(reader), ours_->ask(reader));
  compare_restored(key, reader);
}

void contest::compare_all() {
  const auto before = database_;
  for (int number = 0; number < databases_used && !found_; ++number) {
    select(std::to_string(number));
    const auto keys = redis_.ask({"KEYS", "*"});
    check({"KEYS", "*"}, keys, ours_->ask({"KEYS", "*"}));
    for (const auto& each : elements_of(keys)) {
      const auto key = text_of(each);
      const auto type = redis_.ask({"TYPE", key});
      check({"TYPE", key}, type, ours_->ask({"TYPE", key}));
      const auto readers = readers_of(text_of(type), key);
      for (const auto& reader : readers)
        if (!found_
            && !((is_newer_ || is_oracle_7_2())
                 && (reader[0] == "OBJECT" || reader[0] == "DUMP"))) // Those are Redis 7.0's here.
          check(reader, redis_.ask(reader), ours_->ask(reader));
      compare_restored(key, readers.at(2));
      if (is_newer_ && text_of(type) == "hash")
        compare_field_deadlines(key);
    }
  }
  select(before);
}

} // namespace troupe::testing
