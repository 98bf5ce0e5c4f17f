/// \file
/// Judges what the subscribers of a channel receive (I33).
#pragma once

#include <cstddef>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace troupe::served {

/// Each subscriber receives a part of one order of messages, without gaps or repeats. That order has every
/// acknowledged message before all that were published later.
/// Functions that return a string return the violation, or nothing.
class channel_checker {
public:
  struct subscriber {
    std::size_t since = 0;   ///< So many messages had been published before its confirmation.
    std::size_t checked = 0; ///< So many acknowledged ones are looked at.
    std::string last = {};
    std::set<std::string> received = {};
  };

  /// Returns the message for a `PUBLISH` that begins.
  [[nodiscard]] std::string begin_publish();
  void acknowledged(const std::string& message) { acknowledged_.push_back(message); }
  [[nodiscard]] std::string refused(const std::string& message);

  /// Returns the record of a subscriber who has just got its confirmation.
  [[nodiscard]] subscriber subscribed() const { return {published_, acknowledged_.size()}; }
  [[nodiscard]] std::string received(subscriber& by, const std::string& message);

private:
  struct publication {
    std::size_t number = 0;
    std::size_t acknowledged_before = 0; ///< How many others were, when it began.
    bool is_received = false;
    std::string previous = {}; ///< Its neighbours in the order, once a subscriber has seen them.
    std::string next = {};
  };

  std::map<std::string, publication> messages_; ///< All that were not refused.
  std::vector<std::string> acknowledged_;
  std::size_t published_ = 0;
};

} // namespace troupe::served
