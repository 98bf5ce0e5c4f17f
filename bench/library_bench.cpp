// One node of a cluster that counts entries, as a program that embeds Troupe would have it. script/compare starts three
// beside three of canonical_raft_bench, which speaks with it alike:
//
//     library_bench ID DIR FIRST-PORT      ID is 1, 2 or 3
//
// library_bench.hpp tells what it is asked. It ends with its input.
#include "library_bench.hpp"
#include "troupe/node.hpp"

#include <atomic>
#include <chrono>
#include <cstdio>
#include <exception>
#include <future>
#include <iostream>
#include <memory>
#include <span>
#include <string>
#include <vector>

using namespace troupe;

namespace {

class counter final : public state_machine {
public:
  std::size_t apply(std::span<const command> commands, answer_list& answers) override {
    for (std::size_t i = 0; i < commands.size(); ++i)
      answers.add(bytes_of(++count_));
    return commands.size();
  }
  void query(std::string_view /*content*/, answer_list& answers) override { answers.add(bytes_of(count_)); }
  std::unique_ptr<state_view> save() override { return view_of(std::to_string(count_)); }
  void load(chunk_source& chunks) override { count_ = std::stoull(read_all(chunks)); }

private:
  static std::string_view bytes_of(const std::uint64_t& number) {
    return {reinterpret_cast<const char*>(&number), sizeof number};
  }

  std::uint64_t count_ = 0;
};

/// Keeps so many proposals under way until its time is over. Answers come on threads of the node's.
class load {
public:
  load(node& to, const bench::order& asked)
      : to_{to}, asked_{asked}, until_{clock::now() + std::chrono::duration_cast<clock::duration>(asked.lasts)},
        proposals_(static_cast<std::size_t>(asked.proposals)), under_way_{asked.proposals} {}

  /// Prints what came of it.
  void run() {
    const auto began = clock::now();
    for (auto& each : proposals_)
      propose(each);
    all_answered_.get_future().wait();
    const std::chrono::duration<double> took = clock::now() - began;
    if (const auto why = refused_.load(); why != 0)
      std::cout << "failed: " << in_words(static_cast<refusal>(why - 1)) << std::endl;
    else
      std::cout << answered_ << ' ' << took.count() << std::endl;
  }

private:
  using clock = std::chrono::steady_clock;
  struct proposal {
    std::atomic<int> left = 0;
  };

  void propose(proposal& which) {
    which.left = asked_.entries;
    if (asked_.entries > 1 && !asked_.reads && submit_together(to_, which))
      return;
    const auto then = [this, &which](const outcome& what) { take(which, {&what, 1}); };
    for (int left = asked_.entries; left > 0; --left) // The last answer may end this load.
      asked_.reads ? to_.read({}, then) : to_.submit(std::string(asked_.bytes, 'x'), then);
  }

  /// Returns false if this program is built against a release without `submit_all`.
  bool submit_together(auto& to, proposal& which) {
    constexpr bool has_call = requires {
      to.submit_all(std::vector<std::string>{});
    };
    if constexpr (has_call)
      to.submit_all(std::vector(static_cast<std::size_t>(asked_.entries), std::string(asked_.bytes, 'x')),
                    [this, &which](const std::vector<outcome>& all) { take(which, all); });
    return has_call;
  }

  void take(proposal& which, std::span<const outcome> outcomes) {
    for (const auto& each : outcomes)
      if (!each.is_answered())
        refused_ = static_cast<int>(*each.refused) + 1;
    answered_ += outcomes.size();
    if ((which.left -= static_cast<int>(outcomes.size())) > 0)
      return;
    if (refused_ == 0 && clock::now() < until_)
      propose(which);
    else if (--under_way_ == 0)
      all_answered_.set_value();
  }

  node& to_;
  bench::order asked_;
  clock::time_point until_;
  std::vector<proposal> proposals_;
  std::atomic<int> under_way_;
  std::atomic<std::uint64_t> answered_ = 0;
  std::atomic<int> refused_ = 0; ///< The last refusal, and 1.
  std::promise<void> all_answered_;
};

} // namespace

int main(int argc, char** argv) try {
  if (argc != 4) {
    std::cerr << "usage: library_bench ID DIR FIRST-PORT\n";
    return 2;
  }
  node here{bench::config_of(argv + 1), std::make_shared<counter>()};
  bench::obey([&] { return here.state().is_leader; }, [&](const bench::order& asked) { load(here, asked).run(); });
} catch (const std::exception& error) {
  std::cerr << "library_bench: " << error.what() << '\n';
  return 1;
}
