#include "tests/server/redis/replies.hpp"

#include <algorithm>
#include <cstdio>
#include <cstring>

namespace troupe::testing {

std::size_t end_of(std::string_view text, std::size_t at) {
  const auto line = text.find("\r\n", at);
  if (line == std::string_view::npos)
    return line;
  auto end = line + 2;
  const auto count = [&] { return std::stol(std::string{text.substr(at + 1, line - at - 1)}); };
  switch (text[at]) {
  case '$':
  case '=': {
    const auto bytes = count();
    end += bytes < 0 ? 0 : static_cast<std::size_t>(bytes) + 2;
    return end <= text.size() ? end : std::string_view::npos;
  }
  case '*':
  case '~':
  case '>':
  case '%':
    for (auto left = count() * (text[at] == '%' ? 2 : 1); left > 0 && end != std::string_view::npos; --left)
      end = end < text.size() ? end_of(text, end) : std::string_view::npos;
    return end;
  default: return end;
  }
}

std::vector<std::string> words_of(std::string_view line) {
  std::vector<std::string> all;
  for (std::size_t i = 0; i < line.size();) {
    if (line[i] == ' ') {
      ++i;
      continue;
    }
    std::string word;
    const char quote = line[i] == '"' || line[i] == '\'' ? line[i] : ' ';
    for (i += quote != ' '; i < line.size() && line[i] != quote; ++i) {
      if (quote != '"' || line[i] != '\\') {
        word += line[i];
        continue;
      }
      switch (line[++i]) {
      case 'n': word += '\n'; break;
      case 'r': word += '\r'; break;
      case 't': word += '\t'; break;
      case 'x':
        word += static_cast<char>(std::stoi(std::string{line.substr(i + 1, 2)}, nullptr, 16));
        i += 2;
        break;
      default: word += line[i];
      }
    }
    i += quote != ' ';
    all.push_back(std::move(word));
  }
  return all;
}

std::string in_order(const std::string& reply) {
  if (reply.empty() || std::strchr("*~%", reply.front()) == nullptr)
    return reply;
  const auto head = reply.find("\r\n") + 2;
  std::vector<std::string> elements;
  for (auto at = head; at < reply.size();) {
    auto end = end_of(reply, at);
    if (reply.front() == '%')
      end = end_of(reply, end);
    elements.push_back(in_order(reply.substr(at, end - at))); // Of SCAN and its kin those within have none.
    at = end;
  }
  std::sort(elements.begin(), elements.end());
  auto all = reply.substr(0, head);
  for (const auto& each : elements)
    all += each;
  return all;
}

std::vector<std::string> elements_of(std::string_view reply) {
  std::vector<std::string> all;
  if (reply.empty() || std::strchr("*~%>", reply.front()) == nullptr)
    return all;
  for (auto at = reply.find("\r\n") + 2; at < reply.size();) {
    const auto end = end_of(reply, at);
    all.emplace_back(reply.substr(at, end - at));
    at = end;
  }
  return all;
}

std::string text_of(std::string_view reply) {
  const auto line = reply.find("\r\n");
  if (!reply.starts_with('$'))
    return std::string{reply.substr(1, line - 1)};
  return reply.size() > line + 2 ? std::string{reply.substr(line + 2, reply.size() - line - 4)} : std::string{};
}

std::string shown(std::string_view reply) {
  std::string text;
  for (const char each : reply.substr(0, 400)) {
    char escaped[8] = {each};
    if (each < ' ' || each > '~')
      std::snprintf(escaped, sizeof escaped, "\\x%02x", static_cast<unsigned char>(each));
    text += escaped;
  }
  return text;
}

} // namespace troupe::testing
