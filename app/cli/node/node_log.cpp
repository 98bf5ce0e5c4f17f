#include "app/cli/node/node_log.hpp"

#include "actors/log_quotes.hpp"
#include "actors/logging.hpp"

#include <nlohmann/json.hpp>
#include <spdlog/async.h>
#include <spdlog/details/null_mutex.h>
#include <spdlog/fmt/chrono.h>
#include <spdlog/pattern_formatter.h>
#include <spdlog/sinks/base_sink.h>

#include <sys/stat.h>
#include <unistd.h>

#include <charconv>
#include <cstdio>
#include <cstdlib>
#include <iostream>

namespace troupe {

namespace {

constexpr std::size_t log_queue_lines = 8192;

/// Returns the length of the `key` if `text` begins with `key=`, otherwise 0.
std::size_t key_length(std::string_view text) {
  const auto end = text.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_");
  return end != std::string_view::npos && text[end] == '=' ? end : 0;
}

/// Removes a value of `in_log_quotes` from the front of `text`, and returns its words.
std::string take_quoted(std::string_view& text) {
  std::string words;
  std::size_t at = 1;
  for (; at < text.size() && text[at] != '"'; ++at) {
    const bool escaped = text[at] == '\\' && at + 1 < text.size();
    if (escaped)
      ++at;
    if (escaped && text[at] == 'x' && at + 2 < text.size()) {
      unsigned char byte = 0;
      std::from_chars(&text[at + 1], &text[at + 1] + 2, byte, 16);
      words += static_cast<char>(byte);
      at += 2;
    } else {
      words += text[at];
    }
  }
  text.remove_prefix(std::min(at + 1, text.size()));
  return words;
}

/// Removes all up to the next ` key=` from the front of `text`, and returns it.
std::string take_unquoted(std::string_view& text) {
  auto end = text.find(' ');
  while (end != std::string_view::npos && key_length(text.substr(end + 1)) == 0)
    end = text.find(' ', end + 1);
  std::string words{text.substr(0, end)};
  text.remove_prefix(words.size());
  return words;
}

/// Returns one line with a string for each `key=value` in `pairs`. Text without a key becomes `message`.
/// A key that is taken gets a `_` appended, and bytes that are no UTF-8 become U+FFFD.
std::string json_line(spdlog::log_clock::time_point time, std::string_view level, std::string_view pairs) {
  const auto microseconds = std::chrono::duration_cast<std::chrono::microseconds>(time.time_since_epoch()).count();
  nlohmann::ordered_json line;
  line["time"] =
      fmt::format("{:%Y-%m-%dT%H:%M:%S}.{:06}Z", fmt::gmtime(microseconds / 1'000'000), microseconds % 1'000'000);
  line["level"] = level;
  while (!pairs.empty()) {
    const auto length = key_length(pairs);
    std::string key{length == 0 ? "message" : pairs.substr(0, length)};
    pairs.remove_prefix(length == 0 ? 0 : length + 1);
    while (line.contains(key))
      key += '_';
    line[key] = length != 0 && pairs.starts_with('"') ? take_quoted(pairs) : take_unquoted(pairs);
    pairs.remove_prefix(pairs.starts_with(' ') ? 1 : 0);
  }
  return line.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace) + '\n';
}

/// Returns whether systemd has connected `descriptor` to its journal.
bool is_journal(int descriptor) {
  const char* stream = std::getenv("JOURNAL_STREAM");
  struct stat file {};
  return stream != nullptr && ::fstat(descriptor, &file) == 0
      && fmt::format("{}:{}", file.st_dev, file.st_ino) == stream;
}

/// Returns the start of a line that gives it a priority in the journal. The journal removes it.
std::string_view journal_prefix(spdlog::level::level_enum level) {
  switch (level) {
  case spdlog::level::critical: return "<2>";
  case spdlog::level::err: return "<3>";
  case spdlog::level::warn: return "<4>";
  case spdlog::level::info: return "<6>";
  default: return "<7>";
  }
}

/// Runs on the log's thread.
class line_formatter final : public spdlog::formatter {
public:
  explicit line_formatter(log_format format) : format_{format} {}

  void format(const spdlog::details::log_msg& message, spdlog::memory_buf_t& out) override {
    const auto append = [&out](std::string_view text) { out.append(text.data(), text.data() + text.size()); };
    if (is_for_journal_)
      append(journal_prefix(message.level));
    if (format_ != log_format::json)
      return text_.format(message, out);
    const auto level = spdlog::level::to_string_view(message.level);
    append(json_line(message.time, {level.data(), level.size()}, {message.payload.data(), message.payload.size()}));
  }

  [[nodiscard]] std::unique_ptr<spdlog::formatter> clone() const override {
    return std::make_unique<line_formatter>(format_);
  }

private:
  log_format format_;
  bool is_for_journal_ = is_journal(STDERR_FILENO);
  spdlog::pattern_formatter text_{"time=%Y-%m-%dT%H:%M:%S.%fZ level=%l %v", spdlog::pattern_time_type::utc};
};

/// Writes under the stream's lock, so a failing node can keep its error as the last line. spdlog's own sink may not.
/// Only the log's one thread calls it.
class stderr_sink final : public spdlog::sinks::base_sink<spdlog::details::null_mutex> {
  void sink_it_(const spdlog::details::log_msg& message) override {
    spdlog::memory_buf_t line;
    formatter_->format(message, line);
    static_cast<void>(std::fwrite(line.data(), 1, line.size(), stderr));
  }
  void flush_() override {} // The stream has no buffer.
};

} // namespace

void set_up_logging(const node_settings& settings) {
  spdlog::init_thread_pool(log_queue_lines, 1);
  auto logger = std::make_shared<spdlog::async_logger>("troupe", std::make_shared<stderr_sink>(), spdlog::thread_pool(),
                                                       spdlog::async_overflow_policy::overrun_oldest);
  logger->set_formatter(std::make_unique<line_formatter>(settings.logs_as));
  logger->set_level(spdlog::level::from_str(settings.log_level));
  log_to(std::move(logger));
}

void log_for_script(int severity, std::string_view text) {
  const auto weight = severity < 2 ? spdlog::level::debug : severity == 2 ? spdlog::level::info : spdlog::level::warn;
  logs().log(weight, "event=script_log text={}", in_log_quotes(text.substr(0, 4096)));
}

void write_message(log_format format, std::string_view level, const std::string& text) {
  auto line = format == log_format::json ? json_line(spdlog::log_clock::now(), level, "message=" + in_log_quotes(text))
                                         : text + '\n';
  if (is_journal(STDERR_FILENO))
    line.insert(0, journal_prefix(spdlog::level::from_str(std::string{level})));
  [[maybe_unused]] const auto written = ::write(STDERR_FILENO, line.data(), line.size());
}

void print_ready(log_format format, const std::string& pairs) {
  const auto text = "ready " + pairs;
  std::cout << (is_journal(STDOUT_FILENO) ? journal_prefix(spdlog::level::info) : "")
            << (format == log_format::json ? json_line(spdlog::log_clock::now(), "info", text) : text + '\n')
            << std::flush;
}

} // namespace troupe
