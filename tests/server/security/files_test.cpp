#include "actors/tls/pem.hpp"
#include "tests/server/options/world.hpp"
#include "tests/server/process/program.hpp"
#include "tests/server/security/checks.hpp"
#include "tests/support/certificates.hpp"

using namespace troupe;
using namespace troupe::testing;

namespace {

using word_list = std::vector<std::string>;

std::string why_refused(const tls_files& files) {
  try {
    tls::credentials{files}.require_valid_for("troupe://troupe/node/1");
    return {};
  } catch (const tls_error& wrong) {
    return wrong.what();
  }
}

bool shell_succeeds(const scratch_directory& in, const std::string& line) {
  return std::system(("cd " + in.path() + " && (" + line + ") >/dev/null 2>&1").c_str()) == 0;
}

} // namespace

TEST_CASE("troupe cert makes and revokes what openssl verifies strictly, and overwrites nothing") {
  const scratch_directory in;
  const auto run = [&](const word_list& words) { return run_to_end(word_list{"cert", "--dir", in.path()} + words); };
  check_says(run({"node", "--id", "1"}).err, "run troupe cert init first");
  REQUIRE(run({"init", "--cluster", "blue"}).end.code == 0);
  check_says(run({"node", "--id", "1", "--hosts", "db1.example,fd00::1"}).out, "troupe://blue/node/1");
  check_says(run({"client", "--name", "app"}).out, "troupe://blue/client/app");
  const auto keys = contents(in / "ca.key") + contents(in / "node-1.key");
  for (const auto& again : std::vector<word_list>{{"init"}, {"node", "--id", "1"}, {"client", "--name", "ca"}})
    check_says(run(again).err, "is not overwritten");
  CHECK(contents(in / "ca.key") + contents(in / "node-1.key") == keys);
  CHECK(std::filesystem::status(in / "node-1.key").permissions() == std::filesystem::perms{0600});
  const std::string verify = "openssl verify -x509_strict -CAfile ca.crt -crl_check -CRLfile ca.crl ";
  CHECK(shell_succeeds(in, verify + "-purpose sslserver -verify_hostname db1.example -verify_ip fd00::1 node-1.crt"));
  CHECK_FALSE(shell_succeeds(in, verify + "-purpose sslserver app.crt"));
  for (const std::string name : {"app", "node-1"}) {
    CHECK(shell_succeeds(in, verify + name + ".crt"));
    CHECK(run({"revoke", "--name", name}).end.code == 0);
  }
  for (const std::string name : {"app", "node-1"})
    CHECK(shell_succeeds(in, verify + name + ".crt 2>&1 | grep 'certificate revoked'"));
  for (const auto& wrong :
       std::vector<word_list>{{}, {"node"}, {"client"}, {"init", "--id", "1"}, {"client", "--name", "../x"}})
    CHECK(run(wrong).end.code == 2);
}

TEST_CASE("each revocation list names its signer's key and has a higher number, also after a list without those") {
  const scratch_directory in;
  const test_authority ca;
  const auto first = ca.node(1);
  const auto check_list = [&](const tls::pem_file& file, long number) {
    const auto list = std::move(tls::revocation_lists_in(file).front());
    CHECK(X509_CRL_get_ext_count(list.get()) == 2);
    int is_critical = -1;
    const tls::owned<ASN1_INTEGER> found{
        static_cast<ASN1_INTEGER*>(X509_CRL_get_ext_d2i(list.get(), NID_crl_number, &is_critical, nullptr))};
    CHECK(ASN1_INTEGER_get(found.get()) == number);
    CHECK(is_critical == 0);
    const std::unique_ptr<AUTHORITY_KEYID, decltype(&AUTHORITY_KEYID_free)> key{
        static_cast<AUTHORITY_KEYID*>(X509_CRL_get_ext_d2i(list.get(), NID_authority_key_identifier, nullptr, nullptr)),
        AUTHORITY_KEYID_free};
    REQUIRE((key && key->keyid != nullptr));
    const auto signer = std::move(tls::certificates_in(ca.pair.certificate).front());
    CHECK(ASN1_OCTET_STRING_cmp(key->keyid, X509_get0_subject_key_id(signer.get())) == 0);
  };
  const auto next_after = [&](const tls::pem_file& earlier) {
    return cert::revoke(ca.pair, earlier, ca.node(2).certificate, std::time(nullptr));
  };
  check_list(ca.revoking({}), 1);
  check_list(next_after(next_after(ca.revoking(first))), 3);

  // Release 0.8 wrote no extensions.
  const auto old = std::move(tls::revocation_lists_in(ca.revoking(first)).front());
  while (auto* each = X509_CRL_delete_ext(old.get(), 0))
    X509_EXTENSION_free(each);
  REQUIRE(X509_CRL_sign(old.get(), tls::key_in(ca.pair.key).get(), nullptr) > 0);
  REQUIRE(PEM_write_bio_X509_CRL(tls::owned<BIO>{BIO_new_file((in / "old").c_str(), "w")}.get(), old.get()) == 1);
  const auto earlier = tls::read_pem_file(in / "old");
  check_list(next_after(earlier), 1);
  for (const auto& list : {earlier, next_after(earlier)})
    CHECK(ca.trusted_by({}, list)->is_revoked(*tls::certificates_in(first.certificate).front()));
}

