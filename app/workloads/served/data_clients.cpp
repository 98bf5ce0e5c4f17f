// Clients of the whole data model. At the end, what they saw must be linearizable.
#include "app/workloads/data_search.hpp"
#include "app/workloads/served/redis_clients.hpp"
#include "messages/features.hpp"
#include "messages/phrases.hpp"

#include <map>

namespace troupe::served {

namespace {

class data_clients final : public redis_clients {
public:
  data_clients(redis_cluster& cluster, dice& chance, unsigned read_percent, feature_level wanted_level)
      : redis_clients{cluster, chance}, draw_{3, read_percent, 300, has_feature(wanted_level, feature::newer_commands)},
        watchers_{make_watch_clients(cluster, chance, wanted_level)} {}

  void ask(line_id line, peer_id node) override {
    if (chance_.chance(3)) // Such a round has about six calls.
      watchers_->ask(line, node);
    else if (chance_.chance(6))
      watch(cluster_.connect(node), draw_.watch(chance_));
    else
      cluster_.send(line, begin(draw_.any(chance_)));
  }

  // An eviction is a deletion whose reply no client gets.
  void evicted(const std::string& key) override {
    watchers_->evicted(key);
    if (const auto found = deletions_.find(key); found != deletions_.end())
      history_.asked(operation_id{++calls_}, found->second, ++now_);
  }

  void finish(const std::vector<peer_id>& /*healed*/) override { cluster_.fail(history_.trouble().value_or("")); }

private:
  void watch(line_id line, const data_request& keys) {
    const auto go_on = [this, line, keys, id = operation_id{calls_ + 1}](const call_end& end) {
      if (end.how != call_end::answered)
        return cluster_.hang_up(line);
      auto request = draw_.transaction(keys.group, chance_);
      request.watched = keys.watched;
      request.watch = id;
      cluster_.after(up_to(500), [this, line, request] {
        cluster_.send(line, begin(request, [this, line](const call_end&) { cluster_.hang_up(line); }));
      });
    };
    cluster_.send(line, begin(keys, go_on));
  }

  redis_call begin(const data_request& request, const std::function<void(const call_end&)>& then = {}) {
    const operation_id id{++calls_};
    history_.asked(id, request, ++now_);
    return {commands_of(request), [this, id, then](const call_end& end) {
              const bool is_too_new = end.reply.is_error("EXECABORT") || end.reply.text.starts_with(phrases::not_done);
              if (end.how == call_end::answered && !is_too_new)
                history_.answered(id, end.bytes, ++now_);
              else if (end.how != call_end::unknown)
                history_.forget(id);
              if (then)
                then(end);
            }};
  }

  std::vector<words> commands_of(const data_request& request) {
    auto all = request.commands;
    if (request.what == data_request::kind::watch) {
      auto& command = all.emplace_back(request.watched);
      command.insert(command.begin(), "WATCH");
    } else if (request.what == data_request::kind::transaction) {
      all.insert(all.begin(), words{"MULTI"});
      all.push_back({"EXEC"});
    }
    for (auto& command : all)
      for (auto& word : command)
        if (word.starts_with('g')) // Only keys do.
          word = note_key(request.group, word);
    return all;
  }

  /// Returns the store's name for a key of the model.
  std::string note_key(unsigned group, const std::string& name) {
    auto key = key_in(group, name);
    auto& deletion = deletions_[key];
    deletion.group = group;
    deletion.commands = {data_command{"DEL", name}};
    return key;
  }

  data_draw draw_;
  std::unique_ptr<redis_clients> watchers_;
  data_history history_;
  std::map<std::string, data_request> deletions_; ///< Of each key in use.
  std::uint64_t calls_ = 0;
  event_ordinal now_ = 0;
};

} // namespace

std::unique_ptr<redis_clients> make_data_clients(redis_cluster& cluster, dice& chance, unsigned read_percent,
                                                 feature_level wanted_level) {
  return std::make_unique<data_clients>(cluster, chance, read_percent, wanted_level);
}

} // namespace troupe::served
