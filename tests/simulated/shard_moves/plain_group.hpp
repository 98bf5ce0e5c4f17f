/// \file
/// A data group with one shard, without Raft or actors. The test sends the steps of a move.
#pragma once

#include "actors/shards/group/host.hpp"

#include <functional>
#include <memory>
#include <string>

namespace troupe::sharding::plain {

/// Appends each command to its text, and answers with its time. Setting that back takes two calls.
struct timed_text final : state_machine {
  std::size_t apply(std::span<const command> commands, answer_list& answers) override {
    text += commands.front().content;
    answers.add(std::to_string(commands.front().leader_time - offset));
    return 1;
  }
  void query(std::string_view /*content*/, answer_list& answers) override { answers.add(text); }
  std::unique_ptr<state_view> save() override { return view_of(encoded()); }
  void load(chunk_source& chunks) override {
    const auto bytes = read_all(chunks);
    number_reader in{bytes};
    in.take(offset, calls);
    text = in.rest();
  }
  [[nodiscard]] std::optional<std::uint64_t> state_hash() const override { return crc32c(encoded()); }
  [[nodiscard]] std::optional<std::int64_t> time_offset() const override { return offset; }
  void set_time_back(const command& /*at*/, std::int64_t to) override { offset = ++calls % 2 == 0 ? to : offset; }
  std::unique_ptr<state_machine> fork() override { return std::make_unique<timed_text>(*this); }
  evaluation evaluate(const command& /*request*/, const evaluation_limits& /*limits*/) override { return {"!"}; }

  [[nodiscard]] std::string encoded() const {
    std::string bytes;
    put_numbers(bytes, offset, calls);
    return bytes + text;
  }

  std::string text;
  std::int64_t offset = 0;
  std::uint64_t calls = 0;
};

struct timed_texts final : shard_factory {
  std::shared_ptr<state_machine> make(shard_id /*shard*/) override { return std::make_shared<timed_text>(); }
  [[nodiscard]] bool needs_evaluation(std::string_view content) const override { return content == "?"; }
};

struct group {
  /// Returns the group's next entry.
  std::string entry(const operation_header& header, std::string_view content) {
    std::string bytes;
    ++entries;
    put_entry_header(bytes, header, {peer_id{1}, 1, entries, entries});
    return bytes += content;
  }
  std::string apply(const operation_header& header, std::string_view content) {
    const auto bytes = entry(header, content);
    const command one{log_index{entries}, {}, log_time, bytes};
    answer_list answers;
    static_cast<void>(machine->apply({&one, 1}, answers));
    return answers.bytes.substr(1);
  }
  /// Returns the shard's time; nothing if the group does not serve it.
  std::string write(std::string_view content, feature_level level = highest_feature_level) {
    return apply({operation_kind::client, 0, shard().served_epoch(), level}, content);
  }
  void step(operation_kind kind, const move_step& asked) {
    std::string content;
    put_step(content, asked);
    apply({kind}, content);
  }
  /// Returns the answer to `read_part`.
  [[nodiscard]] std::string read_part(const move_step& asked) const {
    std::string query;
    put_query_header(query, {operation_kind::read_part});
    put_step(query, asked);
    answer_list answers;
    machine->query(query, answers);
    return answers.bytes.substr(1);
  }
  /// Returns another replica, which has loaded a snapshot.
  [[nodiscard]] group replica() const {
    group other;
    other.machine->load(*view_of(read_all(*machine->save())));
    other.entries = entries;
    other.log_time = log_time;
    return other;
  }
  [[nodiscard]] const hosted_shard& shard() const { return machine->shards().front(); }
  [[nodiscard]] const std::string& text() const { return dynamic_cast<timed_text&>(*shard().machine()).text; }

  std::shared_ptr<host> machine =
      std::make_shared<host>(host::parts{1, {std::make_shared<timed_texts>()}, peer_id{1}, 1});
  std::uint64_t entries = 0;
  std::int64_t log_time = 0;
};

/// Is called ahead of each step of a move. It returns false to end the move there.
using step_hook = std::function<bool(group&, operation_kind, const move_step&)>;

/// Returns whether the shard was activated at `to`.
inline bool move_shard(group& from, group& to, std::uint64_t move, const step_hook& before = {}) {
  const auto step = [&](group& at, operation_kind kind, const move_step& asked) {
    if (before && !before(at, kind, asked))
      return false;
    at.step(kind, asked);
    return true;
  };
  std::uint64_t part = 0;
  const auto copy_part = [&](part_kind& kind) {
    const auto answer = from.read_part({move, move, part});
    const auto read = read_report(answer).value();
    kind = read.kind;
    return step(to, operation_kind::add_part, {move, move, part++, read.kind, 0, 0, 0, read.bytes});
  };
  if (!step(from, operation_kind::begin_export, {move, move}))
    return false;
  auto kind = part_kind::view;
  while (kind != part_kind::commands)
    if (!copy_part(kind))
      return false;
  if (!step(from, operation_kind::freeze, {move}) || !copy_part(kind))
    return false;
  const auto frozen = from.shard().report();
  return step(to, operation_kind::seal, {.move = move, .count = frozen.count, .hash = frozen.hash})
      && to.shard().report().phase == move_phase::sealed && step(from, operation_kind::release, {move})
      && step(to, operation_kind::activate, {.move = move, .epoch = frozen.epoch});
}

/// Returns a group that has received the shard in move 1.
inline group first_owner() {
  group first;
  first.step(operation_kind::activate, {.move = 1, .epoch = 1});
  return first;
}

} // namespace troupe::sharding::plain
