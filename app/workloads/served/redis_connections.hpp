/// \file
/// The connections between simulated Redis clients and the gateways.
#pragma once

#include "actors/client/resp_reply_reader.hpp"
#include "app/workloads/served/redis_clients.hpp"
#include "app/workloads/served/simulated_nodes.hpp"
#include "stage/cluster/client_surroundings.hpp"

#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>

namespace troupe::served {

/// Bytes travel in pieces of any size. Each command must get one reply, in order, unless its connection ends.
/// A node may end a connection only for a documented cause.
class redis_connections final : public redis_cluster, private simulated_lines {
public:
  /// Both must outlive it.
  redis_connections(const client_surroundings& around, dice& chance) : around_{around}, chance_{chance} {
    after({}, [this] { watch_clocks(); });
  }

  [[nodiscard]] simulated_nodes& nodes() { return nodes_; }
  /// Starts the node's gateway, with bounds that are drawn.
  void open(peer_id node);
  /// Ends the node's life, and its connections.
  void close(peer_id node);
  /// Returns whether the client may still send.
  [[nodiscard]] bool is_open(line_id line) const;
  [[nodiscard]] std::size_t open_calls(line_id line) const { return connections_.at(line).calls.size(); }
  /// The client sends no more, and waits for its replies.
  void end_input(line_id line);
  /// Reads a key on a connection of its own, and reports the end to the check of progress (L10).
  void probe(peer_id node);
  /// Counts a feature for the run, unless its faults have ended.
  void note_feature(run_feature used);
  void end_faults() { have_faults_ended_ = true; }

  line_id connect(peer_id node) override;
  void send(line_id line, redis_call call) override;
  void listen(line_id line, std::function<void(const resp_reply*)> receive) override;
  void use_resp3(line_id line) override { connections_.at(line).partial_line.emplace(); }
  void hang_up(line_id line) override;
  void call(peer_id node, redis_call call) override;
  void after(duration delay, std::function<void()> act) override { around_.runtime.after(delay, std::move(act)); }
  bool run_until(duration span, const std::function<bool()>& holds) override;
  resp_reply demand(peer_id node, const words& command) override;
  void restart(peer_id node, duration after) override { around_.restart(node, after); }
  void set_memory_limit(std::int64_t bytes) override { nodes_.set_limit(bytes); }
  void fail(const std::string& what) override;
  [[nodiscard]] bool is_sharded() const override { return around_.knobs.shards.has_value(); }
  peer_id any_node() override { return peer_id{1 + chance_.below(around_.knobs.nodes)}; }
  [[nodiscard]] std::int64_t unix_milliseconds(peer_id node) const override { return around_.time_at(node); }
  [[nodiscard]] std::uint64_t overtaken(peer_id node) const override {
    return is_sharded() ? 0 : around_.overtaken(node);
  }
  [[nodiscard]] bool are_clocks_right() const override { return are_clocks_right_; }

private:
  struct open_call {
    operation_id id; ///< 0 unless it is counted.
    redis_call call;
    std::size_t replies = 0;
  };
  /// Bytes on their way in one direction.
  struct wire {
    std::string bytes;
    bool is_moving = false;
  };
  struct connection {
    peer_id node;
    wire there;
    wire back;
    bool is_read = true;        ///< The node takes bytes.
    bool is_wanted = true;      ///< It has asked for them. `is_read` follows a moment later.
    bool sends_first = false;   ///< The client takes no reply before all its bytes are out.
    bool has_ended = false;     ///< The client sends no more.
    bool is_end_known = false;  ///< The node knows that.
    bool is_closed = false;     ///< By the node. What is on its way back still arrives.
    bool may_be_closed = false; ///< The node has a cause to end it early.
    std::deque<open_call> calls;
    std::function<void(const resp_reply*)> listener;
    resp_reply_reader reader;
    std::string unparsed;                    ///< What the reader holds.
    std::optional<std::string> partial_line; ///< Only in RESP3: what the reader has not got yet.
  };

  void write(line_id line, std::string_view bytes) override;
  void read(line_id line, bool is_wanted) override;
  void end_output(line_id line) override;
  [[nodiscard]] bool has_unread_input(line_id line) const override;

  void watch_clocks();
  [[nodiscard]] connection* find(line_id line);
  /// Calls `act` after a short time, unless the connection has ended by then.
  void soon(line_id line, std::function<void(connection&)> act);
  [[nodiscard]] std::string take_piece(wire& from);
  void move_there(line_id line);
  void move_back(line_id line);
  void receive(line_id line, const std::string& bytes);
  void receive_reply(line_id line, connection& on, call_end end);
  void note(trace_event::kind what, line_id line, peer_id node, operation_id id,
            const std::function<std::string()>& text) const;

  const client_surroundings& around_;
  dice& chance_;
  simulated_nodes nodes_{around_.runtime, *this};
  std::map<line_id, connection> connections_;
  std::set<peer_id> starting_; ///< Nodes that have answered no probe since their start.
  line_id last_line_ = 0;
  std::optional<std::int64_t> clock_at_start_;
  bool are_clocks_right_ = true;
  bool have_faults_ended_ = false;
};

} // namespace troupe::served
