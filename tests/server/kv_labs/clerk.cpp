#include "tests/server/kv_labs/clerk.hpp"

#include <utility>

namespace troupe::labs {

namespace {

bool asks_for_retry(std::string_view reply) {
  return reply.starts_with("-CLUSTERDOWN") || reply.starts_with("-UNCERTAIN") || reply.starts_with("-BUSY");
}

register_answer answer_in(const std::string& reply) {
  if (reply.starts_with(':'))
    return register_answer::of(std::int64_t{std::stoll(reply.substr(1))});
  if (reply.starts_with('+') || reply.starts_with("$-"))
    return reply.starts_with('+') ? register_answer::ok() : register_answer::nil();
  const auto begin = reply.find('\n') + 1;
  return register_answer::of(reply.substr(begin, reply.size() - begin - 2));
}

} // namespace

clerk::clerk(kv_service& service) : service_{service}, end_{service.wall_time() / 1000 + 600'000} {
  while (id_.size() < 16)
    id_ += static_cast<char>(service.chance().roll());
  connect(service.all_servers());
}

void clerk::connect(std::vector<int> servers) {
  servers_ = std::move(servers);
  for (auto left = servers_.size(); left > 1; --left)
    std::swap(servers_[left - 1], servers_[service_.chance().below(left)]);
}

void clerk::begin(verb what, const std::string& key, const std::string& text, continuation then) {
  std::vector<std::string> words{"GET", key};
  if (what != verb::get)
    words = {"TROUPE.ONCE", id_, std::to_string(end_), std::to_string(++number_), what == verb::set ? "SET" : "APPEND",
             key,           text};
  open_ = {key, std::move(words), {service_.next_event(), never, {{what, text}, {}}}, std::move(then)};
  send();
}

void clerk::send() {
  service_.call(servers_[failures_ % servers_.size()], open_.value().words,
                [this](const auto& reply) { receive(reply); });
}

void clerk::receive(const std::optional<std::string>& reply) {
  if (!reply || asks_for_retry(*reply)) {
    ++failures_;
    return service_.runtime().after(std::chrono::milliseconds{reply ? 100 : 0}, [this] { send(); });
  }
  if (reply->starts_with('-'))
    return service_.runtime().judge().fail("a clerk receives " + *reply);
  auto done = std::exchange(open_, std::nullopt).value();
  const auto answer = answer_in(*reply);
  done.call.returned = service_.next_event();
  done.call.what.answer = answer;
  service_.record(done.key, std::move(done.call));
  if (done.then)
    done.then(answer.text);
}

void clerk::finish(duration patience) {
  auto& runtime = service_.runtime();
  service_.expect(runtime.run_until(runtime.now() + patience, [this] { return is_idle(); }),
                  "an operation does not complete in time");
}

void clerk::put(const std::string& key, const std::string& text) {
  begin(verb::set, key, text);
  finish();
}

void clerk::append(const std::string& key, const std::string& text) {
  begin(verb::append, key, text);
  finish();
}

std::string clerk::get(const std::string& key) {
  std::string found;
  begin(verb::get, key, {}, [&found](const std::string& value) { found = value; });
  finish();
  return found;
}

void clerk::check(const std::string& key, const std::string& expected) {
  const auto found = get(key);
  service_.expect(found == expected, "key " + key + " holds \"" + found + "\", not \"" + expected + '"');
}

} // namespace troupe::labs
