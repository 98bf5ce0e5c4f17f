// An actor's turn ends behind the messages that have arrived, and later ones cannot put that off.
#include "actors/loop/loop_actor.hpp"

#include <doctest/doctest.h>

#include <future>

namespace troupe::end_of_turn_test {

namespace {

using recorder_actor = caf::typed_actor<reacts_to<int>>;

/// Keeps three numbers in its mailbox, and quits at the eighth.
class recorder final : public on_loop<recorder_actor::base> {
public:
  recorder(caf::actor_config& config, std::promise<std::string>* result) : on_loop{config}, result_{result} {}

private:
  behavior_type make_behavior() override {
    for (const int number : {1, 2, 3})
      send(this, number);
    request_end_of_turn();
    return {frequent([this](int number) {
      seen_ += std::to_string(number);
      send(this, number + 3);
      request_end_of_turn();
      if (number == 8)
        quit();
    })};
  }
  void end_turn() override { seen_ += '|'; }
  void on_end() override { result_->set_value(seen_); }

  std::promise<std::string>* result_;
  std::string seen_;
};

} // namespace

TEST_CASE("A turn ends once, behind the messages that have arrived, on a loop and on CAF's scheduler") {
  for (const bool is_on_loop : {true, false}) {
    std::promise<std::string> result;
    auto seen = result.get_future();
    caf::actor_system_config config;
    caf::actor_system system{config};
    const auto actor = is_on_loop ? spawn_on_loop<recorder>(system, &result) : system.spawn<recorder>(&result);
    CHECK(seen.get() == "|1234|5678");
  }
}

} // namespace troupe::end_of_turn_test
