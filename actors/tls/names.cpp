#include "actors/tls/names.hpp"

#include "messages/shard_map.hpp"

#include <algorithm>

namespace troupe::tls {

namespace {

std::string uri_prefix(const std::string& cluster, const std::string& kind) {
  return "troupe://" + name_without_shards(cluster) + "/" + kind + "/";
}

std::string misnamed(const uri_list& uris, const std::string& wanted) {
  auto shown = uris.empty() ? "no URI" : uris.front().substr(0, 200);
  std::replace_if(
      shown.begin(), shown.end(), [](char each) { return each < ' ' || each > '~'; }, '?');
  return "the certificate names " + shown + ", not " + wanted;
}

} // namespace

std::string node_uri(const std::string& cluster, peer_id id) {
  return uri_prefix(cluster, "node") + std::to_string(id.value());
}

std::string client_uri(const std::string& cluster, const std::string& name) {
  return uri_prefix(cluster, "client") + name;
}

std::string unless_named(const uri_list& uris, const std::string& wanted) {
  return std::find(uris.begin(), uris.end(), wanted) != uris.end() ? "" : misnamed(uris, wanted);
}

peer_rule to_node(const std::string& cluster, peer_id id) {
  peer_rule rule{.is_dialing = true, .is_between_nodes = true};
  rule.objection = [wanted = node_uri(cluster, id)](const uri_list& uris) { return unless_named(uris, wanted); };
  return rule;
}

peer_rule from_node(const std::string& cluster) {
  peer_rule rule{.is_between_nodes = true};
  rule.objection = [prefix = uri_prefix(cluster, "node")](const uri_list& uris) {
    const bool is_node =
        std::any_of(uris.begin(), uris.end(), [&](const auto& each) { return each.starts_with(prefix); });
    return is_node ? "" : misnamed(uris, prefix + "ID");
  };
  return rule;
}

peer_rule to_any_node(const std::string& cluster) {
  auto rule = from_node(cluster);
  rule.is_dialing = true;
  return rule;
}

peer_rule from_client(const std::string& cluster, bool needs_certificate) {
  peer_rule rule{.needs_certificate = needs_certificate};
  rule.objection = [prefix = uri_prefix(cluster, "client")](const uri_list& uris) {
    for (const auto& each : uris)
      if (each.starts_with("troupe://") && !each.starts_with(prefix))
        return misnamed({each}, prefix + "NAME");
    return std::string{};
  };
  return rule;
}

peer_rule to_host(const std::string& host) {
  return {.is_dialing = true, .host = host};
}

} // namespace troupe::tls
