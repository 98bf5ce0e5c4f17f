/// \file
/// The frames between a handle from `connect` and a host. Both ends use this class. See docs/internals/wire-format.md.
#pragma once

#include "actors/link/frame.hpp"

#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe {

inline constexpr std::uint64_t client_protocol_version = 1;

/// The handle's first frame. A host ignores bytes behind these fields, so later releases can add some.
struct client_hello {
  std::uint64_t version = client_protocol_version;
  std::string_view cluster = {};
};

[[nodiscard]] std::string encode(const client_hello& hello);
/// The result points into `bytes`.
[[nodiscard]] std::optional<client_hello> decode_client_hello(std::string_view bytes);

/// Cuts long messages into pieces, and joins them again. So no turn of the loop encrypts more than a few pieces.
class client_channel {
public:
  static constexpr std::size_t most_hello_bytes = 1024;
  static constexpr std::size_t piece_bytes = std::size_t{128} << 10;

  /// A whole `client_message`, or a frame of another type.
  struct item {
    link_frame type = link_frame::client_message;
    std::string bytes;
  };

  /// Allows longer frames than a hello, and messages of up to so many bytes.
  void allow_messages(std::size_t most_bytes);

  /// The bytes must stay until `next` has returned nothing. After a fault, the channel takes no more.
  void feed(std::string_view bytes) { parser_.feed(fault_.empty() ? bytes : std::string_view{}); }
  [[nodiscard]] std::optional<item> next();
  /// Returns why the bytes are not this protocol's. Empty if they are.
  [[nodiscard]] std::string_view fault() const { return fault_; }
  /// Returns whether a part of a frame or message has arrived.
  [[nodiscard]] bool is_within_message() const { return !joined_.empty() || parser_.missing() > 0; }
  [[nodiscard]] std::size_t joined_bytes() const { return joined_.size(); }

  void send(link_frame type, std::string bytes);
  /// Drops all that waits in either direction.
  void clear();
  /// Appends waiting frames to a socket's output, which has `unsent` bytes already. It leaves a long backlog here.
  void fill(std::vector<char>& output, std::size_t unsent);
  /// Returns the memory of the frames that wait.
  [[nodiscard]] std::size_t queued_bytes() const { return queued_bytes_; }

private:
  frame_parser parser_{most_hello_bytes};
  std::size_t most_message_bytes_ = 0;
  std::string joined_;
  std::string_view fault_;
  std::deque<item> queue_;
  std::size_t front_sent_ = 0;
  std::size_t queued_bytes_ = 0;
};

} // namespace troupe
