#include "actors/node_snapshots.hpp"

#include "actors/answering.hpp"
#include "actors/loop/calling_thread.hpp"
#include "actors/peer/policies/backup_reader.hpp"
#include "actors/records/layout_file.hpp"
#include "messages/log_offsets.hpp"
#include "messages/snapshot_content.hpp"
#include "messages/wire.hpp"
#include "persistence/node_backup.hpp"

#include <algorithm>
#include <chrono>
#include <optional>
#include <stdexcept>
#include <utility>

namespace troupe {

namespace {

/// A plain thread's requests to a peer that may stop at any time.
class snapshot_caller {
public:
  explicit snapshot_caller(const peer_actor& peer) : peer_{peer}, self_{peer.home_system()} { self_->monitor(peer_); }

  ~snapshot_caller() {
    ended_.content.view = nullptr;
    if (has_borrowed_)
      self_->send(peer_, view_returned{});
    self_->demonitor(peer_.address()); // Otherwise the peer keeps this actor's memory until it ends.
  }

  [[nodiscard]] log_index read_index() {
    self_->send(peer_, ask_read_index{address_of(self_)});
    std::optional<log_index> index;
    std::optional<refusal> refused;
    while (!index && !refused)
      self_->receive([](const submission_accepted&) {}, [&](const submission_refused& m) { refused = m.why; },
                     [&](const caf::down_msg&) { refused = refusal::stopped; },
                     [&](const submission_answered& m) {
                       wire_reader in{m.answers->bytes};
                       static_cast<void>(in.take<std::uint64_t>()); // The term.
                       index = log_index{in.take<std::uint64_t>()};
                       if (!in.complete())
                         refused = refusal::not_ready;
                     });
    if (refused)
      throw std::runtime_error{"no backup was made: " + std::string{in_words(*refused)}};
    return *index;
  }

  /// A borrowed view is returned when this object ends.
  [[nodiscard]] const write_snapshot& order(log_index at_least, bool borrows_view) {
    self_->send(peer_, order_snapshot{address_of(self_), at_least, borrows_view});
    self_->receive([this](order_ended& m) { ended_ = std::move(m); },
                   [this](const caf::down_msg&) { ended_.trouble = "this node has stopped"; });
    if (!ended_.trouble.empty())
      throw std::runtime_error{ended_.trouble};
    has_borrowed_ = borrows_view;
    return ended_.content;
  }

  /// Sends `request` as `backup_reader`, and returns the first reply that `fits`. Others are for an earlier backup.
  template <class Reply>
  [[nodiscard]] Reply fetch(const auto& request, const auto& fits) {
    // The disk worker tries a read again for ever while its file is missing. A disk that is only slow needs less.
    constexpr auto longest_read = std::chrono::minutes{5};
    self_->send(peer_, request);
    std::optional<Reply> reply;
    const char* trouble = nullptr;
    while (trouble == nullptr && !(reply && fits(*reply)))
      self_->receive(
          [&](Reply& m) { reply = std::move(m); }, [&](const caf::down_msg&) { trouble = "this node has stopped"; },
          caf::after(longest_read) >> [&] { trouble = "this node cannot read its files; try another node"; });
    if (trouble != nullptr)
      throw std::runtime_error{trouble};
    return *std::move(reply);
  }

private:
  peer_actor peer_;
  blocking_caller self_;
  order_ended ended_;
  bool has_borrowed_ = false;
};

/// The content of a backup. It holds all that any node has acknowledged before its construction.
class borrowed_backup final : public chunk_source {
public:
  explicit borrowed_backup(const peer_actor& peer)
      : caller_{peer}, read_index_{caller_.read_index()}, borrowed_{caller_.order(read_index_, true)} {
    if (borrowed_.view)
      state_.emplace(borrowed_.head, borrowed_.view);
  }

