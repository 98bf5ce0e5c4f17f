/// \file
/// A sharded cluster of real processes.
#pragma once

#include "app/protocol/slots.hpp"
#include "tests/server/process/growing_cluster.hpp"

#include <nlohmann/json.hpp>

namespace troupe::sharded_tests {

using words = std::vector<std::string>;

inline constexpr std::chrono::seconds patience_for_moves{600};

/// Returns a reply as text. An array is `[a b]`, and null is `nil`.
inline std::string shown(const resp_reply& reply) {
  if (reply.what == resp_reply::kind::null)
    return "nil";
  if (reply.what == resp_reply::kind::integer)
    return std::to_string(reply.number);
  if (reply.what != resp_reply::kind::array)
    return reply.text;
  std::string all;
  for (const auto& each : reply.elements)
    all += (all.empty() ? "" : " ") + shown(each);
  return '[' + all + ']';
}

/// A connection whose replies are text.
struct text_client {
  explicit text_client(const endpoint& at) : connection{resp_client::connect(at, std::chrono::seconds{5})} {}
  std::string operator()(const words& command) { return shown(connection.call(command, fault_patience)); }

  resp_client connection;
};

/// Returns a node's TROUPE STATUS. A node that is late with it is asked again.
inline nlohmann::json status_at(const endpoint& at) {
  std::string text;
  nlohmann::json status;
  const auto has_shards = [&] {
    text = text_client{at}({"TROUPE", "STATUS"});
    status = nlohmann::json::parse(text, nullptr, false);
    return status.contains("shards");
  };
  REQUIRE_MESSAGE(comes_true(has_shards), text);
  return status;
}

/// Runs a tool until it ends with `code` and prints `text`. An election or a silent node may have it refused at first.
inline program_end await_tool_end(const endpoint& at, words command, int code, const std::string& text = {}) {
  command.insert(command.end(), {"--at", to_string(at)});
  program_end last;
  const auto ends_so = [&] {
    last = run_to_end(command, patience_for_moves);
    return last.end.words() == "exit code " + std::to_string(code) && has(last.out + last.err, text);
  };
  REQUIRE_MESSAGE(comes_true(ends_so), last.end.words(), last.out, last.err);
  return last;
}

struct sharded_nodes : growing_cluster {
  explicit sharded_nodes(std::uint64_t founders = 3, words flags = {})
      : growing_cluster{founders, with_shards(std::move(flags))} {
    await_all(1);
  }

  // These may wait for hundreds of moves.
  program_end tool(std::uint64_t at, words command) {
    command.insert(command.end(), {"--at", to_string(node(at).client)});
    return run_to_end(command, patience_for_moves);
  }
  void await_all(std::uint64_t at) { require_end(tool(at, {"status", "--wait", "--timeout", "500s"}), 0); }
  program_end await_end(std::uint64_t at, words command, int code, const std::string& text = {}) {
    return await_tool_end(node(at).client, std::move(command), code, text);
  }

  [[nodiscard]] text_client client(std::uint64_t at) { return text_client{node(at).client}; }
  [[nodiscard]] nlohmann::json shards(std::uint64_t at) { return status_at(node(at).client).at("shards"); }

  void await_moves(std::uint64_t at) {
    const auto have_ended = [&] {
      const auto now = shards(at);
      return !now.at("groups").empty() && now.at("to_move") == 0;
    };
    REQUIRE_MESSAGE(comes_true(have_ended, patience_for_moves), shards(at).dump(), log_tails());
  }

  /// Moves the shard of `key` to each of the founders' first three groups in turn.
  void move_around(const std::string& key) {
    for (const auto* group : {"1", "2", "3"})
      require_end(tool(1, {"shard", "move", std::to_string(shard_of(slot_of(key))), group}), 0, "done");
  }

  /// Writes `key:0` and so on. Each key's value is its name.
  void fill(int keys) {
    std::vector<words> commands;
    commands.reserve(static_cast<std::size_t>(keys));
    for (int i = 0; i < keys; ++i)
      commands.push_back({"SET", "key:" + std::to_string(i), "key:" + std::to_string(i)});
    const auto is_written = [&] {
      return std::ranges::all_of(client(1).connection.call_all(commands, fault_patience), &resp_reply::is_ok);
    };
    REQUIRE_MESSAGE(comes_true(is_written), log_tails()); // A short client deadline may pass on a busy machine.
  }

private:
  static words with_shards(words flags) {
    flags.emplace_back("--sharded");
    return flags;
  }
};

inline void check_filled(const endpoint& at, int keys) {
  std::vector<words> commands;
  commands.reserve(static_cast<std::size_t>(keys));
  for (int i = 0; i < keys; ++i)
    commands.push_back({"GET", "key:" + std::to_string(i)});
  const auto replies = text_client{at}.connection.call_all(commands, fault_patience);
  for (std::size_t i = 0; i < commands.size(); ++i)
    REQUIRE(shown(replies[i]) == commands[i][1]);
}

} // namespace troupe::sharded_tests
