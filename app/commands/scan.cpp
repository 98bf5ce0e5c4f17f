#include "app/commands/scan.hpp"

#include "app/commands/options.hpp"
#include "messages/features.hpp"

#include <cctype>
#include <cerrno>
#include <cstdlib>

namespace troupe::commands {

glob pattern_of(const call& c, std::size_t at) {
  auto made = c.is_work_limited() ? glob::within_limits(c[at]) : glob{c[at]};
  if (!made)
    call::refuse(glob::too_long_error);
  return std::move(*made);
}

std::uint64_t scan_cursor_of(const call& c, std::size_t at) {
  // As strtoul reads it, which takes a sign.
  const std::string text{c[at]};
  char* end = nullptr;
  errno = 0;
  const auto cursor = std::strtoull(text.c_str(), &end, 10);
  const bool begins_blank = !text.empty() && std::isspace(static_cast<unsigned char>(text.front())) != 0;
  if (errno == ERANGE || begins_blank || end != text.data() + text.size())
    call::refuse("ERR invalid cursor");
  return cursor;
}

scan_options scan_options_of(const call& c, std::size_t at, bool takes_type) {
  scan_options options;
  options.cursor = scan_cursor_of(c, at);
  // Below level 3, other nodes may know only whole hashes. See docs/decisions/0011-one-tree-for-every-data-type.md.
  if (const auto& context = c.all.context(); !has_feature(context.level, feature::prefix_cursors)
      && (context.is_reply_replicated || !kv::is_prefix(options.cursor)))
    options.form = kv::cursor_form::whole_hash;
  std::size_t pattern_at = 0;
  const bool takes_no_values = c.is(0, "hscan") && (c.knows_newer() || !c.all.context().is_reply_replicated);
  for (option_reader rest{c.arguments, at + 1}; rest.left() > 0;) {
    if (const auto count = rest.take({"count"}, 1)) {
      if (c.integer(count.at) < 1)
        call::refuse(syntax_error);
      options.count = static_cast<std::uint64_t>(c.integer(count.at));
    } else if (const auto pattern = rest.take({"match"}, 1)) {
      pattern_at = pattern.at;
    } else if (const auto type = takes_type ? rest.take({"type"}, 1) : given_option{}) {
      options.type = c[type.at];
    } else if (takes_no_values && rest.take({"novalues"})) {
      options.has_values = false;
    } else {
      call::refuse(syntax_error);
    }
  }
  if (pattern_at != 0)
    options.pattern = pattern_of(c, pattern_at);
  return options;
}

bool scans_without_values(command_words arguments) {
  option_reader rest{arguments, 3};
  while (rest.take({"count", "match"}, 1)) {
  }
  return static_cast<bool>(rest.take({"novalues"}));
}

void reply_scanned(call& c, std::uint64_t next, std::uint64_t items, std::string_view found) {
  c.reply.array(2);
  c.reply.bulk(std::to_string(next));
  c.reply.array(items);
  c.reply.raw(found);
}

} // namespace troupe::commands
