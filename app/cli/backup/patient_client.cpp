#include "app/cli/backup/patient_client.hpp"

#include "app/cli/real_time.hpp"

#include <algorithm>
#include <chrono>
#include <thread>
#include <utility>

namespace troupe::backup {

namespace {

using namespace std::chrono_literals;

constexpr auto pause = 100ms;

} // namespace

bool is_no_leader(const resp_reply& why) {
  for (const auto* code : {"CLUSTERDOWN", "UNCERTAIN", "BUSY", "LOADING", "MASTERDOWN", "TRYAGAIN"})
    if (why.is_error(code))
      return true;
  return false;
}

patient_client::patient_client(endpoint to, server_access access, duration patience)
    : to_{std::move(to)}, access_{std::move(access)}, patience_{patience} {}

void patient_client::use(unsigned database) {
  if (std::exchange(database_, database) != database)
    client_.close();
}

std::optional<resp_reply> patient_client::open(instant until) {
  if (client_.is_open())
    return std::nullopt;
  client_ = resp_client::connect(to_, until - now(), access_.credentials);
  if (!client_.is_open())
    return resp_reply{resp_reply::kind::lost, client_.trouble(), 0, {}};
  has_connected_ = true;
  std::vector<std::vector<std::string>> greeting;
  if (!access_.login().empty())
    greeting.push_back(access_.login());
  if (database_ != 0)
    greeting.push_back({"SELECT", std::to_string(database_)});
  if (!greeting.empty())
    for (const auto& answer : client_.call_all(greeting, until - now()))
      if (!answer.is_ok()) {
        client_.close(); // The next try greets again.
        return answer;
      }
  return std::nullopt;
}

resp_reply patient_client::ask_once(const std::vector<std::string>& words) {
  const auto until = now() + patience_;
  for (;;) {
    const auto wrong = open(until);
    auto answer = wrong ? *wrong : client_.call(words, patience_);
    // Nothing was done, says the node.
    const bool may_be_asked_again = answer.is_error("BUSY") || answer.is_error("CLUSTERDOWN");
    if (!may_be_asked_again || now() + pause >= until)
      return answer;
    std::this_thread::sleep_for(pause);
  }
}

std::vector<resp_reply> patient_client::queue_and_discard(std::vector<std::vector<std::string>> commands) {
  if (!ask({"MULTI"}).is_ok()) {
    client_.close();
    return {};
  }
  commands.push_back({"DISCARD"});
  auto answers = client_.call_all(commands, patience_); // Never on a new connection, where they would run.
  if (!answers.back().is_ok())
    client_.close();
  answers.pop_back();
  return answers;
}

std::vector<resp_reply> patient_client::ask_all(const std::vector<std::vector<std::string>>& commands) {
  const auto until = now() + patience_;
  for (;;) {
    std::vector<resp_reply> answers;
    if (const auto wrong = open(until))
      answers.assign(commands.size(), *wrong);
    else
      answers = client_.call_all(commands, until - now());
    if (!has_connected_ || client_.has_tls_failed()) // Where nobody ever was, nobody is waited for.
      return answers;
    const auto is_to_be_asked_again = std::any_of(
        answers.begin(), answers.end(), [](const auto& each) { return each.is_lost() || is_no_leader(each); });
    if (!is_to_be_asked_again || now() + pause >= until)
      return answers;
    std::this_thread::sleep_for(pause);
  }
}

} // namespace troupe::backup
