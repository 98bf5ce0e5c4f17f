#include "app/node/slow_log.hpp"

#include "app/protocol/parser.hpp"

#include <utility>

namespace troupe::resp {

namespace {

constexpr std::size_t most_arguments = 32;
constexpr std::size_t most_bytes = 128;

} // namespace

std::vector<std::string> shown_arguments(std::span<const std::string_view> arguments) {
  const auto shown = arguments.size() <= most_arguments ? arguments.size() : most_arguments - 1;
  auto all = std::vector<std::string>{};
  all.reserve(shown + 1);
  for (const auto one : arguments.first(shown))
    if (one.size() <= most_bytes)
      all.emplace_back(one);
    else
      all.push_back(std::string{one.substr(0, most_bytes)} + "... (" + std::to_string(one.size() - most_bytes)
                    + " more bytes)");
  if (shown < arguments.size())
    all.push_back("... (" + std::to_string(arguments.size() - shown) + " more arguments)");
  return all;
}

std::vector<std::string> slow_command::arguments() const {
  const auto limits = client_limits{};
  auto reader = parser{limits};
  reader.feed(text);
  if (reader.next() != parser::outcome::command)
    return {};
  const auto all = reader.arguments();
  return is_cut ? std::vector<std::string>{all.begin(), all.end()} : shown_arguments(all);
}

void slow_log::add(slow_command one, std::size_t most) {
  one.id = next_id_++;
  entries_.push_front(std::move(one));
  while (entries_.size() > most)
    entries_.pop_back();
}

} // namespace troupe::resp
