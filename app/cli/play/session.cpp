#include "app/cli/play/session.hpp"

#include "actors/peer/validate.hpp"
#include "messages/text.hpp"
#include "stage/report/finding.hpp"
#include "stage/simulation.hpp"

#include <spdlog/fmt/fmt.h>

#include <ranges>

namespace troupe::playing {

using namespace std::chrono_literals;

namespace {

scene wait_until(duration time, std::string caption = {}) {
  return {0, "wait", true, time, scene_order{}, std::move(caption)};
}

/// The mark is part of the note's text, so that a replay and a saved run have it too.
constexpr std::string_view outdated_mark = "Outdated: you have changed the run, so this note may no longer hold. ";

/// Returns null if there is none.
std::string* last_note_in(std::vector<scene>& lines) {
  for (auto& each : std::views::reverse(lines))
    if (!each.caption.empty())
      return &each.caption;
  return nullptr;
}

void outdate_last_note(std::vector<scene>& lines) {
  if (auto* note = last_note_in(lines); note != nullptr && !note->starts_with(outdated_mark))
    note->insert(0, outdated_mark);
}

} // namespace

std::string why_unplayable(const scenario& story) {
  const auto asks_much = [](const scene& each) {
    const auto* question = std::get_if<scene_question>(&each.what);
    return question != nullptr && question->count > 1000;
  };
  if (story.knobs.nodes > 9 || story.knobs.value_bytes > 4096 || story.knobs.operations_per_second > 1000
      || std::ranges::any_of(story.scenes, asks_much))
    return "the page shows at most 9 nodes, values of 4096 bytes, and 1000 operations a line or second; use troupe sim";
  return validate(story.knobs.peers).error_or("");
}

session::session(scenario story, bool with_bug) : story_{std::move(story)}, has_bug_{with_bug} {
  std::erase_if(story_.scenes, [with_bug](const scene& each) { return each.with_bug == !with_bug; });
  guarded([this] {
    player_ = begin_scenario(story_, world_, seed_);
    player_->captions = &recorder_.captions();
    world_.runtime().run_for({});
  });
}

void session::guarded(const std::function<void()>& work) try {
  if (ending_.empty())
    work();
} catch (const std::exception& failure) {
  ending_ = failure.what();
}

// A note is a line of its own. So acting differently at a note keeps the note, and drops the action that it announces.
void session::execute(scene line) {
  if (const auto note = std::exchange(line.caption, {}); !note.empty()) {
    done_.push_back(wait_until(now(), note));
    recorder_.add_line({});
    recorder_.add_note(note);
  }
  line.span = line.is_absolute ? line.span : now();
  line.is_absolute = true;
  player_->play(line);
  if (!std::holds_alternative<expectation>(line.what) && line.words != "wait") {
    recorder_.add_line(line.words);
    done_.push_back(std::move(line));
  }
  world_.runtime().run_for({});
  last_end_ = now();
}

void session::load() {
  const auto& line = story_.scenes.at(next_);
  const auto span = std::clamp(line.span, duration::zero(), recorder::longest_run);
  if (const auto due = line.is_absolute ? span : last_end_ + span; now() < due)
    return run_to(std::min(due, now() + 100ms));
  guarded([&] { execute(line); });
  ++next_;
}

double session::progress() {
  const auto& last = story_.scenes.back();
  return last.is_absolute ? std::chrono::duration<double>{now()} / (last.span + 1ns)
                          : static_cast<double>(next_) / static_cast<double>(story_.scenes.size());
}

void session::run_to(duration time) {
  guarded([&] { world_.runtime().run_for(std::clamp(time, now(), now() + 1s) - now()); });
}

void session::step() {
  const auto before = frames().size();
  for (const auto until = now() + 1s; frames().size() == before && now() < until && ending_.empty();)
    run_to(now() + 20us);
}

std::string session::act(const std::string& words) {
  const auto parsed = parse_scenario("nodes " + text(world_.nodes()) + "\nthen " + words, story_.name);
  if (const auto* wrong = std::get_if<scenario_error>(&parsed))
    return wrong->words;
  const auto& read = std::get<scenario>(parsed);
  if (words.find('\n') != std::string::npos || std::holds_alternative<expectation>(read.scenes.front().what)
      || !why_unplayable(read).empty())
    return "that is not one action";
  const auto before = std::pair{world_.trace().hash(), done_.size()};
  const bool had_ended = !ending_.empty();
  guarded([&] { execute(read.scenes.front()); });
  const bool is_untouched =
      !had_ended && !world_.runtime().judge().failed() && before == std::pair{world_.trace().hash(), done_.size()};
  if (!is_untouched && !had_ended)
    outdate_last_note(done_);
  return is_untouched ? std::exchange(ending_, {}) : ending_;
}

scenario session::up_to(std::size_t lines, duration time) {
  auto earlier = story_;
  earlier.scenes = done_;
  earlier.scenes.resize(std::min(lines, done_.size()));
  earlier.scenes.push_back(
      wait_until(std::clamp(time, earlier.scenes.empty() ? 0s : earlier.scenes.back().span, now())));
  return earlier;
}

scenario session::branch_at(std::size_t lines, duration time) {
  auto earlier = up_to(lines, time);
  outdate_last_note(earlier.scenes);
  return earlier;
}

std::string session::describe(nlohmann::json fields, std::size_t known) {
  fields.update({{"now", now().count()}, {"ending", ending_}, {"hasBug", has_bug_}});
  if (const auto* note = last_note_in(done_); note != nullptr && note->starts_with(outdated_mark))
    fields["outdatedNote"] = *note;
  auto body = to_json_text(fields);
  body.back() = ',';
  body += R"("frames":[)";
  for (auto i = known; i < frames().size(); ++i)
    body.append(i > known ? "," : "").append(frames()[i]);
  return body + "]}";
}

std::string session::save() {
  const auto promise = has_bug_ ? "It was played with its bug. Switch that on to see it again."
      : ending_.empty()
      ? fmt::format("troupe sim --scenario replays it to trace={:016x}.", add_trace(0, world_.trace().hash()))
      : "It has ended early: " + ending_.substr(0, ending_.find('\n'));
  auto text = fmt::format("# A saved run\n# Press play to watch it again.\n\n# {}\n{}seed {}\n\n", promise,
                          story_.heading + (has_bug_ ? "bug " + story_.bug + '\n' : ""), seed_);
  for (const auto& each : up_to(done_.size(), now()).scenes)
    text += fmt::format("{}at {} {}\n", each.caption.empty() ? "" : "# " + each.caption + '\n', to_text(each.span),
                        each.words);
  return text;
}

} // namespace troupe::playing
