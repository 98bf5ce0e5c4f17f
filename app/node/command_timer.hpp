/// \file
/// Times the commands of one client, for INFO, SLOWLOG and LATENCY.
#pragma once

#include "app/node/node_state.hpp"

#include <cstdint>
#include <string>
#include <string_view>

namespace troupe::resp {

/// A command as its client sent it.
struct client_request {
  const commands::command& row;
  command_words arguments;
  std::string_view text = {}; ///< The RESP array on the wire; empty if the command was inline.
};

/// Reads no clock: `node_state::now` is exact enough for all commands that arrive together.
class command_timer {
public:
  /// What is kept of a command until its reply.
  struct mark {
    instant started_at;
    std::uint32_t text_at = 0;
    std::uint32_t text_bytes = 0;
    std::uint16_t command = 0; ///< The row's number.
    bool is_cut = false;       ///< The text is what SLOWLOG shows, not what the client sent.
  };

  /// Both must outlive the timer.
  command_timer(node_state& node, const client_state& client) : node_{node}, client_{client} {}

  /// `oldest` is the mark of the first command that has no reply yet, if there is one.
  [[nodiscard]] mark start(const client_request& request, const mark* oldest);
  void finish(const mark& started, std::string_view reply);
  /// Drops the texts of all commands. Each must be finished.
  void clear();

  /// Counts a command that got its reply at once.
  void count(const client_request& request, std::string_view reply);

private:
  [[nodiscard]] std::string text_of(const mark& of) const;
  void count(std::size_t command, std::int64_t microseconds, std::string_view reply);
  void log_slow(std::string text, bool is_cut, std::int64_t microseconds);

  node_state& node_;
  const client_state& client_;
  /// The started commands in their order, each as a RESP array. Nearly every command passes here and few are slow, so
  /// they are copied as they came and parsed again when needed.
  std::string texts_;
  std::uint32_t texts_begin_ = 0; ///< The `text_at` of the first one.
};

} // namespace troupe::resp
