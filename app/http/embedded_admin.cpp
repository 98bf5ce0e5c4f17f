#include "app/http/embedded_admin.hpp"

#include "actors/groups/messages.hpp"
#include "actors/loop/calling_thread.hpp"
#include "actors/node_calls.hpp"
#include "actors/node_snapshots.hpp"
#include "app/protocol/words.hpp"
#include "messages/host_name.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <array>
#include <charconv>
#include <limits>
#include <span>
#include <stdexcept>

namespace troupe::http {

namespace {

using call_words = std::span<const std::string>;

constexpr const char* has_stopped = "the node has stopped";

[[noreturn]] void refuse_unknown_call() {
  throw std::runtime_error{"this node is embedded in a program, and does not know that call; use the troupe of its "
                           "release. Only that program changes its shards"};
}

std::uint64_t number_in(std::string_view word, std::uint64_t most = std::numeric_limits<std::uint64_t>::max()) {
  std::uint64_t number = 0;
  if (std::from_chars(word.begin(), word.end(), number).ptr != word.end() || number == 0 || number > most)
    throw std::runtime_error{"ids of members and groups are whole numbers from 1"};
  return number;
}

admin_reply reply_of(const change_result& result) {
  using kind = change_result::kind;
  if (result.what == kind::done)
    return {text_response(200, result.ticket)};
  return {text_response(result.what == kind::not_done ? status_not_done : status_unknown, result.why)};
}

struct embedded_admin {
  peer_actor peer;
  node_actor whole;
  sharding::shard_handle shards; ///< Null unless the node is sharded.
  group_transferrer groups;
  node_config config;

  admin_reply operator()(const admin_call& call) const {
    const auto& verb = call.words.front();
    const auto rest = call_words{call.words}.subspan(1);
    const auto is_next = [&](std::string_view word) { return !rest.empty() && is_word(rest.front(), word); };
    if (is_word(verb, "member") && rest.size() == 1 && is_next("list"))
      return list_members();
    if (is_word(verb, "member") && rest.size() >= 2)
      return change_member(rest);
    if (is_word(verb, "transfer") && (is_next("group") || is_next("from")))
      return transfer_groups(is_next("from"), rest.subspan(1));
    if (is_word(verb, "transfer") && rest.size() <= 1)
      return transfer(rest.empty() ? nobody : peer_id{number_in(rest.front())});
    if (is_word(verb, "wait") && rest.empty())
      return ask_leader({.what = change_request::kind::catch_up});
    if (is_word(verb, "shard") && rest.size() == 2 && is_next("drain") && shards)
      return drain(peer_id{number_in(rest.back())});
    if (is_word(verb, "backup") && (rest.empty() || (rest.size() == 1 && is_next("done"))))
      return back_up(!rest.empty());
    refuse_unknown_call();
  }

private:
  template <class Reply>
  [[nodiscard]] static std::optional<Reply> ask(const auto& actor, auto request) {
    const blocking_caller self{actor.home_system()};
    std::optional<Reply> reply;
    self->request(actor, caf::infinite, std::move(request))
        .receive([&](Reply& m) { reply = std::move(m); }, [](const caf::error&) {});
    return reply;
  }

  [[nodiscard]] peer_state state() const {
    auto found = ask<peer_state>(peer, ask_state{});
    if (!found)
      throw std::runtime_error{has_stopped};
    return *std::move(found);
  }

  [[nodiscard]] admin_reply list_members() const {
    auto rows = nlohmann::json::array();
    for (const auto& each : state().members)
      rows.push_back(std::array<std::string, 4>{std::to_string(each.id.value()), std::string{name_of(each.role)},
                                                each.address, each.disk == uuid{} ? "" : to_string(each.disk)});
    return {{200, rows.dump() + '\n', "application/json"}};
  }

