#include "app/workloads/data_workload.hpp"

#include "app/store/execute.hpp"
#include "app/store/store.hpp"
#include "app/workloads/data_oracle.hpp"
#include "app/workloads/data_search.hpp"
#include "stage/cluster/client_time.hpp"

#include <charconv>
#include <deque>
#include <map>
#include <utility>

namespace troupe {

namespace {

/// The entry that was applied last, by any node.
struct last_entry {
  log_index index;
  std::int64_t time = 0;
};

/// The program's state machine, which tells what a workload does not hear: when an entry was made.
class telling_store final : public state_machine {
public:
  explicit telling_store(last_entry& last, data_oracle& oracle) : last_{last}, oracle_{oracle} {}

  std::size_t apply(std::span<const command> commands, answer_list& answers) override {
    const auto count = store_.apply(commands, answers);
    last_ = {commands[count - 1].index, commands[count - 1].leader_time - *store_.time_offset()};
    return count;
  }
  void query(std::string_view content, answer_list& answers) override { store_.query(content, answers); }
  std::unique_ptr<state_view> save() override { return store_.save(); }
  void load(chunk_source& chunks) override { store_.load(chunks); }
  std::unique_ptr<built_state> build(chunk_source& chunks) override { return store_.build(chunks); }
  std::optional<std::uint64_t> state_hash() const override { return store_.state_hash(); }
  std::optional<std::int64_t> time_offset() const override { return store_.time_offset(); }
  void set_time_back(const command& at, std::int64_t offset) override {
    const auto before = at.leader_time - *store_.time_offset();
    store_.set_time_back(at, offset);
    oracle_.set_back(at.index, before, at.leader_time - *store_.time_offset());
  }

private:
  kv::store store_;
  last_entry& last_;
  data_oracle& oracle_;
};

class data_workload final : public workload, public tells_time {
public:
  data_workload(unsigned keys, unsigned read_percent, std::size_t value_bytes)
      : draw_{std::max(1u, keys / 2), read_percent, value_bytes} {}

  std::shared_ptr<state_machine> machine() override { return std::make_shared<telling_store>(last_, oracle_); }

  void set_time(std::int64_t milliseconds) override { time_ = milliseconds; }

  request next(unsigned client, dice& chance) override {
    coming_ = draw(client, chance);
    request asked;
    asked.what = coming_.is_query() && !is_logged_ ? operation::query : operation::command;
    asked.content = content_of(coming_);
    asked.words = words_of(coming_);
    return asked;
  }

  void asked(operation_id id, unsigned client, const request&) override {
    oracle_.asked(id, coming_);
    history_.asked(id, coming_, ++now_);
    askers_.emplace(id, std::pair{client, coming_});
  }

  void applied(operation_id id, std::string_view, std::string_view answer) override {
    oracle_.applied(id, last_.index, last_.time, answer);
  }

  void answered(operation_id id, std::string_view answer) override {
    const auto asker = askers_.extract(id);
    if (answer.empty() || !asker)
      return; // The ledger has said what is wrong.
    auto& [client, request] = asker.mapped();
    oracle_.answered(id, answer);
    if (answer.starts_with(commands::ask_through_log)) {
      history_.forget(id);
      clients_[client].again.push_back(std::move(request));
      return;
    }
    history_.answered(id, answer, ++now_);
    if (request.what == data_request::kind::watch) {
      std::from_chars(answer.data() + 1, answer.data() + answer.size(), request.since);
      request.watch = id;
      clients_[client].watched = std::move(request);
    }
  }

  void refused(operation_id id) override {
    history_.forget(id);
    askers_.erase(id);
  }
  void lost(operation_id id) override { askers_.erase(id); }

  std::optional<std::string> trouble() override { return oracle_.broken(); }
  std::optional<std::string> final_trouble() override { return history_.trouble(); }

  std::string in_words(std::string_view reply) const override {
    std::string words;
    for (const char c : reply.substr(0, 200))
      words += c == '\r' ? "" : c == '\n' ? " " : std::string(1, c);
    return words;
  }

private:
  struct client_core {
    std::deque<data_request> again;      ///< Only an entry can answer them.
    std::optional<data_request> watched; ///< Keys that a transaction is to rest on.
  };

  data_request draw(unsigned client, dice& chance) {
    auto& core = clients_[client];
    is_logged_ = !core.again.empty();
    if (is_logged_) {
      auto request = std::move(core.again.front());
      core.again.pop_front();
      return request;
    }
    data_request request;
    if (core.watched && chance.chance(60)) {
      request = draw_.transaction(core.watched->group, chance);
      request.watched = std::move(core.watched->watched);
      request.since = core.watched->since;
      request.watch = core.watched->watch;
      core.watched.reset();
    } else if (!core.watched && chance.chance(6)) {
      request = draw_.watch(chance);
    } else {
      request = draw_.any(chance);
    }
    request.asked_at = time_;
    return request;
  }

  data_draw draw_;
  std::int64_t time_ = 0;
  last_entry last_;
  event_ordinal now_ = 0;
  data_request coming_;    ///< Drawn, and about to be asked,
  bool is_logged_ = false; ///< through the log though it is a query.
  std::map<operation_id, std::pair<unsigned, data_request>> askers_;
  std::map<unsigned, client_core> clients_;
  data_oracle oracle_;
  data_history history_;
};

} // namespace

std::unique_ptr<workload> make_data_workload(unsigned keys, unsigned read_percent, std::size_t value_bytes) {
  return std::make_unique<data_workload>(keys, read_percent, value_bytes);
}

} // namespace troupe
