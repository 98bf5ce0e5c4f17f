// What sharded nodes read from each other and from their logs. Input: u8 which | a snapshot, or items, each u8 length
// and that many bytes. See `LLVMFuzzerTestOneInput`.
#include "actors/shards/group/host.hpp"
#include "actors/shards/map/controller.hpp"
#include "actors/shards/routing/status_exchange.hpp"
#include "tests/deep/fuzz/input.hpp"

#include <stdexcept>

using namespace troupe;
using namespace troupe::sharding;

namespace {

constexpr std::uint32_t shards = 2;

/// Its state is all its commands, so any bytes are a snapshot.
class tape final : public state_machine {
public:
  std::size_t apply(std::span<const command> commands, answer_list& answers) override {
    answers.add(bytes_ += commands.front().content);
    return 1;
  }
  void query(std::string_view /*content*/, answer_list& answers) override { answers.add(bytes_); }
  std::unique_ptr<state_view> save() override { return view_of(bytes_); }
  void load(chunk_source& chunks) override { bytes_ = read_all(chunks); }
  [[nodiscard]] std::optional<std::uint64_t> state_hash() const override { return bytes_.size(); }

private:
  std::string bytes_;
};

struct tapes final : shard_factory {
  std::shared_ptr<state_machine> make(shard_id /*shard*/) override { return std::make_shared<tape>(); }
};

host host_of(peer_id node) {
  return host{{shards, {std::make_shared<tapes>(), 16}, node}};
}

/// Returns nothing for an entry that would stop the node.
std::optional<std::string> answer_of(host& replica, std::string_view content) try {
  const command entry{log_index{1}, term_number{1}, 1, content};
  answer_list answers;
  TROUPE_ASSERT(replica.apply({&entry, 1}, answers) == 1 && answers.count() == 1, "one entry, one answer");
  return answers.bytes;
} catch (const std::runtime_error&) {
  return std::nullopt;
}

/// Returns an entry that is in turn, and whose step has small numbers. Raw bytes would seldom get as far.
std::string likely_entry(fuzz::input& in, std::uint64_t number) {
  const auto small = [&in](unsigned end) { return in.byte() % end; };
  std::string entry;
  put_entry_header(entry, {static_cast<operation_kind>(small(13)), small(shards), small(4)},
                   {peer_id{1}, 0, number, number - small(2)});
  put_step(entry,
           {small(4), 0, small(4), static_cast<part_kind>(small(4)), small(4), small(4), small(4), in.bytes(small(8))});
  return entry;
}

void check_entries(fuzz::input& in, bool are_raw) {
  auto exporter = host_of(peer_id{1});
  for (std::uint64_t number = 1; !in.empty(); ++number) {
    const auto entry = are_raw ? std::string{in.bytes(in.byte())} : likely_entry(in, number);
    auto restarted = host_of(peer_id{2});
    restarted.load(*exporter.save());
    answer_list answers;
    exporter.query(entry, answers);
    TROUPE_ASSERT(answers.count() == 1, "one query, one answer");
    TROUPE_ASSERT(answer_of(exporter, entry) == answer_of(restarted, entry), "a restarted replica answers the same");
    TROUPE_ASSERT(read_all(*exporter.save()) == read_all(*restarted.save()), "and saves the same");
    TROUPE_ASSERT(exporter.state_hash() == restarted.state_hash(), "and has the same hash");
  }
}

void check_snapshot(std::string_view bytes) {
  auto replica = host_of(peer_id{1});
  auto twin = host_of(peer_id{2});
  try {
    replica.load(*view_of(std::string{bytes}));
  } catch (const std::runtime_error&) {
    TROUPE_ASSERT(read_all(*replica.save()) == read_all(*twin.save()), "a refused snapshot changes nothing");
  }
  twin.load(*replica.save());
  TROUPE_ASSERT(replica.state_hash() == twin.state_hash(), "a snapshot is the state");
}

void check_controller(fuzz::input& in) {
  controller own{shards};
  while (!in.empty()) {
    const auto bytes = in.bytes(in.byte());
    const auto content = std::string{controller_prefix}.append(bytes);
    static_cast<void>(read_result(bytes));
    static_cast<void>(read_result(own.query(content)));
    auto restarted = controller::load(own.save());
    TROUPE_ASSERT(own.apply(content) == restarted.apply(content) && own.save() == restarted.save(),
                  "a restarted controller does the same");
    for (const auto& [shard, move] : own.map().moves)
      TROUPE_ASSERT(move.from == own.map().owners.at(shard) && own.map().groups.contains(move.to),
                    "a move leads from the owner to a group that exists");
  }
}

void check_reports(fuzz::input& in) {
  status_exchange exchange{1};
  while (!in.empty()) {
    const auto frame = in.bytes(in.byte());
    static_cast<void>(exchange.decode(peer_id{2}, frame));
    TROUPE_ASSERT(!exchange.decode(peer_id{2}, frame).report, "a repeated report is ignored");
  }
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* bytes, std::size_t size) {
  fuzz::input in{bytes, size};
  switch (in.byte() % 5) {
  case 0: check_entries(in, false); break;
  case 1: check_entries(in, true); break;
  case 2: check_snapshot(in.rest()); break;
  case 3: check_controller(in); break;
  default: check_reports(in);
  }
  return 0;
}
