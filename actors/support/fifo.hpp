/// \file
/// A queue for the state of a group, of which a host has thousands.
#pragma once

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <utility>
#include <vector>

namespace troupe {

/// As `std::deque`, but an empty one has allocated nothing, and a short one allocates only once.
/// Unlike there, adding an element may move all others. Removing the first one moves none.
template <class T>
class fifo {
public:
  using value_type = T;
  using iterator = std::vector<T>::iterator;
  using const_iterator = std::vector<T>::const_iterator;

  fifo() = default;
  explicit fifo(std::vector<T> all) : all_{std::move(all)} {}
  fifo(const fifo&) = default;
  fifo& operator=(const fifo&) = default;
  fifo(fifo&& other) noexcept : all_{std::exchange(other.all_, {})}, gone_{std::exchange(other.gone_, 0)} {}
  fifo& operator=(fifo&& other) noexcept {
    all_ = std::exchange(other.all_, {});
    gone_ = std::exchange(other.gone_, 0);
    return *this;
  }

  [[nodiscard]] bool empty() const { return all_.empty(); }
  [[nodiscard]] std::size_t size() const { return all_.size() - static_cast<std::size_t>(gone_); }
  [[nodiscard]] auto begin(this auto& self) { return self.all_.begin() + self.gone_; }
  [[nodiscard]] auto end(this auto& self) { return self.all_.end(); }
  [[nodiscard]] auto rbegin(this auto& self) { return std::reverse_iterator{self.end()}; }
  [[nodiscard]] auto rend(this auto& self) { return std::reverse_iterator{self.begin()}; }
  [[nodiscard]] auto& front(this auto& self) { return *self.begin(); }
  [[nodiscard]] auto& back(this auto& self) { return self.all_.back(); }

  /// `values` must not refer to an element.
  T& emplace_back(auto&&... values) {
    if (all_.size() == all_.capacity() && gone_ > 0 && static_cast<std::size_t>(gone_) >= size()) [[unlikely]]
      close_gap();
    return all_.emplace_back(std::forward<decltype(values)>(values)...);
  }
  void push_back(T value) { emplace_back(std::move(value)); }

  /// It is quick only behind a `pop_front`.
  void push_front(T value) {
    if (gone_ > 0)
      *(all_.begin() + --gone_) = std::move(value);
    else
      all_.insert(all_.begin(), std::move(value));
  }
  /// As for `std::vector`.
  void insert(iterator at, auto&&... what) { all_.insert(at, std::forward<decltype(what)>(what)...); }

  void pop_front() {
    if (size() == 1)
      return clear();
    static_cast<void>(T(std::move(front()))); // It lets go of all that it holds.
    ++gone_;
  }
  void pop_back() { size() == 1 ? clear() : all_.pop_back(); }

  /// Moves the shorter side.
  iterator erase(iterator first, iterator last) {
    const auto before = first - begin();
    if (first == last)
      return last;
    if (before > end() - last)
      return all_.erase(first, last);
    std::move_backward(begin(), first, last);
    for (auto count = last - first; count > 0; --count)
      pop_front();
    return begin() + before;
  }
  iterator erase(iterator at) { return erase(at, std::next(at)); }
  void erase_if(const auto& is_to_go) { erase(std::remove_if(begin(), end(), is_to_go), end()); }

  void clear() {
    gone_ = 0;
    all_.clear();
    if (all_.capacity() > kept_elements) [[unlikely]]
      all_ = std::vector<T>{};
  }

private:
  /// A burst leaves no more room behind than this.
  static constexpr std::size_t kept_elements = std::max<std::size_t>(2048 / sizeof(T), 2);

  void close_gap() {
    all_.erase(all_.begin(), all_.begin() + std::exchange(gone_, 0));
    if (all_.capacity() > std::max(4 * all_.size(), kept_elements))
      all_.shrink_to_fit();
  }

  std::vector<T> all_;
  std::ptrdiff_t gone_ = 0; ///< So many at its front have left. Some element is always behind them.
};

} // namespace troupe
