#include "app/node/monitor_line.hpp"

#include "app/node/command_watch.hpp"

namespace troupe::resp {

namespace {

void append_quoted(std::string& out, std::string_view text) {
  constexpr std::string_view escaped = "\\\"\n\r\t\a\b";
  constexpr std::string_view letters = "\\\"nrtab";
  constexpr std::string_view digits = "0123456789abcdef";
  out += '"';
  for (const auto each : text) {
    const auto byte = static_cast<unsigned char>(each);
    if (const auto at = escaped.find(each); at != std::string_view::npos)
      out.append("\\") += letters[at];
    else if (byte >= 0x20 && byte < 0x7f)
      out += each;
    else
      (out.append("\\x") += digits[byte >> 4]) += digits[byte & 15];
  }
  out += '"';
}

} // namespace

std::string monitor_line(const session& client, std::span<const std::string_view> arguments, std::int64_t now) {
  const auto fraction = std::to_string(1'000'000 + now % 1'000'000).substr(1);
  auto line = "+" + std::to_string(now / 1'000'000) + "." + fraction + " [" + std::to_string(client.database) + " "
      + client.who.address + "]";
  for (const auto each : without_secrets(arguments)) {
    line += ' ';
    append_quoted(line, each);
  }
  return line + "\r\n";
}

} // namespace troupe::resp
