// A host's limits and deadlines for its remote clients, on virtual time.
#include "actors/connect/client_connections.hpp"
#include "actors/connect/host_connection.hpp"

#include <doctest/doctest.h>

#include <map>
#include <set>

namespace troupe::client_connections_test {

using namespace std::chrono_literals;
namespace event = connection_event;
constexpr std::size_t mib = std::size_t{1} << 20;

struct rig {
  void step(auto what) {
    auto out = host.step(std::move(what), now);
    for (auto& [id, bytes] : out.for_port)
      for_port.push_back(std::move(bytes));
    closed.insert(out.closes.begin(), out.closes.end());
  }
  void accept(std::uint64_t id) { step(event::accepted{id, "10.0.0.9"}); }
  void admit(std::uint64_t id) {
    accept(id);
    clients.emplace(id, "troupe");
    upload(id);
    download(id);
  }
  /// These two pass on at most so many portions of what waits.
  void upload(std::uint64_t id, int portions = 1 << 20) {
    for (auto& from = clients.at(id).channel(); from.queued_bytes() > 0 && portions-- > 0;) {
      std::vector<char> bytes;
      from.fill(bytes, 0);
      step(event::received{id, {bytes.data(), bytes.size()}});
    }
  }
  host_connection::output download(std::uint64_t id, int portions = 1 << 20) {
    host_connection::output all;
    for (std::vector<char> bytes; portions-- > 0 && (host.fill(id, bytes, 0), !bytes.empty()); bytes.clear()) {
      auto out = clients.at(id).step({bytes.data(), bytes.size()});
      all.messages.append_range(out.messages);
      all.end = out.end;
      step(event::sent{id, 0});
    }
    return all;
  }
  void send(std::uint64_t id, std::string message, int portions = 1 << 20) {
    clients.at(id).channel().send(link_frame::client_message, std::move(message));
    upload(id, portions);
  }
  void answer(std::uint64_t id, session_step what, std::size_t size) {
    std::string bytes;
    add_answer(bytes, {{1, what, 1}, std::nullopt, std::string(size, 'a')});
    step(event::answered{id, std::move(bytes)});
  }
  void pass(duration span) {
    for (const auto until = now + span; (now = std::min(std::max(now, host.due()), until)) < until;)
      step(event::timer{[this](std::uint64_t id) { return handshakes[id]; }});
  }

