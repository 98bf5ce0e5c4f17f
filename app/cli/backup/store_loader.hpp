/// \file
/// Restores a file into a store in memory.
#pragma once

#include "app/cli/backup/key_commands.hpp"
#include "app/cli/backup/scratch_keys.hpp"
#include "app/cli/options/shown.hpp"
#include "app/cli/progress_line.hpp"
#include "app/commands/rdb/function_dump.hpp"
#include "app/connection/dispatch.hpp"
#include "app/scripts/lua_engine.hpp"
#include "app/store/execute.hpp"
#include "app/store/store.hpp"
#include "messages/features.hpp"
#include "messages/snapshot_content.hpp"

#include <random>

namespace troupe::backup {

/// Executes the commands of a restore as a node would. `load` throws `unreadable` if the file or a command is refused.
class store_loader {
public:
  void load(std::string_view file, bool keys_only) {
    std::random_device dice;
    key_commands commands{{kv::max_answer_bytes, true, true}, std::uint64_t{dice()} << 32 | dice()};
    rdb_reader from{file};
    call(0, {"FLUSHALL"}); // A snapshot stands for at least one entry.
    while (const auto key = from.next()) {
      if ((keys + expired) % 1000 == 0)
        progress.show(std::chrono::steady_clock::now(),
                      "reading: " + size_in_words(from.read_bytes()) + " of " + size_in_words(file.size()));
      if (!is_scratch_name(key->name))
        add(commands, from, *key);
    }
    progress.clear();
    left_out = from.finish();
    if (keys_only)
      return;
    for (const auto& each : from.libraries())
      load_library(each);
    for (const auto& [name, value] : from.saved_settings())
      load_setting(name, value);
    if (const auto saved = from.saved_users())
      for (const auto& [name, row] : saved->all()) {
        auto rules = saved->find(name).value_or(users::user{}).rules();
        rules.insert(rules.begin(), "reset");
        apply(users::set_user_entry(name, rules), "user " + shown(name));
        ++user_count;
      }
  }

  /// Returns the lowest feature level that can hold what was loaded.
  [[nodiscard]] feature_level level() const { return level_; }

  kv::store store{{{}, false, scripts::make_lua_engine(resp::all_commands())}};
  snapshot_mark mark{
      {term_number{1}, {}}, std::chrono::system_clock::now().time_since_epoch() / std::chrono::microseconds{1}, 0};
  progress_line progress;
  std::vector<std::string> left_out; ///< See `rdb_reader::finish`.
  std::vector<std::string> settings; ///< Those that differ from the defaults, each as name and value.
  std::uint64_t keys = 0;
  std::uint64_t expired = 0;
  std::uint64_t user_count = 0;
  std::uint64_t library_count = 0;

private:
  void add(key_commands& commands, rdb_reader& from, const rdb_key& key) {
    if (key.has_expired(mark.time / 1000)) {
      ++expired;
      return;
    }
    key_ = key.name;
    const auto made = commands.make(from, key, [&](const words& each) { call(key.database, each); });
    if (made.single)
      call(key.database, *made.single);
    for (const auto& each : made.renaming)
      call(key.database, each);
    if (made.has_field_deadlines)
      need_level(feature::newer_commands);
    keys += made.is_empty ? 0 : 1;
  }

  void call(unsigned database, const words& arguments) {
    commands::call_header header;
    header.database = static_cast<std::uint8_t>(database);
    std::string content;
    kv::append_opcode(content, kv::opcode::call);
    commands::append_call(content, header, std::vector<std::string_view>{arguments.begin(), arguments.end()});
    apply(content, key_, feature::newer_commands);
  }

  void load_library(std::string_view code) {
    std::string request;
    commands::append_request(request, users::default_user);
    kv::append_opcode(request, kv::opcode::call);
    commands::append_call(request, {},
                          std::vector<std::string_view>{"FUNCTION", "RESTORE", commands::function_dump({code})});
    const command entry{mark.at.index.next(), mark.at.term, mark.time, request};
    const evaluation_limits limits{std::chrono::seconds{10}, kv::script_catalog::most_bytes};
    apply(store.fork()->evaluate(entry, limits).content, "a library of functions (--keys-only leaves them out)");
    ++library_count;
    need_level(feature::scripts);
  }

  /// Stores no default, since that would raise the level for nothing.
  void load_setting(const std::string& name, const std::string& value) {
    constexpr kv::cluster_settings defaults;
    auto changed = defaults;
    changed.set(name, value);
    if (!changed.policy && changed.events == defaults.events && changed.block_entries == defaults.block_entries)
      return;
    store.state().all.shared().channels.read_row('o' + name, value);
    settings.push_back(name + ' ' + value);
    need_level(changed.policy ? feature::eviction : feature::cluster_settings);
  }

  void need_level(feature_level level) { level_ = std::max(level_, level); }

  void apply(std::string_view content, std::string_view about, feature_level level = 1) {
    mark.at.index = mark.at.index.next();
    const command entry{mark.at.index, mark.at.term, mark.time, content, level};
    answer_list answers;
    static_cast<void>(store.apply({&entry, 1}, answers));
    if (const auto reply = users::read_answer(answers.at(0)).reply; reply.starts_with('-'))
      throw unreadable{in_plain(about) + ": " + in_plain(reply.substr(1), 400)};
  }

  feature_level level_ = 1;
  std::string key_; ///< The one that is being loaded.
};

} // namespace troupe::backup
