/// \file
/// When the pieces of a large argument go to the log, and how large they are. See app/store/uploads.hpp.
#pragma once

#include "app/protocol/limits.hpp"
#include "app/store/uploads.hpp"
#include "troupe/client_messages.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

namespace troupe::resp {

/// Paces the upload of one argument. Each piece waits for the answer to the previous piece, so no entry waits behind
/// more than one. While other clients are active, pieces are small and keep to `upload_rate`. If answers are slow,
/// pieces grow to keep that rate.
class upload {
public:
  /// The next `count` bytes to submit, from `offset` on.
  struct piece {
    std::size_t offset = 0;
    std::size_t count = 0;
  };

  /// `limits` must outlive this object.
  upload(std::size_t size, const client_limits& limits) : limits_{&limits}, size_{size} {}

  /// Returns the piece to submit now. Returns nothing if it is too soon: call again at `wakes_at`.
  [[nodiscard]] std::optional<piece> step(bool others_ask, instant now) {
    using seconds = std::chrono::duration<double>;
    const auto rate = static_cast<double>(limits_->upload_rate);
    const auto most = static_cast<double>(limits_->piece_bytes);
    const auto least = std::max(1.0, most / 16);
    wakes_at_.reset();
    if (others_ask && sent_at_) {
      const auto due = *sent_at_ + std::chrono::ceil<duration>(seconds{least / rate});
      if (now < due) {
        wakes_at_ = due;
        return std::nullopt;
      }
    }
    const auto earned = rate * seconds{now - sent_at_.value_or(now)}.count();
    const auto count = static_cast<std::size_t>(others_ask ? std::clamp(earned, least, most) : most);
    const piece next{sent_, std::min(count, size_ - sent_)};
    sent_ += next.count;
    sent_at_ = now;
    return next;
  }

  [[nodiscard]] std::optional<instant> wakes_at() const { return wakes_at_; }
  /// Returns whether `step` has returned all pieces.
  [[nodiscard]] bool is_sent() const { return sent_ == size_; }

  /// Returns whether the last piece is so old that the replicas may drop the upload before its command arrives.
  [[nodiscard]] bool is_stale(instant now) const {
    return sent_at_ && now - *sent_at_ > std::chrono::milliseconds{commands::uploads::timeout / 2};
  }

  /// The state machine did not keep a piece. The command is then submitted as one entry.
  bool is_declined = false;
  /// The error, if it was declined for lack of memory. A command that may take memory ends with it.
  std::string memory_error;
  /// Why a piece got no answer. The command ends then, and has certainly not run.
  std::optional<refusal> refused;

private:
  const client_limits* limits_;
  std::size_t size_;
  std::size_t sent_ = 0;
  std::optional<instant> sent_at_;
  std::optional<instant> wakes_at_;
};

} // namespace troupe::resp
