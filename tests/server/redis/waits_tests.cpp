// Clients that wait for elements, cache or subscribe hear what redis-server tells its own, byte for byte and at the
// same step. The talks stand in the .talk files beside this one: each line is what a client says, named by a letter; or
// it `closes`, is `unblocked` by somebody else (with an `error` or as by `timeout`), or all `sleep` for some
// milliseconds. An argument such as `@b` stands for that client's id.
#include "tests/server/app/waiting_room.hpp"
#include "tests/server/redis/oracle.hpp"

#include <doctest/doctest.h>

#include <sys/socket.h>
#include <unistd.h>

#include <chrono>
#include <filesystem>
#include <fstream>
#include <map>
#include <string>
#include <thread>
#include <utility>
#include <vector>

using namespace troupe;
using namespace troupe::testing;

namespace {

std::string request_of(const std::vector<std::string>& words) {
  auto request = "*" + std::to_string(words.size()) + "\r\n";
  for (const auto& each : words)
    request += "$" + std::to_string(each.size()) + "\r\n" + each + "\r\n";
  return request;
}

/// Several clients of one redis-server.
class redis_clients {
public:
  redis_clients() = default;
  redis_clients(const redis_clients&) = delete;
  redis_clients& operator=(const redis_clients&) = delete;
  ~redis_clients() {
    for (const auto& [name, socket] : sockets_)
      ::close(socket);
  }

  void says(char name, const std::string& bytes) {
    const int socket = socket_of(name);
    REQUIRE_EQ(::send(socket, bytes.data(), bytes.size(), MSG_NOSIGNAL), static_cast<ssize_t>(bytes.size()));
  }
  void closes(char name) {
    ::close(socket_of(name));
    sockets_.erase(name);
  }
  [[nodiscard]] const std::string& id_of(char name) const { return ids_.at(name); }
  void unblock(char name, const std::string& how) {
    static_cast<void>(server_.ask({"CLIENT", "UNBLOCK", ids_.at(name), how}));
  }

  /// What has come to a client. The server handles in turns what its clients say, and replies at the end of a turn:
  /// when it has answered twice more, all that came before is out.
  std::string hears(char name) {
    for (int i = 0; i < 2; ++i)
      static_cast<void>(server_.ask({"PING"}));
    std::string heard;
    char bytes[65536];
    for (ssize_t count = 0; (count = ::recv(socket_of(name), bytes, sizeof bytes, MSG_DONTWAIT)) > 0;)
      heard.append(bytes, static_cast<std::size_t>(count));
    return heard;
  }

private:
  int socket_of(char name) {
    const auto known = sockets_.find(name);
    if (known != sockets_.end())
      return known->second;
    const int made = server_.connect();
    sockets_.emplace(name, made);
    says(name, "CLIENT ID\r\n");
    const auto id = hears(name);
    ids_[name] = id.substr(1, id.size() - 3);
    return made;
  }

  oracle server_;
  std::map<char, int> sockets_;
  std::map<char, std::string> ids_;
};

void play(const std::filesystem::path& file, bool resp3) {
  if (is_oracle_7_2() && file.stem() == "overwritten_streams")
    return; // Redis 7.2 leaves those clients blocked, though their keys have elements.
  redis_clients theirs;
  resp::waiting_room house;
  house.core.node().level = level_of_oracle(2);
  house.has_log_time = is_oracle_7_2();
  std::map<char, std::uint64_t> ours;
  std::map<char, std::string> early; // What redis-server has sent before the `sleep` that it belongs to.
  std::vector<std::string> lines;
  std::ifstream text{file};
  for (std::string line; std::getline(text, line);)
    lines.push_back(line);
  std::size_t number = 0;
  const auto come = [&](char name) {
    if (ours.contains(name))
      return;
    ours[name] = house.client_comes();
    const std::string hello = resp3 ? "HELLO 3\r\n" : "HELLO 2\r\n";
    house.does(ours[name], hello);
    theirs.says(name, hello);
    static_cast<void>(theirs.hears(name));
  };
  for (const auto& line : lines) {
    ++number;
    const auto words = words_of(line);
    if (words.empty() || line.starts_with('#'))
      continue;
    if (words[0] == "sleep") {
      const auto time = std::chrono::milliseconds{std::stoi(words.at(1))};
      std::this_thread::sleep_for(time);
      house.passes(time);
    } else if (words.size() > 1 && words[1] == "closes") {
      theirs.closes(words[0][0]);
      house.hangs_up(ours.at(words[0][0]));
      house.settles();
      ours.erase(words[0][0]);
    } else if (words.size() > 1 && words[1] == "unblocked") {
      theirs.unblock(words[0][0], words.at(2));
      static_cast<void>(house.unblocks(ours.at(words[0][0]), words[2] == "error"));
      house.settles();
    } else {
      const auto name = line.front();
      come(name);
      const auto request = [&](const auto& id_of) {
        std::vector<std::string> named{words.begin() + 1, words.end()};
        for (auto& each : named)
          each = each.size() == 2 && each[0] == '@' ? id_of(each[1]) : each;
        return request_of(named);
      };
      theirs.says(name, request([&](char other) { return theirs.id_of(other); }));
      house.says(ours.at(name), request([&](char other) { return std::to_string(ours.at(other)); }));
      house.settles();
    }
    if (line.ends_with(" 0.0001"))
      continue; // redis-server's millisecond may be over already, or not: the next line compares.
    for (const auto& [name, id] : ours) {
      const auto wanted = std::exchange(early[name], {}) + theirs.hears(name);
      const auto heard = house.hears(id);
      // On a busy machine redis-server's timeout may be over before the line that waits for it.
      if (heard.empty() && number < lines.size() && lines[number].starts_with("sleep"))
        early[name] = wanted;
      else if (is_oracle_7_2() && line.ends_with("PUNSUBSCRIBE")) // It confirms patterns in any order.
        CHECK(heard.size() == wanted.size());
      else if (heard != wanted)
        FAIL_CHECK((file.filename().string() + ":" + std::to_string(number) + (resp3 ? " in RESP3: " : ": ") + line
                    + "\n  redis-server tells " + name + ": " + testing::shown(wanted) + "\n  troupe       tells "
                    + name + ": " + testing::shown(heard)));
    }
  }
}

} // namespace

TEST_CASE("clients that wait, cache or subscribe hear what redis-server tells its own, at the same step") {
  int files = 0;
  for (const auto& each : std::filesystem::directory_iterator{TROUPE_REDIS_COMMANDS})
    if (each.path().extension() == ".talk")
      for (const bool resp3 : {false, true}) {
        ++files;
        play(each.path(), resp3);
      }
  CHECK(files > 0);
}
