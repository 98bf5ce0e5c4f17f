/// \file
/// What a handle from `connect` and a host's port send each other (docs/decisions/0050-client-handles.md).
/// actors/connect/client_channel.hpp carries these messages. All numbers are varints.
///
///     ping       1 | session | count | signatures
///     requests   2 | attempt | session | oldest | up to the end, each: step | number | actor | content
///     status     3 | has leader | has monitors | cluster id | id floor | count | tags
///     answers    4 | up to the end, each: attempt | step | number | refusal or 0 | answer or cause
#pragma once

#include "messages/session_commands.hpp"
#include "troupe/client_messages.hpp"
#include "troupe/raft_messages.hpp"

#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace troupe {

/// No setting lets a host take a larger request, so a handle refuses it.
inline constexpr std::size_t most_request_bytes = std::size_t{32} << 20;
/// Bounds a handle's message: one largest read, one largest command, and a window of others.
inline constexpr std::size_t most_handle_message_bytes = 2 * most_request_bytes + (std::size_t{4} << 20);

/// Errors and logs name this step when they meet the other end of release 0.9.
inline constexpr std::string_view client_upgrade_step =
    "release 0.9 carried troupe::connect over publish. Replace that by config.clients at one host, then upgrade the "
    "clients, and then the other hosts";

/// Returns whether a replicated actor's message is a read. See `typed_parts::read_bit`.
[[nodiscard]] constexpr bool is_read_message(std::string_view content) {
  return !content.empty() && (content.front() & 0x80) != 0;
}

/// The host replies with its status. Views point into the decoded bytes, here and below.
struct handle_ping {
  std::uint64_t session = 0;                     ///< A sign of life of this session, unless it is 0.
  std::vector<std::string_view> signatures = {}; ///< CAF's names for the handle's requests.
};

struct handle_requests {
  std::uint64_t attempt = 0; ///< Rises each time the handle sends its open requests again.
  std::vector<session_command> all = {};
};

/// Tells clusters of one name apart.
struct cluster_mark {
  std::uint64_t id = 0;    ///< 0 while the host's cluster is not founded.
  std::uint64_t floor = 0; ///< See `agenda::id_floor`. A restored cluster has a later one than its original.
};

struct host_status {
  bool has_leader = false;
  bool has_monitors = false;
  cluster_mark cluster = {};
  /// For each signature of the ping: the bytes with which that message begins. Empty if the host does not take it.
  std::vector<std::string_view> tags = {};
};

/// Names one copy of a request. Reads and commands are numbered apart.
struct request_copy {
  std::uint64_t attempt = 0;
  session_step step = session_step::command;
  std::uint64_t number = 0;
};

struct host_answer {
  request_copy to;
  std::optional<refusal> refused = {};
  std::string_view content = {}; ///< After a refusal, it may name the cause.
};

using handle_message =
    std::variant<std::monostate, handle_ping, handle_requests, host_status, std::vector<host_answer>>;

[[nodiscard]] std::string encode(const handle_ping& ping);
[[nodiscard]] std::string encode(const host_status& status);
/// Adds a request to `bytes`, which may be empty. All requests of a message share attempt, session and `oldest`.
void add_request(std::string& bytes, std::uint64_t attempt, const session_command& one);
/// Adds an answer to `bytes`, which may be empty.
void add_answer(std::string& bytes, const host_answer& one);

/// Returns `std::monostate` for bytes that no handle or host sends.
[[nodiscard]] handle_message decode_handle_message(std::string_view bytes);

} // namespace troupe
