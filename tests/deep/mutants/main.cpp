// Wakes one mutant after the other and plays seeds until a promise is broken. See script/mutants.
//
// Each mutant gets a process of its own: some are found by an assertion, which ends it, some make it hang.
#include "actors/logging.hpp"
#include "app/cli/sim/clients_of.hpp"
#include "app/workloads/served/served_workload.hpp"
#include "messages/mutant_names.hpp"
#include "stage/scenario/scenario.hpp"
#include "stage/shards/healing_story.hpp"
#include "stage/shards/lab_workload.hpp"
#include "stage/shards/repair_story.hpp"
#include "stage/simulation.hpp"
#include "tests/library/replicated/jobs.hpp"
#include "tests/library/replicated/leases.hpp"
#include "tests/deep/mutants/ended_session.hpp"
#include "tests/deep/mutants/known_seeds.hpp"
#include "tests/simulated/shard_moves/reordered_queries.hpp"
#include "tests/simulated/stories/thin_follower.hpp"
#include "tests/deep/mutants/unawaited_replica.hpp"
#include "tests/unit/persistence/shared_log_story.hpp"
#include "tests/simulated/scripted_cluster/group_story.hpp"
#include "tests/simulated/scripted_cluster/handle_story.hpp"
#include "tests/simulated/scripted_cluster/slow_counter.hpp"
#include "tests/simulated/scripted_cluster/slow_services.hpp"

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <fstream>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include <sys/wait.h>
#include <unistd.h>

