// The procedures of docs/develop/versions.md and docs/develop/state-machines.md, on a cluster with a history.
#include "tests/library/replicated/nodes.hpp"
#include "troupe/replicated.hpp"
#include "troupe/shards.hpp"

#include <atomic>
#include <filesystem>
#include <mutex>

namespace troupe::library {

namespace {

struct add_amount {
  friend auto inspect(auto& f, add_amount& x) { return f(x.amount); }
  std::int64_t amount = 0;
};
struct show_till {};
struct empty_till {};

enum class till_flaw : std::uint8_t { none, not_deterministic, throws };

/// The flaw shows at a negative amount. `Appended` are further fields.
template <till_flaw Flaw = till_flaw::none, class... Appended>
struct till {
  using messages = tags<tag<"add", add_amount>, tag<"show", show_till>>;

  caf::expected<void> handle(add_amount m) {
    static std::atomic<std::int64_t> calls;
    if (m.amount >= 0)
      sum += m.amount;
    else if (Flaw == till_flaw::not_deterministic)
      noise = ++calls;
    else if (Flaw == till_flaw::throws)
      throw std::range_error{"a negative amount"};
    else
      return caf::make_error(caf::sec::invalid_argument);
    return {};
  }
  [[nodiscard]] std::int64_t handle(show_till) const { return sum; }
  friend auto inspect(auto& f, till& x) {
    return std::apply([&](auto&... more) { return f(x.sum, x.noise, more...); }, x.appended);
  }

  std::int64_t sum = 0;
  std::int64_t noise = 0;
  std::tuple<Appended...> appended;
};

struct no_till {
  using messages = tags<>;
};

/// It has other fields, and a new message.
template <class Former, bool ConversionThrows = false>
struct till_2 {
  using version = state_version<2, Former>;
  using messages = tags<tag<"add", add_amount>, tag<"show", show_till>, tag<"empty", empty_till, 2>>;

  static till_2 convert(no_till) { return {}; }
  static till_2 convert(const till<>& old) {
    if (ConversionThrows)
      throw std::range_error{"no conversion"};
    return {std::string(static_cast<std::size_t>(old.sum), 'o')};
  }
  void handle(add_amount m) { coins.append(static_cast<std::size_t>(m.amount), 'o'); }
  void handle(empty_till) { coins.clear(); }
  [[nodiscard]] std::int64_t handle(show_till) const { return std::ssize(coins); }
  friend auto inspect(auto& f, till_2& x) { return f(x.coins); }

  std::string coins;
};

using till_codec = replicated_machine<till_2<till<>>>;

template <class State>
struct sharded_tills final : shard_factory {
  std::shared_ptr<state_machine> make(shard_id) override { return std::make_shared<replicated_machine<State>>(); }
  [[nodiscard]] program_version highest_program_version() const override { return sample.highest_program_version(); }
  [[nodiscard]] program_version needed_program_version(std::string_view content) const override {
    return sample.needed_program_version(content);
  }
  replicated_machine<State> sample;
};

/// Three hosts. Each has restarted and has snapshots, the leader has changed, and the log holds hashes.
/// Each test runs twice. With shards, the log also holds a move, and every shard gets every command.
struct seasoned_hosts : nodes_of<> {
  static constexpr std::uint64_t usual_hash_entries = 4;

  seasoned_hosts() {
    SUBCASE("without shards") {}
    SUBCASE("with shards") {
      shards = 6;
    }
    adjust = [this](node_config& config) {
      config.max_feature_level = level;
      config.max_program_version = most_version;
      config.options.state_hash_entries = hash_entries;
      config.options.snapshots.log_entries = snapshot_entries;
      config.options.snapshots.ratio_percent = 0;
      config.options.snapshots.trailing_entries = 0;
      config.ticket = std::exchange(ticket, {});
      config.data_directory += new_disks.contains(config.id) ? "-new" : "";
      config.on_end = [this](const node_end& end) {
        const std::scoped_lock lock{mutex};
        ends += end.is_removed ? "" : end.words;
      };
    };
    restart_all<till<>>();
    REQUIRE(at_all([](const peer_state& each) { return each.level == 3; }));
    await_moves();
    compact();
    snapshot_entries = 1'000'000;
    replace_each<till<>>();
    if (shards > 0)
      move_a_shard();
  }
  ~seasoned_hosts() { nodes.clear(); }
  seasoned_hosts(const seasoned_hosts&) = delete;
  seasoned_hosts& operator=(const seasoned_hosts&) = delete;

