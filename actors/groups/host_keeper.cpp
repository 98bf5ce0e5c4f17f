// The keeper of a host. It matches the list with the catalog, makes and ends peers, and calls group 0.
#include "actors/answering.hpp"
#include "actors/groups/catalog_client.hpp"
#include "actors/groups/census.hpp"
#include "actors/groups/group_change.hpp"
#include "actors/groups/host_node.hpp"
#include "actors/groups/hosted_peer.hpp"
#include "actors/groups/kind_levels.hpp"
#include "actors/groups/list_plan.hpp"
#include "actors/groups/member_repairs.hpp"
#include "actors/groups/notice_order.hpp"
#include "actors/log_quotes.hpp"
#include "actors/logging.hpp"
#include "actors/placement.hpp"
#include "actors/port/port.hpp"
#include "actors/support/log_throttle.hpp"
#include "messages/mutant_names.hpp"
#include "messages/text.hpp"
#include "persistence/errors.hpp"

#include <optional>
#include <set>
#include <unordered_map>

namespace troupe::groups {

namespace {

/// After a full disk or a refused call, the keeper tries again so often.
constexpr auto keeper_retries_every = std::chrono::milliseconds{250};

/// A replica from `open_group` to the end of its peer.
struct kept_replica : hosted_replica {
  open_group program;          ///< Until the peer is made.
  caf::response_promise asker; ///< Likewise.
  bool has_machine = false;
  peer_actor peer = {};
  std::optional<std::string> failure = {};
};

class host_keeper final : public on_loop<caf::event_based_actor> {
public:
  host_keeper(caf::actor_config& config, host_parts parts, shared_disk disk, caf::actor its_switch)
      : on_loop{config}, parts_{std::move(parts)}, disk_{std::move(disk)}, switch_{std::move(its_switch)},
        plan_{parts_.self, parts_.session.disk}, levels_{parts_.self, parts_.session.disk, parts_.session.boot,
                                                         parts_.max_program_version, parts_.options.client_deadline} {}

  caf::behavior make_behavior() override {
    set_down_handler([this](const caf::down_msg& m) { note_end(m.source); });
    for (const auto& [id, replica] : listed().replicas)
      census_.note_replica(id, true);
    report_list();
    return {[this](catalog_update& m) { note_update(m); },
            [this](const catalog_replied& m) {
              client_.note_reply(m.number, m.result);
              request_end_of_turn();
            },
            [this](const ask_catalog& m) { return ask(m); },
            [this](open_group& m) { return open(std::move(m), make_response_promise()); },
            [this](const replica_opened& m) { start_peer(m); },
            [this](const replica_failed& m) { note_failure(m); },
            [this](const members_learned& m) { note_members(m); },
            [this](const store_promise& m) { note_promise(m); },
            [this](const link_sighting& m) { note_sighting(m); },
            [this](const change_group& m) { return change_members(m); },
            [this](const check_leaving& m) { return check_host(m); },
            [this](const watch_groups& m) { add_listener(m.listener); },
            [this](deadline_due) { retry(); },
            [this](const host_attached& m) {
              monitor(root_ = m.root);
              port_ = m.other;
            },
            [this](stop_peer) { stop(); }};
  }

  void on_end() override {
    is_stopping_ = true;
    client_.close();
    close_disk(disk_);
    replicas_.clear();
    listeners_.clear();
    promises_.clear();
    parts_ = {};
    disk_ = {};
    root_ = nullptr;
    switch_ = port_ = nullptr;
  }

private:
  [[nodiscard]] const host_list_content& listed() const { return parts_.list->content(); }

  // -- the catalog and the list --------------------------------------------------------------------------------------

  void note_update(catalog_update& update) {
    if (update.loaded) {
      catalog_ = std::move(*update.loaded);
      census_.note_all(catalog_, hosts_);
      for (const auto& [id, replica] : listed().replicas)
        plan_.note_change(id);
      for (const auto& [id, entry] : catalog_.groups())
        note_entry(id);
      for (const auto& [kind, supported] : levels_.supported())
        changed_kinds_.insert(kind);
    }
    for (const auto& [index, command] : update.commands) {
      const auto [answer, kind] = catalog_.apply(index, command);
      if (answer.group != group_id{})
        note_entry(answer.group);
      if (!kind.empty())
        changed_kinds_.insert(kind);
    }
    request_end_of_turn();
  }

