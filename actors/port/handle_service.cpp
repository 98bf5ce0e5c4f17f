#include "actors/port/handle_service.hpp"

#include "messages/features.hpp"

namespace troupe {

void handle_service::note_news(const peer_news& news) {
  const bool has_leader = news.leadership.leader != nobody;
  if (has_leader != has_leader_ || news.levels != levels_)
    obstacle_.clear();
  has_leader_ = has_leader;
  cluster_ = {news.members.cluster_id, news.id_floor};
  levels_ = news.levels;
}

std::string handle_service::step(const handle_ping& ping) {
  if (ping.session != 0 && has_feature(level_in(levels_.own.promised), feature::client_handles))
    signs_.sessions.push_back(ping.session);
  host_status status{has_leader_, has_monitors_, cluster_};
  for (const auto each : ping.signatures) {
    const auto found = tags_.find(each);
    status.tags.push_back(found != tags_.end() ? found->second : std::string_view{});
  }
  return encode(status);
}

// While the level may only lag, `no_leader` makes the handle try again, here or elsewhere.
std::optional<outcome> handle_service::step(const session_command& request) {
  const bool is_read = request.step == session_step::read;
  if ((is_read || request.step == session_step::command) && is_read != is_read_message(request.content))
    return outcome{refusal::not_ready, "this host's program differs on whether that message is a read"};
  if (is_read || has_feature(levels_.in_force, feature::client_handles))
    return std::nullopt;
  wants_level_ = true;
  if (obstacle_.empty())
    return outcome{refusal::no_leader, {}};
  return outcome{refusal::not_ready,
                 "a command through troupe::connect needs feature level " + std::to_string(feature::client_handles)
                     + ", and nothing was done: " + obstacle_};
}

std::optional<want_level> handle_service::take_level_request() {
  if (!std::exchange(wants_level_, false) || std::exchange(is_asking_, true))
    return std::nullopt;
  return want_level{feature::client_handles, true};
}

void handle_service::step(const level_outcome& reply) {
  is_asking_ = false;
  obstacle_ = reply.prevented_by != nobody && !reply.may_lag ? reply.why_not : "";
}

} // namespace troupe
