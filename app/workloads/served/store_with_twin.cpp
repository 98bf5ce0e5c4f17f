#include "app/workloads/served/store_with_twin.hpp"

#include "app/connection/dispatch.hpp"
#include "app/store/effects.hpp"
#include "app/store/store.hpp"
#include "messages/machine_visit.hpp"

namespace troupe::served {

namespace {

// The log holds each request beside its effects, for the twins: a mark, the request as an argument, the effects.
constexpr char of_completed = '\xf0';
constexpr char of_aborted = '\xf1';

class store_with_twin final : public state_machine, public composite_machine {
public:
  store_with_twin(std::shared_ptr<state_machine> store, std::function<void(const std::string&)> fail)
      : fail_{std::move(fail)}, store_{std::move(store)},
        twin_{std::make_unique<kv::store>(
            kv::store_listeners{{}, false, scripts::make_lua_engine(resp::all_commands(), simulated_engine(false))})} {}
  /// A fork has no twin.
  explicit store_with_twin(std::unique_ptr<state_machine> fork) : store_{std::move(fork)} {}

  std::size_t apply(std::span<const command> commands, answer_list& answers) override {
    auto entry = commands.front();
    auto request = entry;
    const auto mark = entry.content.empty() ? '\0' : entry.content.front();
    if (mark == of_completed || mark == of_aborted) {
      kv::command_reader parts{entry.content.substr(1)};
      request.content = parts.next().value_or("");
      entry.content = parts.rest();
    }
    static_cast<void>(store_->apply({&entry, 1}, answers));
    if (twin_)
      check(entry, mark == of_completed ? &request : nullptr, answers.at(answers.count() - 1));
    return 1;
  }

  evaluation evaluate(const command& request, const evaluation_limits& limits) override {
    auto result = store_->evaluate(request, limits);
    std::string head{result.has_spoiled_fork || limits.is_overdue ? of_aborted : of_completed};
    kv::append_argument(head, request.content);
    result.content.insert(0, head);
    return result;
  }

  void load(chunk_source& chunks) override {
    const auto state = read_all(chunks);
    store_->load(*view_of(state));
    twin_->load(*view_of(state));
  }

  void set_time_back(const command& at, std::int64_t offset) override {
    store_->set_time_back(at, offset);
    if (twin_)
      twin_->set_time_back(at, offset);
  }

  // A leader bounds the cached scripts by its own memory limit. The twins of other nodes could not know that bound.
  std::unique_ptr<state_machine> fork() override {
    auto speculative = store_->fork();
    dynamic_cast<kv::store&>(*speculative).set_options({});
    return std::make_unique<store_with_twin>(std::move(speculative));
  }

  bool needs_evaluation(std::string_view content) const override { return store_->needs_evaluation(content); }
  void query(std::string_view content, answer_list& answers) override { store_->query(content, answers); }
  std::unique_ptr<state_view> save() override { return store_->save(); }
  std::optional<std::uint64_t> state_hash() const override { return store_->state_hash(); }
  std::optional<std::int64_t> time_offset() const override { return store_->time_offset(); }
  void visit_parts(machine_visitor& by) override { by.visit(*store_); }

private:
  void require(bool holds, const command& at, std::string_view otherwise) {
    if (!holds)
      fail_(std::string{otherwise} + " at entry " + std::to_string(at.index.value()));
  }

  void check(const command& entry, const command* request, std::string_view answer) {
    require(!commands::is_failed_precondition(answer), entry, "I25: the guard of a script fails");
    answer_list unused;
    if (request == nullptr)
      static_cast<void>(twin_->apply({&entry, 1}, unused));
    else
      require(twin_->evaluate(*request, {std::chrono::seconds{1}, kv::max_answer_bytes}).content == entry.content,
              entry, "I24: a script has other effects than it has in place");
    require(store_->state_hash() == twin_->state_hash(), entry, "I24: the state differs from that of scripts in place");
    require(answer.find("poison") == answer.npos, entry, "I27: an aborted script has had an effect");
    if (entry.index.value() % 16 == 0) // The state hash would not notice a change behind the store's back.
      require(read_all(*store_->save()) == read_all(*twin_->save()), entry, "I26: a tip has changed its store");
  }

  std::function<void(const std::string&)> fail_;
  std::shared_ptr<state_machine> store_;
  std::unique_ptr<kv::store> twin_;
};

} // namespace

scripts::engine_options simulated_engine(bool is_sharded) {
  return {.clock = [now = instant{}]() mutable { return now += std::chrono::milliseconds{1}; },
          .is_sharded = is_sharded};
}

std::shared_ptr<state_machine> with_twin(std::shared_ptr<state_machine> store,
                                         std::function<void(const std::string&)> fail) {
  return std::make_shared<store_with_twin>(std::move(store), std::move(fail));
}

} // namespace troupe::served
