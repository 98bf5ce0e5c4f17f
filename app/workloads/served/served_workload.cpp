#include "app/workloads/served/served_workload.hpp"

#include "app/kv/command.hpp"
#include "app/protocol/slots.hpp"
#include "app/workloads/served/memory_story.hpp"
#include "app/workloads/served/redis_connections.hpp"
#include "app/workloads/served/store_with_twin.hpp"
#include "messages/features.hpp"
#include "stage/cluster/gate.hpp"

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

namespace troupe::served {

namespace {

/// A client that waits for so many replies sends no more.
constexpr std::size_t most_open_calls = 40;

class served_workload final : public client_gate {
public:
  explicit served_workload(std::optional<client_kind> only) : only_{only} {}

  // A command of level 2 raises the level. So some runs that begin at level 1 have none.
  void attach(const client_surroundings& around, dice chance) override {
    around_ = &around;
    chance_ = chance;
    cluster_ = std::make_unique<redis_connections>(around, chance_);
    draw_limit(chance.fork());
    const bool uses_level_2 =
        only_ || has_feature(around.knobs.wanted_level, feature::level_entries) || chance_.chance(50);
    const auto has = [&](client_kind kind) { return only_ ? kind == only_ : chance_.chance(50); };
    kinds_.push_back(make_journal_clients(*cluster_, chance_, uses_level_2));
    if (has(client_kind::data))
      kinds_.push_back(make_data_clients(*cluster_, chance_, around.knobs.read_percent, around.knobs.wanted_level));
    if (has(client_kind::queues))
      kinds_.push_back(make_queue_clients(*cluster_, chance_));
    if (uses_level_2 && has(client_kind::channels))
      kinds_.push_back(make_channel_clients(*cluster_, chance_, around.knobs.wanted_level));
    if (uses_level_2 && has(client_kind::scripts)) {
      kinds_.push_back(make_script_clients(*cluster_, chance_));
      has_twins_ = !cluster_->is_sharded();
    }
    if ((!cluster_->is_sharded() || has_feature(around.knobs.wanted_level, feature::shard_reports))
        && has(client_kind::caches))
      kinds_.push_back(make_cache_clients(*cluster_, chance_, uses_level_2));
    if (only_ ? only_ == client_kind::limits
              : has_feature(around.knobs.wanted_level, feature::whole_transactions) && chance.fork().chance(30))
      kinds_.push_back(make_limit_clients(*cluster_, chance_));
    around.ledger.before_applied = [this](state_machine& machine, const command& entry, const memory_account* account) {
      for (const auto& each : kinds_)
        each->applying(entry);
      if (memory_seen_)
        memory_seen_->begin_entry(machine, entry, account);
    };
  }

  void detach() override {
    around_->ledger.before_applied = nullptr;
    kinds_.clear();
    cluster_.reset();
  }

  std::shared_ptr<state_machine> machine_at(peer_id node) override {
    const auto& store = cluster_->nodes().make_stores(node, cluster_->is_sharded()).root();
    return has_twins_ ? with_twin(store, [this](const std::string& what) { cluster_->fail(what); }) : store;
  }

  sharding::setup shards_at(peer_id node, sharding::setup drawn) override {
    drawn.options.shards = shard_count;
    drawn.factory = cluster_->nodes().stores_of(node).shards();
    return drawn;
  }

  void open(peer_id node) override { cluster_->open(node); }
  void close(peer_id node) override { cluster_->close(node); }

