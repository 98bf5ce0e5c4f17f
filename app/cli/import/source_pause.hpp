/// \file
/// Finds out whether a master of the source holds its clients' writes back, as after CLIENT PAUSE.
#pragma once

#include "app/cli/import/source_master.hpp"
#include "app/cli/options/program_options.hpp"
#include "app/cli/tool_client.hpp"

#include <optional>
#include <string>

namespace troupe::importing {

/// How sure it is that a master takes no more writes. The surest comes first.
enum class pause_state : std::uint8_t {
  paused,
  without_clients, ///< It is not paused, but only this importer is connected.
  hidden,          ///< It cannot show a pause.
  pending,         ///< Ask again.
  serving,         ///< It is not paused, and has other clients.
};

/// Valkey reports a pause in INFO. Redis does not, but its pause also holds back PFCOUNT, which may update a key's
/// cache. So the *probe* is a PFCOUNT of a key that is not there, on a connection of its own. It changes nothing.
class pause_probe {
public:
  /// `settings` must outlive this object.
  pause_probe(const import_settings& settings, const source_master& master);

  /// `info` is the master's reply to an INFO that was sent after the last call. Never waits for the probe's reply.
  [[nodiscard]] pause_state check(const std::string& info);

private:
  /// Returns `paused`, `hidden`, `pending`, or `serving` for any master that is not paused.
  [[nodiscard]] pause_state probe();

  cluster_connection connection_;
  std::string key_;
  std::optional<instant> sent_at_; ///< Of the probe that has no reply yet.
  bool was_overdue_ = false;       ///< At the last call, and so before the present INFO.
};

} // namespace troupe::importing
