#include "app/cli/options/parse.hpp"

#include "actors/link/url_password.hpp"
#include "app/cli/options/as_meant.hpp"
#include "app/cli/options/checks.hpp"
#include "app/cli/options/help.hpp"
#include "app/cli/options/nearest.hpp"
#include "app/cli/options/overrides.hpp"
#include "app/cli/options/security_tables.hpp"
#include "app/cli/options/shown.hpp"
#include "app/cli/options/status_file.hpp"
#include "app/health/version.hpp"

#include <optional>
#include <utility>

namespace troupe {

namespace {

std::optional<verb> verb_named(std::string_view name) {
  for (auto each : all_verbs)
    if (name == name_of(each))
      return each;
  return std::nullopt;
}

early_end usage_error(std::string_view program, const std::vector<std::string>& wrong, bool starts = true) {
  std::string text;
  for (const auto& each : wrong)
    text += std::string{program} + ": " + each + '\n';
  text += starts ? "Nothing was started. " : "";
  return {exit_code::usage, text + "See " + std::string{program} + " --help\n", wrong};
}

/// Stands in for a setting's own error, which may quote any part of the value.
std::string refusal_of_login(const resolved_value& value) {
  const std::string file_flag = value.of->name == "from" ? "--from-password-file" : "--password-file";
  return value.of->name + ": " + shown(without_password(value.written)) + " (" + value.source_words()
      + ") seems to hold a login, as in a URL; a password belongs in " + file_flag
      + "; accepted: " + value.of->accepted;
}

// Has every value say what is meant, and puts it into `options`. Tells `doubts` that keep nothing from running.
std::vector<std::string> take_all(program_options& options, std::vector<resolved_value>& values,
                                  const surroundings& world, std::vector<std::string>& doubts) {
  std::vector<std::string> wrong;
  for (auto& each : values) {
    if (each.from == source::none)
      continue;
    if (each.of->is_secret && (each.from == source::flag || each.from == source::default_flag)
        && !each.written.empty()) {
      wrong.push_back(each.of->flag()
                      + ": all users of this machine can see flags; give the password with "
                        "--password-file FILE, as "
                      + each.of->variable() + ", or in the TOML file");
      continue;
    }
    if (!each.of->is_secret && is_url_with_password(each.written)) {
      wrong.push_back(refusal_of_login(each));
      continue;
    }
    auto meant = each.of->is_secret
        ? meant_value{each.written, std::nullopt, std::nullopt}
        : as_meant(each.of->is_path ? value_kind::path : value_kind::words, each.written, world);
    const auto place = each.of->name + ": " + shown(each.written) + " (" + each.source_words() + ") ";
    if (meant.doubt)
      doubts.push_back(each.of->name + " (" + each.source_words() + "): " + *meant.doubt);
    each.text = std::move(meant.text);
    const auto fault = meant.wrong ? meant.wrong : each.of->take(options, each.text);
    if (fault && !each.of->is_path && without_password(each.written) != each.written)
      wrong.push_back(refusal_of_login(each));
    else if (fault)
      wrong.push_back(place + *fault + "; accepted: " + each.of->accepted);
  }
  return wrong;
}

/// `config` is the TOML file's path if it has a password, even one that another source overrides. Otherwise it is
/// empty.
void warn_of_exposed_passwords(const std::string& program, const std::string& config,
                               const std::vector<resolved_value>& values, const surroundings& world) {
  const auto check = [&](const std::string& path) {
    if (const auto remedy = path.empty() ? std::nullopt : world.remedy_if_exposed(path))
      world.warn(program + ": warning: " + in_plain(path, 400)
                 + " holds a password, and its mode lets other users read it; run: " + *remedy);
  };
  check(config);
  for (const auto& each : values)
    if (each.of->name.ends_with("password-file"))
      check(each.text);
}

std::vector<std::string> missing(const std::vector<resolved_value>& values) {
  std::vector<std::string> wrong;
  for (const auto& each : values)
    if (each.of->required && each.from == source::none)
      wrong.push_back(each.of->name + ": not set; give " + each.of->flag() + " " + each.of->value_name + " or "
                      + each.of->variable() + "; accepted: " + each.of->accepted);
  return wrong;
}

std::vector<std::string> fit_together(program_options& options, std::vector<resolved_value>& values) {
  if (auto node = std::get_if<node_settings>(&options)) {
    derive(*node, values);
    return validate(*node, values);
  }
  if (auto cert = std::get_if<cert_settings>(&options))
    return validate(*cert, values);
  if (auto log = std::get_if<log_settings>(&options))
    return validate(*log, values);
  if (auto recover = std::get_if<recover_settings>(&options))
    return validate(*recover, values);
  if (auto sim = std::get_if<sim_settings>(&options)) {
    derive(*sim, values);
    return validate(*sim, values);
  }
  if (auto status = std::get_if<status_settings>(&options); status && status->waits)
    for (auto& each : values)
      if (each.of->name == "timeout" && each.from == source::fallback)
        static_cast<void>(each.of->take(options, each.text = "600s"));
  if (auto bench = std::get_if<bench_settings>(&options))
    derive(*bench, values);
  if (auto demo = std::get_if<demo_settings>(&options); demo && demo->once && demo->peers < 3)
    return {"once: needs at least 3 peers to go on without one, and has " + std::to_string(demo->peers)};
  return {};
}

std::variant<program_options, early_end> parse_verb(verb which, const std::vector<std::string>& arguments,
                                                    const surroundings& world) {
  auto program = "troupe " + std::string{name_of(which)};
  auto flags = collect_flags(which, arguments);
  if (flags.help || flags.help_all)
    return early_end{exit_code::ok, verb_help(which, flags.help_all)};
  const bool only_flags = takes_only_flags(which);
  auto variables = collect_variables(which, world);
  for (const auto& each : variables.doubtful)
    world.warn(program + ": " + each);
  const auto config = flags.config.empty() && !only_flags ? world.variable("TROUPE_CONFIG").value_or("") : flags.config;
  if (is_url_with_password(config))
    return usage_error(program, {"config: " + shown(without_password(config)) + " is a URL; name a TOML file"});
  const auto meant = as_meant(value_kind::path, config, world);
  const auto& path = meant.text;
  if (meant.doubt)
    world.warn(program + ": config: " + *meant.doubt);
  const bool takes_node_file = which == verb::status || which == verb::shard;
  auto file = path.empty() || meant.wrong ? collected_file{}
      : takes_node_file                   ? collect_status_file(which, path, world)
                                          : collect_file(which, path, world);
  if (meant.wrong)
    file.wrong.push_back("file " + in_plain(config) + " " + *meant.wrong);
  if (flags.config.empty())
    for (auto& each : file.wrong)
      each += " (environment variable TROUPE_CONFIG names it)";
  auto unread = flags.wrong;
  unread.insert(unread.end(), variables.wrong.begin(), variables.wrong.end());
  unread.insert(unread.end(), file.wrong.begin(), file.wrong.end());
  if (!unread.empty())
    return usage_error(program, unread, !only_flags);

  const auto default_flags = flags.are_defaults ? std::exchange(flags.values, {}) : written_values{};
  auto values = resolve(which, flags.values, variables.values, file.values, path, default_flags);
  for (const auto& [of, text] : flags.repeats)
    values.push_back({of, source::flag, text, "", text});
  if (flags.print_config && !flags.repeats.empty())
    return usage_error(program,
                       {"--print-config: a file cannot hold " + flags.repeats.front().first->flag() + " twice"});
  auto options = blank_options(which);
  std::vector<std::string> doubts;
  auto wrong = take_all(options, values, world, doubts);
  for (const auto& each : doubts)
    world.warn(program + ": " + each);
  warn_of_exposed_passwords(program,
                            file.values.contains("requirepass") || file.values.contains("from-requirepass") ? path : "",
                            values, world);
  if (wrong.empty())
    for (const auto& each :
         complete_security(options, values, world)) // Who only looks need not be able to read secrets.
      flags.print_config ? world.warn(program + ": " + each) : wrong.push_back(each);
  if (const auto* node = std::get_if<node_settings>(&options); node != nullptr && wrong.empty()) {
    for (const auto& each : overridden_variables(*node, values, flags.config, world))
      world.warn(program + ": warning: " + each);
    if (const auto fault = abandoned_data(default_flags, values, world))
      flags.print_config ? world.warn(program + ": " + *fault) : wrong.push_back(*fault);
  }
  if (auto* node = std::get_if<node_settings>(&options); node != nullptr && wrong.empty())
    if (const auto fault = complete_by_host_name(*node, values, world.host_name))
      flags.print_config ? world.warn(program + ": " + *fault) : wrong.push_back(*fault);
  if (auto* node = std::get_if<node_settings>(&options); node != nullptr && wrong.empty())
    if (const auto fault = complete_by_ticket(*node, values, world))
      flags.print_config ? world.warn(program + ": " + *fault) : wrong.push_back(*fault);
  if (wrong.empty())
    wrong = fit_together(options, values);
  if (wrong.empty() && flags.print_config)
    return early_end{exit_code::ok, printed_config(which, values)};
  if (wrong.empty())
    wrong = missing(values);
  if (auto* member = std::get_if<member_settings>(&options); member != nullptr && wrong.empty())
    wrong = validate(*member, values);
  if (auto* shard = std::get_if<shard_settings>(&options); shard != nullptr && wrong.empty())
    wrong = validate(*shard, values);
  if (auto* restore = std::get_if<restore_settings>(&options); restore != nullptr && wrong.empty())
    wrong = choose_target(*restore, values);
  if (auto* backup = std::get_if<backup_settings>(&options); backup != nullptr && wrong.empty())
    wrong = validate(*backup, values);
  if (auto* import = std::get_if<import_settings>(&options); import != nullptr && wrong.empty())
    wrong = validate(*import);
  if (!wrong.empty())
    return usage_error(program, wrong, !only_flags);
  if (auto* node = std::get_if<node_settings>(&options))
    for (const auto& each : values)
      // A reload names what the user has changed, and not the idle heartbeat that follows from it.
      if (each.from != source::none && (each.from != source::fallback || each.of->name != "idle-heartbeat"))
        node->written.emplace(each.of->name, each.text);
  return options;
}

} // namespace

std::variant<program_options, early_end> parse_command_line(const std::vector<std::string>& arguments,
                                                            const surroundings& world) {
  if (arguments.empty())
    return early_end{exit_code::usage, general_help()};
  const auto& first = arguments.front();
  if (first == "--help" || first == "-h" || first == "help")
    return early_end{exit_code::ok, general_help()};
  if (first == "--version")
    return early_end{exit_code::ok, "troupe " + std::string{release_version} + "\n"};
  if (auto which = verb_named(first))
    return parse_verb(*which, {arguments.begin() + 1, arguments.end()}, world);
  std::vector<std::string> known;
  std::string accepted;
  for (const auto each : all_verbs)
    accepted += known.emplace_back(name_of(each)) + ", ";
  known.insert(known.end(), {"--help", "--version"});
  const auto near = nearest(first, known);
  return usage_error("troupe",
                     {shown(without_password(first)) + " is neither a verb nor a flag known here"
                      + (near->is_close ? "; did you mean " + near->name + "?" : "") + "; accepted: " + accepted
                      + "--help, --version"});
}

} // namespace troupe
