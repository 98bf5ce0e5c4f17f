/// \file
/// A store whose snapshots are finished when the test says so, and as it says.
#pragma once

#include "troupe/storage.hpp"

#include <exception>
#include <memory>
#include <mutex>
#include <optional>
#include <utility>

namespace troupe::embedding {

/// Snapshots that wait to be finished.
class unfinished_snapshots {
public:
  void join(std::unique_ptr<snapshot_sink> sink, snapshot_sink::finished done) {
    const std::lock_guard guard{lock_};
    waiting_ = {std::move(sink), std::move(done)};
  }

  [[nodiscard]] bool is_waiting() {
    const std::lock_guard guard{lock_};
    return waiting_.first != nullptr;
  }

  /// Makes the one that waits durable; or says that it failed.
  void end(const std::exception_ptr& failure = nullptr) {
    auto [sink, done] = take();
    if (!failure)
      sink->finish();
    done(failure);
  }

private:
  using request = std::pair<std::unique_ptr<snapshot_sink>, snapshot_sink::finished>;
  [[nodiscard]] request take() {
    const std::lock_guard guard{lock_};
    return std::exchange(waiting_, {});
  }

  std::mutex lock_;
  request waiting_;
};

/// Everything but that is another store's.
class later_store final : public storage {
public:
  later_store(std::shared_ptr<storage> store, std::shared_ptr<unfinished_snapshots> unfinished)
      : store_{std::move(store)}, unfinished_{std::move(unfinished)} {}

  recovered_group recover(group_id group, std::size_t tail_bytes) override {
    return store_->recover(group, tail_bytes);
  }
  void submit(std::vector<log_write> writes, std::function<void()> done) override {
    store_->submit(std::move(writes), std::move(done));
  }
  read_plan plan_read(const log_range& range) override { return store_->plan_read(range); }
  std::optional<chore> next_chore() override { return store_->next_chore(); }
  void chore_done() override { store_->chore_done(); }
  bool keeps_snapshots() const override { return true; }
  snapshot_write_plan plan_snapshot(group_id group, const snapshot_mark& at) override {
    return [plan = store_->plan_snapshot(group, at), unfinished = unfinished_] {
      return std::make_unique<sink>(plan(), unfinished);
    };
  }
  snapshot_read_plan plan_snapshot_read(group_id group, log_index index) override {
    return store_->plan_snapshot_read(group, index);
  }

private:
  class sink final : public snapshot_sink {
  public:
    sink(std::unique_ptr<snapshot_sink> inner, std::shared_ptr<unfinished_snapshots> unfinished)
        : inner_{std::move(inner)}, unfinished_{std::move(unfinished)} {}
    void append(std::string_view bytes) override { inner_->append(bytes); }
    void finish_later(finished done) override { unfinished_->join(std::move(inner_), std::move(done)); }

  private:
    std::unique_ptr<snapshot_sink> inner_;
    std::shared_ptr<unfinished_snapshots> unfinished_;
  };

  std::shared_ptr<storage> store_;
  std::shared_ptr<unfinished_snapshots> unfinished_;
};

} // namespace troupe::embedding
