/// \file
/// Judges what becomes of the elements of lists: each reaches one client, or stays (D5, D6).
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>

namespace troupe::served {

/// Each element has a name of its own. Functions that return a string return the violation, or nothing.
class queue_checker {
public:
  /// Returns the element for a push that begins.
  [[nodiscard]] std::string begin_push();
  void acknowledged(const std::string& element) { elements_.at(element).is_acknowledged = true; }
  [[nodiscard]] std::string refused(const std::string& element);

  /// A client has popped the element, or has found it left over at the end.
  [[nodiscard]] std::string received(const std::string& element);
  /// A store has put the element into an answer. Other words are ignored.
  void answered(const std::string& word);
  /// The list has been evicted, perhaps with this element.
  void evicted(const std::string& element);

  /// Returns the violation if no element is under way any more. Clients have missed the replies to pops of up to
  /// `unknown` elements: so many may have ended in an answer.
  [[nodiscard]] std::string missing(std::size_t unknown) const;

private:
  struct fate {
    bool is_acknowledged = false;
    bool is_answered = false;
    bool is_received = false;
    bool may_be_evicted = false;
  };

  std::map<std::string, fate> elements_; ///< All that were not refused.
  std::uint64_t pushed_ = 0;
};

} // namespace troupe::served
