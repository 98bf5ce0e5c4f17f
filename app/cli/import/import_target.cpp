#include "app/cli/import/import_target.hpp"

#include "app/cli/backup/dry_run.hpp"
#include "app/cli/backup/given_up.hpp"
#include "app/cli/real_time.hpp"
#include "app/protocol/words.hpp"
#include "messages/phrases.hpp"

#include <algorithm>
#include <random>
#include <thread>

namespace troupe::importing {

import_target::import_target(const import_settings& settings)
    : settings_{settings}, nodes_{connection_to(settings.at, settings.access, settings.timeout)} {
  using namespace std::chrono_literals;
  backup::patient_client patient{settings.at, settings.access, settings.timeout};
  // TROUPE IMPORT would raise the level unasked. A node that has just started reports it a moment late.
  backup::require_done(settings.at, patient.ask({"DBSIZE"}));
  for (const auto deadline = now() + 3s;; std::this_thread::sleep_for(100ms)) {
    const backup::dry_run checks{patient, settings.at};
    limits_ = {checks.target(), checks.info_field("shards") > 0};
    memory_budget_ = checks.capacity(checks.policy());
    if (limits_.is_sharded ? limits_.has_newer_commands : limits_.has_merge)
      break;
    const auto info = patient.ask({"INFO", "raft"});
    backup::require_done(settings.at, info);
    if (info.text.find("raft_") == std::string::npos)
      throw backup::given_up{exit_code::failed,
                             to_string(settings.at) + ": it is no node of Troupe; --from names Redis, and --at Troupe"};
    if (now() >= deadline)
      throw backup::given_up{exit_code::failed,
                             to_string(settings.at) + ": an import needs a cluster of Troupe at feature level "
                                 + (limits_.is_sharded ? "3" : "2") + "; first run troupe upgrade finish --at "
                                 + to_string(settings.at)};
  }
  stores_.push_back({{"TROUPE", "IMPORT"}});
  if (limits_.is_sharded)
    stores_.front().head.emplace_back("ROOT");
  for (unsigned shard = 0; limits_.is_sharded && shard < shard_count; ++shard)
    stores_.push_back({{"TROUPE", "IMPORT", "SHARD", std::to_string(shard)}});
  const auto replies = ask_stores({"STATE"});
  read_state(replies);
  // The clock puts this run above an earlier one whose first command is still on its way.
  const std::int64_t clock = std::chrono::system_clock::now().time_since_epoch() / 1us;
  run_ = std::max(replies.front().elements[0].number + 1, clock) + std::random_device{}() % 1000;
}

backup::words import_target::target_store::command(std::initializer_list<std::string> words) const {
  auto all = head;
  all.insert(all.end(), words);
  return all;
}

void import_target::target_store::add(unsigned database, backup::words words) {
  next.insert(next.end(), {std::to_string(database), std::to_string(words.size())});
  next.insert(next.end(), std::move_iterator{words.begin()}, std::move_iterator{words.end()});
  is_due = true;
}

std::vector<resp_reply> import_target::ask(const cluster_connection::command_list& commands) {
  if (commands.empty())
    return {};
  const auto deadline = now() + settings_.timeout;
  const auto lacks_room = [](const resp_reply& each) { return each.is_error("OOM"); };
  auto replies = call_past_logins(nodes_, commands, {}, settings_.timeout).replies;
  while (std::ranges::any_of(replies, lacks_room) && now() < deadline) {
    std::this_thread::sleep_for(std::chrono::milliseconds{100});
    replies = call_past_logins(nodes_, commands, {}, settings_.timeout).replies;
  }
  for (const auto& reply : replies) {
    if (reply.is_error("SUPERSEDED"))
      throw superseded{};
    if (reply.is_error("IMPORTFAILED"))
      throw must_begin_again{failure_in_words(reply.text.substr(reply.text.find(' ') + 1))};
    if (lacks_room(reply))
      throw backup::given_up{exit_code::failed,
                             to_string(settings_.at) + ": its memory is full (OOM); raise maxmemory on every node"};
    backup::require_done(settings_.at, reply);
  }
  return replies;
}

std::vector<resp_reply> import_target::ask_stores(std::initializer_list<std::string> words) {
  auto replies = ask({stores_.front().command(words)});
  cluster_connection::command_list commands;
  for (const auto& each : std::span{stores_}.subspan(1))
    commands.push_back(each.command(words));
  for (auto& each : ask(commands))
    replies.push_back(std::move(each));
  return replies;
}

std::string import_target::failure_in_words(const std::string& failure) const {
  const bool needs_level_3 = failure.find(phrases::changes_only_first + std::string{"16 MiB"}) != std::string::npos
      || (!limits_.has_newer_commands && failure.starts_with("APPEND"));
  const auto words = "the cluster has refused " + in_plain(failure, 600);
  if (failure.find(phrases::has_due_fields) != std::string::npos)
    return words
        + "; from Redis that needs feature level 4, so first run troupe upgrade finish. Have clients of Valkey do "
          "without it";
  if (!needs_level_3)
    return words + "; have the source's clients do without that form of the command";
  return limits_.has_newer_commands ? words : words + "; first run troupe upgrade finish, which allows 48 MiB";
}

std::optional<bool> import_target::is_still_following() {
  const auto timeout = std::min<duration>(settings_.timeout, std::chrono::seconds{3});
  const auto parts =
      call_past_logins(nodes_, {stores_.front().command({"STATE"})}, {}, timeout).replies.front().elements;
  return parts.size() < 5 ? std::nullopt : std::optional{parts[1].number != 0};
}

void import_target::read_state(const std::vector<resp_reply>& replies) {
  for (std::size_t i = 0; i < stores_.size(); ++i) {
    const auto& parts = replies.at(i).elements;
    if (parts.size() < 5)
      throw backup::given_up{exit_code::failed, to_string(settings_.at) + ": it is no node of Troupe"};
    auto& positions = stores_[i].positions = positions_in(parts[2].text);
    std::optional<source_position> unloaded;
    if (positions.size() == 1 && positions.begin()->second.offset < 0)
      unloaded = std::exchange(positions, {}).begin()->second;
    if (i == 0)
      state_ = {parts[0].number != 0, parts[1].number != 0, false, positions, {}, 0, unloaded};
    // A run that began since group 0 replied has a higher number.
    if (!state_.is_following && parts[1].number != 0 && parts[0].number <= replies.front().elements[0].number)
      state_.is_ending = true;
    if (!parts[3].text.empty())
      state_.failure = failure_in_words(parts[3].text);
    state_.keys += parts[4].number;
  }
  crossing_ = slot_crossing::stored_in(replies.front().elements[2].text);
}

void import_target::follow(const std::vector<source_master>& masters) {
  constexpr std::size_t most_masters = 256;
  if (masters.size() > most_masters)
    throw backup::given_up{exit_code::failed, "the source has over 256 masters; restore their RDB files instead"};
  if (masters.size() > 1 && !limits_.has_newer_commands)
    throw backup::given_up{exit_code::failed,
                           "an import of several masters needs feature level 3; first run troupe upgrade finish --at "
                               + to_string(settings_.at)};
  limits_.masters = masters.size();
  for (const auto& each : masters) {
    masters_.push_back({each.name(), {0}});
    for (unsigned shard = 0; shard + 1 < stores_.size(); ++shard)
      if (each.has_slots_in(shard))
        masters_.back().stores.push_back(shard + 1);
  }
}

std::vector<source_position> import_target::positions_of(std::size_t master) const {
  std::vector<source_position> all;
  for (const auto store : masters_[master].stores) {
    const auto found = stores_[store].positions.find(masters_[master].name);
    if (found == stores_[store].positions.end())
      return {};
    all.push_back(found->second);
  }
  return all;
}

// An earlier run may have finished since `state` was read. BEGIN alone would then delete what clients have written.
void import_target::begin() {
  if (state_.is_following)
    ask({stores_.front().command({"RESUME", std::to_string(run_++)})});
  const auto run = std::to_string(run_);
  settings_.flushes ? ask_stores({"BEGIN", run, "FLUSH"}) : ask_stores({"BEGIN", run});
  for (auto& each : stores_)
    each.positions.clear();
  crossing_ = {};
}

void import_target::note_unloaded(source_position source) {
  source.offset = -1;
  stores_.front().positions[masters_.front().name] = std::move(source);
  stores_.front().is_due = true;
  send_steps();
}

void import_target::resume() {
  read_state(ask_stores({"RESUME", std::to_string(run_)}));
}

void import_target::end() {
  ask_stores({"END", std::to_string(run_)});
}

void import_target::run_function_command(const std::vector<std::string>& command) {
  const cluster_connection::command_list transaction{
      {"MULTI"},
      stores_.front().command({"FUNCTION", std::to_string(run_), std::to_string(stores_.front().steps + 1)}),
      command,
      {"EXEC"}};
  auto replies = call_past_logins(nodes_, transaction, {}, settings_.timeout).replies;
  if (auto executed = std::move(replies.back().elements); executed.size() == 2)
    replies = std::move(executed);
  const auto failed =
      std::ranges::find_if(replies, [](const resp_reply& each) { return each.is_error() || each.is_lost(); });
  if (failed == replies.end())
    return;
  const auto& reply = *failed;
  if (reply.is_error("SUPERSEDED"))
    throw superseded{};
  if (is_word(command[1], "delete") && reply.text == phrases::unknown_library)
    return;
  if (reply.is_error("ERR"))
    throw must_begin_again{"the cluster has refused FUNCTION " + in_plain(command[1]) + ": " + in_plain(reply.text, 400)
                           + "; delete or change that library at the source"};
  backup::require_done(settings_.at, reply, "FUNCTION");
}

void import_target::load(import_step step) {
  for (const auto& each : step.functions) {
    run_function_command(each.words);
    stores_.front().is_due = true;
  }
  for (auto& each : step.on_keys)
    store_for(each.slot.value_or(0)).add(each.database, std::move(each.words));
  send_steps();
}

// A run resumes at the lowest position of the master's stores. The others skip what they have.
void import_target::apply(std::size_t master, import_step step, const source_position& position, bool is_for_all) {
  const auto& from = masters_[master];
  const auto lacks = [&from](target_store& store, const imported_command& command) {
    return store.positions[from.name].offset <= command.offset;
  };
  auto& root = stores_.front();
  root.is_due = is_for_all || !limits_.is_sharded || !step.functions.empty();
  for (const auto& each : step.functions)
    if (lacks(root, each))
      run_function_command(each.words);
  for (auto& each : step.on_keys) {
    if (!each.slot) {
      for (const auto store : from.stores)
        if (lacks(stores_[store], each))
          stores_[store].add(each.database, each.words);
    } else if (lacks(store_for(*each.slot), each)) {
      store_for(*each.slot).add(each.database, std::move(each.words));
    }
  }
  for (const auto number : from.stores) {
    auto& store = stores_[number];
    if (auto& known = store.positions[from.name];
        (store.is_due || is_for_all) && known != position && known.offset <= position.offset) {
      known = position;
      store.is_due = true;
    }
  }
  send_steps();
}

void import_target::send_steps() {
  cluster_connection::command_list commands;
  for (auto& each : stores_) {
    if (!std::exchange(each.is_due, false))
      continue;
    const auto positions = (&each == &stores_.front() ? crossing_.stored_line() : "") + text_of(each.positions);
    auto& step =
        commands.emplace_back(each.command({"APPLY", std::to_string(run_), std::to_string(++each.steps), positions}));
    for (auto& word : std::exchange(each.next, {}))
      step.push_back(std::move(word));
  }
  ask(commands);
}

} // namespace troupe::importing
