/// \file
/// Keeps the replies of one connection in the order of its requests.
#pragma once

#include "app/connection/outbox.hpp"
#include "app/node/command_timer.hpp"
#include "app/node/repeated_output.hpp"
#include "app/protocol/limits.hpp"
#include "app/protocol/slots.hpp"
#include "troupe/assert.hpp"
#include "troupe/state_machine.hpp"

#include <cstdint>
#include <deque>
#include <list>
#include <span>
#include <string>
#include <string_view>

namespace troupe::resp {

/// A request whose reply cannot be sent yet has a slot, with a rising sequence number.
/// A reply is sent when all slots before it are gone.
class reply_queue {
public:
  enum class awaits : std::uint8_t { nothing, query, logged_read, write, pending_command };
  using shared_parts = std::span<const answer_list::shared_part>;

  struct slot {
    awaits what = awaits::nothing; ///< `nothing`: `text` is the reply.
    bool needs_resp3 = false;      ///< The answer comes in RESP2, and the client uses RESP3.
    bool is_muted = false;         ///< The client wants no reply.
    bool is_once = false;          ///< The request is TROUPE.ONCE, so the client may repeat it.
    bool is_slow_read = false;     ///< If it awaits an entry, that one is repeatable.
    store_id store = root_store;   ///< Where its operation goes.
    std::uint32_t values = 0;      ///< How many values of the store the reply may bring.
    std::string text;
    command_timer::mark mark;
  };

  /// Several clients share a longer line or message.
  static constexpr std::size_t most_copied_bytes = 1024;

  /// With more than `limits.output_bytes` unsent, further replies are dropped: the connection is about to be closed.
  reply_queue(const client_limits& limits, repeated_output& repeated)
      : repeated_{&repeated}, most_unsent_bytes_{limits.output_bytes}, large_bytes_{limits.piece_bytes} {}

  [[nodiscard]] bool empty() const { return slots_.empty(); }
  [[nodiscard]] std::size_t size() const { return size_; }
  /// All requests before this sequence number have their reply.
  [[nodiscard]] std::uint64_t first_sequence() const { return first_sequence_; }
  [[nodiscard]] std::uint64_t next_sequence() const { return first_sequence_ + size_; }
  [[nodiscard]] slot& at(std::uint64_t sequence) {
    TROUPE_ASSERT(sequence - first_sequence_ < size_, "an answer finds the slot that awaits it");
    return sequence == first_sequence_ ? slots_.front() : slots_[sequence - first_sequence_];
  }

  /// Adds a slot for a reply that comes later.
  [[nodiscard]] slot& reserve() {
    ++size_;
    return slots_.emplace_back();
  }
  /// Adds a reply that is known at once.
  void append(std::string_view reply) { empty() ? send(reply) : hold(reserve(), reply); }
  /// Fills a slot. Returns whether it was the first: its reply is sent then, and the slot is gone.
  /// A reply that has to wait copies its `shared` values.
  bool fill(std::uint64_t sequence, std::string_view reply, shared_parts shared);
  /// Sends the first slot's reply if it is there. Returns whether it was.
  bool send_next();
  /// Sends bytes ahead of all slots.
  void send(std::string_view bytes, shared_parts shared = {});
  /// Sends a message of a channel, behind earlier messages and the writes among the first `slots` slots.
  void send_message(std::string_view type, std::string_view head, const shared_bytes& body, std::size_t slots);

  /// Counts the parts of an unfinished reply among the `held_bytes`, until they are removed.
  void add_held_bytes(std::size_t bytes) { held_bytes_ += bytes; }
  void remove_held_bytes(std::size_t bytes) { held_bytes_ -= bytes; }

  /// Frees the unsent replies, and drops all further ones. The connection is about to be closed.
  void drop_output() {
    output_ = {};
    most_unsent_bytes_ = excused_bytes_ = 0;
    ++unsent_bytes_;
  }

  [[nodiscard]] outbox& output() { return output_; }
  /// The socket has written so many bytes of `output`.
  void written(std::size_t bytes);

  /// Returns the bytes that were sent and that the socket has not written yet.
  [[nodiscard]] std::size_t unsent_bytes() const { return unsent_bytes_; }
  /// Returns the bytes of replies and messages that wait behind an earlier slot.
  [[nodiscard]] std::size_t held_bytes() const { return held_bytes_; }
  [[nodiscard]] std::size_t bytes() const { return unsent_bytes_ + held_bytes_; }
  [[nodiscard]] bool is_overflowing() const { return unsent_bytes_ > most_unsent_bytes_ + excused_bytes_; }

private:
  struct held_message {
    std::uint64_t due; ///< The `first_sequence` at which it is sent.
    std::string head;
    shared_bytes body;
  };

  void send_body(const shared_bytes& body);
  void send_held_message();
  void hold(slot& place, std::string_view reply, shared_parts shared = {});
  void send_large(std::string reply);
  void pop();

  repeated_output* repeated_;
  std::size_t most_unsent_bytes_;
  /// Of replies above `kv::max_answer_bytes`, until all output is written. Only scripts have such replies.
  std::size_t excused_bytes_ = 0;
  std::size_t large_bytes_; ///< An answer that is longer goes out as a shared value does, and so at its pace.
  std::deque<slot> slots_;
  std::size_t size_ = 0; ///< Of `slots_`. A deque takes several steps to count.
  std::uint64_t first_sequence_ = 0;
  std::list<held_message> messages_;
  std::size_t held_bytes_ = 0;
  std::size_t unsent_bytes_ = 0;
  std::uint64_t copied_bytes_ = 0; ///< All that was ever appended to `output_`.
  outbox output_;
};

} // namespace troupe::resp
