#include "actors/tls/session.hpp"

#include "actors/tls/pem.hpp"
#include "messages/phrases.hpp"
#include "messages/terms.hpp"
#include "troupe/assert.hpp"

#include <algorithm>
#include <array>
#include <utility>

namespace troupe::tls {

namespace {

constexpr char alert_record = 0x15;
constexpr char handshake_record = 0x16;
constexpr std::size_t deciding_bytes = 3;
constexpr std::size_t record_bytes = std::size_t{16} << 10;

/// Bounds what a stranger can make a node hold. A chain of four large certificates takes a quarter of it.
constexpr std::size_t most_handshake_bytes = std::size_t{32} << 10;

/// OpenSSL fills a buffer of the size that a message announces, up to 128 KiB. So announcements have limits, too.
/// A ClientHello with two post-quantum keys takes under half of its limit.
constexpr std::size_t most_hello_bytes = std::size_t{8} << 10;
constexpr long most_chain_bytes = 16'000;

/// Alerts and key updates cost the node work and output that no limit of a client counts. So only a few may come at
/// once, and one more for each record's worth of data.
constexpr std::size_t most_control_steps = 64;

std::size_t big_endian_number(std::string_view bytes) {
  std::size_t number = 0;
  for (const auto each : bytes)
    number = number << 8 | static_cast<unsigned char>(each);
  return number;
}

bool is_record_type(char first) {
  return first == handshake_record || first == alert_record;
}

} // namespace

/// A link's first frame begins with its length, little-endian and below 65,536: its third byte is 0.
/// So a hello of 789 or 790 bytes begins like a record of the version 3.0. No node sends such a record.
bool begins_as_tls(std::string_view bytes, bool is_between_nodes) {
  return bytes.size() >= deciding_bytes && is_record_type(bytes[0]) && bytes[1] == 3
      && (bytes[2] != 0 || !is_between_nodes);
}

/// OpenSSL reads from the caller's bytes and writes to the caller's buffer, so nothing is copied in between.
struct session::callbacks {
  static session& of(BIO* bio) { return *static_cast<session*>(BIO_get_data(bio)); }

  static int read(BIO* bio, char* to, std::size_t room, std::size_t* count) {
    auto& input = of(bio).input_;
    BIO_clear_retry_flags(bio);
    *count = input.copy(to, room);
    input.remove_prefix(*count);
    if (*count == 0)
      BIO_set_retry_read(bio);
    return *count > 0 ? 1 : 0;
  }

  static int write(BIO* bio, const char* bytes, std::size_t size, std::size_t* count) {
    if (of(bio).phase_ == phase::failed)
      return 0;
    auto& wire = *of(bio).wire_;
    wire.insert(wire.end(), bytes, bytes + size);
    *count = size;
    return 1;
  }

  static const BIO_METHOD* method() {
    static const auto* const made = [] {
      auto* table = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "troupe");
      BIO_meth_set_read_ex(table, read);
      BIO_meth_set_write_ex(table, write);
      BIO_meth_set_ctrl(table, [](BIO*, int what, long, void*) { return what == BIO_CTRL_FLUSH ? 1L : 0L; });
      return table;
    }();
    return made;
  }

  /// One call of OpenSSL reads control messages for as long as there is input. So it is stopped from here.
  static void count_control(const SSL* ssl, int where, int) {
    auto& self = of(SSL_get_rbio(ssl));
    if (self.phase_ != phase::open || (where & (SSL_CB_ALERT | SSL_CB_LOOP)) == 0)
      return;
    self.control_steps_ -= std::min(self.control_steps_, self.data_bytes_ / record_bytes);
    self.data_bytes_ %= record_bytes;
    if (++self.control_steps_ > most_control_steps) {
      self.input_ = {};
      self.fail("the other end sends too many alerts, key updates or renegotiations");
    }
  }

  /// Called for each certificate of the other end's chain, its own last.
  static int verify(int is_valid, X509_STORE_CTX* check) {
    auto* ssl = static_cast<SSL*>(X509_STORE_CTX_get_ex_data(check, SSL_get_ex_data_X509_STORE_CTX_idx()));
    auto& self = of(SSL_get_rbio(ssl));
    const auto refuse = [&](int code, const std::string& why) {
      X509_STORE_CTX_set_error(check, code);
      self.trouble_ = why;
      return 0;
    };
    if (const int code = X509_STORE_CTX_get_error(check); is_valid == 0)
      return refuse(code, words_for(code, self.rule_));
    auto& certificate = *X509_STORE_CTX_get_current_cert(check);
    if (self.mine_->is_revoked(certificate))
      return refuse(X509_V_ERR_CERT_REVOKED, "the certificate is revoked");
    if (X509_STORE_CTX_get_error_depth(check) > 0)
      return 1;
    self.peer_uris_ = uris_of(certificate);
    const auto why = self.rule_.objection ? self.rule_.objection(self.peer_uris_) : "";
    return why.empty() ? 1 : refuse(X509_V_ERR_CERT_REJECTED, why);
  }

