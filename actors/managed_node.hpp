/// \file
/// How a `node_config` is read, for `node` and `durable_peer` alike.
#pragma once

#include "actors/running_node.hpp"
#include "troupe/node.hpp"

namespace troupe {

/// Returns the options of a node without a state machine. Throws `std::invalid_argument` or `tls_error`.
[[nodiscard]] node_options checked_options(const node_config& config);

/// Returns `config.on_end`, or else a handler that ends the process.
[[nodiscard]] node_end_handler end_handler_of(const node_config& config);

/// Executes `node::reload_certificates`. `observer` may be null.
void renew_certificates(const node_config& config, const acceptor_actor& acceptor, node_observer* observer);

} // namespace troupe
