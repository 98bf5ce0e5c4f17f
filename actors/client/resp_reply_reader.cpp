#include "actors/client/resp_reply_reader.hpp"

#include <charconv>
#include <utility>

namespace troupe {

namespace {

// Larger than any answer of a node; what claims more is no node.
constexpr std::int64_t longest_bulk = std::int64_t{512} << 20;
constexpr std::size_t longest_line = std::size_t{64} << 10;
constexpr std::size_t deepest_array = 8;
// Replies that were taken stay in the buffer until they are worth moving the rest.
constexpr std::size_t worth_moving = std::size_t{1} << 20;

bool parse_number(std::string_view text, std::int64_t& number) {
  const auto [end, fault] = std::from_chars(text.data(), text.data() + text.size(), number);
  return !text.empty() && fault == std::errc{} && end == text.data() + text.size();
}

} // namespace

resp_reply_reader::outcome resp_reply_reader::next(resp_reply& found) {
  while (!garbage_) {
    auto at = parsed_;
    resp_reply value;
    std::int64_t elements = 0;
    const auto got = take(at, value, elements);
    garbage_ = got == outcome::garbage;
    if (got != outcome::reply)
      return got;
    parsed_ = at;
    if (elements > 0) {
      open_.push_back({std::move(value), elements});
      continue;
    }
    for (; !open_.empty() && open_.back().missing == 1; open_.pop_back()) {
      open_.back().array.elements.push_back(std::move(value));
      value = std::move(open_.back().array);
    }
    if (!open_.empty()) {
      open_.back().array.elements.push_back(std::move(value));
      --open_.back().missing;
      continue;
    }
    found = std::move(value);
    read_ = parsed_;
    if (read_ == received_.size() || read_ > worth_moving) {
      received_.erase(0, read_);
      read_ = parsed_ = 0;
    }
    return outcome::reply;
  }
  return outcome::garbage;
}

resp_reply_reader::outcome resp_reply_reader::take(std::size_t& at, resp_reply& found, std::int64_t& elements) const {
  const auto end = received_.find("\r\n", at);
  if (end == std::string::npos)
    return received_.size() - at > longest_line ? outcome::garbage : outcome::incomplete;
  const auto line = std::string_view{received_}.substr(at, end - at);
  if (line.empty())
    return outcome::garbage;
  at = end + 2;
  const auto rest = line.substr(1);
  if (line.front() == '+' || line.front() == '-') {
    found.what = line.front() == '+' ? resp_reply::kind::status : resp_reply::kind::error;
    found.text = rest;
    return outcome::reply;
  }
  std::int64_t number = 0;
  if (!parse_number(rest, number))
    return outcome::garbage;
  switch (line.front()) {
  case ':':
    found.what = resp_reply::kind::integer;
    found.number = number;
    return outcome::reply;
  case '$': return take_bulk(at, number, found);
  case '*':
    found.what = number == -1 ? resp_reply::kind::null : resp_reply::kind::array;
    elements = number;
    return number < -1 || open_.size() == deepest_array ? outcome::garbage : outcome::reply;
  default: return outcome::garbage;
  }
}

resp_reply_reader::outcome resp_reply_reader::take_bulk(std::size_t& at, std::int64_t size, resp_reply& found) const {
  if (size < -1 || size > longest_bulk)
    return outcome::garbage;
  found.what = size == -1 ? resp_reply::kind::null : resp_reply::kind::bulk;
  if (size == -1)
    return outcome::reply;
  const auto length = static_cast<std::size_t>(size);
  if (received_.size() - at < length + 2)
    return outcome::incomplete;
  if (std::string_view{received_}.substr(at + length, 2) != "\r\n")
    return outcome::garbage;
  found.text = received_.substr(at, length);
  at += length + 2;
  return outcome::reply;
}

} // namespace troupe
