#include "app/store/shard_store.hpp"

#include "app/protocol/reply_parts.hpp"
#include "app/store/execute.hpp"
#include "app/store/prefetch.hpp"
#include "messages/machine_visit.hpp"
#include "messages/mutant_names.hpp"

namespace troupe::kv {

namespace {

std::string_view take_bulk(std::string_view& replies) {
  const auto whole = replies.substr(0, resp::first_reply_bytes(replies));
  replies.remove_prefix(whole.size());
  const auto begin = whole.find('\n') + 1;
  return whole.substr(begin, whole.size() - begin - 2);
}

void append_message(std::string& out, const message_feed::message& message) {
  auto body = message.body.view();
  const auto channel = take_bulk(body);
  const bool is_sharded = message.key.starts_with(static_cast<char>(channel_kind::sharded));
  const std::array<std::string_view, 3> words{is_sharded ? "spublish" : "publish", channel, take_bulk(body)};
  std::string entry;
  append_opcode(entry, opcode::call);
  commands::append_call(entry, {}, words);
  append_argument(out += message_mark, entry);
}

/// Hands the present request's attachment to the calling thread's engine.
class attaching_engine final : public commands::script_engine {
public:
  explicit attaching_engine(std::shared_ptr<const shard_listeners> listeners) : listeners_{std::move(listeners)} {}

  std::string run(commands::call& c, commands::script_request& request) override {
    request.attached = attached;
    return listeners_->scripts().run(c, request);
  }

  bool is_first_call(command_words arguments, const script_catalog& own,
                     const commands::script_attachment* /*none*/) override {
    return listeners_->scripts().is_first_call(arguments, own, attached);
  }

  void report_limit(const commands::script_request& request, std::string_view error) override {
    listeners_->scripts().report_limit(request, error);
  }

  void trim(std::uint64_t most_bytes) override { listeners_->scripts().trim(most_bytes); }

  const commands::script_attachment* attached = nullptr;

private:
  std::shared_ptr<const shard_listeners> listeners_;
};

class shard_store final : public state_machine, public composite_machine, public account_user {
public:
  shard_store(shard_id id, const std::shared_ptr<const shard_listeners>& listeners)
      : id_{static_cast<store_id>(id)},
        listeners_{listeners}, engine_{listeners->scripts ? std::make_shared<attaching_engine>(listeners) : nullptr},
        store_{std::make_unique<store>(store_listeners{
            [this](const commands::replica_events& events) { report(events); }, true, engine_, store_listeners::shard,
            listeners->memory_before, listeners->promised, listeners->return_free_pages})} {}

  /// A fork, which reports nothing.
  shard_store(std::unique_ptr<state_machine> forked, std::shared_ptr<attaching_engine> engine)
      : engine_{std::move(engine)}, store_{dynamic_cast<store*>(forked.release())} {}

  shard_store(const shard_store&) = delete;
  shard_store& operator=(const shard_store&) = delete;

  [[nodiscard]] store& contents() const { return *store_; }
  void visit_parts(machine_visitor& by) override { by.visit(*store_); }
  void use_account(memory_account& account) override { store_->use_account(account); }

  // A group's host hands over one command at a time, and an empty list.
  std::size_t apply(std::span<const command> commands, answer_list& answers) override {
    auto next = commands.front();
    if (next.content.starts_with(commands::code_of_attached)) [[unlikely]]
      static_cast<void>(commands::take_attachment(next.content, false));
    is_replaying_ = !next.is_awaited;
    is_inherited_ = next.is_kept_for_retry;
    if (next.content.starts_with(code_of_repeatable)) [[unlikely]] {
      next.content.remove_prefix(1);
      is_replaying_ = false; // A replica that skips the read still reports what the entry's time has ended.
    }
    const auto applied = store_->apply({&next, 1}, answers);
    if (!messages_.empty()) [[unlikely]] {
      auto whole = TROUPE_MUTANT(shard_repeats_messages) ? messages_ : std::exchange(messages_, {});
      answers.append_whole(0, whole);
      answers = {};
      answers.add(whole);
    }
    return applied;
  }