  template <class State>
  void run(std::size_t host) {
    nodes[host].reset();
    if (shards == 0)
      start(host, std::make_shared<replicated_machine<State>>());
    else
      nodes[host] = std::make_unique<sharded_node>(config(host), shard_options{.shards = shards, .deletes_after = 1s},
                                                   std::make_shared<sharded_tills<State>>());
  }

  sharded_node& sharded(std::size_t host) { return static_cast<sharded_node&>((*this)[host]); }

  /// Also waits until the replaced groups are deleted.
  void await_moves() {
    REQUIRE(eventually([&] {
      if (shards == 0)
        return true;
      const auto map = sharded(0).read_map().map;
      return map.groups.size() == 3 && map.shards_to_move() == 0 && map.groups.begin()->first > last_replaced;
    }));
  }

  void move_a_shard() {
    const auto owners = sharded(0).read_map().map.owners;
    const auto other = *std::ranges::find_if(owners, [&](group_id each) { return each != owners[0]; });
    REQUIRE(sharded(0).change_shards({shard_change::kind::move, {other}}).why == "");
    await_moves();
  }

  std::vector<std::future<outcome>> send(std::size_t host, const auto& message) {
    std::vector<std::future<outcome>> outcomes;
    if (shards == 0)
      outcomes.push_back((*this)[host].submit(till_codec::encode(message)));
    for (shard_id shard = 0; shard < shards; ++shard)
      outcomes.push_back(sharded(host).submit(shard, till_codec::encode(message)));
    return outcomes;
  }

  void execute(std::size_t host, const auto& message) {
    for (auto& each : send(host, message))
      REQUIRE_MESSAGE(each.get().is_answered(), reported());
  }

  template <class State>
  void restart_all() {
    for (auto& each : nodes)
      each.reset();
    ends.clear();
    for (std::size_t host = 0; host < nodes.size(); ++host)
      run<State>(host);
  }

  template <class State>
  void replace_each() {
    for (std::size_t host = 0; host < nodes.size(); ++host) {
      run<State>(host);
      require_service();
    }
  }

  bool at_all(const auto& holds) {
    return eventually(
        [&] { return std::ranges::all_of(nodes, [&](const auto& each) { return holds(each->state()); }); });
  }

  std::string reported() {
    const std::scoped_lock lock{mutex};
    return ends;
  }
  bool ends_with(std::string_view words) {
    return eventually([&] { return reported().find(words) != std::string::npos; });
  }

  void add_one() { execute(sum++, add_amount{1}); }

  /// All hosts serve and catch up, no command is lost, and hashes agree unless they are off.
  void require_service() {
    for (std::uint64_t i = 0; i < 3 * usual_hash_entries; ++i)
      add_one();
    const auto last = (*this)[leader()].state().commit;
    REQUIRE(at_all([&](const peer_state& each) { return each.applied >= last || !reported().empty(); }));
    REQUIRE(reported() == "");
    const auto query = till_codec::encode(show_till{});
    for (shard_id shard = 0; shard < std::max(shards, 1U); ++shard) {
      const auto shown = (shards == 0 ? (*this)[0].read(query) : sharded(0).read(shard, query)).get();
      CHECK(till_codec::decode_reply<show_till>(shown.answer) == static_cast<std::int64_t>(sum));
    }
  }

  /// No call shows their logs. A snapshot's file goes once the log has no use for it.
  void compact_data_groups() {
    for (std::uint64_t i = 0; i < 10 * snapshot_entries; ++i)
      add_one();
    const auto groups = sharded(0).read_map().map.groups;
    for (const auto& group : groups)
      for (std::size_t host = 0; host < nodes.size(); ++host) {
        const auto folder =
            config(host).data_directory + "/groups/" + std::to_string(group.first.value()) + "/snapshots";
        std::filesystem::path newest;
        REQUIRE(eventually([&] {
          add_one();
          if (newest.empty())
            for (const auto& each : std::filesystem::directory_iterator{folder})
              newest = each.path().extension() == ".snap" ? std::max(newest, each.path()) : newest;
          return !newest.empty() && !std::filesystem::exists(newest);
        }));
      }
  }

  /// "Dropping the logged hashes".
  void compact() {
    if (shards > 0)
      return compact_data_groups();
    const auto last = (*this)[leader()].state().last;
    REQUIRE(at_all([&](const peer_state& each) {
      add_one();
      return each.log_start > last;
    }));
  }

  void lead_at(std::size_t host) {
    REQUIRE(eventually([&] {
      const auto present = leader();
      return present == host || (*this)[present].transfer(peer_id{host + 1}).what == change_result::kind::done;
    }));
  }

