#include "actors/replicator/replicator.hpp"

#include "actors/message_log.hpp"
#include "actors/replicator/progress.hpp"

namespace troupe {

namespace {

template <class Base>
class replicator_impl : public Base {
public:
  replicator_impl(caf::actor_config& config, replicator_parts parts)
      : Base{config}, core_{parts.about, parts.incarnation, parts.probe_from, parts.options, parts.repair},
        leader_{std::move(parts.leader)}, follower_{std::move(parts.follower)} {}

  typename Base::behavior_type make_behavior() override {
    return {
        [this](const leader_news& m) { step(m); },
        [this](const append_reply& m) { step(m); },
        [this](const entries_fetched& m) { step(m); },
        [this](const snapshot_reply& m) { step(m); },
        [this](const lost_request& m) { step(m); },
        [this](const piece_fetched& m) { step(m); },
        [this](const beat_due&) {
          is_beat_armed_ = false;
          let_time_pass();
        },
        [this](const notice_due&) {
          armed_for_.pop_back();
          let_time_pass();
        },
    };
  }

  void on_exit() override {
    leader_ = nullptr;
    follower_ = nullptr;
  }

private:
  template <class Event>
  void step(const Event& event) {
    progress_output out;
    core_.handle(event, now(), out);
    carry_out(out);
  }

  void let_time_pass() {
    progress_output out;
    core_.tick(now(), out);
    carry_out(out);
  }

  void carry_out(progress_output& out) {
    for (auto& request : out.send)
      say(std::move(request));
    for (auto& piece : out.send_pieces)
      say(std::move(piece));
    if (out.heard)
      this->send(leader_, *out.heard);
    if (out.fetch)
      this->send(leader_, *out.fetch);
    if (out.fetch_piece)
      this->send(leader_, *out.fetch_piece);
    arm_timers();
  }

  template <class Request>
  void say(Request request) {
    log_said(request);
    this->send(follower_, std::move(request));
  }

  void arm_timers() {
    if (!is_beat_armed_) {
      is_beat_armed_ = true;
      this->delayed_send(this, std::max(core_.next_beat() - now(), duration::zero()), beat_due{});
    }
    for (const auto& due : {core_.batch_due(), core_.notice_due()})
      if (due && (armed_for_.empty() || *due < armed_for_.back())) {
        armed_for_.push_back(*due);
        this->delayed_send(this, std::max(*due - now(), duration::zero()), notice_due{});
      }
  }

  [[nodiscard]] instant now() { return this->clock().now(); }

  progress core_;
  peer_actor leader_;
  raft_actor follower_;
  bool is_beat_armed_ = false;
  std::vector<instant> armed_for_; ///< Each `notice_due` that is under way, the soonest last.
};

} // namespace

replicator_actor spawn_replicator(caf::actor_system& system, placement where, replicator_parts parts) {
  return spawn_at<replicator_impl, replicator_actor>(system, where, std::move(parts));
}

} // namespace troupe
