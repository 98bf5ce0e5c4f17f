#include "app/commands/draws.hpp"

#include "app/kv/command.hpp"

#include <algorithm>
#include <limits>

namespace troupe::commands {

namespace {

constexpr std::size_t least_reply_bytes = 6; // Of an empty item.

constexpr std::string_view reply_too_long = "ERR reply would exceed the limit of 48 MiB; ask for fewer members";

} // namespace

draw_options draw_options_of(const call& c, std::string_view with_values) {
  constexpr auto most = std::numeric_limits<std::int64_t>::max();
  draw_options options;
  options.count = c.integer(2);
  if (options.count < -most)
    call::refuse("ERR value is out of range, value must between -9223372036854775807 and 9223372036854775807");
  if (c.size() == 3)
    return options;
  if (c.size() > 4 || !c.is(3, with_values))
    call::refuse(syntax_error);
  if (options.count < -(most / 2) || options.count > most / 2)
    call::refuse("ERR value is out of range");
  options.with_values = true;
  return options;
}

void reply_drawn(call& c, const draw_options& options, std::uint64_t size,
                 const std::function<void(std::uint64_t)>& say) {
  const bool may_repeat = options.count < 0;
  const auto wanted = static_cast<std::uint64_t>(may_repeat ? -options.count : options.count);
  const auto count = size == 0 ? 0 : may_repeat ? wanted : std::min(wanted, size);
  const bool in_pairs = options.with_values && c.reply.resp3();
  const auto reply_one = [&](std::uint64_t place) {
    if (in_pairs)
      c.reply.array(2);
    say(place);
  };
  if (may_repeat && count > kv::max_answer_bytes / least_reply_bytes)
    call::refuse_at_limit(reply_too_long);
  c.reply.array(options.with_values && !in_pairs ? 2 * count : count);
  if (!may_repeat) {
    for (const auto place : c.draw_different(count, size))
      reply_one(place);
    return;
  }
  const auto before = c.reply.out().size();
  for (auto left = count; left > 0; --left) {
    reply_one(c.draw(size));
    if (c.reply.out().size() - before > kv::max_answer_bytes)
      call::refuse_at_limit(reply_too_long);
  }
}

} // namespace troupe::commands