  /// Host 0 is asked.
  void replace_disk(std::size_t host) {
    const peer_id id{host + 1};
    if (shards > 0)
      last_replaced = sharded(0).read_map().map.groups.rbegin()->first;
    nodes[host].reset();
    const auto replaced = (*this)[0].change_members({member_change::kind::replace, id});
    REQUIRE_MESSAGE(replaced.what == change_result::kind::done, replaced.why);
    ticket = replaced.ticket;
    new_disks.insert(id);
    run<till<>>(host);
    await_voters();
    await_moves();
  }

  void await_voters() {
    REQUIRE(at_all([this](const peer_state& each) {
      return std::ranges::count(each.members, member_role::voter, &member_info::role) == std::ssize(nodes);
    }));
  }

  std::uint32_t shards = 0;
  group_id last_replaced;
  feature_level level = 3;
  program_version most_version = 2;
  std::uint64_t hash_entries = usual_hash_entries;
  std::uint64_t snapshot_entries = 10;
  std::string ticket;
  std::set<peer_id> new_disks;
  std::size_t sum = 0;
  std::mutex mutex;
  std::string ends;
};

} // namespace

TEST_CASE_FIXTURE(seasoned_hosts, "The library's manual: replicas that differ serve again, and become equal") {
  using faulty = till<till_flaw::not_deterministic>;
  hash_entries = 0; // The difference gets into the snapshots before a comparison.
  snapshot_entries = 10;
  replace_each<faulty>();
  execute(0, add_amount{-1});
  compact();
  hash_entries = 1;
  snapshot_entries = 1'000'000;
  restart_all<faulty>();
  send(0, add_amount{0});
  REQUIRE(ends_with("Replicas that differ"));

  hash_entries = 0;
  snapshot_entries = 10;
  restart_all<till<>>();
  require_service();
  compact();
  lead_at(0);
  replace_disk(1);
  replace_disk(2);
  hash_entries = usual_hash_entries;
  replace_each<till<>>();
}

TEST_CASE_FIXTURE(seasoned_hosts, "The library's manual: a field is appended host by host") {
  using longer = till<till_flaw::none, std::string>;
  hash_entries = 0;
  snapshot_entries = 10;
  replace_each<longer>();
  compact();
  hash_entries = usual_hash_entries;
  replace_each<longer>();
}

TEST_CASE_FIXTURE(seasoned_hosts,
                  "The library's manual: a version is held back, switches, and sheds its former struct") {
  snapshot_entries = 10;
  most_version = 1;
  replace_each<till_2<till<>>>();
  for (auto& each : send(1, empty_till{}))
    CHECK(each.get().refused == refusal::not_ready);
  run<till<>>(0);
  require_service();
  most_version = 2;
  replace_each<till_2<till<>>>();
  REQUIRE(at_all([](const peer_state& each) { return each.version == 2; }));
  require_service();
  execute(1, empty_till{});
  sum = 0;
  compact();
  CHECK_THROWS_WITH(run<till<>>(0), doctest::Contains("needs program version 2"));
  replace_each<till_2<no_till>>();
}

TEST_CASE_FIXTURE(seasoned_hosts, "The library's manual: a mended handler and a mended conversion pass their entries") {
  replace_each<till<till_flaw::throws>>();
  send(0, add_amount{-1});
  REQUIRE(ends_with("a negative amount"));
  restart_all<till<>>();
  require_service();
  restart_all<till_2<till<>, true>>();
  REQUIRE(eventually([&] {
    send(0, add_amount{0}); // A shard switches ahead of its next command.
    return reported().find("no conversion") != std::string::npos;
  }));
  restart_all<till_2<till<>>>();
  require_service();
}

TEST_CASE_FIXTURE(seasoned_hosts,
                  "The library's manual: the feature level rises, a member is added, and another leaves") {
  level = 4;
  replace_each<till<>>();
  REQUIRE(at_all([](const peer_state& each) { return each.level == 4; }));
  lead_at(0);
  level = 3;
  CHECK_THROWS_WITH(run<till<>>(2), doctest::Contains("needs feature level 4"));
  level = 4;
  run<till<>>(2);
  addresses.push_back(free_addresses(1).front());
  ticket = (*this)[0].change_members({member_change::kind::add, peer_id{4}, addresses[3]}).ticket;
  nodes.emplace_back();
  run<till<>>(3);
  await_voters();
  if (shards > 0)
    REQUIRE(eventually([&] {
      return sharded(0).change_shards({shard_change::kind::drain, {}, {peer_id{3}}}).why.empty();
    }));
  REQUIRE(eventually([&] {
    return (*this)[0].change_members({member_change::kind::remove, peer_id{3}}).what == change_result::kind::done;
  }));
  nodes.erase(nodes.begin() + 2);
  require_service();
}

} // namespace troupe::library
