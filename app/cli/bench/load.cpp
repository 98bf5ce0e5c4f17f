#include "app/cli/bench/load.hpp"

#include "messages/phrases.hpp"

#include <algorithm>

namespace troupe::bench {

namespace {

using namespace std::chrono_literals;

/// More at a time may be more than the server has room for in its queue of new ones.
constexpr std::size_t most_connecting = 128;
constexpr auto pause_before_connecting_again = 100ms;
constexpr auto pause_of_watcher = 50ms;
const std::string speaks_no_resp = "what answers there does not speak RESP";

instant clock_now() {
  return std::chrono::steady_clock::now();
}

std::string argument(std::string_view text) {
  return "$" + std::to_string(text.size()) + "\r\n" + std::string{text} + "\r\n";
}

} // namespace

load::load(const server_address& server, const bench_settings& settings, requests& asks)
    : server_{server}, asks_{asks}, timeout_{settings.timeout}, buffer_(std::size_t{256} << 10) {
  if (const auto login = settings.access.login(); !login.empty()) {
    greeting_ = "*" + std::to_string(login.size()) + "\r\n";
    for (const auto& each : login)
      greeting_ += argument(each);
    ++greetings_;
  }
  greeting_ += "*1\r\n" + argument("PING");
  ++greetings_;
  clients_.reserve(settings.clients);
  for (std::uint32_t i = 0; i < settings.clients; ++i)
    clients_.emplace_back(poller_, i, std::max(settings.pipeline, always_possible));
}

std::string load::connect() {
  const auto deadline = clock_now() + timeout_;
  std::size_t begun = 0;
  while (open_ < clients_.size() && trouble_.empty()) {
    for (; begun < clients_.size() && begun - open_ < most_connecting; ++begun)
      begin_connecting(clients_[begun]);
    const auto now = clock_now();
    if (now >= deadline)
      return phrases::timed_out;
    take_events(now, deadline, false);
  }
  return trouble_;
}

void load::begin_connecting(client& who) {
  who.at = client::stage::connecting;
  if (const auto why = who.line.begin(server_); !why.empty())
    lose(who, why);
}

void load::connect_lost_ones(instant now) {
  for (auto& each : clients_)
    if (each.at == client::stage::closed && now - each.lost_at >= pause_before_connecting_again)
      begin_connecting(each);
}

void load::lose(client& who, const std::string& why) {
  trouble_ = why;
  if (who.at == client::stage::open)
    --open_;
  if (running_ != nullptr)
    running_->into.add_errors(why, who.waiting.count());
  waiting_ -= who.waiting.count();
  who.waiting.clear();
  who.line.close();
  who.at = client::stage::closed;
  who.out.clear();
  who.replies = {};
  who.to_ask = 0;
  who.lost_at = clock_now();
}

void load::take_events(instant now, instant until, bool exactly) {
  for (const auto& each : poller_.wait(now, until, exactly))
    go_on(clients_[each.name], each);
}

void load::go_on(client& who, const poller::event& event) {
  if (who.at == client::stage::connecting) {
    if (const auto why = who.line.finish_connecting(); !why.empty())
      return lose(who, why);
    who.at = client::stage::greeting;
    who.greetings = greetings_;
    who.greeting_error.clear();
    who.out.text() += greeting_;
    return who.line.send(who.out);
  }
  if (event.has_input && who.at != client::stage::closed)
    read_from(who);
  if (event.takes_output && who.at != client::stage::closed) {
    who.line.send(who.out);
    fill(who, clock_now());
  }
}

void load::read_from(client& who) {
  const auto input = who.line.receive(buffer_);
  const auto now = clock_now();
  auto bytes = input.bytes;
  auto why = input.trouble;
  if (why.empty() && who.at == client::stage::greeting)
    why = take_greeting(who, bytes);
  if (why.empty() && who.at == client::stage::open)
    why = take_replies(who, bytes, now);
  if (!why.empty())
    return lose(who, why);
  if (who.at == client::stage::greeting)
    who.line.send(who.out); // The greeting waits for the handshake of TLS.
  fill(who, now);
}

std::string load::take_greeting(client& who, std::string_view& bytes) {
  while (who.greetings > 0) {
    const auto answer = who.replies.next(bytes);
    if (answer == reply_counter::outcome::incomplete)
      return {};
    if (answer == reply_counter::outcome::garbage)
      return speaks_no_resp;
    --who.greetings;
    // A server without a password complains about one, and then serves.
    if (answer == reply_counter::outcome::error && who.greeting_error.empty())
      who.greeting_error = who.replies.error();
    if (answer == reply_counter::outcome::error && who.greetings == 0)
      return who.greeting_error;
  }
  who.at = client::stage::open;
  ++open_;
  return {};
}

std::string load::take_replies(client& who, std::string_view bytes, instant now) {
  // Those that were asked at one time are counted at one time.
  instant since;
  std::uint64_t alike = 0;
  const auto count_them = [&] {
    if (alike > 0 && running_ != nullptr)
      running_->into.add_answers(now, now - since, alike);
    alike = 0;
  };
  std::string why;
  while (!bytes.empty() && why.empty()) {
    const auto answer = who.replies.next(bytes);
    if (answer == reply_counter::outcome::incomplete)
      break;
    if (answer == reply_counter::outcome::garbage) {
      why = speaks_no_resp;
    } else if (who.waiting.count() == 0) {
      why = answer == reply_counter::outcome::error ? who.replies.error() : "the server said more than it was asked";
    } else {
      const auto began = who.waiting.take();
      --waiting_;
      if (answer == reply_counter::outcome::error) {
        running_->into.add_errors(who.replies.error());
        continue;
      }
      if (answer == reply_counter::outcome::nothing)
        running_->into.add_missing();
      if (began != since)
        count_them();
      since = began;
      ++alike;
    }
  }
  count_them();
  return why;
}

void load::ask(client& who, instant since) {
  if (running_->what.writes_all_keys)
    asks_.append_first_set(who.out, running_->asked);
  else
    asks_.append_next_request(who.out);
  who.waiting.add(since);
  ++waiting_;
  ++running_->asked;
}

void load::fill(client& who, instant now) {
  if (running_ == nullptr || who.at != client::stage::open)
    return;
  if (running_->due)
    return fill_due(who, now);
  if (who.waiting.count() == 0 && who.to_ask == 0)
    who.to_ask = running_->what.pipeline;
  while (who.to_ask > 0 && who.out.has_room() && running_->asks_more()) {
    for (; who.to_ask > 0 && who.out.has_room() && running_->asks_more(); --who.to_ask)
      ask(who, now);
    who.line.send(who.out);
  }
}

bool load::has_room(const client& who) const {
  return who.at == client::stage::open && who.waiting.count() < running_->what.pipeline && who.out.has_room();
}

void load::fill_due(client& who, instant now) {
  while (has_room(who) && running_->is_due(now)) {
    while (has_room(who) && running_->is_due(now))
      ask(who, running_->due->of(running_->asked));
    who.line.send(who.out);
  }
  all_are_busy_ = all_are_busy_ && !has_room(who);
}

void load::hand_out_due(instant now) {
  while (!all_are_busy_ && running_->is_due(now)) {
    // Each client in turn, so that they stay alike; what one has to send goes out at one time.
    std::size_t busy = 0;
    for (; busy < clients_.size() && running_->is_due(now); next_ = next_ + 1 == clients_.size() ? 0 : next_ + 1) {
      auto& who = clients_[next_];
      if (!has_room(who)) {
        ++busy;
        continue;
      }
      busy = 0;
      ask(who, running_->due->of(running_->asked));
      if (!who.is_asking)
        asking_.push_back(next_);
      who.is_asking = true;
    }
    all_are_busy_ = busy == clients_.size();
    for (const auto each : asking_) {
      auto& who = clients_[each];
      who.is_asking = false;
      who.line.send(who.out);
      all_are_busy_ = all_are_busy_ && !has_room(who);
    }
    asking_.clear();
  }
}

void load::give_up_waiting() {
  for (auto& each : clients_)
    if (each.waiting.count() > 0)
      lose(each, phrases::timed_out);
}

measurement load::run(const task& what, const watcher& goes_on) {
  const auto begin = clock_now();
  const auto end = begin + what.lasts;
  measurement result{begin, what.lasts};
  running playing{what, result, what.most, {}};
  if (what.rate > 0) {
    playing.due.emplace(begin, what.rate);
    playing.most = std::min(what.most, playing.due->within(what.lasts));
  }
  running_ = &playing;
  all_are_busy_ = false;
  for (auto& each : clients_) {
    each.to_ask = 0; // Of the last run.
    fill(each, begin);
  }
  auto next_look = begin;
  auto stopped = end;
  const auto stop = [&](instant now) {
    playing.is_over = true;
    stopped = now;
  };
  while (true) {
    const auto now = clock_now();
    if (playing.due)
      hand_out_due(now);
    const bool is_done = playing.asked == what.most || (what.writes_all_keys && result.errors().total() > 0);
    if (!playing.is_over && (now >= end || is_done))
      stop(now);
    if (now >= next_look) {
      next_look = now + pause_of_watcher;
      if (!playing.is_over) {
        result.pass_to(now);
        connect_lost_ones(now);
      }
      if (!goes_on(now, result) && !playing.is_over)
        stop(now);
    }
    if (playing.is_over && (waiting_ == 0 || now >= stopped + timeout_))
      break;
    auto until = std::min(next_look, playing.is_over ? stopped + timeout_ : end);
    const bool has_due = playing.due && playing.asks_more() && !all_are_busy_;
    if (has_due)
      until = std::min(until, playing.due->of(playing.asked));
    take_events(now, until, has_due);
  }
  give_up_waiting();
  const auto due = playing.due ? std::min(playing.most, playing.due->within(stopped - begin)) : 0;
  never_asked_ = due > playing.asked ? due - playing.asked : 0;
  result.finish(stopped);
  running_ = nullptr;
  return result;
}

} // namespace troupe::bench
