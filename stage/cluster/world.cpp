#include "stage/cluster/world.hpp"

#include "messages/mutant.hpp"
#include "messages/replication.hpp"
#include "messages/text.hpp"
#include "stage/cluster/liveness.hpp"
#include "stage/cluster/node_workload.hpp"
#include "stage/cluster/timeline_recorder.hpp"
#include "stage/cluster/trace_fields.hpp"
#include "stage/engine/log_listener.hpp"
#include "stage/report/state_words.hpp"

#include "stage/report/transcript.hpp"

#include <algorithm>
#include <utility>

namespace troupe {

stage_world::stage_world(std::uint64_t seed, world_options options, std::unique_ptr<workload> clients)
    : options_{std::move(options)}, workload_{std::move(clients)}, chance_{seed ^ 0x776f726c64ull},
      runtime_{chance_.roll()}, network_{runtime_, chance_.fork()}, links_{surroundings_of_links()},
      ledger_{runtime_.judge(), runtime_.started_at()}, trace_{options_.tells},
      clients_{surroundings_of_clients(), dice{seed ^ 0x636c69656e7473ull}} {
  groups_[no_group] = std::make_unique<group_watch>(*this, no_group, members_.founders());
  watch_network();
  watch_root();
  watch_replicators();
  nodes_.resize(nodes());
  for (const auto id : ids())
    add_node(id);
}

stage_world::~stage_world() {
  runtime_.before_message = nullptr;
  ledger_.on_each = nullptr;
  ledger_.on_loaded = nullptr;
  ledger_.on_agenda = nullptr;
  ledger_.on_notice = nullptr;
  ledger_.on_timed_query = nullptr;
  for (auto& each : nodes_)
    if (each.node->alive())
      each.node->crash();
  runtime_.strike();
}

// -- joining the parts -----------------------------------------------------------------------------------------------

link_surroundings stage_world::surroundings_of_links() {
  return {runtime_, network_, [this](peer_id id) { return is_alive(id) ? identities_.boot_of(id) : 0; },
          [this](peer_id id) { return faults_.at(id).pauses > 0; },
          [this](peer_id id, const link_sighting& seen) {
            if (is_alive(id))
              runtime_.tell(node(id).inbox(), seen);
          }};
}

identity_surroundings stage_world::surroundings_of_identities() {
  return {runtime_,
          runtime_.judge(),
          network_,
          chance_,
          [this](peer_id id) -> stage_node& { return node(id); },
          [this](peer_id id) -> const directory_disk& { return files(id); },
          [this](peer_id id) { return life(id); },
          [this]() -> const membership& { return members_.committed(); },
          [this](const membership& members) { members_.note_committed(members); },
          [this](peer_id id, sometimes mark, const std::string& why) { retire(id, mark, why); },
          [this](peer_id id) { return faults_.at(id).pauses > 0; },
          [this](peer_id id) { return damage_.at(id).is_impostor; },
          [this](peer_id id) { return damage_.at(id).has_lied; }};
}

client_surroundings stage_world::surroundings_of_clients() {
  return {runtime_,
          chance_,
          options_.knobs,
          *workload_,
          ledger_,
          trace_,
          marks_,
          [this](peer_id id) { return is_alive(id) ? &node(id).peer() : nullptr; },
          [this](peer_id id) { return leader() == id && faults_.at(id).fills > 0; },
          [this](peer_id id) { return group(no_group).at(id).overtaken; },
          [this](peer_id id) { return wall_time(id) / 1000; },
          [this](peer_id id) { return node(id).shards(); },
          [this](const direct_operation& one) { shards_.ledger().submitted(one, life(one.at)); },
          [this](const direct_operation& one, std::uint64_t place) {
            shards_.ledger().answered(one, life(one.at), place);
            progress_.answered(one);
            host_reads_.note_answer(place);
          },
          [this](const direct_operation& one, refusal why) { progress_.refused(one, why); },
          [this](peer_id id, duration after) {
            fault kill;
            kill.what = fault_kind::kill;
            kill.node = id;
            kill.lasts = after;
            strike(kill);
          },
          [this](peer_id id, operation_id number, const std::string& query) { host_reads_.repeat(id, number, query); }};
}

// The nodes' reports about shards travel as a group that has no watch.
void stage_world::watch_network() {
  const auto watch_of = [this](const peer_message& message) {
    const auto found = groups_.find(about(message).group);
    return found != groups_.end() ? found->second.get() : nullptr;
  };
  network_.watch([watch_of](const peer_message& message) {
    if (auto* watch = watch_of(message))
      watch->leaves(message);
  });
  network_.believes = [this](peer_id from, peer_id to) { return identities_.are_linked(from, to); };
  network_.on_sent = [this, watch_of](std::uint64_t number, const peer_message& message) {
    if (auto* watch = watch_of(message)) // Who rises says so with its first message, and has risen before.
      watch->is_sent(message);
    note_message(trace_event::kind::sends, number, message);
  };
  network_.on_delivered = [this, watch_of](std::uint64_t number, const peer_message& message) {
    note_message(trace_event::kind::hears, number, message);
    links_.carried(about(message).from, about(message).to);
    if (auto* watch = watch_of(message))
      watch->arrives(number, message);
  };
  network_.on_lost = [this](std::uint64_t number, const peer_message& message) {
    note_message(trace_event::kind::loses, number, message);
  };
}

void stage_world::watch_root() {
  checker().on_written = [this](peer_id id, const log_write& write) {
    if (write.truncate_from)
      marks_.hit(sometimes::conflicting_entries_cut_off);
    if (nodes() == 1 && !prepares_ && !write.append.empty()) // A lone node sends no message that would show it.
      group(no_group).note_leader(id, write.append.back().term());
    sessions_.writes(write);
    trace_.fold(id.value() << 32 ^ write.append.size());
  };
  checker().on_durable = [this](peer_id id, const log_write& write) { note_write(id, write); };
  ledger_.on_each = [this](peer_id node, operation_id id, const command& what, std::string_view answer) {
    note_applied(node, what);
    ports_.note_command(id, what);
    if (id != operation_id{})
      faults_.spend_on_command();
    if (runtime_.judge().failed())
      return; // The story ends with what broke the promise.
    auto* event = note(
        trace_event::kind::applies, node,
        [&] {
          return "index " + std::to_string(what.index.value()) + ", operation " + std::to_string(id.value()) + ": "
              + one_line(workload_->in_words(answer));
        },
        what.term);
    if (event != nullptr) {
      event->applied = what.index;
      event->operation = id.value();
    }
  };
  ledger_.on_notice = [this](peer_id node, const command& what, const down_notice& notice) {
    note_applied(node, what);
    ports_.check(what, notice);
    note(
        trace_event::kind::applies, node,
        [&] { return "index " + text(what.index) + ", which may end monitors at node " + text(notice.about.node); },
        what.term);
  };
  ledger_.on_loaded = [this](peer_id node, std::uint64_t position) {
    const auto applied = group(no_group).at(node).applied = ledger_.index_at(position);
    auto* event = note(trace_event::kind::applies, node, [&] {
      return "the state behind " + std::to_string(position) + " commands, the last at index "
          + std::to_string(applied.value());
    });
    if (event != nullptr)
      event->applied = applied;
  };
}

void stage_world::watch_replicators() {
  runtime_.before_message = [this](peer_id owner, const caf::abstract_actor&, caf::mailbox_element& what) {
    if (!what.content().match_elements<follower_heard>())
      return;
    const auto& report = what.content().get_as<follower_heard>(0);
    if (report.is_rolled_back && !damage_.at(report.follower).is_reverted)
      runtime_.judge().fail("I51: node " + text(owner) + " takes node " + text(report.follower)
                            + " for rolled back, and it is not");
  };
}

void stage_world::note_applied(peer_id id, const command& what) {
  group(no_group).applies(id, what);
  levels_.check(id, what);
  sessions_.applies(id, {what.term, what.index});
}

void stage_world::add_node(peer_id id) {
  auto disk = std::make_unique<directory_disk>(chance_.fork(), id, ids(), knobs().segment_bytes);
  identities_.add_node(members_.founders());
  auto& made = at(id);
  made.disk = disk.get();
  made.retired = members_.is_spare(id);
  if (made.retired)
    group(no_group).add_spare(id);
  auto its_options = knobs().options_of(id);
  if (knobs().wall_clocks)
    its_options.wall_clock = [this, id] { return wall_time(id); };
  its_options.lease_clock = [this, id] { return lease_time(id); };
  made.node = std::make_unique<stage_node>(
      stage_node_parts{runtime_,
                       network_,
                       checker(),
                       id,
                       group_id{},
                       configuration::of(ids()),
                       std::move(its_options),
                       std::move(disk),
                       knobs().latency,
                       chance_.fork(),
                       [](const applied_command&) {},
                       {},
                       [this, id](auto) { return make_machine(id); },
                       [this, id](const std::string& why) { faults_.node_ends_itself(id, why); },
                       is_sharded() ? std::optional{shards_.parts_of(id)} : std::nullopt});
}

std::shared_ptr<state_machine> stage_world::make_machine(peer_id id) {
  auto machine = program_.make_machine(id);
  effects_.note_machine(*machine);
  return watch(std::move(machine), ledger_, id);
}

void stage_world::add_group(group_id id, const std::vector<group_member>& members) {
  if (groups_.contains(id))
    return;
  membership voters;
  for (const auto& each : members)
    voters.members[each.id] = {.since = each.since, .votes = true};
  groups_[id] = std::make_unique<group_watch>(*this, id, voters);
}

// -- time ------------------------------------------------------------------------------------------------------------

std::int64_t stage_world::wall_time(peer_id id) {
  const auto ahead = faults_.at(id).clock_ahead / std::chrono::microseconds{1};
  clocks_.note_clock(id, ahead);
  return true_time() + ahead;
}

// The mutant's clock takes each pause for a suspend, as `CLOCK_MONOTONIC` would.
instant stage_world::lease_time(peer_id id) {
  const auto elapsed = TROUPE_MUTANT(K7) ? now() - faults_.at(id).paused_for : now();
  return instant{std::chrono::hours{1} + elapsed * knobs().lease_clock_percent / 100};
}

std::int64_t stage_world::true_time() {
  constexpr auto beginning = std::chrono::seconds{1'700'000'000};
  return std::chrono::duration_cast<std::chrono::microseconds>(beginning + now()).count();
}

duration stage_world::slowest_timeout() const {
  auto slowest = duration::zero();
  for (const auto id : ids())
    slowest = std::max<duration>(slowest, knobs().options_of(id).times.election_timeout_max);
  return slowest;
}

// -- lives -----------------------------------------------------------------------------------------------------------

std::vector<peer_id> stage_world::ids() const {
  std::vector<peer_id> all;
  for (std::uint64_t id = 1; id <= nodes(); ++id)
    all.emplace_back(id);
  return all;
}

void stage_world::preload(peer_id id, const hard_state& vote, const std::vector<term_number>& entries) {
  std::vector<entry_batch> log;
  auto index = log_index{};
  for (const auto each : entries) {
    entry_block_builder block;
    block.add(entry_kind::no_op, {});
    index = index.next();
    log.push_back(entry_batch::stamp(block.take(), each, index, 0));
  }
  prepares_ = true;
  node(id).preload(vote, std::move(log));
  prepares_ = false;
}

void stage_world::start_all() {
  program_.examine();
  if (program_.newest())
    clients_.use_ports(ports_);
  for (const auto id : ids())
    start(id);
  identities_.meet(members_.found());
  for (const auto id : members_.founders().ids().members())
    identities_.send_members(id);
  if (knobs().wanted_level > 1 || program_.newest() || clients_.have_gates()) // A client's command may raise the level.
    levels_.begin_reports();
  if (options_.crash_image_every > 0)
    inspector_.inspect_every(options_.crash_image_every);
  clients_.let_ask(true);
}

void stage_world::start(peer_id id) {
  if (is_alive(id) || is_retired(id))
    return;
  ++at(id).life;
  at(id).started = runtime_.now();
  const auto levels = levels_.at_start(id);
  group(no_group).begins(id, levels.options.own.promised >= 2);
  if (!try_start(id, levels))
    return;
  identities_.begins(id, levels.options.own);
  if (!damage_.survives_start(id))
    return;
  const auto& report = disk(id);
  if (files(id).was_torn())
    marks_.hit(sometimes::torn_write_undone);
  if (report.start() > log_index{})
    marks_.hit(sometimes::start_with_a_snapshot);
  note(
      trace_event::kind::starts, id,
      [&] {
        return "boot " + std::to_string(files(id).boot()) + ", " + in_words(report.vote()) + ", log "
            + std::to_string(report.start().value()) + ".." + std::to_string(report.last().value());
      },
      report.vote().current_term);
  links_.began(id);
  identities_.send_members(id);
  clients_.welcome(id);
  if (is_sharded())
    shards_.welcome(id);
  effects_.start_courier(id);
  ports_.open(id);
  host_reads_.open(id);
  faults_.welcome(id);
}

bool stage_world::try_start(peer_id id, const level_parts& levels) {
  try {
    node(id).start(identities_.members_at(id), levels);
    return true;
  } catch (const storage_error& refused) {
    network_.remove(id);
    damage_.start_is_refused(id, refused.what());
  } catch (const io_error& failure) {
    if (!failure.is_lack_of_room())
      throw;
    // The program ends and says so; whoever looks after it starts it again.
    network_.remove(id);
    files(id).lose_power(chance_);
    marks_.hit(sometimes::start_without_room);
    note(trace_event::kind::strikes, id, [] { return std::string{"has no room to start"}; });
    damage_.retire_if_loss_is_unnoticed(id);
    runtime_.after(std::chrono::milliseconds{500}, [this, id, tried = life(id)] {
      if (life(id) == tried && faults_.at(id).downs == 0)
        start(id);
    });
  }
  return false;
}

void stage_world::stop(peer_id id, bool loses_power) {
  if (!is_alive(id))
    return;
  group(no_group).crashes(id);
  note(
      trace_event::kind::crashes, id, [] { return std::string{}; }, disk(id).vote().current_term);
  node(id).crash(loses_power);
  identities_.ends(id);
  faults_.release_slow_actor(id);
  clients_.cut_off(id);
}

// A sharded node finds again what it had written and not synced: its replicas come and go, and it must sync their list.
void stage_world::kill(peer_id id) {
  if (!is_alive(id))
    return;
  group(no_group).is_killed(id);
  stop(id, !is_sharded() || damage_.at(id).has_lied);
  links_.killed(id);
}

void stage_world::retire(peer_id id, sometimes mark, const std::string& why) {
  if (std::exchange(at(id).retired, true))
    return;
  marks_.hit(mark);
  note(trace_event::kind::strikes, id, [&] { return "takes no part any more: " + why; });
  crash(id);
  if (is_sharded()) // Its groups have lost a member for good.
    members_.begin_operating();
}

void stage_world::give_new_disk(peer_id id) {
  at(id).retired = false;
  damage_.replace_disk(id);
  levels_.forget_promise(id);
}

bool stage_world::has_loss(peer_id id) const {
  return std::ranges::any_of(at(id).node->logs(), [](const auto& each) { return each.second->vote().lost != 0; });
}

std::vector<peer_id> stage_world::able() const {
  auto all = ids();
  std::erase_if(all, [this](peer_id id) {
    return is_retired(id) || damage_.at(id).is_doomed || damage_.at(id).has_lied || has_loss(id);
  });
  return all;
}

void stage_world::demand_liveness() {
  troupe::demand_liveness(*this);
}

// -- the story -------------------------------------------------------------------------------------------------------

trace_event* stage_world::note(trace_event::kind what, peer_id node, const std::function<std::string()>& words,
                               term_number term) {
  return trace_.note(now(), what, node, nobody, term, 0, words);
}

// Reports follow the terms and logs of group 0. So a message of another group has only words.
void stage_world::note_message(trace_event::kind what, std::uint64_t number, const peer_message& message) {
  const auto& sent = about(message);
  const bool is_of_root = sent.group == no_group;
  const auto words = [&] {
    const auto group = groups_.contains(sent.group) ? "group " + text(sent.group) + " t" + text(sent.term) : "status";
    return (is_of_root ? "" : group + ' ') + describe_body(message);
  };
  const bool at_receiver = what == trace_event::kind::hears;
  auto* event = trace_.note(now(), what, at_receiver ? sent.to : sent.from, at_receiver ? sent.from : sent.to,
                            is_of_root ? sent.term : term_number{}, number, words);
  if (event != nullptr && is_of_root)
    event->content = summarize(message);
}

// Entries are written all the time, and seen in the messages that carry and acknowledge them.
void stage_world::note_write(peer_id id, const log_write& write) {
  if (!write.vote && !write.truncate_from && !write.start)
    return;
  auto* event = note(
      trace_event::kind::writes, id,
      [&] {
        std::string words;
        const auto add = [&](const std::string& part) { words += (words.empty() ? "" : ", ") + part; };
        if (prepares_)
          add("before the run");
        if (write.vote)
          add(in_words(*write.vote));
        if (write.start)
          add("log begins behind " + in_words(write.start->before));
        if (write.truncate_from)
          add("cut off from " + std::to_string(write.truncate_from->value()));
        return words;
      },
      write.vote ? write.vote->current_term : term_number{});
  if (event != nullptr)
    event->cut_from = write.truncate_from;
}

void stage_world::overhear(std::string_view line) {
  const auto node = runtime_.player();
  auto at = line.find("event="); // The text before it only names the node, and perhaps a data group.
  if (node == nobody || at == line.npos)
    return;
  const bool is_of_root = number_after(line.substr(0, at), "group=").value_or(0) == 0;
  at = is_of_root ? at : line.find("group=");
  trace_event event{now(), trace_event::kind::logs, node, nobody, {}, 0, std::string{line.substr(at)}};
  if (const auto from = number_after(line, "event=log_cut from="); from && is_of_root)
    event.cut_from = log_index{*from};
  trace_.remark(std::move(event));
}

std::vector<node_standing> stage_world::standings() {
  std::vector<node_standing> all;
  auto& root = group(no_group);
  for (const auto id : ids()) {
    const auto& disk = node(id).disk();
    const auto position = [](log_index index, const logged_entry* entry) {
      return log_position{entry == nullptr ? term_number{} : entry->term, index};
    };
    all.push_back({id,
                   is_retired(id)                                                            ? "out"
                       : !is_alive(id)                                                       ? "down"
                       : id == root.leader() && root.has_risen(id, disk.vote().current_term) ? "leads"
                                                                                             : "lives",
                   disk.vote(), position(disk.start(), disk.durable_at(disk.start())),
                   position(disk.last_written(), disk.written_at(disk.last_written())),
                   position(disk.last(), disk.durable_at(disk.last())), root.at(id).told_commit, root.at(id).applied});
  }
  return all;
}

peer_id stage_world::at_fault() const {
  return inspector_.looked_at() != nobody ? inspector_.looked_at() : runtime_.player();
}

// -- runs ------------------------------------------------------------------------------------------------------------

run_result play(std::uint64_t seed, const world_options& options, const workload_maker& clients,
                const std::function<void(stage_world& world)>& story) {
  run_result result;
  stage_world world{seed, options, clients(options.knobs)};
  std::optional<log_listener> listener;
  std::optional<timeline_recorder> recorder;
  if (options.tells) {
    listener.emplace([&](std::string_view line) { world.overhear(line); });
    recorder.emplace(timeline_source{world.runtime(), world.trace(), world.network(), world.checker(), world.nodes(),
                                     &world.faults().present()});
  }
  try {
    story(world);
    world.runtime().judge().demand();
  } catch (const story_failed& failure) {
    result.violation = failure.what();
  }
  const auto breaker = world.at_fault();
  result.virtual_time = world.runtime().now() - world.runtime().started_at();
  result.steps = world.runtime().steps();
  result.messages = world.network().counts().sent;
  result.operations = world.ledger().tally();
  result.marks = world.marks();
  if (result.violation)
    world.trace().note(result.virtual_time, trace_event::kind::breaks, breaker, nobody, {}, 0,
                       [&] { return *result.violation; });
  if (options.tells) {
    result.details = world.runtime().judge().details();
    result.standings = world.standings();
    result.changes = recorder->changes();
  }
  result.hash = world.trace().hash();
  result.events = world.trace().take();
  return result;
}

void play_phases(stage_world& world, const run_options& options) {
  for (std::size_t i = 0; i < options.pasts.size(); ++i)
    world.preload(peer_id{i + 1}, options.pasts[i].vote, options.pasts[i].log);
  world.start_all();
  if (!options.pasts.empty())
    demand_leader_of_first_quorum(world);
  if (world.is_sharded())
    world.moves().begin(options.strikes_after_steps);
  world.program().begin_upgrade(options.lasts);
  world.faults().follow(options.plan);
  world.runtime().run_for(options.lasts);
  if (options.demands_liveness)
    world.demand_liveness();
}

run_result play(std::uint64_t seed, const run_options& options, const workload_maker& clients) {
  return play(seed, options.world, clients, [&](stage_world& world) { play_phases(world, options); });
}

} // namespace troupe
