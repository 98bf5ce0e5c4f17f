// What the store's snapshots look like. A state that only has what release 0.1 knows is written as there:
//
//     "TKV2" | u64 number of entries | u64 state hash | { key | value } per entry
//
// and any other one so:
//
//     "TKV3" | u64 checksum | clock | { database, kind and deadline | key | value } per entry | an empty argument
//            | one argument for each client that waits (see waiting.cpp) | an empty argument
//            | the users, as one argument (see app/users/user_table.hpp), if anybody has ever changed them
//            | { head | key | bytes } per upload (see uploads.hpp); unchanged users before them are an empty argument
//
// A state whose time was set back begins with "TKV4", and has the offset as a sixth number of its `clock`.
// One that has ever stored a session begins with "TKV5". It has the offset even if that is 0, and behind `clock`:
//
//     the highest end that was removed | { key | row } per session (see sessions.hpp) | an empty argument
//
// One that has scripts, functions, subscriptions, cluster settings, notes or watches begins with "TKV6". It is a "TKV5"
// whose sessions may be unused. Before them stands
//
//     { tag | { key | row } | an empty argument } per section that has rows, in order of the tags | an empty argument
//
// Numbers behind the magic are little-endian, those within arguments big-endian. Everything else is an argument of
// command.hpp: length and bytes. The checksum is of the state hash and `clock`, which is one argument: last index, log
// time, expired keys, changes, whether memory is full, and where keys were changed last, for each bucket that has a
// place: u16 | u64. A string's value is one argument; any other's is what it says of itself (`about`), and for each of
// its rows the number of items, and the items. Entries come database by database, in the order of their keys'
// `key_hash`, and, where that is equal, of the keys. So a state is written in one way only, by all.
//
// A store that has memory limits sets bit 1 of "whether memory is full". Its account (messages/memory_account.hpp) then
// follows the numbers of `clock`, as an argument.
#include "app/kv/hash.hpp"
#include "app/kv/piece_buffer.hpp"
#include "app/kv/stream.hpp"
#include "app/store/store.hpp"

#include <algorithm>
#include <array>
#include <optional>
#include <stdexcept>
#include <string>
#include <utility>

