// What the node's log says about clients. Lines that strangers can cause come once a minute for each host and reason.
#include "actors/log_quotes.hpp"
#include "app/server/server.hpp"

namespace troupe::resp {

namespace {

std::string host_of(const client_identity& who) {
  return who.address.substr(0, who.address.rfind(':'));
}

} // namespace

void server::log(std::string_view line) {
  emit(action::log{action::log::warn, "event=client_says text=" + in_log_quotes(line)});
}

void server::audit(const session& of, std::span<const std::string_view> command, bool is_allowed) {
  const auto second_word = command.size() > 1 ? command[1].substr(0, 32) : "";
  if (!is_allowed && refusals_said_.times(host_of(of.who).append(of.as.user).append(second_word), now()) == 0)
    return;
  constexpr auto most_bytes = 4 * users::most_rule_bytes; // No rule of an ACL SETUSER that is taken is cut off.
  std::string text;
  for (std::size_t i = 0; i < command.size() && text.size() < most_bytes; ++i)
    text.append(i == 0 ? "" : " ").append(command[i].substr(0, most_bytes - text.size()));
  emit(action::log{is_allowed ? action::log::audit : action::log::warn,
                   "event=admin user=" + in_log_quotes(of.as.user) + " addr=" + of.who.address
                       + " allowed=" + (is_allowed ? "true" : "false") + " command=" + in_log_quotes(text)});
}

// Without the user's name: people type passwords there.
void server::log_failed_login(const session& of) {
  if (const auto times = said_.times(host_of(of.who), now()); times > 0)
    emit(action::log{action::log::warn,
                     "event=login_failed addr=" + of.who.address + " times=" + std::to_string(times)});
}

void server::log_end(const client_connection& one, std::string_view why, action::log::kind level) {
  const auto& who = one.core.about().who;
  if (const auto times = why.empty() ? 0 : said_.times(host_of(who).append(why), now()); times > 0)
    emit(action::log{level,
                     "event=client_ended client=" + std::to_string(who.id) + " addr=" + who.address + " input_bytes="
                         + std::to_string(one.input_bytes) + " output_bytes=" + std::to_string(one.core.output_bytes())
                         + " times=" + std::to_string(times) + " why=" + in_log_quotes(why)});
}

} // namespace troupe::resp
