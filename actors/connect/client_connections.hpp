/// \file
/// A host's decisions about the connections of its remote clients (docs/decisions/0050-client-handles.md).
#pragma once

#include "actors/connect/client_channel.hpp"
#include "actors/link/hello.hpp"
#include "actors/tls/names.hpp"
#include "messages/handle_protocol.hpp"
#include "troupe/tls.hpp"

#include <functional>
#include <list>
#include <unordered_map>
#include <utility>

namespace troupe {

/// Whom a host admits.
struct client_rules {
  std::string cluster;
  tls_mode tls = tls_mode::off;
  std::vector<std::string> certificates = {}; ///< See `client_access`.
  std::size_t most_connections = 0;
  /// With so many connections before their hello, the host accepts no further ones.
  std::size_t most_strangers = 1024;
};

/// Each event names its connection.
namespace connection_event {

/// How many descriptors the process has left for its log and its links.
enum class descriptors : std::uint8_t { enough, few, too_few_to_reply };
/// How far a stranger's TLS has come.
enum class handshake : std::uint8_t { none, waits_for_host, begun };

struct accepted {
  std::uint64_t id = 0;
  std::string address;
  descriptors left = descriptors::enough;
};
struct received {
  std::uint64_t id = 0;
  std::string_view bytes;
  const tls::uri_list* certificate = nullptr; ///< Null if the connection is plain.
};
/// The port has a message for the client.
struct answered {
  std::uint64_t id = 0;
  std::string bytes;
};
/// The kernel has taken some of the output.
struct sent {
  std::uint64_t id = 0;
  std::size_t unsent = 0;
};
struct lost {
  std::uint64_t id = 0;
  std::string tls_trouble = {};
};
struct timer {
  std::function<handshake(std::uint64_t id)> handshake_of;
};

} // namespace connection_event

/// A connection is a *stranger* until its hello is accepted, and again once it is refused.
/// No step visits all clients, and the strangers are bounded.
class client_connections {
public:
  static constexpr std::chrono::seconds hello_deadline{10};
  /// For a stranger without a TLS handshake, while further connections wait to be accepted.
  static constexpr std::chrono::seconds crowded_hello_deadline{1};
  /// An idle handle pings three times in that time.
  static constexpr std::chrono::seconds dead_after{30};
  /// Beyond so many unread bytes, a client's requests are refused as `busy`.
  static constexpr std::size_t most_unread_bytes = std::size_t{64} << 20;
  /// Bounds two sums over all clients, each by itself: unread bytes, and incomplete messages.
  static constexpr std::size_t most_total_bytes = std::size_t{256} << 20;

  struct refused_client {
    std::string address;
    std::string why;
  };
  struct output {
    std::vector<std::pair<std::uint64_t, std::string>> for_port;
    std::vector<std::uint64_t> writes; ///< Call `fill` for these.
    std::vector<std::uint64_t> closes;
    std::vector<refused_client> refusals;
  };

  explicit client_connections(client_rules rules) : rules_{std::move(rules)} {}

  /// Events of a closed connection do nothing.
  template <class Event>
  // NOLINTNEXTLINE(performance-unnecessary-value-param): other events are moved from.
  [[nodiscard]] output step(Event event, instant now) {
    now_ = now;
    if constexpr (std::is_same_v<Event, connection_event::accepted> || std::is_same_v<Event, connection_event::timer>)
      handle(std::move(event));
    else if (const auto found = places_.find(event.id); found != places_.end())
      handle(*found->second, std::move(event));
    return std::exchange(out_, {});
  }

  /// See `client_channel::fill`.
  void fill(std::uint64_t id, std::vector<char>& socket_output, std::size_t unsent);

  [[nodiscard]] bool is_crowded() const { return strangers_.size() >= rules_.most_strangers; }
  /// Returns when `timer` is next needed.
  [[nodiscard]] instant due() const;
  [[nodiscard]] const client_counts& counts() const { return counts_; }

private:
  enum class phase : std::uint8_t { before_hello, admitted, refused };
  struct connection {
    std::uint64_t id = 0;
    std::string address;
    bool has_descriptors = true;
    instant since;             ///< The start of a stranger's phase, or a client's last sign of life.
    instant signalled_at = {}; ///< When a message of the client has last begun, or caused a `pong`.
    instant queued_at = {};    ///< When its handshake last waited for this host.
    instant drained_at = {};   ///< When its backlog last began or shrank.
    phase now_is = phase::before_hello;
    bool has_sent_bytes = false; ///< To this host.
    bool has_handshake = false;
    client_channel channel = {};
    std::size_t unread_bytes = 0; ///< These two are its parts of the sums.
    std::size_t joined_bytes = 0;
    std::size_t excess_bytes = 0; ///< The refusals and statuses that it has caused since it has too many unread bytes.
  };
  using line = std::list<connection>;

  void handle(connection_event::accepted&& event);
  void handle(connection& own, connection_event::received event);
  void handle(connection& own, connection_event::answered&& event);
  void handle(connection& own, connection_event::sent event);
  void handle(connection& own, const connection_event::lost& event);
  void handle(const connection_event::timer& event);

  void receive_hello(connection& own, const client_channel::item& first, const tls::uri_list* certificate);
  [[nodiscard]] std::optional<refusal_notice> judge(const connection& own, const client_hello& hello,
                                                    const tls::uri_list* certificate) const;
  void receive_message(connection& own, std::string bytes);
  [[nodiscard]] bool has_too_much_unread(const connection& own) const;
  void send(connection& own, link_frame type, std::string bytes, bool has_replies = false);
  void recount(connection& own);
  /// Moves the connection to the end of that phase's line.
  void enter(connection& own, phase next);
  /// Sends the reason, and closes the connection once that has left.
  void refuse(connection& own, const refusal_notice& notice);
  void note_missing_hello(const connection& own);
  void note_refusal(const connection& own, std::string why);
  void close(connection& own);
  [[nodiscard]] line& line_of(phase which) { return which == phase::admitted ? clients_ : strangers_; }

  client_rules rules_;
  line strangers_; ///< Both are in the order of `since`.
  line clients_;
  std::unordered_map<std::uint64_t, line::iterator> places_;
  std::size_t unread_bytes_ = 0;
  std::size_t joined_bytes_ = 0;
  client_counts counts_;
  instant now_{};
  output out_;
};

} // namespace troupe
