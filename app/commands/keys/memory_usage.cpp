// MEMORY USAGE, DEBUG OBJECT and DEBUG DIGEST: what the replica that is asked knows of its keys. The rows
// of MEMORY and DEBUG themselves are in app/admin.
#include "app/commands/keys/memory_usage.hpp"

#include "app/commands/call.hpp"
#include "app/commands/table.hpp"
#include "app/kv/hash.hpp"
#include "app/kv/stream.hpp"
#include "app/protocol/integer.hpp"

#include <fmt/format.h>

#include <array>

namespace troupe::commands {

namespace {

/// What malloc adds to a piece of memory, and what the tree of keys takes for each, on average.
constexpr std::size_t allocation_bytes = 16;
constexpr std::size_t place_bytes = 24;

template <class T>
std::uint64_t rows_bytes(const kv::record& of) {
  constexpr std::uint64_t most_walked_bytes = std::uint64_t{1} << 20; // Beyond that, an estimate saves the walk.
  std::uint64_t sum = sizeof(T);
  for (const auto& each : of.as<T>().rows())
    sum += each.live_bytes() > most_walked_bytes ? each.live_bytes() : each.memory_bytes();
  return sum;
}

} // namespace

std::uint64_t memory_bytes_of(const kv::record& one) {
  const auto head = sizeof(kv::record_block) + one.key().size() + allocation_bytes + place_bytes;
  switch (one.what()) {
  case kv::kind::string: return head + 2 * sizeof(std::uint64_t) + one.value().size();
  case kv::kind::list: return head + rows_bytes<kv::list_value>(one);
  case kv::kind::set: return head + rows_bytes<kv::set_value>(one);
  case kv::kind::hash: return head + rows_bytes<kv::hash_value>(one);
  case kv::kind::stream: return head + rows_bytes<kv::stream_value>(one);
  case kv::kind::sorted_set:
    // A large one has its members twice: in order, and to find their scores.
    return head + rows_bytes<kv::sorted_set_value>(one) * (one.as<kv::sorted_set_value>().is_small() ? 1 : 2);
  }
  return head;
}

namespace {

void memory_usage(call& c) {
  for (std::size_t i = 3; i < c.size(); i += 2) {
    if (!c.is(i, "samples") || i + 1 == c.size())
      call::refuse(syntax_error);
    const auto count = strict_integer(c[i + 1]);
    if (!count || *count < 0)
      call::refuse(count ? syntax_error : not_an_integer);
  }
  if (const auto* found = c.db.find(c[2]))
    c.reply.integer(memory_bytes_of(*found));
  else
    c.reply.null();
}

/// What another command says of the same database: the text of its reply, or nothing if that is an error.
std::string reply_text(call& c, std::span<const std::string_view> arguments) {
  auto reply = std::string{};
  try {
    call other{arguments, c.all, c.number, reply_writer{reply, false}, 0, false};
    std::get<store_handler>(store_commands().find(arguments)->run)(other);
  } catch (const refused&) {
    return {};
  }
  const auto begin = reply.find("\r\n") + 2;
  return reply.substr(begin, reply.size() - begin - 2);
}

/// As long as Redis's digests, and compared in the same way: equal contents have equal ones. 0 stands for nothing.
std::string digits_of(std::uint64_t hash) {
  constexpr std::size_t length = 40;
  auto digits = std::string{};
  for (std::uint64_t part = 0; digits.size() < length; ++part)
    digits += fmt::format("{:016x}", hash == 0 ? 0 : kv::entry_hash(part, hash, 0));
  return digits.substr(0, length);
}

void debug_object(call& c) {
  const auto* found = c.db.find(c[2]);
  if (found == nullptr)
    call::refuse(no_such_key);
  const auto dumped = reply_text(c, std::array<std::string_view, 2>{"dump", c[2]});
  constexpr std::size_t frame_bytes = 11; // The type, the version and the checksum.
  c.reply.status("Value at:0x0 refcount:1 encoding:"
                 + reply_text(c, std::array<std::string_view, 3>{"object", "encoding", c[2]}) + " serializedlength:"
                 + std::to_string(dumped.size() > frame_bytes ? dumped.size() - frame_bytes : memory_bytes_of(*found))
                 + " lru:0 lru_seconds_idle:0");
}

void debug_digest(call& c) {
  c.reply.status(digits_of(c.all.state_hash()));
}

void debug_digest_value(call& c) {
  c.reply.array(c.size() - 2);
  for (const auto key : c.arguments.subspan(2)) {
    const auto* found = c.db.find(key);
    c.reply.status(digits_of(found != nullptr ? found->state_hash(0) : 0));
  }
}

// clang-format off
constexpr command memory_usage_table[] = {
    {.name = "memory|usage", .arity = -3, .flags = readonly | local_reply, .keys = {key_at(2, inspects)},
     .run = memory_usage},
    {.name = "debug|object", .arity = 3, .flags = unlisted | local_reply, .run = debug_object},
    {.name = "debug|digest", .arity = 2, .flags = unlisted | local_reply, .run = debug_digest},
    {.name = "debug|digest-value", .arity = -2, .flags = unlisted | local_reply, .run = debug_digest_value},
};
// clang-format on

} // namespace

const command_group inspection_commands{"server", memory_usage_table};

} // namespace troupe::commands
