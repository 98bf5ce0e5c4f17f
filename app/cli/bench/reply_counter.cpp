#include "app/cli/bench/reply_counter.hpp"

#include <algorithm>
#include <charconv>

namespace troupe::bench {

namespace {

constexpr std::size_t longest_line = std::size_t{64} << 10;
constexpr std::size_t longest_error = 300;
/// More than any server has for one value.
constexpr std::int64_t longest_value = std::int64_t{1} << 40;

} // namespace

reply_counter::outcome reply_counter::next(std::string_view& bytes) {
  if (is_garbage_)
    return outcome::garbage;
  if (to_pass_ > 0)
    return pass_value(bytes);
  const auto end = bytes.find('\n');
  auto line = bytes.substr(0, end);
  if (!begun_.empty() || end == std::string_view::npos) {
    begun_ += line;
    line = begun_;
  }
  bytes.remove_prefix(end == std::string_view::npos ? bytes.size() : end + 1);
  if (line.size() > longest_line || (!line.empty() && std::string_view{"+-:$"}.find(line.front()) == line.npos)) {
    is_garbage_ = true;
    return outcome::garbage;
  }
  if (end == std::string_view::npos)
    return outcome::incomplete;
  const auto found = judge(line);
  begun_.clear();
  is_garbage_ = found == outcome::garbage;
  return to_pass_ > 0 ? pass_value(bytes) : found;
}

reply_counter::outcome reply_counter::judge(std::string_view line) {
  if (!line.ends_with('\r'))
    return outcome::garbage;
  line.remove_suffix(1);
  if (line.empty())
    return outcome::garbage;
  const auto rest = line.substr(1);
  switch (line.front()) {
  case '-': error_ = rest.substr(0, longest_error); return outcome::error;
  case '$': {
    std::int64_t size = 0;
    const auto [end, fault] = std::from_chars(rest.data(), rest.data() + rest.size(), size);
    if (fault != std::errc{} || end != rest.data() + rest.size() || size < -1 || size > longest_value)
      return outcome::garbage;
    to_pass_ = size < 0 ? 0 : static_cast<std::uint64_t>(size) + 2; // Its line end, too.
    return size < 0 ? outcome::nothing : outcome::good;
  }
  default: return outcome::good;
  }
}

reply_counter::outcome reply_counter::pass_value(std::string_view& bytes) {
  const auto passed = std::min<std::uint64_t>(to_pass_, bytes.size());
  bytes.remove_prefix(passed);
  to_pass_ -= passed;
  return to_pass_ > 0 ? outcome::incomplete : outcome::good;
}

} // namespace troupe::bench
