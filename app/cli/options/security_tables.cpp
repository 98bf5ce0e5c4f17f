#include "app/cli/options/security_tables.hpp"

#include "app/cli/options/shown.hpp"
#include "app/cli/options/value_kinds.hpp"

#include <spdlog/fmt/fmt.h>

#include <algorithm>

namespace troupe {

namespace {

/// Null for a verb that talks to no server.
server_access* access_of(program_options& options) {
  return std::visit(
      [](auto& verb) -> server_access* {
        if constexpr (requires { verb.access; })
          return &verb.access;
        return nullptr;
      },
      options);
}

/// The settings for the source of an import have this before their names.
constexpr std::string_view source_prefix = "from-";

server_access& access_of(program_options& options, std::string_view setting_name) {
  return setting_name.starts_with(source_prefix) ? std::get<import_settings>(options).source_access
                                                 : *access_of(options);
}

std::string& password_of(program_options& options, std::string_view setting_name) {
  auto* node = std::get_if<node_settings>(&options);
  return node != nullptr ? node->client_password : access_of(options, setting_name).password;
}

setting a_tls_file(setting base, const std::string& example, std::string tls_files::*which) {
  base.is_reloadable = true;
  const auto name = base.name;
  return a_file(std::move(base), "/etc/troupe/" + example,
                [which, name](program_options& options, std::string_view path) {
                  auto* node = std::get_if<node_settings>(&options);
                  (node != nullptr ? node->certificates : access_of(options, name).files).*which = path;
                });
}

setting a_tls_mode(setting base, tls_mode node_settings::*which) {
  return a_choice(std::move(base), {"off", "allow", "require"}, "",
                  [which](program_options& options, std::string_view word) {
                    std::get<node_settings>(options).*which = word == "off" ? tls_mode::off
                        : word == "allow"                                   ? tls_mode::allow
                                                                            : tls_mode::require;
                  });
}

void add_password(std::vector<setting>& table, const std::string& section, const std::string& help,
                  const std::string& prefix = {}) {
  // `complete_security` reads it.
  table.push_back(a_file(named(prefix + "password-file", section, help), "/etc/troupe/password",
                         [](program_options&, std::string_view) {}));
  auto password = named(prefix + "requirepass", section, "");
  password.help = "The password itself, in " + password.variable()
      + " or the TOML file, taken to the letter. As a flag it is refused: all users of a machine see flags.";
  table.push_back(a_password(std::move(password), [prefix](program_options& options) -> std::string& {
    return password_of(options, prefix);
  }));
}

void add_access(std::vector<setting>& table, const std::string& section, const std::string& prefix,
                const std::string& address_flag) {
  table.push_back(
      a_name(named(prefix + "user", section, "The user to log in as, if not default."),
             [prefix](program_options& options) -> std::string& { return access_of(options, prefix).user; }));
  add_password(table, section, "A file with that user's password.", prefix);
  table.push_back(
      a_tls_file(named(prefix + "tls-ca", section,
                       "Use TLS, and trust a server whose certificate this authority has signed for the host in "
                           + address_flag + "."),
                 "ca.crt", &tls_files::ca));
  table.push_back(a_tls_file(named(prefix + "tls-cert", section, "A client's certificate, if the server asks for one."),
                             "ops.crt", &tls_files::certificate));
  table.push_back(a_tls_file(named(prefix + "tls-key", section, "Its key."), "ops.key", &tls_files::key));
  table.push_back(
      a_tls_file(named(prefix + "tls-crl", section, "Lists of revoked certificates."), "ca.crl", &tls_files::crl));
}

resolved_value& value_named(std::vector<resolved_value>& values, std::string_view name) {
  return *std::find_if(values.begin(), values.end(), [&](const auto& each) { return each.of->name == name; });
}

/// Of `password-file` and `requirepass` the one from the nearer source counts.
problem read_password(program_options& options, std::vector<resolved_value>& values, const surroundings& world,
                      const std::string& prefix = {}) {
  const auto& file = value_named(values, prefix + "password-file");
  const auto other = value_named(values, prefix + "requirepass").from;
  if (file.from == source::none || other < file.from)
    return std::nullopt;
  const auto place = prefix + "password-file: " + shown(file.text) + " (" + file.source_words() + ") ";
  if (other == file.from)
    return place + "stands beside " + prefix + "requirepass; give one of the two";
  auto contents = as_plain_text(world.read_file(file.text));
  if (contents.wrong)
    return place + "cannot be read: " + *contents.wrong;
  const auto last = contents.text.find_last_not_of(" \t\n");
  const auto line = contents.text.substr(0, contents.text.find('\n'));
  const std::string wrong = last == std::string::npos            ? "is empty"
      : last > line.size()                                       ? "has several lines"
      : last + 1 < line.size() || line.find_first_of(" \t") == 0 ? "begins or ends with a blank"
                                                                 : "";
  if (!wrong.empty())
    return place + wrong + "; write the password alone in one line";
  password_of(options, prefix) = line;
  return std::nullopt;
}

/// Refuses an empty variable that would leave the node open. A script that fails to read its secret leaves one.
problem check_empty_variables(const node_settings& node, std::vector<resolved_value>& values,
                              const surroundings& world) {
  if (!node.client_password.empty() || value_named(values, "password-file").from != source::none)
    return std::nullopt;
  for (const std::string name : {"requirepass", "password-file"})
    if (const auto variable = value_named(values, name).of->variable(); world.variable(variable))
      return fmt::format("{}: environment variable {} is set but empty, and nothing else gives a password; give it a "
                         "value, or unset it if clients are to need no password",
                         name, variable);
  return std::nullopt;
}

problem complete_tls(node_settings& node, std::vector<resolved_value>& values) {
  const auto fall_back = [&](std::string_view name, tls_mode& mode, tls_mode to) {
    if (auto& value = value_named(values, name); value.from == source::none) {
      value.from = source::fallback;
      value.text = tls::name_of(mode = to);
    }
  };
  const auto& files = node.certificates;
  const bool has_files = !(files.certificate + files.key + files.ca + files.crl).empty();
  fall_back("tls", node.tls, has_files ? tls_mode::require : tls_mode::off);
  fall_back("tls-clients", node.tls_clients, node.tls);
  if (node.wants_client_certificates && node.tls_clients == tls_mode::off)
    return "tls-auth-clients: only TLS carries certificates, and it is off for clients; give --tls-clients require";
  std::string missing;
  if (node.tls != tls_mode::off || node.tls_clients != tls_mode::off)
    missing =
        std::string{files.certificate.empty() ? " --tls-cert FILE" : ""} + (files.key.empty() ? " --tls-key FILE" : "");
  if ((node.tls != tls_mode::off || node.wants_client_certificates) && files.ca.empty())
    missing += " --tls-ca FILE";
  return missing.empty() ? problem{} : "tls: it needs" + missing + "; troupe cert makes the files";
}

problem complete_tls(server_access& access, const std::string& prefix = {}) try {
  const auto& files = access.files;
  if (!files.ca.empty())
    access.credentials = std::make_shared<const tls::credentials>(files);
  else if (!(files.certificate + files.key + files.crl).empty())
    return prefix + "tls-ca: not set, though other TLS files are; give the CA that signed the server's certificate";
  return std::nullopt;
} catch (const tls_error& wrong) {
  return wrong.what();
}

} // namespace

void add_node_security(std::vector<setting>& table) {
  const std::string section = "Security (SIGHUP reads the TLS files again)";
  add_password(table, section, "A file with the password of the user default, which clients have to give (AUTH).");
  table.push_back(a_tls_mode(named("tls", section,
                                   "Mutual TLS 1.3 between nodes. allow also takes plain links, to switch a running "
                                   "cluster node by node. By default require if there are TLS files, else off."),
                             &node_settings::tls));
  table.push_back(
      a_tls_mode(named("tls-clients", section, "TLS for Redis clients, on the same port. By default as --tls."),
                 &node_settings::tls_clients));
  table.push_back(
      a_tls_file(named("tls-cert", section, "This node's certificate, which names troupe://CLUSTER/node/ID."),
                 "node-1.crt", &tls_files::certificate));
  table.push_back(a_tls_file(named("tls-key", section, "Its key. A file that others can read is refused."),
                             "node-1.key", &tls_files::key));
  table.push_back(a_tls_file(named("tls-ca", section, "The certificate authorities to trust: one or several."),
                             "ca.crt", &tls_files::ca));
  table.push_back(a_tls_file(named("tls-crl", section, "Lists of revoked certificates."), "ca.crl", &tls_files::crl));
  table.push_back(a_toggle(
      named("tls-auth-clients", section, "Clients that use TLS must show a certificate of such an authority."),
      [](program_options& options) -> bool& { return std::get<node_settings>(options).wants_client_certificates; }));
}

void add_server_access(std::vector<setting>& table) {
  add_access(table, "Getting in", "", "--at");
}

void add_source_access(std::vector<setting>& table) {
  add_access(table, "Getting into the source", std::string{source_prefix}, "--from");
}

std::vector<std::string> complete_security(program_options& options, std::vector<resolved_value>& values,
                                           const surroundings& world) {
  auto* node = std::get_if<node_settings>(&options);
  auto* access = access_of(options);
  std::vector<std::string> wrong;
  if (node != nullptr || access != nullptr)
    for (const auto& each :
         {read_password(options, values, world), node != nullptr ? complete_tls(*node, values) : complete_tls(*access)})
      if (each)
        wrong.push_back(*each);
  if (const auto fault = node != nullptr ? check_empty_variables(*node, values, world) : std::nullopt)
    wrong.push_back(*fault);
  if (auto* import = std::get_if<import_settings>(&options)) {
    const std::string prefix{source_prefix};
    for (const auto& each :
         {read_password(options, values, world, prefix), complete_tls(import->source_access, prefix)})
      if (each)
        wrong.push_back(*each);
  }
  return wrong;
}

} // namespace troupe
