#pragma once

#include "messages/numbers.hpp"
#include "messages/text.hpp"
#include "troupe/state_machine.hpp"

#include <functional>
#include <stdexcept>
#include <vector>

namespace troupe {

/// Keeps the number of each command, and replies with it.
class numbers_machine final : public state_machine {
public:
  numbers_machine(program_version highest, std::function<void(const command&)> on_command)
      : highest_{highest}, on_command_{std::move(on_command)} {}

  std::size_t apply(std::span<const command> commands, answer_list& answers) override {
    for (const auto& each : commands) {
      if (is_broken)
        throw std::runtime_error{"a bug of the program"};
      on_command_(each);
      answers.add(text(numbers.emplace_back(number_reader{each.content}.next())));
      version = each.version;
    }
    return commands.size();
  }
  void query(std::string_view /*content*/, answer_list& answers) override { answers.add({}); }
  std::unique_ptr<state_view> save() override { return view_of(encode()); }
  void load(chunk_source& chunks) override { decode(read_all(chunks)); }
  [[nodiscard]] std::string encode() const {
    std::string bytes;
    for (const auto each : numbers)
      put_numbers(bytes, each);
    return bytes;
  }
  void decode(std::string_view bytes) {
    numbers.clear();
    for (number_reader in{bytes}; !in.complete();)
      numbers.push_back(in.next());
  }
  [[nodiscard]] program_version highest_program_version() const override { return highest_; }

  std::vector<std::uint64_t> numbers;
  program_version version = 1; ///< Of the last command.
  bool is_broken = false;

private:
  program_version highest_;
  std::function<void(const command&)> on_command_;
};

} // namespace troupe
