// The table's bytes, as varints: last id | id floor | count | sessions, each: id | time of use | the reply_table
#include "messages/client_sessions.hpp"

#include "messages/log_offsets.hpp"
#include "messages/mutant_names.hpp"

#include <algorithm>

namespace troupe {

namespace {

static_assert(static_cast<char>(session_verdict::reply_dropped) == reply_table::dropped);

template <session_verdict Verdict>
reply_table::ruling ruling_with() {
  static const std::string answer{static_cast<char>(Verdict)};
  return {.old_reply = &answer};
}

command_number number_in_table(const session_command& one) {
  return {peer_id{one.session}, 0, one.number, one.oldest};
}

} // namespace

// An id is at least the time. So a cluster that is founded anew at the same addresses repeats none, either.
std::optional<std::uint64_t> client_sessions::open(std::int64_t now) {
  if (count() >= most_sessions)
    return std::nullopt;
  last_id_ = std::max(last_id_ + 1, static_cast<std::uint64_t>(now));
  used_at_.emplace(last_id_, now);
  by_use_.emplace(now, last_id_);
  return last_id_;
}

void client_sessions::note_use(std::uint64_t id, std::int64_t now) {
  const auto before = std::exchange(used_at_.at(id), now);
  if (before == now)
    return;
  for (auto* sorted : {&by_use_, &with_replies_})
    if (auto own = sorted->extract({before, id})) {
      own.value().first = now;
      sorted->insert(sorted->end(), std::move(own));
    }
}

reply_table::ruling client_sessions::admit(const session_command& one, std::int64_t now) {
  if (!used_at_.contains(one.session)) {
    if (!TROUPE_MUTANT(command_opens_session))
      return ruling_with<session_verdict::unknown_session>();
    used_at_.emplace(one.session, now);
  }
  note_use(one.session, now);
  const auto ruling = replies_.admit(number_in_table(one));
  if (ruling.new_reply == nullptr && ruling.old_reply == nullptr)
    return ruling_with<session_verdict::out_of_sequence>();
  return ruling;
}

bool client_sessions::is_next(const session_command& one) const {
  return used_at_.contains(one.session) && replies_.is_next(number_in_table(one));
}

void client_sessions::note_reply(std::uint64_t id) {
  with_replies_.emplace_hint(with_replies_.end(), used_at_.at(id), id);
  if (replies_.count_newest(peer_id{id}) > most_reply_bytes / 2)
    replies_.drop_replies(peer_id{id});
  while (replies_.bytes() > most_reply_bytes)
    replies_.drop_replies(peer_id{with_replies_.extract(with_replies_.begin()).value().second});
}

void client_sessions::close(std::uint64_t id) {
  const std::pair own{used_at_.extract(id).mapped(), id};
  by_use_.erase(own);
  with_replies_.erase(own);
  replies_.erase(peer_id{id});
}

void client_sessions::expire(std::int64_t now, const monitor_table& monitors) {
  while (!by_use_.empty() && now - by_use_.begin()->first >= timeout) {
    const auto id = by_use_.begin()->second;
    monitors.has_session(id) && !TROUPE_MUTANT(monitored_session_expires) ? note_use(id, now) : close(id);
  }
}

void client_sessions::end_all(std::uint64_t id_floor) {
  const auto reached = last_id_;
  *this = client_sessions{id_floor};
  last_id_ = raised_id_floor(reached, static_cast<std::int64_t>(id_floor));
}

std::string client_sessions::encode(bool has_replies) const {
  std::string bytes;
  put_numbers(bytes, last_id_, id_floor_, count());
  for (const auto& [id, time] : used_at_)
    put_numbers(bytes, id, time);
  has_replies ? replies_.save(bytes) : put_numbers(bytes, replies_.hash());
  return bytes;
}

std::optional<client_sessions> client_sessions::decode(std::string_view bytes) {
  number_reader in{bytes};
  client_sessions made{0};
  in.take(made.last_id_, made.id_floor_);
  for (auto left = in.count(); left > 0; --left) {
    const auto id = in.next();
    const auto time = in.next<std::int64_t>();
    if (time < 0 || !made.used_at_.emplace(id, time).second)
      return std::nullopt;
    made.by_use_.emplace(time, id);
  }
  made.with_replies_ = made.by_use_;
  made.replies_.load(in);
  if (TROUPE_MUTANT(snapshot_omits_replies))
    made.replies_ = reply_table{reply_table::counts::all};
  return in.complete() ? std::optional{std::move(made)} : std::nullopt;
}

} // namespace troupe
