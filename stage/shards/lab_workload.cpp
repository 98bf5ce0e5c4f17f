#include "stage/shards/lab_workload.hpp"

#include "messages/features.hpp"
#include "messages/numbers.hpp"
#include "messages/text.hpp"

#include <array>
#include <map>
#include <utility>

namespace troupe {

namespace {

/// `seen` is the count that the leader's fork had, if it has evaluated the operation.
std::string lab_content(const lab_operation& asked, std::uint64_t seen = 0) {
  std::string content;
  put_numbers(content, asked.what, asked.shard ? *asked.shard + 1 : 0, seen, asked.clerk, asked.number);
  put_bytes(content, asked.key);
  put_bytes(content, asked.value);
  return content;
}

struct decoded_lab_operation : lab_operation {
  explicit decoded_lab_operation(std::string_view content) {
    number_reader in{content};
    shard_id store = 0;
    in.take(what, store, seen, clerk, number);
    shard = store == 0 ? std::nullopt : std::optional{store - 1};
    key = in.bytes();
    value = in.bytes();
  }
  std::uint64_t seen = 0;
};

class lab_machine final : public state_machine {
public:
  lab_machine(std::optional<std::string>& trouble, marked_runs& runs) : trouble_{&trouble}, runs_{&runs} {}

  std::size_t apply(std::span<const command> commands, answer_list& answers) override {
    const decoded_lab_operation write{commands.front().content};
    if (!is_fork_ && write.what == lab_operation::evaluated && write.seen != state_.count)
      *trouble_ =
          "I25: a request of shard " + text(write.shard.value_or(0)) + " was evaluated on another state than it meets";
    execute(write);
    answers.end_answer();
    return 1;
  }

  void query(std::string_view content, answer_list& answers) override {
    const auto found = state_.values.find(decoded_lab_operation{content}.key);
    answers.add(found != state_.values.end() ? std::string_view{found->second} : "");
  }

  std::unique_ptr<state_view> save() override { return view_of(encoded()); }
  std::unique_ptr<built_state> share_state(state_machine& other) override { return other.build(*save()); }

  void load(chunk_source& chunks) override {
    const auto bytes = read_all(chunks);
    number_reader in{bytes};
    state_ = {{}, {}, in.next()};
    for (auto left = in.count(); left > 0; --left)
      in.take(state_.last_numbers[in.next()]);
    while (!in.rest().empty()) {
      auto& value = state_.values[std::string{in.bytes()}];
      value = in.bytes();
    }
  }

  [[nodiscard]] std::optional<std::uint64_t> state_hash() const override { return crc32c(encoded()); }

  std::unique_ptr<state_machine> fork() override {
    auto made = std::make_unique<lab_machine>(*trouble_, *runs_);
    made->is_fork_ = true;
    made->state_ = state_;
    return made;
  }

  // From level 3 on, each request counts as the first call of a script.
  evaluation evaluate(const command& request, const evaluation_limits& limits) override {
    decoded_lab_operation write{request.content};
    if (limits.is_overdue || limits.mark == request_mark::earlier) {
      execute(write);
      return {std::string{request.content}};
    }
    if (has_feature(request.level, feature::long_scripts) && limits.mark == request_mark::missing)
      return {.content = {}, .wants_mark = true};
    if (limits.mark == request_mark::own && !runs_->note_run(write))
      *trouble_ = "I37: a marked request of shard " + text(write.shard.value_or(0)) + " was evaluated twice";
    write.what = lab_operation::evaluated;
    auto content = lab_content(write, state_.count);
    execute(write);
    return {.content = std::move(content), .may_split = has_feature(request.level, feature::long_scripts)};
  }

private:
  struct state {
    std::map<std::string, std::string> values;
    std::map<std::uint64_t, std::uint64_t> last_numbers; ///< By clerk.
    std::uint64_t count = 0;                             ///< Of its commands.
  };