  void note_entry(group_id id) {
    plan_.note_change(id);
    census_.note_entry(id, catalog_, hosts_);
    if (const auto* entry = catalog_.find(id); entry != nullptr && adopt(id, entry->members))
      send(switch_, members_learned{id, entry->members});
  }

  // All that has arrived in one turn shares the list's syncs.
  void end_turn() override {
    if (is_stopping_)
      return;
    changed_kinds_.insert_range(levels_.update_holds(catalog_, hosts_, clock().now()));
    report_list(); // The write may take long.
    if (!is_resting_ || fault_ == disk_fault::none)
      write_list();
    notify_listeners();
    client_.step(list_plan::is_current(catalog_, listed()) ? catalog_.version() : 0, clock().now());
    for (const auto& kind : std::exchange(changed_kinds_, {}))
      report_levels_of(kind);
    if (!is_resting_ && list_plan::is_current(catalog_, listed()) && !client_.is_informing())
      client_.inform(levels_.publications(catalog_, listed().promises), [this] { is_resting_ = true; });
    for (const auto& [id, repair] : repairs_.step())
      request_repair(id, repair);
    for (auto& each : client_.take_requests(clock().now()))
      call_catalog(std::move(each));
    const bool waits =
        is_resting_ || client_.waits() || repairs_.has_ended() || notices_.has_waiting() || levels_.awaits_setting();
    if (waits && !std::exchange(is_retry_due_, true))
      delayed_send(this, keeper_retries_every, deadline_due{});
  }

  void retry() {
    is_retry_due_ = is_resting_ = false;
    for (const auto id : repairs_.resume())
      check_members(id);
    client_.retry();
    request_end_of_turn();
  }

  void write_list() {
    auto fault = disk_fault::none;
    try {
      const auto [removal, notices, addition] = plan_.step(catalog_, listed());
      unlist(removal, notices);
      list(addition);
    } catch (const io_error& failure) {
      if (!failure.can_wait())
        return fail_host(failure.what());
      if (const auto times = logged_.times("full", clock().now()); times > 0)
        logs().warn("event=groups_not_listed times={} why={}", times, in_log_quotes(failure.what()));
      fault = failure.fault();
      is_resting_ = true;
    } catch (const std::exception& failure) {
      return fail_host(failure.what());
    }
    if (std::exchange(fault_, fault) != fault)
      report_list();
  }

  void unlist(const host_list_change& change, const std::vector<group_left>& notices) {
    if (notices.empty())
      return;
    parts_.list->write(change);
    for (const auto& each : notices) {
      census_.note_replica(each.id, false);
      const auto found = replicas_.find(each.id);
      if (found == replicas_.end())
        send(disk_.persister, forget_replica{each.id});
      else if (found->second.peer)
        send(found->second.peer, stop_peer{});
      logs().info("event=replica_deleted group={}", each.id.value());
      notices_.add(each, found != replicas_.end(), clock().now());
    }
    report_list();
  }

  void list(const host_list_change& change) {
    if (!change.added.replicas.empty() || !change.added.promises.empty()) {
      parts_.list->write(change);
      for (const auto& [id, replica] : change.added.replicas)
        census_.note_replica(id, true);
      report_list();
    }
    for (const auto& promise : std::exchange(promises_, {}))
      send(promise.peer, level_promised{promise.level});
    for (const auto& [id, replica] : change.added.replicas) {
      logs().info("event=replica_created group={} name={}", id.value(), in_log_quotes(replica.name));
      notices_.add({id, replica.kind, replica.name});
    }
  }

  void report_list() {
    auto counts = census_.count(catalog_, listed().replicas);
    counts.version_held_by = levels_.lowest_setting().by;
    send(switch_, list_report{std::move(counts), fault_});
  }

  void fail_host(const std::string& why) {
    parts_.on_fatal(why);
    stop();
  }

  void call_catalog(catalog_client::request asked) {
    const auto reply = [self = caf::actor_cast<caf::weak_actor_ptr>(this), number = asked.number](outcome result) {
      if (const auto keeper = self.lock())
        caf::anon_send(caf::actor_cast<caf::actor>(keeper), catalog_replied{number, std::move(result)});
    };
    send(port_, call{asked.what, std::move(asked.content), std::make_shared<awaited_outcome>(reply)});
  }

  // -- the program's calls -------------------------------------------------------------------------------------------

