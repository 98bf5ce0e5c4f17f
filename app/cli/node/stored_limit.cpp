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

struct limit_file {
  std::uint64_t limit = 0;
  std::uint64_t flag = 0;
};

/// Returns nothing if the file is missing, unreadable or damaged.
std::optional<limit_file> read_limit_file(const std::string& path) {
  std::string text(128, '\0');
  text.resize(static_cast<std::size_t>(std::ifstream{path}.read(text.data(), std::ssize(text)).gcount()));
  std::string word;
  limit_file found;
  std::istringstream{text} >> word >> found.limit >> word >> found.flag;
  return text == text_of_limit(found.limit, found.flag) ? std::optional{found} : std::nullopt;
}

} // namespace

std::optional<std::uint64_t> overriding_limit_in(const std::string& directory) {
  const auto found = read_limit_file(directory + "/maxmemory");
  return found && found->limit != found->flag ? std::optional{found->limit} : std::nullopt;
}

std::optional<std::uint64_t> stored_limit::load() {
  if (std::error_code failure; !std::filesystem::exists(path_, failure) && !failure)
    return std::nullopt;
  const auto found = read_limit_file(path_);
  if (!found)
    throw storage_error{path_,
                        "damaged or unreadable; it holds only the limit of CONFIG SET maxmemory, so remove it, and "
                        "start with that limit as --max-memory",
                        damage::none};
  sync_file(files_, path_);
  const auto [limit, flag] = *found;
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
