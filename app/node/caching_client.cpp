#include "app/node/caching_client.hpp"

#include "app/commands/key_specs.hpp"
#include "app/protocol/integer.hpp"
#include "app/protocol/reply_writer.hpp"
#include "app/protocol/words.hpp"
#include "app/store/awaited.hpp"
#include "app/store/script_report.hpp"
#include "messages/features.hpp"

#include <algorithm>
#include <limits>
#include <utility>
#include <vector>

namespace troupe::resp {

namespace {

constexpr std::string_view invalidation_head = ">2\r\n$10\r\ninvalidate\r\n";

constexpr auto no_position = std::numeric_limits<std::size_t>::max();

bool runs_script(const commands::command& row) {
  return row.has(commands::evaluated) && row.container == nullptr;
}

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
  table_->begin(id_, *this);
  change(std::move(mode));
}

caching_client::~caching_client() {
  table_->redirect(mode_.redirect, 0);
  table_->end(id_);
}

void caching_client::change(tracking_mode mode) {
  table_->redirect(mode_.redirect, mode.redirect);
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
  queued_ = 0;
  marked_from_ = is_next_marked_ ? 0 : no_position;
  has_scripts_ = false;
}

void caching_client::queue(const commands::command& row, command_words arguments) {
  if (row.name == "client|caching" && is_word(arguments[2], mode_.is_opt_in ? "yes" : "no"))
    marked_from_ = std::min(marked_from_, queued_);
  has_scripts_ = has_scripts_ || runs_script(row);
  ++queued_;
}

tracked_positions caching_client::positions(std::size_t marked_from) const {
  if (mode_.is_broadcast)
    return {};
  return {mode_.is_opt_in ? marked_from : 0, mode_.is_opt_out ? marked_from : no_position};
}

std::uint64_t caching_client::submit(std::uint64_t sequence, const commands::command& row, command_words arguments,
                                     bool is_query, feature_level level) {
  const auto number = table_->next_number();
  reply_order::operation next{number, sequence, is_query};
  const bool is_transaction = row.name == "exec";
  if (is_transaction || row.has(commands::readonly) || runs_script(row))
    next.tracked = positions(is_transaction ? marked_from_ : is_next_marked_ ? 0 : no_position);
  if (!next.tracked.empty() && !is_query) {
    next.reads_others =
        !has_feature(level, feature::script_reports) && (is_transaction ? has_scripts_ : runs_script(row));
  } else if (const auto keys = next.tracked.empty() ? std::nullopt : commands::find_keys(row.key_specs(), arguments)) {
    const auto is_long = [](const commands::found_key& each) { return each.key.size() > kv::most_tracked_key_bytes; };
    next.reads_others = keys->size() > kv::most_tracked_keys || std::ranges::any_of(*keys, is_long);
    for (const auto& each : std::span{*keys}.first(next.reads_others ? 0 : keys->size()))
      next.keys.emplace_back(each.key);
  }
  if (table_->is_sharded())
    return submit_to_shards(next,
                            row.name != "ping" && !(row.has(commands::blocking) && commands::may_wait(arguments)));
  order_.submit(std::move(next));
  return number;
}

// A query's keys are tracked before it runs, and what invalidates them waits for its reply. A shard reports the reads
// of an entry, in order with its changes.
std::uint64_t caching_client::submit_to_shards(const reply_order::operation& next, bool holds_invalidations) {
  if (holds_invalidations)
    order_.hold_after(next.sequence);
  for (const auto& each : next.keys)
    table_->remember(each, id_);
  if (next.reads_others)
    invalidate({}, change_cause::own);
  return !next.tracked.empty() || mode_.skips_own ? next.number : 0;
}

tracked_positions caching_client::tracked_by(std::uint64_t number) const {
  if (table_->is_sharded()) // The operation may have ended.
    return {0, mode_.is_broadcast ? 0 : no_position};
  const auto* reading = order_.placed(number);
  return reading != nullptr ? reading->tracked : tracked_positions{};
}

std::uint64_t caching_client::resubmit(std::uint64_t sequence) {
  if (table_->is_sharded())
    return mode_.skips_own ? table_->next_number() : 0;
  const auto number = table_->next_number();
  order_.reopen(sequence);
  order_.submit({.number = number, .sequence = sequence, .tracked = order_.tracked_by(sequence)});
  return number;
}

void caching_client::place_query(const reply_order::operation& query) {
  if (order_.place(query.number))
    for (const auto& each : query.keys)
      table_->remember(each, id_);
}

// A write that runs after its client has got UNCERTAIN is no longer its own: the client may have read the key since.
change_cause caching_client::cause_of(const kv::key_user& by) const {
  if (by.client != id_)
    return change_cause::others;
  if (table_->is_sharded())
    return !by.is_served && by.number > refused_at_ ? change_cause::own : change_cause::others;
  if (!by.is_served)
    return order_.placed(by.number) != nullptr ? change_cause::own : change_cause::others;
  return waiter && waiter->home.start == by.start && waiter->number == by.number ? change_cause::served
                                                                                 : change_cause::others;
}

void caching_client::invalidate(std::span<const std::string_view> keys, change_cause cause) {
  order_.add(invalidation_message(keys), cause);
}

std::string invalidation_message(std::span<const std::string_view> keys) {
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
