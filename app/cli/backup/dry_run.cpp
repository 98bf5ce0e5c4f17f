#include "app/cli/backup/dry_run.hpp"

#include "app/cli/backup/given_up.hpp"
#include "app/cli/backup/scratch_keys.hpp"
#include "app/cli/progress_line.hpp"
#include "app/cli/promised_level.hpp"
#include "app/commands/call.hpp"
#include "app/commands/rdb/function_dump.hpp"
#include "app/protocol/integer.hpp"
#include "messages/features.hpp"
#include "messages/memory_account.hpp"

#include <algorithm>
#include <numeric>

namespace troupe::backup {

namespace {

std::string about_large_key(const std::string& key) {
  return "key " + shown(key) + " is large, so it is gathered in a scratch key (pattern ~" + std::string{scratch_mark}
  + "*) and renamed";
}

} // namespace

dry_run::dry_run(patient_client& client, endpoint_list at) : client_{client}, at_{std::move(at)} {
  const auto limit = client_.ask({"CONFIG", "GET", "proto-max-bulk-len"});
  if (!limit.is_error("NOPERM"))
    require_done(at_, limit);
  if (const auto most = limit.elements.size() == 2 ? strict_integer(limit.elements[1].text) : std::nullopt)
    target_.argument_bytes = static_cast<std::size_t>(*most);
  info_ = client_.ask({"INFO"}).text;
  await_promised_level(
      [this] { return level_lags(info_field("raft_feature_level"), info_field("raft_promised_level")); },
      [this] { info_ = client_.ask({"INFO"}).text; });
  if (info_field("cluster_enabled") == 1)
    throw given_up{exit_code::failed,
                   to_string(at_) + ": this port serves clients of Redis Cluster; give a node's --client"};
  target_.has_merge = has_feature(info_field("raft_feature_level"), feature::imports);
  target_.has_newer_commands = has_feature(info_field("raft_feature_level"), feature::staged_imports);
  target_.copies_due_fields = has_feature(info_field("raft_feature_level"), feature::copy_with_due_fields);
  has_only_strings_ = info_.find("\nraft_feature_level:0\r") != info_.npos;
}

std::string_view dry_run::info_text(const std::string& name) const {
  const auto at = info_.find('\n' + name + ':');
  if (at == info_.npos)
    return {};
  const auto value = std::string_view{info_}.substr(at + name.size() + 2);
  return value.substr(0, value.find('\r'));
}

std::uint64_t dry_run::info_field(const std::string& name) const {
  return static_cast<std::uint64_t>(strict_integer(info_text(name)).value_or(0));
}

bool dry_run::admits_plain_scratch() {
  const auto replies = client_.queue_and_discard({{"PERSIST", scratch_name("", 0, false)}});
  return replies.empty() || !replies.front().is_error("NOPERM");
}

void dry_run::add(const words& command, const std::string& large_key) {
  if (has_only_strings_ && (command[0] != "SET" || command.size() > 3))
    throw given_up{exit_code::failed,
                   to_string(at_)
                       + ": a member runs release 0.1, so the cluster holds only strings without a deadline; "
                       + "upgrade every node first"};
  note_shape(command);
  if (command[0] == "TROUPE") { // Even behind MULTI, it would raise the feature level.
    auto& [parts, pieces] = merged_[large_key];
    if (command[1] == "MERGE-FROM")
      pieces = command[3];
    parts = command[2];
    return;
  }
  words bare{command[0], command[1]};
  if (command[0] == "ACL" || command[0] == "RENAME")
    bare.push_back(command[2]);
  else
    bare.resize(std::min<std::size_t>(command.size(), 4)); // Enough words for the arity of each.
  if (!unchecked_.empty() && unchecked_.back() == bare)
    return;
  unchecked_bytes_ += bare[1].size() + large_key.size();
  large_keys_.push_back(large_key);
  unchecked_.push_back(std::move(bare));
  if (unchecked_.size() >= 500 || unchecked_bytes_ >= part_bytes)
    check_permissions();
}

void dry_run::add_renaming(const std::vector<words>& commands, const std::string& large_key) {
  for (const auto& each : commands)
    add(each, large_key);
  if (std::exchange(has_checked_transactions_, true))
    return;
  for (const auto& each : client_.ask_all({{"MULTI"}, {"EXEC"}}))
    require_done(at_, each, "key " + shown(large_key) + " is large, and so needs MULTI and EXEC");
}

// Even behind MULTI, FUNCTION LOAD would raise the feature level, and prevent a downgrade.
void dry_run::add_functions(const std::vector<std::string>& libraries) {
  if (!target_.has_merge)
    throw given_up{exit_code::failed,
                   to_string(at_).append(": ").append(about_functions)
                       + ", which need feature level 2; first run troupe upgrade finish --at " + to_string(at_)};
  for (const auto& each : libraries)
    note_shape({"FUNCTION", "RESTORE", commands::function_dump({each}), "REPLACE"});
}

void dry_run::note_shape(const words& command) {
  std::array<std::size_t, 3> measures{command.size(), 0, 0};
  for (const auto& each : command) {
    measures[1] += each.size();
    measures[2] = std::max(measures[2], each.size());
  }
  for (std::size_t i = 0; i < measures.size(); ++i)
    if (auto& [most, lengths] = largest_[i]; measures[i] > most) {
      most = measures[i];
      lengths.clear();
      for (const auto& each : command)
        lengths.push_back(each.size());
    }
}

void dry_run::finish() {
  check_permissions();
  for (const auto& each : largest_)
    check_shape(each.second);
  check_merges();
}

void dry_run::check_permissions() {
  if (unchecked_.empty())
    return;
  const auto answers = client_.queue_and_discard(unchecked_);
  for (std::size_t i = 0; i < answers.size(); ++i)
    if (const auto& command = unchecked_[i]; answers[i].is_error("NOPERM") || answers[i].is_error("OOM"))
      require_done(at_, answers[i],
                   command[0] == "ACL"          ? std::string{about_users}
                       : large_keys_[i].empty() ? "key " + shown(command[1])
                                                : about_large_key(large_keys_[i]));
  large_keys_.clear();
  unchecked_.clear();
  unchecked_bytes_ = 0;
}

kv::eviction_policy dry_run::policy() const {
  const auto named = kv::eviction_policy_of(info_text("maxmemory_policy"));
  return named && target_.has_newer_commands ? *named : kv::eviction_policy::noeviction;
}

std::optional<std::uint64_t> dry_run::capacity(kv::eviction_policy policy) const {
  return has_keys() ? budget_beside(0, policy) : memory_budget(policy);
}

// Nodes up to release 0.4 count more than their data. This difference is what any release counts.
std::optional<std::uint64_t> dry_run::memory_budget(kv::eviction_policy policy) const {
  const auto all = info_field("used_memory");
  return budget_beside(all - std::min(all, info_field("mem_not_counted_for_evict")), policy);
}

std::optional<std::uint64_t> dry_run::budget_beside(std::uint64_t used, kv::eviction_policy policy) const {
  const auto limit = info_field("maxmemory");
  const auto shards = info_field("shards");
  const auto held = info_field("shards_held");
  if (limit == 0 || (shards > 0 && held == 0))
    return std::nullopt;
  const auto reserve = policy == kv::eviction_policy::noeviction ? 0 : limit / reserve_part;
  const auto budget = limit - std::min(limit, used + reserve);
  return shards == 0 ? budget : std::min(budget, UINT64_MAX / shards) * shards / held;
}

/// No command is called xxx. So the node parses this one, and then refuses it.
void dry_run::check_shape(const shape& lengths) {
  if (lengths.empty())
    return;
  words padded;
  for (const auto each : lengths)
    padded.emplace_back(each, 'x');
  const auto answer = client_.ask_once(padded);
  if (answer.is_lost() || answer.text.starts_with("ERR Protocol error"))
    throw given_up{exit_code::failed,
                   to_string(at_) + ": the node does not take a command of " + std::to_string(lengths.size())
                       + " arguments and " + size_in_words(std::reduce(lengths.begin(), lengths.end())) + " ("
                       + server_error(answer.text)
                       + "); raise its --max-args, --max-argument-size or --max-command-size"};
}

/// Merging an empty set changes nothing, and neither does merging from a key that is not there.
void dry_run::check_merges() {
  const auto nothing = commands::dump::payload_of({0, {}, kv::kind::set});
  for (const auto& [key, scratch] : merged_) {
    const auto& [parts, pieces] = scratch;
    const auto about = "key " + shown(key) + " needs TROUPE MERGE, of release 0.3 and feature level 2";
    if (info_field("raft_feature_level")
        == feature::imports - 1) // The command itself would raise it, and prevent a downgrade.
      throw given_up{exit_code::failed,
                     to_string(at_) + ": " + about + "; first run troupe upgrade finish --at " + to_string(at_)};
    require_done(at_, client_.ask({"TROUPE", "MERGE", parts, nothing}), about);
    if (pieces.empty())
      continue;
    if (const auto answer = client_.ask({"TROUPE", "MERGE-FROM", parts, pieces}); answer.text != commands::no_such_key)
      require_done(at_, answer, about);
  }
}

} // namespace troupe::backup
