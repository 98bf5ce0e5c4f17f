#include "app/connection/shard_sweep.hpp"

#include "app/connection/level_commands.hpp"
#include "app/kv/cursor.hpp"
#include "app/protocol/reply.hpp"
#include "app/protocol/reply_parts.hpp"
#include "messages/features.hpp"

#include <charconv>
#include <deque>
#include <random>

namespace troupe::resp {

namespace {

constexpr auto partly_flushed = "UNCERTAIN some shards may be flushed, and others not; send the command again";

/// A cursor has 8 bits for its shard, and the top bits of a key's hash below: a prefix, or these in release 0.3.
constexpr int long_cursor_hash_bits = 56;

/// Removes a line such as `*3` or `:7` from the front of `reply`, and returns its number.
std::uint64_t take_number_line(std::string_view& reply) {
  std::uint64_t number = 0;
  const auto end = reply.find("\r\n");
  std::from_chars(reply.data() + (reply.front() >= '0' && reply.front() <= '9' ? 0 : 1), reply.data() + end, number);
  reply.remove_prefix(end + 2);
  return number;
}

/// Sends a command to shards, some at a time, until they are through or the reply is whole.
class shard_sweep : public pending_command {
public:
  shard_sweep(const connection_call& c, std::deque<std::uint16_t> shards, std::size_t at_once)
      : row_{c.row}, arguments_{c.arguments.begin(), c.arguments.end()}, left_{std::move(shards)}, at_once_{at_once},
        sequence_{c.connection.requests.replies().next_sequence()}, reads_{c.connection.multi.watched().empty()
                                                                               ? c.connection.requests.reads()
                                                                               : read_policy{}} {}

  void submit_next(connection_state& connection) {
    for (; !left_.empty() && under_way_ < at_once_; left_.pop_front(), ++under_way_) {
      std::string content;
      connection.encoder.append_call(content, row_, words_for(left_.front()));
      connection.requests.submit_part(sequence_, left_.front(), row_.is_write() ? operation::command : operation::query,
                                      content, row_.is_write() ? read_policy{} : reads_);
    }
  }

  output step(const event& what, connection_state& connection) final {
    const auto* answer = std::get_if<answered>(&what);
    if (answer == nullptr)
      return {};
    if (const auto entry = commands::query_for_log(answer->reply)) {
      connection.requests.submit_part(sequence_, answer->store, operation::command, *entry);
      return {};
    }
    --under_way_;
    may_have_written_ = may_have_written_
        || (row_.is_write() && (!answer->reply.starts_with('-') || answer->refused == refusal::uncertain));
    if (answer->refused && row_.name.starts_with("flush"))
      fail(error_reply(partly_flushed));
    else if (answer->reply.starts_with('-'))
      fail(std::string{answer->reply});
    else if (error_.empty())
      add(answer->store, answer->reply);
    submit_next(connection);
    if (under_way_ > 0)
      return {};
    if (!error_.empty() && may_have_written_ && error_ != error_reply(partly_flushed))
      error_ = error_reply("UNCERTAIN some of the keys may be deleted, and others not; send the command again");
    return {.is_done = true, .reply = error_.empty() ? whole() : error_};
  }

  [[nodiscard]] bool is_empty() const { return left_.empty(); }
  /// Returns the reply by the answers so far.
  [[nodiscard]] virtual std::string whole() const = 0;

protected:
  virtual void add(std::uint16_t shard, std::string_view answer) = 0;
  [[nodiscard]] virtual std::vector<std::string_view> words_for(std::uint16_t /*shard*/) const {
    return {arguments_.begin(), arguments_.end()};
  }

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
  std::size_t at_once_;
  std::uint64_t sequence_;
  read_policy reads_;
  std::size_t under_way_ = 0;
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

/// Gives each shard its own keys. MGET's values return to their places, and other replies are added up.
class key_sweep final : public shard_sweep {
public:
  key_sweep(const connection_call& c, std::size_t at_once)
      : shard_sweep{c, {}, at_once}, values_(c.row.name == "mget" ? c.size() - 1 : 0) {
    for (std::size_t i = 1; i < c.size(); ++i)
      places_[shard_of(slot_of(c[i]))].push_back(i);
    for (const auto& [shard, places] : places_)
      left_.push_back(shard);
  }

  [[nodiscard]] std::vector<std::string_view> words_for(std::uint16_t shard) const override {
    std::vector<std::string_view> words{arguments_.front()};
    for (const auto place : places_.at(shard))
      words.emplace_back(arguments_[place]);
    return words;
  }

  void add(std::uint16_t shard, std::string_view answer) override {
    count_ += take_number_line(answer);
    if ((bytes_ += answer.size()) > kv::max_answer_bytes)
      return fail(error_reply(commands::read_too_large));
    if (!values_.empty())
      for (const auto place : places_.at(shard))
        answer.remove_prefix(values_[place - 1].assign(answer, 0, first_reply_bytes(answer)).size());
  }

  [[nodiscard]] std::string whole() const override {
    auto text = (values_.empty() ? ':' : '*') + std::to_string(count_) + "\r\n";
    for (const auto& each : values_)
      text += each;
    return text;
  }

private:
  std::map<std::uint16_t, std::vector<std::size_t>> places_; ///< Of each shard's keys among the arguments.
  std::vector<std::string> values_;
  std::size_t bytes_ = 0;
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
    const auto in_shard = is_short && all_read_prefixes ? hash >> (64 - given_bits) : hash;
    arguments_[1] = std::to_string(!left_.empty() && left_.front() == first ? in_shard : 0);
    for (std::size_t i = 2; i + 1 < c.size(); i += 2)
      if (c.is(i, "count"))
        std::from_chars(c[i + 1].data(), c[i + 1].data() + c[i + 1].size(), wanted_);
  }

  void add(std::uint16_t shard, std::string_view answer) override {
    take_number_line(answer);
    take_number_line(answer);
    const auto hash = kv::hash_at(kv::cursor_form::prefix, take_number_line(answer));
    if (count_ > 0 && next_ != began_at_ && !fits(answer)) // The next call begins with this shard.
      return left_.clear();
    add_items(answer);
    arguments_[1] = std::to_string(hash);
    if (hash != 0)
      next_ = cursor_at(shard, hash);
    else
      next_ = left_.empty() ? 0 : cursor_at(left_.front(), 0);
    if (hash != 0 && next_ == began_at_) // The cursor cannot tell these keys apart.
      left_.push_front(shard);
    else if (hash != 0 || count_ >= wanted_)
      left_.clear();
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

dispatch_result split_by_shard(const connection_call& c) {
  auto& connection = c.connection;
  auto& requests = connection.requests;
  if (!requests.is_idle())
    return dispatch_result::postponed();
  if (!has_feature(connection.node.level, feature::call_entries)) // The node has only just started.
    return require_level(c, feature::shards);
  requests.aim_at(shard_of(slot_of(c[1])));
  if (!requests.admit(entry_encoder::encoded_bytes(c.arguments)))
    return dispatch_result::done();
  constexpr std::size_t values_at_once = 16; // Each answer may be large.
  auto sweep = std::make_unique<key_sweep>(c, c.row.name == "mget" ? values_at_once : shard_count);
  if (const auto& caching = connection.client.caching)
    caching->submit(requests.replies().next_sequence(), c.row, c.arguments, true, connection.node.level);
  requests.reserve(c);
  sweep->submit_next(connection);
  return dispatch_result::awaiting(std::move(sweep));
}

} // namespace troupe::resp
