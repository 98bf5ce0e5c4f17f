#include "actors/node_snapshots.hpp"

#include "actors/answering.hpp"
#include "actors/loop/calling_thread.hpp"
#include "messages/snapshot_content.hpp"
#include "messages/wire.hpp"
#include "persistence/node_backup.hpp"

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
    if (std::exchange(ended_.content.view, nullptr))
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
    return ended_.content;
  }

private:
  peer_actor peer_;
  blocking_caller self_;
  order_ended ended_;
};

} // namespace

log_index snapshot_now(const peer_actor& peer) {
  return snapshot_caller{peer}.order({}, false).what.at.index;
}

log_index back_up_now(const peer_actor& peer, file_system& files, const std::string& data_directory,
                      const std::string& path) {
  require_new_backup_path(files, path);
  snapshot_caller caller{peer};
  const auto& borrowed = caller.order(caller.read_index(), true);
  snapshot_content content{borrowed.head, borrowed.view};
  write_node_backup(files, path, borrowed.what, content,
                    borrowed.keeps_margin && files.share_volume(data_directory, directory_of(path)));
  return borrowed.what.at.index;
}

} // namespace troupe
