#include "messages/feature_level.hpp"

#include "messages/wire.hpp"

namespace troupe {

std::string encode_level(versioned_level level) {
  std::string bytes;
  wire_writer{bytes}.put(level);
  return bytes;
}

std::optional<versioned_level> decode_level(std::string_view bytes) {
  wire_reader in{bytes};
  const auto level = in.take<versioned_level>();
  return in.complete() ? std::optional{level} : std::nullopt;
}

std::string name_of_level(versioned_level level, versioned_level other) {
  return level_in(level) == level_in(other) && level != other ? "program version " + std::to_string(version_in(level))
                                                              : "feature level " + std::to_string(level_in(level));
}

std::string unsupported_level(versioned_level needed, versioned_level supported) {
  if (version_in(needed) > version_in(supported))
    return "needs program version " + std::to_string(version_in(needed)) + ", and this node supports only version "
        + std::to_string(version_in(supported))
        + ". A version never goes back: run the newer program, without a lower max_program_version";
  return "needs feature level " + std::to_string(level_in(needed)) + ", and this node supports only level "
      + std::to_string(level_in(supported))
      + (level_in(needed) > highest_feature_level ? ". Run a newer release" : ". Raise its maximum feature level");
}

} // namespace troupe
