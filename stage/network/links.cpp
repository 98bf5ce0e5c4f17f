#include "stage/network/links.hpp"

#include <chrono>
#include <utility>

namespace troupe {

namespace {

/// A call that is not answered is made again.
constexpr auto dials_every = std::chrono::milliseconds{100};

} // namespace

void stage_links::began(peer_id id) {
  refuse_.erase(id);
  std::erase_if(views_, [&](const auto& each) { return each.first.first == id; });
}

void stage_links::carried(peer_id from, peer_id to) {
  if (around_.boot_of(from) == 0)
    return; // On its way when its sender died.
  open_inward(to, from);
}

void stage_links::killed(peer_id id) {
  refuse_.insert(id);
  for (const auto& [pair, known] : std::map{views_})
    if (pair.second == id)
      close(pair.first, id, known.boot);
}

void stage_links::reset(peer_id id) {
  for (const auto& [pair, known] : std::map{views_})
    if (pair.first == id || pair.second == id)
      close(pair.first, pair.second, known.boot);
}

void stage_links::close(peer_id observer, peer_id remote, std::uint64_t boot) {
  around_.network.pass(remote, observer, [this, observer, remote, boot] {
    if (auto& known = of(observer, remote); known.boot == boot && std::exchange(known.inward, false))
      around_.tell(observer, {remote, link_sight::inward_closed});
  });
  around_.network.pass(remote, observer, [this, observer, remote, boot] {
    if (auto& known = of(observer, remote); known.boot == boot && std::exchange(known.outward, false)) {
      around_.tell(observer, {remote, link_sight::outward_closed});
      dial(observer, remote);
    }
  });
}

void stage_links::open_inward(peer_id observer, peer_id remote) {
  auto& known = of(observer, remote);
  if (const auto boot = around_.boot_of(remote); !known.inward || known.boot != boot) {
    known.outward = known.outward && known.boot == boot;
    known.boot = boot;
    known.inward = true;
    around_.tell(observer, {remote, link_sight::inward_open, boot});
  }
  if (!known.outward && around_.runtime.now() >= known.dials_again)
    dial(observer, remote);
}

void stage_links::open_outward(peer_id observer, peer_id remote, std::uint64_t boot, instant dialed_at) {
  auto& known = of(observer, remote);
  if (boot < known.boot || (known.outward && known.boot == boot))
    return;
  known.inward = known.inward && known.boot == boot;
  known.boot = boot;
  known.outward = true;
  around_.tell(observer, {remote, link_sight::outward_open, boot, around_.runtime.now() - dialed_at});
}

void stage_links::dial(peer_id observer, peer_id remote) {
  if (around_.boot_of(observer) == 0)
    return;
  of(observer, remote).dials_again = around_.runtime.now() + dials_every;
  around_.network.pass(observer, remote, [this, observer, remote, at = around_.runtime.now()] {
    const auto boot = around_.boot_of(remote);
    if (boot == 0 && refuse_.contains(remote))
      return around_.network.pass(remote, observer, [this, observer, remote] {
        if (!of(observer, remote).outward)
          around_.tell(observer, {remote, link_sight::refused});
      });
    const auto& believes = around_.network.believes;
    if (boot == 0 || around_.stands_still(remote) || (believes && !believes(observer, remote)))
      return;
    open_inward(remote, observer);
    around_.network.pass(remote, observer,
                         [this, observer, remote, boot, at] { open_outward(observer, remote, boot, at); });
  });
}

} // namespace troupe
