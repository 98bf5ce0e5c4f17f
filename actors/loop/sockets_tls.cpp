// TLS in front of a socket. Its owner reads and writes plain bytes, and counts in them.
#include "actors/loop/sockets.hpp"

#include <poll.h>
#include <sys/socket.h>

#include <chrono>
#include <utility>

namespace troupe {

namespace {

/// What one turn spends on handshakes, beyond one of a node and one of a client.
constexpr auto handshake_time = std::chrono::milliseconds{1};

/// Returns whether `bytes` are a ClientHello whose sender has given up. Answering those could take all the time of a
/// node that is behind, so that no waiting caller is ever served.
bool is_abandoned(const stream& from, std::string_view bytes) {
  const auto& session = *from.tls_session();
  if (session.state() != tls::session::phase::undecided || session.rule().is_dialing
      || !tls::begins_as_tls(bytes, true))
    return false;
  pollfd closed{from.descriptor(), POLLRDHUP, 0};
  return ::poll(&closed, 1, 0) > 0;
}

} // namespace

void stream::start_tls(tls::shared_credentials mine, tls::peer_rule rule) {
  tls_ = std::make_unique<tls::session>(std::move(mine), std::move(rule), output_);
  home_->count_stranger(*this);
  flush();
}

void stream::end_output() {
  home_->send_last_record(*this);
  ::shutdown(descriptor_, SHUT_WR);
}

void sockets::renew_tls(const stream_owner& owner, const tls::shared_credentials& mine) {
  std::erase_if(renewals_, [&owner](const renewal& each) { return each.owner == &owner; });
  renewals_.push_back({&owner, mine, last_id_});
  next_renewed_ = 0;
}

void sockets::renew_some() {
  auto at = streams_.lower_bound(next_renewed_);
  for (std::size_t count = 0; at != streams_.end() && count < turn_renewals; ++at, ++count)
    renew(*at->second);
  if (at == streams_.end())
    renewals_.clear();
  else
    next_renewed_ = at->first;
}

void sockets::renew(stream& which) {
  for (const auto& each : renewals_) {
    if (!which.tls_ || which.owner_ != each.owner || which.id_ > each.last_stream_id)
      continue;
    which.tls_->renew(each.credentials);
    if (which.tls_->state() == tls::session::phase::failed)
      failed_.push_back(&which);
  }
}

/// A handshake takes a hundred times as long as a command. Thousands at once would hold up heartbeats, so they queue.
/// Those that have begun come first. Otherwise none would end before all have begun, and all could time out together.
void sockets::queue_handshake(stream& from, std::string_view bytes) {
  auto& queue = handshakes_[from.tls_->rule().is_between_nodes ? 0 : 1];
  const bool has_begun = from.tls_->state() == tls::session::phase::handshake;
  queue.insert(has_begun ? queue.begin() : queue.end(), {from.id_, std::string{bytes}});
  from.is_queued_ = true;
  watch(from);
}

void sockets::run_handshakes() {
  const auto until = std::chrono::steady_clock::now() + handshake_time;
  do {
    for (auto& queue : handshakes_) {
      if (queue.empty())
        continue;
      const auto next = std::move(queue.front());
      queue.pop_front();
      if (const auto found = streams_.find(next.stream_id); found != streams_.end()) {
        found->second->is_queued_ = false;
        watch(*found->second);
        is_abandoned(*found->second, next.bytes) ? end(*found->second) : decrypt(*found->second, next.bytes);
      }
    }
  } while (has_handshakes() && std::chrono::steady_clock::now() < until);
}

void sockets::decrypt(stream& from, std::string_view bytes) {
  using phase = tls::session::phase;
  renew(from);
  decrypted_.clear();
  from.tls_->receive(bytes, decrypted_, from.output_);
  const auto state = from.tls_->state();
  if (state == phase::failed)
    return end(from);
  if (state == phase::plain) {
    from.tls_.reset();
    from.output_.swap(from.plain_output_);
  }
  count_stranger(from);
  flush(from);
  if (!decrypted_.empty())
    from.owner_->hear_bytes(from, decrypted_);
  if (state == phase::ended && !from.is_closed_)
    end_input(from);
}

void sockets::encrypt(stream& to) {
  renew(to);
  if (!to.tls_->can_send())
    return;
  to.tls_->send({to.plain_output_.data(), to.plain_output_.size()}, to.output_);
  to.encrypted_ += to.plain_output_.size();
  release(to.plain_output_);
  if (!to.tls_->can_send())
    failed_.push_back(&to);
}

/// The alert that says why a connection ends goes out if the kernel has room for it.
void sockets::send_last_record(stream& to) {
  if (!to.tls_)
    return;
  if (to.unsent() == 0)
    to.tls_->end_output(to.output_);
  if (to.wire_bytes() == 0)
    return;
  static_cast<void>(::send(to.descriptor_, &to.output_[to.sent_], to.wire_bytes(), MSG_DONTWAIT | MSG_NOSIGNAL));
  to.output_.clear();
  to.sent_ = 0;
}

} // namespace troupe
