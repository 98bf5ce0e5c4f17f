#include "app/node/caching_client.hpp"

#include "app/protocol/integer.hpp"
#include "app/protocol/reply_writer.hpp"
#include "app/protocol/words.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace troupe::resp {

namespace {

constexpr std::string_view invalidation_head = ">2\r\n$10\r\ninvalidate\r\n";

tracking_words wrong(std::string_view why) {
  return {false, {}, std::string{why}};
}

/// Returns Redis's error for two prefixes that would invalidate the same key twice.
std::string overlap(std::string_view one, std::string_view kind, std::string_view other) {
  return std::string{"ERR Prefix '"}
      .append(one)
      .append("' overlaps with an")
      .append(kind)
      .append(" prefix '")
      .append(other)
      .append("'. Prefixes for a single client must not overlap.");
}

bool begin_alike(std::string_view one, std::string_view other) {
  return one.starts_with(other) || other.starts_with(one);
}

std::string what_overlaps(std::span<const std::string_view> given, const tracking_mode* present) {
  for (std::size_t i = 0; i < given.size(); ++i) {
    if (present != nullptr)
      for (const auto& each : present->prefixes)
        if (begin_alike(given[i], each))
          return overlap(given[i], " existing", each);
    for (const auto each : given.subspan(i + 1))
      if (begin_alike(given[i], each))
        return overlap(given[i], "other provided", each);
  }
  return {};
}

/// Returns the bytes of `texts`, and `beside_each` for each of them.
std::size_t bytes_of_all(const auto& texts, std::size_t beside_each) {
  std::size_t sum = 0;
  for (const auto& each : texts)
    sum += beside_each + each.size();
  return sum;
}

/// What a string takes in a container, with its place in an index.
constexpr std::size_t indexed_bytes = 128;

bool are_too_many(std::span<const std::string_view> given, const tracking_mode* present) {
  const std::set<std::string> none;
  const auto& others = present != nullptr ? present->prefixes : none;
  return given.size() + others.size() > most_prefixes
      || bytes_of_all(given, 0) + bytes_of_all(others, 0) > most_prefix_bytes;
}

} // namespace

tracking_words read_tracking(std::span<const std::string_view> given, const tracking_mode* present,
                             const std::function<bool(std::uint64_t)>& is_there) {
  constexpr std::string_view syntax_error = "ERR syntax error";
  auto mode = tracking_mode{};
  auto prefixes = std::vector<std::string_view>{};
  for (std::size_t i = 1; i < given.size(); ++i) {
    const auto has_more = i + 1 < given.size();
    if (is_word(given[i], "redirect") && has_more) {
      if (mode.redirect != 0)
        return wrong("ERR A client can only redirect to a single other client");
      const auto id = strict_integer(given[++i]);
      if (!id)
        return wrong("ERR value is not an integer or out of range");
      mode.redirect = static_cast<std::uint64_t>(*id);
      if (mode.redirect == 0 || !is_there(mode.redirect))
        return wrong("ERR The client ID you want redirect to does not exist");
    } else if (is_word(given[i], "bcast")) {
      mode.is_broadcast = true;
    } else if (is_word(given[i], "optin")) {
      mode.is_opt_in = true;
    } else if (is_word(given[i], "optout")) {
      mode.is_opt_out = true;
    } else if (is_word(given[i], "noloop")) {
      mode.skips_own = true;
    } else if (is_word(given[i], "prefix") && has_more) {
      prefixes.push_back(given[++i]);
    } else {
      return wrong(syntax_error);
    }
  }
  if (is_word(given[0], "off"))
    return {};
  if (!is_word(given[0], "on"))
    return wrong(syntax_error);
  if (!mode.is_broadcast && !prefixes.empty())
    return wrong("ERR PREFIX option requires BCAST mode to be enabled");
  if (present != nullptr && present->is_broadcast != mode.is_broadcast)
    return wrong("ERR You can't switch BCAST mode on/off before disabling tracking for this client, and then "
                 "re-enabling it with a different mode.");
  if (mode.is_broadcast && (mode.is_opt_in || mode.is_opt_out))
    return wrong("ERR OPTIN and OPTOUT are not compatible with BCAST");
  if (mode.is_opt_in && mode.is_opt_out)
    return wrong("ERR You can't specify both OPTIN mode and OPTOUT mode");
  if (present != nullptr && ((mode.is_opt_in && present->is_opt_out) || (mode.is_opt_out && present->is_opt_in)))
    return wrong("ERR You can't switch OPTIN/OPTOUT mode before disabling tracking for this client, and then "
                 "re-enabling it with a different mode.");
  if (are_too_many(prefixes, present))
    return wrong("ERR a client may track 1024 prefixes of 65536 bytes in all; use fewer or shorter ones");
  if (auto words = what_overlaps(prefixes, present); !words.empty())
    return wrong(words);
  if (mode.is_broadcast && prefixes.empty())
    prefixes.emplace_back();
  mode.prefixes.insert(prefixes.begin(), prefixes.end());
  return {true, std::move(mode), {}};
}

caching_client::caching_client(std::shared_ptr<tracking_table> table, std::uint64_t id, tracking_mode mode)
    : table_{std::move(table)}, id_{id} {
  change(std::move(mode));
}

void caching_client::change(tracking_mode mode) {
  table_->begin(id_, mode.skips_own);
  for (const auto& each : mode.prefixes)
    table_->add_prefix(id_, each);
  mode.prefixes.merge(mode_.prefixes);
  mode_ = std::move(mode);
  prefix_bytes_ = 2 * bytes_of_all(mode_.prefixes, indexed_bytes); // The table has them, too.
  is_broken = false;
}

