/// \file
/// Clients repeat one command of their sessions, while the store's time passes, jumps ahead and is set back.
#pragma once

#include "app/store/execute.hpp"
#include "app/store/store.hpp"

#include <cstdint>
#include <optional>
#include <random>
#include <string>
#include <vector>

namespace troupe {

/// Returns a violation if any command runs twice, or if none runs.
inline std::optional<std::string> play_ended_sessions(std::uint64_t seed) {
  constexpr std::int64_t minute = 60'000;
  std::mt19937_64 draw{seed};
  kv::store store;
  log_index index;
  std::int64_t log_time = 1'700'000'000'000; // In milliseconds, as are the next two.
  std::int64_t offset = 0;
  std::vector<std::int64_t> ends;
  const auto next = [&](std::string_view content) {
    return command{index = index.next(), term_number{1}, log_time * 1000, content, 2};
  };
  for (int step = 0; step < 300; ++step) {
    log_time += static_cast<std::int64_t>(draw() % minute);
    if (draw() % 20 == 0) { // A wrong clock is noticed, and corrected.
      const auto jump = static_cast<std::int64_t>(draw() % (40 * minute)) + 1;
      log_time += jump;
      store.set_time_back(next({}), (offset += jump) * 1000);
    }
    if (draw() % 20 == 0)
      store.load(*store.save());
    if (ends.empty() || draw() % 3 == 0)
      ends.push_back(log_time - offset + 10 * minute);
    const auto client = ends.size() - 1 - draw() % std::min<std::size_t>(ends.size(), 5);
    const auto key = std::to_string(client);
    std::string entry;
    commands::append_once(entry, {key, "0123456789abcdef", ends[client], 1});
    kv::append_opcode(entry, kv::opcode::call);
    commands::append_call(entry, {}, std::vector<std::string_view>{"INCR", key});
    answer_list answers;
    const auto one = next(entry);
    static_cast<void>(store.apply({&one, 1}, answers));
    if (answers.bytes != ":1\r\n" && !answers.bytes.starts_with("-SESSIONEXPIRED"))
      return "the only INCR of session " + key + " is answered " + answers.bytes.substr(0, answers.bytes.find('\r'));
  }
  return store.size() > 0 ? std::nullopt : std::optional<std::string>{"no command of a session has run"};
}

} // namespace troupe
