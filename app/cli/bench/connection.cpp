#include "app/cli/bench/connection.hpp"

#include <netinet/tcp.h>
#include <sys/uio.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstring>
#include <utility>

namespace troupe::bench {

namespace {

iovec piece(std::string_view bytes) {
  return {const_cast<char*>(bytes.data()), bytes.size()}; // The system only reads it.
}

/// Some failures, such as ENOBUFS, leave the socket healthy. After this, `receive` reports its end.
void end_after_failed_send(int socket) {
  ::shutdown(socket, SHUT_RDWR);
}

} // namespace

connection::connection(connection&& other) noexcept
    : tls_{std::move(other.tls_)}, records_{std::move(other.records_)}, waits_{other.waits_}, name_{other.name_},
      socket_{std::exchange(other.socket_, -1)}, watches_output_{other.watches_output_} {}

void connection::close() {
  if (socket_ >= 0)
    ::close(socket_);
  socket_ = -1;
}

std::string connection::begin(const server_address& to) {
  socket_ = ::socket(to.at.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (socket_ < 0)
    return std::strerror(errno);
  int on = 1;
  ::setsockopt(socket_, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  if (::connect(socket_, reinterpret_cast<const sockaddr*>(&to.at), to.size) != 0 && errno != EINPROGRESS)
    return std::strerror(errno);
  records_.clear();
  if (to.credentials)
    tls_ = std::make_unique<tls::session>(to.credentials, tls::to_host(to.host), records_);
  waits_->watch(socket_, name_);
  watches_output_ = true;
  return {};
}

std::string connection::finish_connecting() const {
  int fault = 0;
  socklen_t size = sizeof fault;
  ::getsockopt(socket_, SOL_SOCKET, SO_ERROR, &fault, &size);
  return fault == 0 ? std::string{} : std::strerror(fault);
}

bool connection::send_plain(outgoing& from) {
  bool takes_more = true;
  while (takes_more && !from.is_empty()) {
    const auto first = from.first();
    const auto second = from.second();
    const std::array pieces{piece(first), piece(second)};
    msghdr message{};
    message.msg_iov = const_cast<iovec*>(pieces.data());
    message.msg_iovlen = pieces.size();
    const auto sent = second.empty() ? ::send(socket_, first.data(), first.size(), MSG_NOSIGNAL)
                                     : ::sendmsg(socket_, &message, MSG_NOSIGNAL);
    if (sent >= 0) {
      from.take_off(static_cast<std::size_t>(sent));
    } else if (errno == EAGAIN) {
      takes_more = false;
    } else if (errno != EINTR) {
      from.clear();
      end_after_failed_send(socket_);
    }
  }
  return takes_more;
}

bool connection::send_encrypted(outgoing& from) {
  constexpr std::size_t most_at_once = std::size_t{64} << 10;
  for (;;) {
    while (records_.size() < most_at_once && !from.is_empty() && tls_->can_send()) {
      const auto next = (from.first().empty() ? from.second() : from.first()).substr(0, most_at_once);
      tls_->send(next, records_);
      from.take_off(next.size());
    }
    if (records_.empty())
      return true;
    const auto sent = ::send(socket_, records_.data(), records_.size(), MSG_NOSIGNAL);
    if (sent < 0 && errno == EAGAIN)
      return false;
    if (sent < 0 && errno != EINTR) {
      end_after_failed_send(socket_);
      return true;
    }
    records_.erase(records_.begin(), records_.begin() + std::max<ssize_t>(sent, 0));
  }
}

void connection::send(outgoing& from) {
  const bool takes_more = tls_ ? send_encrypted(from) : send_plain(from);
  if (takes_more != watches_output_)
    return;
  watches_output_ = !takes_more;
  waits_->watch_output(socket_, name_, watches_output_);
}

connection::input connection::receive(std::span<char> buffer) {
  const auto size = ::recv(socket_, buffer.data(), buffer.size(), 0);
  if (size > 0 && tls_) {
    decrypted_.clear();
    tls_->receive({buffer.data(), static_cast<std::size_t>(size)}, decrypted_, records_);
    return {decrypted_, tls_->trouble()};
  }
  if (size > 0)
    return {{buffer.data(), static_cast<std::size_t>(size)}, {}};
  if (size == 0)
    return {{}, "the server closed the connection"};
  return {{}, errno == EAGAIN || errno == EINTR ? std::string{} : std::strerror(errno)};
}

} // namespace troupe::bench
