/// \file
/// The client's side of `TROUPE BACKUP` for one store: an unsharded cluster, group 0, or a shard.
#pragma once

#include "app/cli/backup/rdb_checksum.hpp"
#include "troupe/resp_reply.hpp"

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

namespace troupe::backup {

/// Has one request under way at a time. Each may be repeated.
class store_copy {
public:
  using command = std::vector<std::string>;
  /// How often a copy begins anew because its leader has changed.
  static constexpr int most_beginnings = 5;

  /// What a reply means. The copy has failed from `refused` on.
  enum class step : std::uint8_t {
    begun,
    piece, ///< The reply's text continues the copy.
    whole,
    gone, ///< The pieces so far are void, and the copy begins anew.
    refused,
    gone_too_often,
    damaged,
  };

  /// `store` is a shard's number, ROOT, or empty without shards.
  explicit store_copy(std::string store) : store_{std::move(store)} {}

  /// Returns the next request.
  [[nodiscard]] command request() const {
    if (is_open())
      return {"TROUPE", "BACKUP", "READ", name_, std::to_string(pieces_ + 1)};
    return store_.empty() ? command{"TROUPE", "BACKUP", "BEGIN"} : command{"TROUPE", "BACKUP", "BEGIN", store_};
  }
  /// Returns the request that frees the leader's view.
  [[nodiscard]] command end_request() const { return {"TROUPE", "BACKUP", "END", name_}; }

  /// Receives the reply to `request`.
  [[nodiscard]] step receive(const resp_reply& reply) {
    if (!is_open())
      return begin(reply);
    if (reply.is_error("NOBACKUP")) {
      name_.clear();
      return beginnings_ < most_beginnings ? step::gone : step::gone_too_often;
    }
    if (reply.what != resp_reply::kind::bulk)
      return step::refused;
    if (reply.text.empty())
      return checksum_.matches() ? step::whole : step::damaged;
    ++pieces_;
    checksum_.add(reply.text);
    return step::piece;
  }

  /// Returns whether the leader has a view for this copy.
  [[nodiscard]] bool is_open() const { return !name_.empty(); }
  [[nodiscard]] std::uint64_t pieces() const { return pieces_; }
  [[nodiscard]] std::int64_t keys() const { return keys_; }
  /// Returns the last entry whose effect is in the copy.
  [[nodiscard]] std::int64_t index() const { return index_; }

private:
  step begin(const resp_reply& reply) {
    if (reply.what != resp_reply::kind::array || reply.elements.size() != 3 || reply.elements[0].text.empty())
      return step::refused;
    name_ = reply.elements[0].text;
    keys_ = reply.elements[1].number;
    index_ = reply.elements[2].number;
    pieces_ = 0;
    checksum_ = {};
    ++beginnings_;
    return step::begun;
  }

  std::string store_;
  std::string name_;
  std::int64_t keys_ = 0;
  std::int64_t index_ = 0;
  std::uint64_t pieces_ = 0;
  int beginnings_ = 0;
  rdb_checksum checksum_;
};

} // namespace troupe::backup