TEST_CASE("a certificate or a CA that is not valid yet ends a node with code 1, after which systemd tries again") {
  const scratch_directory in;
  const cert::validity later{std::time(nullptr) + day_seconds, std::time(nullptr) + 100 * day_seconds};
  const auto run_with = [&](const test_authority& ca, const cert::validity& valid) {
    return run_to_end(
        flags_of(ca.write(in / "x", ca.node(1, valid)),
                 {"node", "--id", "1", "--peers", "1=127.0.0.1:1", "--client", "127.0.0.1:0", "--data", in / "data"}));
  };
  for (const auto& run : {run_with({}, later), run_with({cert::new_authority("troupe", later)}, valid_for())}) {
    CHECK(run.end.code == 1);
    check_says(run.err, "is not yet valid; check the clock");
  }
  CHECK(run_with({}, valid_for(-60)).end.code == 2);
}

TEST_CASE("an intermediate CA that is not valid yet is sent, unless a valid one stands beside it") {
  const scratch_directory in;
  const std::string make = "openssl req -x509 -nodes -newkey ec -pkeyopt ec_paramgen_curve:P-256 ";
  REQUIRE(shell_succeeds(in,
                         make + "-subj /CN=root -keyout root.key -out root.crt && " + make
                             + "-subj /CN=middle -keyout middle.key -out valid -CA root.crt -CAkey root.key && " + make
                             + "-subj /CN=node -keyout node.key -out node.crt -CA valid -CAkey middle.key"));
  const auto later = std::move(tls::certificates_in(tls::read_pem_file(in / "valid")).front());
  X509_gmtime_adj(X509_getm_notBefore(later.get()), day_seconds);
  REQUIRE(X509_sign(later.get(), tls::key_in(tls::read_pem_file(in / "root.key")).get(), nullptr) > 0);
  REQUIRE(PEM_write_bio_X509(tls::owned<BIO>{BIO_new_file((in / "later").c_str(), "w")}.get(), later.get()) == 1);
  for (const std::string middles : {"later", "later valid", "valid later"}) {
    REQUIRE(shell_succeeds(in, "cat root.crt " + middles + " >trusted"));
    const tls::credentials mine{tls_files{in / "node.crt", in / "node.key", in / "trusted"}};
    STACK_OF(X509)* sent = nullptr;
    SSL_CTX_get0_chain_certs(mine.context(), &sent);
    REQUIRE(sk_X509_num(sent) == 1);
    CHECK((X509_cmp(sk_X509_value(sent, 0), later.get()) == 0) == (middles == "later"));
  }
  REQUIRE(shell_succeeds(in, "cat node.crt later >renewed.crt && cat root.crt valid >trusted"));
  const tls::credentials renewed{tls_files{in / "renewed.crt", in / "node.key", in / "trusted"}};
  STACK_OF(X509)* sent = nullptr;
  SSL_CTX_get0_chain_certs(renewed.context(), &sent);
  CHECK(sk_X509_num(sent) == 2);
}

TEST_CASE("TLS files that cannot work are refused with the file and the remedy") {
  const scratch_directory in;
  const test_authority ca;
  const auto own = ca.node(1);
  const auto good = ca.write(in / "good", own);
  CHECK(why_refused(good).empty());
  check_says(why_refused(ca.write(in / "x", ca.node(2))), "x.crt: the certificate names troupe://troupe/node/2");
  check_says(why_refused(ca.write(in / "x", ca.node(1, valid_for(-60)))), "has expired; check the clock");
  check_says(why_refused(ca.write(in / "x", test_authority{}.node(1))), "the CA that signed it must be in");
  check_says(why_refused(ca.write(in / "x", own, own)), "x.crt is revoked");
  check_says(why_refused(ca.write(in / "x", {own.certificate, ca.node(1).key})), "x.key is not the key of");
  check_says(why_refused(ca.write(in / "x", {own.key, own.certificate})), "x.crt holds no certificate");
  check_says(why_refused({good.certificate, good.key, in / "none"}), "none cannot be read");
  check_says(why_refused({good.certificate, good.key, good.ca, good.ca}), "holds no revocation list");
  check_says(why_refused({good.certificate, good.key, good.ca, test_authority{}.write(in / "other", own).crl}),
             "other.crl has a list of a CA that is not in");
  check_says(why_refused({good.certificate, good.key, good.certificate}), "is no CA's certificate");
  std::ofstream{in / "cut"} << ca.pair.certificate.text << ca.pair.certificate.text.substr(0, 200);
  check_says(why_refused({good.certificate, good.key, in / "cut"}), "certificate 2 is damaged");
  REQUIRE(shell_succeeds(in, "openssl pkey -in good.key -aes128 -passout pass:abcd -out locked"));
  check_says(why_refused({good.certificate, in / "locked", good.ca}), "has a passphrase");
  for (const auto mode : {0640U, 0604U}) {
    std::filesystem::permissions(good.key, std::filesystem::perms{mode});
    const auto run = run_to_end(flags_of(
        good, {"node", "--id", "1", "--peers", "1=127.0.0.1:1", "--client", "127.0.0.1:0", "--data", in / "data"}));
    CHECK(run.end.code == 2);
    check_says(run.err, "chmod 600 " + good.key);
    CHECK_FALSE(std::filesystem::exists(in / "data"));
  }
}