namespace {

using namespace troupe;

/// Real seconds a run may take: most take less than one.
constexpr unsigned patience = 120;
/// Seeds of which each must find the canary.
constexpr std::uint64_t canary_seeds = 20;

struct options {
  std::vector<mutant_row> mutants;
  std::uint64_t seeds = 500;
  std::optional<std::chrono::seconds> span; ///< After it, the search for a mutant begins no further seed.
  bool forgets = false; ///< Begins at seed 1, whatever is known.
};

/// What looking for a mutant came to.
struct outcome {
  std::uint64_t played = 0;
  std::uint64_t broken = 0;
  std::uint64_t seed = 0; ///< The last one.
  double seconds = 0;
  std::string words; ///< Of the promise that was broken; empty if none was.
};

/// Returns the Redis clients that a mutant needs; nothing if others find it, too.
std::optional<served::client_kind> clients_for(mutant awake) {
  using kind = served::client_kind;
  if ((awake >= mutant::N1 && awake <= mutant::N6) || awake == mutant::N17 || awake == mutant::N18)
    return kind::memory;
  if (awake >= mutant::N11 && awake <= mutant::N20)
    return kind::eviction;
  if (awake == mutant::N23)
    return kind::limits;
  if ((awake >= mutant::V1 && awake <= mutant::V14) || awake == mutant::H11 || awake == mutant::H16)
    return kind::scripts;
  if (awake == mutant::D5 || awake == mutant::D6 || awake == mutant::H14)
    return kind::queues;
  if (awake == mutant::D8 || awake == mutant::D9)
    return kind::data;
  if (awake == mutant::D11 || awake == mutant::D12 || awake == mutant::H18)
    return kind::caches;
  if (awake == mutant::D7 || awake == mutant::H12 || awake == mutant::H17 || awake == mutant::N21
      || awake == mutant::N22)
    return kind::journals;
  return awake == mutant::H13 || awake == mutant::H15 ? std::optional{kind::channels} : std::nullopt;
}

/// Returns whether a mutant needs shards with the simulator's own state machine.
bool needs_lab(mutant awake) {
  return (awake >= mutant::H1 && awake <= mutant::H10) || awake == mutant::V15
      || (awake >= mutant::H20 && awake <= mutant::H22);
}

/// Returns whether a mutant needs `play_healing`.
bool needs_healing(mutant awake) {
  return awake >= mutant::H25 && awake <= mutant::H29;
}

/// Returns whether a mutant needs `play_slow_services`.
bool needs_services(mutant awake) {
  return awake == mutant::U13 || awake == mutant::U14 || awake == mutant::U20 || awake == mutant::U21
      || awake == mutant::U37 || awake == mutant::U38;
}

/// Returns whether a mutant needs `play_shared_log`.
bool needs_shared_log(mutant awake) {
  return awake >= mutant::U41 && awake <= mutant::U44;
}

/// Returns whether a mutant needs a sharded server.
bool needs_shards(mutant awake) {
  return (awake >= mutant::H11 && awake <= mutant::H18) || awake == mutant::N19 || awake == mutant::N20
      || awake == mutant::N21 || awake == mutant::N22;
}

/// Returns the kind of fault whose lasting condition finds a mutant; empty for the others.
std::string lasting_fault_for(mutant awake) {
  switch (awake) {
  case mutant::U3:
  case mutant::U30:
  case mutant::U31:
  case mutant::U32:
  case mutant::U33: return "slow-disk";
  case mutant::U7: return "way";
  case mutant::U8:
  case mutant::U9:
  case mutant::U10:
  case mutant::U39: return "put-back";
  case mutant::U11:
  case mutant::U12:
  case mutant::U15:
  case mutant::U16:
  case mutant::U17:
  case mutant::U18:
  case mutant::U19:
  case mutant::U34:
  case mutant::U35:
  case mutant::U36: return "slow-apply";
  default: return {};
  }
}

/// Replaces the run's faults. `path` begins at the top of the repository, where script/mutants runs.
run_options with_plan(run_options run, const char* path) {
  auto plan = read_faults(path);
  if (!plan) {
    std::fprintf(stderr, "%s\n", plan.error().c_str());
    std::_Exit(2);
  }
  run.plan = *std::move(plan);
  return run;
}

/// All clocks are a minute ahead for two seconds, and right otherwise. So the groups set their time back.
run_options with_clocks_ahead(run_options run) {
  run.world.knobs.wanted_level = run.world.knobs.supported_level;
  std::erase_if(run.plan, [](const fault& each) { return each.what == fault_kind::clock; });
  for (std::uint64_t node = 1; node <= run.world.knobs.nodes; ++node) {
    auto& ahead = run.plan.emplace_back();
    ahead.what = fault_kind::clock;
    ahead.at = ahead.lasts = std::chrono::seconds{2};
    ahead.node = peer_id{node};
    ahead.ahead = std::chrono::minutes{1};
  }
  std::ranges::stable_sort(run.plan, {}, &fault::at);
  return run;
}

/// What `troupe sim --mutant NAME --seed N` plays; R12 with `--peers 3 --plan tests/deep/mutants/comebacks.plan`, or it
/// would need hundreds of seeds. For a mutant that needs Redis clients, every run has just those.
/// For T2, D13 and D14, every run has wall clocks and is not served.
/// A mutant of a lasting condition is played with `--hours 1s`, and with `--faults` of that one kind.
run_options run_for(mutant awake, std::uint64_t seed) {
  simulation_options options;
  options.faults = std::get<std::set<fault_kind>>(parse_fault_kinds("all"));
  options.sharded = needs_shards(awake);
  options.served_percent = clients_for(awake) ? 100 : served_percent;
  options.wall_clock_percent = data_percent;
  options.lasting_percent = lasting_percent;
  if (const auto kind = lasting_fault_for(awake); !kind.empty()) {
    options.faults = std::get<std::set<fault_kind>>(parse_fault_kinds(kind));
    options.lasts = std::chrono::seconds{1};
  }
  if (awake == mutant::T2 || awake == mutant::D13 || awake == mutant::D14) { // Only that oracle knows the log's time.
    options.served_percent = 0;
    options.wall_clock_percent = 100;
  }
  if (awake == mutant::H17)
    return with_clocks_ahead(plan_run(seed, options));
  if (awake == mutant::H18) {
    options.lasts = std::chrono::seconds{14};
    return with_plan(plan_run(seed, options), "tests/deep/mutants/lost-reports.plan");
  }
  if (awake != mutant::R12)
    return plan_run(seed, options);
  options.nodes = 3;
  return with_plan(plan_run(seed, options), "tests/deep/mutants/comebacks.plan");
}

/// Returns the scenario for a mutant that chance hardly ever finds; empty for the others.
std::string scenario_for(mutant awake) {
  switch (awake) {
  case mutant::E15: return "tests/deep/mutants/after-a-failover.scenario";
  case mutant::E16: return "stage/lessons/16-resent-vote.scenario";
  case mutant::E17: return "stage/lessons/17-equal-timeouts.scenario";
  case mutant::R15: return "stage/lessons/11-old-reply.scenario";
  case mutant::R16: return "stage/lessons/06-fast-backup.scenario";
  case mutant::P3:
  case mutant::P4: return "tests/deep/mutants/damaged-witness.scenario";
  case mutant::M3: return "tests/deep/mutants/truncated-change.scenario";
  case mutant::P16: return "stage/lessons/14-forgotten-log.scenario";
  case mutant::S2: return "tests/deep/mutants/snapshot-within-the-log.scenario";
  case mutant::S4: return "tests/deep/mutants/late-snapshot.scenario";
  case mutant::Q4: return "tests/deep/mutants/late-refusal.scenario";
  case mutant::Q9: return "stage/scenarios/follower-read-late-reply.scenario";
  case mutant::Q10: return "stage/scenarios/follower-read-damaged-log.scenario";
  case mutant::Q11: return "stage/scenarios/follower-read-old-term.scenario";
  case mutant::Q12: return "stage/scenarios/follower-read-changing-members.scenario";
  case mutant::Q13: return "stage/scenarios/follower-read-five-voters.scenario";
  case mutant::Q14: return "stage/scenarios/follower-read-new-leader.scenario";
  case mutant::M1: return "stage/scenarios/change-in-a-new-term.scenario";
  case mutant::K1:
  case mutant::K2:
  case mutant::K6: return "stage/scenarios/lease-cut-off-leader.scenario";
  case mutant::K3: return "stage/scenarios/lease-in-a-higher-term.scenario";
  case mutant::K4: return "stage/scenarios/lease-restarted-followers.scenario";
  case mutant::K5: return "stage/scenarios/lease-late-promise.scenario";
  case mutant::K7:
  case mutant::K8: return "stage/scenarios/lease-suspended-leader.scenario";
  case mutant::K9: return "stage/scenarios/lease-without-quorum.scenario";
  case mutant::K10: return "stage/scenarios/lease-changing-members.scenario";
  case mutant::K11: return "stage/scenarios/lease-paused-heir.scenario";
  case mutant::K12: return "stage/scenarios/lease-refused-candidate.scenario";
  case mutant::U1: return "stage/scenarios/slow-disks.scenario";
  case mutant::U2: return "stage/scenarios/slow-disks-election.scenario";
  case mutant::U4: return "stage/scenarios/stuck-applier.scenario";
  case mutant::U5: return "stage/scenarios/lagging-follower.scenario";
  case mutant::U6: return "stage/scenarios/stuck-appliers.scenario";
  case mutant::U40: return "stage/scenarios/slow-voter.scenario";
  default: return {};
  }
}

/// Plays the run that is meant for that mutant, whether or not it is awake.
run_result play_with(mutant meant, std::uint64_t seed) {
  if (meant == mutant::C4 || meant == mutant::N24) {
    run_result result;
    result.violation = meant == mutant::C4 ? play_ended_sessions(seed) : play_unawaited_replica(seed);
    return result;
  }
  if (meant == mutant::Q15 || meant == mutant::Q16) {
    run_result result;
    result.violation = slow_counter::play_barriers(seed);
    return result;
  }
  if (needs_services(meant)) {
    run_result result;
    result.violation = play_slow_services(seed);
    return result;
  }
  if (meant >= mutant::W9 && meant <= mutant::W14) {
    run_result result;
    if (auto broken = handle_story::play(seed); !broken.empty())
      result.violation = std::move(broken);
    return result;
  }
  if (meant >= mutant::X1 && meant <= mutant::X13) {
    run_result result;
    try {
      static_cast<void>(group_story{seed}.play());
    } catch (const story_failed& failure) {
      result.violation = failure.what();
    }
    return result;
  }
  if (needs_shared_log(meant)) {
    run_result result;
    result.violation = play_shared_log(seed).violation;
    return result;
  }
  if (meant == mutant::H35 || meant == mutant::H36) {
    run_result result;
    result.violation = sharding::reordered_queries{seed}.play();
    return result;
  }
  if (meant == mutant::U45)
    return play_thin_follower(seed);
  if (meant >= mutant::H30 && meant <= mutant::H34)
    return play_repair(seed);
  if (needs_healing(meant))
    return play_healing(seed);
  if (needs_lab(meant)) {
    simulation_options options;
    options.faults = std::get<std::set<fault_kind>>(parse_fault_kinds("all"));
    options.sharded = true;
    if (meant != mutant::H20)
      return play(seed, plan_run(seed, options), make_lab_workload);
    options.lasts = std::chrono::seconds{24}; // Chance hardly ever cuts one link for long, and nothing else.
    return play(seed, with_plan(plan_run(seed, options), "tests/deep/mutants/cut-link.plan"), make_lab_workload);
  }
  if (meant >= mutant::G1 && meant <= mutant::G11)
    return library::play_leases(seed);
  if (meant >= mutant::W1 && meant <= mutant::W8)
    return library::play_jobs(seed);
  if (const auto kind = clients_for(meant))
    return play(seed, run_for(meant, seed), [kind](const stage_knobs&) { return served::make_workload(kind); });
  const auto path = scenario_for(meant);
  if (path.empty())
    return play(seed, run_for(meant, seed), clients_of);
  std::ifstream file{path};
  const auto story = std::get<scenario>(parse_scenario(std::string{std::istreambuf_iterator<char>{file}, {}}, path));
  return play_scenario(story, story.bug.empty() ? seed : story.seed.value_or(1)); // A lesson is written for one seed.
}

/// A seed, and the mutant whose kind of run it gets.
struct trial {
  mutant meant = mutant::none;
  std::uint64_t seed = 0;
};

/// Returns whether `play_with` plays the same run for both mutants.
bool share_runs(mutant one, mutant other) {
  const auto traits = [](mutant of) {
    return std::tuple{clients_for(of),
                      scenario_for(of),
                      lasting_fault_for(of),
                      needs_shards(of),
                      needs_lab(of),
                      needs_healing(of),
                      needs_services(of),
                      needs_shared_log(of),
                      of >= mutant::G1 && of <= mutant::G11,
                      of >= mutant::W1 && of <= mutant::W8,
                      of >= mutant::X1 && of <= mutant::X13,
                      of >= mutant::H30 && of <= mutant::H34,
                      of == mutant::H35 || of == mutant::H36,
                      of == mutant::N24,
                      of == mutant::U45,
                      of == mutant::Q15 || of == mutant::Q16,
                      of == mutant::H18,
                      of == mutant::C4 || of == mutant::H17 || of == mutant::R12 || of == mutant::H20 || of == mutant::T2 ? of
                                                                                                     : mutant::none};
  };
  return traits(one) == traits(other);
}

/// In a process of its own: plays seeds until one breaks a promise (with the canary, all), and says so line by line.
[[noreturn]] void play_here(mutant awake, const std::vector<trial>& trials, std::optional<std::chrono::seconds> span) {
  const auto began = std::chrono::steady_clock::now();
  chosen_mutant = awake;
  logs().set_level(spdlog::level::off);
  for (const auto [meant, seed] : trials) {
    std::printf("seed %llu\n", static_cast<unsigned long long>(seed));
    std::fflush(stdout);
    ::alarm(patience);
    const auto result = play_with(meant, seed);
    if (result.violation) {
      std::printf("broken %s\n", result.violation->c_str());
      if (awake != mutant::canary)
        break;
    }
    if (span && std::chrono::steady_clock::now() - began >= *span)
      break;
  }
  std::fflush(stdout);
  std::_Exit(0);
}

/// What a process that ended by itself has left to say.
std::string last_words(int status, const std::string& of_stderr) {
  if (WIFEXITED(status) && WEXITSTATUS(status) == 0)
    return {};
  if (!of_stderr.empty())
    return of_stderr;
  if (WIFSIGNALED(status) && WTERMSIG(status) == SIGALRM)
    return "a run has no end";
  return WIFSIGNALED(status) ? "signal " + std::to_string(WTERMSIG(status)) : "it ended itself";
}

outcome look_for(mutant what, const std::vector<trial>& trials, std::string_view name,
                 std::optional<std::chrono::seconds> span = {}) {
  const auto began = std::chrono::steady_clock::now();
  int ends[2];
  if (::pipe(ends) != 0)
    std::abort();
  const auto child = ::fork();
  if (child == 0) {
    ::dup2(ends[1], STDOUT_FILENO);
    ::dup2(ends[1], STDERR_FILENO);
    ::close(ends[0]);
    ::close(ends[1]);
    play_here(what, trials, span);
  }
  ::close(ends[1]);
  outcome found;
  std::string others;
  auto* lines = ::fdopen(ends[0], "r");
  char* text = nullptr;
  std::size_t room = 0;
  const bool shows = ::isatty(STDERR_FILENO) != 0;
  for (ssize_t size = 0; (size = ::getline(&text, &room, lines)) > 0;) {
    std::string line(text, static_cast<std::size_t>(size) - (text[size - 1] == '\n' ? 1 : 0));
    if (line.starts_with("seed ")) {
      found.seed = std::strtoull(line.c_str() + 5, nullptr, 10);
      ++found.played;
      if (shows)
        std::fprintf(stderr, "\r%-8.*s seed %llu (%llu)   ", static_cast<int>(name.size()), name.data(),
                     static_cast<unsigned long long>(found.seed), static_cast<unsigned long long>(found.played));
    } else if (line.starts_with("broken ")) {
      found.words = line.substr(7);
      ++found.broken;
    } else if (!line.empty()) {
      others = line;
    }
  }
  std::free(text);
  std::fclose(lines);
  int status = 0;
  ::waitpid(child, &status, 0);
  if (found.words.empty())
    found.words = last_words(status, others);
  found.seconds = std::chrono::duration<double>(std::chrono::steady_clock::now() - began).count();
  if (shows)
    std::fprintf(stderr, "\r%40s\r", "");
  return found;
}

std::vector<trial> trials_for(mutant what, const options& chosen) {
  std::vector<std::uint64_t> seeds;
  const auto most = what == mutant::canary ? canary_seeds : chosen.seeds;
  if (!chosen.forgets)
    for (const auto& known : known_seeds)
      if (known.what == what)
        seeds.push_back(known.seed);
  for (std::uint64_t seed = 1; seeds.size() < most; ++seed)
    if (std::find(seeds.begin(), seeds.end(), seed) == seeds.end())
      seeds.push_back(seed);
  std::vector<trial> trials;
  trials.reserve(seeds.size());
  for (const auto seed : seeds)
    trials.push_back({what, seed});
  return trials;
}

/// The first part, on one line of a table.
std::string shortened(const std::string& words) {
  constexpr std::size_t most = 110;
  return words.size() <= most ? words : words.substr(0, most - 3).append("...");
}

[[noreturn]] void refuse(const std::string& words) {
  std::fprintf(stderr, "mutants: %s\nusage: script/mutants [NAME...] [--seeds N] [--seconds N] [--from-1] [--list]\n", words.c_str());
  std::exit(2);
}

options read(int argc, char** argv) {
  options chosen;
  for (int i = 1; i < argc; ++i) {
    const std::string_view word{argv[i]};
    if (word == "--seeds" && i + 1 < argc) {
      chosen.seeds = std::strtoull(argv[++i], nullptr, 10);
    } else if (word == "--seconds" && i + 1 < argc) {
      chosen.span = std::chrono::seconds{std::strtoll(argv[++i], nullptr, 10)};
    } else if (word == "--from-1") {
      chosen.forgets = true;
    } else if (word == "--list") {
      for (const auto& row : all_mutants())
        std::printf("%-8s %-30s %s (%s)\n", row.name.data(), alias_of(row).data(), row.does.data(), row.of.data());
      std::exit(0);
    } else {
      const auto all = all_mutants();
      const auto row =
          std::find_if(all.begin(), all.end(), [&](const mutant_row& each) { return names_mutant(word, each); });
      if (row == all.end())
        refuse("there is no mutant called " + std::string{word} + " (--list names them)");
      chosen.mutants.push_back(*row);
    }
  }
  if (chosen.seeds == 0)
    refuse("--seeds needs a number");
  if (chosen.mutants.empty())
    chosen.mutants.assign(all_mutants().begin(), all_mutants().end());
  return chosen;
}

} // namespace

