#include "app/store/prefetch.hpp"

#include "app/kv/command.hpp"
#include "app/store/execute.hpp"

namespace troupe::commands {

void add_likely_key(kv::trie_prefetch& to, const kv::databases& all, std::string_view content) {
  auto arguments = kv::command_reader{content};
  const auto code = arguments.code();
  if (!code)
    return;
  unsigned database = 0;
  if (code == kv::opcode::call || code == kv::opcode::ask) {
    const auto header = header_of(arguments.next().value_or(""));
    if (!header || !arguments.next()) // The command's name.
      return;
    database = header->database;
  }
  if (const auto key = arguments.next())
    to.add(all.at(database).keys(), *key);
}

} // namespace troupe::commands
