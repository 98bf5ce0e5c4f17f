#include "app/cli/backup/backup_command.hpp"
#include "app/cli/backup/dry_run.hpp"
#include "app/cli/backup/given_up.hpp"
#include "app/cli/backup/key_commands.hpp"
#include "app/cli/backup/mapped_file.hpp"
#include "app/cli/backup/patient_client.hpp"
#include "app/cli/backup/rdb_reader.hpp"
#include "app/cli/backup/restored_users.hpp"
#include "app/cli/options/shown.hpp"
#include "app/cli/progress_line.hpp"
#include "app/cli/stop_signals.hpp"
#include "app/kv/cluster_settings.hpp"
#include "app/protocol/integer.hpp"
#include "app/protocol/slots.hpp"

#include <algorithm>
#include <chrono>
#include <iostream>
#include <map>
#include <optional>
#include <random>
#include <set>
#include <string>
#include <thread>
#include <utility>
#include <vector>

namespace troupe {

namespace {

using namespace backup;

std::int64_t unix_milliseconds() {
  return std::chrono::duration_cast<std::chrono::milliseconds>(std::chrono::system_clock::now().time_since_epoch())
      .count();
}

std::string keys_in_words(std::uint64_t count) {
  return std::to_string(count) + (count == 1 ? " key" : " keys");
}

/// Thrown when nobody knows what became of a large key's command.
struct outcome_unknown {
  resp_reply answer;
};

/// A node's buffers for a restore: so much in any case, and so many copies of the largest part.
constexpr std::uint64_t buffer_bytes = std::uint64_t{8} << 20;
constexpr std::uint64_t part_copies = 4;

/// Holds back SIGINT and SIGTERM while a key is incomplete.
struct held_signals : stop_signals {
  ~held_signals() { let_go(); }
};

class restore_run {
public:
  explicit restore_run(const restore_settings& settings)
      : settings_{settings}, file_{settings.file}, client_{settings.at, settings.access, settings.timeout} {}

  exit_code play() {
    try {
      if (!file_.trouble().empty())
        throw given_up{exit_code::usage, in_plain(settings_.file) + ": " + file_.trouble()};
      const rdb_reader head{file_.bytes()}; // What is no RDB file needs no server.
      dry_run checks{client_, settings_.at};
      look_at_clock();
      std::random_device dice;
      key_commands commands{checks.target(), std::uint64_t{dice()} << 32 | dice()};
      auto bytes = look_at_file(commands, checks);
      look_at_server();
      look_at_users(checks);
      look_at_functions(checks);
      if (const auto room = checks.memory_room(); settings_.replace && room && bytes > *room)
        bytes -= std::min(bytes, replaced_bytes(commands));
      checks.finish(bytes);
      write_functions();
      write_all(commands);
      write_users();
      if (checks.evicts())
        require_no_eviction(checks.info_field("evicted_keys"));
    } catch (const unreadable& wrong) {
      return refuse({exit_code::failed, in_plain(settings_.file) + ": " + wrong.what()});
    } catch (const given_up& why) {
      return refuse(why);
    }
    progress_.clear();
    std::cout << "restored " << keys_in_words(written_) << " to " << to_string(settings_.at);
    if (expired_ > 0)
      std::cout << "; the time of " << keys_in_words(expired_) << " was over";
    if (!libraries_.empty())
      std::cout << "; libraries of functions: " << libraries_.size();
    if (users_)
      std::cout << "; users: " << user_commands_.size() << " restored, " << users_->all().size() - user_commands_.size()
                << " kept as the cluster had them";
    if (users_ && users_->find(users::default_user)->needs_no_password)
      std::cout << "\nthe backup has no password for default: a node without --password-file admits everybody";
    std::cout << std::endl;
    return exit_code::ok;
  }

private:
  exit_code refuse(const given_up& why) {
    progress_.clear();
    std::cerr << "troupe restore: " << why.words.substr(0, why.words.find_last_not_of('.') + 1) << partial_key_;
    if (written_ > 0)
      std::cerr << ". " << keys_in_words(written_)
                << " are written; once that is mended, run it again with --replace: it begins anew";
    else if (has_begun_)
      std::cerr << ". Some keys may be written; once that is mended, run it again with --replace: it begins anew";
    else
      std::cerr << ". Nothing was written";
    std::cerr << '\n';
    return why.code;
  }

  void tell(const std::string& what, std::uint64_t bytes) {
    progress_.show(std::chrono::steady_clock::now(),
                   what + ": " + size_in_words(bytes) + " of " + size_in_words(file_.bytes().size()));
  }

