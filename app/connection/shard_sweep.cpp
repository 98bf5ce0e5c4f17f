#include "app/connection/shard_sweep.hpp"

#include "app/connection/number_line.hpp"
#include "app/kv/cursor.hpp"
#include "app/protocol/reply.hpp"
#include "messages/features.hpp"

#include <algorithm>
#include <charconv>
#include <deque>
#include <map>
#include <random>

namespace troupe::resp {

namespace {

constexpr auto partly_flushed = "UNCERTAIN some shards may be flushed, and others not; send the command again";

/// A cursor has 8 bits for its shard, and the top bits of a key's hash below: a prefix, or these in release 0.3.
constexpr int long_cursor_hash_bits = 56;

/// Each short answer lets a sweep ask so many more shards at once. So their number grows fourfold with each round.
constexpr std::size_t sweep_growth = 3;

/// Sends a command to shards until they are through or the reply is whole. It begins with `at_once` of them.
/// It asks more at a time while their answers, judged by the largest so far, fit into `output_pause_bytes`.
class shard_sweep : public pending_command {
public:
  shard_sweep(const connection_call& c, std::deque<std::uint16_t> shards, std::size_t at_once)
      : row_{c.row}, arguments_{c.arguments.begin(), c.arguments.end()}, left_{std::move(shards)}, at_once_{at_once},
        sequence_{c.connection.requests.replies().next_sequence()}, reads_{c.connection.multi.watched().empty()
                                                                               ? c.connection.requests.reads()
                                                                               : read_policy{}} {}

  void submit_next(connection_state& connection) {
    const std::vector<std::string_view> words{arguments_.begin(), arguments_.end()};
    for (; !left_.empty() && may_ask(connection.limits); left_.pop_front(), ++under_way_) {
      std::string content;
      connection.encoder.append_call(content, row_, words);
      connection.requests.submit_part(sequence_, left_.front(), row_.is_write() ? operation::command : operation::query,
                                      content, row_.is_write() ? read_policy{} : reads_, largest_answer_);
    }
  }

  output step(const event& what, connection_state& connection) final {
    const auto* answer = std::get_if<answered>(&what);
    if (answer == nullptr)
      return {};
    if (const auto entry = commands::query_for_log(answer->reply)) {
      connection.requests.submit_part(sequence_, answer->store, operation::command, *entry, {}, largest_answer_);
      return {};
    }
    --under_way_;
    ++answers_;
    largest_answer_ = std::max(largest_answer_, answer->reply.size());
    may_have_written_ = may_have_written_ || (row_.is_write() && (answer->refused || !answer->reply.starts_with('-')));
    if (error_.empty())
      receive(answer->store, answer->reply);
    submit_next(connection);
    if (under_way_ > 0)
      return {};
    if (!error_.empty() && may_have_written_)
      error_ = error_reply(partly_flushed);
    return {.is_done = true, .reply = error_.empty() ? whole() : error_};
  }

  [[nodiscard]] bool is_empty() const { return left_.empty(); }
  /// Returns the reply by the answers so far.
  [[nodiscard]] virtual std::string whole() const = 0;

protected:
  virtual void add(std::uint16_t shard, std::string_view answer) = 0;
  /// Takes an answer or an error.
  virtual void receive(std::uint16_t shard, std::string_view answer) {
    answer.starts_with('-') ? fail(std::string{answer}) : add(shard, answer);
  }
  /// Returns whether the reply is likely to need a shard that has not been asked.
  [[nodiscard]] virtual bool needs_more() const { return true; }

  void fail(std::string error) {
    left_.clear();
    if (error_.empty())
      error_ = std::move(error);
  }

  [[nodiscard]] bool fits(std::string_view array) const { return items_.size() + array.size() <= kv::max_answer_bytes; }

  /// Adds the elements of an array to `items_`.
  void add_items(std::string_view array) {
    count_ += take_number_line(array);
    items_ += array;
    if (items_.size() > kv::max_answer_bytes)
      fail(error_reply(commands::read_too_large));
  }

  [[nodiscard]] std::string all_items() const {
    std::string text;
    reply::append_array(text, count_);
    return text + items_;
  }

  const commands::command& row_;
  std::vector<std::string> arguments_;
  std::deque<std::uint16_t> left_;
  std::uint64_t count_ = 0;

private:
  [[nodiscard]] bool may_ask(const client_limits& limits) const {
    const bool has_room = under_way_ < at_once_ + sweep_growth * answers_
        && (under_way_ + 1) * largest_answer_ <= limits.output_pause_bytes;
    return (under_way_ < at_once_ || has_room) && needs_more();
  }

