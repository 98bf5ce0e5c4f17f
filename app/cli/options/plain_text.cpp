#include "app/cli/options/plain_text.hpp"

#include <iconv.h>

#include <cerrno>
#include <cstdint>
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

/// Returns the text behind the mark, or why there is none.
file_contents from_utf16(std::string bytes) {
  const auto converter = ::iconv_open("UTF-8", "UTF-16");
  if (reinterpret_cast<std::intptr_t>(converter) == -1)
    return {"", "is UTF-16, for which this system's C library lacks its gconv module; save it as UTF-8"};
  std::string text(2 * bytes.size(), '\0');
  auto* from = bytes.data();
  auto* to = text.data();
  auto left = bytes.size();
  auto room = text.size();
  ::iconv(converter, &from, &left, &to, &room);
  ::iconv_close(converter);
  if (left != 0)
    return {"", "begins as UTF-16 does and does not go on so; save it as UTF-8"};
  return {text.substr(0, text.size() - room), std::nullopt};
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
  if (text.starts_with(little_endian_mark) || text.starts_with(big_endian_mark)) {
    bytes = from_utf16(text);
    if (bytes.wrong)
      return bytes;
  } else if (text.starts_with(utf8_mark)) {
    text.erase(0, utf8_mark.size());
  }
  if (text.find('\0') != text.npos)
    return {"", "holds zero bytes, as UTF-16 without a byte-order mark and UTF-32 do; save it as UTF-8"};
  end_lines_alike(text);
  return bytes;
}

} // namespace troupe