  void ask(unsigned client, peer_id node, std::uint64_t count) override {
    auto& line = lines_[{client, node}];
    if (!cluster_->is_open(line))
      line = cluster_->connect(node);
    if (line != 0 && around_->runtime.now() >= probes_at_[node]) {
      probes_at_[node] = around_->runtime.now() + std::chrono::milliseconds{400};
      cluster_->probe(node);
    }
    if (line == 0 || cluster_->open_calls(line) >= most_open_calls)
      return;
    for (; count > 0; --count) {
      if (chance_.chance(5))
        chat(line);
      kinds_[chance_.below(kinds_.size())]->ask(line, node);
    }
    if (chance_.chance(3)) {
      if (chance_.chance(50))
        expect(line, {"QUIT"}, "+OK\r\n");
      cluster_->end_input(line);
    } else if (chance_.chance(2)) {
      cluster_->after(std::chrono::microseconds{chance_.below(10'000)}, [this, line] { cluster_->hang_up(line); });
    }
  }

  void write_once(peer_id node) override {
    cluster_->call(node, {{{cluster_->is_sharded() ? "PUBLISH" : "SET", "once", "x"}}});
  }

  void applied(operation_id /*id*/, std::string_view content, std::string_view answer) override {
    if (content.starts_with(static_cast<char>(kv::opcode::get)))
      around_->marks.hit(sometimes::read_through_the_log);
    for (const auto& each : kinds_)
      each->applied(answer);
    if (!memory_seen_)
      return;
    cluster_->fail(memory_seen_->end_entry(answer));
    for (const auto& key : memory_seen_->victims()) {
      cluster_->note_feature(run_feature::eviction);
      for (const auto& each : kinds_)
        each->evicted(key);
    }
  }

  void map_changed(const shard_map& map) override {
    const auto before = std::exchange(owners_, map.owners);
    if (!before.empty() && std::ranges::count(before, no_group) == 0 && before != owners_
        && (!memory_seen_ || memory_seen_->has_limits()))
      cluster_->note_feature(run_feature::moves);
  }

  // No shard moves to a full node, and the last checks of most clients write.
  void end_faults() override {
    if (memory_ != nullptr) {
      if (memory_->was_short())
        cluster_->note_feature(run_feature::shortage);
      memory_->squeeze(nobody);
      cluster_->set_memory_limit(simulated_memory::lifted_limit);
    }
    cluster_->end_faults();
  }

  void finish(const std::set<peer_id>& healed) override {
    const std::vector<peer_id> nodes{healed.begin(), healed.end()};
    for (const auto& each : kinds_)
      each->finish(nodes);
    if (memory_seen_ && memory_seen_->has_limits())
      play_memory_story(*cluster_, chance_, *memory_, *memory_seen_, nodes);
  }

private:
  /// The choice is rolled apart from that of the other clients.
  void draw_limit(dice own) {
    if (only_ ? only_ != client_kind::memory && only_ != client_kind::eviction
              : !has_feature(around_->knobs.wanted_level, feature::memory_budget) || !own.chance(60))
      return;
    const bool evicts = only_ ? only_ == client_kind::eviction : own.chance(60);
    const auto policy =
        static_cast<kv::eviction_policy>(evicts ? 1 + own.below(kv::eviction_policy_names.size() - 1) : 0);
    memory_ = &cluster_->nodes().limit_memory({own.fork(), policy, own.chance(30)});
    auto& seen = memory_seen_.emplace(*memory_);
    if (evicts)
      kinds_.push_back(make_eviction_clients(*cluster_, chance_, seen, kv::is_volatile(policy)));
    if (!evicts || own.chance(40))
      kinds_.push_back(make_memory_clients(*cluster_, chance_, seen));
  }

  /// Sends a command that the node answers by itself.
  void chat(line_id line) {
    const auto word = 'w' + std::to_string(++chats_);
    const auto echo = '$' + std::to_string(word.size()) + "\r\n" + word + "\r\n";
    switch (chance_.below(6)) {
    case 0: return expect(line, {"PING"}, "+PONG\r\n");
    case 1: return expect(line, {"PING", word}, echo);
    case 2: return expect(line, {"GET"}, "-ERR wrong number of arguments for 'get' command\r\n");
    case 3: return expect(line, {word, "k1"}, "-ERR unknown command '" + word + "'");
    case 4: return expect(line, {"TROUPE", "STATUS"}, "$");
    default: return expect(line, {"ECHO", word}, echo);
    }
  }

  void expect(line_id line, const words& command, const std::string& beginning) {
    const auto on_end = [this, line, beginning](const call_end& end) {
      if (!end.bytes.empty() && !end.bytes.starts_with(beginning)
          && !(beginning == "$" && end.reply.is_error("CLUSTERDOWN")))
        cluster_->fail("client " + std::to_string(line) + " receives the reply to another command: " + end.reply.text);
    };
    cluster_->send(line, {{command}, on_end, false});
  }

  std::optional<client_kind> only_;
  const client_surroundings* around_ = nullptr;
  dice chance_{0};
  std::unique_ptr<redis_connections> cluster_;
  std::vector<std::unique_ptr<redis_clients>> kinds_;
  simulated_memory* memory_ = nullptr; ///< Null: the run has no limit.
  std::optional<memory_checker> memory_seen_;
  std::vector<group_id> owners_; ///< Of the shards.
  bool has_twins_ = false;
  std::map<std::pair<unsigned, peer_id>, line_id> lines_; ///< Of each client to each node.
  std::map<peer_id, instant> probes_at_;
  std::uint64_t chats_ = 0;
};

} // namespace

std::unique_ptr<workload> make_workload(std::optional<client_kind> only) {
  return std::make_unique<served_workload>(only);
}

} // namespace troupe::served