  void add_listener(const group_listener& listener) {
    monitor(listeners_.emplace_back(listener));
    for (const auto& [id, replica] : listed().replicas)
      if (!notices_.holds_arrival(id))
        send(listener, group_arrived{id, replica.kind, replica.name});
  }

  void notify_listeners() {
    for (const auto& notice : notices_.step(clock().now()))
      for (const auto& each : listeners_)
        std::visit([&](const auto& one) { send(each, one); }, notice);
  }

  caf::response_promise ask(const ask_catalog& asked) {
    auto asker = make_response_promise();
    const auto reply = [asker](group_result m) mutable { asker.deliver(std::move(m)); };
    std::visit([&](const auto& what) { client_.ask(what, reply); }, asked.what);
    request_end_of_turn();
    return asker;
  }

  caf::response_promise check_host(const check_leaving& asked) {
    auto asker = make_response_promise();
    client_.check_leaving(asked.host, asked.is_replaced,
                          [asker](std::string why) mutable { asker.deliver(std::move(why)); });
    request_end_of_turn();
    return asker;
  }

  // This host may not have learned yet of a host that has just joined. A read waits for that.
  caf::response_promise change_members(const change_group& asked) {
    auto asker = make_response_promise();
    if (asked.change.what != member_change::kind::add && asked.change.what != member_change::kind::replace)
      request_change(asked, asker);
    else
      client_.read([this, asked, asker](const auto&) { request_change(asked, asker); });
    request_end_of_turn();
    return asker;
  }

  void request_change(const change_group& asked, caf::response_promise asker) {
    const auto refuse = [&](std::string why) {
      asker.deliver(change_outcome{{change_result::kind::not_done, std::move(why)}});
    };
    if (has_left(asked))
      return void(asker.deliver(change_outcome{{change_result::kind::done}}));
    const auto found = replicas_.find(asked.id);
    if (found == replicas_.end() || !found->second.peer || is_stopping_)
      return refuse("the group does not run at this host; ask another member");
    const auto change = request_for(asked.change, hosts_);
    if (!change)
      return refuse(change.error());
    const auto& kind = found->second.listed.kind;
    if (const auto fits = check_version(catalog_, *change, kind, promise_for(kind, listed().promises)); !fits)
      return refuse(fits.error());
    // This host's own removal may end the peer before that has replied.
    auto reply = [this, asked, asker](change_outcome result) mutable {
      asker.deliver(has_left(asked) ? change_outcome{{change_result::kind::done}} : std::move(result));
      end_request();
    };
    ++requests_;
    request(untyped(found->second.peer), caf::infinite, *change)
        .then([reply](change_outcome& m) mutable { reply(std::move(m)); },
              [reply](const caf::error&) mutable {
                reply({{change_result::kind::unknown, "the group has stopped at this host"}});
              });
  }

  /// Returns whether that change removes this host, and the catalog shows it as done.
  [[nodiscard]] bool has_left(const change_group& asked) const {
    const auto* entry = catalog_.find(asked.id);
    return asked.change.what == member_change::kind::remove && asked.change.id == parts_.self && entry != nullptr
        && entry->members.has_removed(parts_.session.disk);
  }

  // -- peers ---------------------------------------------------------------------------------------------------------

  caf::response_promise open(open_group program, caf::response_promise asker) {
    const auto id = program.id;
    const auto refuse = [&](const auto& failure) {
      auto own = asker;
      own.deliver(group_opened{{}, 0, std::make_exception_ptr(failure)});
      return asker;
    };
    if (is_stopping_)
      return refuse(std::runtime_error{"the group_host has stopped"});
    if (!listed().replicas.contains(id))
      return refuse(no_such_group{"this host has no replica of group " + text(id)});
    if (const auto former = replicas_.find(id); former != replicas_.end()) {
      const std::runtime_error is_made{"group " + text(id) + " is made already; destroy its former owner first"};
      if (!former->second.peer)
        return refuse(is_made);
      // The program may have learned of that peer's end before this actor.
      ++requests_;
      request(former->second.peer, caf::infinite, ask_state{})
          .then(
              [this, asker, is_made](const peer_state&) mutable {
                asker.deliver(group_opened{{}, 0, std::make_exception_ptr(is_made)});
                end_request();
              },
              [this, asker, program, peer = former->second.peer.address()](const caf::error&) {
                note_end(peer);
                open(program, asker);
                end_request();
              });
      return asker;
    }
    const auto tail_bytes = program.options.limits.log_window_bytes;
    const bool has_machine = program.machine != nullptr;
    replicas_.emplace(id,
                      kept_replica{{listed().replicas.at(id), ++openings_}, std::move(program), asker, has_machine});
    if (const auto* entry = catalog_.find(id); entry != nullptr && entry->members.find(parts_.self) != nullptr)
      adopt(id, entry->members);
    send(disk_.persister, open_replica{id, std::min(tail_bytes, std::size_t{1} << 20)});
    return asker;
  }

