#include "app/commands/scripts/function_statistics.hpp"

#include "messages/numbers.hpp"

#include <algorithm>
#include <chrono>

namespace troupe::commands {

namespace {

void write_running_function(reply_writer& reply, std::string_view label, duration age) {
  number_reader in{label};
  reply.map(3);
  reply.bulk("name");
  reply.bulk(in.bytes());
  reply.bulk("command");
  const auto count = in.count();
  reply.array(count);
  for (std::size_t i = 0; i < count; ++i)
    reply.bulk(in.bytes());
  reply.bulk("duration_ms");
  reply.integer(age / std::chrono::milliseconds{1});
}

} // namespace

void write_function_statistics(reply_writer& reply, std::uint64_t libraries, std::uint64_t functions,
                               std::string_view label, duration age) {
  reply.map(2);
  reply.bulk("running_script");
  label.empty() ? reply.null() : write_running_function(reply, label, age);
  reply.bulk("engines");
  reply.map(1);
  reply.bulk("LUA");
  reply.map(2);
  reply.bulk("libraries_count");
  reply.integer(libraries);
  reply.bulk("functions_count");
  reply.integer(functions);
}

std::string function_label(std::string_view name, command_words call) {
  constexpr std::size_t most_words = 32;
  constexpr std::size_t most_word_bytes = 128;
  call = call.first(std::min(call.size(), most_words));
  std::string label;
  put_bytes(label, name.substr(0, most_word_bytes));
  put_numbers(label, call.size());
  for (const auto each : call)
    put_bytes(label, each.substr(0, most_word_bytes));
  return label;
}

} // namespace troupe::commands
