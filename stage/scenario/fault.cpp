#include "stage/scenario/fault.hpp"

#include "messages/text.hpp"
#include "stage/scenario/line_of_words.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <fstream>
#include <tuple>
#include <utility>

namespace troupe {

namespace {

using std::chrono::microseconds;
using std::chrono::milliseconds;
using std::chrono::nanoseconds;

struct kind_name {
  fault_kind what;
  std::string_view name;
  std::string_view family;
  fault_target target = fault_target::node;
};

constexpr std::array kinds{
    kind_name{fault_kind::crash, "crash", "processes"},
    kind_name{fault_kind::kill, "kill", "processes"},
    kind_name{fault_kind::pause, "pause", "processes"},
    kind_name{fault_kind::cut, "cut", "network", fault_target::way},
    kind_name{fault_kind::isolate, "isolate", "network"},
    kind_name{fault_kind::split, "split", "network", fault_target::side},
    kind_name{fault_kind::network, "network", "network", fault_target::cluster},
    kind_name{fault_kind::way, "way", "network", fault_target::way},
    kind_name{fault_kind::reset, "reset", "network"},
    kind_name{fault_kind::stall, "stall", "disks"},
    kind_name{fault_kind::fail_sync, "fail-sync", "disks"},
    kind_name{fault_kind::slow_disk, "slow-disk", "disks"},
    kind_name{fault_kind::fill, "fill", "disks"},
    kind_name{fault_kind::lie, "lie", "disks"},
    kind_name{fault_kind::rot, "rot", "disks"},
    kind_name{fault_kind::wipe, "wipe", "disks"},
    kind_name{fault_kind::back_up, "back-up", "disks"},
    kind_name{fault_kind::put_back, "put-back", "disks"},
    kind_name{fault_kind::slow_apply, "slow-apply", "processes"},
    kind_name{fault_kind::remove, "remove", "members"},
    kind_name{fault_kind::replace, "replace", "members"},
    kind_name{fault_kind::transfer, "transfer", "members"},
    kind_name{fault_kind::restore, "restore", "members", fault_target::cluster},
    kind_name{fault_kind::raise, "raise", "levels"},
    kind_name{fault_kind::downgrade, "downgrade", "levels"},
    kind_name{fault_kind::clock, "clock", "clocks"},
};

const kind_name& row_of(fault_kind what) {
  return *std::find_if(kinds.begin(), kinds.end(), [&](const kind_name& each) { return each.what == what; });
}

unsigned need_percent(line_of_words& line) {
  const auto word = line.peek();
  const auto value = word.ends_with('%') ? parse_number(word.substr(0, word.size() - 1)) : std::nullopt;
  if (!value || *value > 100)
    line.expected("a share such as 10%");
  line.next();
  return static_cast<unsigned>(*value);
}

peer_id need_node(line_of_words& line) {
  const auto value = line.need_number("the number of a node");
  if (value == 0)
    wrong("nodes are counted from 1");
  return peer_id{value};
}

/// `+1.5s` or `-20ms`.
duration need_step(line_of_words& line) {
  const auto word = line.peek();
  const auto span = word.starts_with('+') || word.starts_with('-') ? parse_span(word.substr(1)) : std::nullopt;
  if (!span)
    line.expected("how far the clock jumps, such as +1.5s or -20ms");
  return line.next().front() == '-' ? -*span : *span;
}

/// The list may end with a comma.
std::vector<peer_id> need_side(line_of_words& line) {
  if (line.is_over())
    wrong("expected the nodes of one side, such as 1,2");
  std::vector<peer_id> side;
  do {
    if (parse_number(line.peek()).value_or(0) == 0)
      line.expected("nodes such as 1,2");
    side.push_back(need_node(line));
  } while (line.take(",") && !line.is_over() && line.peek() != "for");
  return side;
}

way_quality need_quality(line_of_words& line) {
  way_quality quality;
  while (true) {
    if (line.take("loss"))
      quality.loss_percent = need_percent(line);
    else if (line.take("duplicate"))
      quality.duplicate_percent = need_percent(line);
    else if (line.take("unordered"))
      quality.in_order = false;
    else if (line.take("rate"))
      quality.bytes_per_second = line.need_number("bytes per second");
    else if (line.take("delay"))
      std::tie(quality.least_delay, quality.most_delay) = line.need_range("a delay such as 0ms..50ms");
    else
      return quality;
  }
}

std::string in_words(const way_quality& quality) {
  std::string line;
  if (quality.loss_percent > 0)
    line += " loss " + std::to_string(quality.loss_percent) + '%';
  if (quality.duplicate_percent > 0)
    line += " duplicate " + std::to_string(quality.duplicate_percent) + '%';
  line += " delay " + to_text(quality.least_delay) + ".." + to_text(quality.most_delay);
  if (!quality.in_order)
    line += " unordered";
  if (quality.bytes_per_second > 0)
    line += " rate " + std::to_string(quality.bytes_per_second);
  return line;
}

fault read_fault(line_of_words line) {
  fault f;
  line.quote_missing_words();
  line.need("at");
  f.at = line.need_span();
  const auto verb = line.next();
  const auto what = fault_named(verb);
  if (!what)
    wrong("there is no fault called \"" + std::string{verb} + '"');
  f.what = *what;
  const auto target = target_of(f.what);
  if (target == fault_target::side)
    f.side = need_side(line);
  else if (target != fault_target::cluster)
    f.node = need_node(line);
  if (target == fault_target::way) {
    line.need("->");
    f.other = need_node(line);
  }
  read_fault_arguments(line, f);
  return f;
}

} // namespace

void read_fault_arguments(line_of_words& line, fault& f) {
  line.quote_missing_words();
  switch (f.what) {
  case fault_kind::crash:
  case fault_kind::kill: f.amount = line.take("after") ? line.need_number("a number of messages") : 0; break;
  case fault_kind::way:
  case fault_kind::network: f.quality = need_quality(line); break;
  case fault_kind::slow_disk: f.amount = line.need_span("a time per sync") / microseconds{1}; break;
  case fault_kind::fill: f.amount = line.need_number("bytes that are left"); break;
  case fault_kind::clock: f.ahead = need_step(line); break;
  default: break;
  }
  if (line.take("for"))
    f.lasts = line.take("good") ? for_good : line.need_span();
  if (!line.is_over())
    wrong("nothing was expected behind it, found " + in_quotes(line.peek()));
}

fault_target target_of(fault_kind what) {
  return row_of(what).target;
}

std::optional<fault_kind> fault_named(std::string_view name) {
  const auto row = std::ranges::find(kinds, name, &kind_name::name);
  return row == kinds.end() ? std::nullopt : std::optional{row->what};
}

std::optional<duration> parse_span(std::string_view text) {
  const auto unit_at = std::min(text.find_first_not_of("0123456789."), text.size());
  const auto digits = text.substr(0, unit_at);
  const auto unit = text.substr(unit_at);
  double value = 0;
  const auto [end, error] = std::from_chars(digits.data(), digits.data() + digits.size(), value);
  if (digits.empty() || error != std::errc{} || end != digits.data() + digits.size() || value > 1e9)
    return std::nullopt;
  const auto in = [&](double nanoseconds_each) { return duration{std::llround(value * nanoseconds_each)}; };
  if (unit == "s" || unit.empty())
    return in(1e9);
  if (unit == "ms")
    return in(1e6);
  if (unit == "us")
    return in(1e3);
  if (unit == "ns")
    return in(1);
  if (unit == "m")
    return in(60e9);
  if (unit == "h")
    return in(3600e9);
  return std::nullopt;
}

std::string to_text(duration span) {
  const auto count = std::chrono::duration_cast<nanoseconds>(span).count();
  const auto in = [&](std::int64_t each, const char* unit) {
    auto text = std::to_string(count / each);
    if (auto rest = std::to_string(each + count % each).substr(1); count % each != 0) {
      rest.erase(rest.find_last_not_of('0') + 1);
      text += '.' + rest;
    }
    return text + unit;
  };
  if (count == 0)
    return "0s";
  if (count >= 1'000'000'000)
    return in(1'000'000'000, "s");
  if (count >= 1'000'000)
    return in(1'000'000, "ms");
  return count % 1000 == 0 ? in(1000, "us") : in(1, "ns");
}

std::string_view name_of(fault_kind what) {
  return row_of(what).name;
}

std::string to_string(const fault& f) {
  return "at " + to_text(f.at) + ' ' + describe(f);
}

std::string describe(const fault& f) {
  auto line = std::string{name_of(f.what)};
  switch (f.what) {
  case fault_kind::crash:
  case fault_kind::kill:
    line += ' ' + text(f.node) + (f.amount > 0 ? " after " + std::to_string(f.amount) : "");
    break;
  case fault_kind::cut: line += ' ' + text(f.node) + " -> " + text(f.other); break;
  case fault_kind::way: line += ' ' + text(f.node) + " -> " + text(f.other) + in_words(f.quality); break;
  case fault_kind::network: line += in_words(f.quality); break;
  case fault_kind::split: {
    std::string side;
    for (const auto id : f.side)
      side += (side.empty() ? "" : ",") + text(id);
    line += ' ' + side;
    break;
  }
  case fault_kind::slow_disk:
    line += ' ' + text(f.node) + ' ' + to_text(microseconds{static_cast<std::int64_t>(f.amount)});
    break;
  case fault_kind::fill: line += ' ' + text(f.node) + ' ' + std::to_string(f.amount); break;
  case fault_kind::clock:
    line += ' ' + text(f.node) + (f.ahead < duration::zero() ? " -" + to_text(-f.ahead) : " +" + to_text(f.ahead));
    break;
  case fault_kind::restore: break;
  default: line += ' ' + text(f.node); break;
  }
  if (f.lasts == for_good)
    return line + " for good";
  return f.lasts > duration::zero() ? line + " for " + to_text(f.lasts) : line;
}

std::string to_string(const fault_plan& plan) {
  std::string lines;
  for (const auto& f : plan)
    lines += to_string(f) + '\n';
  return lines;
}

std::expected<fault, std::string> parse_fault(std::string_view line) {
  try {
    return read_fault(line_of_words{line});
  } catch (const bad_line& failure) {
    return std::unexpected{failure.why};
  }
}

std::expected<fault_plan, std::string> parse_faults(std::string_view text, const std::string& name) {
  fault_plan plan;
  for (int number = 1; !text.empty(); ++number) {
    const auto end = std::min(text.find('\n'), text.size());
    const auto line = text.substr(0, end);
    text.remove_prefix(std::min(end + 1, text.size()));
    if (line.empty() || line.front() == '#')
      continue;
    auto parsed = parse_fault(line);
    if (!parsed)
      return std::unexpected{name + ", line " + std::to_string(number) + ": " + parsed.error()};
    plan.push_back(*std::move(parsed));
  }
  return plan;
}

std::expected<fault_plan, std::string> read_faults(const std::string& path) {
  std::ifstream file{path};
  if (!file)
    return std::unexpected{"cannot read the plan " + path};
  return parse_faults(std::string{std::istreambuf_iterator<char>{file}, {}}, path);
}

std::variant<std::set<fault_kind>, std::string> parse_fault_kinds(std::string_view names) {
  std::set<fault_kind> chosen;
  while (!names.empty()) {
    const auto comma = std::min(names.find(','), names.size());
    const auto name = names.substr(0, comma);
    names.remove_prefix(std::min(comma + 1, names.size()));
    bool known = name == "none";
    for (const auto& each : kinds)
      // A family goes before a kind of the same name.
      if (name == "all" || name == each.family || name == each.name) {
        chosen.insert(each.what);
        known = true;
      }
    if (!known) {
      std::string all = "all, none";
      std::set<std::string_view> listed;
      for (const auto& each : kinds)
        if (listed.insert(each.family).second)
          all += ", " + std::string{each.family};
      for (const auto& each : kinds)
        if (listed.insert(each.name).second)
          all += ", " + std::string{each.name};
      return "there are no faults called \"" + std::string{name} + "\"; there are: " + all;
    }
  }
  return chosen;
}

} // namespace troupe
