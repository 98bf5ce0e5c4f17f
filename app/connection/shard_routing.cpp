#include "app/connection/shard_routing.hpp"

#include "app/commands/slot_rules.hpp"
#include "app/connection/refusals.hpp"
#include "app/connection/shard_sweep.hpp"
#include "app/scripts/lua/interpreter.hpp"
#include "messages/features.hpp"
#include "messages/mutant_names.hpp"
#include "messages/phrases.hpp"

namespace troupe::resp {

namespace {

using commands::command_place;

bool brings_source(const connection_call& c) {
  return c.row.name == "eval" || c.row.name == "eval_ro";
}

/// Returns whether group 0 caches the script of an EVAL when that has completed. Below level 3 it does so before.
bool caches_completed(const node_state& node) {
  return has_feature(node.level, feature::long_scripts);
}

/// Returns the name of a script or function in `script_cache`.
std::string code_name(const connection_call& c) {
  if (c.row.name.starts_with("fcall"))
    return 'f' + lower_case(c[1]);
  const char kind = caches_completed(c.connection.node) ? 'c' : 's';
  return kind + (brings_source(c) ? scripts::digest_of(c[1]) : lower_case(c[1].substr(0, kv::digest_bytes + 1)));
}

/// Fetches code from group 0. Below level 3, an EVAL registers its source there instead.
class code_lookup final : public pending_command {
public:
  code_lookup(const connection_call& c, std::string name)
      : name_{std::move(name)}, is_registration_{brings_source(c) && !caches_completed(c.connection.node)},
        generation_{c.connection.node.shards->scripts.generation()}, asked_at_{c.connection.node.now} {
    auto& connection = c.connection;
    if (brings_source(c))
      own_code_ = (is_registration_ ? 's' : 'e') + name_.substr(1).append(c[1]);
    std::string content;
    if (is_registration_) {
      const std::array<std::string_view, 3> load{"script", "load", c[1]};
      connection.encoder.detach();
      connection.encoder.append_request(content);
      kv::append_opcode(content, kv::opcode::call);
      commands::append_call(content, {}, load);
    } else {
      kv::append_opcode(content, kv::opcode::script_code);
      kv::append_argument(content, name_);
    }
    // An EVAL needs only the mark. In a pipeline it asks this node's replica, so that new scripts share their commits.
    const bool may_be_stale = brings_source(c) && !is_registration_ && connection.requests.has_operations();
    connection.requests.submit_preparation(
        is_registration_ ? operation::command : operation::query, content.size(),
        [&](std::string& out) { out += content; },
        may_be_stale ? read_policy{read_policy::kind::stale, std::chrono::seconds{1}} : read_policy{});
  }

  // An EVAL runs whatever group 0 answers.
  output step(const event& what, connection_state& connection) override {
    const auto* answer = std::get_if<answered>(&what);
    if (answer == nullptr)
      return {};
    const bool is_in_root = !answer->reply.empty() && !answer->reply.starts_with('-');
    const bool uses_own = !own_code_.empty() && (is_registration_ || !is_in_root);
    auto& code = connection.prepared.script_code;
    code = std::make_shared<const std::string>(uses_own ? std::move(own_code_) : std::string{answer->reply});
    if (is_in_root)
      connection.node.shards->scripts.add(name_, code, generation_, asked_at_);
    return {.is_done = true};
  }

private:
  std::string name_;
  std::string own_code_;
  bool is_registration_;
  std::uint64_t generation_;
  instant asked_at_;
};

/// Holds the reply to a change of functions until no node uses their old code.
/// A cluster client sends FUNCTION DELETE to every master, and only the first finds the library.
class function_change final : public pending_command {
public:
  output step(const event& what, connection_state& connection) override {
    if (const auto* answer = std::get_if<answered>(&what)) {
      const bool is_repeat =
          connection.client.who.origin.is_cluster_client && answer->reply == error_reply(phrases::unknown_library);
      reply_ = is_repeat ? reply::ok : answer->reply;
      leases_end_ = connection.node.now
          + (reply_.starts_with('-') || !connection.node.shards || TROUPE_MUTANT(acknowledges_functions_early)
                 ? duration{}
                 : script_cache::function_lease);
    }
    return leases_end_ && *leases_end_ <= connection.node.now
        ? output{.is_done = true, .reply = reply_, .was_waiting = true}
        : output{};
  }