  instant now{1h};
  client_connections host{{.cluster = "troupe", .most_connections = 100, .most_strangers = 3}};
  std::map<std::uint64_t, host_connection> clients;
  std::vector<std::string> for_port;
  std::set<std::uint64_t> closed;
  std::map<std::uint64_t, event::handshake> handshakes;
};

std::optional<refusal> refusal_in(const std::string& message) {
  return std::get<std::vector<host_answer>>(decode_handle_message(message)).at(0).refused;
}

TEST_CASE_FIXTURE(rig, "A host closes a silent stranger and names the upgrade step, but ignores a health check") {
  accept(1);
  step(event::lost{1});
  CHECK(host.counts().refused == 0);
  accept(2);
  pass(9s);
  CHECK_FALSE(closed.contains(2));
  pass(2s);
  CHECK(closed.contains(2));
  CHECK(host.counts().last_refusal.contains(client_upgrade_step));
  CHECK(host.due() == instant::max());
}

TEST_CASE_FIXTURE(rig, "A crowded host closes silent strangers sooner, but none whose handshake waits for the host") {
  for (const auto id : {1U, 2U, 3U})
    accept(id);
  handshakes[1] = event::handshake::waits_for_host;
  CHECK(host.is_crowded());
  pass(1500ms);
  CHECK(closed == std::set<std::uint64_t>{2, 3});
  CHECK_FALSE(host.is_crowded());
  pass(1min);
  handshakes[1] = handshakes[4] = handshakes[5] = event::handshake::begun;
  accept(4);
  accept(5);
  pass(9s);
  CHECK(closed.size() == 2);
  pass(2s);
  CHECK(closed.size() == 5);
  CHECK(host.counts().last_refusal.contains("TLS handshake"));
}

TEST_CASE_FIXTURE(rig, "A host believes no length of a stranger's frame, and joins no endless message") {
  std::vector<char> bytes;
  append_frame(bytes, link_frame::client_hello, std::string(client_channel::most_hello_bytes + 1, 'h'));
  accept(1);
  step(event::received{1, {bytes.data(), frame_header_bytes}});
  CHECK(closed.contains(1));

  admit(2);
  send(2, std::string(most_handle_message_bytes, 'm'));
  send(2, std::string(most_handle_message_bytes + 1, 'm'));
  CHECK(for_port.size() == 1);
  CHECK(download(2).end.value_or(host_trouble{}).words == "message longer than allowed");
  CHECK(closed.contains(2));
}

TEST_CASE_FIXTURE(rig,
                  "Arriving bytes and a shrinking backlog keep a client, and bytes in the kernel's buffer do not") {
  for (const auto id : {1U, 2U, 3U, 4U})
    admit(id);
  send(1, std::string(8 * mib, 'm'), 0);
  answer(2, session_step::read, 8 * mib);
  answer(4, session_step::read, 8 * mib);
  for (int i = 0; i < 10; ++i) {
    upload(1, 1);
    download(2, 1);
    answer(3, session_step::read, 10);
    download(3);
    pass(5s);
  }
  CHECK(closed == std::set<std::uint64_t>{3, 4});
  std::vector<char> signs;
  host.fill(1, signs, 0);
  CHECK(signs.size() == 9 * frame_header_bytes); // The uploading client has received a `pong` for each portion.
}

TEST_CASE_FIXTURE(rig, "A client with too many unread replies is refused as busy, but keeps its commands' replies") {
  admit(1);
  admit(2);
  answer(1, session_step::read, client_connections::most_unread_bytes + 1);
  answer(1, session_step::read, 100);
  answer(1, session_step::command, 100);
  std::string request;
  add_request(request, 1, {session_step::command, 1, 1, 1, 1, "content"});
  send(1, request);
  send(1, encode(handle_ping{7}));
  CHECK(for_port == std::vector{encode(handle_ping{7})});
  answer(2, session_step::read, 100);
  CHECK(refusal_in(download(2).messages.at(0)) == std::nullopt);

  std::vector<std::optional<refusal>> refusals;
  std::ranges::transform(download(1).messages, std::back_inserter(refusals), refusal_in);
  CHECK(refusals == std::vector<std::optional<refusal>>{std::nullopt, refusal::busy, std::nullopt, refusal::busy});
  send(1, request);
  CHECK(for_port.back() == request);
}

TEST_CASE_FIXTURE(rig, "A client that reads gets any number of replies, and one that only sends is closed") {
  for (const auto id : {1U, 2U, 3U}) {
    admit(id);
    answer(id, session_step::command, client_connections::most_unread_bytes + 8 * mib);
  }
  for (int i = 0; i < 10; ++i) {
    answer(1, session_step::command, client_connections::most_total_bytes / 8);
    download(1, 1);
    download(3, 1);
    for (const auto id : {1U, 2U}) {
      send(id, encode(handle_ping{}));
      step(event::answered{id, encode(host_status{})});
    }
    pass(4s);
    download(2);
  }
  CHECK(host.counts().connected == 3);

  std::string requests;
  for (std::uint64_t number = 1; number <= most_open_commands; ++number)
    add_request(requests, 1, {session_step::read, 1, number, 1});
  for (int i = 0; i < 100 && host.counts().connected == 3; ++i)
    send(3, requests);
  CHECK(host.counts().connected == 2);
  for (int i = 0; i < 8; ++i) {
    send(1, encode(handle_ping{}));
    send(2, encode(handle_ping{}));
    pass(4s);
    step(event::answered{1, encode(host_status{})});
  }
  CHECK(download(1).end.value_or(host_trouble{}).words == "the client does not read its replies");
  CHECK(host.counts().connected == 1);
}

TEST_CASE_FIXTURE(rig, "Unread replies and incomplete messages have bounds for all clients together") {
  constexpr auto part = client_connections::most_total_bytes / 8;
  for (std::uint64_t id = 1; id <= 9; ++id) {
    admit(id);
    answer(id, session_step::read, part);
  }
  answer(9, session_step::read, 100);
  const auto unread = download(9).messages;
  CHECK(refusal_in(unread.at(0)) == std::nullopt);
  CHECK(refusal_in(unread.at(1)) == refusal::busy);
  download(1);

  for (std::uint64_t id = 2; id <= 9; ++id) {
    download(id);
    send(id, std::string(part + 2 * mib, 'm'), (part + mib) / (2 * client_channel::piece_bytes));
    clients.at(id).channel().clear();
  }
  CHECK(host.counts().connected == 8);
  CHECK(host.counts().last_refusal.contains("too many large requests"));
}

} // namespace troupe::client_connections_test