  static std::string words_for(int code, const peer_rule& rule) {
    switch (code) {
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
    case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN:
    case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT: return "the certificate is of a CA that is not in " + terms().ca;
    case X509_V_ERR_HOSTNAME_MISMATCH:
    case X509_V_ERR_IP_ADDRESS_MISMATCH:
      return "the certificate is not for " + rule.host + "; use a name that it has, or " + terms().make_for_hosts + " "
          + rule.host;
    default: return std::string{"the certificate is refused: "} + X509_verify_cert_error_string(code);
    }
  }
};

session::session(shared_credentials mine, peer_rule rule, std::vector<char>& wire)
    : mine_{std::move(mine)}, rule_{std::move(rule)}, wire_{&wire} {
  if (rule_.is_dialing)
    begin();
}

session::~session() {
  SSL_free(ssl_);
}

void session::begin() {
  ERR_clear_error();
  ssl_ = SSL_new(mine_->context());
  auto* bio = ssl_ != nullptr ? BIO_new(callbacks::method()) : nullptr;
  if (bio == nullptr)
    return fail(take_error());
  BIO_set_data(bio, this);
  BIO_set_init(bio, 1);
  SSL_set_bio(ssl_, bio, bio);
  SSL_set_info_callback(ssl_, callbacks::count_control);
  SSL_set_min_proto_version(ssl_, rule_.is_between_nodes ? TLS1_3_VERSION : TLS1_2_VERSION);
  if (rule_.needs_certificate)
    SSL_set_verify(ssl_, SSL_VERIFY_PEER | (rule_.allows_anonymous ? 0 : SSL_VERIFY_FAIL_IF_NO_PEER_CERT),
                   callbacks::verify);
  const auto* host = rule_.host.c_str();
  if (!rule_.host.empty() && X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(ssl_), host) != 1
      && (SSL_set1_host(ssl_, host) != 1 || SSL_set_tlsext_host_name(ssl_, host) != 1))
    return fail(take_error());
  if (!rule_.is_dialing) {
    SSL_set_max_cert_list(ssl_, most_chain_bytes);
    return SSL_set_accept_state(ssl_);
  }
  note_result(SSL_connect(ssl_));
}

void session::receive(std::string_view bytes, std::string& plain, std::vector<char>& wire) {
  wire_ = &wire;
  if (phase_ == phase::plain) {
    plain += bytes;
  } else if (phase_ != phase::undecided) {
    decrypt(bytes, plain);
  } else if (!bytes.empty()) {
    first_bytes_ += bytes;
    if (first_bytes_.size() >= deciding_bytes || !is_record_type(first_bytes_.front()))
      decide(plain);
  }
}

void session::decide(std::string& plain) {
  const auto bytes = std::exchange(first_bytes_, {});
  if (begins_as_tls(bytes, rule_.is_between_nodes)) {
    phase_ = phase::handshake;
    if (!rule_.is_dialing)
      begin();
    decrypt(bytes, plain);
  } else if (rule_.is_dialing) {
    was_answered_plainly_ = true;
    fail("the other end does not speak TLS");
  } else {
    phase_ = phase::plain;
    plain += bytes;
  }
}

/// Follows the plain records of the handshake, however they are cut. OpenSSL has no setting for this limit.
bool session::announces_large_hello(std::string_view bytes) {
  constexpr std::size_t record_head_bytes = 5;
  constexpr std::size_t message_head_bytes = 4;
  constexpr char client_hello = 1;
  auto& at = hellos_;
  for (const auto* next = bytes.begin(); next != bytes.end() && !at.is_over; ++next) {
    if (at.record_left == 0) {
      if ((at.record_head += *next).size() < record_head_bytes)
        continue;
      at.is_handshake_record = at.record_head.front() == handshake_record;
      at.record_left = big_endian_number(std::exchange(at.record_head, {}).substr(3));
      continue;
    }
    --at.record_left;
    if (!at.is_handshake_record)
      continue;
    if (at.message_left > 0) {
      --at.message_left;
    } else if ((at.message_head += *next).size() == message_head_bytes) {
      at.is_over = at.message_head.front() != client_hello; // In TLS 1.2, encrypted handshake records follow.
      at.message_left = big_endian_number(std::exchange(at.message_head, {}).substr(1));
      if (!at.is_over && at.message_left > most_hello_bytes)
        return true;
    }
  }
  return false;
}