namespace troupe::kv {

namespace {

constexpr std::string_view old_magic = "TKV2";
constexpr std::string_view snapshot_magic = "TKV3";
constexpr std::string_view offset_magic = "TKV4";
constexpr std::string_view sessions_magic = "TKV5";
constexpr std::string_view sections_magic = "TKV6";
constexpr std::size_t number_bytes = 8;
constexpr std::size_t chunk_bytes = std::size_t{256} << 10;

void append_number(std::string& out, std::uint64_t number) {
  for (std::size_t i = 0; i < number_bytes; ++i)
    out += static_cast<char>(number >> 8 * i);
}

std::uint64_t number_at(std::string_view bytes) {
  std::uint64_t number = 0;
  for (std::size_t i = 0; i < number_bytes; ++i)
    number |= static_cast<std::uint64_t>(static_cast<unsigned char>(bytes[i])) << 8 * i;
  return number;
}

[[noreturn]] void refuse(const char* why) {
  throw std::runtime_error{std::string{"key-value snapshot: "} + why};
}

constexpr std::uint64_t has_account_bit = 2;

std::string clock_words(const store_state& state, bool has_offset) {
  const auto& shared = state.all.shared();
  std::string words;
  append_ordered(words, shared.clock.index);
  append_ordered(words, static_cast<std::uint64_t>(shared.clock.now));
  append_ordered(words, shared.expired_keys);
  append_ordered(words, shared.changes);
  append_ordered(words, (shared.is_full ? 1U : 0U) | (state.account.is_set ? has_account_bit : 0U));
  if (has_offset)
    append_ordered(words, static_cast<std::uint64_t>(shared.clock.offset));
  if (state.account.is_set) {
    std::string account;
    put_account(account, state.account);
    append_argument(words, account);
  }
  for (std::size_t bucket = 0; bucket < shared_state::buckets; ++bucket)
    if (shared.changed_at[bucket] != 0) {
      words += static_cast<char>(bucket >> 8);
      words += static_cast<char>(bucket);
      append_ordered(words, shared.changed_at[bucket]);
    }
  return words;
}

/// The state hash leaves the clock out.
std::uint64_t checksum_of(std::uint64_t state_hash, std::string_view clock_words) {
  return entry_hash(state_hash, words_sum(clock_words), clock_words.size());
}

/// Returns `machine_clock::steady_now` of these words. `read_clock` checks them.
std::uint64_t steady_time_in(std::string_view words, bool has_offset) {
  if (words.size() < (has_offset ? 6 : 2) * number_bytes)
    return 0;
  return ordered_at(words.substr(number_bytes)) + (has_offset ? ordered_at(words.substr(5 * number_bytes)) / 1000 : 0);
}

/// Removes the account from the front of `words`, and returns it.
memory_account read_account(std::string_view& words) {
  command_reader parts{words};
  number_reader in{parts.next().value_or("")};
  const auto account = take_account(in, 0);
  if (!in.complete())
    refuse("its memory limits make no sense");
  words = parts.rest();
  return account;
}

void read_clock(store_state& state, std::string_view words, bool has_offset) {
  auto& shared = state.all.shared();
  const std::size_t numbers = has_offset ? 6 : 5;
  constexpr std::size_t place_bytes = 2 + number_bytes;
  if (words.size() < numbers * number_bytes)
    refuse("its clock makes no sense");
  shared.clock.index = ordered_at(words);
  shared.clock.now = static_cast<std::int64_t>(ordered_at(words.substr(number_bytes)));
  shared.expired_keys = ordered_at(words.substr(2 * number_bytes));
  shared.changes = ordered_at(words.substr(3 * number_bytes));
  const auto memory = ordered_at(words.substr(4 * number_bytes));
  shared.is_full = (memory & ~has_account_bit) != 0;
  shared.clock.offset = has_offset ? static_cast<std::int64_t>(ordered_at(words.substr(5 * number_bytes))) : 0;
  if (shared.clock.offset < 0 || shared.clock.offset >= std::int64_t{1} << 62)
    refuse("its time offset makes no sense");
  words.remove_prefix(numbers * number_bytes);
  if ((memory & has_account_bit) != 0)
    state.account = read_account(words);
  if (words.size() % place_bytes != 0)
    refuse("its clock makes no sense");
  for (std::size_t next = 0; !words.empty(); words.remove_prefix(place_bytes)) {
    const auto bucket =
        static_cast<std::size_t>(static_cast<unsigned char>(words[0])) << 8 | static_cast<unsigned char>(words[1]);
    const auto changed_at = ordered_at(words.substr(2));
    if (bucket < next || bucket >= shared_state::buckets || changed_at == 0)
      refuse("a place of its clock makes no sense");
    shared.changed_at[bucket] = changed_at;
    next = bucket + 1;
  }
}

/// The value of a record, as the parts it is made of.
template <class F>
auto with_value(const record& of, F does) {
  switch (of.what()) {
  case kind::list: return does(of.as<list_value>());
  case kind::set: return does(of.as<set_value>());
  case kind::sorted_set: return does(of.as<sorted_set_value>());
  case kind::hash: return does(of.as<hash_value>());
  case kind::stream: return does(of.as<stream_value>());
  case kind::string: break;
  }
  refuse("a string has no rows");
}

/// A trie of the state that a snapshot holds under a tag.
struct snapshot_section {
  std::string_view tag;
  trie_view (*view)(store_state&);
  bool (*read_row)(store_state&, std::string_view key, std::string_view row); ///< Returns false if it is malformed.
};

bool read_channel_row(store_state& to, std::string_view key, std::string_view row) {
  return to.all.shared().channels.read_row(key, row);
}

/// In order of their tags.
constexpr snapshot_section snapshot_sections[] = {
    {"channels", [](store_state& of) { return of.all.shared().channels.view_of_channels(); }, read_channel_row},
    {"functions", [](store_state& of) { return of.all.scripts().view_of_libraries(); },
     [](store_state& to, std::string_view key, std::string_view row) {
       return command_reader{row}.next() == key && to.all.scripts().add_library(row);
     }},
    {"notes", [](store_state& of) { return of.all.shared().notes.view(); },
     [](store_state& to, std::string_view key, std::string_view row) {
       return to.all.shared().notes.read_row(key, row);
     }},
    {"patterns", [](store_state& of) { return of.all.shared().channels.view_of_patterns(); }, read_channel_row},
    {"scripts", [](store_state& of) { return of.all.scripts().view_of_sources(); },
     [](store_state& to, std::string_view key, std::string_view row) {
       return to.all.scripts().add_source_row(key, row);
     }},
    {"watches", [](store_state& of) { return of.all.shared().watches.view(); },
     [](store_state& to, std::string_view key, std::string_view row) {
       return to.all.shared().watches.read_row(key, row);
     }},
};

// -- writing
// -----------------------------------------------------------------------------------------------------------

/// Writes a view out, as much at a time as a chunk takes, however large a value is.
class store_view final : public state_view {
public:
  store_view(store_state& state, std::shared_ptr<const void> token)
      : token_{std::move(token)}, is_old_{!state.all.has_new_forms()}, users_{state.users} {
    auto& all = state.all;
    if (is_old_) {
      views_.push_back(all.at(0).view());
      out() = old_magic;
      append_number(out(), views_.front().count);
      append_number(out(), views_.front().state_hash);
      for (unsigned number = 1; number < databases::count; ++number)
        static_cast<void>(all.at(number).view()); // All are always of one generation, so that values can move.
    } else {
      for (const auto& each : snapshot_sections)
        if (auto rows = each.view(state); rows.count > 0)
          append_argument(tries_.emplace_back(std::string{}, std::move(rows)).first, each.tag);
      const auto magic = !tries_.empty() ? sections_magic
          : state.sessions.is_used()     ? sessions_magic
          : all.clock().offset != 0      ? offset_magic
                                         : snapshot_magic;
      out() = magic;
      const auto clock = clock_words(state, magic != snapshot_magic);
      append_number(out(), checksum_of(state.state_hash(), clock));
      append_argument(out(), clock);
      if (magic == sessions_magic || magic == sections_magic)
        add_sessions(state.sessions);
      for (unsigned number = 0; number < databases::count; ++number)
        views_.push_back(all.at(number).view());
      waiting_ = state.waiting.rows();
      uploads_ = state.uploads.rows();
    }
    walk_.emplace(*views_.front().root);
  }

