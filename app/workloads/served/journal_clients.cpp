// Clients that append to strings and read them, in every way that the server offers.
#include "app/scripts/lua/interpreter.hpp"
#include "app/store/sessions.hpp"
#include "app/workloads/served/journal_checker.hpp"
#include "app/workloads/served/redis_clients.hpp"

#include <algorithm>
#include <array>
#include <deque>
#include <map>
#include <set>

namespace troupe::served {

namespace {

constexpr std::string_view append_script = "return redis.call('append',KEYS[1],ARGV[1])";
constexpr std::size_t writes_per_journal = 60;
constexpr unsigned most_tries = 20;

class journal_clients final : public redis_clients {
public:
  journal_clients(redis_cluster& cluster, dice& chance, bool uses_level_2)
      : redis_clients{cluster, chance}, uses_level_2_{uses_level_2} {}

  // A key that is due sends a read through the log. Later reads of its connection must not overtake that one (D7).
  void ask(line_id line, peer_id node) override {
    if (chance_.chance(3))
      return outlast(line, node);
    auto& to = any_journal();
    const auto mortal = key_in(to.slot, "mortal");
    switch (chance_.below(10)) {
    case 0: return cluster_.send(line, {{{"SET", mortal, "x", "PX", std::to_string(1 + chance_.below(200))}}});
    case 1:
    case 2: send(line, node, to, to.seen.begin_read(), {{"MGET", mortal, to.key}}); [[fallthrough]];
    case 3: return send(line, node, to, to.seen.begin_read(), {draw_read(to)});
    default: break;
    }
    const auto write = to.seen.begin_write();
    auto commands = draw_write(to, write.token);
    if (!uses_level_2_ || !chance_.chance(25))
      return send(line, node, to, write, std::move(commands));
    auto in = take_session(node);
    const words once{"TROUPE.ONCE", in.id, std::to_string(in.end), std::to_string(++in.number)};
    commands.back().insert(commands.back().begin(), once.begin(), once.end());
    try_once(node, {&to, write, std::move(commands), std::move(in)});
  }

  void evicted(const std::string& key) override { gone_.insert(key); }

  void finish(const std::vector<peer_id>& healed) override {
    has_finished_ = true;
    for (auto& each : journals_) {
      const auto read = each.seen.begin_read();
      static_cast<void>(judge(each, read, cluster_.demand(healed[chance_.below(healed.size())], {"GET", each.key})));
    }
    const auto brief = key_in(0, "brief");
    cluster_.demand(healed.front(), {"SET", brief, "x", "PX", "100"});
    cluster_.run_until(std::chrono::milliseconds{500}, [] { return false; });
    if (cluster_.demand(healed.back(), {"EXISTS", brief}).number != 0 && cluster_.are_clocks_right())
      cluster_.fail("D1: a key outlives its deadline, and all clocks are right");
  }

private:
  /// The last operation of a connection on a journal.
  struct reach {
    std::size_t bytes = 0;
    std::uint64_t overtaken = 0; ///< When it began.
  };
  struct journal {
    std::uint64_t slot = 0;
    std::string key;
    journal_checker seen = {};
    std::map<line_id, reach> reached = {};
  };
  struct session {
    std::string id;
    std::int64_t end = 0;
    std::uint64_t number = 0;
  };
  struct once_write {
    journal* to;
    journal_checker::begun write;
    std::vector<words> commands;
    session in;
    unsigned tries = 0;
    bool may_have_run = false;
  };

  /// Sets a key that lives for an hour, and looks for it some seconds later.
  void outlast(line_id line, peer_id node) {
    const auto key = key_in(chance_.roll(), "lasting");
    const auto look = [this, key, node, until = cluster_.unix_milliseconds(node) + 1'800'000](const call_end& end) {
      if (end.how == call_end::answered && end.reply.number == 0 && cluster_.are_clocks_right()
          && cluster_.unix_milliseconds(node) < until && !gone_.contains(key) && !has_finished_)
        cluster_.fail("D1: " + key + " is gone before its deadline, and all clocks are right");
    };
    const auto on_end = [this, key, look](const call_end& end) {
      if (end.how == call_end::answered)
        cluster_.after(up_to(3000), [this, key, look] {
          cluster_.call(cluster_.any_node(), {{{"EXISTS", key}}, look});
        });
    };
    cluster_.send(line, {{{"SET", key, "x", "PX", "3600000"}}, on_end});
  }

  journal& any_journal() {
    auto*& one = in_use_.at(chance_.below(in_use_.size()));
    if (one == nullptr || one->seen.writes() >= writes_per_journal || gone_.contains(one->key)) {
      const auto number = journals_.size();
      one = &journals_.emplace_back(journal{number, key_in(number, 'j' + std::to_string(number))});
    }
    return *one;
  }

