#include "app/protocol/parser.hpp"

#include "app/protocol/integer.hpp"
#include "app/protocol/inline_words.hpp"
#include "troupe/assert.hpp"

#include <algorithm>
#include <limits>

namespace troupe::resp {

namespace {

/// A buffer that grew for one large command is not kept for the small ones behind it.
constexpr std::size_t kept_capacity = std::size_t{4} << 10;
constexpr std::size_t kept_places = 64;

/// Once so much of a command has come, there is room for its next argument as announced, and for one more read.
constexpr std::size_t believed_bytes = std::size_t{1} << 20;
constexpr std::size_t spare_bytes = std::size_t{128} << 10;

/// What Redis itself takes at most, by default: beyond that its own words stand alone.
constexpr std::int64_t redis_argument_bytes = std::int64_t{512} << 20;
constexpr std::int64_t redis_arguments = 1024 * 1024;
constexpr std::int64_t login_arguments = 10;
constexpr std::size_t login_argument_bytes = std::size_t{16} << 10;

/// Further limits before a login, which Redis lacks.
constexpr std::size_t login_command_bytes = std::size_t{20} << 10;
constexpr std::size_t login_line_bytes = std::size_t{8} << 10;
constexpr std::size_t login_inline_words = 64;

/// Redis's words, and the option that a user may raise.
std::string beyond(std::string_view words, std::uint64_t is, std::string_view option, std::uint64_t most) {
  return std::string{words} + ": " + std::to_string(is) + " is more than " + std::string{option} + " allows ("
      + std::to_string(most) + ")";
}

/// Reads a number behind `first` and the two bytes that end its line, and moves behind them. Returns 0 for all but
/// numbers of one to seven digits that begin with 1 to 9.
[[gnu::always_inline]] inline std::size_t small_number(const char*& at, const char* end, char first) {
  constexpr std::ptrdiff_t most_digits = 7;
  const auto value = [](char digit) { return static_cast<std::size_t>(static_cast<unsigned char>(digit - '0')); };
  if (end - at < 4 || *at != first || value(at[1]) - 1 > 8)
    return 0;
  auto number = value(at[1]);
  const auto* next = at + 2;
  for (; *next != '\r'; ++next) { // Two bytes are left at `next`.
    if (value(*next) > 9 || next - at > most_digits || end - next < 3)
      return 0;
    number = 10 * number + value(*next);
  }
  at = next + 2;
  return number;
}

/// Assigning an empty string would keep the capacity.
void release(std::string& text) {
  std::string{}.swap(text);
}

} // namespace

void parser::feed(std::string_view bytes) {
  TROUPE_ASSERT(!fed_, "bytes are fed only after the last ones were settled");
  fed_ = true;
  arguments_.clear();
  ready_ = false;
  if (kept_.empty()) {
    window_ = bytes;
  } else {
    kept_ += bytes;
    window_ = kept_;
  }
}

void parser::settle() {
  fed_ = false;
  if (ready_ && places_.empty())
    for (const auto one : arguments_)
      places_.push_back({static_cast<std::size_t>(one.data() - window_.data()) - command_at_, one.size()});
  ready_ = false;
  arguments_.clear();
  const auto rest = window_.substr(command_at_);
  if (kept_.empty()) {
    kept_.assign(rest);
  } else {
    kept_.erase(0, command_at_);
    if (kept_.empty() && kept_.capacity() > kept_capacity)
      release(kept_);
    else if (is_limited_ ? kept_.capacity() > kept_.size() + kept_capacity
                         : command_at_ > 0 && kept_.capacity() > 2 * kept_.size() + spare_bytes)
      kept_.shrink_to_fit(); // Otherwise one byte behind a large command would keep all of its room.
  }
  // A buffer that doubles is copied each time, and all clients wait. Room that is not written to takes no memory.
  if (const auto whole = at_ - command_at_ + size_ + 2; sized_ && kept_.size() >= believed_bytes && whole > kept_.capacity())
    kept_.reserve(whole + spare_bytes);
  window_ = kept_;
  at_ -= command_at_;
  line_scanned_ -= command_at_;
  command_at_ = 0;
}

void parser::give_up() {
  drop_command();
  release(kept_);
  window_ = {};
  command_at_ = at_ = line_scanned_ = 0;
  error_ = "Protocol error: given up";
}

parser::outcome parser::next() {
  if (!error_.empty())
    return outcome::broken;
  if (ready_)
    return outcome::command;
  for (;;) {
    if (missing_ == 0 && counted_)
      return found(); // Settled or fed while a command was waiting: its places still hold.
    if (at_ == command_at_) {
      if (at_ == window_.size())
        return outcome::incomplete;
      is_inline_ = window_[at_] != '*';
      if (!is_inline_ && !counted_ && !is_limited_ && read_whole())
        return outcome::command;
    }
    const auto got = is_inline_ ? read_inline() : read_multibulk();
    if (got != outcome::command)
      return got;
    if (!places_.empty())
      return found();
    drop_command(); // An empty line, or `*0`: nothing is asked, nothing is answered.
  }
}

void parser::drop_command() {
  command_at_ = at_;
  line_scanned_ = at_;
  counted_ = false;
  missing_ = 0;
  sized_ = false;
  command_bytes_ = 0;
  places_.clear();
  arguments_.clear();
  ready_ = false;
  if (inline_text_.capacity() > kept_capacity)
    release(inline_text_);
  if (places_.capacity() > kept_places) {
    std::vector<place>{}.swap(places_);
    std::vector<std::string_view>{}.swap(arguments_);
  }
}

parser::outcome parser::found() {
  arguments_.clear();
  const auto base = is_inline_ ? std::string_view{inline_text_} : window_.substr(command_at_);
  for (const auto& [at, size] : places_)
    arguments_.push_back(base.substr(at, size));
  counted_ = true;
  ready_ = true;
  return outcome::command;
}

bool parser::read_whole() {
  const auto* at = window_.data() + at_;
  const auto* end = window_.data() + window_.size();
  const auto count = small_number(at, end, '*');
  if (count == 0 || count > limits_->arguments)
    return false;
  std::size_t bytes = 0;
  for (std::size_t i = 0; i < count; ++i) {
    const auto size = small_number(at, end, '$');
    bytes += size;
    if (size == 0 || size > limits_->argument_bytes || bytes > limits_->command_bytes
        || static_cast<std::size_t>(end - at) < size + 2) {
      arguments_.clear();
      return false;
    }
    arguments_.emplace_back(at, size);
    at += size + 2;
  }
  at_ = static_cast<std::size_t>(at - window_.data());
  counted_ = true;
  ready_ = true;
  return true;
}

parser::outcome parser::read_inline() {
  const auto end = window_.find('\n', line_scanned_);
  const auto length = (end == std::string_view::npos ? window_.size() : end) - at_;
  if (length > line_limit())
    return fail("too big inline request");
  if (end == std::string_view::npos) {
    line_scanned_ = window_.size();
    return outcome::incomplete;
  }
  auto line = window_.substr(at_, length);
  if (line.ends_with('\r'))
    line.remove_suffix(1);
  inline_text_.clear();
  auto ends = std::vector<std::size_t>{};
  if (!split_words(line, inline_text_, ends))
    return fail("unbalanced quotes in request");
  if (ends.size() > limits_->arguments || (is_limited_ && ends.size() > login_inline_words))
    return fail("too big inline request");
  std::size_t begin = 0;
  for (const auto word_end : ends) {
    places_.push_back({begin, word_end - begin});
    begin = word_end;
  }
  at_ = end + 1;
  return outcome::command;
}

parser::outcome parser::read_multibulk() {
  if (!counted_)
    if (const auto got = read_count(); got != outcome::command)
      return got;
  while (missing_ > 0)
    if (const auto got = read_argument(); got != outcome::command)
      return got;
  return outcome::command;
}

parser::outcome parser::read_count() {
  auto line = std::string_view{};
  if (!take_line(line))
    return at_ + line_limit() < window_.size() ? fail("too big mbulk count string") : outcome::incomplete;
  const auto count = strict_integer(line.substr(1));
  if (!count || *count > std::max(redis_arguments, static_cast<std::int64_t>(limits_->arguments)))
    return fail("invalid multibulk length");
  if (*count > static_cast<std::int64_t>(limits_->arguments))
    return fail(
        beyond("invalid multibulk length", static_cast<std::uint64_t>(*count), "--max-args", limits_->arguments));
  if (is_limited_ && *count > login_arguments)
    return fail("unauthenticated multibulk length");
  missing_ = *count > 0 ? static_cast<std::size_t>(*count) : 0;
  counted_ = true;
  return outcome::command;
}

parser::outcome parser::read_argument() {
  if (!sized_) {
    auto line = std::string_view{};
    if (!take_line(line))
      return at_ + line_limit() < window_.size() ? fail("too big bulk count string") : outcome::incomplete;
    if (!line.starts_with('$'))
      return fail(std::string{"expected '$', got '"} + (line.empty() ? '\r' : line.front()) + "'");
    const auto size = strict_integer(line.substr(1));
    if (!size || *size < 0
        || *size > std::max(redis_argument_bytes, static_cast<std::int64_t>(limits_->argument_bytes)))
      return fail("invalid bulk length");
    size_ = static_cast<std::size_t>(*size);
    if (is_limited_ && (size_ > login_argument_bytes || command_bytes_ + size_ > login_command_bytes))
      return fail("unauthenticated bulk length");
    if (size_ > limits_->argument_bytes)
      return fail(beyond("invalid bulk length", size_, "--max-argument-size", limits_->argument_bytes));
    command_bytes_ += size_;
    if (command_bytes_ > limits_->command_bytes)
      return fail(beyond("invalid bulk length", command_bytes_, "--max-command-size", limits_->command_bytes));
    sized_ = true;
  }
  // As in Redis, what stands in the place of the line end behind an argument is not looked at.
  if (window_.size() - at_ < size_ + 2)
    return outcome::incomplete;
  places_.push_back({at_ - command_at_, size_});
  at_ += size_ + 2;
  line_scanned_ = at_;
  sized_ = false;
  --missing_;
  return outcome::command;
}

std::size_t parser::line_limit() const {
  return is_limited_ ? std::min(limits_->inline_bytes, login_line_bytes) : limits_->inline_bytes;
}

bool parser::take_line(std::string_view& line) {
  const auto end = window_.find('\r', line_scanned_);
  if (end == std::string_view::npos || end + 1 == window_.size()) {
    line_scanned_ = end == std::string_view::npos ? window_.size() : end;
    return false;
  }
  line = window_.substr(at_, end - at_);
  at_ = end + 2;
  line_scanned_ = at_;
  return true;
}

parser::outcome parser::fail(std::string_view what) {
  error_ = "Protocol error: ";
  error_ += what;
  // Nothing that follows is read; do not hold it.
  command_at_ = at_ = line_scanned_ = window_.size();
  return outcome::broken;
}

} // namespace troupe::resp
