/// \file
/// A client's handle to all hosts of a replicated actor. Its requests survive the death of a host, and run once.
///
///     const auto locks = troupe::connect<lock_actor>(system, {"10.0.0.1:7601", "10.0.0.2:7601", "10.0.0.3:7601"});
///     self->request(locks, caf::infinite, acquire{"printer"}).then([](std::uint64_t token) {});
///
/// docs/develop/remote-clients.md has more.
#pragma once

#include "troupe/replicated.hpp"

#include <caf/io/middleman.hpp>

#include <chrono>
#include <stdexcept>
#include <string>
#include <vector>

namespace troupe {

struct connect_options {
  /// A request fails after this time. It counts anew whenever an earlier request gets its reply.
  duration timeout = std::chrono::seconds{30};
};

namespace typed_parts {

/// One request of a handle's type.
struct client_signature {
  std::string name;
  /// Appends the message's fields. Returns false for a message of another type.
  bool (*encode)(const seam::message_content& message, std::string& out);
  caf::message (*decode_reply)(std::string_view fields);

  template <class Signature>
  static client_signature of(const caf::actor_system& system) {
    static_assert(
        requires { typename seam::signature_parts<Signature>::reply; },
        "troupe: each request of a replicated actor is one message, and has one reply at most");
    using message_type = typename seam::signature_parts<Signature>::message;
    using reply_type = typename seam::signature_parts<Signature>::reply;
    require_registered<message_type>();
    require_registered<reply_type>();
    return {signature_name<Signature>(system), &save_if<message_type>, &load_reply<reply_type>};
  }

  template <class... Signatures>
  static std::vector<client_signature> all_of(const caf::actor_system& system,
                                              const caf::typed_actor<Signatures...>& /*handle*/) {
    return {of<Signatures>(system)...};
  }

  template <class Message>
  static bool save_if(const seam::message_content& message, std::string& out) {
    if (!message.match_element<Message>(0))
      return false;
    if constexpr (std::is_empty_v<Message>) // CAF stores an atom as another type.
      save_value(Message{}, out);
    else
      save_value(message.get_as<Message>(0), out);
    return true;
  }

  template <class Reply>
  static caf::message load_reply([[maybe_unused]] std::string_view fields) {
    if constexpr (std::is_void_v<Reply>)
      return {};
    else
      return caf::make_message(load_value<Reply>(fields));
  }
};

/// The part of `connect` that does not depend on the handle's type.
[[nodiscard]] caf::actor spawn_handle(caf::actor_system& system, caf::actor middleman,
                                      const std::vector<std::string>& addresses, const connect_options& options,
                                      std::vector<client_signature> signatures);

} // namespace typed_parts

/// Returns a typed actor that passes each request to a working host. It returns at once, and connects meanwhile.
/// `addresses` are where the hosts have published `replicated::actor()`, each `HOST:PORT` or `[V6]:PORT`.
/// `Handle` has some or all of that actor's signatures. `system` needs CAF's middleman.
///
/// Each request gets its reply or an error, so it needs no timeout of its own. Errors are those of `replicated`.
/// A command runs at most once, and its reply means that it is durable on a majority. After a refusal other than
/// `uncertain` it has not run, and never will; see `may_have_run`. Below feature level 7, that refusal is `not_ready`.
/// One sender's commands run in order, and its reads see them, unless the host's `config.reads` is stale.
///
/// When the last copy of the handle is gone, its open requests finish. Then its session and its monitors end.
/// The destructor of `system` waits for that, and for the cluster's confirmation two seconds at most.
/// So drop the handle before you wait for all actors. Each handle has one thread, and a connection to each host.
/// Throws `std::invalid_argument` for a bad address or timeout, or without a middleman.
/// Throws `std::system_error` if the process has no thread or descriptor left.
template <class Handle>
[[nodiscard]] Handle connect(caf::actor_system& system, const std::vector<std::string>& addresses,
                             const connect_options& options = {}) {
  if (!system.has_middleman())
    throw std::invalid_argument{"connect: the actor system has no middleman. Load caf::io::middleman into it"};
  return caf::actor_cast<Handle>(
      typed_parts::spawn_handle(system, caf::actor_cast<caf::actor>(system.middleman().actor_handle()), addresses,
                                options, typed_parts::client_signature::all_of(system, Handle{})));
}

} // namespace troupe
