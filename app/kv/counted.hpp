/// \file
/// Parts of the store that it shares with the views taken of it: who owns them, and who may write to them.
#pragma once

#include <atomic>
#include <cstdint>
#include <utility>

namespace troupe::kv {

/// Which writes may change a thing in place: those of the generation that made it. A view of the store ends a
/// generation, so what the view shows is of an older one, and stays. One view a second would take 136 years to
/// use them up.
using generation = std::uint32_t;

/// What many may hold at once.
///
/// The count is the one thing here that several threads write: the store's own, and those that drop a view. It is
/// used as std::shared_ptr uses its own. An owner who adds one needs no order, because he holds one already. Who gives
/// one up releases what he did with the part; who gives up the last acquires all of that, and frees it.
struct counted {
  explicit counted(generation now) : made{now} {}
  counted(const counted& other) : made{other.made} {}
  counted& operator=(const counted&) = delete;

  std::atomic<std::uint32_t> owners{0};
  generation made;
};

/// One owner's hold on a `counted` thing. `release(T*)`, found by its argument, frees it with the last.
template <class T>
class held {
public:
  held() = default;
  explicit held(T* what) : what_{what} { take(); }
  held(const held& other) : what_{other.what_} { take(); }
  held(held&& other) noexcept : what_{std::exchange(other.what_, nullptr)} {}
  held& operator=(held other) noexcept {
    std::swap(what_, other.what_);
    return *this;
  }
  ~held() {
    if (what_ != nullptr && what_->owners.fetch_sub(1, std::memory_order_acq_rel) == 1)
      release(what_);
  }

  [[nodiscard]] T* get() const { return what_; }
  T* operator->() const { return what_; }
  T& operator*() const { return *what_; }
  explicit operator bool() const { return what_ != nullptr; }

private:
  void take() const {
    if (what_ != nullptr)
      what_->owners.fetch_add(1, std::memory_order_relaxed);
  }

  T* what_ = nullptr;
};

} // namespace troupe::kv
