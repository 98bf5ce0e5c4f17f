/// \file
/// The encoding of the newest link version. The public functions of troupe/message_codec.hpp keep theirs.
#pragma once

#include "troupe/message_codec.hpp"

namespace troupe {

/// Like `encode_with_times`, and keeps `append_reply::applied`. Releases before 0.7 refuse such a reply.
[[nodiscard]] encoded_message encode_with_applied(const append_reply& reply);
[[nodiscard]] encoded_message encode_with_applied(const auto& message) {
  return encode_with_times(message);
}

} // namespace troupe