  [[nodiscard]] bool is_wanted(const rdb_key& key) const {
    return settings_.shards.empty() || settings_.shards.contains(shard_of(slot_of(key.name)));
  }

  /// Reads all of it, before anything is written. Returns the most memory that a node needs for it.
  std::uint64_t look_at_file(key_commands& commands, dry_run& checks) {
    rdb_reader from{file_.bytes()};
    std::uint64_t bytes = 0;
    std::uint64_t largest_part = 0;
    std::map<unsigned, row_bound> deadlines;
    for (std::uint64_t seen = 0; const auto key = from.next(); ++seen) {
      if (seen % 1000 == 0)
        tell("checking", from.read_bytes());
      if (!is_wanted(*key) || key->has_expired(begun_at_ - ahead_))
        continue;
      const auto made = commands.make(from, *key, [&](const words& command) { checks.add(command); });
      if (made.single)
        checks.add(*made.single);
      databases_.insert(key->database);
      bytes += made.bytes;
      largest_part = std::max(largest_part, made.largest_part);
      if (key->deadline != 0)
        deadlines[key->database].add(deadline_item_bytes(key->name.size()));
    }
    for (const auto& [database, row] : deadlines)
      bytes += row.bytes();
    for (const auto& each : from.finish()) {
      progress_.clear();
      std::cerr << "troupe restore: " << each << '\n';
    }
    if (!settings_.keys_only) {
      users_ = from.saved_users();
      libraries_ = from.libraries();
      for (const auto& [name, value] : from.saved_settings())
        compare_setting(name, value);
    }
    return bytes + buffer_bytes + part_copies * largest_part;
  }

  /// Only names a difference: the backup's policy might evict keys that the cluster has already.
  void compare_setting(const std::string& name, const std::string& saved) {
    const auto reply = client_.ask({"CONFIG", "GET", name});
    const bool is_known = reply.elements.size() == 2;
    const auto as_shown =
        name == kv::cluster_settings::events_name ? kv::letters_of(kv::event_flags_of(saved).value_or(0)) : saved;
    if (is_known && reply.elements[1].text == as_shown)
      return;
    progress_.clear();
    std::cerr << "troupe restore: the backup has " << name << ' ' << shown(saved) << ", and the cluster "
              << (is_known ? "has " + shown(reply.elements[1].text) : "does not show its own")
              << "; to take it over, send CONFIG SET " << name << ' ' << shown(saved) << '\n';
  }

  /// Returns the memory that replaced keys give back. None counts for more than its successor needs, because the keys
  /// that grow may come first. A key counts for nothing if the user may not ask for its size.
  std::uint64_t replaced_bytes(key_commands& commands) {
    constexpr std::int64_t averaged_bytes = 32; // MEMORY USAGE includes averages for malloc and the trie.
    std::uint64_t sum = 0;
    std::vector<words> questions;
    std::vector<std::uint64_t> needs;
    std::size_t name_bytes = 0;
    const auto ask = [&] {
      const auto answers = questions.empty() ? std::vector<resp_reply>{} : client_.ask_all(questions);
      for (std::size_t i = 0; i < answers.size(); ++i)
        if (answers[i].what == resp_reply::kind::integer && answers[i].number > averaged_bytes)
          sum += std::min(needs[i], static_cast<std::uint64_t>(answers[i].number - averaged_bytes));
      questions.clear();
      needs.clear();
      name_bytes = 0;
    };
    rdb_reader from{file_.bytes()};
    for (std::optional<unsigned> database; const auto key = from.next();) {
      if (!is_wanted(*key) || key->has_expired(begun_at_ - ahead_))
        continue;
      if (database != key->database || questions.size() >= 500 || name_bytes >= part_bytes) {
        ask();
        client_.use(*(database = key->database));
        tell("checking replaced keys", from.read_bytes());
      }
      needs.push_back(commands.make(from, *key, [](const words&) {}).bytes);
      questions.push_back({"MEMORY", "USAGE", key->name});
      name_bytes += key->name.size();
    }
    ask();
    return sum;
  }

  /// A key is left out as expired only if the node agrees, since this machine's clock may be ahead.
  void look_at_clock() {
    const auto time = client_.ask({"TIME"});
    if (const auto seconds = time.elements.empty() ? std::nullopt : strict_integer(time.elements.front().text))
      ahead_ = std::max<std::int64_t>(0, unix_milliseconds() - (*seconds + 1) * 1000);
  }

