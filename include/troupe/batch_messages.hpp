/// \file
/// Many commands in one message, from a service to its peer and back. The handles are in actors.hpp.
/// docs/develop/batches.md has an example.
#pragma once

#include "troupe/detail/progress_mark.hpp"
#include "troupe/raft_messages.hpp"
#include "troupe/shared_bytes.hpp"
#include "troupe/types.hpp"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string_view>
#include <utility>
#include <vector>

namespace troupe {

/// One or more committed commands, in order: `for (const auto& [index, term, command] : batch)`.
///
/// Batches are cut differently at each replica, and at each restart. So a state must not depend on their sizes.
/// Indices have gaps, as those of `applied_command` do. Each step of a loop shows the peer that the service goes on.
class applied_commands {
public:
  struct entry {
    log_index index;
    term_number term;
    std::string_view command; ///< Valid while the batch, or a copy of it, exists. No NUL follows it.
  };

  class iterator {
  public:
    using value_type = entry;
    using reference = const entry&;
    using pointer = const entry*;
    using difference_type = std::ptrdiff_t;
    using iterator_category = std::forward_iterator_tag;

    iterator() = default;
    iterator(const applied_commands& batch, std::size_t at) : batch_{&batch}, at_{at} {}

    [[nodiscard]] reference operator*() const { return batch_->entries_[at_]; }
    [[nodiscard]] pointer operator->() const { return &**this; }
    iterator& operator++() {
      batch_->before_.note_finished(++at_);
      return *this;
    }
    iterator operator++(int) { // NOLINT(cert-dcl21-cpp): the concepts of ranges need a result that is not const.
      const auto before = *this;
      ++*this;
      return before;
    }
    friend bool operator==(const iterator&, const iterator&) = default;

  private:
    const applied_commands* batch_ = nullptr;
    std::size_t at_ = 0;
  };

  applied_commands() = default;
  /// For a test of a service. The commands' bytes must stay valid for as long as `owner` is held.
  applied_commands(peer_id peer, std::vector<entry> entries, std::shared_ptr<const void> owner)
      : peer_{peer}, entries_{std::move(entries)}, owner_{std::move(owner)} {}

  /// Returns whose service this is.
  [[nodiscard]] peer_id peer() const { return peer_; }

  [[nodiscard]] iterator begin() const { return {*this, 0}; }
  [[nodiscard]] iterator end() const { return {*this, size()}; }
  [[nodiscard]] std::size_t size() const { return entries_.size(); }
  [[nodiscard]] const entry& operator[](std::size_t at) const {
    before_.note_finished(at);
    return entries_[at];
  }
  [[nodiscard]] const entry& front() const { return entries_.front(); }
  [[nodiscard]] const entry& back() const { return entries_.back(); }

  /// Returns the command at `index`, as bytes that outlive the batch. Throws `std::out_of_range` if there is none.
  /// That copies nothing. But they hold the bytes of the whole batch, so copy what you keep for long.
  [[nodiscard]] shared_bytes share(log_index index) const {
    const auto found = std::ranges::lower_bound(entries_, index, {}, &entry::index);
    if (found == entries_.end() || found->index != index)
      throw std::out_of_range{"applied_commands::share: the batch has no command at that index"};
    return {owner_, found->command};
  }

  /// The applier calls this.
  void show_progress_in(std::shared_ptr<finished_index> finished) {
    before_ = {std::move(finished), front().index.before()};
  }

private:
  peer_id peer_;
  std::vector<entry> entries_;
  std::shared_ptr<const void> owner_;
  progress_mark before_;
};

/// Begins agreement on many commands, as a `start` for each would. The peer replies at once. See `starter_of`.
///
/// It accepts a prefix: the first refusal also refuses all later commands. The first command is judged as by `start`.
/// The commands are no transaction. After a change of leader, only the first few of them may commit.
struct start_all {
  /// One request takes at most so many commands, and so many bytes of them. The rest is `busy`.
  /// The first command may be larger.
  static constexpr std::size_t most_commands = 16384;
  static constexpr std::size_t most_bytes = std::size_t{4} << 20;

  std::vector<shared_bytes> commands;
};

/// The first `count` commands are in this leader's log, at consecutive indices. They are neither durable nor committed.
struct start_all_reply {
  log_index first; ///< The index of the first command. 0 if `count` is 0.
  term_number term;
  std::size_t count = 0;
  /// Why the next command was refused: see `start_reply::refused`. Nothing if no command is left.
  std::optional<refusal> refused = {};
};

} // namespace troupe
