#include "stage/scripted/comparison.hpp"

#include "messages/monitor_commands.hpp"
#include "messages/session_commands.hpp"
#include "messages/text.hpp"
#include "stage/report/transcript.hpp"
#include "troupe/agenda.hpp"
#include "troupe/replicated_machine.hpp"

#include <functional>

namespace troupe {

namespace {

std::size_t hash_of_effects_after(std::uint64_t id, const agenda& of) {
  std::string all;
  for (const auto& each : of.effects())
    if (each.id > id)
      all += text(each.id) + ' ' + text(each.content.size()) + ' ' + std::string{each.content.view()};
  return std::hash<std::string>{}(all);
}

std::size_t hash_of_timers(const agenda& of) {
  std::string all;
  for (const auto& [name, each] : of.timers())
    all += name + ' ' + std::to_string(each.due) + ' ' + text(each.command.size()) + ' ' + each.command;
  return std::hash<std::string>{}(all);
}

/// Returns a replicated actor's command without its sender or session.
std::string_view message_in(std::string_view content) {
  if (const auto of_session = decode_session_command(content))
    return of_session->step == session_step::command ? of_session->content : std::string_view{};
  static_cast<void>(strip_sender(content));
  return content;
}

/// Names a replicated actor's message by its tag.
std::string name_of_command(const state_machine& machine, const command& what) {
  auto content = what.content;
  if (dynamic_cast<const typed_parts::typed_machine*>(&machine) != nullptr)
    content = typed_parts::split_tag(message_in(content)).tag;
  return (what.is_timer ? "the timer's command \"" : "the command \"") + one_line(std::string{content}) + "\" at index "
      + text(what.index);
}

/// Returns what a replicated actor's `inspect` loses: of the command, or of the state, timers and effects after it.
std::optional<std::string> loss_after(const state_machine& machine, const agenda* its_agenda, std::string_view content,
                                      std::uint64_t last_effect) {
  using typed_parts::split_tag, typed_parts::tag_kind;
  const auto* typed = dynamic_cast<const typed_parts::typed_machine*>(&machine);
  if (typed == nullptr)
    return std::nullopt;
  if (auto loss = typed->find_loss(split_tag(message_in(content)), tag_kind::logged))
    return loss;
  for (const auto& [name, each] : its_agenda->timers())
    if (auto loss = typed->find_loss(split_tag(each.command), tag_kind::logged))
      return loss;
  for (const auto& each : its_agenda->effects())
    if (auto loss =
            each.id > last_effect ? typed->find_loss(split_tag(each.content.view()), tag_kind::effect) : std::nullopt)
      return loss;
  return typed->find_loss_in_state();
}

} // namespace

replica_comparison::place replica_comparison::place_of(peer_id id, const command& what) {
  if (!what.is_timer)
    return {what.index, 0};
  auto& last = last_timers_[id];
  return last = {what.index, last.first == what.index ? last.second + 1 : 1};
}

std::string replica_comparison::apply(peer_id id, state_machine& machine, command what, answer_list& answers) {
  auto& first = first_[place_of(id, what)];
  what.is_awaited = !what.is_timer && (what.is_awaited || first.replicas < 2);
  const auto* its_agenda = machine.effects_and_timers();
  const auto last_effect = its_agenda != nullptr ? its_agenda->last_effect() : 0;
  const auto before = answers.count();
  static_cast<void>(machine.apply({&what, 1}, answers));

  result own{id, machine.state_hash()};
  if (std::string reply; what.is_awaited && answers.count() > before) {
    answers.append_whole(before, reply);
    own.reply = std::hash<std::string>{}(reply);
  }
  if (its_agenda != nullptr) {
    own.effects = hash_of_effects_after(last_effect, *its_agenda);
    own.timers = hash_of_timers(*its_agenda);
  }
  if (first.replicas == 0)
    first = own;
  if (++first.replicas == 1)
    if (const auto loss = loss_after(machine, its_agenda, what.content, last_effect))
      return "after " + name_of_command(machine, what) + ", " + *loss;

  const auto* part = first.state && own.state && first.state != own.state ? "state"
      : own.reply && first.reply != own.reply                             ? "reply"
      : first.effects != own.effects                                      ? "list of effects"
      : first.timers != own.timers                                        ? "list of timers"
                                                                          : nullptr;
  if (part == nullptr)
    return {};
  return std::string{"the "} + part + " of peer " + text(id) + " after " + name_of_command(machine, what)
      + " differs from that of peer " + text(first.of) + (first.of == id ? " before its restart" : "")
      + ". The state machine is not deterministic, or its snapshot omits something";
}

} // namespace troupe
