// CONFIG: what server_settings.hpp holds.
#include "app/admin/node_call.hpp"

namespace troupe::resp {

namespace {

constexpr std::string_view config_help[] = {
    "GET <pattern> [<pattern> ...]",
    "    Return parameters matching the glob-like <pattern> and their values.",
    "SET <directive> <value> [<directive> <value> ...]",
    "    Set configuration <directive> to <value>, until the node ends.",
    "RESETSTAT",
    "    Reset statistics reported by the INFO command.",
    "REWRITE",
    "    Not supported: a node's own configuration file is never written to.",
};

void get(node_call& c) {
  const auto shown = c.records().settings.matching(c.arguments.subspan(2));
  c.reply.map(shown.size());
  for (const auto& [name, value] : shown) {
    c.reply.bulk(name);
    c.reply.bulk(value);
  }
}

void set(node_call& c) {
  if (c.size() % 2 != 0)
    return c.reply.error(syntax_error);
  if (const auto wrong = c.records().settings.set(c.arguments.subspan(2)); !wrong.empty())
    return c.reply.error(wrong);
  if (const auto& figures = c.records().figures)
    figures->use_limits(c.records().settings.now().encodings);
  c.around.settings_changed();
  c.reply.ok();
}

void reset_statistics(node_call& c) {
  c.records().reset_statistics();
  c.reply.ok();
}

void rewrite(node_call& c) {
  c.reply.error(
      "ERR CONFIG REWRITE is not supported: what CONFIG SET changes lasts until the node ends; write what is to "
      "last into the file that the node was started with");
}

} // namespace

void carry_out_config(node_call& c) {
  if (c.is(1, "get"))
    return get(c);
  if (c.is(1, "set"))
    return set(c);
  if (c.is(1, "resetstat"))
    return reset_statistics(c);
  if (c.is(1, "rewrite"))
    return rewrite(c);
  say_help(c, "CONFIG", config_help);
}

} // namespace troupe::resp
