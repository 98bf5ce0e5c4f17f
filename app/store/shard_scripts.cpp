#include "app/store/shard_scripts.hpp"

#include "app/kv/command.hpp"
#include "app/kv/sequence.hpp"

namespace troupe::commands {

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
  for (kv::command_reader all{with_code ? *codes : ""}; const auto code = all.next();)
    if (code->starts_with('l'))
      found.catalog.add_library(code->substr(1));
    else if (code->size() > kv::digest_bytes)
      found.catalog.add_source(code->substr(1, kv::digest_bytes), code->substr(1 + kv::digest_bytes));
  return found;
}

void find_script_code(const kv::script_catalog& catalog, std::string_view name, std::string& out) {
  if (name.starts_with('s')) {
    if (const auto source = catalog.source(name.substr(1)))
      out.append(name).append(*source);
  } else if (name.starts_with('f')) {
    if (const auto library = catalog.library_of(name.substr(1)))
      out.append("l").append(library->encode());
  }
}

} // namespace troupe::commands