  std::string next_chunk() override {
    while (written_.size() < chunk_bytes && write_more()) {
    }
    return written_.take(chunk_bytes);
  }

private:
  [[nodiscard]] std::string& out() { return written_.text(); }

  /// Appends what comes next: a part of an entry, if it is large. False at the end.
  bool write_more() {
    if (!unwritten_.empty()) {
      write_bytes();
      return true;
    }
    if (!tries_.empty()) {
      write_trie_row();
      return true;
    }
    if (row_ < rows_.size()) {
      write_items();
      return true;
    }
    if (const auto* entry = walk_ ? walk_->next() : nullptr) {
      write_entry(*entry);
      return true;
    }
    if (!walk_)
      return write_waiting() || write_upload();
    if (++database_ < views_.size()) {
      walk_.emplace(*views_[database_].root);
      return true;
    }
    walk_.reset();
    if (!is_old_)
      append_argument(out(), {});
    return !is_old_;
  }

  void add_sessions(commands::sessions& sessions) {
    std::string head;
    if (!tries_.empty())
      append_argument(head, {}); // The end of the sections.
    std::string removed_until;
    append_ordered(removed_until, static_cast<std::uint64_t>(sessions.removed_until()));
    append_argument(head, removed_until);
    tries_.emplace_back(std::move(head), sessions.view());
  }

  void write_trie_row() {
    if (!trie_walk_) {
      out() += tries_.front().first;
      trie_walk_.emplace(*tries_.front().second.root);
    }
    const auto* row = trie_walk_->next();
    append_argument(out(), row != nullptr ? row->key() : "");
    if (row != nullptr)
      return write_string(row->value());
    trie_walk_.reset();
    tries_.erase(tries_.begin());
  }

