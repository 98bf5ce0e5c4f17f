#include "actors/link/frame.hpp"
#include "actors/tls/openssl.hpp"
#include "tests/server/security/checks.hpp"
#include "tests/support/certificates.hpp"

using namespace troupe;
using namespace troupe::testing;

namespace {

using phase = tls::session::phase;

/// Node 2 dials node 1.
struct two_ends {
  two_ends(const tls::shared_credentials& of_dialer, const tls::shared_credentials& of_acceptor)
      : dialer{of_dialer, tls::to_node("troupe", peer_id{1})}, acceptor{of_acceptor, tls::from_node("troupe")} {}
  tls_end dialer;
  tls_end acceptor;
};

} // namespace

TEST_CASE("TLS: handshake and records mean the same in pieces of every size") {
  const test_authority ca;
  const auto one = ca.trusted_by(ca.node(1));
  const auto two = ca.trusted_by(ca.node(2));
  std::string text;
  while (text.size() < 40'000) // Three records.
    text += std::to_string(text.size());
  for (std::size_t piece = 1; piece < 1200; ++piece) { // No flight is longer, so each is cut at every byte.
    CAPTURE(piece);
    two_ends link{two, one};
    exchange_all(link.dialer, link.acceptor, piece);
    REQUIRE(link.acceptor.session.peer_uris() == tls::uri_list{"troupe://troupe/node/2"});
    link.dialer.say(text);
    link.dialer.session.end_output(link.dialer.wire);
    exchange_all(link.dialer, link.acceptor, piece);
    REQUIRE(link.acceptor.heard == text);
    REQUIRE(link.acceptor.session.state() == phase::ended);
    link.acceptor.say("an answer behind the end");
    exchange_all(link.dialer, link.acceptor, piece);
    REQUIRE(link.dialer.heard == "an answer behind the end");
  }
}

TEST_CASE("TLS: nothing passes of a record that ends early, or is changed, at any byte") {
  const test_authority ca;
  const auto one = ca.trusted_by(ca.node(1));
  const auto two = ca.trusted_by(ca.node(2));
  constexpr std::size_t record_bytes = 5 + 6 + 17; // Head, text, type and tag.
  for (std::size_t at = 0; at < record_bytes; ++at) {
    two_ends link{two, one};
    exchange_all(link.dialer, link.acceptor);
    link.dialer.say("secret");
    auto record = link.dialer.take();
    REQUIRE(record.size() == record_bytes);
    CHECK_FALSE(contains(record, "secret"));
    link.acceptor.hear(record.substr(0, at));
    CHECK(link.acceptor.heard.empty());
    record[at] ^= 1;
    link.acceptor.hear(record.substr(at) + std::string(300, 'x'));
    CHECK(link.acceptor.heard.empty());
    CHECK(link.acceptor.session.state() == phase::failed);
  }
}

TEST_CASE("TLS: a node believes only the node that it has dialed, byte for byte") {
  const test_authority ca;
  const auto revoked = ca.node(1);
  const auto mine = ca.trusted_by(ca.node(2), ca.revoking(revoked));
  std::vector<std::pair<cert::key_pair, std::string>> rows{
      {test_authority{}.node(1), "of a CA that is not in --tls-ca"},
      {ca.node(1, valid_for(-60)), "certificate has expired"},
      {revoked, "is revoked"},
      {ca.client(), "purpose"}};
  for (const std::string uri :
       {"troupe://troupe/node/3", "troupe://troupe/node/10", "troupe://troupe/node/01", "troupe://troupe/node/1/",
        "troupe://Troupe/node/1", "troupe://other/node/1", "troupe://troupe/client/1"})
    rows.emplace_back(ca.named(uri), "names " + uri + ", not troupe://troupe/node/1");
  for (const auto& [shown, words] : rows) {
    two_ends link{mine, ca.trusted_by(shown)};
    exchange_all(link.dialer, link.acceptor);
    CHECK_FALSE(link.dialer.session.can_send());
    CHECK_FALSE(link.dialer.session.was_answered_plainly());
    check_says(link.dialer.session.trouble(), words);
  }
}

TEST_CASE("TLS: a tool believes only a certificate for the host that it has dialed") {
  const test_authority ca;
  for (const std::string host : {"127.0.0.1", "127.0.0.2", "db.example"}) {
    tls_end tool{ca.trusted_by({}), tls::to_host(host)};
    tls_end server{ca.trusted_by(ca.node(1)), tls::from_client("troupe", false)};
    exchange_all(tool, server);
    CHECK(tool.session.can_send() == (host == "127.0.0.1"));
  }
}

TEST_CASE("TLS: a reload ends a connection that is revoked or whose CA is gone, also during its handshake") {
  const test_authority ca;
  const test_authority next;
  const auto two = ca.node(2);
  const std::vector<std::pair<tls::shared_credentials, bool>> rows{
      {ca.trusted_by(ca.node(1), ca.revoking(ca.node(2))), true},
      {ca.trusted_by(ca.node(1), ca.revoking(two)), false},
      {next.trusted_by(next.node(1)), false}};
  for (const auto& [reloaded, stays] : rows)
    for (const bool is_open : {false, true}) {
      two_ends link{ca.trusted_by(two), ca.trusted_by(ca.node(1))};
      link.acceptor.hear(link.dialer.take());
      if (is_open)
        exchange_all(link.dialer, link.acceptor);
      link.acceptor.session.renew(reloaded);
      exchange_all(link.dialer, link.acceptor);
      CHECK(link.acceptor.session.can_send() == stays);
    }
}

TEST_CASE("TLS: a flood of control messages ends the connection, and key updates between data do not") {
  const test_authority ca;
  const auto none = ca.trusted_by({});
  tls_end server{ca.trusted_by(ca.node(1)), tls::from_client("troupe", false)};
  const std::unique_ptr<SSL, decltype(&SSL_free)> client{SSL_new(none->context()), SSL_free};
  SSL_set_bio(client.get(), BIO_new(BIO_s_mem()), BIO_new(BIO_s_mem()));
  const auto deliver = [&] {
    std::string bytes(BIO_ctrl_pending(SSL_get_wbio(client.get())), '\0');
    BIO_read(SSL_get_wbio(client.get()), bytes.data(), static_cast<int>(bytes.size()));
    server.hear(bytes);
    bytes = server.take();
    BIO_write(SSL_get_rbio(client.get()), bytes.data(), static_cast<int>(bytes.size()));
  };
  SSL_connect(client.get());
  deliver();
  REQUIRE(SSL_connect(client.get()) == 1);
  for (const int data_bytes : {100'000, 0}) {
    const std::string data(static_cast<std::size_t>(data_bytes), 'x');
    for (int i = 0; i < 100; ++i) {
      REQUIRE(SSL_key_update(client.get(), SSL_KEY_UPDATE_REQUESTED) == 1);
      REQUIRE(SSL_do_handshake(client.get()) == 1);
      SSL_write(client.get(), data.data(), data_bytes);
    }
    deliver();
    CHECK(server.session.can_send() == (data_bytes > 0));
  }
  check_says(server.session.trouble(), "too many");
}

TEST_CASE("TLS: no first frame of a plain link is taken for TLS, whatever its length") {
  const test_authority ca;
  const auto mine = ca.trusted_by(ca.node(1));
  for (std::size_t length = 0; length <= hello_frame_limit_bytes; ++length) {
    std::vector<char> frame;
    append_frame(frame, link_frame::hello, std::string(length, 'x'));
    const std::string header{frame.data(), frame_header_bytes};
    tls_end acceptor{mine, tls::from_node("troupe")};
    acceptor.hear(header, 1);
    REQUIRE(acceptor.session.state() == phase::plain);
    REQUIRE(acceptor.heard == header);
  }
}

TEST_CASE("TLS: a client's hello may have the record version 3.0") {
  const test_authority ca;
  for (const std::size_t piece : {1, 1000}) {
    tls_end client{ca.trusted_by({}), tls::to_host("127.0.0.1")};
    tls_end server{ca.trusted_by(ca.node(1)), tls::from_client("troupe", false)};
    client.wire.at(2) = 0;
    exchange_all(client, server, piece);
    CHECK(server.session.can_send());
    CHECK(client.session.can_send());
  }
}

TEST_CASE("TLS: the warning begins 14 days before the certificate expires, or its CA") {
  const auto valid = valid_for(20 * day_seconds);
  const test_authority ca;
  const auto mine = ca.trusted_by(ca.node(1, valid));
  CHECK(mine->expiry_warning(valid.until - 14 * day_seconds - 1).empty());
  check_says(mine->expiry_warning(valid.until - 14 * day_seconds), "expires on " + tls::date_of(valid.until));
  check_says(mine->expiry_warning(valid.until), "has expired");
  const test_authority old{cert::new_authority("troupe", valid)};
  check_says(old.trusted_by(old.node(1))->expiry_warning(valid.until - 1), "the CA of");
}

TEST_CASE("TLS: a large ClientHello is refused when it is announced, however its head is cut") {
  using namespace std::string_literals;
  const test_authority ca;
  const auto one = ca.trusted_by(ca.node(1));
  const auto in_records_of = [](std::size_t size, std::string_view head) {
    std::string records;
    for (; !head.empty(); head.remove_prefix(size))
      records.append("\x16\x03\x01\x00"s).append(1, static_cast<char>(size)).append(head.substr(0, size));
    return records;
  };
  for (const std::size_t record_size : {1, 2, 4})
    for (const std::size_t piece : {1, 100}) {
      tls_end refusing{one, tls::from_node("troupe")};
      refusing.hear(in_records_of(record_size, "\x01\x00\x20\x01"s), piece);
      CHECK(refusing.session.trouble() == "the ClientHello is longer than 8 KiB");
      tls_end waiting{one, tls::from_node("troupe")};
      waiting.hear(in_records_of(record_size, "\x01\x00\x20\x00"s), piece);
      CHECK(waiting.session.state() == phase::handshake);
    }
}
