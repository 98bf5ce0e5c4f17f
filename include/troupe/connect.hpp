/// \file
/// A client's handle to all hosts of a replicated actor. Its requests survive the death of a host, and run once.
///
///     const auto locks = troupe::connect<lock_actor>(system, addresses, {.cluster = "locks", .certificates = files});
///     self->request(locks, caf::infinite, acquire{"printer"}).then([](std::uint64_t token) {});
///
/// docs/develop/remote-clients.md has more.
#pragma once

#include "troupe/replicated.hpp"
#include "troupe/tls.hpp"

#include <chrono>
#include <string>
#include <vector>

namespace troupe {

struct connect_options {
  /// A request fails after this time. It counts anew whenever an earlier request gets its reply.
  duration timeout = std::chrono::seconds{30};
  /// The hosts' `node_config::cluster`. A host of another name refuses the handle.
  std::string cluster = "troupe";
  /// With these files the handle uses only TLS. It accepts any node certificate of `cluster`, at whatever address.
  /// The hosts' `client_access::certificates` must name this certificate. Without files, the connections are plain.
  tls_files certificates = {};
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
    require_one_way();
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
[[nodiscard]] caf::actor spawn_handle(caf::actor_system& system, const std::vector<std::string>& addresses,
                                      const connect_options& options, std::vector<client_signature> signatures);
void reload_handle_certificates(const caf::actor& handle);

} // namespace typed_parts

/// Returns a typed actor that passes each request to a working host. It returns at once, and connects meanwhile.
/// `addresses` are those of the hosts' `node_config::clients`, each `HOST:PORT` or `[V6]:PORT`. A name stands for all
/// its addresses, and is looked up before each dial. `Handle` has some or all of the replicated actor's signatures.
///
/// Each request gets its reply or an error, so it needs no timeout of its own. Errors are those of `replicated`.
/// A command runs at most once, and its reply means that it is durable on a majority. After a refusal other than
/// `uncertain` it has not run, and never will; see `may_have_run`. Below feature level 7, that refusal is `not_ready`.
/// One sender's commands run in order, and its reads see them, unless the host's `config.reads` is stale.
///
/// The handle keeps to the cluster of its first request, and passes over other hosts. It follows a restore once all its
/// addresses show the new cluster. If its hosts refuse it, or show two clusters at first, requests fail as `not_ready`.
///
/// When the last copy of the handle is gone, its open requests finish. Then its session and its monitors end.
/// The destructor of `system` waits for that, and for the cluster's confirmation two seconds at most.
/// So drop the handle before you wait for all actors. Each handle has one thread, and a connection to each host.
/// Throws `std::invalid_argument` for a bad address, option or type, and `tls_error` for unusable certificates.
/// Throws `std::system_error` if the process has no thread or descriptor left.
template <class Handle>
[[nodiscard]] Handle connect(caf::actor_system& system, const std::vector<std::string>& addresses,
                             const connect_options& options = {}) {
  return caf::actor_cast<Handle>(
      typed_parts::spawn_handle(system, addresses, options, typed_parts::client_signature::all_of(system, Handle{})));
}

/// Reads a handle's `connect_options::certificates` again, for new connections. Any thread may call it.
/// Closes the connections to hosts whose certificate is now revoked or whose CA is gone. Does nothing without TLS.
/// If it throws `tls_error`, nothing changes. Throws `std::invalid_argument` unless `handle` is from `connect`.
template <class... Signatures>
void reload_certificates(const caf::typed_actor<Signatures...>& handle) {
  typed_parts::reload_handle_certificates(caf::actor_cast<caf::actor>(handle));
}

} // namespace troupe
