/// \file
/// What one client may take up. Every bound but two is an option of the program.
#pragma once

#include <chrono>
#include <cstddef>

namespace troupe::resp {

/// Bounds of one client connection. A request that exceeds one of the first four gets Redis's protocol error and ends
/// its connection; the other ones stop reading from it, and at last end it. No other client notices.
struct client_limits {
  /// Arguments of one command, its name included.
  std::size_t arguments = std::size_t{1} << 20;
  /// One argument. Redis takes 512 MiB; here a value also stands in the log's window and on its way to each follower.
  std::size_t argument_bytes = std::size_t{32} << 20;
  /// All arguments of one command. Encoded, it must stay below `bounds::proposal_bytes` of the peer.
  std::size_t command_bytes = std::size_t{36} << 20;
  /// An inline command, or a line that announces a size.
  std::size_t inline_bytes = std::size_t{64} << 10;
  /// Commands read and not yet answered; with more of them the client is not read from.
  std::size_t pipeline = 4096;
  /// While commands wait for earlier ones, this much more is read before the client is left alone: a short wait then
  /// costs no system call. Not an option of the program; the simulator draws it small.
  std::size_t read_ahead_bytes = std::size_t{64} << 10;
  /// Replies that the client has not taken yet; beyond it its next commands wait until it reads. Also what the values may come to
  /// that it has asked for and not been given yet, judged by the last ones; beyond it, its next read waits for them.
  std::size_t output_pause_bytes = std::size_t{1} << 20;
  /// Beyond it the client is taken for one that never reads, and its connection ends.
  std::size_t output_bytes = std::size_t{128} << 20;
  /// A longer argument of a write goes through the log in pieces of at most this size. Not an option of the program.
  std::size_t piece_bytes = std::size_t{1} << 20;
  /// Bytes a second at which it does so while other clients ask.
  std::size_t upload_rate = std::size_t{32} << 20;
  /// Bytes a second at which such an argument is read from its client, and such a value is sent, while others ask.
  std::size_t transfer_rate = std::size_t{256} << 20;
};

/// Bounds of all clients of a node together.
struct gateway_limits {
  /// Replies that they have not taken yet; beyond it the connection that has most of them ends.
  std::size_t output_bytes = std::size_t{1} << 30;
  /// Commands that are not whole yet, or wait for earlier ones; beyond it the connection that holds most is told `BUSY`
  /// and ends. The memory for them stays below twice this; what a connection is read with comes on top, 1 KiB, or up to
  /// 64 KiB once it has sent much at a time.
  std::size_t input_bytes = std::size_t{256} << 20;
};

/// Limits of a command that the node executes itself, on the event loop. Its reply may add the command's own size.
inline constexpr std::size_t most_node_arguments = 16'384;
inline constexpr std::size_t most_node_reply_bytes = std::size_t{16} << 20;
/// Of a client's name, and of its library's name and version.
inline constexpr std::size_t most_name_bytes = 4096;

/// The default of `server_limits::batch_wait` in the program and in the simulator.
inline constexpr std::chrono::milliseconds usual_batch_wait{2};

} // namespace troupe::resp
