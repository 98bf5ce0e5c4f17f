#include "actors/shards/map/controller.hpp"

#include "messages/terms.hpp"
#include "messages/text.hpp"

#include <algorithm>
#include <stdexcept>

namespace troupe::sharding {

namespace {

/// Follows `controller_prefix`. Never renumbered.
enum class controller_code : std::uint8_t { change = 1, close = 2, query = 3, plan = 4, give_up = 8, end_salvage = 9 };

std::string marked(controller_code code) {
  std::string content{controller_prefix};
  put_numbers(content, code);
  return content;
}

void put_optional(std::string& out, std::optional<std::uint64_t> number) {
  put_numbers(out, number.has_value(), number.value_or(0));
}

std::optional<std::uint64_t> take_optional(number_reader& in) {
  const bool is_given = in.next<bool>();
  const auto number = in.next();
  return is_given ? std::optional{number} : std::nullopt;
}

change_command take_change(number_reader& in) {
  change_command change;
  in.take(change.what, change.shard, change.replicas);
  change.based_on = take_optional(in);
  change.nodes = take_members(in);
  change.groups.resize(in.count());
  for (auto& group : change.groups)
    in.take(group);
  change.pins = !in.rest().empty() && in.next<bool>();
  return change;
}

std::string refused_because(std::string_view why) {
  std::string answer;
  put_bytes(answer, why);
  return answer;
}

std::string answer_with(const shard_map& map) {
  auto answer = refused_because({});
  put_map(answer, map);
  put_notes(answer, map.notes);
  return answer;
}

bool names_a_node_twice(std::vector<group_member> nodes) {
  std::ranges::sort(nodes);
  return std::ranges::adjacent_find(nodes, {}, &group_member::id) != nodes.end();
}

} // namespace

std::string encode(const change_command& change) {
  auto content = marked(controller_code::change);
  put_numbers(content, change.what, change.shard, change.replicas);
  put_optional(content, change.based_on);
  put_members(content, change.nodes);
  put_numbers(content, change.groups.size());
  for (const auto group : change.groups)
    put_numbers(content, group);
  if (change.pins)
    put_numbers(content, true);
  return content;
}

void put_plan(std::string& out, const shard_plan& plan) {
  put_numbers(out, plan.based_on, plan.replicas, plan.groups.size());
  for (const auto& members : plan.groups)
    put_members(out, members);
  put_numbers(out, plan.wanted.size());
  for (const auto index : plan.wanted)
    put_numbers(out, index);
  put_notes(out, plan.notes);
}

shard_plan take_plan(number_reader& in) {
  shard_plan plan;
  in.take(plan.based_on, plan.replicas);
  for (auto left = in.count(); left > 0; --left)
    plan.groups.push_back(take_members(in));
  plan.wanted.resize(in.count());
  for (auto& index : plan.wanted)
    in.take(index);
  plan.notes = take_notes(in);
  return plan;
}

std::string encode(const shard_plan& plan) {
  auto content = marked(controller_code::plan);
  put_plan(content, plan);
  return content;
}

bool is_plan(std::string_view command) {
  return command.starts_with(marked(controller_code::plan));
}

std::string close_command(shard_id shard, std::uint64_t move, bool has_moved) {
  auto content = marked(controller_code::close);
  put_numbers(content, shard, move, has_moved);
  return content;
}

std::string encode(const give_up_command& command) {
  auto content = marked(controller_code::give_up);
  put_give_up(content, command);
  return content;
}

std::string close_command(shard_id shard, std::uint64_t move, salvage_end how) {
  auto content = marked(controller_code::end_salvage);
  put_salvage_end(content, shard, move, how);
  return content;
}

std::string map_query(std::optional<std::uint64_t> number) {
  auto content = marked(controller_code::query);
  put_optional(content, number);
  return content;
}

shard_result read_result(std::string_view answer) {
  number_reader in{answer};
  if (const auto why = in.bytes(); !why.empty())
    return {change_result::kind::not_done, std::string{why}};
  if (auto map = take_map(in)) {
    map->notes = take_notes(in);
    return {change_result::kind::done, {}, std::move(*map)};
  }
  return {change_result::kind::unknown, "the controller's answer is malformed"};
}

std::string too_few_nodes(std::uint32_t replicas, std::size_t nodes) {
  return "each shard needs " + text(replicas) + " nodes, and only " + text(nodes)
      + " would hold shards; add a node first";
}

std::string rebalance_under_way(const shard_map& map) {
  return "a rebalance is under way, with " + text(map.shards_to_move()) + " shards left to move; "
      + terms().shard_status + " shows its progress";
}

std::vector<group_id> balanced(std::vector<group_id> wanted, const std::set<group_id>& joined) {
  if (joined.empty()) {
    std::ranges::fill(wanted, no_group);
    return wanted;
  }
  std::map<group_id, std::size_t> counts;
  for (const auto group : wanted)
    ++counts[group];
  // If shards do not divide evenly, the largest groups keep one more.
  std::vector<group_id> by_count{joined.begin(), joined.end()};
  std::ranges::stable_sort(by_count, std::greater{}, [&](group_id group) { return counts[group]; });
  std::map<group_id, std::size_t> room;
  for (std::size_t i = 0; i < by_count.size(); ++i)
    room[by_count[i]] = wanted.size() / joined.size() + (i < wanted.size() % joined.size() ? 1 : 0);
  for (auto& group : wanted)
    if (const auto kept = room.find(group); kept != room.end() && kept->second > 0)
      --kept->second;
    else
      group = no_group;
  auto next = room.begin();
  for (auto& group : wanted)
    if (group == no_group) {
      while (next->second == 0)
        ++next;
      group = next->first;
      --next->second;
    }
  return wanted;
}

controller::controller(std::uint32_t shards) {
  map_.owners.resize(shards);
  map_.configuration.wanted.resize(shards);
}

std::string controller::apply(std::string_view content) {
  number_reader in{content.substr(controller_prefix.size())};
  const auto code = in.next<controller_code>();
  if (code == controller_code::close) {
    const auto shard = in.next<shard_id>();
    const auto move = in.next();
    if (const bool has_moved = in.next<bool>(); in.complete())
      close(shard, move, has_moved);
    return {};
  }
  if (code == controller_code::end_salvage) {
    apply_salvage_end(in, map_);
    open_moves();
    return {};
  }
  auto before = map_.configuration;
  std::string why = "the change is malformed";
  if (code == controller_code::plan) {
    if (const auto plan = take_plan(in); in.complete())
      why = place(plan);
  } else if (code == controller_code::give_up) {
    why = apply_give_up(in, map_);
  } else if (const auto change = take_change(in); code == controller_code::change && in.complete()) {
    why = execute(change);
  }
  if (!why.empty())
    return refused_because(why);
  earlier_.push_back(std::move(before));
  if (earlier_.size() == kept_configurations)
    earlier_.pop_front();
  ++map_.configuration.number;
  open_moves();
  return answer_with(map_);
}

std::string controller::query(std::string_view content) const {
  number_reader in{content.substr(controller_prefix.size())};
  const auto code = in.next<controller_code>();
  const auto number = take_optional(in);
  if (code != controller_code::query || !in.complete())
    return refused_because("the query is malformed");
  if (!number || *number >= map_.configuration.number)
    return answer_with(map_);
  const auto age = map_.configuration.number - *number;
  if (age > earlier_.size())
    return refused_because("configuration " + text(*number) + " is no longer kept");
  auto map = map_;
  map.configuration = earlier_[earlier_.size() - age];
  return answer_with(map);
}

std::string controller::execute(const change_command& change) {
  using kind = shard_change::kind;
  auto& [number, joined, wanted] = map_.configuration;
  if (change.based_on.value_or(number) != number)
    return std::string{map_has_changed};
  if (names_a_node_twice(change.nodes))
    return "a node is named twice";
  if (change.what == kind::rebalance)
    return rebalance(change);
  if (change.what == kind::create)
    return create(change);
  if (change.groups.empty())
    return "no group is named";
  for (const auto group : change.groups)
    if (!map_.groups.contains(group))
      return "there is no group " + text(group) + "; " + terms().shard_status + " lists the groups";
  if (change.what == kind::move)
    return move(change);
  if (change.what == kind::remove)
    return remove(change);
  if (change.what != kind::join && change.what != kind::leave)
    return "the change is of an unknown kind";
  for (const auto group : change.groups)
    if (change.what == kind::join) {
      joined.insert(group);
      map_.groups.at(group).is_replaced = false;
    } else {
      joined.erase(group);
    }
  wanted = balanced(wanted, joined);
  return {};
}

std::string controller::place(const shard_plan& plan) {
  auto& configuration = map_.configuration;
  if (plan.based_on != configuration.number)
    return std::string{map_has_changed};
  const auto is_bad = [](const member_list& members) { return members.empty() || names_a_node_twice(members); };
  if (plan.wanted.size() != configuration.wanted.size() || std::ranges::any_of(plan.groups, is_bad)
      || std::ranges::any_of(plan.wanted, [&](std::size_t index) { return index >= plan.groups.size(); }))
    return "the plan is malformed";
  for (const auto id : configuration.joined)
    map_.groups.at(id).is_replaced = true;
  std::vector<group_id> ids;
  for (const auto& members : plan.groups) {
    ids.push_back(group_with(members));
    map_.groups.at(ids.back()).is_replaced = false;
  }
  configuration.joined = {ids.begin(), ids.end()};
  std::ranges::transform(plan.wanted, configuration.wanted.begin(), [&](std::size_t index) { return ids[index]; });
  map_.replicas = plan.replicas;
  map_.notes = plan.notes;
  return {};
}

// The newest one is meant: a given-up group may have a successor with the same members.
// A given-up group that has left never joins again, since no shard could move to it.
group_id controller::group_with(const member_list& members) {
  for (auto each = map_.groups.rbegin(); each != map_.groups.rend(); ++each)
    if (each->second.members == members && (!each->second.repair || map_.configuration.joined.contains(each->first)))
      return each->first;
  map_.last_group = map_.last_group.next();
  map_.groups[map_.last_group] = {members};
  return map_.last_group;
}

std::string controller::create(const change_command& change) {
  constexpr group_id highest{1U << 30};
  const auto id = change.groups.empty() ? map_.last_group.next() : change.groups.front();
  if (change.nodes.empty() || change.groups.size() > 1)
    return "a new group needs nodes, and at most one id";
  if (id <= map_.last_group || id > highest)
    return "a new group's id must be above " + text(map_.last_group) + ", and at most " + text(highest);
  map_.groups[map_.last_group = id] = {change.nodes};
  return {};
}

std::string controller::move(const change_command& change) {
  const auto to = change.groups.front();
  if (change.shard >= map_.owners.size())
    return "there is no shard " + text(change.shard) + "; shards count from 0 to " + text(map_.owners.size() - 1);
  if (change.groups.size() > 1)
    return "a shard moves to one group";
  if (map_.is_given_up(to))
    return "group " + text(to) + " is being repaired, so it takes no shards";
  if (!map_.configuration.joined.contains(to))
    return "group " + text(to) + " is not joined, so it takes no shards";
  map_.configuration.wanted[change.shard] = to;
  if (change.pins)
    map_.notes.pinned.insert(change.shard);
  return {};
}

std::string controller::remove(const change_command& change) {
  for (const auto group : change.groups)
    if (map_.configuration.joined.contains(group) || map_.is_in_use(group))
      return "group " + text(group) + " is joined or holds shards; it must leave first";
  for (const auto group : change.groups) {
    map_.groups.erase(group);
    last_moved_.erase(group);
  }
  return {};
}

void controller::close(shard_id shard, std::uint64_t move, bool has_moved) {
  const auto open = map_.moves.find(shard);
  if (open == map_.moves.end() || open->second.number != move)
    return;
  if (has_moved)
    map_.owners[shard] = open->second.to;
  map_.moves.erase(open);
  open_moves();
}

// Each source has one open move at a time. First moves have no source, and all open at once.
void controller::open_moves() {
  std::set<group_id> busy;
  for (const auto& [shard, move] : map_.moves)
    busy.insert(move.from);
  const auto open = [this](shard_id shard) {
    map_.moves[shard] = {++map_.last_move, map_.owners[shard], map_.configuration.wanted[shard]};
  };
  std::map<group_id, std::vector<shard_id>> waiting;
  for (shard_id shard = 0; shard < map_.owners.size(); ++shard) {
    const auto owner = map_.owners[shard];
    const auto wanted = map_.configuration.wanted[shard];
    if (wanted == no_group || map_.is_given_up(wanted) || wanted == owner || map_.moves.contains(shard))
      continue;
    if (owner == no_group)
      open(shard);
    else if (!busy.contains(owner))
      waiting[owner].push_back(shard);
  }
  for (const auto& [source, shards] : waiting) {
    const auto last = last_moved_.find(source);
    const auto next = last == last_moved_.end() ? shards.end() : std::ranges::upper_bound(shards, last->second);
    open(last_moved_[source] = next != shards.end() ? *next : shards.front());
  }
}

std::string controller::save() const {
  std::string bytes;
  put_map(bytes, map_);
  put_numbers(bytes, last_moved_.size());
  for (const auto& [source, shard] : last_moved_)
    put_numbers(bytes, source, shard);
  put_numbers(bytes, earlier_.size());
  for (const auto& each : earlier_)
    put_configuration(bytes, each);
  put_notes(bytes, map_.notes);
  return bytes;
}

controller controller::load(std::string_view bytes) {
  number_reader in{bytes};
  controller loaded{0};
  auto map = take_map(in);
  for (auto left = in.count(); left > 0; --left)
    in.take(loaded.last_moved_[in.next<group_id>()]);
  for (auto left = in.count(); left > 0; --left)
    loaded.earlier_.push_back(take_configuration(in));
  auto notes = take_notes(in);
  if (!map || !in.complete())
    throw std::runtime_error{"the snapshot's shard map is malformed"};
  loaded.map_ = std::move(*map);
  loaded.map_.notes = std::move(notes);
  return loaded;
}

} // namespace troupe::sharding
