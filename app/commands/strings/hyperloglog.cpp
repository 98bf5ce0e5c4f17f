// HyperLogLog: how many different elements there were, in 12 KiB. The bytes are in hyperloglog_registers.hpp.
#include "app/commands/strings/hyperloglog_registers.hpp"
#include "app/commands/subcommands.hpp"
#include "app/commands/table.hpp"

#include <algorithm>
#include <memory>
#include <string>
#include <unordered_set>
#include <vector>

namespace troupe::commands {

namespace {

/// The bytes of a key; nothing if there is none. Throws `refused` if it is something else.
std::optional<std::string_view> sketch(const call& c, std::string_view key) {
  const auto bytes = c.string(key);
  if (bytes && !hyperloglog::is_one(*bytes))
    call::refuse("WRONGTYPE Key is not a valid HyperLogLog string value.");
  return bytes;
}

/// Returns the keys of PFCOUNT or PFMERGE in their order, each once. To merge one again would change nothing.
std::vector<std::string_view> distinct_keys(const call& c) {
  std::vector<std::string_view> keys;
  std::unordered_set<const kv::record*> seen;
  for (const auto key : c.arguments.subspan(1))
    if (seen.insert(c.db.find(key)).second)
      keys.push_back(key);
  return keys;
}

void pfadd(call& c) {
  const auto old = sketch(c, c[1]);
  auto elements = c.arguments.subspan(2);
  while (old && !elements.empty() && !hyperloglog::may_raise(*old, hyperloglog::sight_of(elements.front())))
    elements = elements.subspan(1);
  if (old && elements.empty()) // Most calls on a large count end here, without a copy.
    return c.reply.integer(0);
  auto bytes = old ? std::string{*old} : hyperloglog::empty();
  bool is_changed = !old;
  // Each `raise` walks a sparse string. Of many elements, those that cannot raise their register are left out.
  constexpr std::size_t many = 64;
  const auto raised = c.size() > many ? std::make_unique<hyperloglog::registers>() : nullptr;
  for (const auto element : elements) {
    const auto seen = hyperloglog::sight_of(element);
    if (raised && (*raised)[seen.place] >= seen.value)
      continue;
    if (raised)
      (*raised)[seen.place] = seen.value;
    is_changed = hyperloglog::raise(bytes, seen) || is_changed;
  }
  if (is_changed) {
    hyperloglog::forget_count(bytes);
    c.db.put_in_place(c[1], bytes);
    c.notify(event_class::string, "pfadd");
  }
  c.reply.integer(is_changed ? 1 : 0);
}

/// The count of one that is there is kept in it.
void pfcount(call& c) {
  hyperloglog::registers most{};
  for (const auto key : distinct_keys(c))
    if (const auto bytes = sketch(c, key)) {
      const auto known = c.size() == 2 ? hyperloglog::stored_count(*bytes) : std::nullopt;
      if (known)
        return c.reply.integer(*known);
      hyperloglog::merge_into(most, *bytes);
    }
  const auto count = hyperloglog::estimate(most);
  c.reply.integer(count);
  if (c.size() == 2 && c.db.find(c[1]) != nullptr && c.all.may_keep())
    c.db.write(c[1], hyperloglog::count_at, hyperloglog::stored_form(count));
}

void pfmerge(call& c) {
  hyperloglog::registers most{};
  bool is_dense = false;
  for (const auto key : distinct_keys(c))
    if (const auto bytes = sketch(c, key)) {
      is_dense = is_dense || hyperloglog::is_dense(*bytes);
      hyperloglog::merge_into(most, *bytes);
    }
  const auto old = sketch(c, c[1]);
  auto bytes = old ? std::string{*old} : hyperloglog::empty();
  if (is_dense)
    hyperloglog::make_dense(bytes);
  hyperloglog::raise_all(bytes, most);
  hyperloglog::forget_count(bytes);
  c.db.put_in_place(c[1], bytes);
  c.notify(event_class::string, "pfadd");
  c.reply.ok();
}

void pfdebug(call& c) {
  const auto old = sketch(c, c[2]);
  if (!old)
    call::refuse("ERR The specified key does not exist");
  const bool was_dense = hyperloglog::is_dense(*old);
  if (c.is(1, "encoding"))
    return c.reply.status(was_dense ? "dense" : "sparse");
  if (c.is(1, "decode")) {
    if (was_dense)
      call::refuse("ERR HLL encoding is not sparse");
    return c.reply.bulk(hyperloglog::runs_of(*old));
  }
  const bool gets = c.is(1, "getreg");
  if (!gets && !c.is(1, "todense"))
    refuse_naming({"ERR Unknown PFDEBUG subcommand '", c[1], "'"});
  hyperloglog::registers all{};
  hyperloglog::merge_into(all, *old);
  if (!was_dense) {
    std::string bytes{*old};
    hyperloglog::make_dense(bytes);
    c.db.put_in_place(c[2], bytes);
  }
  if (!gets)
    return c.reply.integer(was_dense ? 0 : 1);
  c.reply.array(all.size());
  for (const auto each : all)
    c.reply.integer(static_cast<int>(each));
}

/// Whether the two forms agree, and the estimate is near the truth.
void pfselftest(call& c) {
  auto sparse = hyperloglog::empty();
  auto dense = sparse;
  hyperloglog::make_dense(dense);
  for (int count = 1; count <= 20'000; ++count) {
    const auto seen = hyperloglog::sight_of(std::to_string(count));
    const bool agree = hyperloglog::raise(sparse, seen) == hyperloglog::raise(dense, seen);
    if (count % 1000 != 0 && agree)
      continue;
    hyperloglog::registers one{};
    hyperloglog::registers other{};
    hyperloglog::merge_into(one, sparse);
    hyperloglog::merge_into(other, dense);
    const auto error = static_cast<std::int64_t>(hyperloglog::estimate(one)) - count;
    if (!agree || one != other || std::abs(error) > count / 20)
      call::refuse(std::string{"ERR TESTFAILED after "}.append(std::to_string(count)).append(" elements"));
  }
  c.reply.ok();
}

// clang-format off
constexpr command hyperloglog_table[] = {
    {.name = "pfadd", .arity = -2, .flags = write | denyoom | fast, .keys = {key_at(1, inserts)}, .run = pfadd,
     .summary = "Add elements to a HyperLogLog"},
    {.name = "pfcount", .arity = -2, .flags = readonly | leaves_trace, .keys = {key_range(1, -1, caches)}, .run = pfcount,
     .summary = "Estimate how many different elements were added"},
    {.name = "pfdebug", .arity = 3, .flags = write | denyoom | admin, .keys = {key_at(2, caches)}, .run = pfdebug,
     .summary = "Look into a HyperLogLog"},
    {.name = "pfmerge", .arity = -2, .flags = write | denyoom, .keys = {key_at(1, merges), key_range(2, -1, reads)},
     .run = pfmerge, .summary = "Merge HyperLogLogs into one"},
    {.name = "pfselftest", .arity = 1, .flags = admin, .run = pfselftest,
     .summary = "Test that counting with HyperLogLogs works"},
};
// clang-format on

} // namespace

const command_group hyperloglog_commands{"hyperloglog", hyperloglog_table};

} // namespace troupe::commands
