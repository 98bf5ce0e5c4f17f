#include "messages/feature_level.hpp"

#include "messages/wire.hpp"

namespace troupe {

std::string encode_level(feature_level level) {
  std::string bytes;
  wire_writer{bytes}.put(level);
  return bytes;
}

std::optional<feature_level> decode_level(std::string_view bytes) {
  wire_reader in{bytes};
  const auto level = in.take<feature_level>();
  return in.complete() ? std::optional{level} : std::nullopt;
}

std::string unsupported_level(feature_level needed, feature_level supported) {
  return "needs feature level " + std::to_string(needed) + ", and this node supports only level "
      + std::to_string(supported)
      + (needed > highest_feature_level ? ". Run a newer release" : ". Raise its maximum feature level");
}

} // namespace troupe
