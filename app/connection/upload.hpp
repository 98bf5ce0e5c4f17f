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

namespace troupe::resp {

/// One argument on its way. The next piece leaves when the last one is answered, so no entry waits behind more than
/// one. While others ask, pieces are small and keep to `upload_rate`. Where answers are slow they grow, and keep that
/// rate.
class upload {
public:
  /// So many bytes go next, from `offset` on.
  struct piece {
    std::size_t offset = 0;
    std::size_t count = 0;
  };

  /// `limits` must outlive it.
  upload(std::size_t size, const client_limits& limits) : limits_{&limits}, size_{size} {}

  /// The piece to submit now. Nothing if it is too soon: then `wakes_at` says when to ask again.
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
  /// Whether all pieces were given out.
  [[nodiscard]] bool is_sent() const { return sent_ == size_; }

  /// Whether the last piece left so long ago that the replicas may drop the upload before its command comes.
  [[nodiscard]] bool is_stale(instant now) const {
    return sent_at_ && now - *sent_at_ > std::chrono::milliseconds{commands::uploads::patience / 2};
  }

  /// The state machine has not kept a piece. The command goes as one entry then.
  bool is_declined = false;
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