  [[nodiscard]] backup_kind kind() const { return state_ ? backup_kind::node : backup_kind::durable_peer; }
  [[nodiscard]] const snapshot_mark& mark() const { return borrowed_.what; }
  [[nodiscard]] log_index last() const { return std::max(read_index_, mark().at.index); }
  [[nodiscard]] bool keeps_margin() const { return borrowed_.keeps_margin; }

  std::string next_chunk() override {
    if (state_)
      return state_->next_chunk();
    if (!std::exchange(has_begun_, true))
      return encode_peer_backup_head(last(), mark().size_bytes);
    if (offset_ < mark().size_bytes)
      return next_piece();
    return next_ <= last() ? next_entries() : std::string{};
  }

private:
  static constexpr std::size_t bytes_at_once = std::size_t{1} << 20;

  [[nodiscard]] std::string next_piece() {
    const auto index = mark().at.index;
    const auto piece =
        caller_.fetch<piece_fetched>(fetch_piece{backup_reader, {}, 0, index, offset_, bytes_at_once},
                                     [&](const piece_fetched& m) { return m.index == index && m.offset == offset_; });
    if (piece.bytes.empty())
      throw std::runtime_error{"this node's snapshot is damaged, or the leader's has replaced it; try another node"};
    offset_ += piece.bytes.size();
    return std::string{piece.bytes.view()};
  }

  [[nodiscard]] std::string next_entries() {
    const auto fetched = caller_.fetch<entries_fetched>(
        fetch_entries{backup_reader, {}, 0, next_, bytes_at_once},
        [&](const entries_fetched& m) { return m.batches.empty() || m.batches.front().first() == next_; });
    if (fetched.batches.empty())
      throw std::runtime_error{"the leader's snapshot has replaced this node's log; try again, or at another node"};
    std::string chunk;
    for (const auto& each : fetched.batches)
      if (next_ <= last()) { // Later entries may not be committed.
        put_backup_batch(chunk, each.slice(next_, std::min(each.last(), last())));
        next_ = each.last().next();
      }
    return chunk;
  }

  snapshot_caller caller_;
  log_index read_index_;
  const write_snapshot& borrowed_;
  std::optional<snapshot_content> state_; ///< A service has none. The members below follow the reading of its files.
  bool has_begun_ = false;
  std::uint64_t offset_ = 0;
  log_index next_ = mark().at.index.next();
};

std::string last_backup_path(const std::string& data_directory) {
  return data_directory + "/last-backup";
}

} // namespace

log_index snapshot_now(const peer_actor& peer) {
  return snapshot_caller{peer}.order({}, false).what.at.index;
}

log_index back_up_now(const peer_actor& peer, file_system& files, const std::string& data_directory,
                      const std::string& path) {
  require_new_backup_path(files, path);
  borrowed_backup backup{peer};
  write_node_backup(files, path, backup.mark(), backup,
                    backup.keeps_margin() && files.share_volume(data_directory, directory_of(path)), backup.kind());
  try {
    record_backup(files, data_directory);
  } catch (const io_error&) { // The backup is good, and may be all that is left of a failing disk.
  }
  return backup.last();
}

backup_stream open_backup(const peer_actor& peer) {
  const auto backup = std::make_shared<borrowed_backup>(peer);
  return {backup->last(), backup_file_bytes(backup->kind(), backup->mark(), backup)};
}

void record_backup(file_system& files, const std::string& data_directory) {
  std::string bytes;
  wire_writer{bytes}.put(static_cast<std::uint64_t>(system_time() / 1'000'000));
  write_record(files, last_backup_path(data_directory), bytes);
}

std::optional<std::int64_t> time_of_last_backup(file_system& files, const std::string& data_directory) {
  const auto path = last_backup_path(data_directory);
  const auto bytes = files.exists(path) ? read_record(files, path) : std::string{};
  wire_reader in{bytes};
  const auto seconds = static_cast<std::int64_t>(in.take<std::uint64_t>());
  return in.complete() ? std::optional{seconds} : std::nullopt;
}

} // namespace troupe
