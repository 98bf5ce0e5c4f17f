/// \file
/// A gateway and a peer without sockets and Raft: conversations over one book of batches and one store.
#pragma once

#include "app/store/store.hpp"
#include "app/connection/conversation.hpp"
#include "troupe/entry.hpp"

#include <map>
#include <memory>
#include <string>
#include <vector>

namespace troupe::resp {

/// Carries out operations `from` .. `from + count - 1` of a batch.
inline std::shared_ptr<const answer_list> carried_out(const request_batcher::submission& batch, kv::store& store,
                                                      std::uint32_t from = 0, std::uint32_t count = 0xffffffff) {
  auto answers = std::make_shared<answer_list>();
  std::uint32_t at = 0;
  for (auto entry = entry_iterator{batch.block.payload.view(), log_index{1}}; at < batch.block.count; ++entry, ++at) {
    if (at < from || at - from >= count)
      continue;
    if (batch.what == operation::query) {
      store.query((*entry).content, *answers);
    } else {
      const auto one = command{log_index{batch.number * 1'000'000 + at}, term_number{1}, 0, 0, (*entry).content};
      answer_list own; // A store applies nothing while its list is full.
      (void)store.apply({&one, 1}, own);
      answers->add(own.bytes);
    }
  }
  return answers;
}

class fake_node final : public surroundings {
public:
  struct client {
    explicit client(fake_node& node, std::uint64_t id)
        : core{{id, "127.0.0.1:9", "127.0.0.1:7001", instant{}}, node.limits, node.book, node} {}
    conversation core;
    output out;
  };

  instant now() const override { return instant{} + std::chrono::seconds{7}; }
  bool are_all_new = true;
  bool knows_all_commands() const override { return are_all_new; }
  std::int64_t unix_time() const override {
    return std::chrono::duration_cast<std::chrono::milliseconds>(now().time_since_epoch()).count();
  }
  node_records& records() override { return known; }
  std::string client_list(const client_filter& which) const override {
    auto text = std::string{};
    for (const auto& [id, one] : clients)
      if (which.fits({id, "127.0.0.1:9", "127.0.0.1:7001"}))
        text += one->core.description();
    return text;
  }
  std::size_t end_clients(const client_filter&, std::uint64_t) override { return 0; }
  bool unblock(std::uint64_t, bool) override { return false; }
  void pause_changed() override {}
  void tell_monitors(std::string_view) override {}

  std::uint64_t connect() {
    ++last_client;
    clients.emplace(last_client, std::make_unique<client>(*this, last_client));
    return last_client;
  }

  void tell(std::uint64_t id, std::string_view bytes) {
    auto& one = *clients.at(id);
    one.core.hear(bytes, one.out);
  }

  /// What a client has been told since the last call; it takes it all.
  std::string hears(std::uint64_t id) {
    auto& one = *clients.at(id);
    auto text = std::string{};
    while (!one.out.empty()) {
      auto bytes = std::move(one.out);
      one.out.clear();
      text.append(bytes.begin(), bytes.end());
      one.core.taken(bytes.size(), one.out);
    }
    return text;
  }

  /// Submits what may be submitted; the peer has it, but has not said so.
  void submit() {
    for (const auto what : {operation::command, operation::query})
      if (auto next = book.next(what))
        batches.emplace(next->number, std::move(*next));
  }

  /// Carries out operations `from` .. `from + count - 1` of a batch and answers them.
  void answer(std::uint64_t number, std::uint32_t from = 0, std::uint32_t count = 0xffffffff) {
    const auto answers = carried_out(batches.at(number), store, from, count);
    book.answered({number, from, answers}, [&](const request_batcher::delivery& part) {
      if (const auto found = clients.find(part.run.client); found != clients.end())
        found->second->core.hear_answers(part, found->second->out);
    });
  }

  void refuse(std::uint64_t number, refusal why, std::uint32_t from = 0) {
    book.refused({number, from, why}, [&](const operation_run& run) {
      if (const auto found = clients.find(run.client); found != clients.end())
        found->second->core.hear_refusal(run, why, found->second->out);
    });
  }

  /// Tells the node's status to whoever asked for it.
  void tell_status() {
    for (auto& [id, one] : clients)
      if (one->core.wants_status())
        one->core.hear_status(status, one->out);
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

  client_limits limits;
  gather_limits gather;
  request_batcher book{gather};
  kv::store store;
  node_status status;
  std::map<std::uint64_t, request_batcher::submission> batches;
  std::map<std::uint64_t, std::unique_ptr<client>> clients;
  std::uint64_t last_client = 0;
  node_records known;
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
