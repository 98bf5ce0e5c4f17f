#include "app/server/client_log.hpp"

#include "actors/log_quotes.hpp"

namespace troupe::resp {

namespace {

std::string host_of(const client_identity& who) {
  return who.address.substr(0, who.address.rfind(':'));
}

} // namespace

void client_log::audit(const client_identity& who, const client_action::audit& entry) {
  if (!entry.is_allowed
      && audit_throttle_.times(host_of(who).append(entry.user).append(entry.subcommand), node_.now) == 0)
    return;
  out_.add(action::log{entry.is_allowed ? action::log::audit : action::log::warn,
                       "event=admin user=" + in_log_quotes(entry.user) + " addr=" + who.address + " allowed="
                           + (entry.is_allowed ? "true" : "false") + " command=" + in_log_quotes(entry.command)});
}

// The line omits the user's name: people type passwords there.
void client_log::failed_login(const client_identity& who) {
  if (const auto times = throttle_.times(host_of(who), node_.now); times > 0)
    out_.add(
        action::log{action::log::warn, "event=login_failed addr=" + who.address + " times=" + std::to_string(times)});
}

void client_log::ignored(const std::string& option) {
  if (ignored_.insert(option).second)
    out_.add(action::log{action::log::warn,
                         "event=option_ignored option=" + in_log_quotes(option)
                             + " why=\"it is accepted, but has no effect\""});
}

void client_log::skipped_scripts(std::uint64_t count) {
  out_.add(action::log{action::log::warn,
                       "event=script_guard_failed times=" + std::to_string(count)
                           + " why=\"this replica's state is not the one on which the leader ran a script, so it lacks "
                             "that script's writes\" remedy=\"see 'Replicas that differ' in "
                             "docs/operate/troubleshoot.md, and report this bug\""});
}

void client_log::script_limit(const commands::script_limit_hit& hit) {
  if (const auto times = script_throttle_.times(hit.script + hit.error, node_.now); times > 0)
    out_.add(action::log{action::log::warn,
                         "event=script_limit script=" + in_log_quotes(hit.script) + " user=" + in_log_quotes(hit.user)
                             + " times=" + std::to_string(times) + " why=" + in_log_quotes(hit.error)});
}

void client_log::debug_message(std::string_view text) {
  out_.add(action::log{action::log::warn, "event=client_says text=" + in_log_quotes(text)});
}

void client_log::client_ended(const connection& ended, std::size_t input_bytes, std::string_view why,
                              action::log::kind level) {
  const auto& who = ended.client().who;
  if (const auto times = why.empty() ? 0 : throttle_.times(host_of(who).append(why), node_.now); times > 0)
    out_.add(action::log{level,
                         "event=client_ended client=" + std::to_string(who.id) + " addr=" + who.address
                             + " input_bytes=" + std::to_string(input_bytes)
                             + " output_bytes=" + std::to_string(ended.output_bytes())
                             + " times=" + std::to_string(times) + " why=" + in_log_quotes(why)});
}

} // namespace troupe::resp
