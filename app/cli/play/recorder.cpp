#include "app/cli/play/recorder.hpp"

#include "actors/peer/peer.hpp"
#include "actors/replicator/replicator.hpp"
#include "messages/node_events.hpp"
#include "messages/text.hpp"

#include <caf/detail/pretty_type_name.hpp>
#include <spdlog/fmt/fmt.h>

namespace troupe::playing {

namespace {

using nlohmann::json;

template <class... Messages>
std::optional<peer_message> message_in(const caf::type_erased_tuple& content,
                                       std::type_identity<std::variant<Messages...>>) {
  std::optional<peer_message> found;
  static_cast<void>(((content.match_element<Messages>(0) && (found = content.get_as<Messages>(0), true)) || ...));
  return found;
}

std::string sent_in_words(message_kind kind) {
  constexpr std::array names{"message",        "pre-vote",       "vote",         "take over",
                             "AppendEntries",  "append reply",   "append reply", "install snapshot",
                             "snapshot reply", "snapshot reply", "forward"};
  return names.at(static_cast<std::size_t>(kind));
}

std::string type_in_words(const std::type_info& type) {
  static const std::map<std::string, std::string> plainer{{"append_entries", "AppendEntries"},
                                                          {"request_vote", "RequestVote"},
                                                          {"submit", "request"},
                                                          {"persist_request", "write this"},
                                                          {"persisted", "it is durable"},
                                                          {"leader_news", "news of the log"},
                                                          {"follower_heard", "follower's progress"},
                                                          {"deadline_due", "timer"},
                                                          {"beat_due", "heartbeat timer"},
                                                          {"notice_due", "send timer"},
                                                          {"exit_msg", "stop"},
                                                          {"down_msg", "an actor has stopped"}};
  auto name = caf::detail::pretty_type_name(type);
  name.erase(0, name.find_last_of(".:") + 1);
  if (const auto found = plainer.find(name); found != plainer.end())
    return found->second;
  std::ranges::replace(name, '_', ' ');
  return name;
}

std::string start_in_words(const raft_state& state) {
  const auto last = state.log.last_index();
  return fmt::format("Node {} starts in term {}, with {}, and {}.", text(state.self), text(state.term()),
                     state.vote.voted_for == nobody ? "no vote cast"
                                                    : "its vote for node " + text(state.vote.voted_for),
                     last == log_index{} ? "an empty log" : "its log up to index " + text(last));
}

/// Returns a node as its disk has it.
json describe_disk(const durable_model& disk) {
  auto terms = json::array();
  for (auto i = disk.start().next(); i <= disk.last(); i = i.next())
    if (const auto term = disk.durable_at(i)->term.value(); terms.empty() || terms.back()[1] != term)
      terms.push_back({i.value(), term});
  return {{"role", "down"},
          {"term", disk.vote().current_term.value()},
          {"votedFor", disk.vote().voted_for.value()},
          {"start", disk.start().value()},
          {"last", disk.last().value()},
          {"durable", disk.last().value()},
          {"terms", terms}};
}

json describe_raft(const raft& peer) {
  const auto& state = peer.state();
  json node{{"role",
             peer.is_leader()                           ? "leader"
                 : state.members().is_voter(state.self) ? "follower"
                                                        : "learner"},
            {"term", state.term().value()},
            {"votedFor", state.vote.voted_for.value()},
            {"start", state.log.base().index.value()},
            {"last", state.log.last_index().value()},
            {"durable", state.disk.durable_last().value()},
            {"commit", state.commit.value()},
            {"applied", state.applied.value()},
            {"terms", json::array()}};
  for (const auto& each : state.log.runs())
    node["terms"].push_back({each.first.value(), each.term.value()});
  if (const auto* running = peer.candidacy()) {
    node["role"] = running->is_pre_vote() ? "pre-candidate" : "candidate";
    for (const auto id : running->votes().granted())
      node["votes"].push_back(id.value());
  }
  return node;
}

} // namespace

std::string to_json_text(const json& value) {
  return value.dump(-1, ' ', false, json::error_handler_t::replace);
}

recorder::recorder(stage_world& world, bool with_bug)
    : world_{world}, listener_{[this](std::string_view line) { note_line(line); }} {
  auto& runtime = world.runtime();
  if (with_bug) {
    harm_.emplace();
    runtime.judge().tolerates = [this](const std::string& why) {
      if (objection_.empty())
        objection_ = why;
      if (harm_)
        harm_->note_violation(why);
      return true;
    };
  }
  runtime.before_time_passes = [this] { finish_frame(); };
  runtime.before_message = [this](peer_id owner, const auto& to, auto& what) { note_message(owner, to, what); };
  runtime.after_message = [this] {
    const auto id = std::exchange(handling_, nobody);
    if (const auto* peer = raft_of(id))
      for (const auto& each : nodes_[id].voice.after(*peer))
        caption(each);
  };
}

recorder::~recorder() {
  auto& runtime = world_.runtime();
  runtime.before_time_passes = runtime.after_message = nullptr;
  runtime.before_message = nullptr;
  runtime.judge().tolerates = nullptr;
}

const raft* recorder::raft_of(peer_id id) {
  const auto* core = id != nobody && world_.is_alive(id) ? look_into(world_.node(id).peer()).core : nullptr;
  return core != nullptr ? &core->its_raft() : nullptr;
}

/// Returns nothing for any other actor than the four kinds.
std::string recorder::name_of(peer_id owner, const caf::abstract_actor* actor) {
  const auto is = [actor](const auto& handle) { return caf::actor_cast<caf::abstract_actor*>(handle) == actor; };
  const auto& node = world_.node(owner);
  for (const auto& [follower, each] : *look_into(node.peer()).replicators)
    if (is(each))
      return "replicator " + text(follower);
  return is(node.peer()) ? "peer" : is(node.persister()) ? "persister" : is(node.applier()) ? "applier" : "";
}

void recorder::note_message(peer_id owner, const caf::abstract_actor& to, caf::mailbox_element& what) {
  const auto* peer = raft_of(owner);
  const auto receiver = peer != nullptr ? name_of(owner, &to) : "";
  const auto* type = what.content().empty() ? nullptr : what.content().type(0).second;
  if (receiver.empty() || type == nullptr || *type == typeid(ask_state))
    return;
  const auto message = message_in(what.content(), std::type_identity<peer_message>{});
  auto sender = what.sender ? name_of(owner, what.sender->get()) : "";
  if (sender.empty())
    sender = message ? "node " + text(about(*message).from) : *type == typeid(submit) ? "client" : "outside";
  note_events();
  note_mail(owner, sender, receiver, type_in_words(*type));
  if (receiver != "peer")
    return;
  auto& node = nodes_[handling_ = owner];
  if (std::exchange(node.life, world_.life(owner)) != world_.life(owner))
    node.voice = {};
  node.voice.before(*peer, message);
}

void recorder::note_mail(peer_id owner, const std::string& from, const std::string& to, const std::string& words) {
  next_["mail"].push_back({owner.value(), from, to, words});
  captions_.push_back(fmt::format("in node {}, {} -> {}: {}", text(owner), from, to, words));
}

void recorder::note_line(std::string_view line) {
  if (handling_ != nobody)
    nodes_[handling_].voice.note_line(line);
  else
    caption(event_in_words(world_.runtime().player(), line));
}

void recorder::caption(const std::string& words) {
  if (!words.empty())
    next_["captions"].push_back(captions_.emplace_back(words));
}

void recorder::note_events() {
  using kind = trace_event::kind;
  for (const auto& events = world_.trace().events(); events_read_ < events.size(); ++events_read_) {
    const auto& event = events[events_read_];
    const auto node = "Node " + text(event.node);
    const bool is_request = event.content.kind == message_kind::append || event.content.kind == message_kind::snapshot;
    next_["t"] = 0; // Any event may change the picture.
    caption(clients_.note(event));
    if (event.what == kind::crashes)
      caption(node + " stops. It keeps only what is on its disk.");
    else if (event.what == kind::sends)
      note_mail(event.node, is_request ? "replicator " + text(event.other) : "peer", "node " + text(event.other),
                sent_in_words(event.content.kind));
    else if (event.what == kind::applies && event.operation != 0)
      note_mail(event.node, "applier", "state machine", "entry " + text(event.applied));
    else if (event.what == kind::starts && !world_.identities().ticket(event.node).empty())
      caption(node + " starts, and asks to join the cluster.");
    else if (event.what == kind::starts && world_.life(event.node) > 1 && raft_of(event.node) != nullptr)
      caption(start_in_words(raft_of(event.node)->state()));
    else if (event.what == kind::tells && harm_)
      harm_->note_answer(event.node);
  }
}

// Index and term name one entry in all logs (Log Matching), so each is described once.
void recorder::note_entries(const raft_log& log) {
  for (auto i = log.last_index();
       i > log.base().index && log.in_window(i) && known_entries_.insert({log.term_at(i), i}).second; i = i.before()) {
    const auto batches = log.entries(i, i, 1);
    const auto entry = *batches.front().begin();
    if (const auto label = entry.kind == entry_kind::configuration ? "C" : clients_.value_in(entry); !label.empty())
      next_["entries"][text(i) + '/' + text(log.term_at(i))] = label;
  }
}

void recorder::note_harm() {
  for (const auto id : world_.ids())
    if (const auto* peer = raft_of(id))
      harm_->look_at(*peer);
  if (const auto found = harm_->found()) {
    caption(found->words);
    note_change("harm",
                {{"words", found->words},
                 {"label", found->label},
                 {"node", found->node.value()},
                 {"index", found->entry.index.value()},
                 {"term", found->entry.term.value()}});
    harm_.reset();
  } else if (!objection_.empty() && !std::exchange(has_shown_objection_, true)) {
    caption("The simulator would stop here: " + objection_ + '.');
  }
}

// A frame has only the fields that have changed. A field that is gone becomes null.
void recorder::note_change(const std::string& key, json value) {
  auto& shown = shown_[key];
  for (const auto& field : shown.items())
    value.emplace(field.key(), nullptr);
  for (const auto& field : value.items())
    if (shown[field.key()] != field.value())
      next_["changes"][key][field.key()] = shown[field.key()] = field.value();
}

json recorder::describe_node(peer_id id) {
  const auto* peer = raft_of(id);
  auto node = peer != nullptr ? describe_raft(*peer) : describe_disk(world_.disk(id));
  node["canRun"] = peer != nullptr && !peer->is_leader() && peer->state().can_run();
  node["values"] = clients_.values_at(id);
  node["hangs"] = world_.faults().at(id).stalls > 0;
  node["isLeaving"] = world_.members().is_leaving(id);
  node["isOut"] = world_.is_retired(id) && world_.members().is_leaving(id);
  if (peer != nullptr && !peer->is_leader() && peer->has_begun())
    node["timesOutAt"] = time_of(peer->state().timer.deadline());
  if (peer != nullptr && peer->is_leader())
    for (const auto& [follower, each] : *look_into(world_.node(id).peer()).replicators)
      node["followers"][text(follower)] = {next_index_of(each).value(),
                                           peer->leadership()->followers().at(follower).match.value()};
  return node;
}

json recorder::describe_network() {
  const auto& network = world_.network();
  json all{{"cuts", json::array()}, {"flights", json::array()}, {"requests", clients_.newest_requests()}};
  for (const auto from : world_.ids())
    for (const auto to : world_.ids())
      if (network.is_cut(from, to))
        all["cuts"].push_back(text(from) + '-' + text(to));
  for (const auto& [key, each] : network.flights())
    if (const auto& way = about(each.what->message); !network.is_doomed(*each.what))
      all["flights"].push_back({key, way.from.value(), way.to.value(), way.term.value(), time_of(each.sent_at),
                                time_of(each.arrives_at), in_papers_words(each.what->message)});
  return all;
}

void recorder::add_note(const std::string& note) {
  next_["note"] = note;
  finish_frame();
}

void recorder::add_line(const std::string& words) {
  ++lines_;
  next_["line"] = words;
}

void recorder::finish_frame() {
  const auto now = time_of(world_.runtime().now());
  if (now >= longest_run.count() || bytes_ >= most_bytes)
    throw story_failed{"The run has reached its limit: 2 minutes, or 48 MiB of recording. Rewind, or open a lesson."};
  note_events();
  if (next_.is_null())
    return;
  for (const auto id : world_.ids()) {
    note_change(text(id), describe_node(id));
    if (const auto* peer = raft_of(id))
      note_entries(peer->state().log);
  }
  note_change("network", describe_network());
  if (harm_)
    note_harm();
  next_["t"] = now;
  next_["lines"] = lines_;
  bytes_ += frames_.emplace_back(to_json_text(std::exchange(next_, {}))).size();
}

} // namespace troupe::playing