  // A request that the leader has not evaluated does nothing.
  void execute(const lab_operation& write) {
    ++state_.count;
    if (write.what == lab_operation::request || (write.clerk != 0 && write.number <= state_.last_numbers[write.clerk]))
      return;
    if (write.clerk != 0)
      state_.last_numbers[write.clerk] = write.number;
    if (write.what == lab_operation::put)
      state_.values[write.key].clear();
    state_.values[write.key] += write.value;
  }

  [[nodiscard]] std::string encoded() const {
    std::string bytes;
    put_numbers(bytes, state_.count, state_.last_numbers.size());
    for (const auto& [clerk, number] : state_.last_numbers)
      put_numbers(bytes, clerk, number);
    for (const auto& [key, value] : state_.values) {
      put_bytes(bytes, key);
      put_bytes(bytes, value);
    }
    return bytes;
  }

  std::optional<std::string>* trouble_;
  marked_runs* runs_;
  bool is_fork_ = false;
  state state_;
};

class lab_factory final : public shard_factory {
public:
  explicit lab_factory(lab_workload& of) : of_{of} {}
  std::shared_ptr<state_machine> make(shard_id /*shard*/) override { return of_.machine(); }
  [[nodiscard]] bool needs_evaluation(std::string_view content) const override {
    return content.starts_with(static_cast<char>(lab_operation::request));
  }

private:
  lab_workload& of_;
};

} // namespace

workload::request to_request(const lab_operation& asked) {
  constexpr std::array names{"get ", "put ", "append ", "request ", "evaluated "};
  return {asked.what == lab_operation::get ? operation::query : operation::command, lab_content(asked),
          names.at(asked.what) + asked.key + (asked.shard ? " in shard " + text(*asked.shard) : " in group 0")};
}

void marked_runs::note_map(const shard_map& map) {
  moving_.clear();
  for (const auto& [shard, move] : map.moves) {
    moving_.insert(shard);
    runs_.erase(shard);
  }
}

void marked_runs::note_asked(const lab_operation& request) {
  if (request.shard && !moving_.contains(*request.shard))
    runs_[*request.shard][request.value] = 0;
}

bool marked_runs::note_run(const lab_operation& request) {
  auto& own = runs_[request.shard.value_or(0)];
  const auto found = own.find(request.value);
  return found == own.end() || ++found->second == 1;
}

std::shared_ptr<state_machine> lab_workload::machine() {
  return std::make_shared<lab_machine>(trouble_, runs_);
}

sharding::setup lab_workload::shards_at(peer_id /*node*/, sharding::setup drawn) {
  drawn.factory = std::make_shared<lab_factory>(*this);
  return drawn;
}

std::optional<shard_id> lab_workload::shard_of(std::string_view content) const {
  return decoded_lab_operation{content}.shard;
}

void lab_workload::map_changed(const shard_map& map) {
  runs_.note_map(map);
  moving_ = map.moves.empty() ? std::nullopt : std::optional{map.moves.begin()->first};
}

// Operations come in runs on one shard, as a pipeline's do. Most meet a move.
workload::request lab_workload::next(unsigned /*client*/, dice& chance) {
  constexpr std::array kinds{lab_operation::get, lab_operation::get,    lab_operation::append,
                             lab_operation::put, lab_operation::append, lab_operation::request};
  const bool is_for_root = chance.chance(5);
  if (chance.chance(35))
    last_shard_ = moving_ && chance.chance(60) ? *moving_ : static_cast<shard_id>(chance.below(shards_));
  const auto what = kinds.at(chance.below(is_for_root ? kinds.size() - 1 : kinds.size()));
  const lab_operation asked{what, is_for_root ? std::nullopt : std::optional{last_shard_}, text(chance.below(3)),
                            text(++values_) + ' '};
  if (what == lab_operation::request)
    runs_.note_asked(asked);
  return to_request(asked);
}

} // namespace troupe