  /// What is there stays there, unless its owner says otherwise.
  void look_at_server() {
    for (const auto database : databases_) {
      client_.use(database);
      const auto size = client_.ask({"DBSIZE"});
      if (size.what != resp_reply::kind::integer)
        throw given_up{size.is_lost() ? exit_code::unreachable : exit_code::failed,
                       to_string(settings_.at) + ": " + server_error(size.text)};
      if (size.number > 0 && !settings_.replace)
        throw given_up{
            exit_code::failed,
            to_string(settings_.at) + ": database " + std::to_string(database) + " has "
                + keys_in_words(static_cast<std::uint64_t>(size.number))
                + " already; --replace writes all the same: keys of the same names are replaced, and others stay"
                + (users_ ? ". It replaces users and their passwords, too, unless --keys-only is given" : "")};
    }
  }

  void look_at_users(dry_run& checks) {
    if (!users_)
      return;
    const auto listed = client_.ask({"ACL", "LIST"});
    require_done(listed, "the backup has users (--keys-only leaves them out)");
    user_commands_ = user_commands(*users_, listed, settings_.access.user, settings_.replace);
    for (const auto& each : user_commands_)
      checks.add(each);
  }

  void look_at_functions(dry_run& checks) {
    if (libraries_.empty())
      return;
    checks.add_functions(libraries_);
    const auto listed = client_.ask({"FUNCTION", "LIST"});
    require_done(listed, std::string{about_functions});
    if (!listed.elements.empty() && !settings_.replace)
      throw given_up{exit_code::failed,
                     to_string(settings_.at)
                         + ": the cluster has functions already; --replace replaces the libraries of the same names, "
                           "and --keys-only leaves those of the backup out"};
  }

  /// They go first, since only the leader can tell whether their code loads.
  void write_functions() {
    for (const auto& each : libraries_) {
      require_done(client_.ask({"FUNCTION", "LOAD", "REPLACE", each}), std::string{about_functions});
      has_begun_ = true;
    }
  }

  void write_users() {
    for (const auto& each : user_commands_) {
      has_begun_ = true;
      progress_.show(std::chrono::steady_clock::now(), "writing user " + shown(each[2]));
      require_done(client_.ask(each), "user " + shown(each[2]));
    }
  }

  /// Other clients, or a node with a lower limit, may have filled the cache meanwhile.
  void require_no_eviction(std::uint64_t evicted_before) {
    if (const auto evicted = dry_run{client_, settings_.at}.info_field("evicted_keys"); evicted > evicted_before)
      throw given_up{exit_code::failed,
                     to_string(settings_.at) + ": the node has evicted " + keys_in_words(evicted - evicted_before)
                         + " meanwhile, so restored ones may be missing; raise maxmemory on every node"};
  }

  void write_all(key_commands& commands) {
    client_.use(database_); // `look_at_server` has left another one selected.
    rdb_reader from{file_.bytes()};
    for (std::uint64_t seen = 0; const auto key = from.next(); ++seen) {
      if (seen % 100 == 0)
        tell("writing " + keys_in_words(written_), from.read_bytes());
      if (!is_wanted(*key))
        continue;
      if (key->has_expired(std::max(begun_at_, unix_milliseconds()) - ahead_)) {
        ++expired_;
        continue;
      }
      if (key->database != database_) {
        send_batch();
        client_.use(database_ = key->database);
      }
      auto single = write_if_large(commands, from, *key);
      if (!single)
        continue;
      for (const auto& word : *single)
        batch_bytes_ += word.size();
      batch_.push_back(std::move(*single));
      if (batch_.size() >= 500 || batch_bytes_ >= 4 * part_bytes)
        send_batch();
    }
    send_batch();
  }

  void send_batch() {
    if (batch_.empty())
      return;
    has_begun_ = true;
    const auto until = std::chrono::steady_clock::now() + settings_.timeout;
    const auto is_full = [](const resp_reply& each) { return each.is_error("OOM"); };
    auto answers = client_.ask_all(batch_);
    while (std::ranges::any_of(answers, is_full) && waits_for_memory(until))
      answers = client_.ask_all(batch_);
    written_ += static_cast<std::uint64_t>(std::ranges::count_if(answers, &resp_reply::is_ok));
    for (std::size_t i = 0; i < answers.size(); ++i)
      require_done(answers[i], "key " + shown(batch_[i][1]));
    batch_.clear();
    batch_bytes_ = 0;
  }

