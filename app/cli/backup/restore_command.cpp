#include "app/cli/backup/backup_command.hpp"
#include "app/cli/backup/dry_run.hpp"
#include "app/cli/backup/given_up.hpp"
#include "app/cli/backup/key_batches.hpp"
#include "app/cli/backup/key_commands.hpp"
#include "app/cli/backup/large_key_writer.hpp"
#include "app/cli/backup/mapped_file.hpp"
#include "app/cli/backup/patient_client.hpp"
#include "app/cli/backup/rdb_reader.hpp"
#include "app/cli/backup/scratch_keys.hpp"
#include "app/cli/backup/user_restore.hpp"
#include "app/cli/options/shown.hpp"
#include "app/cli/progress_line.hpp"
#include "app/commands/rdb/function_dump.hpp"
#include "app/kv/cluster_settings.hpp"
#include "app/protocol/integer.hpp"
#include "app/protocol/slots.hpp"

#include <algorithm>
#include <chrono>
#include <iostream>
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

/// The live bytes of a file's keys.
struct needed_memory {
  std::uint64_t all = 0;
  std::uint64_t unevictable = 0; ///< Of the keys that the cluster's policy may not evict.
  std::uint64_t last = 0;        ///< Of the last key, if that is small.
  std::uint64_t largest = 0;     ///< Of the largest key that is written in parts.
};

/// A file has one shard after the other, but a cache's data group has only its share of the budget.
/// So a restore pauses for the next renewal before a group would evict.
class renewal_pace {
public:
  explicit renewal_pace(std::uint64_t budget) : budget_{budget}, least_step_{budget / 256} {}

  void add(std::uint64_t live_bytes) { step_ += live_bytes; }
  [[nodiscard]] bool is_pause_due() const { return step_ > std::max(budget_ / 6, least_step_); }
  void pause() {
    budget_ -= std::min(budget_, std::exchange(step_, 0));
    std::this_thread::sleep_for(std::chrono::milliseconds{200});
  }

private:
  std::uint64_t budget_;
  std::uint64_t least_step_;
  std::uint64_t step_ = 0;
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
      policy_ = checks.policy();
      evicted_before_ = checks.info_field("evicted_keys");
      batches_ = key_batches{checks.info_field("shards") > 0};
      look_at_clock();
      std::random_device dice;
      auto node = checks.target();
      node.scratch_follows_key = !checks.admits_plain_scratch();
      key_commands commands{node, std::uint64_t{dice()} << 32 | dice()};
      const auto needed = look_at_file(commands, checks);
      look_at_server();
      if (users_)
        users_->check(checks);
      look_at_functions(checks);
      look_at_memory(needed, commands, checks);
      checks.finish();
      write_functions();
      write_all(commands);
      if (users_)
        users_->write(progress_);
      look_at_evictions();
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
    if (left_out_ > 0)
      std::cout << "\nleft out " << keys_in_words(left_out_) << ", for which the cache has no room";
    if (evicted_ > 0)
      std::cout << "\nthe cache has evicted " << keys_in_words(evicted_) << " meanwhile";
    if (left_out_ > 0 || evicted_ > 0)
      std::cout << "; to get all keys, raise maxmemory on every node, and run it again with --replace";
    if (users_)
      std::cout << users_->report();
    std::cout << std::endl;
    return exit_code::ok;
  }

