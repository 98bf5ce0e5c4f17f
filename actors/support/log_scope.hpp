/// \file
/// Names the cluster whose code a thread runs, for the lines that it logs.
#pragma once

#include <memory>
#include <string>
#include <utility>

namespace troupe {

/// Pairs that end each line, such as `cluster=orders`. May be null.
using log_label = std::shared_ptr<const std::string>;

/// Sets the calling thread's label until the scope ends. An `on_loop` actor keeps the label that it was spawned under.
class log_scope {
public:
  /// `label` must outlive the scope.
  explicit log_scope(const log_label& label) : outer_{std::exchange(present(), &label)} {}
  explicit log_scope(log_label&&) = delete;
  log_scope(const log_scope&) = delete;
  log_scope& operator=(const log_scope&) = delete;
  ~log_scope() { present() = outer_; }

  [[nodiscard]] static log_label label() { return present() != nullptr ? *present() : nullptr; }

private:
  static const log_label*& present() {
    thread_local const log_label* label = nullptr;
    return label;
  }

  const log_label* outer_;
};

} // namespace troupe