  /// Pauses, and returns false once `until` has come. A snapshot or another client may fill memory only for a while.
  bool waits_for_memory(instant until) {
    progress_.show(std::chrono::steady_clock::now(), "waiting for room below maxmemory");
    std::this_thread::sleep_for(std::chrono::milliseconds{100});
    return std::chrono::steady_clock::now() < until;
  }

  void require_done(const resp_reply& answer, const std::string& about) const {
    backup::require_done(settings_.at, answer, about);
  }

  /// Returns the command of a small key, and writes a large one. If that fails, deletes what was written of it.
  std::optional<words> write_if_large(key_commands& commands, rdb_reader& from, const rdb_key& key) {
    try {
      auto single = write_parts(commands, from, key);
      signals_.reset();
      return single;
    } catch (...) {
      if (signals_) {
        signals_.reset();
        delete_partial(key, commands.scratch());
      }
      throw;
    }
  }

  void delete_partial(const rdb_key& key, const std::string& scratch) {
    const auto answer = client_.ask({"DEL", key.name});
    const bool is_deleted = answer.what == resp_reply::kind::integer;
    if (is_deleted && !scratch.empty())
      static_cast<void>(client_.ask({"DEL", scratch})); // It also expires by itself.
    partial_key_ = is_deleted ? ". The incomplete " + key.in_words() + " was deleted, so no key is left in part"
                              : ". The " + key.in_words() + " may be incomplete, and could not be deleted";
  }

  /// A key's parts may not be added twice: if one was not answered at once, the key is begun anew.
  std::optional<words> write_parts(key_commands& commands, rdb_reader& from, const rdb_key& key) {
    constexpr int most_beginnings = 10;
    for (int beginning = 1;; ++beginning) {
      try {
        auto made = commands.make(from, key, [&](const words& command) { send_part(command, key, from); });
        if (made.single || made.is_empty)
          return std::move(made.single);
        if (beginning == 1 || has_all(key, made.list_length))
          break;
        if (beginning == most_beginnings)
          throw given_up{exit_code::failed,
                         to_string(settings_.at) + ": key " + shown(key.name)
                             + ": the list has not the length that the file gives it"};
      } catch (const outcome_unknown& unknown) {
        if (beginning == most_beginnings)
          require_done(unknown.answer, "key " + shown(key.name));
      }
      // This waits until there is a leader again.
      static_cast<void>(client_.ask({"DEL", commands.scratch().empty() ? key.name : commands.scratch()}));
    }
    ++written_;
    return std::nullopt;
  }

  void send_part(const words& command, const rdb_key& key, const rdb_reader& from) {
    has_begun_ = true;
    tell("writing " + keys_in_words(written_), from.read_bytes());
    if (!signals_)
      signals_.emplace();
    const auto until = std::chrono::steady_clock::now() + settings_.timeout;
    resp_reply answer;
    do {
      if (signals_->wait_for({}))
        throw given_up{exit_code::failed, "stopped by a signal"};
      answer = client_.ask_once(command);
    } while (answer.is_error("OOM") && waits_for_memory(until));
    if (answer.is_lost() || is_no_leader(answer))
      throw outcome_unknown{answer};
    require_done(answer, "key " + shown(key.name));
  }

  /// A part of an earlier beginning may have come late, and a list takes it once more.
  [[nodiscard]] bool has_all(const rdb_key& key, std::uint64_t list_length) {
    return list_length == 0 || client_.ask({"LLEN", key.name}).number == static_cast<std::int64_t>(list_length)
        || key.has_expired(unix_milliseconds());
  }

  const restore_settings& settings_;
  mapped_file file_;
  patient_client client_;
  progress_line progress_;
  std::int64_t begun_at_ = unix_milliseconds();
  std::set<unsigned> databases_;
  unsigned database_ = 0;
  users::shared_table users_;
  std::vector<words> user_commands_;
  std::vector<std::string> libraries_;
  std::vector<words> batch_;
  std::size_t batch_bytes_ = 0;
  std::optional<held_signals> signals_; ///< While a large key is being written.
  std::string partial_key_;             ///< A sentence on the key at which the restore has stopped, if it was large.
  bool has_begun_ = false;              ///< A write was sent, answered or not.
  std::int64_t ahead_ = 0;              ///< How far this machine's clock is ahead of the node's, in milliseconds.
  std::uint64_t written_ = 0;
  std::uint64_t expired_ = 0;
};

} // namespace

exit_code run_restore(const restore_settings& settings) {
  return restore_run{settings}.play();
}

} // namespace troupe
