#include "app/node/command_categories.hpp"

#include <algorithm>

namespace troupe::resp {

namespace {

constexpr std::string_view all[] = {"keyspace",   "read",        "write",    "set",         "sortedset", "list",
                                    "hash",       "string",      "bitmap",   "hyperloglog", "geo",       "stream",
                                    "pubsub",     "admin",       "fast",     "slow",        "blocking",  "dangerous",
                                    "connection", "transaction", "scripting"};

/// By group, where the two names differ.
constexpr std::pair<std::string_view, std::string_view> by_group[] = {
    {"generic", "keyspace"}, {"transactions", "transaction"}, {"sorted-set", "sortedset"}};

/// What flags and group do not tell.
struct exception {
  std::string_view command;
  std::string_view has; ///< Separated by blanks.
  std::string_view lacks;
};
constexpr exception exceptions[] = {
    {"command", "connection", ""},
    {"eval_ro", "", "read"},
    {"evalsha_ro", "", "read"},
    {"fcall_ro", "", "read"},
    {"flushall", "dangerous", ""},
    {"flushdb", "dangerous", ""},
    {"info", "dangerous", ""},
    {"keys", "dangerous", ""},
    {"lastsave", "admin dangerous", ""},
    {"restore", "dangerous", ""},
    {"role", "admin dangerous", ""},
    {"sort", "set sortedset list dangerous", "keyspace"},
    {"sort_ro", "set sortedset list dangerous", "keyspace"},
    {"swapdb", "dangerous", ""},
    {"wait", "connection", "keyspace"},
};

bool has_word(std::string_view words, std::string_view word) {
  for (auto at = words.find(word); at != std::string_view::npos; at = words.find(word, at + 1)) {
    const auto end = at + word.size();
    if ((at == 0 || words[at - 1] == ' ') && (end == words.size() || words[end] == ' '))
      return true;
  }
  return false;
}

} // namespace

std::span<const std::string_view> all_categories() {
  return all;
}

std::vector<std::string_view> categories_of(const command_description& command, const subcommand* its) {
  const auto flags = its != nullptr ? its->flags : command.flags;
  const auto is_container = its == nullptr && command.name != "command" && !subcommands_of(command.name).empty();
  const auto* renamed = std::find_if(std::begin(by_group), std::end(by_group),
                                     [&](const auto& each) { return each.first == command.group; });
  const auto group = renamed == std::end(by_group) ? command.group : renamed->second;
  const auto* odd = std::find_if(std::begin(exceptions), std::end(exceptions),
                                 [&](const exception& each) { return each.command == command.name; });
  const auto is_one = [&](std::string_view category) {
    if (odd != std::end(exceptions) && (has_word(odd->has, category) || has_word(odd->lacks, category)))
      return has_word(odd->has, category);
    if (category == "read")
      return has_word(flags, "readonly");
    if (category == "slow")
      return !has_word(flags, "fast");
    if (category == "dangerous")
      return has_word(flags, "admin");
    return has_word(flags, category) || (category == group && !is_container);
  };
  auto found = std::vector<std::string_view>{};
  std::copy_if(std::begin(all), std::end(all), std::back_inserter(found), is_one);
  return found;
}

} // namespace troupe::resp