private:
  exit_code refuse(const given_up& why) {
    progress_.clear();
    std::cerr << "troupe restore: " << why.words.substr(0, why.words.find_last_not_of('.') + 1) << large_.aftermath();
    if (users_ && users_->has_begun())
      std::cerr << ". All keys and some users may be written; once that is mended, run it again with --users-only";
    else if (written_ > 0)
      std::cerr << ". " << keys_in_words(written_) << (written_ == 1 ? " is" : " are")
                << " written; once that is mended, run it again with --replace: it begins anew";
    else if (has_begun_)
      std::cerr << ". Some keys may be written; once that is mended, run it again with --replace: it begins anew";
    else
      std::cerr << ". Nothing was written";
    if (has_begun_ && settings_.users && !settings_.replace && users_ && !users_->has_begun())
      std::cerr
          << ". Leave out --users then, and use --users-only afterwards: --users with --replace sets passwords back";
    std::cerr << '\n';
    return why.code;
  }

  void tell(const std::string& what, std::uint64_t bytes) {
    progress_.show(std::chrono::steady_clock::now(),
                   what + ": " + size_in_words(bytes) + " of " + size_in_words(file_.bytes().size()));
  }

  [[nodiscard]] bool is_wanted(const rdb_key& key) const {
    return !settings_.users_only && !is_scratch_name(key.name) // The file may be a backup from during a restore.
        && (settings_.shards.empty() || settings_.shards.contains(shard_of(slot_of(key.name))));
  }

  [[nodiscard]] bool is_cache() const { return policy_ != kv::eviction_policy::noeviction; }

  [[nodiscard]] bool is_evictable(const rdb_key& key) const {
    return is_cache() && (key.deadline != 0 || !kv::is_volatile(policy_));
  }

  /// Reads all of it, before anything is written.
  needed_memory look_at_file(key_commands& commands, dry_run& checks) {
    rdb_reader from{file_.bytes()};
    needed_memory needed;
    for (std::uint64_t seen = 0; const auto key = from.next(); ++seen) {
      if (seen % 1000 == 0)
        tell("checking", from.read_bytes());
      if (!is_wanted(*key) || key->has_expired(begun_at_ - ahead_))
        continue;
      const auto made = commands.make(from, *key, [&](const words& command) { checks.add(command, key->name); });
      if (made.single)
        checks.add(*made.single);
      if (!made.renaming.empty()) {
        for (const auto& each : large_key_writer::own_commands(commands.parts_key(), made.kind))
          checks.add(each, key->name);
        if (settings_.replace)
          checks.add({"DEL", key->name});
        checks.add_renaming(made.renaming, key->name);
        needed.largest = std::max(needed.largest, made.bytes);
      }
      databases_.insert(key->database);
      last_key_ = seen;
      needed.all += made.bytes;
      needed.last = made.single && made.bytes <= part_bytes ? made.bytes : 0;
      needed.unevictable += is_evictable(*key) ? 0 : made.bytes;
    }
    for (const auto& each : from.finish()) {
      progress_.clear();
      std::cerr << "troupe restore: " << each << '\n';
    }
    if (!settings_.keys_only && from.saved_users())
      users_.emplace(client_, settings_, from.saved_users());
    else if (settings_.users_only)
      throw unreadable{"it has no users"};
    if (!settings_.keys_only && !settings_.users_only) {
      libraries_ = from.libraries();
      for (const auto& [name, value] : from.saved_settings())
        compare_setting(name, value);
    }
    return needed;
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

  /// An empty cache must hold only the keys that it may not evict. Any other cluster must hold all.
  void look_at_memory(needed_memory needed, key_commands& commands, const dry_run& checks) {
    is_empty_cache_ = is_cache() && !has_keys_ && !checks.has_keys();
    const auto budget = checks.memory_budget(policy_);
    if (budget && is_empty_cache_ && checks.info_field("shards") > 0)
      pace_.emplace(*budget);
    if (!budget || needed.all <= *budget)
      return;
    if (has_keys_)
      old_value_ = large_key_writer::old_value::deleted_first;
    if (!is_cache() && needed.all - needed.last < *budget) // A store's last write may pass the limit.
      return;
    const auto require_room = [&](const std::string& keys, std::uint64_t bytes, std::uint64_t most) {
      if (bytes > most)
        throw given_up{exit_code::failed,
                       to_string(settings_.at) + ": " + keys + " need " + size_in_words(bytes) + ", which is "
                           + size_in_words(bytes - most) + " more than maxmemory leaves; raise it on every node"
                           + (is_cache() && !is_empty_cache_ ? ". An empty cache would take what it can hold" : "")};
    };
    if (!is_empty_cache_) {
      const auto added = needed.all - (has_keys_ ? replaced_bytes(commands) : 0);
      const auto most = has_leftovers_ ? budget_after_leftovers(added, *budget) : *budget;
      if (has_keys_ && !is_cache() && added + needed.largest <= most)
        old_value_ = large_key_writer::old_value::kept;
      return require_room("the keys", added, most);
    }
    require_room("the keys without a time to live", needed.unevictable,
                 checks.memory_budget(kv::eviction_policy::noeviction).value_or(0));
    cache_budget_ = *budget - std::min(*budget, needed.unevictable);
  }

  /// Waits until `wanted` bytes are free, or the parts of a killed run must have expired. Returns what is free then.
  std::uint64_t budget_after_leftovers(std::uint64_t wanted, std::uint64_t budget) {
    const auto until = std::chrono::steady_clock::now() + large_.lease() + std::chrono::seconds{5};
    while (budget < wanted && std::chrono::steady_clock::now() < until) {
      progress_.show(std::chrono::steady_clock::now(), "waiting until the parts of an earlier run expire");
      std::this_thread::sleep_for(std::chrono::milliseconds{250});
      budget = dry_run{client_, settings_.at}.memory_budget(policy_).value_or(wanted);
    }
    return budget;
  }

  /// Returns the memory that replaced keys give back. None counts for more than its successor needs, because the keys
  /// that grow may come first. A key counts for nothing if the user may not ask for its size.
  std::uint64_t replaced_bytes(key_commands& commands) {
    struct successor {
      std::uint64_t bytes;
      std::uint64_t beyond_usage; ///< MEMORY USAGE leaves out the deadline, and 4 of a string's live bytes.
    };
    std::uint64_t sum = 0;
    std::vector<words> questions;
    std::vector<successor> needs;
    std::size_t name_bytes = 0;
    const auto ask = [&] {
      const auto answers = questions.empty() ? std::vector<resp_reply>{} : client_.ask_all(questions);
      for (std::size_t i = 0; i < answers.size(); ++i)
        if (answers[i].what == resp_reply::kind::integer)
          sum += std::min(needs[i].bytes, static_cast<std::uint64_t>(answers[i].number) + needs[i].beyond_usage);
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
      needs.push_back({commands.make(from, *key, [](const words&) {}).bytes, live_bytes_of_deadline(*key) + 4});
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
      has_keys_ = has_keys_ || size.number > 0;
      if (has_keys_ && !settings_.replace)
        throw given_up{
            exit_code::failed,
            to_string(settings_.at) + ": database " + std::to_string(database) + " has "
                + keys_in_words(static_cast<std::uint64_t>(size.number))
                + " already; --replace writes all the same: keys of the same names are replaced, and others stay"
                + (settings_.users ? ". With --users it also sets present users back, and their passwords. "
                                     "--users-only adds the missing users, and writes no key"
                                   : "")};
      if (size.number > 0)
        has_leftovers_ = large_.lease_leftovers() || has_leftovers_;
    }
    if (has_keys_) // A cache would evict for the second copy, and not reply OOM.
      old_value_ = is_cache() ? large_key_writer::old_value::deleted_first : large_key_writer::old_value::kept;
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
      require_done(client_.ask({"FUNCTION", "RESTORE", commands::function_dump({each}), "REPLACE"}),
                   std::string{about_functions});
      has_begun_ = true;
    }
  }

  std::uint64_t evicted_meanwhile() {
    return std::max(dry_run{client_, settings_.at}.info_field("evicted_keys"), evicted_before_) - evicted_before_;
  }

  /// Other clients, or a node with a lower limit, may have filled the cache meanwhile.
  void look_at_evictions() {
    evicted_ = is_cache() && !settings_.users_only ? evicted_meanwhile() : 0;
    if (evicted_ > 0 && !is_empty_cache_)
      throw given_up{exit_code::failed,
                     to_string(settings_.at) + ": the node has evicted " + keys_in_words(evicted_)
                         + " meanwhile, so restored ones may be missing; raise maxmemory on every node"};
  }

  /// Returns false if the key is to be left out.
  bool take_budget(key_commands& commands, rdb_reader& from, const rdb_key& key) {
    if (!cache_budget_ || !is_evictable(key))
      return true;
    const auto bytes = commands.make(from, key, [](const words&) {}).bytes;
    if (bytes > *cache_budget_)
      return false;
    *cache_budget_ -= bytes;
    return true;
  }

  void write_all(key_commands& commands) {
    client_.use(database_); // `look_at_server` has left another one selected.
    rdb_reader from{file_.bytes()};
    const large_key_writer::target node{policy_, old_value_, [this] { return evicted_meanwhile() > 0; },
                                        [&] {
                                          has_begun_ = true;
                                          tell("writing " + keys_in_words(written_), from.read_bytes());
                                        }};
    for (std::uint64_t seen = 0; const auto key = from.next(); ++seen) {
      if (seen % 100 == 0)
        tell("writing " + keys_in_words(written_), from.read_bytes());
      if (!is_wanted(*key))
        continue;
      if (key->has_expired(std::max(begun_at_, unix_milliseconds()) - ahead_)) {
        ++expired_;
        continue;
      }
      if (!take_budget(commands, from, *key)) {
        ++left_out_;
        continue;
      }
      if (key->database != database_) {
        send_batches();
        client_.use(database_ = key->database);
      }
      if (pace_ && pace_->is_pause_due()) {
        send_batches();
        pace_->pause();
      }
      key_commands::outcome made;
      count(large_.write(commands, from, *key, node, made));
      if (pace_)
        pace_->add(made.bytes);
      if (!made.single)
        continue;
      if (seen == last_key_) // It may pass the memory limit, so it must not overtake the others.
        send_batches();
      batches_.add(std::move(*made.single));
      if (batches_.is_full())
        send_batches();
    }
    send_batches();
  }

  void count(large_key_writer::result of_key) {
    switch (of_key) {
    case large_key_writer::result::small: break;
    case large_key_writer::result::written: ++written_; break;
    case large_key_writer::result::expired: ++expired_; break;
    case large_key_writer::result::evicted: ++left_out_; break;
    }
  }

  void send_batches() {
    for (auto& each : batches_.take()) {
      const auto until = std::chrono::steady_clock::now() + settings_.timeout;
      while (!each.empty())
        each = send_pipeline(std::move(each), until);
    }
  }

  /// Returns the commands that have found no budget, unless `until` has come.
  key_batches::pipeline send_pipeline(key_batches::pipeline commands, instant until) {
    has_begun_ = true;
    const auto is_full = [](const resp_reply& each) { return each.is_error("OOM"); };
    const auto answers = client_.ask_all(commands);
    written_ += static_cast<std::uint64_t>(std::ranges::count_if(answers, &resp_reply::is_ok));
    const bool tries_again = std::ranges::any_of(answers, is_full) && waits_for_memory(progress_, until);
    key_batches::pipeline rest;
    for (std::size_t i = 0; i < answers.size(); ++i)
      if (tries_again && is_full(answers[i]))
        rest.push_back(std::move(commands[i]));
      else if (!answers[i].is_ok())
        require_done(answers[i], "key " + shown(commands[i][1]));
    return rest;
  }

  void require_done(const resp_reply& answer, const std::string& about) const {
    backup::require_done(settings_.at, answer, about);
  }

  const restore_settings& settings_;
  mapped_file file_;
  patient_client client_;
  progress_line progress_;
  large_key_writer large_{client_, settings_, progress_};
  large_key_writer::old_value old_value_ = large_key_writer::old_value::none;
  std::int64_t begun_at_ = unix_milliseconds();
  std::set<unsigned> databases_;
  unsigned database_ = 0;
  std::optional<user_restore> users_;
  std::vector<std::string> libraries_;
  key_batches batches_;
  std::uint64_t last_key_ = 0; ///< The place in the file of the last key that is wanted.
  bool has_begun_ = false;     ///< A write was sent, answered or not.
  std::int64_t ahead_ = 0;     ///< How far this machine's clock is ahead of the node's, in milliseconds.
  std::uint64_t written_ = 0;
  std::uint64_t expired_ = 0;
  kv::eviction_policy policy_ = kv::eviction_policy::noeviction;
  bool has_keys_ = false;                     ///< One of the file's databases had keys before the restore.
  bool has_leftovers_ = false;                ///< Some of those are scratch keys of another run.
  bool is_empty_cache_ = false;               ///< Before the restore.
  std::optional<std::uint64_t> cache_budget_; ///< What is left for evictable keys, if not all of them fit.
  std::optional<renewal_pace> pace_;
  std::uint64_t left_out_ = 0;
  std::uint64_t evicted_before_ = 0;
  std::uint64_t evicted_ = 0;
};

} // namespace

exit_code run_restore(const restore_settings& settings) {
  return restore_run{settings}.play();
}

} // namespace troupe
