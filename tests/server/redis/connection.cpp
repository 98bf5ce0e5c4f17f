#include "tests/server/redis/connection.hpp"

#include "tests/server/redis/replies.hpp"

#include <sys/socket.h>
#include <unistd.h>

#include <stdexcept>

namespace troupe::testing {

server_connection::~server_connection() {
  ::close(socket_);
}

void server_connection::send(const std::vector<std::string>& arguments) {
  auto request = "*" + std::to_string(arguments.size()) + "\r\n";
  for (const auto& each : arguments)
    request += "$" + std::to_string(each.size()) + "\r\n" + each + "\r\n";
  for (std::string_view rest = request; !rest.empty();) {
    const auto sent = ::send(socket_, rest.data(), rest.size(), MSG_NOSIGNAL);
    if (sent <= 0)
      throw std::runtime_error{"the server is gone"};
    rest.remove_prefix(static_cast<std::size_t>(sent));
  }
}

std::string server_connection::receive() {
  auto end = std::string::npos;
  while ((end = heard_.empty() ? std::string::npos : end_of(heard_, 0)) == std::string::npos) {
    char bytes[65536];
    const auto count = ::recv(socket_, bytes, sizeof bytes, 0);
    if (count <= 0)
      throw std::runtime_error{"the server is gone"};
    heard_.append(bytes, static_cast<std::size_t>(count));
  }
  auto reply = heard_.substr(0, end);
  heard_.erase(0, end);
  return reply;
}

std::string server_connection::ask(const std::vector<std::string>& arguments) {
  send(arguments);
  return receive();
}

server_connection::answers server_connection::ask_at_once(const std::vector<std::vector<std::string>>& commands) {
  send({"MULTI"});
  send({"TIME"});
  for (const auto& each : commands)
    send(each);
  send({"EXEC"});
  static_cast<void>(receive());
  static_cast<void>(receive());
  answers all;
  for (std::size_t i = 0; i < commands.size(); ++i)
    all.replies.push_back(receive());
  const auto done = receive();
  if (!done.starts_with('*'))
    return all; // One of them was refused before it was queued, and none was carried out.
  all.replies = elements_of(done);
  const auto time = elements_of(all.replies.front());
  all.time = std::stol(text_of(time.at(0))) * 1000 + std::stol(text_of(time.at(1))) / 1000;
  all.replies.erase(all.replies.begin());
  return all;
}

} // namespace troupe::testing
