// A bare Raft peer whose messages cross CAF's middleman: peer -> relay -> the other host's inbox -> its peer.
#include <caf/io/middleman.hpp>
#include <spdlog/spdlog.h>
#include <troupe/durable_log.hpp>
#include <troupe/logging.hpp>
#include <troupe/message_codec.hpp>
#include <troupe/node_system.hpp>
#include <troupe/peer.hpp>

#include <charconv>
#include <cstdlib>
#include <set>

struct endpoint {
  std::string host;
  std::uint16_t port = 0;
};

endpoint parse_address(const std::string& text) {
  const auto colon = text.rfind(':');
  endpoint parsed{text.substr(0, colon)};
  const auto* end = text.data() + text.size();
  if (colon == std::string::npos || std::from_chars(&text[colon + 1], end, parsed.port).ptr != end || parsed.port == 0)
    throw std::invalid_argument{text + " is no address; write HOST:PORT"};
  if (parsed.host != "127.0.0.1" && std::getenv("RAFT_INSECURE") == nullptr)
    throw std::invalid_argument{text + ": the middleman admits anybody; use 127.0.0.1, or set RAFT_INSECURE=1"};
  return parsed;
}

// CAF cannot serialize a peer's message. So an inbox takes its encoding: type, head, the head's checksum, and tail.
using inbox_actor = caf::typed_actor<troupe::reacts_to<std::uint16_t, std::string, std::uint32_t, std::string>>;

// Each host publishes one inbox.
inbox_actor::behavior_type inbox(troupe::peer_id id, const troupe::peer_handle& peer) {
  return {[id, peer](std::uint16_t type, const std::string& head, std::uint32_t checksum, std::string& tail) {
    const auto message = troupe::crc32c(head) == checksum
        ? troupe::decode(troupe::message_type{type}, troupe::group_id{}, head, troupe::shared_bytes{std::move(tail)})
        : std::nullopt;
    if (!message || about(*message).to != id)
      return spdlog::warn("dropped a message that is damaged, or for another peer; give all hosts the same addresses");
    std::visit([&](const auto& each) { caf::anon_send(peer, each); }, *message);
  }};
}

// Stands for one remote peer. Without a connection it drops the message, and connects. Raft sends again.
class relay : public troupe::raft_actor::base {
public:
  relay(caf::actor_config& config, endpoint to) : troupe::raft_actor::base{config}, to_{std::move(to)} {}

  behavior_type make_behavior() override {
    set_down_handler([this](const caf::down_msg&) {
      spdlog::info("disconnected from {}:{}", to_.host, to_.port);
      inbox_ = nullptr;
    });
    return [this]<class... Messages>(std::type_identity<std::variant<Messages...>>) -> behavior_type {
      return {[this](const Messages& each) { pass_on(troupe::encode(each)); }...};
    }(std::type_identity<troupe::peer_message>{});
  }

private:
  void pass_on(const troupe::encoded_message& message) {
    if (!inbox_)
      return connect();
    std::string tail;
    for (const auto& part : message.tail)
      tail += part.view();
    caf::anon_send(inbox_, std::to_underlying(message.type), message.head, troupe::crc32c(message.head),
                   std::move(tail));
  }

  // This is `remote_actor` without blocking.
  void connect() {
    if (std::exchange(is_connecting_, true))
      return;
    request(system().middleman().actor_handle(), caf::infinite, caf::connect_atom_v, to_.host, to_.port)
        .then(
            [this](const caf::node_id&, const caf::strong_actor_ptr& found, const std::set<std::string>&) {
              is_connecting_ = false;
              if (!found)
                return;
              monitor(inbox_ = caf::actor_cast<inbox_actor>(found));
              spdlog::info("connected to {}:{}", to_.host, to_.port);
            },
            [this](const caf::error&) { is_connecting_ = false; });
  }

  endpoint to_;
  inbox_actor inbox_;
  bool is_connecting_ = false;
};

troupe::peer_handle start_peer(caf::actor_system& system, const std::vector<std::string>& words,
                               troupe::service_actor service) {
  std::map<troupe::peer_id, endpoint> addresses;
  std::vector<troupe::peer_id> ids;
  for (std::size_t i = 2; i < words.size(); ++i)
    addresses[ids.emplace_back(i - 1)] = parse_address(words[i]);
  const troupe::peer_id id(words.empty() ? 0 : std::atoi(words[0].c_str()));
  if (!addresses.contains(id))
    throw std::invalid_argument{"usage: over_middleman ID DIR ADDRESS-OF-1 [ADDRESS-OF-2 ...]"};

  troupe::peer_parts parts;
  parts.self = id;
  parts.members = troupe::configuration::of(ids);
  parts.store = troupe::open_durable_log(words[1], {.node = id, .members = ids});
  parts.service = std::move(service);
  for (const auto& [other, where] : addresses)
    if (other != id)
      parts.others[other] = system.spawn<relay>(where);
  const auto peer = troupe::make(system, std::move(parts));

  const auto& [host, port] = addresses[id];
  if (const auto open = system.middleman().publish(system.spawn(inbox, id, peer), port, host.c_str(), true); !open)
    throw std::runtime_error{"cannot listen at this peer's address: " + troupe::compat::render(system, open.error())};
  caf::anon_send(peer, troupe::begin{});
  return peer;
}

int main(int argc, char** argv) {
  troupe::log_to(spdlog::default_logger());
  troupe::node_system<caf::io::middleman> system;
  const caf::scoped_actor service{system};
  try {
    const auto peer = start_peer(system, {argv + 1, argv + argc}, caf::actor_cast<troupe::service_actor>(service));
    for (long sum = 0;;)
      service->receive(
          [&](const troupe::applied_command& m) {
            sum += std::stol(std::string{m.command.view()});
            spdlog::info("applied index={} sum={}", m.index.value(), sum);
            if (m.index.value() % 5 == 0)
              service->send(peer, troupe::take_snapshot{m.index, troupe::shared_bytes{std::to_string(sum)}});
          },
          [&](const troupe::installed_snapshot& m) { sum = std::stol(std::string{m.state.view()}); },
          [](const troupe::start_reply& m) {
            if (m.is_leader)
              spdlog::info("started index={}", m.index.value());
          },
          caf::after(std::chrono::milliseconds{500}) >>
              [&] { service->send(peer, troupe::start{troupe::shared_bytes{argv[1]}}); });
  } catch (const std::exception& failure) {
    spdlog::error("{}", failure.what());
    std::quick_exit(1); // The actor system's destructor would wait for the peer.
  }
}
