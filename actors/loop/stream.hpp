/// \file
/// A connected socket on the event loop, and who hears of it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

namespace troupe {

class sockets;
class stream;

/// Hears of its sockets, on the loop's thread. Any of its streams may be closed, and others opened, while it hears.
class stream_owner {
public:
  /// Somebody has connected to a listening socket.
  virtual void hear_connection(stream& from) = 0;
  /// `bytes` are valid until this returns.
  virtual void hear_bytes(stream& from, std::string_view bytes) = 0;
  /// The kernel has taken `bytes` of the output.
  virtual void hear_sent(stream& to, std::size_t bytes) = 0;
  /// The other end says no more, and may still listen.
  virtual void hear_end_of_input(stream& from) = 0;
  /// The connection has failed, or could not be made. The stream is closed already.
  virtual void hear_end(stream& of) = 0;

protected:
  ~stream_owner() = default;
};

/// A connected socket, or one that connects. It is its owner's until that closes it or hears of its end.
class stream {
public:
  stream(sockets& home, stream_owner& owner, int descriptor, std::uint64_t id)
      : home_{&home}, owner_{&owner}, descriptor_{descriptor}, id_{id} {}
  stream(const stream&) = delete;
  stream& operator=(const stream&) = delete;

  /// Never the same for two sockets of a loop.
  [[nodiscard]] std::uint64_t id() const { return id_; }
  [[nodiscard]] int descriptor() const { return descriptor_; }

  /// What is to be sent is appended here; then `flush`.
  [[nodiscard]] std::vector<char>& output() { return output_; }
  /// Sends the output by the end of the loop's turn, together with whatever is said until then.
  void flush();
  /// What the kernel has not taken yet.
  [[nodiscard]] std::size_t unsent() const { return output_.size() - sent_; }

  /// Whether bytes are to be read. It begins with yes. What this turn has received already is still heard.
  void read(bool wanted);

  /// Ends the connection at once, whatever waits in it. Its owner hears nothing more of it.
  void close();
  [[nodiscard]] bool is_closed() const { return is_closed_; }

private:
  friend class sockets;

  sockets* home_;
  stream_owner* owner_;
  int descriptor_;
  std::uint64_t id_;
  std::vector<char> output_;
  std::size_t sent_ = 0;      ///< Of the output.
  std::uint32_t watched_ = 0; ///< The events that epoll watches.
  bool is_listening_ = false; ///< It has no other end: it brings connections.
  bool brings_much_ = false;  ///< Its last read filled all the room it was given.
  bool wants_input_ = true;
  bool has_input_ended_ = false;
  bool is_flushing_ = false; ///< Its output is sent at the end of the turn,
  bool is_full_ = false;     ///< or when the kernel has room again.
  bool is_closed_ = false;
};

} // namespace troupe
