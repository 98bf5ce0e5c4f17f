#include "app/store/shard_scripts.hpp"

#include "app/kv/command.hpp"
#include "app/kv/sequence.hpp"

#include <algorithm>

namespace troupe::commands {

namespace {

/// Returns the completion for a step of the request that has these codes.
std::string completion_of(std::string_view step, std::string_view codes) {
  const auto name = step.substr(1);
  for (kv::command_reader all{codes}; const auto code = all.next();) {
    if (step.starts_with('m') && code->starts_with('e') && code->substr(1).starts_with(name))
      return std::string{*code};
    if (!step.starts_with('f') || !code->starts_with('l'))
      continue;
    const auto library = kv::script_library::decode(code->substr(1));
    if (library && std::ranges::count(library->functions, name, &kv::script_library::function::name) > 0)
      return std::string{"f"}.append(library->digest).append(name);
  }
  return std::string{step};
}

} // namespace

void append_attachment(std::string& out, slot_number slot, std::string_view rules, std::string_view codes) {
  std::string number;
  kv::append_ordered(number, slot);
  out += code_of_attached;
  for (const auto each : {std::string_view{number}, rules, codes})
    kv::append_argument(out, each);
}

std::optional<script_attachment> take_attachment(std::string_view& content, bool with_code) {
  if (!content.starts_with(code_of_attached))
    return std::nullopt;
  kv::command_reader parts{content.substr(1)};
  const auto slot = parts.next();
  const auto rules = parts.next();
  const auto codes = parts.next();
  if (!slot || !rules || !codes || slot->size() != sizeof(std::uint64_t))
    return std::nullopt;
  content = parts.rest();
  script_attachment found{static_cast<slot_number>(kv::ordered_at(*slot)), *rules};
  found.codes = *codes;
  for (kv::command_reader all{with_code ? *codes : ""}; const auto code = all.next();)
    if (code->starts_with('l')) {
      found.catalog.add_library(code->substr(1));
    } else if (code->size() > kv::digest_bytes) {
      const auto digest = code->substr(1, kv::digest_bytes);
      found.catalog.add_source(digest, code->substr(1 + kv::digest_bytes));
      if (code->starts_with('c'))
        found.catalog.mark_script_completed(digest);
    }
  return found;
}

void find_script_code(const kv::script_catalog& catalog, std::string_view name, std::string& out) {
  if (name.starts_with('s') || name.starts_with('c')) {
    const auto digest = name.substr(1);
    if (const auto source = catalog.source(digest))
      out.append(1, catalog.has_completed(digest) ? name.front() : 's').append(digest).append(*source);
  } else if (name.starts_with('f')) {
    if (const auto library = catalog.library_of(name.substr(1)))
      out.append("l").append(library->encode());
  }
}

std::string take_completions(std::string_view& answer, std::string_view request) {
  if (!answer.starts_with(completed_mark))
    return {};
  kv::command_reader parts{answer.substr(completed_mark.size())};
  kv::command_reader steps{parts.next().value_or("")};
  answer = parts.rest();
  const auto attached = take_attachment(request, false);
  std::string entry;
  kv::append_opcode(entry, kv::opcode::script_code);
  kv::append_argument(entry, "");
  while (const auto step = steps.next())
    kv::append_argument(entry, completion_of(*step, attached ? attached->codes : std::string_view{}));
  return entry;
}

// Only EVAL brings a source. So a late completion revives no script that was flushed, and marks no replaced function.
void note_completions(kv::script_catalog& catalog, std::string_view completions) {
  for (kv::command_reader all{completions}; const auto each = all.next();) {
    if (each->size() <= kv::digest_bytes)
      continue;
    const auto digest = each->substr(1, kv::digest_bytes);
    const auto rest = each->substr(1 + kv::digest_bytes);
    if (each->starts_with('e'))
      catalog.cache(digest, rest, kv::source_origin::eval, kv::script_catalog::most_bytes);
    if (!each->starts_with('f'))
      catalog.mark_script_completed(digest);
    else if (const auto library = catalog.library_of(rest); library && library->digest == digest)
      catalog.mark_function_completed(rest);
  }
}

} // namespace troupe::commands
