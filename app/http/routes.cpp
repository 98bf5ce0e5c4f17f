#include "app/http/routes.hpp"

#include "actors/link/socket.hpp"
#include "actors/tls/secrets.hpp"
#include "app/protocol/words.hpp"

#include <openssl/evp.h>
#include <openssl/sha.h>

#include <algorithm>
#include <array>
#include <ranges>

namespace troupe::http {

namespace {

using resp::report;
using resp::report_subject;

constexpr std::pair<std::string_view, report_subject> all_paths[] = {
    {"/", report_subject::page},
    {"/status", report_subject::status},
    {"/metrics", report_subject::metrics},
    {"/livez", report_subject::liveness},
    {"/readyz", report_subject::readiness},
    {"/startupz", report_subject::startup},
};

constexpr const char* certificate_demand = "this node asks for a client certificate; troupe cert client makes one";

const unsigned char* as_octets(std::string_view text) {
  return reinterpret_cast<const unsigned char*>(text.data());
}

std::optional<std::string> from_base64(std::string_view text) {
  std::string bytes(text.size(), '\0');
  const auto size =
      EVP_DecodeBlock(reinterpret_cast<unsigned char*>(bytes.data()), as_octets(text), static_cast<int>(text.size()));
  const auto padding = text.ends_with("==") ? 2 : text.ends_with('=') ? 1 : 0;
  return size < padding ? std::nullopt : std::optional{bytes.substr(0, size - padding)};
}

/// Reads `Basic BASE64(USER:PASSWORD)` into `to`. An empty user stands for `default`, as in a Redis URL.
bool read_login(std::string_view header, resp::report_request& to) {
  constexpr std::string_view scheme = "basic ";
  const auto login =
      is_word(header.substr(0, scheme.size()), scheme) ? from_base64(header.substr(scheme.size())) : std::nullopt;
  const auto colon = login ? login->find(':') : std::string::npos;
  if (colon == std::string::npos)
    return false;
  if (colon > 0)
    to.user = login->substr(0, colon);
  to.password = login->substr(colon + 1);
  return true;
}

response login_demand(const std::string& why) {
  auto demand = text_response(401, why);
  demand.headers.emplace_back("WWW-Authenticate", R"(Basic realm="Troupe", charset="UTF-8")");
  return demand;
}

/// Returns a Content-Security-Policy under which only the page's own scripts run, and reach only this node.
std::string policy_for(std::string_view page) {
  std::string scripts;
  for (auto at = page.find("<script"); at != std::string_view::npos; at = page.find("<script", at)) {
    const auto begin = page.find('>', at) + 1;
    at = page.find("</script>", begin);
    const auto script = page.substr(begin, at - begin);
    std::array<unsigned char, SHA256_DIGEST_LENGTH> hash{};
    SHA256(as_octets(script), script.size(), hash.data());
    std::array<unsigned char, std::size_t{2} * SHA256_DIGEST_LENGTH> text{};
    const auto size = EVP_EncodeBlock(text.data(), hash.data(), hash.size());
    scripts += " 'sha256-" + std::string{text.begin(), text.begin() + size} + "'";
  }
  return "default-src 'none'; script-src" + scripts
      + "; style-src 'unsafe-inline'; img-src data:; connect-src 'self'; base-uri 'none'; form-action 'none'; "
        "frame-ancestors 'none'";
}

} // namespace

report report_while_starting(report_subject subject, bool is_disk_full) {
  if (subject == report_subject::liveness)
    return {report::ok, "alive, and starting"};
  if (!is_disk_full)
    return {report::unavailable, "not ready: this node is starting"};
  if (subject == report_subject::metrics)
    return {report::ok, "# TYPE troupe_disk_full gauge\ntroupe_disk_full 1\n"};
  return {report::unavailable,
          "not ready: this node is starting, and has found its disk full; free some space, but "
          "delete nothing in the data directory"};
}

routes::routes(std::string own_host, std::string page, admin_rule admins)
    : own_host_{std::move(own_host)}, page_{std::move(page)}, page_policy_{policy_for(page_)}, admins_{
                                                                                                   std::move(admins)} {}

/// A web site can point its own name at 127.0.0.1, and then read this server through a visitor's browser (DNS
/// rebinding). Only the Host header shows that. Browsers always send one.
bool routes::is_own_name(std::string_view host_header) const {
  auto named = parse_endpoint(host_header);
  if (!named)
    named = parse_endpoint(std::string{host_header} + ":80");
  if (!named)
    return host_header.empty();
  return is_word(named->host, "localhost") || lower_case(named->host) == lower_case(own_host_)
      || !numeric_addresses(*named).empty();
}

std::string routes::operator_of(const caller& from, const std::optional<std::string>& secret) const {
  if (const auto named = std::ranges::find_first_of(from.uris, admins_.certificates); named != from.uris.end())
    return *named;
  const bool is_private = !from.is_plain || is_loopback(from.address);
  const bool has_secret =
      secret && !admins_.secret_hash.empty() && tls::is_same_hash(tls::hash_of(*secret), admins_.secret_hash);
  return is_private && has_secret ? "admin_secret" : "";
}

/// A browser adds a client certificate and a Basic login to any page's requests. So neither suffices alone: the
/// request must also be the tool's, and the secret counts only as a Bearer token.
routed routes::route_admin(const request& what, const caller& from) const {
  if (what.method != "POST" || !what.is_from_tool)
    return text_response(403, "only troupe member, troupe transfer and troupe backup may call this, and no browser");
  if (from.is_plain && !is_loopback(from.address))
    return text_response(403, "an operator on another host needs TLS; give --tls-ca, and the node config.certificates");
  if (from.lacks_certificate)
    return text_response(403, certificate_demand);
  constexpr std::string_view scheme = "bearer ";
  const bool has_token = is_word(std::string_view{what.authorization}.substr(0, scheme.size()), scheme);
  admin_call call{
      {}, operator_of(from, has_token ? std::optional{what.authorization.substr(scheme.size())} : std::nullopt)};
  if (call.user.empty()) {
    const bool has_wrong_secret = has_token && what.authorization.size() > scheme.size();
    auto refusal = text_response(
        401,
        has_wrong_secret ? "only an operator may do that, and this secret is not the node's admin_secret"
                         : "only an operator may do that; give the node's admin_secret with "
                           "--password-file, or one of its admin_certificates with --tls-cert and --tls-key");
    refusal.headers.emplace_back("WWW-Authenticate", "Bearer");
    return refusal;
  }
  for (const auto word : std::views::split(std::string_view{what.path}.substr(admin_path.size()), '/'))
    call.words.emplace_back(word.begin(), word.end());
  if (call.words.empty())
    return text_response(404, "there is no such call");
  if (call.words.size() == 1 && is_word(call.words[0], "status"))
    return resp::report_request{.subject = report_subject::status, .is_admin = true};
  return call;
}

routed routes::route(const request& what, const caller& from) const {
  if (admins_.admits_anybody() && what.path.starts_with(admin_path))
    return route_admin(what, from);
  if (what.method == "POST")
    return method_refusal();
  const auto* found = std::ranges::find_if(all_paths, [&](const auto& each) { return each.first == what.path; });
  if (found == std::end(all_paths))
    return text_response(404,
                         "there is no such page; this node serves /, /status, /metrics, /livez, /readyz and /startupz");
  resp::report_request wanted{found->second};
  if (resp::is_probe(wanted.subject))
    return wanted;
  // This precedes the login's check, since a 401 would make a browser send the password in plain text.
  if (from.lacks_tls && !is_loopback(from.address))
    return text_response(403, "this node serves other hosts by TLS only; use https://, or --tls-ca");
  if (from.lacks_certificate)
    return text_response(403, certificate_demand);
  if (!what.authorization.empty() && !read_login(what.authorization, wanted))
    return login_demand("the Authorization header is no Basic authentication with a user and password");
  wanted.is_loopback = is_loopback(from.address) && is_own_name(what.host);
  wanted.has_certificate = from.has_certificate;
  wanted.address = to_string(from.address);
  wanted.is_admin = !operator_of(from, wanted.password).empty();
  return wanted;
}

response routes::response_for(report_subject subject, report made) const {
  switch (made.outcome) {
  case report::undecided:
  case report::unavailable: return text_response(503, made.text);
  case report::needs_login:
  case report::wrong_password: return login_demand(made.text);
  case report::forbidden: return text_response(403, made.text);
  case report::ok: break;
  }
  switch (subject) {
  case report_subject::page: return {200, page_, "text/html; charset=utf-8", page_policy_};
  case report_subject::status: return {200, made.text + '\n', "application/json"};
  case report_subject::metrics: return {200, std::move(made.text), "text/plain; version=0.0.4; charset=utf-8"};
  default: return text_response(200, made.text);
  }
}

response routes::route_locally(const request& what, const endpoint& from,
                               const std::function<response(const request&)>& handler) const {
  if (!is_loopback(from) || !is_own_name(what.host))
    return text_response(403, "this server serves only loopback clients that name it localhost or by its IP address");
  return what.path == "/" ? response_for(report_subject::page, {}) : handler(what);
}

} // namespace troupe::http
