#include "app/commands/scan.hpp"

#include "app/commands/options.hpp"
#include "messages/features.hpp"

#include <algorithm>
#include <cctype>
#include <cerrno>
#include <cstdlib>

namespace troupe::commands {

glob pattern_of(const call& c, std::size_t at) {
  auto made = c.is_work_limited() ? glob::within_limits(c[at]) : glob{c[at]};
  if (!made)
    call::refuse_at_limit(glob::too_long_error);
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

void scan_page::add(std::string_view item) {
  if (found_.size() + reply_writer::bulk_bytes(item.size()) > most_bytes_)
    throw reply_too_large{};
  reply::append_bulk(found_, item);
  ++items_;
}

// A cursor cannot stand between any two items. So a page that is too large is scanned again, and not cut.
void reply_scanned(call& c, std::uint64_t count, const std::function<std::uint64_t(std::uint64_t, scan_page&)>& scan) {
  for (bool is_first = true;; is_first = false) {
    const bool is_last = count == 1 || c.page_bytes() == reply_writer::no_limit;
    scan_page page{is_last ? c.reply.limit() : c.page_bytes()};
    std::uint64_t next = 0;
    try {
      next = scan(count, page);
    } catch (const reply_too_large&) {
      if (is_last)
        throw;
      count = std::clamp<std::uint64_t>(page.visited_ - 1, 1, is_first ? count - 1 : count / 2);
      continue;
    }
    c.reply.array(2);
    c.reply.bulk(std::to_string(next));
    c.reply.array(page.items_);
    return c.reply.raw(page.found_);
  }
}

void reply_empty_scan(call& c) {
  reply_scanned(c, 1, [](std::uint64_t, scan_page&) { return std::uint64_t{0}; });
}

} // namespace troupe::commands
