/// \file
/// A command being carried out by the state machine: what its handler is given.
#pragma once

#include "app/kv/databases.hpp"
#include "app/kv/field_map.hpp"
#include "app/protocol/reply_writer.hpp"
#include "app/protocol/words.hpp"
#include "troupe/types.hpp"

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace troupe::commands {

struct command;

namespace event_class = kv::event_class;

/// Ends a command with an error, which begins with its code word. Thrown before anything is changed.
struct refused {
  std::string text;
  bool is_limit = false; ///< Redis would run the command. So its transaction or script must not go on without it.
};

inline constexpr std::string_view syntax_error = "ERR syntax error";
inline constexpr std::string_view not_an_integer = "ERR value is not an integer or out of range";
inline constexpr std::string_view not_a_float = "ERR value is not a valid float";
inline constexpr std::string_view wrong_type = "WRONGTYPE Operation against a key holding the wrong kind of value";
inline constexpr std::string_view no_such_key = "ERR no such key";
inline constexpr std::string_view out_of_range = "ERR index out of range";
inline constexpr std::string_view timeout_out_of_range = "ERR timeout is out of range";
inline constexpr std::string_view out_of_memory = "OOM command not allowed when used memory > 'maxmemory'.";

/// As TYPE says it; `none` for null.
[[nodiscard]] std::string_view type_of(const kv::record* found);

/// Handlers are deterministic: the reply and the change follow from the databases and what is here, and from nothing
/// else. No clock, no randomness but `draw`, no `std::hash`, no libm function whose last bit differs between machines.
class call {
public:
  using words = command_words;

  /// `may_wait`: its client is queued if it asks for elements that are not there.
  call(words arguments, kv::databases& all, unsigned database, reply_writer reply, std::uint64_t seed,
       bool may_wait = false)
      : arguments{arguments}, all{all}, db{all.at(database)}, number{database}, reply{reply}, seed_{seed},
        may_wait_{may_wait} {
    this->reply.set_level(all.context().level);
  }

  /// The command's name first, in the client's spelling.
  const words arguments;
  kv::databases& all;
  kv::keyspace& db;
  const unsigned number; ///< Of the database.
  reply_writer reply;
  /// A hash keeps the order of its fields while none of them, and no value, is longer.
  std::size_t small_hash_bytes = kv::field_map::small_bytes;

  [[nodiscard]] std::string_view operator[](std::size_t i) const { return arguments[i]; }
  [[nodiscard]] std::size_t size() const { return arguments.size(); }
  [[nodiscard]] bool is(std::size_t i, std::string_view word) const { return is_word(arguments[i], word); }

  /// Milliseconds since 1970: the entry's, or of a read the later of the last entry's and the asking node's.
  [[nodiscard]] std::int64_t now() const { return all.read_time(); }
  /// Returns whether a key that gets this deadline is removed at once. During an import, only its source removes keys.
  [[nodiscard]] bool has_passed(std::int64_t deadline) const {
    return deadline <= (all.shared().notes.is_importing() ? 0 : now());
  }

  /// Returns whether the entry has `feature::newer_commands`. A query goes by the last entry, or by its header.
  [[nodiscard]] bool knows_newer() const;
  /// Returns the same for what needs `level`.
  [[nodiscard]] bool has_level(feature_level level) const;

  /// Throws `refused` with Redis's words, or with `error`.
  [[nodiscard]] std::int64_t integer(std::size_t i, std::string_view error = not_an_integer) const;
  [[nodiscard]] std::int64_t integer_within(std::size_t i, std::int64_t least, std::int64_t most,
                                            std::string_view error = not_an_integer) const;
  [[nodiscard]] double real(std::size_t i, std::string_view error = not_a_float) const;
  [[noreturn]] static void refuse(std::string_view text) { throw refused{std::string{text}}; }
  /// Refuses for a limit of Troupe's own. `text` names a request that works. `surely_within_limits` must foresee it.
  [[noreturn]] static void refuse_at_limit(std::string_view text) { throw refused{std::string{text}, true}; }

  /// Returns the bytes for the items of a reply whose caller asks again for the rest, as with SCAN.
  /// Returns `reply_writer::no_limit` where no reply is shortened, as in a transaction that writes.
  [[nodiscard]] std::size_t page_bytes() const;

  /// Throws `refused` unless the entry has budget for `bytes` more, in the place of `replaced` if that is not null.
  /// A handler whose effect can be far larger than its arguments calls this, before it changes anything.
  void require_memory(std::uint64_t bytes, const kv::record* replaced = nullptr) const;
  /// Does the same from `feature::strict_memory_budget` on, for a command that Redis allows with full memory.
  void require_growth(std::uint64_t bytes) const;
  /// Does that for a deadline of `key`, which must be there.
  void require_budget_for_deadline(std::string_view key) const;

  /// Counts scratch memory: what the handler holds beside the store and the reply, such as the items that SORT sorts.
  /// A handler calls this for all that grows with stored values, before it allocates that or changes anything.
  /// Throws `refused` beyond `apply_context::most_scratch_bytes`. `surely_within_limits` must foresee that.
  void require_scratch(std::uint64_t bytes) const {
    if ((scratch_bytes_ += bytes) > checked_scratch_bytes_)
      check_scratch();
  }
  /// Does that for an element of a sorted set, or any other collection, that the handler builds.
  void require_scratch_for(std::string_view element, bool is_sorted = false) const {
    require_scratch((is_sorted ? 2 : 1) * (element.size() + 24));
  }
  /// Bounds scratch memory by this node's own instead. Only for a read on whose reply no state depends.
  /// `require_scratch` then throws `reply_lacks_memory`. `gauge` may be null, and must outlive the call.
  void guard_scratch_by(const memory_gauge* gauge) { scratch_gauge_ = gauge; }

  /// A string's bytes; nothing if there is no such key. Throws `refused` if it is of another type. Valid until the next
  /// change.
  [[nodiscard]] std::optional<std::string_view> string(std::string_view key) const;
  /// The same for any other type, `kv::list_value` and so on; null if there is no such key.
  template <class T>
  [[nodiscard]] const T* find(std::string_view key) const {
    const auto* found = db.find(key);
    if (found != nullptr && found->what() != T::of)
      refuse(wrong_type);
    return found != nullptr ? &found->template as<T>() : nullptr;
  }
  /// The value to be changed, an empty one if there is no such key; one that is empty in the end is gone. Throws
  /// `refused` if the key is of another type.
  template <class T>
  [[nodiscard]] kv::opened<T> open(std::string_view key) {
    static_cast<void>(find<T>(key));
    return db.open<T>(key);
  }
  /// Puts a value that was made of `db.now()` in the place of whatever the key stands for, without a deadline. If it is
  /// empty the key is removed. Otherwise the key gets the keyspace event `event`.
  template <class T>
  void put(std::string_view key, T value, kv::event_flags of_class, std::string_view event) {
    if (value.size() == 0) {
      erase(key);
      return;
    }
    kv::record made{db.now(), key, T::of};
    made.template change<T>() = std::move(value);
    require_memory(made.live_bytes(), db.find(key));
    db.overwrite(std::move(made));
    db.notify(of_class, event, key);
  }
  /// Removes a key, with the keyspace event `del`. Returns whether it was there.
  bool erase(std::string_view key) {
    const bool was_there = db.erase(key);
    if (was_there)
      db.notify(event_class::generic, "del", key);
    return was_there;
  }
  /// Sets the deadline of a key that is there, with the keyspace event `expire`. 0 removes it, with `persist`.
  void set_deadline(std::string_view key, std::int64_t deadline) {
    db.set_deadline(key, deadline);
    db.notify(event_class::generic, deadline != 0 ? "expire" : "persist", key);
  }
  /// Publishes a keyspace event for argument 1. Call it before an opened value closes, which may add `del`.
  void notify(kv::event_flags of_class, std::string_view event) const { db.notify(of_class, event, arguments[1]); }

  /// A number below `below`, by the entry's or query's seed: the same on every replica. The command's row needs
  /// the flag `seeded`.
  [[nodiscard]] std::uint64_t draw(std::uint64_t below);
  /// So many different numbers below `below`, in ascending order. Takes time in proportion to their number.
  [[nodiscard]] std::vector<std::uint64_t> draw_different(std::uint64_t count, std::uint64_t below);

  /// Throws `refused` from `feature::redis_7_2` on, if the timeout's end would overflow.
  /// Only a handler calls this, since the arguments of a blocked client must stay valid.
  void check_timeout(std::optional<std::int64_t> timeout) const;
  /// Ends a command that has found nothing: its client is queued, for so many milliseconds at most (0: for ever).
  /// False, and nothing done, if it cannot wait: it is part of a transaction.
  [[nodiscard]] bool wait(std::int64_t timeout);
  /// The timeout that `wait` has accepted. Nothing if the command has replied.
  [[nodiscard]] std::optional<std::int64_t> blocks_for() const { return blocks_for_; }

  /// The work for one element of a value, beside its bytes.
  static constexpr std::uint64_t element_work = 32;
  static constexpr std::uint64_t free_work = std::uint64_t{64} << 20; ///< Any command may spend this.
  static constexpr std::uint64_t most_transaction_work = std::uint64_t{4} << 30;
  /// Turns the limit of `spend` on. `row` locates the command's keys.
  void limit_work(const command& row) { limited_spec_ = &row; }
  /// Makes `spend` refuse any work: the command's transaction has reached its limit.
  void forbid_work() { is_work_forbidden_ = true, allowed_ = 0; }
  [[nodiscard]] std::uint64_t spent() const { return spent_; }
  [[nodiscard]] bool is_work_limited() const { return limited_spec_ != nullptr; }
  /// Counts work in bytes. Throws `refused` once that is far more than the arguments and the values of the keys.
  /// A handler whose cost can be a product of its inputs calls this, before it changes anything.
  void spend(std::uint64_t work) const {
    if ((spent_ += work) > allowed_)
      check_work();
  }
  void spend_on(std::string_view element) const { spend(element_work + element.size()); }
  void spend_on(const kv::record& whole) const;
  /// From `feature::foreseen_work` on, throws now what `spend` would throw for `work`. It counts nothing.
  /// A handler calls this before work whose amount it knows.
  void foresee(std::uint64_t work) const;
  /// Raises the limit for data that the command names otherwise than by a key.
  void note_named(std::uint64_t bytes) const { allowed_ += is_work_forbidden_ ? 0 : work_factor * bytes; }

private:
  static constexpr std::uint64_t work_factor = 32;

  void check_work(std::uint64_t coming = 0) const;
  void check_scratch() const;

  const command* limited_spec_ = nullptr;
  bool is_work_forbidden_ = false;
  mutable std::uint64_t spent_ = 0;
  mutable std::uint64_t allowed_ = free_work;
  mutable bool has_measured_ = false; ///< `allowed_` includes the arguments and the values of the keys.
  mutable std::uint64_t scratch_bytes_ = 0;
  mutable std::uint64_t checked_scratch_bytes_ = std::uint64_t{1} << 20;
  std::optional<const memory_gauge*> scratch_gauge_;
  std::optional<std::int64_t> blocks_for_;
  std::uint64_t seed_;
  bool may_wait_;
};

inline void reply_string(call& c, std::optional<std::string_view> value) {
  if (value)
    c.reply.bulk(*value);
  else
    c.reply.null();
}

inline constexpr std::string_view too_long = "ERR string exceeds maximum allowed size (proto-max-bulk-len)";

} // namespace troupe::commands
