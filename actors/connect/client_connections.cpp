#include "actors/connect/client_connections.hpp"

#include "actors/tls/session.hpp"

#include <algorithm>

namespace troupe {

namespace {

/// Well below the second after which a handle takes a host for silent.
constexpr std::chrono::milliseconds signal_interval{250};
constexpr std::size_t most_closes_in_a_step = 256;
/// The refusals for all open requests of one handle take less.
constexpr std::size_t harmless_bytes = std::size_t{512} << 10;
constexpr std::size_t most_excess_bytes = 8 * harmless_bytes;

constexpr std::string_view few_descriptors = "the host has too few file descriptors left. Raise its ulimit -n";
constexpr std::string_view unread_replies = "this client has too many unread replies at its host: nothing was done";

std::string without_hello(std::string_view what) {
  return std::string{what} + ". If it is an older client: " + std::string{client_upgrade_step};
}

std::string refusals_for(const handle_requests& requests) {
  std::string bytes;
  for (const auto& each : requests.all)
    add_answer(bytes, {{requests.attempt, each.step, each.number}, refusal::busy, unread_replies});
  return bytes;
}

/// A handle repeats a read. But a command's reply may be stored nowhere else.
std::string without_reads(const std::vector<host_answer>& answers) {
  std::string bytes;
  for (const auto& each : answers)
    add_answer(bytes, each.to.step == session_step::read ? host_answer{each.to, refusal::busy, unread_replies} : each);
  return bytes;
}

} // namespace

// -- admission -------------------------------------------------------------------------------------------------------

void client_connections::handle(connection_event::accepted&& event) {
  using connection_event::descriptors;
  strangers_.push_back({event.id, std::move(event.address), event.left == descriptors::enough, now_});
  places_.emplace(event.id, std::prev(strangers_.end()));
  if (event.left == descriptors::too_few_to_reply) {
    note_refusal(strangers_.back(), std::string{few_descriptors});
    close(strangers_.back());
  }
}

void client_connections::receive_hello(connection& own, const client_channel::item& first,
                                       const tls::uri_list* certificate) {
  const auto hello = first.type == link_frame::client_hello ? decode_client_hello(first.bytes) : std::nullopt;
  if (!hello)
    return refuse(own, {link_refusal::not_a_peer, "this is a port for clients of troupe::connect, and not for nodes"});
  if (const auto notice = judge(own, *hello, certificate))
    return refuse(own, *notice);
  enter(own, phase::admitted);
  own.channel.allow_messages(most_handle_message_bytes);
  send(own, link_frame::hello_ack, encode(client_hello{}));
}

// A client that is not admitted does not learn the cluster's name.
std::optional<refusal_notice> client_connections::judge(const connection& own, const client_hello& hello,
                                                        const tls::uri_list* certificate) const {
  const auto is_shown = [&](const std::string& name) {
    return std::ranges::contains(*certificate, tls::client_uri(rules_.cluster, name));
  };
  if (certificate == nullptr && rules_.tls == tls_mode::require)
    return refusal_notice{link_refusal::other, "the host requires TLS. Give the client connect_options::certificates"};
  if (certificate != nullptr && std::ranges::none_of(rules_.certificates, is_shown))
    return refusal_notice{link_refusal::other,
                          tls::unless_named(*certificate, "a client in the host's config.clients.certificates")};
  if (hello.version != client_protocol_version)
    return refusal_notice{link_refusal::wrong_version,
                          "the client speaks version " + std::to_string(hello.version) + ", and the host version "
                              + std::to_string(client_protocol_version) + ". Upgrade the older one"};
  if (hello.cluster != rules_.cluster)
    return refusal_notice{link_refusal::wrong_cluster,
                          "the host is in the cluster \"" + rules_.cluster + "\", and the client wants \""
                              + without_controls(hello.cluster.substr(0, longest_cluster_name))
                              + "\". Correct the address, or connect_options::cluster"};
  if (clients_.size() >= rules_.most_connections)
    return refusal_notice{link_refusal::crowded,
                          "the host has " + std::to_string(clients_.size())
                              + " clients. Keep one handle in each process, or raise config.clients.max_connections"};
  if (!own.has_descriptors)
    return refusal_notice{link_refusal::crowded, std::string{few_descriptors}};
  return std::nullopt;
}

// -- messages --------------------------------------------------------------------------------------------------------

void client_connections::handle(connection& own, connection_event::received event) {
  if (own.now_is == phase::refused)
    return;
  if (!std::exchange(own.has_sent_bytes, true) && event.certificate == nullptr && tls::begins_as_tls(event.bytes, true))
    return refuse(own, {link_refusal::other, "the client tries TLS, but the host's config.tls is off"});
  if (!own.channel.is_within_message())
    own.signalled_at = now_;
  own.channel.feed(event.bytes);
  while (auto next = own.now_is != phase::refused ? own.channel.next() : std::nullopt) {
    if (own.now_is == phase::before_hello)
      receive_hello(own, *next, event.certificate);
    else if (next->type == link_frame::client_message)
      receive_message(own, std::move(next->bytes));
    else
      refuse(own, {link_refusal::malformed, "a client sends only messages behind its hello"});
  }
  if (own.now_is == phase::before_hello && !own.channel.fault().empty()) {
    note_refusal(own, without_hello("it sends no hello of troupe::connect"));
    return close(own); // CAF's middleman would take a frame's first bytes for a length.
  }
  if (own.now_is != phase::admitted)
    return;
  if (!own.channel.fault().empty())
    return refuse(own, {link_refusal::malformed, std::string{own.channel.fault()}});
  enter(own, phase::admitted);
  recount(own);
  if (joined_bytes_ > most_total_bytes && own.joined_bytes > harmless_bytes)
    return refuse(own, {link_refusal::crowded, "too many large requests arrive at the host together"});
  // The client's pings wait behind its long message, and a proxy's buffer may hide that its backlog shrinks.
  if (now_ - own.signalled_at >= signal_interval) {
    own.signalled_at = now_;
    send(own, link_frame::pong, {});
  }
}

void client_connections::receive_message(connection& own, std::string bytes) {
  if (has_too_much_unread(own))
    if (const auto message = decode_handle_message(bytes);
        const auto* requests = std::get_if<handle_requests>(&message))
      return send(own, link_frame::client_message, refusals_for(*requests));
  out_.for_port.emplace_back(own.id, std::move(bytes));
}

void client_connections::handle(connection& own, connection_event::answered&& event) {
  if (own.now_is != phase::admitted)
    return;
  const auto message = has_too_much_unread(own) ? decode_handle_message(event.bytes) : handle_message{};
  if (const auto* answers = std::get_if<std::vector<host_answer>>(&message))
    return send(own, link_frame::client_message, without_reads(*answers), true);
  send(own, link_frame::client_message, std::move(event.bytes));
}

// A client without a backlog always gets its next reply, of any size.
bool client_connections::has_too_much_unread(const connection& own) const {
  return own.unread_bytes > (unread_bytes_ > most_total_bytes ? harmless_bytes : most_unread_bytes);
}

// No new request reaches the port beyond the limit. So replies end by themselves, and only the rest needs a bound.
void client_connections::send(connection& own, link_frame type, std::string bytes, bool has_replies) {
  const bool is_excess = has_too_much_unread(own);
  const auto before = own.unread_bytes;
  if (before == 0)
    own.drained_at = now_;
  own.channel.send(type, std::move(bytes));
  recount(own);
  out_.writes.push_back(own.id);
  if (!is_excess)
    own.excess_bytes = 0;
  else if (!has_replies)
    own.excess_bytes += own.unread_bytes - before;
  if (is_excess && (own.excess_bytes > most_excess_bytes || now_ - own.drained_at >= dead_after))
    refuse(own, {link_refusal::crowded, "the client does not read its replies"});
}

void client_connections::fill(std::uint64_t id, std::vector<char>& socket_output, std::size_t unsent) {
  if (const auto found = places_.find(id); found != places_.end()) {
    found->second->channel.fill(socket_output, unsent);
    recount(*found->second);
  }
}

void client_connections::recount(connection& own) {
  const auto update = [](std::size_t& sum, std::size_t& part, std::size_t value) {
    sum = sum - std::exchange(part, value) + value;
  };
  update(unread_bytes_, own.unread_bytes, own.channel.queued_bytes());
  update(joined_bytes_, own.joined_bytes, own.channel.joined_bytes());
}

// A shrinking backlog shows that the client reads. A few bytes that fit into the kernel's buffer do not.
void client_connections::handle(connection& own, connection_event::sent event) {
  const bool has_backlog = event.unsent > 0 || own.unread_bytes > 0;
  own.drained_at = now_;
  if (own.now_is == phase::refused && !has_backlog)
    return close(own);
  if (own.now_is == phase::admitted && has_backlog)
    enter(own, phase::admitted);
  if (own.unread_bytes > 0)
    out_.writes.push_back(own.id);
}

// -- ends ------------------------------------------------------------------------------------------------------------

// A load balancer's health check connects, and closes at once.
void client_connections::handle(connection& own, const connection_event::lost& event) {
  if (own.now_is != phase::refused && !event.tls_trouble.empty())
    note_refusal(own, event.tls_trouble);
  else if (own.now_is == phase::before_hello && now_ - own.since >= crowded_hello_deadline)
    note_missing_hello(own);
  close(own);
}

// When thousands of clients return together, their handshakes wait for this host. That time is not their fault.
void client_connections::handle(const connection_event::timer& event) {
  using connection_event::handshake;
  const bool was_crowded = is_crowded();
  const auto has_time = [this] { return out_.closes.size() < most_closes_in_a_step; };
  while (!clients_.empty() && now_ - clients_.front().since >= dead_after && has_time())
    close(clients_.front());
  for (auto next = strangers_.begin(); next != strangers_.end() && has_time();) {
    auto& own = *next++;
    const auto tls = event.handshake_of(own.id);
    own.has_handshake = tls != handshake::none;
    if (tls == handshake::waits_for_host)
      own.queued_at = now_;
    const auto deadline = was_crowded && !own.has_handshake ? crowded_hello_deadline : hello_deadline;
    if (now_ - std::max(own.since, own.queued_at) < deadline)
      continue;
    if (own.now_is == phase::before_hello)
      note_missing_hello(own);
    close(own);
  }
}

instant client_connections::due() const {
  const auto of_clients = clients_.empty() ? instant::max() : clients_.front().since + dead_after;
  return strangers_.empty() ? of_clients : std::min(of_clients, now_ + signal_interval);
}

void client_connections::enter(connection& own, phase next) {
  auto& to = line_of(next);
  to.splice(to.end(), line_of(std::exchange(own.now_is, next)), places_.at(own.id));
  own.since = now_;
  counts_.connected = clients_.size();
}

void client_connections::refuse(connection& own, const refusal_notice& notice) {
  note_refusal(own, notice.words);
  enter(own, phase::refused);
  own.channel.clear();
  recount(own);
  send(own, link_frame::closing, encode_closing(notice));
}

void client_connections::note_missing_hello(const connection& own) {
  note_refusal(own,
               own.has_handshake ? "its TLS handshake has not ended in time" : without_hello("it has sent no hello"));
}

void client_connections::note_refusal(const connection& own, std::string why) {
  ++counts_.refused;
  counts_.last_refusal = own.address + ": " + why;
  out_.refusals.push_back({own.address, std::move(why)});
}

void client_connections::close(connection& own) {
  own.channel.clear();
  recount(own);
  out_.closes.push_back(own.id);
  line_of(own.now_is).erase(places_.extract(own.id).mapped());
  counts_.connected = clients_.size();
}

} // namespace troupe
