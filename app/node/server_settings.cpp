#include "app/node/server_settings.hpp"

#include "app/commands/glob.hpp"
#include "app/protocol/integer.hpp"
#include "app/protocol/words.hpp"

#include <algorithm>
#include <cstdlib>
#include <map>
#include <optional>

namespace troupe::resp {

namespace {

constexpr std::size_t most_setting_bytes = std::size_t{16} << 10;

/// Returns a parameter's index in the table. Ignores case, and accepts old names.
std::optional<std::size_t> place_of(std::string_view name) {
  const auto all = all_parameters();
  const auto found = std::find_if(all.begin(), all.end(), [&](const parameter& each) {
    return is_word(name, each.name) || (!each.old_name.empty() && is_word(name, each.old_name));
  });
  return found == all.end() ? std::nullopt : std::optional{static_cast<std::size_t>(found - all.begin())};
}

std::string failure(std::string_view name, std::string_view why) {
  return std::string{"ERR CONFIG SET failed (possibly related to argument '"}.append(name).append("') - ").append(why);
}

} // namespace

server_settings::server_settings(const pairs& of_this_node, std::uint64_t most_clients) : most_clients_{most_clients} {
  for (const auto& each : all_parameters())
    texts_.emplace_back(each.fallback);
  for (const auto& [name, text] : of_this_node)
    if (const auto at = place_of(name))
      texts_[*at] = text;
  take_over();
  flags_ = now_;
  leader_policy_ = now_.policy;
}

server_settings::pairs server_settings::matching(std::span<const std::string_view> patterns) const {
  const auto all = all_parameters();
  std::map<std::pair<std::size_t, bool>, std::string_view> names; // By parameter, and whether the name is its old one.
  for (const auto text : patterns) {
    const commands::glob pattern{lower_case(text)};
    for (std::size_t i = 0; i < all.size(); ++i)
      for (const bool is_old : {false, true})
        if (const auto name = is_old ? all[i].old_name : all[i].name; !name.empty() && pattern.matches(name))
          names.try_emplace({i, is_old}, is_word(text, name) ? text : name);
  }
  auto shown = pairs{};
  for (const auto& [place, name] : names)
    shown.emplace_back(name, texts_[place.first]);
  return shown;
}

std::string server_settings::set(std::span<const std::string_view> names_and_values) {
  auto chosen = std::vector<std::size_t>{};
  for (std::size_t i = 0; i < names_and_values.size(); i += 2) {
    const auto name = names_and_values[i];
    const auto at = place_of(name);
    if (!at)
      return std::string{"ERR Unknown option or number of arguments for CONFIG SET - '"}.append(name).append("'");
    const auto& one = all_parameters()[*at];
    if (one.use == treatment::fixed)
      return failure(name, "can't set immutable config");
    if (one.use == treatment::guarded)
      return failure(name,
                     "can't set protected config: no client command names a file on the server; use troupe backup");
    if (names_and_values[i + 1].size() > most_setting_bytes)
      return failure(name, "a value may have 16384 bytes at most");
    const auto is_other_name = [&](std::size_t earlier) {
      return is_word(names_and_values[2 * earlier], lower_case(name));
    };
    for (std::size_t earlier = 0; earlier < chosen.size(); ++earlier)
      if (is_other_name(earlier))
        return failure(name, "duplicate parameter");
    chosen.push_back(*at);
  }
  auto changed = texts_;
  for (std::size_t i = 0; i < chosen.size(); ++i) {
    const auto name = names_and_values[2 * i];
    const auto& one = all_parameters()[chosen[i]];
    auto& text = changed[chosen[i]];
    auto read = read_parameter(one, names_and_values[2 * i + 1], text);
    if (!read.wrong.empty())
      return failure(name, read.wrong);
    if (one.use == treatment::unable && read.text != text)
      return failure(name, one.why);
    if (one.name == "maxclients" && static_cast<std::uint64_t>(*strict_integer(read.text)) > most_clients_)
      return failure(name,
                     "The operating system is not able to handle the specified number of clients, try with "
                         + std::to_string(most_clients_));
    text = std::move(read.text);
  }
  texts_ = std::move(changed);
  take_over();
  return {};
}

void server_settings::show(const kv::cluster_settings& replicated) {
  texts_[*place_of(kv::cluster_settings::events_name)] = kv::letters_of(replicated.events);
  texts_[*place_of(kv::cluster_settings::block_entries_name)] = std::to_string(replicated.block_entries);
  set_policy_ = replicated.policy;
  show_policy();
}

void server_settings::follow_policy(kv::eviction_policy of_leader) {
  if (std::exchange(leader_policy_, of_leader) != of_leader && !set_policy_)
    show_policy();
}

void server_settings::show_policy() {
  now_.policy = set_policy_.value_or(leader_policy_);
  texts_[*place_of(kv::cluster_settings::policy_name)] = kv::name_of(now_.policy);
}

std::string_view server_settings::value_of(std::string_view name) const {
  const auto at = place_of(name);
  return at ? std::string_view{texts_[*at]} : std::string_view{};
}

void server_settings::take_over() {
  const auto number = [this](std::string_view name) { return strict_integer(value_of(name)).value_or(0); };
  now_.slower_than = number("slowlog-log-slower-than");
  now_.slow_log_entries = static_cast<std::size_t>(number("slowlog-max-len"));
  now_.latency_threshold = number("latency-monitor-threshold");
  now_.tracks_latency = value_of("latency-tracking") == "yes";
  now_.busy_after = std::chrono::milliseconds{number("busy-reply-threshold")};
  now_.max_clients = static_cast<std::uint64_t>(number("maxclients"));
  now_.idle_time = std::chrono::seconds{number("timeout")};
  now_.password = value_of("requirepass");
  now_.max_memory = static_cast<std::uint64_t>(number("maxmemory"));
  now_.policy =
      kv::eviction_policy_of(value_of(kv::cluster_settings::policy_name)).value_or(kv::eviction_policy::noeviction);
  const auto limit = [&](std::string_view name) { return static_cast<std::uint64_t>(number(name)); };
  now_.encodings = {limit("hash-max-listpack-entries"), limit("hash-max-listpack-value"),
                    limit("set-max-intset-entries"), limit("zset-max-listpack-entries"),
                    limit("zset-max-listpack-value")};
  now_.percentiles.clear();
  const auto percentiles = std::string{value_of("latency-tracking-info-percentiles")};
  for (const char* at = percentiles.c_str(); *at != '\0';) {
    char* end = nullptr;
    now_.percentiles.push_back(std::strtod(at, &end));
    at = *end == ' ' ? end + 1 : end;
  }
}

} // namespace troupe::resp