  std::size_t at_once_;
  std::uint64_t sequence_;
  read_policy reads_;
  std::size_t under_way_ = 0;
  std::size_t answers_ = 0;
  std::size_t largest_answer_ = 0;
  bool may_have_written_ = false;
  std::string items_;
  std::string error_;
};

class size_sweep final : public shard_sweep {
public:
  using shard_sweep::shard_sweep;
  void add(std::uint16_t /*shard*/, std::string_view answer) override { count_ += take_number_line(answer); }
  [[nodiscard]] std::string whole() const override { return ':' + std::to_string(count_) + "\r\n"; }
};

class flush_sweep final : public shard_sweep {
public:
  using shard_sweep::shard_sweep;
  void add(std::uint16_t /*shard*/, std::string_view /*answer*/) override {}
  [[nodiscard]] std::string whole() const override { return std::string{reply::ok}; }
};

class keys_sweep final : public shard_sweep {
public:
  using shard_sweep::shard_sweep;
  void add(std::uint16_t /*shard*/, std::string_view answer) override { add_items(answer); }
  [[nodiscard]] std::string whole() const override { return all_items(); }
};

class random_sweep final : public shard_sweep {
public:
  random_sweep(const connection_call& c, std::deque<std::uint16_t> shards, std::size_t at_once)
      : shard_sweep{c, std::move(shards), at_once}, null_{c.connection.client.resp3 ? "_\r\n" : "$-1\r\n"} {
    std::mt19937_64 dice{c.connection.encoder.draw()};
    std::ranges::shuffle(left_, dice);
  }

  void add(std::uint16_t /*shard*/, std::string_view answer) override {
    if (answer == null_ || !found_.empty())
      return;
    found_ = answer;
    left_.clear();
  }
  [[nodiscard]] std::string whole() const override { return found_.empty() ? std::string{null_} : found_; }

private:
  std::string_view null_;
  std::string found_;
};

/// Goes on to the next shard until it has about `COUNT` keys, or a shard stops before its end.
/// It asks shards ahead, but uses their answers in order, and drops those behind the end of the page.
class scan_sweep final : public shard_sweep {
public:
  scan_sweep(const connection_call& c, std::deque<std::uint16_t> shards, std::uint64_t cursor)
      : shard_sweep{c, std::move(shards), 1} {
    const bool is_short = cursor >> kv::cursor_prefix_bits < shard_count;
    const bool all_read_prefixes = has_feature(c.connection.node.level, feature::prefix_cursors);
    const auto given_bits = is_short ? kv::cursor_prefix_bits : long_cursor_hash_bits;
    const auto first = cursor >> given_bits;
    const auto hash = cursor << (64 - given_bits);
    if (is_short || all_read_prefixes)
      hash_bits_ = kv::cursor_prefix_bits;
    began_at_ = cursor_at(first, hash);
    std::erase_if(left_, [&](auto shard) { return shard < first; });
    unused_ = left_;
    const auto in_shard = is_short && all_read_prefixes ? hash >> (64 - given_bits) : hash;
    arguments_[1] = std::to_string(!left_.empty() && left_.front() == first ? in_shard : 0);
    for (std::size_t i = 2; i + 1 < c.size(); i += 2)
      if (c.is(i, "count"))
        std::from_chars(c[i + 1].data(), c[i + 1].data() + c[i + 1].size(), wanted_);
  }

  // The rest of a shard does not show how large shards are. So only whole ones let the sweep ask ahead.
  [[nodiscard]] bool needs_more() const override {
    const auto asked = unused_.size() - left_.size();
    return asked == 0 || (asked <= sweep_growth * whole_shards_ && count_ + asked * count_ / whole_shards_ < wanted_);
  }

  void receive(std::uint16_t shard, std::string_view answer) override {
    if (unused_.empty())
      return;
    if (shard != unused_.front()) {
      early_bytes_ += answer.size();
      early_[shard] = early_bytes_ <= kv::max_answer_bytes ? answer : std::string_view{};
      return;
    }
    shard_sweep::receive(shard, answer);
    while (!unused_.empty() && early_.contains(unused_.front())) {
      const auto next = early_.extract(unused_.front());
      next.mapped().empty() ? end_page() : shard_sweep::receive(next.key(), next.mapped());
    }
  }

