/// \file
/// Node sessions in the log (thesis 6.3; docs/decisions/0021-node-sessions.md). A node numbers its clients' commands,
/// and may send them more than once. Every replica runs each number at most once, and in order.
#pragma once

#include "troupe/entry.hpp"
#include "troupe/uuid.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace troupe {

/// One start of one node.
struct session_id {
  uuid disk;
  std::uint64_t boot = 0;  ///< 0: the peer has no session.
  std::uint64_t start = 0; ///< The start id. It differs if a copy of the disk repeats a boot.
  friend auto operator<=>(const session_id&, const session_id&) = default; // NOLINT(modernize-use-nullptr)
};

/// The content of an entry of kind `session`. It numbers the `count` commands behind it, from `first` on.
struct session_header {
  session_id id;
  std::uint64_t first = 0;
  std::uint32_t count = 0;
  std::uint64_t ack = 0; ///< Every lower number is answered or given up.
  /// An earlier copy ended without a refusal, so it may have stopped a leader. Encoded as the top bit of `count`.
  bool is_resent = false;
};

[[nodiscard]] std::string encode(const session_header& header);
/// Returns nothing unless `content` is exactly one sound header.
[[nodiscard]] std::optional<session_header> decode_session_header(std::string_view content);

/// Returns a block of `header` and the encoded entries `commands`.
[[nodiscard]] entry_block with_header(const session_header& header, std::string_view commands);
/// Returns whether the block's first entry is of kind `session`.
[[nodiscard]] bool has_header(const entry_block& block);
/// Returns whether the block has a header that says so.
[[nodiscard]] bool is_resent(const entry_block& block);
/// Returns the block's size without its header, which does not count against `bounds::proposal_bytes`.
[[nodiscard]] std::size_t proposed_bytes(const entry_block& block);

/// Names a request in all its copies.
struct request_name {
  std::uint64_t sender = 0;
  std::uint64_t start = 0; ///< The sender's numbers begin anew with each.
  std::uint64_t number = 0;

  [[nodiscard]] static request_name of(const session_id& id, std::uint64_t number);
};

/// The content of an entry of kind `mark`: three u64. It marks that request, and its sender's earlier ones.
[[nodiscard]] std::string encode(const request_name& last);
[[nodiscard]] std::optional<request_name> decode_request_name(std::string_view content);

/// Decides which commands of the log run. It is replicated state: snapshots and the state hash cover it.
class session_table {
public:
  enum class verdict : std::uint8_t {
    unnumbered, ///< No header covers them. They run.
    next,       ///< They run.
    repeated,   ///< They have run before, or were given up.
    gap,        ///< An earlier command is missing, or the node has started again. They do not run.
  };

  /// The verdict on the next commands.
  struct stretch {
    verdict what = verdict::unnumbered;
    std::uint32_t count = ~std::uint32_t{}; ///< It holds for at most so many.
    std::uint64_t first = 0;                ///< The first one's number.
    session_id id = {};                     ///< Set only for `verdict::next`.
  };

  /// Applies a header of a leader of `term`.
  void open(const session_header& header, term_number term);
  /// Judges the next commands of the log, which are of `term`. A header ends with its count or its term.
  [[nodiscard]] stretch judge(term_number term) const;
  /// Records that the first `count` commands of `judged` were run or skipped.
  void pass(const stretch& judged, std::size_t count);

  /// Applies a mark of a leader of `term`. It replaces the sender's last one, whose requests have all been judged.
  void mark(const request_name& last, term_number term) { marks_[last.sender] = {last.start, last.number, term}; }
  /// Returns the term of the mark that covers the request, if one does.
  [[nodiscard]] std::optional<term_number> marked_in(const request_name& request) const;

  [[nodiscard]] bool empty() const { return rows_.empty() && marks_.empty(); }
  /// Returns the content of a snapshot's section 2.
  [[nodiscard]] std::string encode() const;
  [[nodiscard]] static std::optional<session_table> decode(std::string_view bytes);

  friend bool operator==(const session_table&, const session_table&) = default;

private:
  struct row {
    std::uint64_t boot = 0;
    std::uint64_t start = 0;
    std::uint64_t next = 0; ///< The only number that may run now.
    friend bool operator==(const row&, const row&) = default;
  };

  /// A new leader may hold only a part of a batch, and a snapshot may fall within one.
  struct open_header {
    uuid disk;
    term_number term;
    std::uint64_t number = 0; ///< Of the next command. 0: the header is of an earlier boot.
    std::uint32_t left = 0;
    friend bool operator==(const open_header&, const open_header&) = default;
  };

  struct last_intent {
    std::uint64_t start = 0;
    std::uint64_t number = 0;
    term_number term;
    friend bool operator==(const last_intent&, const last_intent&) = default;
  };

  std::map<std::uint64_t, last_intent> marks_; ///< By sender.
  std::map<uuid, row> rows_;                   ///< One for each disk that was ever a member.
  open_header open_;
};

} // namespace troupe
