#include "app/admin/member_commands.hpp"

#include "app/protocol/reply.hpp"
#include "app/protocol/reply_writer.hpp"

#include <algorithm>
#include <array>
#include <charconv>

namespace troupe::resp {

namespace {

using words = std::span<const std::string_view>;

/// `nobody` if it is none.
peer_id id_in(std::string_view word) {
  std::uint64_t id = 0;
  return std::from_chars(word.begin(), word.end(), id).ptr == word.end() ? peer_id{id} : nobody;
}

member_command not_done(std::string why) {
  return {member_reply({change_result::kind::not_done, std::move(why)})};
}

member_command list_members(const membership& present, bool resp3) {
  member_command listed;
  commands::reply_writer reply{listed.reply, resp3};
  reply.array(present.members.size());
  for (const auto& each : present.listed()) {
    reply.array(4);
    reply.bulk(std::to_string(each.id.value()));
    reply.bulk(name_of(each.role));
    reply.bulk(each.address);
    reply.bulk(each.disk == uuid{} ? "" : to_string(each.disk));
  }
  return listed;
}

/// `given` begins with the action.
member_command read_change(words given, const node_records& node) {
  using kind = member_change::kind;
  constexpr std::array actions{"add", "remove", "promote", "replace", "move"};
  const auto* found = std::ranges::find_if(actions, [&](const auto* each) { return is_word(given[0], each); });
  const auto what = static_cast<kind>(found - actions.begin());
  const bool invites = what == kind::add || what == kind::replace;
  const bool stays_learner = invites && is_word(given.back(), "learner");
  const auto count = given.size() - (stays_learner ? 1 : 0);
  if (found == actions.end() || count < 2 || count > (invites || what == kind::move ? 3 : 2))
    return not_done("TROUPE MEMBER does not take these words; see TROUPE HELP");
  const auto prepared = prepare({what, id_in(given[1]), std::string{count == 3 ? given[2] : ""}, stays_learner},
                                node.may_have_remote_members);
  return prepared.wrong.empty() ? member_command{{}, prepared} : not_done(prepared.wrong);
}

} // namespace

bool is_member_command(const command_description& command, words arguments) {
  return command.what == verb::troupe
      && (command.name != "troupe" || is_word(arguments[1], "member") || is_word(arguments[1], "join")
          || is_word(arguments[1], "wait"));
}

member_command read_member_command(words arguments, const node_records& node, bool resp3) {
  const auto action = arguments[1];
  if (is_word(action, "help"))
    return {"*3\r\n+RAFT.CLUSTER INIT\r\n+RAFT.NODE ADD ID HOST:PORT\r\n+RAFT.NODE REMOVE ID\r\n"};
  if (is_word(arguments[0], "raft.node"))
    return read_change(arguments.subspan(1), node);
  if (is_word(action, "init"))
    return arguments.size() == 2 ? member_command{"+OK " + std::to_string(node.members.cluster_id) + "\r\n"}
                                 : not_done("the first start has founded this cluster, and its id cannot be chosen");
  if (is_word(arguments[0], "raft.cluster"))
    return not_done("this node has a cluster; get a ticket with RAFT.NODE ADD at the other one, and start a node with "
                    "--ticket on an empty directory");
  if (is_word(action, "wait"))
    return {{}, prepared_change{{change_request::kind::catch_up}}};
  if (is_word(action, "join"))
    return {{},
            prepared_change{
                {change_request::kind::check_ticket, id_in(arguments[2]), {}, false, tls::hash_of(arguments[3])},
                std::string{arguments[3]}}};
  return arguments.size() == 3 && is_word(arguments[2], "list") ? list_members(node.members, resp3)
                                                                : read_change(arguments.subspan(2), node);
}

std::string member_reply(const change_result& result) {
  std::string text;
  if (result.what == change_result::kind::not_done)
    reply::append_error(text, "ERR not done: " + result.why);
  else if (result.what == change_result::kind::unknown)
    reply::append_error(text, "UNCERTAIN unknown: " + result.why + "; it is safe to send the command again");
  else if (!result.ticket.empty())
    reply::append_bulk(text, result.ticket);
  return text.empty() ? std::string{reply::ok} : text;
}

} // namespace troupe::resp