int main(int argc, char** argv) {
  const auto chosen = read(argc, argv);
  std::setvbuf(stdout, nullptr, _IOLBF, 0);
  std::printf("%-8s %5s %5s %6s  %s\n", "mutant", "seed", "seeds", "s", "what is broken, and how it was found");
  std::size_t survivors = 0;
  std::vector<trial> deadly;
  for (const auto& row : chosen.mutants) {
    const auto found = look_for(row.what, trials_for(row.what, chosen), row.name, chosen.span);
    const bool survives = found.words.empty() || (row.what == mutant::canary && found.broken < found.played);
    survivors += survives ? 1 : 0;
    const auto is_same = [&](const trial& each) { return each.seed == found.seed && share_runs(each.meant, row.what); };
    if (!survives && std::ranges::none_of(deadly, is_same))
      deadly.push_back({row.what, found.seed});
    std::printf("%-8s %5s %5llu %6.1f  %s\n%28s%s\n", row.name.data(),
                survives ? "-" : std::to_string(found.seed).c_str(), static_cast<unsigned long long>(found.played),
                found.seconds, row.does.data(), "", survives ? "SURVIVES" : shortened(found.words).c_str());
  }
  const auto clean = look_for(mutant::none, deadly, "none");
  std::printf("%-8s %5s %5llu %6.1f  the same runs with all of them asleep\n%28s%s\n", "none",
              clean.words.empty() ? "-" : std::to_string(clean.seed).c_str(),
              static_cast<unsigned long long>(clean.played), clean.seconds, "",
              clean.words.empty() ? "nothing is broken" : shortened(clean.words).c_str());
  std::printf("mutants=%zu found=%zu survived=%zu clean_seeds=%zu clean_violations=%d\n", chosen.mutants.size(),
              chosen.mutants.size() - survivors, survivors, deadly.size(), clean.words.empty() ? 0 : 1);
  return survivors == 0 && clean.words.empty() ? 0 : 1;
}
