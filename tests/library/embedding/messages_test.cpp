// What peers say to each other, as seen by who carries it: in the log, and when it is lost.
#include "tests/library/embedding/trio.hpp"
#include "troupe/logging.hpp"

#include <spdlog/sinks/ringbuffer_sink.h>
#include <spdlog/spdlog.h>

#include <algorithm>
#include <atomic>
#include <memory>
#include <set>

using namespace troupe;
using namespace troupe::embedding;

namespace {

/// Keeps what the library logs, of every level.
struct kept_log {
  std::shared_ptr<spdlog::sinks::ringbuffer_sink_mt> lines =
      std::make_shared<spdlog::sinks::ringbuffer_sink_mt>(100'000);
  ~kept_log() { be_quiet(); }

  void begin() const {
    auto logger = std::make_shared<spdlog::logger>("kept", lines);
    logger->set_level(spdlog::level::trace);
    logger->set_pattern("%l %v");
    log_to(std::move(logger));
  }
};

/// What the lines that have `event` in them say behind `key`.
std::set<std::string> told(const std::vector<std::string>& lines, const std::string& event, const std::string& key) {
  std::set<std::string> found;
  for (const auto& line : lines)
    if (line.find(event) != line.npos)
      found.insert(line.substr(line.find(key)));
  return found;
}

/// A link to a follower that loses the first request with each new entry, and says so. Counts how often the very next
/// request brings the entry again.
struct losses {
  std::atomic<int> lost{0};
  std::atomic<int> sent_again_at_once{0};
};

class lossy_link final : public raft_actor::base {
public:
  lossy_link(caf::actor_config& config, peer_handle leader, peer_handle follower, std::shared_ptr<losses> count)
      : raft_actor::base{config}, leader_{std::move(leader)}, follower_{std::move(follower)}, count_{std::move(count)} {
  }

  behavior_type make_behavior() override {
    return {
        [this](const request_vote& m) { send(follower_, m); },
        [this](const vote_reply& m) { send(follower_, m); },
        [this](const append_entries& m) { carry(m); },
        [this](const append_reply& m) { send(follower_, m); },
        [this](const install_snapshot& m) { send(follower_, m); },
        [this](const snapshot_reply& m) { send(follower_, m); },
        [this](const timeout_now& m) { send(follower_, m); },
        [this](const forward& m) { send(follower_, m); },
        [this](const forward_reply& m) { send(follower_, m); },
    };
  }

  void on_exit() override {
    leader_ = nullptr;
    follower_ = nullptr;
  }

private:
  void carry(const append_entries& m) {
    const auto last = m.batches.empty() ? log_index{} : m.batches.back().last();
    if (last > newest_) {
      newest_ = last;
      lost_ = m.number;
      ++count_->lost;
      return report_lost(leader_, m);
    }
    count_->sent_again_at_once += m.number == lost_ + 1 && last == newest_;
    send(follower_, m);
  }

  peer_handle leader_;
  peer_handle follower_;
  std::shared_ptr<losses> count_;
  log_index newest_;
  std::uint64_t lost_ = 0;
};

} // namespace

TEST_CASE(
    "the log tells of each message between peers when it is said and when it is heard, and of each batch written") {
  const kept_log log;
  trio world;
  log.begin();
  world.make_all();
  world.begin_all();
  const auto leader = world.await_leader();
  const auto reply = world.start(world.peers[leader], "one");
  REQUIRE(reply.is_leader);
  (void)world.hear(3);
  const auto lines = log.lines->last_formatted();
  const auto said = told(lines, "event=said", "message=");
  const auto heard = told(lines, "event=heard", "message=");
  CHECK(heard.size() > 4); // Votes, entries, and the answers to them.
  CHECK(std::includes(said.begin(), said.end(), heard.begin(), heard.end()));
  CHECK(told(lines, "event=batch", "first=").size() == 1);
  CHECK(std::count_if(lines.begin(), lines.end(),
                      [](const std::string& line) {
                        return line.starts_with("debug") && line.find("event=batch first=1 last=1") != line.npos;
                      })
        == 3);
}

TEST_CASE("a leader that is told that a request was lost sends again at once") {
  trio world;
  world.make_all();
  world.begin_all();
  const auto leader = world.await_leader();
  const auto count = std::make_shared<losses>();
  std::vector<raft_actor> links;
  std::map<peer_id, raft_actor> others;
  for (const auto id : world.ids)
    if (id != leader)
      others[id] = links.emplace_back(world.system.spawn<lossy_link>(world.peers[leader], world.peers[id], count));
  caf::anon_send(world.peers[leader], begin{others});
  constexpr int commands = 20;
  for (int i = 0; i < commands; ++i) {
    REQUIRE(world.start(world.peers[leader], std::to_string(i)).is_leader);
    (void)world.hear(3); // Each is lost on the way to both, once.
  }
  CHECK(count->lost >= 2 * commands);
  CHECK(count->sent_again_at_once >= commands); // As a rule all: a heartbeat may come between.
  for (const auto& link : links)
    caf::anon_send_exit(link, caf::exit_reason::user_shutdown);
}