  [[nodiscard]] std::optional<instant> wakes_at() const override { return leases_end_; }

private:
  std::string reply_;
  std::optional<instant> leases_end_;
};

/// A new library changes nothing that a node has cached.
bool changes_functions(const connection_call& c) {
  return c.row.name.starts_with("function|") && c.row.is_write() && (c.row.name != "function|load" || c.size() > 3);
}

dispatch_result change_functions(const connection_call& c) {
  auto& encoder = c.connection.encoder;
  if (c.connection.multi.is_open())
    return c.reject("ERR a transaction of a sharded cluster cannot change functions");
  return c.submit(
      encoder.plan_call(c.row, c.arguments), [&](std::string& out) { encoder.append_call(out, c.row, c.arguments); },
      [] { return std::make_unique<function_change>(); });
}

/// Attaches the code to the command's request, or to its transaction.
std::optional<dispatch_result> attach_code(const connection_call& c, slot_number slot) {
  auto& connection = c.connection;
  if (!connection.requests.may_overlap(shard_of(slot))) // An earlier command may change the code.
    return dispatch_result::postponed();
  auto name = code_name(c);
  auto& code = connection.prepared.script_code;
  if (!code)
    code = connection.node.shards->scripts.find(name, connection.node.now);
  if (!code && c.row.name.starts_with("evalsha") && connection.requests.has_operations())
    return dispatch_result::postponed(); // An earlier EVAL may still bring the script.
  if (!code)
    return dispatch_result::preparing(std::make_unique<code_lookup>(c, std::move(name)));
  if (code->starts_with('-'))
    return c.abort(std::string_view{*code}.substr(1, code->size() - 3));
  std::string_view needed = *code;
  if (brings_source(c) && !needed.starts_with('e')) // The command itself has the source.
    needed = needed.substr(0, needed.starts_with('c') ? name.size() : 0);
  if (connection.multi.is_open()) {
    if (!code->empty())
      connection.multi.add_code(name, *code);
  } else {
    std::string codes;
    kv::append_argument(codes, needed);
    connection.encoder.attach(slot, codes);
  }
  return std::nullopt;
}

/// A TROUPE.ONCE is always forwarded: its client may not know how to follow a redirection.
/// So is the rest of a pipeline whose shard leaves meanwhile: ioredis does not resend a part of one.
std::optional<dispatch_result> redirect(const connection_call& c, slot_number slot) {
  auto& connection = c.connection;
  if (!connection.client.who.origin.is_cluster_client || c.wrapper != nullptr || connection.prepared.large_value)
    return std::nullopt;
  const auto shard = shard_of(slot);
  const auto* leader = connection.node.slots.redirect_of(shard);
  if (leader == nullptr || connection.served_shards.test(shard)) {
    connection.served_shards.set(shard);
    return std::nullopt;
  }
  return c.reject("MOVED " + std::to_string(slot) + ' ' + leader->host + ':' + std::to_string(leader->port));
}

/// The leader has all slots, so only the first key counts. After READONLY, a follower serves reads as at `--client`.
std::optional<dispatch_result> route_unsharded(const connection_call& c) {
  const auto& connection = c.connection;
  if (connection.multi.is_open() && !connection.multi.queued().empty()) // The transaction stays at this node.
    return std::nullopt;
  if (c.row.name == "function|delete" && c.wrapper == nullptr && !connection.multi.is_open()
      && connection.node.level >= c.row.since)
    return change_functions(c);
  if (connection.node.slots.redirect_of(0) == nullptr) {
    c.connection.served_shards.set();
    return std::nullopt;
  }
  const auto keys = commands::find_keys(c.row.key_specs(), c.arguments);
  if (!keys || keys->empty() || (connection.client.reads_replicas && !c.row.has(write)))
    return std::nullopt;
  return redirect(c, slot_of(keys->front().key));
}

/// Returns whether a command is split by the shards of its keys. Cluster clients split such commands themselves.
bool may_be_split(const connection_call& c) {
  const auto name = c.row.name;
  return (name == "mget" || name == "del" || name == "unlink" || name == "exists" || name == "touch")
      && !c.connection.client.who.origin.is_cluster_client && !c.connection.multi.is_open() && c.wrapper == nullptr;
}

/// A cluster client gets exactly the words of Redis.
dispatch_result reject_place(const connection_call& c, std::string_view error) {
  if (error != commands::cross_slot || c.connection.client.who.origin.is_cluster_client)
    return c.reject(error);
  return c.reject(std::string{error} + "; give them one hash tag, as in {user1}:name and {user1}:cart");
}

std::optional<dispatch_result> route_transaction(const connection_call& c) {
  auto& connection = c.connection;
  const auto slot = connection.multi.slot();
  if (!slot || !connection.multi.is_open())
    return std::nullopt;
  connection.requests.aim_at(shard_of(*slot));
  if (connection.multi.has_scripts())
    connection.encoder.attach(*slot, connection.multi.codes());
  return std::nullopt;
}

/// Notes what a queued command needs. Returns the error if the transaction needs something else already.
std::string_view join_transaction(transaction& multi, const command_place& place) {
  constexpr std::string_view mixed = "ERR a transaction of a sharded cluster can use only the keys of one slot, and "
                                     "not this command beside them";
  if (place.what == command_place::all_shards || (place.what == command_place::root && multi.slot())
      || (place.what == command_place::one_slot && multi.needs_root()))
    return mixed;
  if (place.what == command_place::one_slot && multi.slot().value_or(place.slot) != place.slot
      && !TROUPE_MUTANT(cross_slot_transaction))
    return commands::cross_slot;
  if (place.what == command_place::one_slot)
    multi.set_slot(place.slot);
  else if (place.what == command_place::root)
    multi.require_root();
  return {};
}

} // namespace

std::optional<dispatch_result> route(const connection_call& c) {
  auto& connection = c.connection;
  auto& multi = connection.multi;
  if (!connection.node.shards)
    return route_unsharded(c);
  auto place = commands::place_of(c.row, c.arguments);
  if (place.what != command_place::one_slot) {
    if (c.row.name == "exec" && (c.wrapper == nullptr || multi.slot() || !multi.is_open() || multi.is_aborted()))
      return route_transaction(c);
    if (place.what == command_place::refused && may_be_split(c))
      return connection.splits.begin(c);
    if (place.what == command_place::refused) {
      c.note_refusal();
      return reject_place(c, place.error);
    }
    if (c.wrapper != nullptr)
      return c.reject("ERR in a sharded cluster TROUPE.ONCE needs a command with a key; nothing was done");
    if (changes_functions(c) && connection.node.level >= c.row.since && !connection.multi.is_import())
      return change_functions(c);
    if (c.row.has(evaluated) && place.what == command_place::anywhere) // A script without keys.
      place = multi.is_open() && multi.slot() ? command_place{command_place::one_slot, *multi.slot()}
                                              : command_place{command_place::root};
    else if (c.row.group == "scripting" && c.row.is_write())
      connection.node.shards->scripts.clear();
  } else if (auto moved = redirect(c, place.slot)) {
    return moved;
  }
  if (multi.is_open() && !c.row.has(not_queued)) {
    if (const auto error = join_transaction(multi, place); !error.empty())
      return reject_place(c, error);
    if (c.row.name == "troupe|import")
      multi.mark_import();
  } else if (multi.slot() && multi.slot() != place.slot && c.row.name == "watch" && !multi.is_open()) {
    c.note_refusal();
    return reject_place(c, commands::cross_slot);
  }
  if (place.what == command_place::all_shards)
    return sweep_shards(c);
  if (place.what != command_place::one_slot)
    return std::nullopt;
  if (c.row.has(evaluated) && connection.node.level >= c.row.since) [[unlikely]]
    if (auto waits = attach_code(c, place.slot))
      return waits;
  connection.requests.aim_at(shard_of(place.slot));
  return std::nullopt;
}

} // namespace troupe::resp
