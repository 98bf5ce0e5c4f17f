/// \file
/// Which keys entries have changed, and which client wrote them: what a node needs to tell clients that cache.
#pragma once

#include "app/store/waiting_calls.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::commands {

/// The command that an entry comes from.
struct author {
  node_start home;
  std::uint64_t client = 0;
  std::uint64_t command = 0; ///< The client's own number of it: each has a greater one than the one before.
  bool operator==(const author&) const = default;
};

/// The code of an entry that begins with its author: then come four numbers, and then the content of the entry, whose
/// code is another one. Only clients that cache write such entries, and only once all members know them.
inline constexpr char code_of_signed = 31;
inline constexpr std::size_t author_bytes = 1 + 4 * 8;

void append_author(std::string& out, const author& who);

/// Who wrote the entry; nothing if it does not say. If it does, `content` is left without that.
[[nodiscard]] std::optional<author> author_in(std::string_view& content);
[[nodiscard]] inline std::optional<author> take_author(std::string_view& content) {
  return content.empty() || content.front() != code_of_signed ? std::nullopt : author_in(content);
}

/// The changes that some entries have made, in their order.
struct key_changes {
  /// What one entry did, or the keys that expired before it.
  struct step {
    std::uint64_t entry = 0;
    std::optional<author> by;
    std::size_t keys = 0;  ///< How many of `keys` are its own: those behind the ones of the steps before.
    bool is_whole = false; ///< It changed whole databases, too.
  };
  std::vector<std::string> keys; ///< Whatever database they are in.
  std::vector<step> steps;
};

} // namespace troupe::commands
