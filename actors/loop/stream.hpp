/// \file
/// A connected socket on the event loop, and who hears of it.
#pragma once

#include "actors/tls/session.hpp"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>
#include <vector>

namespace troupe {

class sockets;
class stream;

/// Hears of its sockets, on the loop's thread. Any of its streams may be closed, and others opened, while it hears.
class stream_owner {
public:
  /// Somebody has connected to a listening socket.
  virtual void on_stream_connection(stream& from) = 0;
  /// `bytes` are valid until this returns.
  virtual void hear_bytes(stream& from, std::string_view bytes) = 0;
  /// The kernel has taken `bytes` of the output. With TLS they may be 0: it has taken part of a record.
  virtual void on_stream_sent(stream& to, std::size_t bytes) = 0;
  /// The other end says no more, and may still listen.
  virtual void on_stream_end_of_input(stream& from) = 0;
  /// The connection has failed, or could not be made. The stream is closed already.
  virtual void on_stream_end(stream& of) = 0;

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

  /// Puts TLS in front, before anything is read or written. Output waits for the handshake. If an accepted connection
  /// turns out to be plain, it goes on without: its owner asks `tls_session` when the first bytes come.
  void start_tls(tls::shared_credentials mine, tls::peer_rule rule);
  /// Null if the connection is plain. It stays while the owner hears of the end.
  [[nodiscard]] const tls::session* tls_session() const { return tls_.get(); }
  /// Why TLS has failed; empty if it has not.
  [[nodiscard]] std::string tls_trouble() const {
    return tls_ && !tls_->trouble().empty() ? "TLS: " + tls_->trouble() : "";
  }

  /// Returns whether bytes of its handshake wait for their turn.
  [[nodiscard]] bool is_queued() const { return is_queued_; }
  /// Counts the bytes that have arrived. With TLS, the owner receives them only once their record is whole.
  [[nodiscard]] std::uint64_t received_bytes() const { return received_bytes_; }

  /// What is to be sent is appended here; then `flush`.
  [[nodiscard]] std::vector<char>& output() { return tls_ ? plain_output_ : output_; }
  /// Sends the output by the end of the loop's turn, together with whatever is said until then.
  /// If hundreds of streams do so, some are sent in the next turns.
  void flush();
  /// What the kernel has not taken yet.
  [[nodiscard]] std::size_t unsent() const { return tls_ ? plain_output_.size() + encrypted_ : wire_bytes(); }
  /// Tells the other end that nothing more comes. All output must have been taken.
  void end_output();

  /// Whether bytes are to be read. It begins with yes. What this turn has received already is still heard.
  void read(bool wanted);
  /// Limits each read to `sockets::little_read_bytes`, for an owner that must not hold much of this stream.
  /// The stream then counts in `sockets::stranger_count`.
  void read_little(bool is_limited);

  /// For the few sockets between nodes. However many other streams are ready, this one is then read every
  /// `sockets::priority_wait`, or every second turn if turns are longer. Its output and its end never queue.
  void prioritize();

  /// Ends the connection, whatever waits in it. Its owner hears nothing more of it. The other end learns it at once,
  /// or some turns later if many are closed together.
  void close();
  [[nodiscard]] bool is_closed() const { return is_closed_; }
  /// Closes a new stream, but leaves its connection open. Returns the descriptor, which another loop may take over.
  [[nodiscard]] int detach();

  std::uint64_t tag = 0; ///< The owner's own number for it.

private:
  friend class sockets;

  [[nodiscard]] std::size_t wire_bytes() const { return output_.size() - sent_; }
  [[nodiscard]] bool is_read() const { return wants_input_ && !has_input_ended_ && !is_queued_; }

  sockets* home_;
  stream_owner* owner_;
  int descriptor_;
  std::uint64_t id_;
  std::unique_ptr<tls::session> tls_;
  std::vector<char> plain_output_; ///< With TLS: not encrypted yet.
  std::size_t encrypted_ = 0;      ///< With TLS: the plain bytes that `output_` stands for.
  std::vector<char> output_;       ///< As it goes over the network.
  std::size_t sent_ = 0;           ///< Of the output.
  std::uint64_t received_bytes_ = 0;
  std::uint32_t watched_ = 0; ///< The events that epoll watches.
  bool is_stranger_ = false;  ///< It counts in `sockets::stranger_count`.
  bool is_listening_ = false; ///< It has no other end: it brings connections.
  bool brings_much_ = false;  ///< Its last read filled all the room it was given.
  bool has_priority_ = false;
  bool wants_input_ = true;
  bool reads_little_ = false;
  bool has_input_ended_ = false;
  bool is_queued_ = false;   ///< Bytes of its handshake wait for their turn.
  bool is_flushing_ = false; ///< Its output is sent at the end of the turn,
  bool is_full_ = false;     ///< or when the kernel has room again.
  bool is_closed_ = false;
};

} // namespace troupe
