#include "app/cli/options/plain_text.hpp"

#include <cerrno>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <string_view>
#include <utility>

namespace troupe {

namespace {

constexpr std::size_t longest_file = std::size_t{1} << 20;

constexpr std::string_view utf8_mark = "\xef\xbb\xbf";
constexpr std::string_view little_endian_mark = "\xff\xfe";
constexpr std::string_view big_endian_mark = "\xfe\xff";

void append_utf8(std::string& to, char32_t c) {
  const auto tail = [&](int shift) { to += static_cast<char>(0x80 | (c >> shift & 0x3f)); };
  if (c < 0x80) {
    to += static_cast<char>(c);
  } else if (c < 0x800) {
    to += static_cast<char>(0xc0 | c >> 6);
    tail(0);
  } else if (c < 0x10000) {
    to += static_cast<char>(0xe0 | c >> 12);
    tail(6);
    tail(0);
  } else {
    to += static_cast<char>(0xf0 | c >> 18);
    tail(12);
    tail(6);
    tail(0);
  }
}

/// The text behind the mark; nothing if it is cut short or no UTF-16.
std::optional<std::string> from_utf16(std::string_view bytes, bool is_little_endian) {
  const auto unit = [&](std::size_t at) -> char32_t {
    const auto first = static_cast<unsigned char>(bytes[at]);
    const auto second = static_cast<unsigned char>(bytes[at + 1]);
    return is_little_endian ? second << 8 | first : first << 8 | second;
  };
  if (bytes.size() % 2 != 0)
    return std::nullopt;
  std::string text;
  for (std::size_t at = 0; at < bytes.size(); at += 2) {
    auto c = unit(at);
    if (c >= 0xd800 && c < 0xe000) { // One half of a pair: the high one comes first.
      const auto low = at + 2 < bytes.size() ? unit(at + 2) : 0;
      if (c >= 0xdc00 || low < 0xdc00 || low >= 0xe000)
        return std::nullopt;
      c = 0x10000 + ((c - 0xd800) << 10) + (low - 0xdc00);
      at += 2;
    }
    append_utf8(text, c);
  }
  return text;
}

void end_lines_alike(std::string& text) {
  std::size_t to = 0;
  for (std::size_t at = 0; at < text.size(); ++at) {
    const bool is_return = text[at] == '\r';
    text[to++] = is_return ? '\n' : text[at];
    if (is_return && at + 1 < text.size() && text[at + 1] == '\n')
      ++at;
  }
  text.resize(to);
}

} // namespace

file_contents read_file_bytes(const std::string& path) {
  std::error_code fault;
  if (std::filesystem::is_directory(path, fault))
    return {"", "is a directory"};
  errno = 0;
  std::ifstream in{path, std::ios::binary};
  if (!in)
    return {"", std::strerror(errno)};
  std::string text(longest_file + 1, '\0');
  in.read(text.data(), static_cast<std::streamsize>(text.size()));
  text.resize(static_cast<std::size_t>(in.gcount()));
  if (in.bad())
    return {"", std::strerror(errno)};
  if (text.size() > longest_file)
    return {"", "is longer than 1 MiB, which no file of this kind is"};
  return {std::move(text), std::nullopt};
}

file_contents as_plain_text(file_contents bytes) {
  if (bytes.wrong)
    return bytes;
  auto& text = bytes.text;
  const bool is_little_endian = text.starts_with(little_endian_mark);
  if (is_little_endian || text.starts_with(big_endian_mark)) {
    auto read = from_utf16(std::string_view{text}.substr(little_endian_mark.size()), is_little_endian);
    if (!read)
      return {"", "begins as UTF-16 does and does not go on so; save it as UTF-8"};
    text = std::move(*read);
  } else if (text.starts_with(utf8_mark)) {
    text.erase(0, utf8_mark.size());
  }
  if (text.find('\0') != text.npos)
    return {"", "holds zero bytes, as UTF-16 without a byte-order mark and UTF-32 do; save it as UTF-8"};
  end_lines_alike(text);
  return bytes;
}

} // namespace troupe
