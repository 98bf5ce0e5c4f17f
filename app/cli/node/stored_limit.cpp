#include "app/cli/node/stored_limit.hpp"

#include "actors/log_quotes.hpp"
#include "actors/logging.hpp"
#include "persistence/errors.hpp"
#include "troupe/entry.hpp"

#include <filesystem>
#include <fstream>
#include <sstream>
#include <utility>

namespace troupe {

namespace {

std::string text_of_limit(std::uint64_t limit, std::uint64_t flag) {
  const auto text = "limit " + std::to_string(limit) + " flag " + std::to_string(flag);
  return text + " crc " + std::to_string(crc32c(text)) + '\n';
}

} // namespace

std::optional<std::uint64_t> stored_limit::load() {
  if (std::error_code failure; !std::filesystem::exists(path_, failure) && !failure)
    return std::nullopt;
  std::string text(128, '\0');
  text.resize(static_cast<std::size_t>(std::ifstream{path_}.read(text.data(), std::ssize(text)).gcount()));
  std::string word;
  std::uint64_t limit = 0;
  std::uint64_t flag = 0;
  std::istringstream{text} >> word >> limit >> word >> flag;
  if (text != text_of_limit(limit, flag))
    throw storage_error{path_,
                        "damaged or unreadable; it holds only the limit of CONFIG SET maxmemory, so remove it, and "
                        "start with that limit as --max-memory",
                        damage::none};
  sync_file(files_, path_);
  if (flag == flag_)
    return limit;
  if (limit != flag)
    logs().warn("event=memory_limit_dropped stored_bytes={} max_bytes={} why=\"--max-memory has changed since CONFIG "
                "SET maxmemory\"",
                limit, flag_);
  static_cast<void>(store(flag_));
  return std::nullopt;
}

bool stored_limit::store(std::uint64_t limit) try {
  replace_durably(files_, path_, text_of_limit(limit, flag_));
  has_failed_ = false;
  return true;
} catch (const std::runtime_error& failure) {
  if (!std::exchange(has_failed_, true))
    logs().warn("event=memory_limit_not_stored why={}", in_log_quotes(failure.what()));
  return false;
}

} // namespace troupe
