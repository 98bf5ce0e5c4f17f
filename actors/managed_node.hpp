/// \file
/// How a `node_config` is read, for `node` and `durable_peer` alike.
#pragma once

#include "actors/running_node.hpp"
#include "actors/support/log_scope.hpp"
#include "messages/library_names.hpp"
#include "persistence/library_errors.hpp"
#include "troupe/node.hpp"

#include <string>

namespace troupe {

/// Returns `config` with what its ticket says, capped limits, and absolute paths, which also hold after a `chdir`.
/// Throws as the constructor of `node` does.
[[nodiscard]] node_config for_start(node_config config);

/// Returns the label for the node's log lines. `config` is a result of `for_start`.
[[nodiscard]] log_label label_of(const node_config& config);

/// Returns the options of a node without a state machine. Throws `std::invalid_argument` or `tls_error`.
[[nodiscard]] node_options checked_options(const node_config& config);

/// Returns a handler that calls `config.on_end`, or else ends the process.
[[nodiscard]] node_end_handler end_handler_of(const node_config& config);

/// Ends the process if this thread has called `exit` in an `on_end`. Call it before waiting for a node's end.
/// That `exit` destroys a static node on one of the node's own threads, which would wait for itself.
void finish_exit_in_on_end();

/// Executes `node::reload_certificates`. `observer` and the listener for `clients` may be null.
void renew_certificates(const node_config& config, const acceptor_actor& acceptor, node_observer* observer,
                        const caf::actor& clients = {});

} // namespace troupe
