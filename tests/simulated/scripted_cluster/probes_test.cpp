// Services that work long or hang, and what they notice of the probes that find out.
#include "actors/answering.hpp"
#include "actors/applier/applier.hpp"
#include "actors/seam/seam.hpp"
#include "tests/simulated/scripted_cluster/slow_services.hpp"

#include <doctest/doctest.h>

namespace troupe::probes_test {

namespace {

using namespace std::chrono_literals;

/// An applier with a service. The test plays its peer.
struct probed_service {
  probed_service() {
    parts.service = caf::actor_cast<service_actor>(service);
    applier = spawn_applier(runtime.system(), parts, {}, 1);
    for (const auto& each : {helper, service, peer, caf::actor_cast<caf::actor>(applier)})
      runtime.adopt(caf::actor_cast<caf::strong_actor_ptr>(each));
    runtime.settle();
  }
  ~probed_service() { runtime.strike(); }

  void send(auto message) {
    seam::send_as(peer, caf::actor_cast<caf::actor>(applier), std::move(message));
    runtime.settle();
  }

  /// The service has this message to handle, and gets no thread until `resume`.
  void keep_busy(auto message) {
    runtime.hold(caf::actor_cast<caf::strong_actor_ptr>(service));
    caf::anon_send(service, message);
  }
  void resume() { runtime.release(caf::actor_cast<caf::strong_actor_ptr>(service)); }

  void commit_no_op(std::uint64_t index) {
    send(apply_entries{{entry_batch::stamp(single_entry(entry_kind::no_op), term_number{1}, log_index{index}, 0)}, {}});
  }

  stage_runtime runtime{1};
  int timeouts = 0;
  int replies = 0;
  int answered_probes = 0;
  int barriers = 0;
  log_index applied_up_to;
  caf::actor helper = runtime.system().spawn([](caf::event_based_actor* self) -> caf::behavior {
    return {[self](caf::get_atom) {
      auto reply = self->make_response_promise();
      self->delayed_send(self, 1min, caf::ok_atom_v);
      self->become([reply](caf::ok_atom) { caf::response_promise{reply}.deliver(1); });
      return reply;
    }};
  });
  caf::actor service = runtime.system().spawn([this](caf::event_based_actor* self) -> caf::behavior {
    return {
        [](caf::tick_atom) {},
        [this, self](caf::get_atom m) { self->request(helper, caf::infinite, m).await([this](int) { ++replies; }); },
        caf::after(2s) >> [this] { ++timeouts; }};
  });
  caf::actor peer = runtime.system().spawn([this]() -> caf::behavior {
    return {[this](const applier_progress& m) { answered_probes += m.answers_probe ? 1 : 0; },
            [this](const applied& m) { applied_up_to = m.up_to; }, [this](const submission_answered&) { ++barriers; }};
  });
  peer_parts parts = [] {
    peer_parts made;
    made.where = placements::all_scheduled();
    made.on_fatal = [](const std::string& why) { FAIL_CHECK(why); };
    return made;
  }();
  applier_actor applier;
};

} // namespace

TEST_CASE("Peers see each hang of a service, and take no long work for one") {
  for (std::uint64_t seed = 1; seed <= 8; ++seed) {
    CAPTURE(seed);
    CHECK(play_slow_services(seed).value_or("") == "");
  }
}

TEST_CASE_FIXTURE(probed_service, "Probes do not restart the timeout of an idle service") {
  for (int i = 0; i < 21; ++i) {
    send(applier_probe{});
    runtime.run_for(500ms);
  }
  CHECK(answered_probes == 21);
  CHECK(timeouts == 5);
}

TEST_CASE_FIXTURE(probed_service, "A service that awaits a reply does not hang") {
  keep_busy(caf::get_atom_v);
  send(applier_probe{});
  runtime.run_for(10s);
  CHECK(answered_probes == 0);
  resume();
  runtime.run_for(200ms);
  CHECK(answered_probes == 1);
  send(applier_probe{});
  CHECK(answered_probes == 2);
  runtime.run_for(1min);
  CHECK(replies == 1);
  CHECK(answered_probes == 2);
}

TEST_CASE_FIXTURE(probed_service, "A busy service holds back the probe, but no barrier and no report of a no-op") {
  keep_busy(caf::tick_atom_v);
  send(applier_probe{});
  commit_no_op(1);
  send(answer_queries{log_index{1}, {address_of(peer)}, {}, 0, true});
  runtime.run_for(10s);
  CHECK(applied_up_to == log_index{1});
  CHECK(barriers == 1);
  CHECK(answered_probes == 0);
  resume();
  runtime.settle();
  CHECK(answered_probes == 1);
}

} // namespace troupe::probes_test
