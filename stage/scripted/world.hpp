/// \file
/// What the clusters of a `scripted_world` share: the runtime, the network between them, and the report of a failure.
#pragma once

#include "stage/engine/log_listener.hpp"
#include "stage/scripted/remote_services.hpp"

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>

namespace troupe {

/// It keeps each cluster until its own end, because timers and messages of an ended cluster may be under way.
class scripted_stage {
public:
  /// Throws `std::logic_error` if another simulation exists.
  explicit scripted_stage(std::uint64_t seed);
  ~scripted_stage();
  scripted_stage(const scripted_stage&) = delete;
  scripted_stage& operator=(const scripted_stage&) = delete;

  /// Adds a cluster, of which no peer runs yet.
  template <class Hosts>
  Hosts& add(scripted_hosts::factory make, const scripted_options& options) {
    auto made = std::make_shared<Hosts>(std::move(make), options, runtime_, clusters_.size());
    clusters_.push_back(made);
    return *made;
  }

  /// Calls `act`, and handles all messages that wait. Turns a checker's verdict into a `cluster_failure`.
  /// `caller` is the cluster on which the test has made the call, or null.
  void run(const std::function<void()>& act, scripted_hosts* caller);
  /// These two are the calls of `scripted_world`.
  void advance(duration span, scripted_hosts* caller);
  [[nodiscard]] bool run_until(const std::function<bool()>& holds, duration limit, scripted_hosts* caller);
  [[nodiscard]] duration elapsed() const { return runtime_->now() - runtime_->started_at(); }
  [[nodiscard]] std::string report() const;

  [[nodiscard]] std::uint64_t seed() const { return seed_; }
  [[nodiscard]] stage_runtime& runtime() { return *runtime_; }
  [[nodiscard]] remote_services& services() { return services_; }

private:
  [[nodiscard]] scripted_hosts* find_failed_cluster(scripted_hosts* caller) const;
  void note_log_line(std::string_view line);

  std::uint64_t seed_;
  std::shared_ptr<stage_runtime> runtime_;
  remote_services::cluster_list clusters_;
  remote_services services_{*runtime_, clusters_};
  log_listener listener_{[this](std::string_view line) { note_log_line(line); }};
  bool has_failed_ = false;
  scripted_hosts* failed_cluster_ = nullptr;
};

/// Throws `std::invalid_argument` unless the test's argument is right.
void require_argument(bool holds, const std::string& otherwise);

} // namespace troupe
