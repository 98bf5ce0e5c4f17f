#include "actors/support/characters.hpp"

#include "messages/membership.hpp"

#include <openssl/asn1.h>

namespace troupe {

utf8_character first_character(std::string_view text) {
  const auto head = text.substr(0, 4);
  unsigned long code = 0;
  const int length =
      UTF8_getc(reinterpret_cast<const unsigned char*>(head.data()), static_cast<int>(head.size()), &code);
  // OpenSSL refuses overlong forms, but not every number that is no character.
  if (length <= 0 || code > 0x10ffff || (code >= 0xd800 && code <= 0xdfff))
    return {head.substr(0, 1), std::nullopt};
  return {head.substr(0, static_cast<std::size_t>(length)), static_cast<char32_t>(code)};
}

std::string_view whole_characters(std::string_view text, std::size_t most_bytes) {
  if (text.size() <= most_bytes)
    return text;
  std::size_t end = 0;
  for (std::size_t next = 0; next <= most_bytes; next += first_character(text.substr(next)).bytes.size())
    end = next;
  return text.substr(0, end);
}

std::string escape_controls(std::string_view text, std::string_view before, std::string_view after) {
  std::string result;
  while (!text.empty()) {
    const auto next = first_character(text);
    text.remove_prefix(next.bytes.size());
    if (next.code && !next.is_control())
      result += next.bytes;
    else
      for (const char& byte : next.bytes)
        result.append(before).append("\\x").append(to_hex({&byte, 1})).append(after);
  }
  return result;
}

} // namespace troupe