TEST_CASE("TLS files from elsewhere work: RSA, an intermediate CA, and whatever an editor made of them") {
  const scratch_directory in;
  const std::string make = "openssl req -x509 -nodes -newkey rsa:2048 ";
  REQUIRE(shell_succeeds(in,
                         make + "-subj /CN=root -keyout root.key -out root.crt && " + make
                             + "-subj /CN=middle -keyout middle.key -out middle.crt -CA root.crt -CAkey root.key && "
                             + make
                             + "-subj /CN=node -keyout node.key -out node.crt -CA middle.crt -CAkey middle.key "
                               "-addext subjectAltName=URI:troupe://troupe/node/1"));
  for (const std::string edit :
       {"cat", "sed 's/$/\\r/'", "tr '\\n' '\\r'", "sed 's/^/  /'", "iconv -t UTF-16", "head -c -1"})
    for (const auto* trusted : {"root.crt", "middle.crt"}) {
      CAPTURE(edit);
      REQUIRE(shell_succeeds(in, "(" + edit + " <node.crt; " + edit + " <middle.crt) >chain"));
      const auto mine =
          std::make_shared<const tls::credentials>(tls_files{in / "chain", in / "node.key", in / trusted});
      tls_end dialer{mine, tls::to_node("troupe", peer_id{1})};
      tls_end acceptor{mine, tls::from_node("troupe")};
      exchange_all(dialer, acceptor);
      CHECK_MESSAGE(acceptor.session.can_send(), dialer.session.trouble());
    }
}

TEST_CASE("intermediate certificates in the CA file reach a client that trusts only the root") {
  const scratch_directory in;
  const auto make = [&](const std::string& name, const std::string& issuer, const std::string& more = {}) {
    REQUIRE(shell_succeeds(in,
                           "openssl req -x509 -nodes -newkey ec -pkeyopt ec_paramgen_curve:P-256 -subj /CN=" + name
                               + " -keyout " + name + ".key -out " + name + ".crt " + more
                               + (issuer.empty() ? "" : " -CA " + issuer + ".crt -CAkey " + issuer + ".key")));
  };
  make("root", "");
  make("upper", "root");
  make("lower", "upper");
  REQUIRE(shell_succeeds(in, "mv lower.crt namesake.crt")); // The same name, with another key.
  make("lower", "upper");
  make("node", "lower", "-addext subjectAltName=URI:troupe://troupe/node/1,IP:127.0.0.1");
  const auto of_client = std::make_shared<const tls::credentials>(tls_files{"", "", in / "root.crt"});
  const auto trouble_with = [&](const std::string& own, const std::string& trusted) {
    REQUIRE(shell_succeeds(in, "cat " + own + " >own && cat " + trusted + " >trusted"));
    tls_end client{of_client, tls::to_host("127.0.0.1")};
    tls_end node{std::make_shared<const tls::credentials>(tls_files{in / "own", in / "node.key", in / "trusted"}),
                 tls::from_client("troupe", false)};
    exchange_all(client, node);
    return client.session.can_send() ? "none" : client.session.trouble();
  };
  CHECK(trouble_with("node.crt", "lower.crt upper.crt root.crt") == "none");
  CHECK(trouble_with("node.crt", "root.crt upper.crt namesake.crt lower.crt") == "none");
  CHECK(trouble_with("node.crt", "upper.crt lower.crt") == "none");
  CHECK(trouble_with("node.crt lower.crt", "upper.crt root.crt") == "none");
  CHECK(trouble_with("node.crt upper.crt", "lower.crt") == "none");
  check_says(trouble_with("node.crt", "lower.crt root.crt"), "a CA that is not in --tls-ca");
}