  [[nodiscard]] admin_reply change_member(call_words words) const {
    using kind = member_change::kind;
    constexpr std::array actions{"add", "remove", "promote", "replace", "move"};
    const auto* found = std::ranges::find_if(actions, [&](const auto* each) { return is_word(words[0], each); });
    const auto what = static_cast<kind>(found - actions.begin());
    const bool invites = what == kind::add || what == kind::replace;
    const bool stays_learner = invites && is_word(words.back(), "learner");
    const auto count = words.size() - (stays_learner ? 1 : 0);
    if (found == actions.end() || count > (invites || what == kind::move ? 3 : 2))
      refuse_unknown_call();
    const peer_id id{number_in(words[1])};
    return reply_of(change_members_at(whole, config, {what, id, count == 3 ? words[2] : "", stays_learner}));
  }

  [[nodiscard]] admin_reply ask_leader(change_request request) const {
    const auto outcome = ask<change_outcome>(whole, std::move(request));
    return outcome ? reply_of({outcome->result.what, outcome->result.why})
                   : reply_of({change_result::kind::unknown, has_stopped});
  }

  /// Replies once the handover has begun, as the server does. Any node forwards it.
  [[nodiscard]] admin_reply transfer(peer_id to) const {
    const auto present = state();
    if (to != nobody && to == present.leader)
      throw std::runtime_error{node_name(to) + " leads already"};
    return ask_leader({.what = change_request::kind::transfer, .id = to, .begun_with = present.term.value()});
  }

  [[nodiscard]] admin_reply transfer_groups(bool is_of_node, call_words words) const {
    if (words.empty() || words.size() > (is_of_node ? 1U : 2U))
      refuse_unknown_call();
    if (hosts_groups())
      return transfer_hosted_groups(is_of_node && number_in(words[0]) == config.id.value());
    if (!shards)
      throw std::runtime_error{"this cluster is not sharded, so it has one leader; name no group or node"};
    sharding::transfer_order order{no_group, nobody, words.size() == 2 ? peer_id{number_in(words[1])} : nobody};
    if (is_of_node)
      order.from = peer_id{number_in(words[0])};
    else
      order.group = group_id{static_cast<std::uint32_t>(number_in(words[0], ~std::uint32_t{}))};
    const auto why = ask<std::string>(groups, order).value_or(has_stopped);
    return reply_of({why.empty() ? change_result::kind::done : change_result::kind::not_done, why});
  }

  [[nodiscard]] bool hosts_groups() const { return has_groups_in_name(config.cluster); }

  /// Replies once all groups have their new leaders.
  [[nodiscard]] admin_reply transfer_hosted_groups(bool names_this_host) const {
    if (!names_this_host)
      throw std::runtime_error{"a group_host hands over all its own groups; name it with --at, and no group or node"};
    const auto outcome = ask<change_outcome>(caf::actor_cast<caf::actor>(whole), troupe::groups::hand_over_all{});
    return reply_of(outcome ? outcome->result : change_result{change_result::kind::unknown, has_stopped});
  }

  /// `troupe member remove` begins with this.
  [[nodiscard]] admin_reply drain(peer_id id) const {
    const shard_change change{.what = shard_change::kind::drain, .nodes = {id}};
    const auto result = ask<shard_result>(shards, sharding::ask_controller{.change = change})
                            .value_or(shard_result{change_result::kind::unknown, has_stopped});
    return reply_of({result.what, result.why, std::to_string(result.map.configuration.number)});
  }

  [[nodiscard]] admin_reply back_up(bool is_done) const {
    if (shards)
      throw std::runtime_error{"a sharded_node has no backup; export each shard with reads"};
    if (hosts_groups())
      throw std::runtime_error{"a group_host has no backup; export the state of each group with reads"};
    if (is_done) {
      record_backup(*real_file_system(), config.data_directory);
      return reply_of({change_result::kind::done});
    }
    auto [last, bytes] = open_backup(peer);
    return {{.body = {},
             .content_type = "application/octet-stream",
             .headers = {{index_header, std::to_string(last.value())}},
             .is_chunked = true},
            std::move(bytes)};
  }
};

} // namespace

admin_handler admin_handler_of(const running_node& node, node_config config, group_transferrer groups) {
  return embedded_admin{node.peer(), node.whole(), shards_of(node), std::move(groups), std::move(config)};
}

} // namespace troupe::http