  void end_request() {
    --requests_;
    quit_if_stopped();
  }

  void start_peer(const replica_opened& opened) {
    const auto id = opened.group;
    auto& replica = replicas_.at(id);
    const auto supported = replica.program.supported;
    try {
      if (is_stopping_)
        throw std::runtime_error{"the group_host has stopped"};
      if (!listed().replicas.contains(id))
        throw no_such_group{"this host has no replica of group " + text(id)};
      if (!opened.trouble.empty())
        throw std::runtime_error{opened.trouble};
      replica.peer = make_hosted_peer(*this, parts_, disk_, replica, std::exchange(replica.program, {}), opened.found);
    } catch (...) {
      if (opened.trouble.empty())
        send(disk_.persister, release_log{id});
      replica.asker.deliver(group_opened{{}, 0, std::current_exception()});
      replica.failure = current_exception_text();
      return end_replica(id);
    }
    groups_of_peers_[replica.peer.id()] = id;
    monitor(replica.peer);
    census_.note_replica(id, false);
    if (replica.has_machine)
      levels_.note_supported(replica.listed.kind, supported);
    report_levels(replica);
    check_members(id);
    const bool is_new = opened.found->log.vote.current_term == term_number{};
    send(switch_,
         replica_started{id, replica.listed.kind, replica.listed.name, replica.peer, replica.listed.members, is_new});
    std::exchange(replica.asker, {})
        .deliver(group_opened{replica.peer, parts_.session.start + replica.opening, {}, parts_.shared->unanswered});
    request_end_of_turn();
  }

  // A peer reports its failure before it ends.
  void note_failure(const replica_failed& failure) {
    const auto found = replicas_.find(failure.id);
    if (found == replicas_.end() || found->second.opening != failure.opening)
      return;
    found->second.failure = failure.why;
    send(found->second.peer, stop_peer{});
  }

  void note_end(const caf::actor_addr& ended) {
    std::erase_if(listeners_, [&](const auto& each) { return each.address() == ended; });
    if (root_.address() == ended)
      root_ = nullptr;
    if (const auto group = groups_of_peers_.extract(ended.id()))
      end_replica(group.mapped());
    quit_if_stopped();
  }

  void end_replica(group_id id) {
    const auto replica = std::move(replicas_.extract(id).mapped());
    census_.note_replica(id, listed().replicas.contains(id));
    request_end_of_turn();
    if (!listed().replicas.contains(id)) {
      send(disk_.persister, forget_replica{id});
      notices_.note_end(id);
    } else if (replica.failure && !is_stopping_) {
      logs().error("event=group_failed group={} name={} why={}", id.value(), in_log_quotes(replica.listed.name),
                   in_log_quotes(*replica.failure));
      notices_.add({id, replica.listed.kind, replica.listed.name, group_left::reason::failed, *replica.failure},
                   /*is_running=*/false, clock().now());
      if (TROUPE_MUTANT(failed_replica_is_forgotten))
        send(disk_.persister, forget_replica{id});
    }
    notify_listeners();
    quit_if_stopped();
  }

  void stop() {
    if (std::exchange(is_stopping_, true))
      return;
    client_.close();
    for (auto& [id, replica] : replicas_)
      if (replica.peer)
        send(replica.peer, stop_peer{});
    monitor(disk_.persister);
    set_down_handler([this](const caf::down_msg& m) {
      // A disk that has failed answers no `open_replica`.
      for (auto next = replicas_.begin(); m.source == disk_.persister.address() && next != replicas_.end();)
        if (const auto& [id, replica] = *next++; !replica.peer)
          start_peer({id, "the disk has failed", nullptr});
      note_end(m.source);
    });
    quit_if_stopped();
  }

  void quit_if_stopped() {
    if (is_stopping_ && replicas_.empty() && !root_ && requests_ == 0)
      quit();
  }

  // -- members and versions ------------------------------------------------------------------------------------------

