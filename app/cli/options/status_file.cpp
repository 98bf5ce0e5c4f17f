#include "app/cli/options/status_file.hpp"

namespace troupe {

namespace {

/// A node that listens on all addresses is asked on loopback, which `troupe cert` puts into each certificate.
std::string address_to_ask(const std::string& client) {
  auto address = parse_endpoint(client);
  if (!address || (address->host != "0.0.0.0" && address->host != "::"))
    return client;
  address->host = "127.0.0.1";
  return to_string(*address);
}

bool requires_tls_of_clients(const written_values& node) {
  for (const auto* name : {"tls-clients", "tls"})
    if (const auto mode = node.find(name); mode != node.end())
      return mode->second == "require";
  return node.contains("tls-ca");
}

} // namespace

collected_file collect_status_file(verb which, const std::string& path, const surroundings& world) {
  const auto contents = world.read_file(path); // A pipe can be read only once.
  auto with_contents = world;
  with_contents.read_file = [&contents](const std::string&) -> const file_contents& { return contents; };
  auto node = collect_file(verb::node, path, with_contents);
  if (!node.values.contains("client") && !node.values.contains("data") && !node.values.contains("peers"))
    return collect_file(which, path, with_contents);
  collected_file status{{}, std::move(node.wrong)};
  const bool uses_tls = requires_tls_of_clients(node.values);
  for (const auto& [name, value] : node.values)
    if (name == "client")
      status.values.emplace("at", address_to_ask(value));
    else if (name == "password-file" || name == "requirepass" || (uses_tls && (name == "tls-ca" || name == "tls-crl")))
      status.values.emplace(name, value);
  return status;
}

} // namespace troupe
