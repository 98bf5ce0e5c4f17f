/// \file
/// How long the commands of one client take, for INFO, SLOWLOG and LATENCY.
#pragma once

#include "app/node/node_records.hpp"
#include "app/node/session.hpp"

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::resp {

/// Notes a client's commands when they are taken and when they are answered. It reads no clock: `node_records::present`
/// is good enough for all commands that come together.
class command_watch {
public:
  /// What is known of a command until it is answered.
  struct mark {
    instant taken_at;
    std::uint32_t text_at = 0;
    std::uint32_t text_bytes = 0;
    std::uint16_t command = 0; ///< See `number_of`.
    bool is_cut = false;       ///< The text is what SLOWLOG shows, not what the client has sent.
  };

  /// A command as it came.
  struct taken_command {
    std::size_t number = 0;                      ///< See `number_of`.
    std::span<const std::string_view> arguments; ///< At least its name.
    std::string_view text;                       ///< The RESP array that the client sent; empty if it sent none.
  };

  explicit command_watch(node_records& records) : records_{&records} {}

  /// A command was taken; `oldest` is the mark of the first one that is not answered yet, if any.
  [[nodiscard]] mark take(const taken_command& one, const mark* oldest);
  /// It was answered.
  void answered(const mark& of, std::string_view reply, const session& client, const surroundings& around);
  /// All are.
  void all_answered();

  /// A command that the node answered at once.
  void answered_at_once(const taken_command& one, std::string_view reply, const session& client,
                        const surroundings& around);

private:
  [[nodiscard]] std::vector<std::string> shown(const mark& of) const;
  void note_slow(std::vector<std::string> arguments, std::int64_t microseconds, const session& client,
                 const surroundings& around);

  node_records* records_;
  /// The commands that were taken, in their order, each as a RESP array. Nearly every command passes here, and few are
  /// looked at: they are copied as they came, and read again if they were slow.
  std::string texts_;
  std::uint32_t texts_begin_ = 0; ///< What `text_at` of the first one in it is.
};

/// `arguments` without secrets: those of AUTH, HELLO, CONFIG SET and ACL become `(redacted)`.
[[nodiscard]] std::vector<std::string_view> without_secrets(std::span<const std::string_view> arguments);

} // namespace troupe::resp
