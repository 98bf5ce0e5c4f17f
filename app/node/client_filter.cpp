#include "app/node/client_filter.hpp"

#include "app/commands/call.hpp"
#include "app/protocol/integer.hpp"
#include "app/protocol/words.hpp"

#include <algorithm>
#include <utility>

namespace troupe::resp {

namespace {

using words = std::span<const std::string_view>;

filter_words bad_filter(std::string_view why) {
  return {{}, std::string{why}};
}

std::string quoted(std::string_view before, std::string_view word) {
  return std::string{before}.append("'").append(word).append("'");
}

client_type type_of(std::string_view word) {
  static constexpr std::pair<std::string_view, client_type> all[] = {
      {"normal", client_type::normal},   {"master", client_type::master}, {"slave", client_type::replica},
      {"replica", client_type::replica}, {"pubsub", client_type::pubsub},
  };
  for (const auto& [name, type] : all)
    if (is_word(word, name))
      return type;
  return client_type::any;
}

} // namespace

bool client_filter::fits(const client_traits& one) const {
  return (ids.empty() || ids.contains(one.id)) && (address.empty() || address == one.address)
      && (local_address.empty() || local_address == one.local_address) && (type == client_type::any || type == one.type)
      && (!user || *user == one.user) && one.id != spared && one.since <= connected_by;
}

bool client_filter::is_whole_user() const {
  return user && ids.empty() && address.empty() && local_address.empty() && type == client_type::any
      && connected_by == instant::max();
}

filter_words read_kill_filter(words given, std::uint64_t asker, instant now) {
  auto found = filter_words{};
  auto& filter = found.filter;
  if (given.size() == 1) {
    filter.address = given.front();
    return found;
  }
  if (given.size() % 2 != 0)
    return bad_filter(commands::syntax_error);
  filter.spared = asker;
  for (std::size_t i = 0; i < given.size(); i += 2) {
    const auto name = given[i];
    const auto value = given[i + 1];
    if (is_word(name, "id")) {
      const auto id = strict_integer(value);
      if (!id || *id < 1)
        return bad_filter("ERR client-id should be greater than 0");
      filter.ids = {static_cast<std::uint64_t>(*id)};
    } else if (is_word(name, "type")) {
      filter.type = type_of(value);
      if (filter.type == client_type::any)
        return bad_filter(quoted("ERR Unknown client type ", value));
    } else if (is_word(name, "maxage")) {
      constexpr std::int64_t longest_age = std::int64_t{1} << 32;
      const auto age = strict_integer(value);
      if (!age || *age < 1)
        return bad_filter(age ? "ERR maxage should be greater than 0" : "ERR maxage is not an integer or out of range");
      filter.connected_by = now - std::chrono::seconds{std::min(*age, longest_age)};
    } else if (is_word(name, "addr")) {
      filter.address = value;
    } else if (is_word(name, "laddr")) {
      filter.local_address = value;
    } else if (is_word(name, "user")) {
      filter.user = value;
    } else if (is_word(name, "skipme") && (is_word(value, "yes") || is_word(value, "no"))) {
      filter.spared = is_word(value, "yes") ? asker : 0;
    } else {
      return bad_filter(commands::syntax_error);
    }
  }
  return found;
}

filter_words read_list_filter(words given) {
  auto found = filter_words{};
  if (given.empty())
    return found;
  if (given.size() == 2 && is_word(given[0], "type")) {
    found.filter.type = type_of(given[1]);
    return found.filter.type == client_type::any ? bad_filter(quoted("ERR Unknown client type ", given[1])) : found;
  }
  if (given.size() < 2 || !is_word(given[0], "id"))
    return bad_filter(commands::syntax_error);
  for (const auto each : given.subspan(1)) {
    const auto id = strict_integer(each);
    if (!id)
      return bad_filter("ERR Invalid client ID");
    found.filter.ids.insert(static_cast<std::uint64_t>(*id));
  }
  return found;
}

} // namespace troupe::resp