std::string_view caching_client::mark_next(std::string_view answer) {
  const auto is_yes = is_word(answer, "yes");
  if (!is_yes && !is_word(answer, "no"))
    return "ERR syntax error";
  if (is_yes && !mode_.is_opt_in)
    return "ERR CLIENT CACHING YES is only valid when tracking is enabled in OPTIN mode.";
  if (!is_yes && !mode_.is_opt_out)
    return "ERR CLIENT CACHING NO is only valid when tracking is enabled in OPTOUT mode.";
  is_next_marked_ = true;
  return {};
}

void caching_client::begin_transaction() {
  queued_ = std::vector<std::string>{};
  queued_bytes_ = 0;
  is_queue_marked_ = is_next_marked_;
}

void caching_client::queue(std::vector<std::string> keys) {
  if (!may_keep(is_queue_marked_) || queued_.size() > most_tracked_keys)
    return;
  queued_bytes_ += bytes_of_all(keys, indexed_bytes);
  std::move(keys.begin(), keys.end(), std::back_inserter(queued_));
}

void caching_client::queue_mark(std::string_view answer) {
  is_queue_marked_ = is_queue_marked_ || is_word(answer, mode_.is_opt_in ? "yes" : "no");
}

bool caching_client::may_keep(bool is_marked) const {
  return mode_.is_opt_in ? is_marked : !(mode_.is_opt_out && is_marked);
}

void caching_client::read(std::uint64_t command, std::vector<std::string> keys) {
  if (may_keep(is_next_marked_))
    remember(command, std::move(keys));
}

void caching_client::remember(std::uint64_t command, std::vector<std::string> keys) {
  if (keys.empty())
    return;
  const auto is_long = [](const std::string& key) { return key.size() > most_tracked_key_bytes; };
  if (keys.size() > most_tracked_keys || std::ranges::any_of(keys, is_long)) {
    later_.emplace(command + 1, invalidation_message({}));
    return;
  }
  const auto what = tracked_read{command, table_->applied()};
  if (!mode_.is_broadcast)
    for (const auto& each : keys)
      table_->remember(each, id_, what);
  reading_bytes_ += bytes_of_all(keys, indexed_bytes);
  readings_.push_back({what, std::move(keys)});
  for (const auto& each : readings_.back().keys)
    readings_by_key_.try_emplace({each, command}, &readings_.back());
}

void caching_client::invalidate(const invalidation& what, std::uint64_t open) {
  const auto message = invalidation_message(what.keys);
  if (what.own && *what.own >= open) {
    // The message follows the reply to the client's own write, and so all reads that missed the change. That reply
    // comes soon, since a blocked command has changed nothing.
    later_.emplace(*what.own + 1, message);
    return;
  }
  if (mode_.is_broadcast || what.keys.empty() || what.read < open)
    later_.emplace(0, message);
  const auto misses_change = [&](const reading& each) {
    return !each.is_void && each.what.command >= open && each.what.since < what.entry
        && !(what.own && each.what.command > *what.own);
  };
  if (what.keys.empty()) {
    for (auto& each : readings_)
      if (misses_change(each)) {
        each.is_void = true;
        later_.emplace(each.what.command + 1, message);
      }
    return;
  }
  // A key leaves the index, so that it is invalidated only once behind each reply.
  std::map<std::uint64_t, std::vector<std::string>> missed; // By command.
  for (const auto& key : what.keys)
    for (auto at = readings_by_key_.lower_bound({key, 0}); at != readings_by_key_.end() && at->first.first == key;)
      if (misses_change(*at->second)) {
        missed[at->first.second].push_back(key);
        at = readings_by_key_.erase(at);
      } else {
        ++at;
      }
  for (const auto& [command, keys] : missed)
    later_.emplace(command + 1, invalidation_message(keys));
}

std::vector<std::string> caching_client::due(std::uint64_t open) {
  for (; !readings_.empty() && readings_.front().what.command < open; readings_.pop_front()) {
    const auto& done = readings_.front();
    reading_bytes_ -= bytes_of_all(done.keys, indexed_bytes);
    for (const auto& each : done.keys)
      readings_by_key_.erase({each, done.what.command});
  }
  auto messages = std::vector<std::string>{};
  for (auto at = later_.begin(); at != later_.end() && at->first <= open; at = later_.erase(at))
    messages.push_back(std::move(at->second));
  return messages;
}

std::string invalidation_message(std::span<const std::string> keys) {
  auto text = std::string{invalidation_head};
  auto reply = commands::reply_writer{text, true};
  if (keys.empty())
    reply.null();
  else
    reply.array(keys.size());
  for (const auto& each : keys)
    reply.bulk(each);
  return text;
}

std::string as_channel_message(std::string_view invalidation) {
  const auto keys = invalidation.substr(invalidation_head.size());
  return std::string{"*3\r\n$7\r\nmessage\r\n$20\r\n__redis__:invalidate\r\n"}.append(keys == "_\r\n" ? reply::null
                                                                                                      : keys);
}

std::string broken_redirect_message(std::uint64_t other) {
  auto text = std::string{">2\r\n"};
  auto reply = commands::reply_writer{text, true};
  reply.bulk("tracking-redir-broken");
  reply.integer(other);
  return text;
}

} // namespace troupe::resp
