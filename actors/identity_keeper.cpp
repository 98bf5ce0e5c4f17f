#include "actors/identity_keeper.hpp"

#include "actors/founding/founder.hpp"
#include "actors/link/loopback_name.hpp"
#include "actors/log_quotes.hpp"
#include "actors/logging.hpp"
#include "actors/loop/escaped_exception.hpp"
#include "actors/loop/labelled_actor.hpp"
#include "actors/loop/loop_actor.hpp"
#include "actors/loop/outbox.hpp"
#include "actors/members/remedies.hpp"
#include "actors/support/log_throttle.hpp"
#include "messages/terms.hpp"
#include "persistence/errors.hpp"

#include <exception>
#include <optional>
#include <utility>

namespace troupe {

/// See `attach_node`.
struct node_attached {
  node_actor node;
  acceptor_actor links;
};

} // namespace troupe

TROUPE_LOCAL_MESSAGE(node_attached)

namespace troupe {

namespace {

/// As often as the store does.
constexpr auto look_for_room_every = std::chrono::milliseconds{500};

/// A leader that has removed itself needs a moment to answer what it took.
constexpr auto end_after_removal = std::chrono::milliseconds{500};

/// How long a node that must end waits for its disk to record why. Without that record, its next start asks the others.
constexpr auto end_without_record = std::chrono::seconds{5};

constexpr auto warn_of_join_every = std::chrono::seconds{5};

using keeper_actor = link_listener::extend<reacts_to<members_committed>, reacts_to<store_promise>, reacts_to<link_due>,
                                           reacts_to<founding_due>, reacts_to<node_attached>>;

/// Tells the node why it is refused. If that is final, Raft stops in all groups, and the links close.
void pass_refusal(auto& from, const node_attached& to, const node_refused& refusal) {
  from.send(to.node, refusal);
  if (refusal.is_final)
    stop_links({}, to.links);
}

/// Records other nodes' identities and this node's promise durably, and learns when they refuse this node. Detached,
/// because it writes to disk once per start of a peer.
class identity_keeper : public seam::actor<keeper_actor::base> {
public:
  identity_keeper(caf::actor_config& config, std::shared_ptr<data_directory> directory, node_end_handler on_end,
                  endpoint listen, std::vector<member_info> members)
      : actor{config}, directory_{std::move(directory)}, on_end_{std::move(on_end)}, listen_{std::move(listen)},
        members_{std::move(members)} {
    watch_exceptions(*this);
  }

  behavior_type make_behavior() override {
    if (!directory_->ticket().empty())
      delayed_send(this, warn_of_join_every, founding_due{});
    return {
        [this](founding_due) { warn_unless_joined(); },
        [this](const link_up& m) { forget_refusal(m.peer); },
        [this](const link_down& m) { forget_refusal(m.peer); },
        [this](const link_refused& m) { note_refusal(m); },
        [this](const peer_identified& m) { remember(m); },
        [this](const members_committed& m) {
          members_ = m.members.listed();
          count_refusals();
          unnoted_members_ = m.members;
          std::erase_if(unnoted_, [&](const auto& each) { return !m.members.has(each.first, each.second.met.disk); });
          note_all();
        },
        [this](const store_promise& m) {
          unnoted_promise_ = m;
          note_all();
        },
        [this](link_due) {
          is_removed_ = true;
          refused_ = {removed_from_cluster(), true};
          report_refusal();
        },
        [this](const node_attached& m) {
          attached_ = m;
          report_refusal();
        },
    };
  }

  void on_end() override {
    directory_.reset();
    attached_ = {};
    unnoted_.clear();
    unnoted_promise_.reset();
  }

private:
  void note_refusal(const link_refused& m) {
    refusals_[m.peer] = m.words;
    if (!ends_node(m.reason) || refused_.is_final)
      return count_refusals();
    refused_ = {m.words, true};
    report_refusal();
    try {
      directory_->remember_refusal();
    } catch (const std::exception& failure) {
      logs().error("event=refusal_not_noted why={}", in_log_quotes(failure.what())); // It ends anyway.
    }
  }

  void forget_refusal(peer_id of) {
    refusals_.erase(of);
    count_refusals();
  }

  void count_refusals() {
    const auto words = why_refused(directory_->identity().node, members_, refusals_);
    if (!refused_.is_final && std::exchange(refused_.words, words) != words)
      report_refusal();
  }

  /// After a final refusal, the reply to `ask_state` proves that all groups have stopped. Only then comes `on_end`.
  void report_refusal() {
    if (!attached_.node)
      return;
    pass_refusal(*this, attached_, refused_);
    if (!refused_.is_final)
      return;
    const auto end = [this] { on_end_({node_end::reason::bad_data, refused_.words, is_removed_}); };
    request(attached_.node, caf::infinite, ask_state{})
        .then([end](const peer_state&) { end(); }, [end](const caf::error&) { end(); });
  }

  void warn_unless_joined() {
    const auto why = why_not_joined(directory_->identity().node, directory_->changed_members().listed());
    if (why.empty() || refused_.is_final)
      return;
    logs().warn("event=not_joined why={}", in_log_quotes(refused_.words.empty() ? why : refused_.words));
    delayed_send(this, warn_of_join_every, founding_due{});
  }

  /// Only the last record of each peer counts. One without a reply address is our own retry after a full disk.
  void remember(const peer_identified& m) {
    if (m.to)
      unnoted_[m.peer] = m;
    else
      is_waiting_ = false;
    note_all();
  }

  void note_all() {
    try {
      if (unnoted_members_)
        note(*unnoted_members_);
      unnoted_members_.reset();
      for (; !unnoted_.empty(); unnoted_.erase(unnoted_.begin()))
        note(unnoted_.begin()->second);
      if (unnoted_promise_)
        note(*unnoted_promise_);
      unnoted_promise_.reset();
    } catch (const io_error& failure) {
      failure.can_wait() ? wait_for_room(failure) : fail(failure);
    } catch (const std::exception& failure) {
      fail(failure);
    }
  }

