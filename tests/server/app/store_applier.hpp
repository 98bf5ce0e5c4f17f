/// \file
/// A store behind an applier. The test gives the applier its turns, and plays the system's memory.
#pragma once

#include "actors/applier/applier_core.hpp"
#include "app/store/execute.hpp"
#include "app/store/store.hpp"
#include "messages/feature_level.hpp"
#include "messages/single_entry.hpp"

#include <doctest/doctest.h>

#include <memory>
#include <string>
#include <vector>

namespace troupe::testing {

struct store_applier {
  using words = std::vector<std::string>;

  static std::string call_of(const words& arguments) {
    std::string entry{static_cast<char>(kv::opcode::call)};
    commands::append_call(entry, {}, std::vector<std::string_view>{arguments.begin(), arguments.end()});
    return entry;
  }

  /// Returns `command`, followed by the numbers below `count`. `before` precedes each of them, unless it is empty.
  static words with_numbers(words command, int count, const std::string& before = {}) {
    for (int number = 0; number < count; ++number) {
      if (!before.empty())
        command.push_back(before);
      command.push_back(std::to_string(number));
    }
    return command;
  }

  /// Works until the applier yields or waits.
  void step(auto event) {
    for (auto out = core.step(std::move(event), {});; out = core.step(work_on{}, {})) {
      REQUIRE(out.failure.empty());
      has_yielded = has_yielded || out.yields;
      outputs.push_back(std::move(out));
      if (!core.has_work())
        return;
    }
  }
  /// Gives the applier another turn, if it has yielded. Returns whether it had.
  bool turn() {
    if (!std::exchange(has_yielded, false))
      return false;
    step(apply_due{});
    return true;
  }
  /// Returns how many turns the applier needed to finish.
  int finish() {
    int turns = 0;
    while (turn())
      ++turns;
    return turns;
  }
  void apply(const words& command) {
    const auto block = single_entry(entry_kind::command, call_of(command));
    last = last.next();
    step(apply_entries{{entry_batch::stamp(block, term_number{1}, last, 0)}, {}});
    turn();
    REQUIRE(store->last_index() == last.value());
  }

  std::uint64_t spare_bytes = std::uint64_t{1} << 40;
  std::shared_ptr<kv::store> store = std::make_shared<kv::store>(
      kv::store_listeners{.notify = {}, .memory_before = [this](shortage) { return spare_bytes; }});
  applier_core core{peer_id{1}, {}, store, 10, highest_feature_level};
  std::vector<applier_output> outputs;
  bool has_yielded = false;
  log_index last;
};

} // namespace troupe::testing
