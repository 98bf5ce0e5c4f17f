/// \file
/// How a `node_config` is read, for `node` and `durable_peer` alike.
#pragma once

#include "actors/running_node.hpp"
#include "actors/support/log_scope.hpp"
#include "persistence/thread_shortage.hpp"
#include "troupe/node.hpp"

#include <string>

namespace troupe {

class shard_factory;

/// What a node runs. A durable peer and a host of groups have none of these.
struct node_program {
  const state_machine* machine = nullptr;
  const shard_factory* shards = nullptr;
  bool is_replicated_actor = false;
};

/// Throws `std::invalid_argument` with `words` about a `node_config`, unless `holds`.
void require_setting(bool holds, const std::string& words);

/// Returns `config` with what its ticket says, capped limits, and absolute paths, which also hold after a `chdir`.
/// Throws as the constructor of `node` does.
[[nodiscard]] node_config for_start(node_config config);

/// Returns the label for the node's log lines. `config` is a result of `for_start`.
[[nodiscard]] log_label label_of(const node_config& config);

/// Returns the options of a node. Throws `std::invalid_argument`, `listen_error` or `tls_error`.
[[nodiscard]] node_options checked_options(const node_config& config, const node_program& program = {});

/// Sets the level and version that the node supports, and those that it wants.
/// The interface itself needs the level `least`, whatever the program names.
void set_levels(node_options& options, const node_config& config, const node_program& program, feature_level least);

/// Returns a handler that calls `config.on_end`, or else ends the process.
[[nodiscard]] node_end_handler end_handler_of(const node_config& config);

/// Ends the process if this thread has called `exit` in an `on_end`. Call it before waiting for a node's end.
/// That `exit` destroys a static node on one of the node's own threads, which would wait for itself.
void finish_exit_in_on_end();

/// Executes `node::reload_certificates`. `observer` and the listener for `clients` may be null.
void renew_certificates(const node_config& config, const acceptor_actor& acceptor, node_observer* observer,
                        const caf::actor& clients = {});

} // namespace troupe