  void query(std::string_view content, answer_list& answers) override { store_->query(content, answers); }
  std::unique_ptr<state_view> save() override { return store_->save(); }
  void load(chunk_source& chunks) override { store_->load(chunks); }
  std::unique_ptr<built_state> build(chunk_source& chunks) override { return store_->build(chunks); }
  std::unique_ptr<built_state> share_state(state_machine& other) override {
    return store_->share_state(store_of(other));
  }
  [[nodiscard]] std::optional<std::uint64_t> state_hash() const override { return store_->state_hash(); }
  [[nodiscard]] state_size measure_state() const override { return store_->measure_state(); }
  [[nodiscard]] std::optional<std::int64_t> time_offset() const override { return store_->time_offset(); }
  void set_time_back(const command& at, std::int64_t offset) override {
    is_replaying_ = false;
    is_inherited_ = true;
    store_->set_time_back(at, offset);
  }
  std::unique_ptr<state_machine> fork() override { return std::make_unique<shard_store>(store_->fork(), engine_); }

  evaluation evaluate(const command& request, const evaluation_limits& limits) override {
    auto bare = request;
    const auto attached = commands::take_attachment(bare.content, true);
    if (!attached || !engine_)
      return {std::string{bare.content}, true};
    engine_->attached = &*attached;
    auto result = store_->evaluate(bare, limits);
    engine_->attached = nullptr;
    return result;
  }

private:
  // A copy that replays a move's commands keeps quiet: the source has reported them.
  void report(const commands::replica_events& events) {
    commands::replica_events own;
    own.store = id_;
    for (const auto& each : events) {
      if (std::holds_alternative<commands::state_replaced>(each))
        break;
      const auto* changed = std::get_if<commands::account_changed>(&each);
      const bool is_for_all =
          changed != nullptr && changed->account.limits.reserve == 0; // Each voter measures its memory.
      const bool is_news =
          (std::holds_alternative<commands::waiters_changed>(each) && !TROUPE_MUTANT(served_clients_not_reported))
          || std::holds_alternative<commands::entry_due>(each) || changed != nullptr;
      if (is_for_all || (is_news && !is_replaying_))
        own.push_back(each);
      if (const auto* news = std::get_if<commands::shard_reported>(&each); news != nullptr && !is_replaying_) {
        const bool may_repeat = is_inherited_ && news->kind == commands::record_kind::events;
        own.emplace_back(may_repeat ? commands::shard_reported{0, commands::record_kind::lost_events} : *news);
      }
      if (const auto* published = std::get_if<commands::messages_published>(&each))
        for (const auto& item : published->feed->items)
          if (const auto* message = std::get_if<message_feed::message>(&item))
            append_message(messages_, *message);
    }
    if (!own.empty() && listeners_->notify)
      listeners_->notify(own);
  }

  store_id id_ = 0;
  std::shared_ptr<const shard_listeners> listeners_;
  std::shared_ptr<attaching_engine> engine_;
  std::unique_ptr<store> store_;
  std::string messages_;      ///< Of the present command.
  bool is_inherited_ = false; ///< Another leader may have reported the present command, even before a restart.
  bool is_replaying_ = false;
};

class store_factory final : public shard_factory {
public:
  explicit store_factory(shard_listeners listeners)
      : listeners_{std::make_shared<const shard_listeners>(std::move(listeners))} {}

  std::shared_ptr<state_machine> make(shard_id shard) override {
    return std::make_shared<shard_store>(shard, listeners_);
  }
  [[nodiscard]] bool needs_evaluation(std::string_view content) const override {
    return content.starts_with(commands::code_of_attached);
  }

  [[nodiscard]] bool is_repeatable(std::string_view content) const override {
    return content.starts_with(code_of_repeatable);
  }

  void prefetch(std::span<const upcoming> next) const override {
    constexpr std::size_t least_keys = 8; // Small shards fill the cache together.
    trie_prefetch keys{least_keys};
    for (const auto& [machine, content] : next)
      commands::add_likely_key(keys, static_cast<const shard_store*>(machine)->contents().state().all, content);
    keys.run();
  }

private:
  std::shared_ptr<const shard_listeners> listeners_;
};

} // namespace

std::shared_ptr<shard_factory> make_shard_factory(shard_listeners listeners) {
  return std::make_shared<store_factory>(std::move(listeners));
}

std::vector<std::string_view> take_messages(std::string_view& answer) {
  std::vector<std::string_view> entries;
  while (answer.starts_with(message_mark)) {
    command_reader parts{answer.substr(1)};
    entries.push_back(parts.next().value_or(""));
    answer = parts.rest();
  }
  return entries;
}

store& store_of(state_machine& shard) {
  return dynamic_cast<shard_store&>(shard).contents();
}

} // namespace troupe::kv