  void note_members(const members_learned& learned) {
    if (learned.id == group_id{})
      return note_hosts(learned.members);
    adopt(learned.id, learned.members);
    client_.note_members(learned.id, learned.members);
    request_end_of_turn();
  }

  void note_hosts(const membership& hosts) {
    if (std::exchange(hosts_, hosts).version == hosts.version)
      return;
    census_.note_all(catalog_, hosts_);
    for (const auto& [id, replica] : replicas_)
      check_members(id);
    request_end_of_turn();
  }

  /// Returns whether a replica here has taken these members as newer. A peer is made with members that name it.
  bool adopt(group_id id, const membership& members) {
    const auto found = replicas_.find(id);
    if (found == replicas_.end() || members.version <= found->second.listed.members.version
        || (!found->second.peer && !members.has(parts_.self, parts_.session.disk)))
      return false;
    found->second.listed.members = members;
    report_levels(found->second);
    check_members(id);
    return true;
  }

  void check_members(group_id id) {
    if (const auto found = replicas_.find(id); found != replicas_.end() && found->second.peer)
      repairs_.note(id, found->second.listed.members, hosts_);
    request_end_of_turn();
  }

  void request_repair(group_id id, const change_request& repair) {
    const auto end = [this, id] {
      repairs_.end(id);
      request_end_of_turn();
    };
    const auto found = replicas_.find(id);
    if (found == replicas_.end() || !found->second.peer)
      return end();
    request(untyped(found->second.peer), caf::infinite, repair)
        .then([end](const change_outcome&) { end(); }, [end](const caf::error&) { end(); });
  }

  void note_promise(const store_promise& promise) {
    if (const auto group = groups_of_peers_.find(promise.peer.id()); group != groups_of_peers_.end()) {
      plan_.note_promise(replicas_.at(group->second).listed.kind, promise.level);
      promises_.push_back(promise);
      request_end_of_turn();
    }
  }

  void note_sighting(const link_sighting& seen) {
    const auto* host = hosts_.find(seen.peer);
    if (!levels_.note(seen, clock().now()))
      return;
    if (census_.note_host(seen.peer, levels_.is_connected(seen.peer)))
      census_.note_all(catalog_, hosts_);
    for (const auto& [kind, supported] : levels_.supported())
      if (host != nullptr && levels_.is_upgrading(catalog_, kind, *host))
        changed_kinds_.insert(kind);
    request_end_of_turn();
  }

  void report_levels_of(const std::string& kind) {
    for (const auto& [id, replica] : replicas_)
      if (replica.listed.kind == kind)
        report_levels(replica);
  }

  void report_levels(const kept_replica& replica) {
    if (!replica.peer || !replica.has_machine)
      return;
    if (const auto* hold = levels_.hold_of(replica.listed.kind))
      send(replica.peer, *hold);
    for (const auto& each : levels_.reports(catalog_, replica.listed.kind, replica.listed.members))
      send(replica.peer, each);
  }

  host_parts parts_;
  shared_disk disk_;
  caf::actor switch_;
  peer_actor root_;
  caf::actor port_;
  std::vector<group_listener> listeners_;
  notice_order notices_;
  bool is_stopping_ = false;

  catalog catalog_;
  membership hosts_;
  list_plan plan_;
  catalog_client client_{catalog_, hosts_, parts_.options.client_deadline};
  replica_census census_{parts_.self};
  disk_fault fault_ = disk_fault::none; ///< Why the list's last write has failed.
  log_throttle logged_;
  bool is_resting_ = false; ///< A write or a call has failed, and waits for the timer.
  bool is_retry_due_ = false;
  member_repairs repairs_;

  std::map<group_id, kept_replica> replicas_;
  std::unordered_map<caf::actor_id, group_id> groups_of_peers_; ///< Looked up only.
  std::uint64_t openings_ = 0;
  std::size_t requests_ = 0; ///< To peers, on behalf of the program. It gets their replies before this actor ends.

  kind_levels levels_;
  std::vector<store_promise> promises_; ///< Not durable yet.
  std::set<std::string> changed_kinds_;
};

} // namespace

caf::actor spawn_host_keeper(caf::actor_system& system, const host_parts& parts, const shared_disk& disk,
                             const caf::actor& its_switch) {
  return spawn_at<host_keeper, caf::actor>(system, parts.where.archivist, parts, disk, its_switch);
}

} // namespace troupe::groups