  void add(std::uint16_t shard, std::string_view answer) override {
    take_number_line(answer);
    take_number_line(answer);
    const auto hash = kv::hash_at(kv::cursor_form::prefix, take_number_line(answer));
    if (count_ > 0 && next_ != began_at_ && !fits(answer)) // The next call begins with this shard.
      return end_page();
    add_items(answer);
    if (hash != 0) {
      next_ = cursor_at(shard, hash);
    } else {
      whole_shards_ += arguments_[1] == "0" ? 1 : 0;
      unused_.pop_front();
      next_ = unused_.empty() ? 0 : cursor_at(unused_.front(), 0);
    }
    arguments_[1] = std::to_string(hash);
    if (hash != 0 && next_ == began_at_) // The cursor cannot tell these keys apart.
      left_.push_front(shard);
    else if (hash != 0 || count_ >= wanted_)
      end_page();
  }

  [[nodiscard]] std::string whole() const override {
    std::string text = "*2\r\n";
    reply::append_bulk(text, std::to_string(next_));
    return text + all_items();
  }

private:
  [[nodiscard]] std::uint64_t cursor_at(std::uint64_t shard, std::uint64_t hash) const {
    return shard << hash_bits_ | hash >> (64 - hash_bits_);
  }

  void end_page() {
    left_.clear();
    unused_.clear();
    early_.clear();
  }

  std::deque<std::uint16_t> unused_; ///< The shards that were asked and are not in the page yet, and then `left_`.
  std::map<std::uint16_t, std::string> early_; ///< Answers that wait for an earlier shard's. Empty if it had no room.
  std::size_t early_bytes_ = 0;
  std::size_t whole_shards_ = 0;          ///< In the page.
  int hash_bits_ = long_cursor_hash_bits; ///< Of the cursor in the reply.
  std::uint64_t began_at_ = 0;
  std::uint64_t next_ = 0;
  std::uint64_t wanted_ = 10;
};

std::deque<std::uint16_t> shards_for(const connection_call& c) {
  const auto& node = c.connection.node;
  const bool wants_own = c.connection.client.who.origin.is_cluster_client && !c.row.is_write();
  std::deque<std::uint16_t> shards;
  for (std::uint16_t shard = 0; shard < shard_count; ++shard)
    if (!wants_own || node.slots.master_of(shard).value() == node.home.node)
      shards.push_back(shard);
  return shards;
}

/// Returns null for a malformed cursor.
std::unique_ptr<shard_sweep> make_sweep(const connection_call& c, std::deque<std::uint16_t> shards) {
  constexpr std::size_t few_at_once = 8; // Each answer may be large.
  if (c.row.is_write())
    return std::make_unique<flush_sweep>(c, std::move(shards), shard_count);
  if (c.row.name == "dbsize")
    return std::make_unique<size_sweep>(c, std::move(shards), shard_count);
  if (c.row.name == "keys")
    return std::make_unique<keys_sweep>(c, std::move(shards), few_at_once);
  if (c.row.name == "randomkey")
    return std::make_unique<random_sweep>(c, std::move(shards), few_at_once);
  std::uint64_t cursor = 0;
  const auto read = std::from_chars(c[1].data(), c[1].data() + c[1].size(), cursor);
  if (read.ec != std::errc{} || read.ptr != c[1].data() + c[1].size())
    return nullptr;
  return std::make_unique<scan_sweep>(c, std::move(shards), cursor);
}

} // namespace

dispatch_result sweep_shards(const connection_call& c) {
  constexpr std::size_t most_command_bytes = std::size_t{64} << 10; // Each shard gets a copy.
  auto& requests = c.connection.requests;
  if (!requests.is_idle())
    return dispatch_result::postponed();
  if (entry_encoder::encoded_bytes(c.arguments) > most_command_bytes)
    return c.error("ERR a command for all shards may have 64 KiB at most; nothing was done");
  auto shards = shards_for(c);
  auto sweep = make_sweep(c, shards);
  if (!sweep)
    return c.error("ERR invalid cursor");
  if (sweep->is_empty())
    return c.reply(sweep->whole());
  requests.aim_at(shards.front());
  if (!requests.admit(shards.size() * entry_encoder::encoded_bytes(c.arguments)))
    return dispatch_result::done();
  requests.reserve(c);
  sweep->submit_next(c.connection);
  return dispatch_result::awaiting(std::move(sweep));
}

} // namespace troupe::resp
