#include "app/store/key_changes.hpp"

#include "app/kv/sequence.hpp"

namespace troupe::commands {

void append_author(std::string& out, const author& who) {
  out += code_of_signed;
  for (const auto number : {who.home.node, who.home.start, who.client, who.command})
    kv::append_ordered(out, number);
}

std::optional<author> author_in(std::string_view& content) {
  if (content.size() < author_bytes)
    return std::nullopt;
  const auto number = [&](std::size_t i) { return kv::ordered_at(content.substr(1 + 8 * i)); };
  const auto who = author{{number(0), number(1)}, number(2), number(3)};
  content.remove_prefix(author_bytes);
  return who;
}

} // namespace troupe::commands
