/// \file
/// Turns a status into that of `/status`, which the live view draws.
#pragma once

#include "app/health/status.hpp"

#include <nlohmann/json_fwd.hpp>

namespace troupe::resp {

/// Nodes report at different moments. This makes the rows of `cluster` a picture that Raft allows, and adds `events`.
/// `json` is the parsed `status_json` of `status`.
void make_live_picture(nlohmann::ordered_json& json, const node_status& status);

} // namespace troupe::resp
