#include "app/workloads/served/redis_connections.hpp"

#include "app/protocol/slots.hpp"
#include "messages/phrases.hpp"
#include "stage/report/transcript.hpp"

#include <algorithm>
#include <cctype>
#include <cstdlib>
#include <optional>
#include <utility>

namespace troupe::served {

namespace {

std::string joined(const words& command) {
  std::string line;
  for (const auto& word : command)
    line += (line.empty() ? "" : " ") + word;
  return line;
}

bool is_plain_word(std::string_view word) {
  return std::ranges::all_of(word, [](unsigned char c) { return std::isalnum(c) != 0 || c == '{' || c == '}'; });
}

/// Returns an array of bulk strings, or sometimes an inline command.
std::string encode(const words& command, dice& chance) {
  if (chance.chance(20) && std::ranges::all_of(command, is_plain_word))
    return joined(command) + (chance.chance(50) ? "\r\n" : "\n");
  auto bytes = '*' + std::to_string(command.size()) + "\r\n";
  for (const auto& word : command)
    bytes += '$' + std::to_string(word.size()) + "\r\n" + word + "\r\n";
  return bytes;
}

/// Returns what a client may conclude from an error. It goes by the manual, and not by the code under test.
std::optional<refusal> refusal_in(const resp_reply& reply) {
  const auto has = [&](std::string_view text) {
    return reply.is_error() && reply.text.find(text) != std::string::npos;
  };
  if (reply.is_error("UNCERTAIN"))
    return refusal::uncertain;
  if (reply.is_error("BUSY"))
    return refusal::busy;
  if (reply.is_error("CLUSTERDOWN") && (has("no leader is known") || has("the leader has not accepted")))
    return refusal::no_leader;
  if (reply.is_error("CLUSTERDOWN"))
    return has("no quorum") ? refusal::not_ready : refusal::stopped;
  if (reply.is_error("EXECABORT") || reply.is_error("NOSCRIPT") || has("nothing was done") || has(phrases::not_done))
    return refusal::stopped;
  return std::nullopt;
}

std::optional<run_feature> feature_of(const words& command) {
  using enum run_feature;
  static const std::map<std::string, run_feature> features{
      {"FCALL", scripts},   {"EVAL", scripts},   {"TROUPE.ONCE", sessions}, {"WATCH", watch},
      {"CLIENT", tracking}, {"BLPOP", blocking}, {"HSETEX", field_expiry},  {"SUBSCRIBE", channels}};
  const auto found = features.find(command.front());
  return found != features.end() ? std::optional{found->second} : std::nullopt;
}

/// Removes the whole lines from `resp3`, and returns them in RESP2. No value of these clients looks like such a line.
std::string take_as_resp2(std::string& resp3) {
  std::string lines;
  for (auto end = resp3.find('\n'); end != std::string::npos; end = resp3.find('\n')) {
    const auto line = resp3.substr(0, end + 1);
    resp3.erase(0, end + 1);
    switch (line.front()) {
    case '>': lines += '*' + line.substr(1); break;
    case '%': lines += '*' + std::to_string(2 * std::stoul(line.substr(1))) + "\r\n"; break;
    case '_': lines += "$-1\r\n"; break;
    default: lines += line;
    }
  }
  return lines;
}

} // namespace

// -- clients ---------------------------------------------------------------------------------------------------------

line_id redis_connections::connect(peer_id node) {
  if (!nodes_.is_open(node))
    return 0;
  auto& made = connections_[++last_line_];
  made.node = node;
  made.sends_first = chance_.chance(15);
  nodes_.notify(node, {line_event::connected, last_line_});
  return last_line_;
}

bool redis_connections::is_open(line_id line) const {
  const auto found = connections_.find(line);
  return found != connections_.end() && !found->second.has_ended;
}

void redis_connections::send(line_id line, redis_call call) {
  if (!is_open(line))
    return call.on_end({call_end::refused});
  auto& on = connections_.at(line);
  const auto id = call.is_counted ? around_.ledger.asks(operation::command, {}, around_.runtime.now(), on.node).first
                                  : operation_id{};
  for (const auto& each : call.commands) {
    note(trace_event::kind::asks, line, on.node, &each == &call.commands.back() ? id : operation_id{},
         [&] { return "sends " + joined(each); });
    on.there.bytes += encode(each, chance_);
  }
  on.calls.push_back({id, std::move(call)});
  move_there(line);
}

void redis_connections::call(peer_id node, redis_call call) {
  const auto line = connect(node);
  call.on_end = [this, line, then = std::move(call.on_end)](const call_end& end) {
    hang_up(line);
    then(end);
  };
  send(line, std::move(call));
}

// Only a read shows progress: of a write that fails, no client knows whether its store was merely slow.
void redis_connections::probe(peer_id node) {
  const std::string key = "{0}probe";
  const store_number store = is_sharded() ? shard_of(slot_of(key)) + 1 : 0;
  const direct_operation read{operation_id{around_.ledger.tally().asked + 1}, operation::query, node, store,
                              around_.runtime.now()};
  const auto on_end = [this, read](const call_end& end) {
    if (end.how == call_end::answered) {
      starting_.erase(read.at);
      around_.on_answered(read, operation_ledger::start_of(read.store));
    } else if (const auto why = refusal_in(end.reply)) {
      // A node that has started must learn the users from group 0. A shard's own refusal has other words.
      const bool lacks_users = *why == refusal::no_leader || end.reply.text.starts_with("BUSY the cluster's users");
      const bool awaits_users = is_sharded() && lacks_users && starting_.contains(read.at);
      if (!awaits_users)
        around_.on_refused(read, *why);
    }
  };
  call(node, {{{"GET", key}}, on_end});
}

void redis_connections::note_feature(run_feature used) {
  if (!have_faults_ended_)
    around_.marks.hit(used);
}

void redis_connections::watch_clocks() {
  for (std::uint64_t node = 1; node <= around_.knobs.nodes; ++node) {
    const auto at_start = around_.time_at(peer_id{node}) - around_.runtime.milliseconds();
    clock_at_start_ = clock_at_start_.value_or(at_start);
    are_clocks_right_ = are_clocks_right_ && std::abs(at_start - *clock_at_start_) <= 1;
  }
  if (are_clocks_right_)
    after(std::chrono::milliseconds{20}, [this] { watch_clocks(); });
}

void redis_connections::listen(line_id line, std::function<void(const resp_reply*)> receive) {
  auto& on = connections_.at(line);
  on.listener = std::move(receive);
  on.may_be_closed = true;
}

// As in Redis, the end of its input ends a client that is blocked.
void redis_connections::end_input(line_id line) {
  auto& on = connections_.at(line);
  on.has_ended = true;
  on.may_be_closed = on.may_be_closed || std::ranges::any_of(on.calls, [](const auto& each) {
                       return each.call.commands.back().front().ends_with("POP");
                     });
  move_there(line);
}

void redis_connections::hang_up(line_id line) {
  const auto ended = connections_.extract(line);
  if (!ended)
    return;
  const auto& on = ended.mapped();
  nodes_.notify(on.node, {line_event::hung_up, line});
  if (!on.calls.empty())
    note(trace_event::kind::tells, line, on.node, {}, [] { return "loses its connection"; });
  for (const auto& each : on.calls) {
    if (each.id != operation_id{})
      around_.lose(each.id);
    each.call.on_end({call_end::unknown});
  }
  if (on.listener)
    on.listener(nullptr);
}

// Batches are no larger than those of direct clients, but hold at least a few operations.
void redis_connections::open(peer_id node) {
  starting_.insert(node);
  resp::gateway_options options;
  options.home = {node.value(), chance_.roll()};
  if (is_sharded())
    options.shards = around_.shards_of(node)->handle();
  auto& limits = options.limits;
  if (chance_.chance(50))
    limits.pipeline = 1 + chance_.below(16);
  if (chance_.chance(50))
    limits.output_pause_bytes = 50 + chance_.below(5000);
  if (chance_.chance(70))
    limits.read_ahead_bytes = 1 + chance_.below(500);
  limits.piece_bytes = 200 + chance_.below(200);
  auto& gather = options.gather;
  const auto operation_bytes = around_.knobs.value_bytes + 100;
  gather.lot_bytes = around_.knobs.most_in_a_batch * operation_bytes / 2;
  if (chance_.chance(30))
    gather.waiting_bytes = 2 * operation_bytes + chance_.below(2000);
  if (chance_.chance(30))
    gather.unanswered_bytes = 4 * (operation_bytes + operation_cost_bytes) + chance_.below(4000);
  nodes_.open(node, *around_.peer_of(node), std::move(options), [this, node] { return 1000 * around_.time_at(node); });
}

void redis_connections::close(peer_id node) {
  nodes_.close(node);
  std::vector<line_id> lines;
  for (const auto& [line, one] : connections_)
    if (one.node == node)
      lines.push_back(line);
  for (const auto line : lines) {
    if (auto* on = find(line); on != nullptr && chance_.chance(50)) // Replies may have left before the power went.
      receive(line, std::exchange(on->back.bytes, {}));
    hang_up(line);
  }
}

bool redis_connections::run_until(duration span, const std::function<bool()>& holds) {
  return around_.runtime.run_until(around_.runtime.now() + span, holds);
}

resp_reply redis_connections::demand(peer_id node, const words& command) {
  const auto until = around_.runtime.now() + std::chrono::minutes{2};
  while (around_.runtime.now() < until) {
    const auto result = std::make_shared<std::optional<call_end>>();
    call(node, {{command}, [result](const call_end& end) { *result = end; }});
    if (around_.runtime.run_until(until, [&] { return result->has_value(); })
        && ((*result)->how == call_end::answered || (*result)->reply.is_error("OOM")))
      return (*result)->reply;
    around_.runtime.run_for(std::chrono::milliseconds{100});
  }
  throw story_failed{"L4: node " + std::to_string(node.value()) + " is healed, and does not serve " + joined(command)};
}

void redis_connections::fail(const std::string& what) {
  if (!what.empty())
    around_.runtime.judge().fail(what);
}

void redis_connections::note(trace_event::kind what, line_id line, peer_id node, operation_id id,
                             const std::function<std::string()>& text) const {
  around_.note(
      what, node, [&] { return "client " + std::to_string(line) + ' ' + one_line(text()); }, id);
}

// -- gateways --------------------------------------------------------------------------------------------------------

// A gateway's step must not reach a client's code, so these only set bytes moving.
void redis_connections::write(line_id line, std::string_view bytes) {
  if (auto* on = find(line)) {
    on->back.bytes += bytes;
    move_back(line);
  }
}

void redis_connections::read(line_id line, bool is_wanted) {
  if (auto* on = find(line))
    on->is_wanted = is_wanted;
  soon(line, [this, line](connection& on) {
    on.is_read = on.is_wanted;
    move_there(line);
  });
}

void redis_connections::end_output(line_id line) {
  if (auto* on = find(line)) {
    on->is_closed = true;
    move_back(line);
  }
}

bool redis_connections::has_unread_input(line_id line) const {
  const auto found = connections_.find(line);
  return found != connections_.end() && !found->second.there.bytes.empty();
}

// -- bytes on their way ----------------------------------------------------------------------------------------------

redis_connections::connection* redis_connections::find(line_id line) {
  const auto found = connections_.find(line);
  return found == connections_.end() ? nullptr : &found->second;
}

void redis_connections::soon(line_id line, std::function<void(connection&)> act) {
  after(std::chrono::microseconds{chance_.below(chance_.chance(80) ? 300 : 30'000)},
        [this, line, act = std::move(act)] {
          if (auto* on = find(line))
            act(*on);
        });
}

std::string redis_connections::take_piece(wire& from) {
  const auto size = from.bytes.empty() || chance_.chance(60) ? from.bytes.size() : 1 + chance_.below(from.bytes.size());
  auto piece = from.bytes.substr(0, size);
  from.bytes.erase(0, size);
  from.is_moving = false;
  return piece;
}

void redis_connections::move_there(line_id line) {
  auto& from = connections_.at(line);
  if (from.there.is_moving || !from.is_read || from.is_closed)
    return;
  if (from.there.bytes.empty()) {
    if (from.has_ended && !std::exchange(from.is_end_known, true))
      nodes_.notify(from.node, {line_event::input_ended, line});
    return;
  }
  from.there.is_moving = true;
  soon(line, [this, line](connection& on) {
    nodes_.notify(on.node, {line_event::received, line, take_piece(on.there)});
    move_there(line);
    move_back(line);
  });
}

void redis_connections::move_back(line_id line) {
  auto& to = connections_.at(line);
  if (to.back.is_moving || (!to.is_closed && (to.back.bytes.empty() || (to.sends_first && !to.there.bytes.empty()))))
    return;
  to.back.is_moving = true;
  soon(line, [this, line](connection& on) {
    if (const auto piece = take_piece(on.back); !piece.empty()) {
      nodes_.notify(on.node, {line_event::written, line, piece});
      receive(line, piece);
      return find(line) != nullptr ? move_back(line) : void();
    }
    if (!on.may_be_closed && (!on.has_ended || !on.calls.empty()))
      fail("node " + std::to_string(on.node.value()) + " ends the connection of client " + std::to_string(line)
           + " without a cause");
    hang_up(line);
  });
}

// -- replies ---------------------------------------------------------------------------------------------------------

void redis_connections::receive(line_id line, const std::string& bytes) {
  auto& to = connections_.at(line);
  const auto readable = to.partial_line ? take_as_resp2(*to.partial_line += bytes) : bytes;
  to.reader.feed(readable);
  to.unparsed += readable;
  while (auto* on = find(line)) { // A reply may make the client hang up.
    call_end end{call_end::answered};
    const auto found = on->reader.next(end.reply);
    if (found == resp_reply_reader::outcome::garbage)
      fail("client " + std::to_string(line) + " receives what is no reply");
    if (found != resp_reply_reader::outcome::reply)
      return;
    end.bytes = on->unparsed.substr(0, on->unparsed.size() - on->reader.held_bytes());
    on->unparsed.erase(0, end.bytes.size());
    receive_reply(line, *on, std::move(end));
  }
}

void redis_connections::receive_reply(line_id line, connection& on, call_end end) {
  const bool is_push = !end.reply.elements.empty() && end.reply.elements.front().text == "invalidate";
  const bool is_last =
      !is_push && !on.calls.empty() && ++on.calls.front().replies == on.calls.front().call.commands.size();
  note(trace_event::kind::tells, line, on.node, is_last ? on.calls.front().id : operation_id{},
       [&] { return "receives " + end.bytes; });
  around_.trace.fold(std::hash<std::string>{}(end.bytes));
  // A node without a leader sends its clients away, so that Sentinel's clients look for another.
  on.may_be_closed = on.may_be_closed || end.reply.is_error("CLUSTERDOWN");
  if ((is_push || on.calls.empty()) && on.listener)
    return on.listener(&end.reply);
  if (on.calls.empty() || (!is_last && end.reply.what != resp_reply::kind::status && !end.reply.is_error()))
    return fail("client " + std::to_string(line) + " receives a reply that fits no command: " + one_line(end.bytes));
  if (!is_last)
    return;
  const auto ended = std::move(on.calls.front());
  on.calls.pop_front();
  const auto why = refusal_in(end.reply);
  if (why)
    end.how = why == refusal::uncertain ? call_end::unknown : call_end::refused;
  if (end.reply.is_error("OOM")) { // To the ledger it is an answer, since the store has served.
    end.how = call_end::refused;
    note_feature(run_feature::full_memory);
  } else if (const auto used = feature_of(ended.call.commands.back()); used && !end.reply.is_error()) {
    note_feature(*used);
  }
  if (ended.id != operation_id{} && why) {
    around_.count_refusal(on.node, *why);
    around_.refuse(ended.id, *why);
  } else if (ended.id != operation_id{}) {
    around_.ledger.is_answered(ended.id, around_.runtime.now());
  }
  ended.call.on_end(end);
}

} // namespace troupe::served
