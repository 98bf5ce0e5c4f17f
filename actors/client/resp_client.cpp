#include "actors/client/resp_client.hpp"

#include "messages/phrases.hpp"

#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>

namespace troupe {

namespace {

instant now() {
  return instant::clock::now();
}

std::string encode(const std::vector<std::string>& words) {
  auto result = "*" + std::to_string(words.size()) + "\r\n";
  for (const auto& word : words)
    result += "$" + std::to_string(word.size()) + "\r\n" + word + "\r\n";
  return result;
}

resp_reply lost(std::string why) {
  return {resp_reply::kind::lost, std::move(why), 0, {}};
}

} // namespace

resp_client::resp_client(resp_client&& other) noexcept {
  *this = std::move(other);
}

resp_client& resp_client::operator=(resp_client&& other) noexcept {
  std::swap(socket_, other.socket_);
  std::swap(trouble_, other.trouble_);
  std::swap(received_, other.received_);
  std::swap(tls_, other.tls_);
  std::swap(records_, other.records_);
  return *this;
}

resp_client::~resp_client() {
  close();
}

void resp_client::close() {
  if (socket_ >= 0)
    ::close(socket_);
  socket_ = -1;
  received_.clear();
  tls_.reset();
}

resp_reply resp_client::lose(std::string why) {
  close();
  trouble_ = std::move(why);
  return lost(trouble_);
}

bool resp_client::wait_for(short events, instant deadline) {
  while (true) {
    auto left = std::chrono::ceil<std::chrono::milliseconds>(deadline - now()).count();
    pollfd watched{socket_, events, 0};
    auto ready = ::poll(&watched, 1, static_cast<int>(std::clamp<std::int64_t>(left, 0, 3'600'000)));
    if (ready > 0)
      return true;
    if (ready < 0 && errno == EINTR)
      continue;
    lose(ready == 0 ? phrases::timed_out : std::strerror(errno));
    return false;
  }
}

resp_client resp_client::connect(const endpoint& to, duration timeout, const tls::shared_credentials& credentials) {
  resp_client result;
  auto deadline = now() + timeout;
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (auto fault = ::getaddrinfo(to.host.c_str(), std::to_string(to.port).c_str(), &hints, &found); fault != 0) {
    result.trouble_ = ::gai_strerror(fault);
    return result;
  }
  auto left = 0;
  for (auto each = found; each != nullptr; each = each->ai_next)
    ++left;
  for (auto each = found; each != nullptr && !result.is_open(); each = each->ai_next) {
    // One that swallows everything leaves the next its share of the time.
    const auto began = now();
    const auto patience = began + (deadline - began) / left--;
    result.socket_ = ::socket(each->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (result.socket_ < 0)
      continue;
    int fault = ::connect(result.socket_, each->ai_addr, each->ai_addrlen) == 0 ? 0 : errno;
    if (fault == EINPROGRESS) {
      if (!result.wait_for(POLLOUT, patience))
        continue;
      socklen_t size = sizeof fault;
      ::getsockopt(result.socket_, SOL_SOCKET, SO_ERROR, &fault, &size);
    }
    if (fault != 0)
      result.lose(std::strerror(fault));
  }
  ::freeaddrinfo(found);
  if (result.is_open()) {
    int on = 1;
    ::setsockopt(result.socket_, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    result.trouble_.clear();
    if (credentials)
      result.start_tls(credentials, tls::to_host(to.host), deadline - now());
  }
  return result;
}

void resp_client::start_tls(const tls::shared_credentials& credentials, const tls::peer_rule& rule, duration timeout) {
  const auto deadline = now() + timeout;
  tls_ = std::make_unique<tls::session>(credentials, rule, records_);
  while (take_in({}) && send_records(deadline) && tls_->is_opening() && wait_for(POLLIN, deadline)
         && receive_some(deadline)) {
  }
}

bool resp_client::send_records(instant deadline) {
  const auto records = std::exchange(records_, {});
  return send_all({records.data(), records.size()}, deadline);
}

bool resp_client::take_in(std::string_view bytes) {
  std::string plain;
  if (tls_)
    tls_->receive(bytes, plain, records_);
  received_.feed(tls_ ? plain : bytes);
  if (!tls_ || tls_->trouble().empty())
    return true;
  static_cast<void>(::send(socket_, records_.data(), records_.size(), MSG_NOSIGNAL)); // The server's log says why.
  lose(phrases::tls_failed + tls_->trouble());
  return false;
}

bool resp_client::send_all(std::string_view bytes, instant deadline) {
  while (!bytes.empty()) {
    auto sent = ::send(socket_, bytes.data(), bytes.size(), MSG_NOSIGNAL);
    if (sent > 0) {
      bytes.remove_prefix(static_cast<std::size_t>(sent));
    } else if (errno == EAGAIN) {
      // A node that stops reading until its answers are fetched must not stop us both.
      if (!wait_for(POLLOUT | POLLIN, deadline) || !receive_some(now()))
        return false;
    } else if (const int fault = errno; fault != EINTR) {
      if (!tls_ || receive_some(now())) // TLS may have said why the server has hung up.
        lose(std::strerror(fault));
      return false;
    }
  }
  return true;
}

// Takes in what has arrived. With a deadline that has passed, having nothing is no failure.
bool resp_client::receive_some(instant deadline) {
  while (true) {
    char buffer[64 * 1024];
    auto size = ::recv(socket_, buffer, sizeof buffer, 0);
    if (size > 0)
      return take_in({buffer, static_cast<std::size_t>(size)});
    if (size == 0) {
      lose("the connection was closed");
      return false;
    }
    if (errno == EAGAIN && deadline <= now())
      return true;
    if (errno == EAGAIN && !wait_for(POLLIN, deadline))
      return false;
    if (errno != EAGAIN && errno != EINTR) {
      lose(std::strerror(errno));
      return false;
    }
  }
}

resp_reply resp_client::read_reply(instant deadline) {
  resp_reply found;
  for (;;) {
    switch (received_.next(found)) {
    case resp_reply_reader::outcome::reply: return found;
    case resp_reply_reader::outcome::garbage: return lose(other_protocol);
    case resp_reply_reader::outcome::incomplete:
      if (!wait_for(POLLIN, deadline) || !receive_some(deadline))
        return lost(trouble_);
    }
  }
}

void resp_client::send_plain(std::string_view bytes, instant deadline) {
  if (tls_) {
    tls_->send(bytes, records_);
    send_records(deadline);
  } else if (is_open()) {
    send_all(bytes, deadline);
  }
}

void resp_client::send(const std::vector<std::string>& words, duration timeout) {
  send_plain(encode(words), now() + timeout);
}

std::string resp_client::receive_bytes(duration wait) {
  pollfd watched{socket_, POLLIN, 0};
  const auto milliseconds = static_cast<int>(std::chrono::ceil<std::chrono::milliseconds>(wait).count());
  if (is_open() && received_.held_bytes() == 0 && ::poll(&watched, 1, milliseconds) > 0)
    receive_some(now());
  return received_.take_held();
}

std::vector<resp_reply> resp_client::call_all(const std::vector<std::vector<std::string>>& commands, duration timeout) {
  auto deadline = now() + timeout;
  std::string bytes;
  for (const auto& words : commands)
    bytes += encode(words);
  send_plain(bytes, deadline);
  std::vector<resp_reply> replies;
  while (replies.size() < commands.size())
    replies.push_back(is_open() ? read_reply(deadline) : lost(trouble_));
  return replies;
}

resp_reply resp_client::call(const std::vector<std::string>& words, duration timeout) {
  return call_all({words}, timeout).front();
}

} // namespace troupe