void session::decrypt(std::string_view bytes, std::string& plain) {
  if (phase_ == phase::handshake && !rule_.is_dialing && announces_large_hello(bytes))
    return fail("the ClientHello is longer than 8 KiB");
  input_ = bytes;
  if (ERR_peek_error() != 0) // Others on this thread use OpenSSL, too, and their errors would count as ours.
    ERR_clear_error();
  if (phase_ == phase::handshake) {
    if (const int result = SSL_do_handshake(ssl_); result != 1) {
      note_result(result);
    } else {
      phase_ = phase::open;
      check_trust(); // A reload may have come during the handshake.
    }
    handshake_bytes_ += bytes.size();
    if (phase_ == phase::handshake && handshake_bytes_ > most_handshake_bytes)
      fail("the handshake is longer than 32 KiB");
  }
  // OpenSSL reads no further than the record at hand, and a whole record fits here: so it holds nothing back.
  std::array<char, record_bytes> record;
  while (phase_ == phase::open && !input_.empty()) {
    std::size_t count = 0;
    if (const int result = SSL_read_ex(ssl_, record.data(), record.size(), &count); result != 1)
      note_result(result);
    plain.append(record.data(), count);
    data_bytes_ += count;
  }
  input_ = {};
}

void session::send(std::string_view plain, std::vector<char>& wire) {
  TROUPE_ASSERT(can_send(), "nothing is sent before the other end is known");
  wire_ = &wire;
  data_bytes_ += plain.size();
  std::size_t count = 0;
  if (!plain.empty() && SSL_write_ex(ssl_, plain.data(), plain.size(), &count) != 1)
    fail(take_error());
}

void session::end_output(std::vector<char>& wire) {
  wire_ = &wire;
  if (can_send() && (SSL_get_shutdown(ssl_) & SSL_SENT_SHUTDOWN) == 0 && SSL_shutdown(ssl_) < 0)
    ERR_clear_error();
}

void session::renew(shared_credentials mine) {
  if (mine == mine_)
    return;
  mine_ = std::move(mine);
  if (can_send())
    check_trust();
}

bool session::has_certificate() const {
  return can_send() && rule_.needs_certificate && SSL_get0_peer_certificate(ssl_) != nullptr;
}

/// Checks no signature again: a reload looks at thousands of connections.
void session::check_trust() {
  if (!rule_.needs_certificate || (rule_.allows_anonymous && !has_certificate()))
    return;
  const auto* chain = SSL_get0_verified_chain(ssl_);
  bool is_trusted = false;
  for (int i = 0; i < sk_X509_num(chain); ++i) {
    if (mine_->is_revoked(*sk_X509_value(chain, i)))
      return fail("the certificate is revoked");
    is_trusted = is_trusted || mine_->is_trusted_ca(*sk_X509_value(chain, i));
  }
  if (!is_trusted)
    fail("the certificate is of a CA that is no longer in " + terms().ca);
}

/// Judges a call that did not succeed.
void session::note_result(int result) {
  const int what = SSL_get_error(ssl_, result);
  if (what == SSL_ERROR_WANT_READ)
    return;
  if (what == SSL_ERROR_ZERO_RETURN && phase_ == phase::open) {
    phase_ = phase::ended;
    return;
  }
  const int alert = ERR_GET_REASON(ERR_peek_error()) - SSL_AD_REASON_OFFSET;
  auto why = take_error();
  if (alert == SSL_AD_CERTIFICATE_REQUIRED)
    why = "the other end wants a certificate; if this is its port for clients, give " + terms().certificate_and_key;
  else if (alert > 0 && alert < 256)
    why = std::string{phrases::other_end_refuses} + " (" + SSL_alert_desc_string_long(alert) + "); its log says more";
  fail(trouble_.empty() ? why : trouble_);
}

void session::fail(std::string why) {
  phase_ = phase::failed;
  trouble_ = std::move(why);
}

} // namespace troupe::tls