  /// Behind a write, GETRANGE is a read that a data group repeats after a failover (I41).
  words draw_read(const journal& of) {
    if (!chance_.chance(50))
      return {"STRLEN", of.key};
    return cluster_.is_sharded() ? words{"GETRANGE", of.key, "0", "-1"} : words{"GET", of.key};
  }

  std::vector<words> draw_write(const journal& to, const std::string& token) {
    const words append{"APPEND", to.key, token};
    switch (chance_.below(uses_level_2_ ? 12 : 9)) {
    case 0:
    case 1: return {{"MULTI"}, {"STRLEN", to.key}, append, {"EXEC"}};
    case 2: return {{"MULTI"}, append, {"STRLEN", key_in(to.slot + 1, "none")}, {"EXEC"}}; // Shards must refuse it.
    case 9:
    case 10: return {{"EVAL", std::string{append_script}, "1", to.key, token}};
    case 11: return {{"EVALSHA", scripts::digest_of(append_script), "1", to.key, token}};
    default: return {append};
    }
  }

  void send(line_id line, peer_id node, journal& to, const journal_checker::begun& what, std::vector<words> commands) {
    const auto on_end = [this, line, node, &to, what, overtaken = cluster_.overtaken(node)](const call_end& end) {
      if (end.how == call_end::refused)
        report(to, to.seen.refused(what));
      if (end.how != call_end::answered)
        return;
      const auto bytes = judge(to, what, end.reply);
      auto& before = to.reached[line];
      if (bytes >= before.bytes + what.token.size())
        before = {bytes, overtaken};
      else if (before.overtaken == cluster_.overtaken(node)) // A connection cannot keep an order that links do not.
        report(to, "is shorter than it was for an earlier command of client " + std::to_string(line));
    };
    cluster_.send(line, {std::move(commands), on_end});
  }

  session take_session(peer_id node) {
    if (idle_sessions_.empty()) {
      auto id = std::to_string(++sessions_);
      id.resize(commands::session_id_bytes, 's');
      return {id, cluster_.unix_milliseconds(node) + (chance_.chance(50) ? 3000 : 600'000)};
    }
    auto one = std::move(idle_sessions_.front());
    idle_sessions_.pop_front();
    return one;
  }

  /// Retries at any node, and sometimes even behind a reply.
  void try_once(peer_id node, const once_write& once) {
    const auto on_end = [this, next = once](const call_end& end) mutable {
      const auto& reply = end.reply;
      const bool is_answered = end.how == call_end::answered && !reply.is_error();
      next.may_have_run = next.may_have_run || is_answered || end.how == call_end::unknown;
      if (is_answered)
        static_cast<void>(judge(*next.to, next.write, reply));
      const bool may_pass = end.how == call_end::unknown || reply.is_lost() || reply.is_error("CLUSTERDOWN")
          || reply.is_error("BUSY") || reply.is_error("OOM");
      if (++next.tries < most_tries && (is_answered ? chance_.chance(30) : may_pass))
        cluster_.after(up_to(300), [this, next] { try_once(cluster_.any_node(), next); });
      else if (is_answered)
        idle_sessions_.push_back(next.in);
      else if (!next.may_have_run)
        report(*next.to, next.to->seen.refused(next.write));
    };
    cluster_.call(node, {once.commands, on_end});
  }

  /// Returns the journal's length by this reply.
  std::size_t judge(journal& of, const journal_checker::begun& what, const resp_reply& whole) {
    using kind = resp_reply::kind;
    const auto* reply = &whole;
    if (!whole.elements.empty()) // Of a transaction, the append has the highest number.
      reply = what.token.empty() ? &whole.elements.back()
                                 : &*std::ranges::max_element(whole.elements, {}, &resp_reply::number);
    if (reply->what == kind::integer) {
      report(of, of.seen.sees_length(what, static_cast<std::size_t>(reply->number)));
      return static_cast<std::size_t>(reply->number);
    }
    const bool is_value = what.token.empty() && (reply->what == kind::bulk || reply->what == kind::null);
    report(of, is_value ? of.seen.sees_value(what, reply->text) : "gives a reply that does not fit: " + reply->text);
    return reply->text.size();
  }

  void report(const journal& of, const std::string& wrong) {
    if (!wrong.empty() && !gone_.contains(of.key))
      cluster_.fail("I34: the key " + of.key + ' ' + wrong);
  }

  bool uses_level_2_;
  std::deque<journal> journals_;
  std::set<std::string> gone_; ///< Evicted keys. A journal is judged only until then.
  std::array<journal*, 2> in_use_{};
  std::deque<session> idle_sessions_;
  std::uint64_t sessions_ = 0;
  bool has_finished_ = false; ///< `play_memory_story` may follow, which deletes all keys.
};

} // namespace

std::unique_ptr<redis_clients> make_journal_clients(redis_cluster& cluster, dice& chance, bool uses_level_2) {
  return std::make_unique<journal_clients>(cluster, chance, uses_level_2);
}

} // namespace troupe::served
