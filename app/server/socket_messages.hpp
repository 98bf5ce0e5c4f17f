/// \file
/// What a gateway and the sockets of its clients exchange.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::resp {

/// An order for a client whose socket is gone does nothing.
struct socket_order {
  enum kind : std::uint8_t {
    open, ///< Takes over `descriptor`.
    start_tls,
    end_handshake, ///< Ends the connection if its handshake is still under way.
    write,         ///< Comes with bytes.
    read,
    stop_reading,
    read_little,
    read_much,
    end_output,
    drop_at_close, ///< The close then frees the kernel's unsent bytes, and resets the connection.
    close
  } what;
  std::uint64_t client;
  int descriptor = -1;
};

struct socket_event {
  enum kind : std::uint8_t {
    received,  ///< Comes with bytes.
    decrypted, ///< Likewise, on a connection with TLS.
    written,
    input_ended,
    lost ///< Its bytes say why, or are empty.
  } what;
  std::uint64_t client;
  std::size_t written_bytes = 0;
};

/// The orders or events of one turn, each with its bytes.
template <class Item>
class socket_batch {
public:
  void add(const Item& item, std::string_view bytes) {
    items_.push_back({item, bytes_.size(), bytes.size()});
    bytes_ += bytes;
  }
  /// Calls `visit(item, bytes)` for each, in order.
  void for_each(const auto& visit) const {
    for (const auto& each : items_)
      visit(each.item, std::string_view{bytes_}.substr(each.from, each.count));
  }
  [[nodiscard]] bool is_empty() const { return items_.empty(); }
  [[nodiscard]] std::size_t size_bytes() const { return bytes_.size() + items_.size() * sizeof(row); }

private:
  struct row {
    Item item;
    std::size_t from;
    std::size_t count;
  };
  std::vector<row> items_;
  std::string bytes_;
};

struct socket_orders {
  socket_batch<socket_order> all;
  bool resumes = false; ///< The gateway has handled the events with `is_paused`.
};

/// What a socket actor's loop holds. See the functions of `sockets` with these names.
struct socket_usage {
  std::size_t stranger_count = 0;
  std::uint64_t closed_count = 0;
  friend bool operator==(const socket_usage&, const socket_usage&) = default;
};

struct socket_events {
  socket_batch<socket_event> all;
  std::size_t sender = 0; ///< The socket actor's number.
  socket_usage usage = {};
  bool is_paused = false; ///< The sender reads nothing more until it is resumed.
};

} // namespace troupe::resp
