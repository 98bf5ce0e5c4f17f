/// \file
/// A gateway and a peer without sockets and Raft: connections over one batcher and one store.
#pragma once

#include "app/store/store.hpp"
#include "app/connection/connection.hpp"
#include "app/connection/dispatch.hpp"
#include "troupe/entry.hpp"

#include <algorithm>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

namespace troupe::resp {

/// Carries out operations `from` .. `from + count - 1` of a batch. `store_at(i)` returns the store of operation `i`.
inline std::shared_ptr<const answer_list> carried_out(const request_batcher::submission& batch,
                                                      const std::function<state_machine&(std::uint32_t)>& store_at,
                                                      std::uint32_t from, std::uint32_t count, feature_level level,
                                                      std::int64_t log_time = 0) {
  auto answers = std::make_shared<answer_list>();
  std::uint32_t at = 0;
  for (auto entry = entry_iterator{batch.block.payload.view(), log_index{1}}; at < batch.block.count; ++entry, ++at) {
    if (at < from || at - from >= count)
      continue;
    if (batch.what == operation::query) {
      store_at(at).query((*entry).content, *answers);
    } else {
      const auto one =
          command{log_index{batch.number * 1'000'000 + at}, term_number{1}, log_time, (*entry).content, level};
      answer_list own; // A store applies nothing while its list is full.
      (void)store_at(at).apply({&one, 1}, own);
      answers->add(own.bytes);
    }
  }
  return answers;
}

inline std::shared_ptr<const answer_list> carried_out(const request_batcher::submission& batch, kv::store& store,
                                                      std::uint32_t from = 0, std::uint32_t count = 0xffffffff,
                                                      feature_level level = highest_feature_level) {
  return carried_out(batch, [&](std::uint32_t) -> state_machine& { return store; }, from, count, level);
}

class fake_node {
public:
  struct client {
    client(fake_node& node, std::uint64_t id)
        : core{{id, "127.0.0.1:9", "127.0.0.1:7001", instant{}}, node.known, node.limits, node.book} {}

    /// Drops the actions that concern others, and notes whether the status or a feature level is wanted.
    void take_actions() {
      for (; core.has_actions(); core.resume())
        for (const auto& each : core.take_actions()) {
          wants_status = wants_status || std::holds_alternative<client_action::fetch_status>(each);
          wants_level = wants_level || std::holds_alternative<client_action::raise_level>(each);
        }
    }

    connection core;
    bool wants_status = false;
    bool wants_level = false;
  };

  explicit fake_node(const commands::command_table& table = all_commands()) : known{table} {
    known.level = highest_feature_level;
    known.now = instant{} + std::chrono::seconds{7};
    known.unix_microseconds = 7'000'000;
  }

  std::uint64_t connect() {
    ++last_client;
    clients.emplace(last_client, std::make_unique<client>(*this, last_client));
    return last_client;
  }

  void tell(std::uint64_t id, std::string_view bytes) {
    auto& one = *clients.at(id);
    one.core.receive(bytes);
    one.take_actions();
  }

  /// What a client has been told since the last call; it takes it all.
  std::string hears(std::uint64_t id) {
    auto& one = *clients.at(id);
    auto text = std::string{};
    for (std::vector<char> wire; one.core.output().hand_over(wire); wire.clear()) {
      text.append(wire.begin(), wire.end());
      one.core.written(wire.size());
      one.take_actions();
    }
    return text;
  }

  /// Submits what may be submitted; the peer has it, but has not said so.
  void submit() {
    book.take(known.now, [this](auto next) {
      if constexpr (requires { next.number; })
        batches.emplace(next.number, std::move(next));
    });
  }

  /// Passes the outcomes that a message of the peer brings to their clients.
  void receive(const auto& message) {
    std::vector<client*> receivers;
    book.receive(message, [&](const operation_outcome& ended) {
      if (const auto found = clients.find(ended.tag.client); found != clients.end())
        receivers.emplace_back(found->second.get())->core.receive(ended);
    });
    for (auto* each : receivers) {
      each->core.resume();
      each->take_actions();
    }
  }

  void accept(std::uint64_t number) { receive(submission_accepted{number}); }
  /// Carries out operations `from` .. `from + count - 1` of a batch and answers them.
  void answer(std::uint64_t number, std::uint32_t from = 0, std::uint32_t count = 0xffffffff) {
    const auto level = std::max(known.level, 1U);
    receive(submission_answered{number, from, carried_out(batches.at(number), store, from, count, level)});
  }
  void refuse(std::uint64_t number, refusal why, std::uint32_t from = 0) {
    receive(submission_refused{number, from, why});
  }

  /// Tells the node's status to whoever asked for it.
  void tell_status() {
    for (auto& [id, one] : clients)
      while (std::exchange(one->wants_status, false)) {
        one->core.notify(pending_command::status_received{&status});
        one->take_actions();
      }
  }

  /// Submits and answers until nothing is left to do.
  void settle() {
    for (;;) {
      tell_status();
      submit();
      if (batches.empty())
        return;
      while (!batches.empty()) {
        answer(batches.begin()->first);
        batches.erase(batches.begin());
      }
    }
  }

  /// Says something and hears all of the answer.
  std::string ask(std::uint64_t id, std::string_view bytes) {
    tell(id, bytes);
    auto text = hears(id);
    settle();
    return text + hears(id);
  }

  node_state known;
  client_limits limits;
  gather_limits gather;
  submissions book{gather};
  kv::store store;
  node_status status;
  std::map<std::uint64_t, request_batcher::submission> batches;
  std::map<std::uint64_t, std::unique_ptr<client>> clients;
  std::uint64_t last_client = 0;
};

using words = std::vector<std::string>;

/// The batches under way, as words: `command 3` is one of three commands.
inline words under_way(const fake_node& node) {
  auto all = words{};
  for (const auto& [number, batch] : node.batches)
    all.push_back((batch.what == operation::command ? "command " : "query ") + std::to_string(batch.block.count));
  return all;
}

} // namespace troupe::resp