  void note(const membership& members) {
    const auto* before = directory_->changed_members().find(directory_->identity().node);
    if (const auto* own = members.find(directory_->identity().node); own && before && own->is_moved(*before))
      logs().warn("event=moved address={0} remedy=\"restart this node with {1}{0}\"", own->address, terms().listen_at);
    directory_->remember_members(members);
    for (const auto& [id, each] : members.members)
      if (const auto address = parse_endpoint(each.address); address && each.is_invited())
        warn_if_on_loopback(listen_, {{id, *address}});
    const auto ids = members.ids();
    logs().info("event=members version={} voters={} old_voters={} learners={}", members.version, listed(ids.incoming),
                listed(ids.outgoing), listed(ids.learners));
    if (members.has_removed(directory_->uuid()))
      delayed_send(this, end_after_removal, link_due{});
  }

  static std::string listed(const std::vector<peer_id>& ids) {
    std::string text;
    for (const auto id : ids)
      text += (text.empty() ? "" : ",") + std::to_string(id.value());
    return text.empty() ? "none" : text;
  }

  void note(const peer_identified& m) {
    directory_->remember_peer(m.peer, {m.met.disk, m.met.boot, m.met.start_id, m.met.refused});
    send(m.to, peer_noted{m.peer, m.met}); // Not if it failed.
  }

  void note(const store_promise& m) {
    directory_->remember_promise(m.level);
    send(m.peer, level_promised{m.level});
  }

  /// A full disk is a state and no failure. Until there is room the peer is not listened to; the others are.
  void wait_for_room(const std::exception& failure) {
    if (const auto times = said_.times("full", clock().now()); times > 0)
      logs().warn("event=peer_not_noted times={} why={}", times, in_log_quotes(failure.what()));
    if (!std::exchange(is_waiting_, true))
      delayed_send(this, look_for_room_every, peer_identified{});
  }

  void fail(const std::exception& failure) {
    on_end_({node_end::reason::failed, failure.what()});
    quit(seam::failure_reason);
  }

  std::shared_ptr<data_directory> directory_;
  node_end_handler on_end_;
  endpoint listen_;
  std::vector<member_info> members_;
  node_attached attached_;
  std::map<peer_id, std::string> refusals_; ///< The words of each node that refuses this one now.
  node_refused refused_;
  bool is_removed_ = false;
  std::map<peer_id, peer_identified> unnoted_;
  std::optional<membership> unnoted_members_;
  std::optional<store_promise> unnoted_promise_;
  bool is_waiting_ = false; ///< For room.
  log_throttle said_;
};

/// Passes all messages on to the identity keeper, which may be waiting for a disk that hangs.
/// So it stops a node that is removed or refused for good, and ends it if the keeper has not done so in time.
class keeper_guard : public on_loop<keeper_actor::base> {
public:
  keeper_guard(caf::actor_config& config, keeper_actor keeper, uuid disk, node_end_handler on_end)
      : on_loop{config}, keeper_{std::move(keeper)}, disk_{disk}, on_end_{std::move(on_end)} {}

  behavior_type make_behavior() override {
    return {
        [this](const link_up& m) { send(keeper_, m); },
        [this](const link_down& m) { send(keeper_, m); },
        [this](const peer_identified& m) { send(keeper_, m); },
        [this](const store_promise& m) { send(keeper_, m); },
        [this](const link_refused& m) {
          send(keeper_, m);
          if (ends_node(m.reason))
            stop_after({}, {node_end::reason::bad_data, m.words});
        },
        [this](const members_committed& m) {
          send(keeper_, m);
          if (m.members.has_removed(disk_))
            stop_after(end_after_removal, {node_end::reason::bad_data, removed_from_cluster(), true});
        },
        [this](const node_attached& m) { send(keeper_, attached_ = m); },
        [this](link_due) {
          if (attached_.node)
            pass_refusal(*this, attached_, {end_->words, true});
          delayed_send(this, end_without_record, founding_due{});
        },
        [this](founding_due) {
          const outbox_bypass bypass;
          on_end_(*end_);
        },
    };
  }

  void on_end() override {
    keeper_ = nullptr;
    attached_ = {};
  }

private:
  void stop_after(duration delay, node_end end) {
    if (end_)
      return;
    end_ = std::move(end);
    delayed_send(this, delay, link_due{});
  }

  keeper_actor keeper_;
  uuid disk_;
  node_end_handler on_end_;
  node_attached attached_;
  std::optional<node_end> end_;
};

} // namespace

std::string warn_if_on_loopback(const endpoint& listen, const std::map<peer_id, endpoint>& others) {
  auto why = check_loopback_name(listen, others);
  if (!why.empty())
    logs().warn("event=listens_on_loopback why={}", in_log_quotes(why));
  return why;
}

identity_actors spawn_identity_keeper(caf::actor_system& system, const std::shared_ptr<data_directory>& directory,
                                      const node_end_handler& on_end, const endpoint& listen,
                                      const std::vector<member_info>& members) {
  const keeper_actor keeper =
      system.spawn<with_log_label<identity_keeper>, caf::detached>(directory, on_end, listen, members);
  return {spawn_on_loop<keeper_guard>(system, keeper, directory->uuid(), on_end), caf::actor_cast<caf::actor>(keeper)};
}

void attach_node(const identity_actors& to, const node_actor& node, const acceptor_actor& links) {
  caf::anon_send(caf::actor_cast<keeper_actor>(to.guard), node_attached{node, links});
}

} // namespace troupe
