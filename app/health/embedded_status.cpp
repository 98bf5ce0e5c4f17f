#include "app/health/embedded_status.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <string_view>
#include <utility>

namespace troupe::resp {

namespace {

/// They are replaced in this order.
constexpr std::pair<std::string_view, std::string_view> library_names[] = {
    {"--peers, --cluster and --sharded", "config.peers, config.cluster and number of shards"},
    {"give --sharded to all nodes or to none", "give all nodes the same number of shards"},
    {"--election-timeout", "the election timeouts in config.options.times"},
    {"--listen", "config.listen"},
    {"--tls", "config.tls"},
    {"--zone NAME", "shard_options::zone"},
    {"--repair-after", "shard_options::repair_after"},
    {" --at CLIENT-ADDRESS-OF-A-MEMBER --ticket FILE", ""},
    {"run troupe member add", "call change_members at a member to add node"},
    {"run troupe member remove for each", "call change_members to remove each"},
    {"run troupe member remove", "call change_members to remove node"},
    {"run troupe member replace", "call change_members to replace node"},
    {"see troupe member --help", "call change_members to replace it"},
    {"see troupe upgrade finish --help", "raise config.max_feature_level on all hosts"},
    {"see troupe upgrade finish", "raise config.max_feature_level on all hosts"},
    {"run troupe upgrade finish", "raise config.max_feature_level on all hosts"},
    {"run troupe shard rebalance", "call change_shards to rebalance"},
    {"troupe shard rebalance", "call change_shards to rebalance"},
    {"see troupe shard repair", "call change_shards to repair group"},
    {"give troupe shard repair", "call change_shards to repair group"},
};

std::string with_names(std::string text) {
  for (const auto& [from, to] : library_names)
    for (auto at = text.find(from); at != std::string::npos; at = text.find(from, at + to.size()))
      text.replace(at, from.size(), to);
  return text;
}

bool needs_server(std::string_view clause) {
  constexpr std::string_view program = "troupe ";
  const auto at = clause.find(program);
  return clause.find(" --") != std::string_view::npos
      || (at != std::string_view::npos && !clause.substr(at + program.size()).starts_with("status"));
}

} // namespace

std::string advice_for_embedder(std::string advice) {
  advice = with_names(std::move(advice));
  std::string kept;
  for (std::string_view rest = advice; !rest.empty();) {
    const auto clause = rest.substr(0, rest.find("; "));
    rest.remove_prefix(std::min(rest.size(), clause.size() + 2));
    if (!needs_server(clause))
      kept.append(kept.empty() ? "" : "; ").append(clause);
  }
  return kept.empty() ? "wait; if that lasts, check the logs of the hosts" : kept;
}

std::string embedded_status(const std::string& status) {
  auto json = nlohmann::ordered_json::parse(status);
  json["embedded"] = true;
  if (auto& waits_for = json["waits_for"]; waits_for.is_string())
    waits_for = with_names(waits_for.get<std::string>());
  for (auto& each : json["problems"]) {
    each["text"] = with_names(each["text"].get<std::string>());
    each["remedy"] = advice_for_embedder(each["remedy"].get<std::string>());
  }
  return json.dump();
}

} // namespace troupe::resp
