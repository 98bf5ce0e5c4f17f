/// \file
/// One run of `troupe play`: a world, and the scenario that has led to it.
#pragma once

#include "app/cli/play/bug_switch.hpp"
#include "app/cli/play/recorder.hpp"
#include "stage/scenario/scenario.hpp"

namespace troupe::playing {

/// Returns why a scenario is too large to be shown. Empty if it is not.
[[nodiscard]] std::string why_unplayable(const scenario& story);

/// A process has at most one at a time.
class session {
public:
  /// `with_bug` enables the scenario's mutant, which this build must have.
  session(scenario story, bool with_bug);

  /// Plays a little of the scenario's lines. All else waits until `is_loaded`.
  void load();
  [[nodiscard]] bool is_loaded() const { return next_ == story_.scenes.size() || !ending_.empty(); }
  /// Returns how much is loaded, from 0 to 1.
  [[nodiscard]] double progress();

  /// Lets time pass, by a second at most.
  void run_to(duration time);
  /// Lets time pass until there is a new frame, likewise.
  void step();
  /// Executes one action of the scenario language. Returns what is wrong with it, or nothing.
  [[nodiscard]] std::string act(const std::string& words);

  /// Returns the scenario that ends at `time`, behind so many lines.
  [[nodiscard]] scenario up_to(std::size_t lines, duration time);
  /// Returns the same for a run that goes on differently from there. Its last note is marked as outdated.
  [[nodiscard]] scenario branch_at(std::size_t lines, duration time);
  /// Returns the lines so far, with absolute times.
  [[nodiscard]] const std::vector<scene>& lines() const { return done_; }
  /// Returns the run as the text of a scenario.
  [[nodiscard]] std::string save();
  /// Returns `fields` as JSON, with the state of the run and the frames behind the first `known`.
  [[nodiscard]] std::string describe(nlohmann::json fields, std::size_t known);

  [[nodiscard]] duration now() { return world_.runtime().now() - world_.runtime().started_at(); }
  [[nodiscard]] bool has_bug() const { return has_bug_; }
  [[nodiscard]] const std::vector<std::string>& frames() const { return recorder_.frames(); }
  /// Returns why the run cannot go on. Empty if it can.
  [[nodiscard]] const std::string& ending() const { return ending_; }

private:
  void guarded(const std::function<void()>& work);
  void execute(scene line);

  scenario story_;
  bool has_bug_;
  bug_switch bug_{has_bug_ ? story_.bug : ""};
  std::uint64_t seed_ = story_.seed.value_or(1);
  stage_world world_{seed_, {story_.knobs, true}, make_scenario_workload(story_.knobs)};
  recorder recorder_{world_, has_bug_};
  std::unique_ptr<scenario_player> player_;
  std::size_t next_ = 0;
  duration last_end_{};     ///< Of the last line.
  std::vector<scene> done_; ///< With absolute times. Expectations are left out.
  std::string ending_;
};

} // namespace troupe::playing
