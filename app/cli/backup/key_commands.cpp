#include "app/cli/backup/key_commands.hpp"

#include "app/cli/options/shown.hpp"
#include "app/kv/values.hpp"
#include "app/protocol/numbers.hpp"

#include <algorithm>
#include <utility>

namespace troupe::backup {

namespace {

using commands::dump::form;

/// The payload of RESTORE, as Redis 7.0 writes it.
std::string payload_of(const rdb_key& key) {
  constexpr std::uint64_t version = 10;
  std::string out;
  if (key.how > form::stream) { // Newer than that: written anew.
    commands::dump::append_value(out, key.value);
  } else {
    out += static_cast<char>(key.how);
    out += key.written;
  }
  commands::dump::append_number(out, version, 2);
  commands::dump::append_number(out, commands::dump::checksum(out), 8);
  return out;
}

/// Gathers items into commands of about `part_bytes`.
class parts {
public:
  parts(std::string name, std::string key, const std::function<bool(words)>& send)
      : begin_{std::move(name), std::move(key)}, send_{send} {}

  /// What belongs together: an item, or a field and its value.
  bool add(std::initializer_list<std::string_view> items) {
    constexpr std::size_t most_words = 2000;
    if (command_.empty())
      command_ = begin_;
    for (const auto each : items) {
      bytes_ += each.size();
      command_.emplace_back(each);
    }
    return bytes_ < part_bytes && command_.size() < most_words ? true : send();
  }

  bool send() {
    bytes_ = 0;
    return command_.empty() || send_(std::exchange(command_, {}));
  }

private:
  words begin_;
  words command_;
  std::size_t bytes_ = 0;
  const std::function<bool(words)>& send_;
};

bool send_items(const rdb_key& key, const std::function<bool(words)>& send) {
  const std::string name{key.value.key()};
  bool goes_on = true;
  if (key.value.what() == kv::kind::list) {
    parts items{"RPUSH", name, send};
    key.value.as<kv::list_value>().items().walk(0, [&](std::string_view item) { return goes_on = items.add({item}); });
    return goes_on && items.send();
  }
  if (key.value.what() == kv::kind::set) {
    parts items{"SADD", name, send};
    key.value.as<kv::set_value>().walk([&](std::string_view member) { return goes_on = items.add({member}); });
    return goes_on && items.send();
  }
  if (key.value.what() == kv::kind::hash) {
    parts items{"HSET", name, send};
    key.value.as<kv::hash_value>().fields.walk([&](const kv::field_map::entry& each) {
      return goes_on = items.add({each.field, each.value});
    });
    return goes_on && items.send();
  }
  parts items{"ZADD", name, send};
  key.value.as<kv::sorted_set_value>().walk([&](const kv::sorted_set_value::entry& each) {
    return goes_on = items.add({commands::plain_text_of(each.score), each.member});
  });
  return goes_on && items.send();
}

std::size_t longest_item(const kv::record& value) {
  std::size_t longest = 0;
  const auto look = [&](std::string_view item) {
    longest = std::max(longest, item.size());
    return true;
  };
  switch (value.what()) {
  case kv::kind::string: look(value.value()); break;
  case kv::kind::list: value.as<kv::list_value>().items().walk(0, look); break;
  case kv::kind::set: value.as<kv::set_value>().walk(look); break;
  case kv::kind::hash:
    value.as<kv::hash_value>().fields.walk(
        [&](const kv::field_map::entry& each) { return look(each.field) && look(each.value); });
    break;
  case kv::kind::sorted_set:
    value.as<kv::sorted_set_value>().walk([&](const kv::sorted_set_value::entry& each) { return look(each.member); });
    break;
  case kv::kind::stream: break; // It goes as a whole.
  }
  return longest;
}

} // namespace

bool is_small(const rdb_key& key) {
  return key.written.size() <= part_bytes || key.value.what() == kv::kind::string
      || key.value.what() == kv::kind::stream;
}

words command_for(const rdb_key& key) {
  words command;
  if (key.value.what() == kv::kind::string) {
    command = {"SET", std::string{key.value.key()}, std::string{key.value.value()}};
    if (key.deadline != 0)
      command.insert(command.end(), {"PXAT", std::to_string(key.deadline)});
    return command;
  }
  return {"RESTORE", std::string{key.value.key()}, std::to_string(key.deadline), payload_of(key), "ABSTTL", "REPLACE"};
}

void each_command_for(const rdb_key& key, const std::function<bool(words)>& send) {
  const std::string name{key.value.key()};
  if (send({"DEL", name}) && send_items(key, send) && key.deadline != 0)
    static_cast<void>(send({"PEXPIREAT", name, std::to_string(key.deadline)}));
}

std::string too_large(const rdb_key& key, std::size_t argument_bytes) {
  const auto words_of = [&](std::string_view what, std::size_t bytes) {
    return "key " + shown(key.value.key()) + " of database " + std::to_string(key.database) + " has "
        + std::string{what} + " of " + std::to_string(bytes) + " bytes, and a node takes "
        + std::to_string(argument_bytes) + " (--max-argument-size)";
  };
  if (key.value.key().size() > argument_bytes)
    return words_of("a name", key.value.key().size());
  if (key.value.what() == kv::kind::stream)
    return key.written.size() > argument_bytes ? words_of("a stream", key.written.size()) : "";
  const auto longest = key.written.size() > argument_bytes / 100 ? longest_item(key.value) : 0;
  return longest > argument_bytes ? words_of("a value", longest) : "";
}

} // namespace troupe::backup
