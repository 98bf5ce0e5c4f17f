/// \file
/// An operator's calls at an embedded node. Only `troupe` makes them, as `POST /admin/WORD/WORD...`.
///
/// The words are those of the command TROUPE, in any case:
///
///     status                          200 with the JSON of /status
///     member/list                     200 with a JSON array of rows: id, role, address, disk
///     member/ACTION/ID[/ADDRESS][/learner], transfer[/ID], transfer/group/NUMBER[/ID], transfer/from/ID, wait,
///     shard/drain/ID                  200 if done, perhaps with a ticket or a number; 409 if not; 504 if unknown
///     backup                          200 with the file as a chunked body, or 409
///     backup/done                     records the time for the metrics
#pragma once

#include "actors/tls/names.hpp"
#include "app/http/messages.hpp"
#include "troupe/state_machine.hpp"

#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace troupe::http {

inline constexpr std::string_view admin_path = "/admin/";
inline constexpr unsigned status_not_done = 409;
inline constexpr unsigned status_unknown = 504;

/// Who is an operator. By default nobody is.
struct admin_rule {
  std::string secret_hash = {};
  tls::uri_list certificates = {};

  [[nodiscard]] bool admits_anybody() const { return !secret_hash.empty() || !certificates.empty(); }
};

/// The call of an operator who is admitted.
struct admin_call {
  std::vector<std::string> words; ///< At least one.
  std::string user;               ///< For the log: the certificate's URI, or "admin_secret".
};

struct admin_reply {
  response head;
  std::unique_ptr<chunk_source> body = {}; ///< Of a response that `is_chunked`.
};

/// Executes a call, on a thread that serves only this call. That thread also reads and destroys the body.
/// Both may block until the node ends. An exception of the handler means "not done".
using admin_handler = std::function<admin_reply(const admin_call&)>;

} // namespace troupe::http
