/// \file
/// Gathers a port's answers, so that each handle from `connect` gets one message in a turn.
#pragma once

#include "actors/port/port.hpp"
#include "messages/handle_protocol.hpp"
#include "troupe/replicated.hpp"

#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

namespace troupe {

class handle_answers {
public:
  /// `typed` is null in the simulator, whose clients decode errors themselves.
  explicit handle_answers(const typed_parts::typed_interface* typed) : typed_{typed} {}

  void add(const std::shared_ptr<const client_address>& handle, const request_copy& to, outcome how) {
    using typed_parts::reply_kind;
    const bool is_error = how.answer.starts_with(static_cast<char>(reply_kind::error))
        || how.answer.starts_with(static_cast<char>(reply_kind::unknown_read));
    if (!how.refused && is_error && typed_ != nullptr) // Only this side knows the state's enums.
      how.answer = static_cast<char>(reply_kind::error)
          + seam::pack_error(typed_parts::load_error(how.answer, typed_->error_enums()));
    const auto [place, is_new] = places_.try_emplace(handle.get(), messages_.size());
    if (is_new)
      messages_.push_back({handle, {}});
    add_answer(messages_[place->second].bytes, {to, how.refused, how.answer});
    bytes_ += how.answer.size();
  }

  /// Returns whether they should leave before the turn ends.
  [[nodiscard]] bool is_full() const { return bytes_ >= answer_list::full_bytes; }

  /// Returns each handle's message.
  [[nodiscard]] std::vector<client_message> take() {
    for (const auto& [handle, bytes] : messages_)
      places_.erase(handle.get());
    bytes_ = 0;
    return std::exchange(messages_, {});
  }

private:
  const typed_parts::typed_interface* typed_;
  std::vector<client_message> messages_;
  std::unordered_map<const client_address*, std::size_t> places_;
  std::size_t bytes_ = 0;
};

} // namespace troupe