  bool write_waiting() {
    if (is_old_ || next_waiting_ > waiting_.size())
      return false;
    append_argument(out(), next_waiting_ < waiting_.size() ? waiting_[next_waiting_] : "");
    if (++next_waiting_ > waiting_.size() && (users_->version() > 0 || !uploads_.empty()))
      append_argument(out(), users_->version() > 0 ? users_->stored() : "");
    return true;
  }

  bool write_upload() {
    if (next_upload_ == uploads_.size())
      return false;
    const auto& one = uploads_[next_upload_++];
    append_argument(out(), one.head);
    append_argument(out(), one.key);
    write_string(one.bytes);
    return true;
  }

  void write_string(std::string_view bytes) {
    append_length(out(), bytes.size());
    unwritten_ = bytes;
    write_bytes();
  }

  void write_bytes() {
    const auto part = unwritten_.substr(0, chunk_bytes);
    out() += part;
    unwritten_.remove_prefix(part.size());
  }

  void write_entry(const record& entry) {
    if (!is_old_) {
      std::string head{static_cast<char>(database_), static_cast<char>(entry.what())};
      append_ordered(head, static_cast<std::uint64_t>(entry.deadline()));
      append_argument(out(), head);
    }
    append_argument(out(), entry.key());
    if (entry.what() == kind::string)
      return write_string(entry.value());
    append_argument(out(), with_value(entry, [](const auto& value) { return value.about(); }));
    rows_ = with_value(entry, [](const auto& value) { return value.rows(); });
    row_ = 0;
    begin_row();
  }

  void begin_row() {
    place_ = 0;
    if (row_ == rows_.size())
      return;
    std::string count;
    append_ordered(count, rows_[row_].size());
    append_argument(out(), count);
  }

  void write_items() {
    rows_[row_].walk(place_, [&](std::string_view item) {
      append_argument(out(), item);
      ++place_;
      return written_.size() < chunk_bytes;
    });
    if (place_ < rows_[row_].size())
      return;
    ++row_;
    begin_row();
  }

  std::shared_ptr<const void> token_; ///< See `store::view_token_`.
  bool is_old_;
  users::shared_table users_;
  /// The sections and sessions that are left to write, each with the bytes before its rows.
  std::vector<std::pair<std::string, trie_view>> tries_;
  std::optional<trie_walk> trie_walk_; ///< Of the first of them.
  std::vector<trie_view> views_;       ///< Of each database.
  std::size_t database_ = 0;
  std::optional<trie_walk> walk_;
  std::vector<sequence> rows_; ///< Of the entry that is being written.
  std::size_t row_ = 0;
  std::uint64_t place_ = 0;
  std::vector<std::string> waiting_;
  std::size_t next_waiting_ = 0;
  std::vector<commands::uploads::row> uploads_;
  std::size_t next_upload_ = 0;
  std::string_view unwritten_; ///< The rest of a long string.
  piece_buffer written_;       ///< And not yet given out.
};

// -- reading
// -----------------------------------------------------------------------------------------------------------

/// Takes a snapshot apart that arrives in pieces. Whoever carried them may have cut them anywhere.
class parts_of {
public:
  explicit parts_of(chunk_source& chunks) : chunks_{&chunks} {}

  /// So many bytes; valid until the next call.
  std::string_view bytes(std::size_t count) {
    while (buffer_.size() - taken_ < count)
      if (!take_more())
        refuse("ends in the middle of an entry");
    taken_ += count;
    return std::string_view{buffer_}.substr(taken_ - count, count);
  }

  /// The next argument; valid until the next call.
  std::string_view argument() {
    for (;;) {
      auto rest = command_reader{std::string_view{buffer_}.substr(taken_)};
      if (const auto found = rest.next()) {
        taken_ = buffer_.size() - rest.rest().size();
        return *found;
      }
      if (!rest.may_be_cut())
        refuse("a length makes no sense");
      if (!take_more())
        refuse("ends in the middle of an entry");
    }
  }

  bool is_over() { return taken_ == buffer_.size() && !take_more(); }

private:
  bool take_more() {
    const auto chunk = chunks_->next_chunk();
    buffer_.erase(0, std::exchange(taken_, 0));
    buffer_ += chunk;
    return !chunk.empty();
  }

