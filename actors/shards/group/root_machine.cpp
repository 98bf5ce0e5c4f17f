#include "actors/shards/group/root_machine.hpp"

#include "actors/shards/group/sections.hpp"

#include <algorithm>

namespace troupe::sharding {

namespace {

class no_program final : public state_machine {
public:
  std::size_t apply(std::span<const command> commands, answer_list& answers) override {
    for (std::size_t i = 0; i < commands.size(); ++i)
      answers.end_answer();
    return commands.size();
  }
  void query(std::string_view /*content*/, answer_list& answers) override { answers.end_answer(); }
  std::unique_ptr<state_view> save() override { return view_of({}); }
  void load(chunk_source& /*chunks*/) override {}
};

bool is_for_controller(const command& each) {
  return !each.is_timer && each.content.starts_with(controller_prefix);
}

} // namespace

class root_machine::built_root final : public built_state {
public:
  built_root(root_machine& root, controller loaded, std::unique_ptr<built_state> program)
      : root_{root}, controller_{std::move(loaded)}, program_{std::move(program)} {}

  void take_place() override {
    program_->take_place();
    std::swap(root_.controller_, controller_);
    if (root_.notify_)
      root_.notify_(root_.map());
  }

private:
  root_machine& root_;
  controller controller_;
  std::unique_ptr<built_state> program_;
};

root_machine::root_machine(std::uint32_t shards, std::shared_ptr<state_machine> program, listener notify)
    : controller_{shards}, program_{program ? std::move(program) : std::make_shared<no_program>()}, notify_{std::move(
                                                                                                        notify)} {}

std::size_t root_machine::apply(std::span<const command> commands, answer_list& answers) {
  if (const auto own = std::ranges::find_if(commands, is_for_controller); own != commands.begin())
    return program_->apply({commands.begin(), own}, answers);
  std::size_t applied = 0;
  for (; applied < commands.size() && is_for_controller(commands[applied]) && !answers.is_full(); ++applied)
    answers.add(controller_.apply(commands[applied].content));
  if (notify_)
    notify_(map());
  return applied;
}

void root_machine::query(std::string_view content, answer_list& answers) {
  if (content.starts_with(controller_prefix))
    answers.add(controller_.query(content));
  else
    program_->query(content, answers);
}

std::unique_ptr<state_view> root_machine::save() {
  std::deque<std::unique_ptr<state_view>> sections;
  sections.push_back(view_of(controller_.save()));
  sections.push_back(program_->save());
  return view_of_sections(std::move(sections));
}

std::unique_ptr<built_state> root_machine::build(chunk_source& chunks) {
  section_reader sections{chunks};
  auto loaded = controller::load(read_all(sections.next_section()));
  auto program = program_->build(sections.next_section());
  static_cast<void>(read_all(chunks)); // A source checks its checksum at its end.
  return std::make_unique<built_root>(*this, std::move(loaded), std::move(program));
}

std::optional<std::uint64_t> root_machine::state_hash() const {
  std::string bytes;
  put_map(bytes, map());
  put_notes(bytes, map().notes);
  return program_->state_hash().value_or(0) + crc32c(bytes);
}

// No request sees the controller, so the fork's is empty.
std::unique_ptr<state_machine> root_machine::fork() {
  auto program = program_->fork();
  return program ? std::make_unique<root_machine>(0, std::move(program)) : nullptr;
}

} // namespace troupe::sharding
