#include "app/cli/options/as_meant.hpp"

#include "app/cli/options/shown.hpp"

#include <algorithm>
#include <array>
#include <cctype>
#include <utility>

namespace troupe {

namespace {

/// Blanks, line ends, a no-break space, a zero-width space, a byte-order mark.
constexpr std::array<std::string_view, 9> blanks{" ",  "\t",       "\r",           "\n",          "\v",
                                                 "\f", "\xc2\xa0", "\xe2\x80\x8b", "\xef\xbb\xbf"};

/// Straight ones, and those that word processors make of them.
constexpr std::array<std::pair<std::string_view, std::string_view>, 5> quotes{{{"\"", "\""},
                                                                               {"'", "'"},
                                                                               {"\xe2\x80\x9c", "\xe2\x80\x9d"},
                                                                               {"\xe2\x80\x98", "\xe2\x80\x99"},
                                                                               {"\xe2\x80\x9e", "\xe2\x80\x9c"}}};

bool take_off_blank(std::string_view& text) {
  for (const auto each : blanks) {
    if (text.starts_with(each)) {
      text.remove_prefix(each.size());
      return true;
    }
    if (text.ends_with(each)) {
      text.remove_suffix(each.size());
      return true;
    }
  }
  return false;
}

/// Only a pair that is around all of it: `"a","b"` has none.
bool take_off_quotes(std::string_view& text) {
  for (const auto& [begin, end] : quotes) {
    if (text.size() < begin.size() + end.size() || !text.starts_with(begin) || !text.ends_with(end))
      continue;
    const auto inside = text.substr(begin.size(), text.size() - begin.size() - end.size());
    if (inside.find(begin) != inside.npos || inside.find(end) != inside.npos)
      continue;
    text = inside;
    return true;
  }
  return false;
}

std::string_view bare(std::string_view text) {
  while (take_off_blank(text) || take_off_quotes(text)) {
  }
  return text;
}

std::string bare_list(std::string_view text) {
  text = bare(text);
  std::string result;
  for (std::size_t at = 0; at <= text.size();) {
    const auto comma = std::min(text.find(',', at), text.size());
    (result += at == 0 ? "" : ",") += bare(text.substr(at, comma - at));
    at = comma + 1;
  }
  return result;
}

/// `~/x` and `~user/x`; as in a shell, it stays if there is no such user.
std::string with_home(const std::string& path, const surroundings& world) {
  if (!path.starts_with('~'))
    return path;
  const auto slash = std::min(path.find('/'), path.size());
  const auto home = world.home_of(path.substr(1, slash - 1));
  if (!home)
    return path;
  return (home->ends_with('/') && slash < path.size() ? home->substr(0, home->size() - 1) : *home) + path.substr(slash);
}

/// A place in a path that nobody means so.
struct oddity {
  std::size_t at = 0;
  std::string words;
};

std::optional<oddity> odd_place(const std::string& path) {
  const auto letter = [&](std::size_t at) {
    return at < path.size() && std::isalpha(static_cast<unsigned char>(path[at])) != 0;
  };
  for (auto at = path.find('$'); at != path.npos; at = path.find('$', at + 1))
    if (letter(at + 1)
        || (at + 1 < path.size() && std::string_view{"_{("}.find(path[at + 1]) != std::string_view::npos))
      return oddity{at,
                    "has " + shown(path.substr(at, path.find('/', at) - at))
                        + " in it, which only a shell replaces; write the path out"};
  if (path.starts_with('~'))
    return oddity{0, "begins with ~ where there is no such home directory; write the path out"};
  if (const auto at = path.find(" #"); at != path.npos)
    return oddity{at, "has a comment behind it; put that in a line of its own"};
  const auto colon = path.find(':');
  const bool is_scheme = colon != path.npos && colon > 0 && letter(0) && colon + 1 < path.size()
      && (path[colon + 1] == '/' || path[colon + 1] == '\\') && path.find('/') > colon;
  if (is_scheme)
    return oddity{0, "is a URL, or a path of Windows; write it as this system does"};
  for (const auto& [begin, end] : quotes)
    if (path.starts_with(begin) || path.ends_with(end))
      return oddity{path.starts_with(begin) ? 0 : path.size() - 1, "has a quote without its partner"};
  return std::nullopt;
}

/// Whether the part of a path with the place `at` in it is there: then it is meant.
bool is_there(const std::string& path, std::size_t at, const surroundings& world) {
  return world.look_at(path.substr(0, path.find('/', at))) != path_state::absent;
}

meant_value path_as_meant(const std::string& written, const surroundings& world) {
  meant_value result{std::string{bare(written)}, std::nullopt, std::nullopt};
  if (result.text.empty() || result.text.find('\0') != result.text.npos)
    return result; // Refused where it is taken.
  result.text = with_home(result.text, world);
  if (result.text != written && world.look_at(written) == path_state::in_use) {
    if (world.look_at(result.text) == path_state::in_use)
      result.wrong = "could be " + shown(written) + " to the letter, or " + shown(result.text)
          + ", and there is something in both; move away what is not meant";
    else
      result.doubt = shown(written) + " is there under this very name, and is used; to have " + shown(result.text)
          + " instead, move it there";
    result.text = written;
  } else if (const auto odd = odd_place(result.text); odd && !is_there(result.text, odd->at, world)) {
    result.wrong = odd->words;
  }
  return result;
}

} // namespace

meant_value as_meant(value_kind kind, const std::string& written, const surroundings& world) {
  if (kind == value_kind::path)
    return path_as_meant(written, world);
  return {bare_list(written), std::nullopt, std::nullopt};
}

} // namespace troupe