  chunk_source* chunks_;
  std::string buffer_;
  std::size_t taken_ = 0;
};

/// Entries come in order, each key once.
class key_order {
public:
  /// Returns the key's hash.
  std::uint64_t check(std::string_view key) {
    const auto hash = key_hash(key);
    if (last_hash_ && std::pair{hash, key} <= std::pair{*last_hash_, std::string_view{last_key_}})
      refuse("keys are not in order, each once");
    last_hash_ = hash;
    last_key_ = key;
    return hash;
  }

private:
  std::optional<std::uint64_t> last_hash_;
  std::string last_key_;
};

void read_old(parts_of& parts, databases& made) {
  auto left = number_at(parts.bytes(number_bytes));
  const auto state_hash = number_at(parts.bytes(number_bytes));
  key_order order;
  std::string key;
  for (; left > 0; --left) {
    key = parts.argument();
    order.check(key);
    made.at(0).put(key, parts.argument());
  }
  made.forget_changes();
  if (!parts.is_over())
    refuse("holds more entries than it says");
  if (made.state_hash() != state_hash)
    refuse("holds other entries than it says");
}

template <class T>
record read_value(parts_of& parts, std::string_view key, generation now) {
  record made{now, key, T::of};
  const std::string about{parts.argument()};
  std::vector<sequence> rows(T::rows_for(about));
  for (auto& row : rows) {
    const auto count = parts.argument();
    if (count.size() != number_bytes)
      refuse("a number of items makes no sense");
    row = sequence::of(now, ordered_at(count), [&] { return parts.argument(); });
  }
  made.change<T>() = T::from_rows(about, std::move(rows), now);
  return made;
}

record read_record(parts_of& parts, kind what, std::string_view key, generation now) {
  switch (what) {
  case kind::string: return {now, key, parts.argument()};
  case kind::list: return read_value<list_value>(parts, key, now);
  case kind::set: return read_value<set_value>(parts, key, now);
  case kind::sorted_set: return read_value<sorted_set_value>(parts, key, now);
  case kind::hash: return read_value<hash_value>(parts, key, now);
  case kind::stream: return read_value<stream_value>(parts, key, now);
  }
  refuse("a kind of value is not known: use a newer program");
}

/// What may follow the clients that wait.
void read_users_and_uploads(parts_of& parts, store_state& state) {
  const auto users = parts.argument();
  const bool has_users = !users.empty();
  if (has_users)
    state.users = users::user_table::decode(users);
  if (!state.users || (!has_users && parts.is_over()))
    refuse("goes on behind its end");
  while (!parts.is_over()) {
    const std::string head{parts.argument()};
    const std::string key{parts.argument()};
    if (!state.uploads.read_row(state.all.at(0).now(), head, key, parts.argument()))
      refuse("an upload makes no sense");
  }
}

void read_sections(parts_of& parts, store_state& state) {
  const auto* next = std::begin(snapshot_sections);
  for (auto tag = parts.argument(); !tag.empty() || next == std::begin(snapshot_sections); tag = parts.argument()) {
    const auto* section = std::find_if(next, std::end(snapshot_sections), [&](auto each) { return each.tag == tag; });
    if (section == std::end(snapshot_sections))
      refuse("a section is not known: use a newer program");
    next = section + 1;
    key_order order;
    std::string key{parts.argument()};
    do {
      order.check(key);
      if (key.empty() || !section->read_row(state, key, parts.argument()))
        refuse("a row of a section makes no sense");
      key = parts.argument();
    } while (!key.empty());
  }
}

void read_sessions(parts_of& parts, commands::sessions& sessions) {
  const auto removed_until = parts.argument();
  if (removed_until.size() != number_bytes)
    refuse("the end of its sessions makes no sense");
  sessions.read_removed_until(static_cast<std::int64_t>(ordered_at(removed_until)));
  key_order order;
  for (std::string key{parts.argument()}; !key.empty(); key = parts.argument()) {
    order.check(key);
    if (!sessions.read_row(key, parts.argument()))
      refuse("a session makes no sense");
  }
}

void read_new(parts_of& parts, store_state& state, std::string_view magic) {
  auto& made = state.all;
  const auto checksum = number_at(parts.bytes(number_bytes));
  const std::string clock{parts.argument()};
  made.shared().meter.begin(steady_time_in(clock, magic != snapshot_magic)); // The keys count as used then.
  if (magic == sections_magic)
    read_sections(parts, state);
  if (magic == sessions_magic || magic == sections_magic)
    read_sessions(parts, state.sessions);
  if (magic == sessions_magic && !state.sessions.is_used())
    refuse("its sessions are missing");
  made.use_new_forms();
  std::optional<unsigned> database;
  key_order order;
  std::string key;
  for (;;) {
    const auto head = parts.argument();
    if (head.empty())
      break;
    if (head.size() != 2 + number_bytes)
      refuse("the head of an entry makes no sense");
    const auto number = static_cast<unsigned char>(head[0]);
    const auto what = static_cast<kind>(head[1]);
    const auto deadline = static_cast<std::int64_t>(ordered_at(head.substr(2)));
    if (number >= databases::count || (database && number < *database))
      refuse("databases are not in order");
    if (std::exchange(database, number) != number)
      order = {};
    key = parts.argument();
    const auto hash = order.check(key);
    auto& space = made.at(number);
    auto entry = read_record(parts, what, key, space.now());
    entry.note_limits(made.context().limits);
    entry.set_deadline(space.now(), deadline);
    space.load(std::move(entry), hash);
  }
  for (unsigned number = 0; number < databases::count; ++number)
    made.at(number).list_deadlines();
  read_clock(state, clock, magic != snapshot_magic);
  if (magic == offset_magic && made.clock().offset == 0)
    refuse("its time offset makes no sense");
  for (auto row = parts.argument(); !row.empty(); row = parts.argument())
    if (!state.waiting.read_row(made, row))
      refuse("a client that waits makes no sense");
  if (!parts.is_over())
    read_users_and_uploads(parts, state);
  if (checksum_of(state.state_hash(), clock) != checksum)
    refuse("holds other entries than it says");
}

store_state read_all_of(chunk_source& chunks, const encoding_limits& limits) {
  parts_of parts{chunks};
  store_state made;
  made.all.context().limits = limits;
  const std::string begins{parts.bytes(snapshot_magic.size())};
  if (begins == old_magic)
    read_old(parts, made.all);
  else if (begins == snapshot_magic || begins == offset_magic || begins == sessions_magic || begins == sections_magic)
    read_new(parts, made, begins);
  else
    refuse("does not begin with one of TKV2 to TKV6");
  return made;
}

/// Holds the new state, and when it has taken its place, the old one: freeing that takes a while, and is left to
/// whoever lets go of this.
class state_aside final : public built_state {
public:
  state_aside(store_state& present, store_state built, std::function<void()> then)
      : present_{present}, aside_{std::move(built)}, then_{std::move(then)} {}
  void take_place() override {
    std::swap(present_, aside_);
    then_();
  }

private:
  store_state& present_;
  store_state aside_;
  std::function<void()> then_;
};

} // namespace

std::unique_ptr<state_view> store::save() {
  return std::make_unique<store_view>(state_, view_token_);
}

std::uint64_t store::drop_data() {
  const auto bytes = all_.live_bytes();
  if (bytes > 0)
    all_.clear();
  return bytes;
}

void store::load(chunk_source& chunks) {
  state_ = read_all_of(chunks, options_.encodings);
  report_new_state();
}

std::unique_ptr<built_state> store::build(chunk_source& chunks) {
  return std::make_unique<state_aside>(state_, read_all_of(chunks, options_.encodings), [this] { report_new_state(); });
}

// `other` may go to another thread: see `trie::fork`. A `pattern_list` could not, but a shard has no subscriptions.
std::unique_ptr<built_state> store::share_state(state_machine& other) {
  auto& to = dynamic_cast<store&>(other);
  return std::make_unique<state_aside>(to.state_, state_.fork(), [&to] { to.report_new_state(); });
}

} // namespace troupe::kv
