/// \file
/// One TLS connection, without its socket.
#pragma once

#include "actors/tls/credentials.hpp"
#include "actors/tls/names.hpp"

#include <string>
#include <string_view>
#include <vector>

struct ssl_st;

namespace troupe::tls {

/// Whether the first three bytes of a connection are those of TLS. No frame of a link and no Redis command begins so.
/// A record of the version 3.0 counts, except between nodes.
[[nodiscard]] bool begins_as_tls(std::string_view bytes, bool is_between_nodes);

/// Turns bytes from the network into plain ones and back. Each call appends to `wire` what is to be sent. Bytes may be
/// cut anywhere.
class session {
public:
  enum class phase {
    undecided, ///< The other end has not shown yet whether it speaks TLS.
    plain,     ///< It has dialed us, and does not. Its bytes pass unchanged: the owner decides whether to serve it.
    handshake,
    open,
    ended,  ///< The other end says no more, and may still listen.
    failed, ///< `trouble` says why. Nothing passes any more.
  };

  /// A dialing end appends its first bytes to `wire`.
  session(shared_credentials mine, peer_rule rule, std::vector<char>& wire);
  ~session();
  session(const session&) = delete;
  session& operator=(const session&) = delete;

  /// Takes all of `bytes`, and appends to `plain` what they complete.
  void receive(std::string_view bytes, std::string& plain, std::vector<char>& wire);
  /// Encrypts all of `plain`. Only while `can_send`.
  void send(std::string_view plain, std::vector<char>& wire);
  /// Tells the other end that nothing more is sent.
  void end_output(std::vector<char>& wire);

  /// Takes reloaded credentials. Fails if they revoke the other end's certificate, or lack its CA. Expiry does not
  /// count.
  void renew(shared_credentials mine);

  [[nodiscard]] phase state() const { return phase_; }
  [[nodiscard]] bool is_opening() const { return phase_ == phase::undecided || phase_ == phase::handshake; }
  [[nodiscard]] bool can_send() const { return phase_ == phase::open || phase_ == phase::ended; }
  [[nodiscard]] const std::string& trouble() const { return trouble_; }
  /// It has failed because whom it dialed does not speak TLS.
  [[nodiscard]] bool was_answered_plainly() const { return was_answered_plainly_; }
  [[nodiscard]] const peer_rule& rule() const { return rule_; }
  /// Returns whether the other end has shown a certificate, and that was accepted.
  [[nodiscard]] bool has_certificate() const;
  /// The URIs of the other end's certificate, once it is open.
  [[nodiscard]] const uri_list& peer_uris() const { return peer_uris_; }

private:
  struct callbacks;

  void begin();
  void decide(std::string& plain);
  void decrypt(std::string_view bytes, std::string& plain);
  [[nodiscard]] bool announces_large_hello(std::string_view bytes);
  void check_trust();
  void note_result(int result);
  void fail(std::string why);

  shared_credentials mine_;
  peer_rule rule_;
  ssl_st* ssl_ = nullptr; ///< Made when it is needed: a silent connection takes next to no memory.
  phase phase_ = phase::undecided;
  std::string first_bytes_;
  std::size_t handshake_bytes_ = 0;
  /// Where the other end's first records and their messages begin. Only an accepting end follows them.
  struct {
    std::string record_head;
    std::string message_head;
    std::size_t record_left = 0;
    std::size_t message_left = 0;
    bool is_handshake_record = false;
    bool is_over = false; ///< No ClientHello can follow.
  } hellos_;
  std::size_t control_steps_ = 0;     ///< Since the handshake: for alerts, key updates and attempts to renegotiate.
  std::size_t data_bytes_ = 0;        ///< In both directions, since a control step was last forgiven.
  std::string_view input_;            ///< During a call: what OpenSSL reads,
  std::vector<char>* wire_ = nullptr; ///< and where it writes.
  uri_list peer_uris_;
  std::string trouble_;
  bool was_answered_plainly_ = false;
};

} // namespace troupe::tls
