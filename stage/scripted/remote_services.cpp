#include "stage/scripted/remote_services.hpp"

#include "messages/text.hpp"

#include <algorithm>

namespace troupe {

namespace {

/// Stands for an actor of another process.
class network_proxy : public seam::mail_slot {
public:
  network_proxy(caf::actor_config& config, std::function<void(caf::mailbox_element&)> carry)
      : mail_slot{config}, carry_{std::move(carry)} {}

private:
  void take(caf::mailbox_element& element) override { carry_(element); }

  std::function<void(caf::mailbox_element&)> carry_;
};

} // namespace

scripted_hosts* remote_services::find(const std::string& cluster) const {
  const auto found = std::ranges::find_if(
      clusters_, [&](const auto& each) { return each->options().name == cluster && !each->is_closed(); });
  return found != clusters_.end() ? found->get() : nullptr;
}

caf::actor remote_services::handle_of(const std::string& cluster, peer_id id) {
  auto& handle = handles_[{cluster, id}];
  if (!handle)
    handle = make_proxy([this, cluster, id] {
      const auto* hosts = find(cluster);
      const auto name = "peer " + text(id) + " of a cluster \"" + cluster + '"';
      if (hosts == nullptr || id > hosts->ids().back())
        return receiver{{}, nullptr, "the world has no " + name};
      const auto service = caf::actor_cast<caf::strong_actor_ptr>(hosts->service_of(id));
      return receiver{{id, hosts->place()}, service, service ? "" : name + " runs no service"};
    });
  return caf::actor_cast<caf::actor>(handle);
}

caf::strong_actor_ptr remote_services::make_proxy(locator locate) {
  auto& system = runtime_.system();
  caf::actor_config config;
  return caf::make_actor<network_proxy, caf::strong_actor_ptr>(
      system.next_actor_id(), system.node(), &system, config,
      [this, locate = std::move(locate)](caf::mailbox_element& element) { carry(element, locate); });
}

caf::strong_actor_ptr remote_services::proxy_of(const receiver& sender) {
  if (!sender.actor)
    return nullptr;
  auto& proxy = proxies_of_senders_[sender.actor->id()];
  if (!proxy)
    proxy = make_proxy([sender] { return sender; });
  return proxy;
}

void remote_services::carry(caf::mailbox_element& element, const locator& locate) {
  const auto from = runtime_.origin_of(element.sender);
  if (!from || is_cut_off(*from))
    return;
  const auto arrival = draw_arrival(*from, locate().process);
  if (!arrival)
    return;
  runtime_.at(*arrival,
              [this, locate, back = proxy_of({*from, element.sender}), id = element.mid,
               content = seam::take_content(element)]() mutable {
                const auto [process, actor, why_missing] = locate();
                if (is_cut_off(process))
                  return;
                if (actor)
                  actor->get()->enqueue(seam::make_element(back, id, std::move(content)), nullptr);
                else if (back && id.is_request())
                  back->get()->enqueue(seam::make_element(nullptr, id.response_id(),
                                                          caf::make_message(caf::make_error(
                                                              caf::sec::request_receiver_down, why_missing))),
                                       nullptr);
              });
}

// A message has the loss and delay of the cluster that receives it. One for a client has those of its sender's.
std::optional<instant> remote_services::draw_arrival(process_id from, process_id to) {
  const auto decisive = to.peer != nobody ? to : from;
  if (decisive.peer == nobody)
    return runtime_.now() + way_quality{}.most_delay;
  auto& way = clusters_[decisive.cluster]->clients();
  const auto delay = way.draw_delay();
  if (!delay)
    return std::nullopt;
  if (!way.quality.in_order)
    return runtime_.now() + *delay;
  auto& last = last_arrivals_[{from, to}];
  return last = std::max(last, runtime_.now() + *delay);
}

bool remote_services::is_cut_off(process_id one) const {
  return one.peer != nobody && !clusters_[one.cluster]->connected(clusters_[one.cluster]->server_of(one.peer));
}

} // namespace troupe
