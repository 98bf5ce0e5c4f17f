#include "app/scripts/shebang.hpp"

#include "app/commands/subcommands.hpp"
#include "app/protocol/inline_words.hpp"
#include "app/scripts/lua/interpreter.hpp"

#include <algorithm>
#include <utility>

namespace troupe::scripts {

namespace {

using commands::call;
using commands::refuse_naming;

/// Returns the words of the first line. Refuses a line without an end, or with unbalanced quotes.
std::vector<std::string> shebang_words(std::string_view source, std::string_view if_endless,
                                       std::string_view if_broken) {
  constexpr std::size_t most_line_bytes = std::size_t{64} << 10;
  const auto end = source.substr(0, most_line_bytes).find('\n');
  std::string text;
  std::vector<std::size_t> ends;
  if (end == source.npos)
    call::refuse(if_endless);
  if (!resp::split_words(source.substr(0, end), text, ends) || ends.empty())
    call::refuse(if_broken);
  std::vector<std::string> words;
  for (std::size_t begin = 0; const auto each : ends) {
    words.push_back(text.substr(begin, each - begin));
    begin = each;
  }
  return words;
}

kv::script_flags flags_named(std::string_view names) {
  const auto& known = kv::script_flag_names;
  kv::script_flags flags = 0;
  for (std::size_t at = 0; !names.empty() && at <= names.size();) {
    const auto name = names.substr(at, names.find(',', at) - at);
    const auto* found = std::find(known.begin(), known.end(), name);
    if (found == known.end())
      refuse_naming({"ERR Unexpected flag in script shebang: ", name});
    flags |= static_cast<kv::script_flags>(1U << (found - known.begin()));
    at += name.size() + 1;
  }
  return flags;
}

} // namespace

std::optional<kv::script_flags> flags_of_script(std::string_view source) {
  if (!source.starts_with("#!"))
    return std::nullopt;
  const auto words = shebang_words(source, "ERR Invalid script shebang", "ERR Invalid engine in script shebang");
  if (words.front() != "#!lua")
    refuse_naming({"ERR Unexpected engine in script shebang: ", words.front()});
  kv::script_flags flags = 0;
  for (const std::string_view each : std::span{words}.subspan(1)) {
    if (!each.starts_with("flags="))
      refuse_naming({"ERR Unknown lua shebang option: ", each});
    flags |= flags_named(each.substr(each.find('=') + 1));
  }
  return flags;
}

std::string name_of_library(std::string_view code) {
  constexpr std::string_view invalid = "ERR Invalid library metadata";
  if (!code.starts_with("#!"))
    call::refuse("ERR Missing library metadata");
  const auto words = shebang_words(code, invalid, invalid);
  std::optional<std::string> name;
  for (const std::string_view each : std::span{words}.subspan(1)) {
    if (!is_word(each.substr(0, 5), "name="))
      refuse_naming({"ERR Invalid metadata value given: ", each});
    if (std::exchange(name, std::string{each.substr(5)}))
      call::refuse("ERR Invalid metadata value, name argument was given multiple times");
  }
  if (!name)
    call::refuse("ERR Library name was not given");
  if (!is_function_name(*name))
    call::refuse(bad_function_name);
  if (const auto engine = std::string_view{words.front()}.substr(2); !is_word(engine, "lua"))
    refuse_naming({"ERR Engine '", engine, "' not found"});
  return *name;
}

} // namespace troupe::scripts
