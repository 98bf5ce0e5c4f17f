/// \file
/// A host of a replicated actor, and an actor system for its remote clients.
#pragma once

#include "tests/library/replicated/nodes.hpp"
#include "troupe/connect.hpp"

namespace troupe::library::connect_test {

/// Version 2 brings `double`.
struct shelf {
  using version = state_version<2>;
  using messages = tags<tag<"put", std::string>, tag<"get", caf::get_atom>, tag<"wait", int>,
                        tag<"watch", caf::put_atom>, tag<"echo", double, 2>>;
  using timers = tags<tag<"down", monitor_down>>;

  caf::expected<void> handle(const std::string& more) {
    if (more.empty())
      return compat::make_error(7, "shelf", "nothing to put");
    text += more;
    return {};
  }
  [[nodiscard]] std::string handle(caf::get_atom) const { return text; }
  int handle(int milliseconds) { return std::this_thread::sleep_for(milliseconds * 1ms), text += 'w', 0; }
  bool handle(caf::put_atom, handler_context<shelf>& with) { return !with.monitor(std::to_string(text.size()), 1h); }
  double handle(double number) { return text += 'e', number; }
  void handle(const monitor_down& m) { text += '<' + m.text + '>'; }
  friend auto inspect(auto& f, shelf& x) { return f(x.text); }

  std::string text;
};

using shelf_actor = replicated<shelf>::actor_type;

struct two_systems {
  void start(const std::function<void(node_config&)>& adjust = [](node_config&) {}) {
    auto config = config_of(0, free_addresses(1), disk);
    config.cluster = node_config{}.cluster;
    config.clients.listen = "127.0.0.1:0";
    adjust(config);
    addresses = {replica.emplace(host, config).serving_clients_at()};
  }
  template <class Reply>
  caf::expected<Reply> ask(const auto& to, const auto& request) {
    caf::expected<Reply> result{caf::make_error(caf::sec::invalid_argument)};
    self->request(to, patience, request)
        .receive([&](const Reply& reply) { result = reply; }, [&](const caf::error& why) { result = why; });
    return result;
  }
  std::string error_of(const auto& to, const auto& request, const auto& then) {
    caf::error failure;
    self->request(to, patience, request).receive(then, [&](const caf::error& why) { failure = why; });
    return failure ? (may_have_run(failure) ? "maybe: " : "not run: ") + compat::render(client, failure) : "";
  }

  /// Returns the error of one command, or an empty string. An hour's timeout shows that a refusal does not wait for it.
  std::string put(const std::vector<std::string>& at, connect_options options = {}, duration timeout = 1h) {
    options.timeout = timeout;
    return put(connect<shelf_actor>(client, at, options));
  }
  std::string put(const shelf_actor& handle) {
    return error_of(handle, std::string{"x"}, [] {});
  }
  [[nodiscard]] client_counts counts() const { return replica->state().clients.value_or(client_counts{}); }

  scratch_directory disk;
  node_system<> host;
  std::optional<replicated<shelf>> replica;
  node_system<> client;
  caf::scoped_actor self{client};
  std::vector<std::string> addresses;
};

} // namespace troupe::library::connect_test
