#include "app/commands/subcommands.hpp"

#include <string>

namespace troupe::commands {

void refuse_naming(std::initializer_list<std::string_view> texts) {
  std::string whole;
  for (const auto text : texts)
    whole += text.substr(0, text.find('\0'));
  call::refuse(whole);
}

void reply_help(reply_writer& reply, std::string_view container, std::span<const std::string_view> lines) {
  reply.array(lines.size() + 3);
  reply.status(std::string{container}.append(" <subcommand> [<arg> [value] [opt] ...]. Subcommands are:"));
  for (const auto line : lines)
    reply.status(line);
  reply.status("HELP");
  reply.status(reply.is_7_2() ? "    Print this help." : "    Prints this help.");
}

void refuse_options(const call& c, std::string_view container) {
  refuse_naming({"ERR unknown subcommand or wrong number of arguments for '", c[1], "'. Try ", container, " HELP."});
}

} // namespace troupe::commands
