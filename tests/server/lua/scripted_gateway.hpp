/// \file
/// A server whose scripts run at another node, so that it learns of them only from their effects.
#pragma once

#include "app/scripts/lua_engine.hpp"
#include "tests/server/app/fake_gateway.hpp"

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

namespace troupe::resp {

class scripted_gateway : public fake_gateway {
public:
  explicit scripted_gateway(feature_level level = highest_feature_level) : fake_gateway{{}, level} {}

  /// Returns all that the client receives until nothing is under way.
  std::string run(std::uint64_t client, std::string_view commands) {
    says(client, std::string{commands} + "\r\n");
    for (turn_ends(); answered < last_batch; turn_ends()) {
      evaluate(++answered);
      answers(answered);
    }
    return hears(client);
  }

  /// Replaces a batch's request by its effects. Only the first entry may be one.
  void evaluate(std::uint64_t number) {
    auto& block = batches.at(number).block;
    const auto content = (*entry_iterator{block.payload.view(), {}}).content;
    const bool is_for_shard = lists.contains(number);
    if (!(is_for_shard ? factory->needs_evaluation(content) : store.needs_evaluation(content)))
      return;
    const auto id = is_for_shard ? lists.at(number).front().shard : shard_id{};
    const std::shared_ptr<state_machine> leader = is_for_shard
        ? kv::make_shard_factory({{}, [this]() -> commands::script_engine& { return *engine_; }})->make(id)
        : std::make_shared<kv::store>(kv::store_listeners{{}, false, engine_});
    leader->load(*(is_for_shard ? shard(id) : store).save());
    const command request{log_index{number * 1'000'000}, term_number{1}, 0, content, core.node().level};
    entry_block_builder effects;
    effects.add(entry_kind::command, leader->evaluate(request, {std::chrono::seconds{20}, 40 << 20}).content);
    block = effects.take();
  }

private:
  std::shared_ptr<commands::script_engine> engine_ =
      scripts::make_lua_engine(core.node().table, {.is_sharded = sharded_mode::is_on});
};

} // namespace troupe::resp
