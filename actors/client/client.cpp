#include "troupe/client.hpp"

#include "actors/client/client_session.hpp"
#include "actors/client/cluster_connection.hpp"
#include "actors/link/url_password.hpp"

#include <strings.h>

#include <optional>
#include <random>
#include <stdexcept>
#include <utility>

namespace troupe {

namespace {

cluster_connection connection_for(const client_config& config) {
  std::vector<endpoint> addresses;
  for (const auto& each : config.addresses) {
    const auto address = parse_endpoint(each);
    if (!address || address->port == 0)
      throw std::invalid_argument{"client_config::addresses: \"" + without_password(each)
                                  + "\" is not HOST:PORT with a port from 1 to 65535"};
    addresses.push_back(*address);
  }
  if (addresses.empty())
    throw std::invalid_argument{"client_config::addresses is empty; give the client address of at least one node"};
  if (config.try_timeout <= duration::zero())
    throw std::invalid_argument{"client_config::try_timeout must be positive"};
  const auto& files = config.certificates;
  if (files.ca.empty() && !(files.certificate + files.key + files.crl).empty())
    throw std::invalid_argument{
        "client_config::certificates has no ca; give the CA that signed the nodes' certificates"};
  cluster_connection nodes{std::move(addresses), login_command(config.user, config.password),
                           files.ca.empty() ? nullptr : std::make_shared<const tls::credentials>(files),
                           config.try_timeout};
  nodes.select(config.database);
  return nodes;
}

/// Returns an error for a command that gets no reply, or whose effect a new connection would lose.
std::optional<resp_reply> refusal_of(const std::vector<std::string>& command) {
  if (command.empty())
    return resp_reply{resp_reply::kind::error, "ERR the command is empty"};
  for (const std::string name : {"AUTH", "HELLO", "MONITOR", "MULTI", "PSUBSCRIBE", "QUIT", "RESET", "SELECT",
                                 "SSUBSCRIBE", "SUBSCRIBE", "WATCH"})
    if (::strcasecmp(command[0].c_str(), name.c_str()) == 0)
      return resp_reply{resp_reply::kind::error,
                        "ERR troupe::client does not send " + name
                            + ", because a failover would undo it; client_config has the user and the database"};
  return std::nullopt;
}

} // namespace

struct client::parts {
  cluster_connection nodes;
  std::optional<client_session> session = {};
};

client::client(const client_config& config) : parts_{std::make_unique<parts>(parts{connection_for(config)})} {}

client::client(client&& other) noexcept = default;
client& client::operator=(client&& other) noexcept = default;
client::~client() = default;

resp_reply client::read(const std::vector<std::string>& command, duration timeout) {
  if (auto refused = refusal_of(command))
    return std::move(*refused);
  auto result = parts_->nodes.call({command}, {}, timeout);
  return reply_to_read(std::move(result.replies.front()), to_string(result.from));
}

resp_reply client::write(const std::vector<std::string>& command, duration timeout) {
  if (auto refused = refusal_of(command))
    return std::move(*refused);
  auto& session = parts_->session;
  // The cluster compares a session's end with real time, and ids must differ between processes.
  if (const auto now = std::chrono::system_clock::now(); !session || !session->is_fresh(now)) {
    std::random_device dice;
    session.emplace(draw_uuid(dice), now);
  }
  cluster_connection::command_list wrapped;
  wrapped.push_back(session->wrap(command));
  auto result = parts_->nodes.call(wrapped, {}, timeout);
  if (result.replies.front().is_error("SESSIONEXPIRED"))
    session.reset();
  return reply_to_write(std::move(result.replies.front()), to_string(result.from), result.may_have_run);
}

} // namespace troupe
