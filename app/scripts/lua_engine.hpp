/// \file
/// Executes the commands that need Lua, for a store whose node leads.
#pragma once

#include "app/commands/table.hpp"
#include "app/store/effects.hpp"
#include "app/store/script_switch.hpp"

#include <functional>
#include <memory>

namespace troupe::scripts {

/// What an engine has of its node. All of it may be left out.
struct engine_options {
  std::shared_ptr<commands::script_switch> running = {};          ///< SCRIPT KILL comes through it.
  std::function<void(int level, std::string_view text)> log = {}; ///< Receives `redis.log`.
  std::function<instant()> clock = [] { return std::chrono::steady_clock::now(); };
  bool is_sharded = false; ///< A script may then use only the keys of its attachment's slot.
};

/// `table` has all commands, those of the node too, and must outlive the engine. One thread at a time may use it.
[[nodiscard]] std::shared_ptr<commands::script_engine> make_lua_engine(const commands::command_table& table,
                                                                       engine_options options = {});

} // namespace troupe::scripts