TEST_CASE("a password in a file that others can read gets a warning, whose remedy works as printed") {
  const scratch_directory in;
  const auto warning_for = [](const word_list& more) {
    const auto run = run_to_end(good_node + more + word_list{"--print-config"});
    CHECK(run.end.code == 0);
    return run.err;
  };
  const auto path = in / "Ann's secret";
  for (const auto& [flag, text] : {std::pair{"--password-file", "hush\n"}, {"--config", "requirepass = 'hush'\n"}}) {
    std::ofstream{path} << text;
    std::filesystem::permissions(path, std::filesystem::perms{0640});
    CHECK(warning_for({flag, path}).empty() == (::geteuid() == 0)); // Root may share it with a service's group.
    std::filesystem::permissions(path, std::filesystem::perms{0644});
    const auto warning = warning_for({flag, path});
    REQUIRE(contains(warning, path + " holds a password, and its mode lets other users read it; run: "));
    CHECK(shell_succeeds(in, warning.substr(warning.find("run: ") + 5)));
    CHECK(warning_for({flag, path}).empty());
  }
  std::ofstream{path} << "log-level = 'warn'\n";
  std::filesystem::permissions(path, std::filesystem::perms{0644});
  CHECK(warning_for({"--config", path}).empty());
}

TEST_CASE("a password comes from a file or the environment, to the letter, and is never shown") {
  made_up_world world;
  world.files = {{"/pw", "\xef\xbb\xbf\"hush, a\"\r\n \r\n"}, {"/empty", "\n"}, {"/two", "hush\nhush\n"}};
  const auto password = [&](const word_list& more) {
    return std::get<node_settings>(std::get<program_options>(world.run(good_node + more))).client_password;
  };
  const auto said = [&](const word_list& more) {
    auto text = std::get<early_end>(world.run(good_node + more)).text;
    CHECK_FALSE(contains(text, "hush"));
    return text;
  };
  check_says(said({"--requirepass", "hush", "--requirepass=hush"}), "give the password with --password-file");
  check_says(said({"--password-file", "/empty"}), "is empty");
  check_says(said({"--password-file", "/two"}), "has several lines");
  world.files["/blank"] = "hush \n";
  check_says(said({"--password-file", "/blank"}), "begins or ends with a blank");
  world.variables["TROUPE_REQUIREPASS"] = "'hush, b'";
  CHECK(password({}) == "'hush, b'");
  CHECK(password({"--password-file", "/pw"}) == "\"hush, a\"");
  check_says(said({"--print-config"}), "# requirepass: set and not shown");
}

TEST_CASE("an empty variable, or a password without quotes in TOML, starts no node") {
  const auto error = [](const made_up_world& world, const word_list& words) {
    const auto result = world.run(words);
    return std::holds_alternative<early_end>(result) ? std::get<early_end>(result).text : "";
  };
  for (const std::string variable : {"TROUPE_REQUIREPASS", "TROUPE_PASSWORD_FILE"})
    for (const auto* value : {"", " ", "''"}) {
      made_up_world world;
      world.files = {{"/pw", "hush"}, {"/node.toml", "requirepass = '0x10'"}};
      world.variables[variable] = value;
      check_says(error(world, good_node), variable + " is set but empty");
      CHECK(error(world, good_node + word_list{"--password-file", "/pw"}).empty());
      CHECK(error(world, good_node + word_list{"--config", "/node.toml"}).empty());
      CHECK(error(world, {"status", "--at", "127.0.0.1:1"}).empty());
    }
  for (const std::string value : {"0x10", "4711", "4_711", "47e11", "false"}) {
    made_up_world world;
    world.files["/node.toml"] = "requirepass = " + value;
    const auto text = error(world, good_node + word_list{"--config", "/node.toml"});
    check_says(text, "put the password in quotes");
    CHECK_FALSE(contains(text, value));
  }
}

TEST_CASE("other machines may reach a node that keeps strangers out, and no other without --insecure") {
  made_up_world world;
  world.files["/pw"] = "secret";
  const auto wrong = [&](const word_list& more) {
    const auto result = world.run(
        word_list{"node", "--id", "1", "--peers", "1=10.0.0.1:1", "--client", "0.0.0.0:2", "--data", "/d"} + more);
    return std::holds_alternative<early_end>(result) ? std::get<early_end>(result).text : "";
  };
  const tls_files files{"/a", "/b", "/c", "/d"};
  CHECK(wrong(flags_of(files, {"--password-file", "/pw"})).empty());
  CHECK(wrong(flags_of(files, {"--tls-auth-clients"})).empty());
  check_says(wrong(flags_of(files)), "anybody there could be a client");
  check_says(wrong(flags_of(files, {"--password-file", "/pw", "--tls", "allow"})), "anybody there could be a member");
  check_says(wrong({"--tls-cert", "/a"}), "it needs --tls-key FILE --tls-ca FILE");
  check_says(wrong({"--insecure", "--tls-auth-clients"}), "only TLS carries certificates");
}
