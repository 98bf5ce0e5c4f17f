#include "actors/link/loopback_name.hpp"

#include "actors/link/socket.hpp"

#include <algorithm>

namespace troupe {

namespace {

/// Returns an address of `where` if all of them are loopback, and otherwise an empty string.
std::string loopback_address_of(const endpoint& where) {
  const auto all = resolve_addresses(where);
  const auto is_local = [](const socket_address& each) {
    return is_loopback(parse_endpoint(to_string(each)).value_or(endpoint{}));
  };
  return all && !all->empty() && std::ranges::all_of(*all, is_local) ? to_string(all->front()) : "";
}

} // namespace

// Whoever names loopback itself means it, as behind a proxy.
std::string check_loopback_name(const endpoint& listen, const std::map<peer_id, endpoint>& others) {
  const auto own = is_loopback(listen) ? "" : loopback_address_of(listen);
  const auto is_remote = [](const auto& each) { return loopback_address_of(each.second).empty(); };
  if (own.empty() || std::ranges::none_of(others, is_remote))
    return {};
  return "other machines cannot reach this node: " + to_string(listen) + " resolves to the loopback address " + own
      + " here; give " + listen.host + " this machine's address in /etc/hosts, or listen on that address, and restart";
}

} // namespace troupe
